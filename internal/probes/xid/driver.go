package xid

import (
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
)

// driverRules match failures that the driver logs without an Xid. The first two also occur once while a healthy host starts, for
// example before the fabric manager runs. The driver repeats them each time that a process opens the GPU.
var driverRules = append([]tally.Rule{
	{
		Reason: InitFailed, Texts: []string{"RmInitAdapter failed"},
		Pattern: tally.NewPattern(`^NVRM: (?:GPU (?P<object>[0-9a-f:.]+[0-9a-f]): )?RmInitAdapter failed`),
		Count:   3, Within: 10 * time.Minute, Ends: reinitialised,
	},
	{
		Reason: LinkDetectionFailed, Texts: []string{"Failed to update Rx Detect Link mask"},
		Pattern: tally.NewPattern(`^NVRM: (?:GPU\d+ )?knvlinkUpdatePostRxDetectLinkMask`),
		Count:   5, Within: 10 * time.Minute, Ends: reinitialised,
	},
	{Reason: InitFailed, Texts: kernellog.FailedProbeTexts, Pattern: failedProbe, Except: kernellog.DeferredProbe, Ends: reinitialised, Startup: driverLoad},
}, gpu.UnsuitableDriverRules...)

// blameDriver removes the GPU from each failure to initialise that an unsuitable driver explains. The messages about that driver are no
// findings of their own.
func blameDriver(findings []finding) (revised []finding) {
	isCause := func(f finding) bool { return f.reason != health.ReasonOK && !xidReasons.Has(f.reason) }
	for _, f := range findings {
		at := slices.IndexFunc(findings, func(cause finding) bool { return isCause(cause) && (cause.Object == "" || cause.Object == f.Object) })
		if f.reason == InitFailed && at >= 0 {
			f.Object = ""
			f.description = "the driver cannot use a GPU: " + findings[at].reason
		}
		if !isCause(f) {
			revised = append(revised, f)
		}
	}
	return revised
}

var reinitialised = &tally.Rule{Texts: endTexts, Match: parseReinit}

var failedProbe = tally.NewPattern(kernellog.FailedProbe(`nvidia(?:-nvswitch)?`))

// driverLoad describes how the driver loads: it sets up NVLink, probes the NVSwitches and GPUs, and logs its banner if
// at least one GPU works.
var driverLoad = &tally.Startup{Prefix: "nvidia-nvlink: Nvlink Core is being initialized", Implied: isLoadFailure}

// isLoadFailure reports whether a fault message comes from the driver's probe of a device.
func isLoadFailure(text string) bool {
	if strings.HasPrefix(text, "NVRM: ") {
		return strings.HasPrefix(text, "NVRM: The NVIDIA GPU ")
	}
	if e, ok := parse(text); ok {
		return slices.Contains(switchBootCodes, e.code)
	}
	_, failed := failedProbe.Parse(text)
	return failed
}

// dropHarmlessLoadFailures removes the failures of devices that have started since, and of those that the host does not
// compute on, such as a console card that the driver no longer supports.
func (p *xidProbe) dropHarmlessLoadFailures(faults []tally.Fault, found nvidia.Inventory, now time.Duration) []tally.Fault {
	used := slices.Concat(found.GPUs, found.Switches)
	return slices.DeleteFunc(faults, func(f tally.Fault) bool {
		if _, failed := failedProbe.Parse(f.Text); failed && p.log.ResolveIfStarted(p.env.Host, f, now) {
			return true
		}
		if !isLoadFailure(f.Text) || slices.ContainsFunc(used, func(d nvidia.PCIDevice) bool { return d.Address == f.Object }) {
			return false
		}
		return kernellog.IsOnBus(p.env.Host, f.Object)
	})
}
