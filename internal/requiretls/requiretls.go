// Package requiretls keeps the registry client from plain HTTP. The library falls back to it for every private address, and would
// send credentials unencrypted.
package requiretls

import (
	"net/http"
	"net/netip"
	"strings"
)

// Transport sends plain HTTP only to loopback addresses, or to follow a redirect without credentials, as to a store of blobs.
type Transport struct {
	Next http.RoundTripper
	// Refusal is the error for any other plain request.
	Refusal error
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	host := request.URL.Hostname()
	address, _ := netip.ParseAddr(host) // a name gives the zero value
	isLoopback := address.IsLoopback() || host == "localhost" || strings.HasSuffix(host, ".localhost")
	isBareRedirect := request.Response != nil && request.Method == http.MethodGet && request.Header.Get("Authorization") == ""
	if request.URL.Scheme == "https" || isLoopback || isBareRedirect {
		return t.Next.RoundTrip(request)
	}
	if request.Body != nil {
		request.Body.Close()
	}
	return nil, t.Refusal
}
