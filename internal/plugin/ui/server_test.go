package ui

import (
	"bufio"
	"encoding/json"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// request sends a request with the token to the test's server. An empty header value removes the header.
func (web *site) request(t *testing.T, method, target string, headers map[string]string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, web.URL+target, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+testToken)
	for name, value := range headers {
		if r.Header.Set(name, value); value == "" {
			r.Header.Del(name)
		}
	}
	r.Host = headers["Host"]
	response, err := web.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

func TestRequestsAreChecked(t *testing.T) {
	type headers = map[string]string
	web := serve(t, simulate(1))
	for _, tc := range []struct {
		name, method, target string
		headers              headers
		want                 int
	}{
		{"the page", "GET", "/", headers{"Authorization": ""}, 200},
		{"the fleet", "GET", "/api/fleet", nil, 200},
		{"a node", "GET", "/api/node?name=gpu-0000", nil, 200},
		{"a tunnel from another port", "GET", "/api/fleet", headers{"Host": "LocalHost:9000", "Origin": "http://LocalHost:9000"}, 200},
		{"a tunnel from IPv6", "GET", "/api/fleet", headers{"Host": "[::1]:9000"}, 200},
		{"the fleet without the token", "GET", "/api/fleet", headers{"Authorization": ""}, 401},
		{"a node without the token", "GET", "/api/node?name=gpu-0000", headers{"Authorization": ""}, 401},
		{"an empty token", "GET", "/api/fleet", headers{"Authorization": "Bearer "}, 401},
		{"a part of the token", "GET", "/api/fleet", headers{"Authorization": "Bearer " + testToken[:3]}, 401},
		{"the token elsewhere", "GET", "/api/fleet?token=" + testToken, headers{"Authorization": "", "Cookie": "token=" + testToken}, 401},
		{"a foreign host", "GET", "/api/fleet", headers{"Host": "site.example"}, 403},
		{"the page for a foreign host", "GET", "/", headers{"Host": "site.example:80"}, 403},
		{"a host that starts like loopback", "GET", "/api/fleet", headers{"Host": "127.0.0.1.site.example"}, 403},
		{"a host that ends like loopback", "GET", "/api/fleet", headers{"Host": "site.localhost:80"}, 403},
		{"a forwarded host", "GET", "/api/fleet", headers{"Host": "site.example", "X-Forwarded-Host": "localhost"}, 403},
		{"a foreign origin", "GET", "/api/fleet", headers{"Origin": "http://site.example"}, 403},
		{"the origin of another port", "GET", "/api/fleet", headers{"Origin": "http://127.0.0.1:1"}, 403},
		{"an opaque origin", "GET", "/api/fleet", headers{"Origin": "null"}, 403},
		{"POST", "POST", "/api/fleet", nil, 405},
		{"PUT", "PUT", "/", nil, 405},
		{"DELETE", "DELETE", "/api/node?name=gpu-0000", nil, 405},
		{"a preflight", "OPTIONS", "/api/fleet", nil, 405},
		{"a path of the API server", "GET", "/api/v1/secrets", nil, 404},
		{"a file outside the assets", "GET", "/%2e%2e/server.go", nil, 404},
		{"the tickets without the token", "GET", "/api/tickets", headers{"Authorization": ""}, 401},
		{"a ticket without the token", "GET", "/api/ticket?node=gpu-0000", headers{"Authorization": ""}, 401},
		{"planned work without the token", "GET", "/api/planned", headers{"Authorization": ""}, 401},
		{"the history without the token", "GET", "/api/history?days=7", headers{"Authorization": ""}, 401},
		{"the history", "GET", "/api/history?days=31", nil, 200},
		{"more days than are kept", "GET", "/api/history?days=32", nil, 400},
		{"a history without a period", "GET", "/api/history", nil, 400},
		{"a node without a name", "GET", "/api/node", nil, 400},
	} {
		t.Run(tc.name, func(t *testing.T) {
			response := web.request(t, tc.method, tc.target, tc.headers)
			defer response.Body.Close()
			if response.StatusCode != tc.want {
				t.Errorf("status %d, want %d", response.StatusCode, tc.want)
			}
			policy := response.Header.Get("Content-Security-Policy")
			if !strings.HasPrefix(policy, "default-src 'none';") || strings.Contains(policy, "unsafe") || response.Header.Get("Cache-Control") != "no-store" {
				t.Errorf("weak headers: %v", response.Header)
			}
		})
	}
}

func TestAssetsAreSelfContained(t *testing.T) {
	names, _ := fs.Glob(assets, "assets/*")
	if !slices.Contains(names, "assets/index.html") {
		t.Fatalf("no page in %v", names)
	}
	forbidden := regexp.MustCompile(`https?://|innerHTML|outerHTML|insertAdjacentHTML|eval\(`)
	for _, name := range names {
		content, _ := assets.ReadFile(name)
		if found := forbidden.FindString(strings.ReplaceAll(string(content), "http://www.w3.org/2000/svg", "")); found != "" {
			t.Errorf("%s contains %s", name, found)
		}
		if contentTypes[path.Ext(name)] == "" {
			t.Errorf("%s has no content type", name)
		}
	}
}

func TestStreamSendsOnlyChanges(t *testing.T) {
	s := simulate(5000)
	web := serve(t, s)
	response := web.request(t, "GET", "/api/fleet?group="+rackLabel, nil)
	defer response.Body.Close()
	lines := bufio.NewReader(response.Body)
	next := func() (u update, size int) {
		for {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				t.Fatal(err)
			}
			if len(line) > 1 {
				if err := json.Unmarshal(line, &u); err != nil {
					t.Fatal(err)
				}
				return u, len(line)
			}
		}
	}
	if first, _ := next(); !first.Reset || len(first.Cells) != 5000 || first.Overview.Group != rackLabel {
		t.Fatalf("the first message has reset=%t and %d cells", first.Reset, len(first.Cells))
	}

	web.show(s)
	s.failCheck(70, linkDown)
	s.Nodes = s.Nodes[:4999]
	web.show(s)
	u, size := next()
	u.Overview = nil
	want := update{Cells: []cell{{Name: "gpu-0070", Group: "rack-1", Verdict: fleet.Unhealthy, Reason: "InterfaceDown", NoPods: true}}, Removed: []string{"gpu-4999"}}
	if diff := cmp.Diff(want, u); diff != "" || size > 2000 {
		t.Errorf("the update has %d bytes (-want +got):\n%s", size, diff)
	}
}
