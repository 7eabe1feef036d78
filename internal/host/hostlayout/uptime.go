package hostlayout

import (
	"math"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// KernelUptime returns the time since the kernel has booted, or a very long one if that is unknown.
func KernelUptime(host *hostfs.Root) time.Duration {
	content, _ := host.ReadFile("/proc/uptime") // empty content does not parse
	seconds, _, _ := strings.Cut(string(content), " ")
	if uptime, err := time.ParseDuration(seconds + "s"); err == nil {
		return uptime
	}
	return math.MaxInt64
}
