package gpu

import (
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// bootedWithin reports whether the host has run for less than span. It is false if the uptime cannot be read.
func bootedWithin(host *hostfs.Root, span time.Duration) bool {
	content, _ := host.ReadFile("/proc/uptime") // empty content does not parse
	seconds, _, _ := strings.Cut(string(content), " ")
	uptime, err := time.ParseDuration(seconds + "s")
	return err == nil && uptime < span
}
