package custom

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by http checks.
const (
	HTTPUnreachable = "HTTPUnreachable"
	HTTPCertificate = "HTTPCertificateWrong"
	HTTPStatus      = "HTTPStatusWrong"
	HTTPBody        = "HTTPBodyWrong"
	HTTPNotAsked    = "HTTPNotAsked"
)

// httpReasons are part of the public API.
var httpReasons = reasons.Table{
	{Name: HTTPUnreachable, Severity: reasons.Fatal, Description: "the server did not respond", Action: "check that the server is running and reachable from this host"},
	{Name: HTTPCertificate, Severity: reasons.Fatal, Description: "the server's certificate failed verification", Action: "see the message; renew the certificate, or correct caFile and serverName"},
	{Name: HTTPStatus, Severity: reasons.Fatal, Description: "the response has an unexpected status code", Action: "check the server's log"},
	{Name: HTTPBody, Severity: reasons.Fatal, Description: "the response body does not match the configured pattern", Action: "inspect the server's response"},
	{Name: HTTPNotAsked, Severity: reasons.Unknown, Description: "a local problem prevented the HTTP request", Action: "see the message; caFile may be missing, or the host may have run out of file descriptors or local ports"},
}

// StatusRange is an HTTP status code or a range of codes, such as 204 or 200-299.
type StatusRange string

// UnmarshalText accepts a code or range between 100 and 599.
func (r *StatusRange) UnmarshalText(text []byte) error {
	from, to, err := StatusRange(text).bounds()
	if err != nil || from < 100 || to > 599 || from > to {
		return errors.New("is not a valid status code or range")
	}
	*r = StatusRange(text)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (StatusRange) Allowed() string {
	return "a status code or range between 100 and 599, e.g. 204 or 200-299"
}

func (r StatusRange) bounds() (from, to int, err error) {
	first, last, ranged := strings.Cut(string(r), "-")
	if !ranged {
		last = first
	}
	from, err = strconv.Atoi(first)
	to, lastErr := strconv.Atoi(last)
	return from, to, errors.Join(err, lastErr)
}

// HTTPOptions configures an http check.
type HTTPOptions struct {
	URL                string        `key:"url" doc:"http or https URL to request; names are resolved with the system's DNS settings"`
	UnixSocket         string        `key:"unixSocket" doc:"host path of a Unix socket to connect to instead of the URL's host" is:"abspath"`
	Method             string        `key:"method" doc:"HTTP request method" oneof:"GET,HEAD"`
	Headers            []string      `key:"headers" doc:"request headers as \"Name: value\"" secret:"true"`
	Status             []StatusRange `key:"status" doc:"status codes that count as healthy; empty: 200-299"`
	Body               Pattern       `key:"body" doc:"regular expression that must match within the first 64 KiB of the body; empty: the body is not read"`
	FollowRedirects    bool          `key:"followRedirects" doc:"follow up to 10 redirects; if false, the redirect's status code is evaluated. Headers are sent only to the URL's original scheme, host and port"`
	CAFile             string        `key:"caFile" doc:"host path of a PEM file with the CA certificates to trust; empty: the agent's system certificates"`
	ServerName         string        `key:"serverName" doc:"name that the server certificate must match; empty: the URL's host"`
	InsecureSkipVerify bool          `key:"insecureSkipVerify" doc:"skip certificate verification, which allows an attacker to impersonate the server"`
	Reason             Reason        `key:"reason" doc:"custom reason to report for any failure; empty: the built-in reasons"`
}

// Validate reports missing, invalid or conflicting options. Its errors never include headers.
func (o HTTPOptions) Validate(report func(what, allowed string, keys ...string)) {
	u, err := url.Parse(o.URL)
	const allowedURL = "an http or https URL, e.g. http://127.0.0.1:9090/healthz"
	switch {
	case o.URL == "":
		report("is required", allowedURL, "url")
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		report("is not a valid http or https URL", allowedURL, "url")
	case u.User != nil:
		report("must not contain credentials", "a header such as Authorization, which is never printed", "url")
	case u.Scheme == "http" && (o.CAFile != "" || o.ServerName != "" || o.InsecureSkipVerify):
		report("must use https when certificate options are set", "https, or none of caFile, serverName and insecureSkipVerify", "url", "caFile", "serverName", "insecureSkipVerify")
	}
	if o.InsecureSkipVerify && (o.CAFile != "" || o.ServerName != "") {
		report("cannot be combined with caFile or serverName", "false", "insecureSkipVerify", "caFile", "serverName")
	}
	for i, header := range o.Headers {
		name, value, found := strings.Cut(header, ":")
		if !found || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(strings.TrimSpace(value)) {
			report("is not a valid header", `"Name: value"`, fmt.Sprintf("headers[%d]", i))
		}
	}
	if o.Method == http.MethodHead && o.Body != "" {
		report("cannot be matched because a HEAD response has no body", "method: GET", "body", "method")
	}
	o.Reason.validate(httpReasons, report)
}

// CustomReasons returns the user-defined reason, if any.
func (o HTTPOptions) CustomReasons() reasons.Table { return o.Reason.table() }

// HTTP is the "http" check kind. It verifies that a server returns the expected response.
//
// Each run opens a new connection, never uses a proxy and keeps no state. It reads at most 64 KiB of headers and, if a
// pattern is configured, 64 KiB of the body. Messages omit headers and the URL's query, which may contain secrets.
var HTTP = probes.Define(probes.Kind{
	Name:        "http",
	Condition:   health.AggregateType,
	Description: "Sends an HTTP request and checks the status code and body of the response.",
	Reads:       "the response's status code and up to 64 KiB of its body",
	Needs:       "network access to the server",
	Costs:       "one connection",
	Reasons:     httpReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	Template:    true,
}, func() HTTPOptions { return HTTPOptions{Method: http.MethodGet} }, func(env probes.Env, o HTTPOptions) probes.Probe {
	return httpProbe{env: env, HTTPOptions: o}
})

type httpProbe struct {
	env probes.Env
	HTTPOptions
}

func (p httpProbe) Run(ctx context.Context) health.Result {
	return p.Reason.override(p.check(ctx), HTTPUnreachable, HTTPCertificate, HTTPStatus, HTTPBody)
}

func (p httpProbe) check(ctx context.Context) health.Result {
	request, err := http.NewRequestWithContext(ctx, p.Method, p.URL, http.NoBody)
	if err != nil {
		return probes.ResultFor(httpReasons, HTTPNotAsked, "cannot create a request for the URL")
	}
	target := request.URL.Scheme + "://" + request.URL.Host + request.URL.EscapedPath()
	for _, header := range p.Headers {
		name, value, _ := strings.Cut(header, ":")
		request.Header.Add(name, strings.TrimSpace(value))
		if strings.EqualFold(name, "Host") {
			request.Host = strings.TrimSpace(value)
		}
	}
	tlsConfig, err := loadTLSConfig(ctx, p.env, p.CAFile, p.ServerName, p.InsecureSkipVerify)
	if err != nil {
		return probes.ResultFor(httpReasons, HTTPNotAsked, "%v", err)
	}
	socket, err := socketPath(ctx, p.env, p.UnixSocket)
	if err != nil {
		return classifyHTTPSocketError(target, err)
	}
	transport := &http.Transport{
		DialContext:            dialTo(socket),
		TLSClientConfig:        tlsConfig,
		DisableKeepAlives:      true,
		DisableCompression:     true, // so that the size limit applies to the bytes that were sent
		MaxResponseHeaderBytes: maxContent,
	}
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport, CheckRedirect: p.checkRedirect}).Do(request)
	if err != nil {
		return classifyHTTPError(target, err)
	}
	defer response.Body.Close()
	return p.evaluateResponse(target, response)
}

// dialTo returns a dialer that connects to socket if it is set, and to the URL's host otherwise.
func dialTo(socket string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if socket != "" {
			network, address = "unix", socket
		}
		return (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
	}
}

func classifyHTTPSocketError(target string, err error) health.Result {
	message, local := describeSocketError(err)
	if local {
		return probes.ResultFor(httpReasons, HTTPNotAsked, "%s: %s", target, message)
	}
	return probes.ResultFor(httpReasons, HTTPUnreachable, "%s: %s", target, message)
}

var errRedirects = errors.New("too many redirects")

func (p httpProbe) checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case !p.FollowRedirects:
		return http.ErrUseLastResponse
	case len(via) > 10:
		return errRedirects
	case next.URL.Scheme != via[0].URL.Scheme || next.URL.Host != via[0].URL.Host:
		next.Header = http.Header{} // do not leak secrets to another server or over plain HTTP
	}
	return nil
}

func classifyHTTPError(target string, err error) health.Result {
	var certificate *tls.CertificateVerificationError
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err // drop the URL, whose query may be secret
	}
	switch {
	case errors.As(err, &certificate):
		return probes.ResultFor(httpReasons, HTTPCertificate, "%s: %v", target, describeCertError(certificate.Err))
	case isLocalResourceError(err):
		return probes.ResultFor(httpReasons, HTTPNotAsked, "%s: %s", target, describeNetError(err))
	default:
		return probes.ResultFor(httpReasons, HTTPUnreachable, "%s: %s", target, describeNetError(err))
	}
}

// describeCertError formats a certificate error without the current time, so that the message is stable.
func describeCertError(err error) string {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "the certificate has expired or is not yet valid"
	}
	return err.Error()
}

// isLocalResourceError reports whether err means that this host ran out of file descriptors, ports or memory.
func isLocalResourceError(err error) bool {
	for _, errno := range []error{syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOMEM, syscall.ENOBUFS} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

func (p httpProbe) evaluateResponse(target string, response *http.Response) health.Result {
	if !p.acceptsStatus(response.StatusCode) {
		return probes.ResultFor(httpReasons, HTTPStatus, "%s returned status %d", target, response.StatusCode)
	}
	if p.Body == "" {
		return probes.OK("%s responded as expected", target)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxContent))
	// If the body is incomplete, a match in the received part still passes.
	switch matches := p.Body.compile().Match(body); {
	case matches:
		return probes.OK("%s responded as expected", target)
	case err != nil:
		return probes.ResultFor(httpReasons, HTTPUnreachable, "%s: read response: %s", target, describeNetError(err))
	default:
		return probes.ResultFor(httpReasons, HTTPBody, "the response from %s does not match %q", target, string(p.Body))
	}
}

func (p httpProbe) acceptsStatus(status int) bool {
	if len(p.Status) == 0 {
		return status >= 200 && status <= 299
	}
	for _, r := range p.Status {
		if from, to, err := r.bounds(); err == nil && status >= from && status <= to {
			return true
		}
	}
	return false
}
