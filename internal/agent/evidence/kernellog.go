package evidence

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
)

const (
	// maxLineAge is how long before the detection of a fault a line may be.
	maxLineAge = time.Hour
	// searchTimeout is a small part of a check's timeout.
	searchTimeout = 500 * time.Millisecond
)

// recentLines returns the latest distinct lines that name one of the PCI addresses.
func recentLines(ctx context.Context, log *kmsg.Log, addresses []string) health.KernelLog {
	timeout := searchTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // a late run would lose its verdict
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	oldest := log.Now() - maxLineAge
	var lines []health.LogLine
	_ = log.Scan(ctx, func(r kmsg.Record) { // the check kernel-log reports an unreadable log
		if r.At < oldest || !namesAny(r.Text, addresses) {
			return
		}
		if !slices.ContainsFunc(lines, func(l health.LogLine) bool { return l.Text == r.Text }) {
			lines = append(lines[max(len(lines)+1-health.MaxLogLines, 0):], health.LogLine{At: r.At, Text: strings.Clone(r.Text)})
		}
	})
	return health.NewKernelLog(lines...)
}

// namesAny ignores the number of the function, which NVIDIA's driver omits.
func namesAny(message string, addresses []string) bool {
	message = strings.ToLower(message)
	return slices.ContainsFunc(addresses, func(address string) bool {
		card, _, _ := strings.Cut(address, ".")
		return strings.Contains(message, card)
	})
}
