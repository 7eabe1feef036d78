package kernellog

import (
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

const (
	// runningBaseline is true while the end of the boot would be a surprise.
	runningBaseline = "host/running"
	// crashBaseline is when an agent has noticed that the boot before this one had ended in that way.
	crashBaseline = "host/crashed"
	// crashReportPeriod is how long a crash is reported. The host's history keeps it for longer.
	crashReportPeriod = time.Hour
)

// NoteStart records that the agent has started, and whether the previous boot has ended in a crash. The kubelet makes the kernel
// panic for each oops, so the log of the next boot does not show that.
func NoteStart(store *baselines.Store, now time.Time) {
	var crashed bool
	store.LoadPreviousBoot(runningBaseline, &crashed)
	if crashed {
		store.Save(crashBaseline, now)
	}
	ExpectShutdown(store, false)
}

// ExpectShutdown records whether the boot may end without being a crash: the agent stops, or reboots the host.
func ExpectShutdown(store *baselines.Store, expected bool) { store.Save(runningBaseline, !expected) }

// recentCrash returns the result for a crash, or the zero Result.
func recentCrash(store *baselines.Store, now time.Time) health.Result {
	var noticed time.Time
	store.Load(crashBaseline, &noticed)
	if now.Sub(noticed).Abs() >= crashReportPeriod {
		return health.Result{}
	}
	return probes.ResultFor(kernelReasons, HostCrashed, "the previous boot ended without a shutdown")
}
