package ui

import (
	"context"
	"crypto/subtle"
	"embed"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
)

//go:embed assets
var assets embed.FS

// contentTypes does not come from package mime, which reads the machine's own tables. On Windows these can give scripts a
// type that browsers do not run.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// securityHeaders are part of every response. Trusted Types make the browser reject any string that a script uses as HTML.
var securityHeaders = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
	"Cache-Control":                "no-store",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "no-referrer",
	"X-Content-Type-Options":       "nosniff",
}

// server serves the page and its streams.
type server struct {
	// token must accompany every request for data. Any user of the machine can connect to a loopback port.
	token string
	// cluster is the name in the page's header.
	cluster string
	// groupBy is the label that groups the nodes until the user picks one. If it is empty, the snapshot has the default.
	groupBy   string
	snapshots *feed[*snapshot]
	watchNode func(ctx context.Context, name string) *feed[nodeObjects]
}

func (s *server) handler() http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("/", serveAsset)
	routes.HandleFunc("/api/fleet", s.authorized(s.streamFleet))
	routes.HandleFunc("/api/node", s.authorized(s.streamNode))
	routes.HandleFunc("/api/tickets", s.authorized(s.streamTickets))
	routes.HandleFunc("/api/ticket", s.authorized(s.streamTicket))
	routes.HandleFunc("/api/planned", s.authorized(s.streamPlanned))
	routes.HandleFunc("/api/history", s.authorized(s.streamHistory))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range securityHeaders {
			w.Header().Set(name, value)
		}
		switch origin := r.Header.Get("Origin"); {
		case !isLoopback(r.Host):
			http.Error(w, "this page is served only as 127.0.0.1 or localhost", http.StatusForbidden)
		case origin != "" && origin != "http://"+r.Host:
			http.Error(w, "other sites may not read this page", http.StatusForbidden)
		case r.Method != http.MethodGet:
			w.Header().Set("Allow", http.MethodGet)
			http.Error(w, "this page is read-only", http.StatusMethodNotAllowed)
		default:
			routes.ServeHTTP(w, r)
		}
	})
}

// isLoopback reports whether a Host header has a name that no other site can have. A site could otherwise resolve its own
// name to 127.0.0.1. The port is free, because an SSH tunnel can change it.
func isLoopback(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, strings.ToLower(host))
}

func (s *server) authorized(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+s.token)) != 1 {
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, "open the link that the command printed", http.StatusUnauthorized)
			return
		}
		next(w, r)
	}
}

// serveAsset needs no token, because the assets contain nothing from the cluster.
func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path
	if name == "/" {
		name = "/index.html"
	}
	content, err := assets.ReadFile("assets" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
	_, _ = w.Write(content) // fails only if the browser has left
}
