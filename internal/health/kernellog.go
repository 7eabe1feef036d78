package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/text"
)

// Limits of a KernelLog. They match the Host CRD.
const (
	MaxLogLines = 8
	maxLogLine  = 320
)

// LogLine is a message of the kernel. At is the time since boot.
type LogLine struct {
	At   time.Duration
	Text string
}

// KernelLog holds lines in the format of dmesg, oldest first. It is a string, so that a Result is comparable.
type KernelLog string

// NewKernelLog returns the oldest MaxLogLines distinct lines, normalised like messages.
func NewKernelLog(lines ...LogLine) KernelLog {
	lines = slices.Compact(slices.SortedFunc(slices.Values(lines), func(a, b LogLine) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Text, b.Text))
	}))
	var all []string
	for _, l := range lines[:min(len(lines), MaxLogLines)] {
		all = append(all, text.Truncate(fmt.Sprintf("[%.6f] %s", l.At.Seconds(), Normalise(l.Text)), maxLogLine))
	}
	return KernelLog(strings.Join(all, "\n"))
}

// List returns the lines, or nil if there are none.
func (k KernelLog) List() []string {
	if k == "" {
		return nil
	}
	return strings.Split(string(k), "\n")
}
