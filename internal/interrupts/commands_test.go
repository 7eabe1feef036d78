package interrupts_test

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/interrupts"
)

func TestCommandsResolveUnitNames(t *testing.T) {
	for service, unit := range map[string]string{
		"containerd":         "containerd.service",
		"containerd.service": "containerd.service",
		"docker.socket":      "docker.socket",
		"getty@tty1":         "getty@tty1.service",
		"snap.k8s.kubelet":   "snap.k8s.kubelet.service",
		"php8.2-fpm":         "php8.2-fpm.service",
		"nvidia-*":           "",
		"/scratch":           "",
	} {
		c := interrupts.Commands("service", []string{service})[1]
		if c.Service != unit || (c.Pattern == service) != (service == "nvidia-*") || !slices.Equal(c.Argv, []string{"systemctl", "restart", service}) {
			t.Errorf("%s: %+v", service, c)
		}
	}
}
