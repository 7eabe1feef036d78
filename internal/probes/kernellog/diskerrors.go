package kernellog

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// outOfSpace names the rules for a device that has no space for new blocks. It is never reported.
const outOfSpace = "DeviceOutOfSpace"

// diskErrorRules has the rules for failed I/O, and one that only causes a run when a filesystem stops.
var diskErrorRules = []tally.Rule{
	{
		Reason: IOErrors, Texts: []string{":(WRITE)", ":(READ)", "page write"},
		Pattern: tally.NewPattern(ioErrorPrefix + `(?P<object>[\w!-]+)`),
		Unless:  "space allocation", // thin provisioning
	},
	{
		Reason: FilesystemShutDown,
		Texts:  []string{"Remounting filesystem read-only", "Aborting journal", "shut down", "Shutting down filesystem", "forced readonly"},
		Within: time.Second,
	},
	{
		Reason: outOfSpace, Texts: []string{"switching pool to out-of-data-space"}, Pattern: thinPool,
		Ends: &tally.Rule{Texts: []string{"switching pool to write mode"}, Pattern: thinPool},
	},
	{
		Reason: outOfSpace, Texts: []string{"space allocation error"},
		Pattern: tally.NewPattern(ioErrorPrefix + `(?P<object>[\w!-]+)`), Within: 5 * time.Minute,
	},
}

var thinPool = tally.NewPattern(`^device-mapper: thin: (?P<object>\d+:\d+): switching`)

// DiskErrors follows the kernel's messages about failed I/O. Most only explain a filesystem that does not work.
type DiskErrors struct{ *Log }

// NewDiskErrors returns a DiskErrors for a kind of check. log may be nil.
func NewDiskErrors(log *kmsg.Log, kind string) DiskErrors {
	return DiskErrors{NewLog(log, kind, diskErrorRules, false)}
}

// errorsSettle is how long an error can precede the failure of its filesystem.
const errorsSettle = time.Minute

// ByDevice returns the first message about each block device. It returns none if the log cannot be read. The older errors
// of a device that works are discarded.
func (w DiskErrors) ByDevice(ctx context.Context, works func(device string) bool) map[string]health.LogLine {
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

// OutOfSpace calls isUsed for each device without space, with its name or its number. It forgets those that are not used, because the
// kernel logs nothing when one is removed.
func (w DiskErrors) OutOfSpace(ctx context.Context, isUsed func(device string) bool) {
	faults, _, _, _ := w.ActiveFaults(ctx)
	for _, f := range faults {
		if w.reasonOf(f) == outOfSpace && !isUsed(f.Object) {
			w.Resolve(f)
		}
	}
}
