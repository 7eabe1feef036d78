package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
)

var driverReloaded = &tally.Rule{Texts: []string{"NVRM: loading NVIDIA UNIX"}}

// UnsuitableDriverRules match the messages with which a loaded driver fails to open a sound GPU. Reason is the cause. A rule
// without an object applies to all GPUs. The messages alone are no fault, because the closed module can work without its firmware.
var UnsuitableDriverRules = []tally.Rule{
	{
		Reason: "it needs NVIDIA's open kernel module", Texts: []string{"NVIDIA open kernel modules"}, Ends: driverReloaded,
		// The first line has the address. Saved logs and syslog(2) can separate it from the second.
		Pattern: tally.NewPattern(`(?s)^(?:NVRM: The NVIDIA GPU (?P<object>` + pciAddress.String() + `).*)?NVRM: installed in this system requires use of`),
	},
	{Reason: "it needs NVIDIA's closed kernel module", Texts: []string{"NVRM: Open nvidia.ko is only ready for"}, Ends: driverReloaded},
	{
		Reason: "the driver's firmware file is missing", Texts: []string{"/gsp"}, Ends: driverReloaded, Unless: "/gsp_log",
		Pattern: tally.NewPattern(`^nvidia (?P<object>` + pciAddress.String() + `): (?:Direct firmware load for \S+ failed with error -2|firmware: failed to load \S+ \(-2\))$`),
	},
}

// driverLog explains why NVML does not list a GPU. It follows the kernel log only once that has happened.
type driverLog struct {
	log    *kernellog.Log
	needed chan struct{}
}

func newDriverLog(env probes.Env) driverLog {
	return driverLog{log: kernellog.NewLog(env.KernelLog, checkDevices, UnsuitableDriverRules, false), needed: make(chan struct{}, 1)}
}

// Watch ends the subscriptions to the log with ctx. It triggers no run, because each sample makes the driver repeat its messages.
func (l driverLog) Watch(ctx context.Context, _ func()) {
	select {
	case <-ctx.Done():
	case <-l.needed:
		l.log.Watch(ctx, nil)
	}
}

// logTimeout leaves most of a run to NVML.
const logTimeout = 5 * time.Second

// explain returns the GPUs that the driver has declined, and the result for them. The driver is at fault unless it works with
// their model. An unreadable log explains none.
func (l driverLog) explain(ctx context.Context, unlisted []string, modelWorks func(address string) bool) (explained []string, _ health.Result) {
	if len(unlisted) == 0 {
		return nil, health.Result{}
	}
	select {
	case l.needed <- struct{}{}:
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	faults, _, _, _ := l.log.ActiveFaults(ctx)
	var causes []string
	var evidence []health.LogLine
	for _, f := range faults {
		for _, address := range unlisted {
			if f.Object == "" || f.Object == address {
				explained = append(explained, address)
				causes = append(causes, UnsuitableDriverRules[f.Rule].Reason)
				evidence = append(evidence, health.LogLine{At: f.TextAt, Text: f.Text})
			}
		}
	}
	if len(explained) == 0 {
		return nil, health.Result{}
	}
	r := probes.ResultFor(devicesReasons, GPUNotDriven, "the driver cannot use GPU %s: %s", joinSorted(explained), joinSorted(causes))
	if !slices.ContainsFunc(explained, func(address string) bool { return !modelWorks(address) }) {
		r = rejection(explained)
	}
	r.KernelLog = health.NewKernelLog(evidence...)
	return explained, r
}
