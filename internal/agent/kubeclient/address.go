package kubeclient

import (
	"cmp"
	"net/url"
	"strings"
)

// Address returns the API server's host and port for programs that the agent starts. In a pod it is the service address,
// which every other pod gets too. Otherwise it is the address of the first candidate. It needs no connection, and returns
// empty strings if there is no cluster or its address cannot be read.
func (s Source) Address() (host, port string) {
	if s.Kubeconfig == "" && s.ServiceHost != "" && !s.Standalone() {
		return s.ServiceHost, cmp.Or(s.ServicePort, "443")
	}
	candidates, err := s.Candidates()
	if err != nil {
		return "", ""
	}
	server := candidates[0].Config.Host
	if !strings.Contains(server, "://") {
		server = "https://" + server
	}
	parsed, err := url.Parse(server)
	if err != nil {
		return "", ""
	}
	if parsed.Scheme == "http" {
		return parsed.Hostname(), cmp.Or(parsed.Port(), "80")
	}
	return parsed.Hostname(), cmp.Or(parsed.Port(), "443")
}
