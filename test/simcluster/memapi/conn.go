package memapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/rest"
)

// Faults are the faults of one connection. The zero value has none.
type Faults struct {
	// Cut refuses all requests and ends the watches.
	Cut bool
	// MaxWatchDelay delays each event by a random time up to this. The events of one watch keep their order.
	MaxWatchDelay time.Duration
	// LostResponses is the share of writes, from 0 to 1, that are served but return a network error.
	LostResponses float64
	// Intercept, if set, is called before each request. An error is returned to the client instead of serving the request.
	// It may sleep, but simulated time stands still while another goroutine waits for a mutex that the caller holds.
	Intercept func(Request) error
	// Hangs, if set, selects the requests that get no response until their client cancels them.
	Hangs func(Request) bool
}

// Conn is the connection of one user to the API.
type Conn struct {
	api    *API
	user   string
	faults Faults
}

// Connect returns a new connection without faults.
func (a *API) Connect(user string) *Conn { return &Conn{api: a, user: user} }

// Config returns a configuration for clients that use this connection. It has no rate limit.
func (c *Conn) Config() *rest.Config {
	return &rest.Config{Host: "http://memapi.invalid", Transport: c, QPS: -1}
}

// SetFaults replaces the faults of the connection.
func (c *Conn) SetFaults(faults Faults) {
	c.api.mu.Lock()
	defer c.api.mu.Unlock()
	c.faults = faults
	c.api.closeUnreachableWatches()
}

func (c *Conn) unreachable() bool { return c.api.down || c.faults.Cut }

var paths = request.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}

// RoundTrip implements http.RoundTripper.
func (c *Conn) RoundTrip(raw *http.Request) (*http.Response, error) {
	var body bytes.Buffer
	if raw.Body != nil {
		_, err := body.ReadFrom(raw.Body)
		if err := errors.Join(err, raw.Body.Close()); err != nil {
			return nil, err
		}
	}
	info, err := paths.NewRequestInfo(raw)
	if err != nil {
		return nil, err
	}
	r := Request{
		At: time.Now(), Verb: info.Verb, Group: info.APIGroup, Resource: info.Resource, Subresource: info.Subresource,
		Namespace: info.Namespace, Name: info.Name, Path: raw.URL.RequestURI(), User: c.user, UserAgent: raw.UserAgent(),
	}
	if r.Resource == "namespaces" {
		r.Namespace = ""
	}
	if err := c.intercept(raw.Context(), r); err != nil {
		return asJSON.respond(nil, err)
	}
	if err := raw.Context().Err(); err != nil {
		return nil, err
	}
	return c.serve(r, schema.GroupVersionResource{Group: r.Group, Version: info.APIVersion, Resource: r.Resource}, raw, body.Bytes()) //nolint:contextcheck // a write is stored even if its client disconnects
}

func (c *Conn) intercept(ctx context.Context, r Request) error {
	c.api.mu.Lock()
	faults := c.faults
	c.api.mu.Unlock()
	if faults.Hangs != nil && faults.Hangs(r) {
		<-ctx.Done()
		return ctx.Err()
	}
	if faults.Intercept == nil {
		return nil
	}
	return faults.Intercept(r)
}

func (c *Conn) serve(r Request, resource schema.GroupVersionResource, raw *http.Request, body []byte) (*http.Response, error) {
	a := c.api
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current = r
	objects := a.collections[resource]
	switch {
	case c.unreachable():
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	case r.Resource == "":
		return asJSON.respond(a.discover(raw.URL.Path))
	case objects == nil:
		return asJSON.respond(nil, apierrors.NewNotFound(resource.GroupResource(), r.Name))
	}
	a.format = formatFor(objects.kind, r.Verb, raw)
	switch {
	case r.Verb == "watch":
		events, err := a.watch(c, objects, raw)
		if err != nil {
			return a.format.respond(nil, err)
		}
		return a.format.newResponse(http.StatusOK, events), nil
	case raw.Method == http.MethodGet:
		return a.format.respond(a.read(objects, raw))
	}
	response, err := a.format.respond(a.write(objects, raw, body))
	if err != nil {
		return nil, err
	}
	a.current.Code = response.StatusCode
	a.writes = append(a.writes, a.current)
	if a.random.Float64() < c.faults.LostResponses {
		return nil, io.ErrUnexpectedEOF
	}
	return response, nil
}

// respond turns a body or an API error into a response. Other errors reach the client as network errors.
func (f format) respond(body []byte, err error) (*http.Response, error) {
	code := http.StatusOK
	if rejection, ok := errors.AsType[*apierrors.StatusError](err); ok {
		status := rejection.Status()
		status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
		code = int(status.Code)
		body = f.encode(&status)
	} else if err != nil {
		return nil, err
	}
	return f.newResponse(code, io.NopCloser(bytes.NewReader(body))), nil
}

func (f format) newResponse(code int, body io.ReadCloser) *http.Response {
	return &http.Response{StatusCode: code, Header: http.Header{"Content-Type": {string(f)}}, Body: body}
}
