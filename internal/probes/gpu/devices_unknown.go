package gpu

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// unknownErrorSpan is how long a GPU may return Unknown Error, for example during a reset. It is shorter than the
// check's interval, so that the next regular run decides.
const unknownErrorSpan = 20 * time.Second

// The numbers of calls that must fail, for a GPU with and without others of its model. One call can fail on a GPU that
// works.
const (
	failedCallsAmongPeers = 2
	failedCallsAlone      = 3
)

// unknownErrorTracker finds the GPUs that keep returning Unknown Error.
type unknownErrorTracker struct {
	failing streaks // nil before the first sample
}

// observe returns the GPUs whose errors have lasted. Errors in the first sample count as lasting, because a single run
// has no other sample, and a restart of the agent must not clear the fault.
func (t *unknownErrorTracker) observe(expected []string, sample protocol.Sample, now time.Time) []string {
	var failing []string
	if unlisted := unlistedGPUs(expected, sample); unknownErrorExplains(unlisted, sample.Unreached) {
		failing = unlisted
	}
	for _, d := range sample.Devices {
		if hasOwnUnknownErrors(d, sample.Devices) {
			failing = append(failing, d.PCI)
		}
	}
	since := now
	if t.failing == nil {
		since = now.Add(-unknownErrorSpan)
	}
	t.failing = t.failing.next(failing, since)
	return t.failing.lasting(unknownErrorSpan, now)
}

// unknownErrorExplains reports whether NVML counts all the unlisted GPUs, but returns Unknown Error when it opens them.
func unknownErrorExplains(unlisted []string, unreached []protocol.Unreached) bool {
	return len(unlisted) <= len(unreached) && !slices.ContainsFunc(unreached, func(u protocol.Unreached) bool { return u.Code != protocol.Unknown })
}

// hasOwnUnknownErrors reports whether enough calls return Unknown Error for a GPU. A call that fails for all GPUs of a
// model is a fault of the driver, and does not count.
func hasOwnUnknownErrors(d protocol.Device, all []protocol.Device) bool {
	peers := slices.DeleteFunc(slices.Clone(all), func(other protocol.Device) bool {
		isOtherModel := d.Name != "" && other.Name != d.Name // the call for the name may have failed too
		return other.PCI == d.PCI || isOtherModel
	})
	var failed, own int
	for _, f := range d.Failures {
		if f.Code != protocol.Unknown {
			continue
		}
		failed++
		if slices.ContainsFunc(peers, func(peer protocol.Device) bool { return !slices.Contains(peer.Failures, f) }) {
			own++
		}
	}
	if len(peers) == 0 {
		return failed >= failedCallsAlone
	}
	return own >= failedCallsAmongPeers
}
