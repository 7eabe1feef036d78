package kubeclient

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestAddress(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "token"), "t")
	kubeconfig := func(name, server string) string {
		return write(t, filepath.Join(dir, name), strings.Replace(agentConf, "https://10.0.0.1:6443", server, 1))
	}
	for _, tc := range []struct {
		name       string
		source     Source
		host, port string
	}{
		{"pod", Source{ServiceAccountDir: dir, ServiceHost: "10.96.0.1", ServicePort: "443"}, "10.96.0.1", "443"},
		{"kubeconfig, also in a pod", Source{Kubeconfig: kubeconfig("a", "https://10.0.0.1:6443"), ServiceAccountDir: dir, ServiceHost: "10.96.0.1"}, "10.0.0.1", "6443"},
		{"IPv6", Source{Kubeconfig: kubeconfig("b", "https://[fd00::1]:6443")}, "fd00::1", "6443"},
		{"default port and a path", Source{Kubeconfig: kubeconfig("c", "https://api.example/k8s")}, "api.example", "443"},
		{"missing kubeconfig", Source{Kubeconfig: dir + "/none"}, "", ""},
		{"pod without a token", Source{ServiceAccountDir: t.TempDir(), ServiceHost: "10.96.0.1"}, "", ""},
	} {
		if host, port := tc.source.Address(); host != tc.host || port != tc.port {
			t.Errorf("%s: got %q and %q", tc.name, host, port)
		}
	}
}
