package network

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// kubeProxyAddress is the default of healthzBindAddress. The endpoints are those of
	// pkg/proxy/healthcheck/proxy_health.go in Kubernetes.
	kubeProxyAddress = "127.0.0.1:10256"
	// maxProxyResponse limits how many bytes of a response are read.
	maxProxyResponse = 16 << 10
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// proxyResponse is what kube-proxy's health port shows. It is zero if the port is closed or has an unrelated server.
type proxyResponse struct {
	// fromLivez identifies kube-proxy. Cilium and OVN-Kubernetes imitate only its /healthz.
	fromLivez bool
	// problem describes a stall, or is empty.
	problem string
}

// queryKubeProxy prefers /livez, because the versions that have it fail /healthz on a node that is being scaled down.
// It leaves a third of the time to the caller.
func queryKubeProxy(ctx context.Context, dial dialFunc) (r proxyResponse) {
	if deadline, limited := ctx.Deadline(); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/3*2)
		defer cancel()
	}
	code, isProxy, err := getProxyHealth(ctx, dial, "/livez")
	r.fromLivez = isProxy
	if code == http.StatusNotFound {
		code, isProxy, err = getProxyHealth(ctx, dial, "/healthz")
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		r.problem = "accepts connections on " + kubeProxyAddress + ", but does not respond"
	case isProxy && code == http.StatusServiceUnavailable:
		r.problem = "reports that its updates of the Service rules are overdue"
	}
	return r
}

// errNotConnected hides the timeout of a connection, which shows a firewall and not a stall.
var errNotConnected = errors.New("cannot connect")

// getProxyHealth returns the status code of a path, and whether the body has kube-proxy's format.
func getProxyHealth(ctx context.Context, dial dialFunc, path string) (code int, isProxy bool, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+kubeProxyAddress+path, http.NoBody)
	if err != nil {
		return 0, false, err
	}
	conn, err := dial(ctx, "tcp", kubeProxyAddress)
	if err != nil {
		return 0, false, errNotConnected
	}
	defer conn.Close()
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxProxyResponse,
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, false, err
	}
	defer response.Body.Close()
	var body struct{ LastUpdated string }
	err = json.NewDecoder(io.LimitReader(response.Body, maxProxyResponse)).Decode(&body)
	return response.StatusCode, body.LastUpdated != "", err
}
