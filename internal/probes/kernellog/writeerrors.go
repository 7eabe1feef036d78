package kernellog

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// writeErrorRules has the rule for failed writes, and one that only causes a run when a filesystem stops.
var writeErrorRules = []tally.Rule{
	{
		Reason: IOErrors, Texts: []string{":(WRITE)", "page write"},
		Pattern: tally.NewPattern(ioErrorPrefix + `(?P<object>[\w!-]+)`),
		Unless:  "space allocation", // thin provisioning
	},
	{
		Reason: FilesystemShutDown,
		Texts:  []string{"Remounting filesystem read-only", "Aborting journal", "shut down", "Shutting down filesystem", "forced readonly"},
		Within: time.Second,
	},
}

// WriteErrors follows the kernel's messages about failed writes. They only explain a filesystem that does not work.
type WriteErrors struct{ *Log }

// NewWriteErrors returns a WriteErrors for a kind of check. log may be nil.
func NewWriteErrors(log *kmsg.Log, kind string) WriteErrors {
	return WriteErrors{NewLog(log, kind, writeErrorRules, false)}
}

// errorsSettle is how long a failed write can precede the failure of its filesystem.
const errorsSettle = time.Minute

// ByDevice returns the first message about each block device. It returns none if the log cannot be read. The older errors
// of a device that works are discarded.
func (w WriteErrors) ByDevice(ctx context.Context, works func(device string) bool) map[string]health.LogLine {
	lines := map[string]health.LogLine{}
	faults, _, now, _ := w.ActiveFaults(ctx)
	for _, f := range faults {
		switch {
		case w.reasonOf(f) != IOErrors:
		case !works(f.Object):
			lines[f.Object] = health.LogLine{At: f.TextAt, Text: f.Text}
		case now-f.Last > errorsSettle:
			w.Resolve(f)
		}
	}
	return lines
}
