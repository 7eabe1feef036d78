package runtime

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the kubelet check.
const (
	KubeletUnreachable        = "KubeletUnreachable"
	KubeletUnhealthy          = "KubeletUnhealthy"
	KubeletNotAsked           = "KubeletNotAsked"
	KubeletCertificateExpired = "KubeletCertificateExpired"
)

// kubeletReasons is part of the public API.
var kubeletReasons = reasons.Table{
	{Name: KubeletUnreachable, Severity: reasons.Fatal, StaysOpen: "Kubernetes taints a node whose kubelet has stopped", Description: "the kubelet does not respond on its healthz address", Action: "check that its service is running, and read its journal (journalctl -u kubelet)"},
	{Name: KubeletUnhealthy, Severity: reasons.Fatal, Closes: true, Description: "the kubelet reports that it is unhealthy", Action: "see the kubelet's error in the message, and read its journal; syncloop fails when the container runtime has not responded to the kubelet for minutes"},
	{Name: KubeletCertificateExpired, Severity: reasons.Degraded, Description: "the kubelet's client certificate has expired, so the API server rejects the kubelet and the Node is not Ready", Action: "check the host's clock, and that the kubelet's certificate signing requests are approved; then join the node again, or give the kubelet a new kubeconfig"},
	{Name: KubeletNotAsked, Severity: reasons.Unknown, Description: "an error on the agent's side prevented it from querying the kubelet", Action: "see the message; the host may be out of file descriptors or local ports"},
}

// KubeletOptions configures the kubelet check.
type KubeletOptions struct {
	Address  string `key:"address" doc:"host:port on which the kubelet serves /healthz; defaults to the kubelet's setting, normally 127.0.0.1:10248"`
	Required bool   `key:"required" doc:"fail if the host has no kubelet; by default, the check does not apply to such a host"`
}

// Validate reports an address that is not an IP address with a non-zero port.
func (o KubeletOptions) Validate(report func(what, allowed string, keys ...string)) {
	if o.Address == "" {
		return
	}
	const allowed = "an IP address and a port from 1 to 65535, e.g. 127.0.0.1:10248"
	if at, err := netip.ParseAddrPort(o.Address); err != nil || at.Port() == 0 {
		report(fmt.Sprintf("%q is not an address with a port", o.Address), allowed, "address")
	}
}

// Kubelet is the "kubelet" check. It verifies that the kubelet reports itself as healthy.
//
// It requests /healthz on the loopback address (healthzBindAddress and healthzPort in the kubelet's configuration),
// over a new connection and without credentials. The check applies if an address is configured or a kubelet has run on
// the host (/var/lib/kubelet exists). It does not apply if the kubelet's healthz server is disabled (healthzPort: 0).
// The agent must run in the host's network namespace.
//
// It does not depend on container-runtime. A kubelet that has lost its runtime still reports healthy for minutes, so an
// unhealthy kubelet usually has a separate problem.
var Kubelet = probes.Define(probes.Kind{
	Name:           "kubelet",
	Condition:      "fettle.dev/RuntimeReady",
	Description:    "Queries the kubelet's local healthz endpoint, and checks that its client certificate has not expired.",
	Reads:          "the kubelet's configuration, its /healthz, and every ten minutes its kubeconfig and certificate",
	Needs:          "the host's network namespace",
	Costs:          "a few small files and one request",
	Reasons:        kubeletReasons,
	Interval:       15 * time.Second,
	Timeout:        3 * time.Second,
	Thresholds:     health.Thresholds{Failure: 3, Success: 2},
	FailureSpacing: 10 * time.Second,
	PollWhileFatal: true,
}, func() KubeletOptions { return KubeletOptions{} }, func(env probes.Env, o KubeletOptions) probes.Probe {
	probe := kubeletProbe{host: env.Host, KubeletOptions: o, client: http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: 16 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	certificate := &certificateFilter{host: env.Host, probe: probes.TolerateSlowness("the kubelet", probe)}
	return tolerateRestarts(certificate, env.Systemd, kubeletUnits)
})

type kubeletProbe struct {
	host   *hostfs.Root
	client http.Client
	KubeletOptions
}

func (p kubeletProbe) Run(ctx context.Context) health.Result {
	address, none := p.address()
	if none != nil {
		return *none
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/healthz", http.NoBody)
	if err != nil {
		return probes.ResultFor(kubeletReasons, KubeletNotAsked, "kubelet configuration: %s is not a valid address", address)
	}
	response, err := p.client.Do(request)
	if err != nil {
		return requestErrorResult(ctx, address, err)
	}
	defer response.Body.Close()
	body := bufio.NewScanner(io.LimitReader(response.Body, maxBody))
	return evaluateHealthz(response.StatusCode, body)
}

// maxBody limits how many bytes of the kubelet's response are read.
const maxBody = 16 << 10

// address returns the kubelet's healthz address. If there is nothing to query, it returns the result to report instead.
func (p kubeletProbe) address() (address string, none *health.Result) {
	if p.Address != "" {
		return p.Address, nil
	}
	if _, err := p.host.Stat(kubeletDir); err != nil && !p.Required {
		r := probes.NotApplicable("no kubelet has run here: %s does not exist", kubeletDir)
		if !errors.Is(err, fs.ErrNotExist) {
			r = probes.ResultFor(kubeletReasons, KubeletNotAsked, "%v", err)
		}
		return "", &r
	}
	s, _ := hostlayout.ReadKubeletConfig(p.host) // the default address is still worth trying
	if s.HealthzPort != nil && *s.HealthzPort == 0 {
		r := probes.NotApplicable("the kubelet's healthz server is disabled (healthzPort is 0)")
		return "", &r
	}
	return healthzAddress(s), nil
}

// healthzAddress returns the healthz address for a kubelet configuration. The defaults are those of
// KubeletConfiguration.
func healthzAddress(s hostlayout.KubeletConfig) string {
	host, port := "127.0.0.1", 10248
	if s.HealthzPort != nil {
		port = *s.HealthzPort
	}
	switch bindAddress, err := netip.ParseAddr(s.HealthzBindAddress); {
	case s.HealthzBindAddress == "":
	case err != nil:
		host = s.HealthzBindAddress
	case bindAddress.IsUnspecified() && bindAddress.Is6():
		host = "::1"
	case !bindAddress.IsUnspecified():
		host = bindAddress.String()
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

func requestErrorResult(ctx context.Context, address string, err error) health.Result {
	var errno syscall.Errno
	var timeout net.Error
	switch isErrno := errors.As(err, &errno); {
	case errors.Is(ctx.Err(), context.Canceled):
		return probes.ResultFor(kubeletReasons, KubeletNotAsked, "the check of %s was canceled", address)
	case isErrno && (isLocalError(errno) || errno == syscall.EADDRNOTAVAIL):
		return probes.ResultFor(kubeletReasons, KubeletNotAsked, "connecting to %s failed on the agent's side: %s", address, errno.Error())
	case errors.As(err, &timeout) && timeout.Timeout():
		return probes.ResultFor(kubeletReasons, KubeletUnreachable, "%s does not respond", address)
	case isErrno:
		return probes.ResultFor(kubeletReasons, KubeletUnreachable, "cannot connect to %s: %s", address, errno.Error())
	default:
		return probes.ResultFor(kubeletReasons, KubeletUnreachable, "the server on %s does not return a valid HTTP response", address)
	}
}

// evaluateHealthz decides by the status code alone. The message includes the body's line that names the failed check,
// or else its first line.
func evaluateHealthz(code int, body *bufio.Scanner) health.Result {
	if code == http.StatusOK {
		return probes.OK("the kubelet is healthy")
	}
	var detail string
	for body.Scan() {
		line := strings.TrimSpace(body.Text())
		if detail == "" {
			detail = line
		}
		if strings.HasPrefix(line, "[-]") { // as in "[-]syncloop failed: reason withheld"
			detail = line
			break
		}
	}
	if detail == "" {
		detail = strings.ToLower(http.StatusText(code))
	}
	return probes.ResultFor(kubeletReasons, KubeletUnhealthy, "the kubelet returned %d: %s", code, detail)
}
