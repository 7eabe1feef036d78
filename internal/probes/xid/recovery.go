package xid

import (
	"cmp"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// finding is a fault in the log, together with its meaning.
type finding struct {
	tally.Fault
	// reason is health.ReasonOK if the GPU needs no recovery.
	reason      string
	description string
	// followsDriver is true if the GPU's recovery action takes precedence over the rule.
	followsDriver bool
	// requested is the action in an Xid 154, or nil.
	requested *protocol.Recovery
	// hostRequests is true if NVML shows that a request for a reboot belongs to the host.
	hostRequests bool
	// isRepeat is true for a finding of repeatRules.
	isRepeat bool
	// remap is the code of a built-in rule for the remapping of a row, or 0.
	remap int
}

// class is empty if the GPU needs no recovery.
func (f finding) class() reasons.Class { return xidReasons.Find(f.reason).Class }

func (f finding) needsReset() bool {
	return slices.Contains([]string{ResetRequired, gpu.GPUNeedsDrainAndReset, gpu.RowRemapPending, ResetAdvised}, f.reason)
}

// wearCodes report memory or processing units that are faulty or wait for a spare. That holds whatever the recovery
// action is.
var wearCodes = []int{codeRemapPending, codeRemapFailed, 156, 160, 168, 177}

// followsDriver reports whether a built-in rule only estimates the recovery action of a GPU.
func (r Rule) followsDriver(code int) bool {
	if r.Switch || slices.Contains(wearCodes, code) {
		return false
	}
	return r.Action == reset || code == codeRecoveryAction
}

// ownNames has this check's names for reasons of gpu-recovery. It shares the others.
var ownNames = map[string]string{gpu.GPUNeedsReboot: RebootRequired, gpu.GPUNeedsReset: ResetRequired, gpu.GPUNeedsPeersDrained: ResetAdvised}

// follow gives the finding the reason of a recovery action. An unknown action does not overrule other errors.
func (f *finding) follow(action protocol.Recovery) {
	reason := gpu.ReasonOfRecovery(action)
	if f.followsDriver && (reason != gpu.GPUNeedsSomething || f.requested != nil) {
		f.reason = cmp.Or(ownNames[reason], reason)
	}
}

// requestDelay is the longest time between an error and the Xid 154 that belongs to it.
const requestDelay = time.Minute

// followLoggedActions applies each Xid 154 to the errors that led to it. This needs no NVML.
func followLoggedActions(findings []finding) {
	for _, request := range findings {
		if request.requested == nil {
			continue
		}
		for i, f := range findings {
			ledToIt := f.Last <= request.Last && request.Last-f.Last <= requestDelay
			if f.Object == request.Object && f.requested == nil && ledToIt {
				findings[i].follow(*request.requested)
			}
		}
	}
}

// withoutBystanders removes the GPU from each request for a reboot that does not show a fault of that GPU. After a fatal error of
// one, the driver makes the request for all. The GPUs that need a reset take their place.
func withoutBystanders(findings []finding) []finding {
	requests := func(f finding) bool { return f.requested != nil && f.reason == RebootRequired }
	isOwnError := func(f finding) bool { return f.requested == nil && f.class().OfHardware() }
	revised := slices.Clone(findings)
	var ofHost bool
	for i, f := range findings {
		if !requests(f) || slices.ContainsFunc(findings, func(other finding) bool { return other.Object == f.Object && isOwnError(other) }) {
			continue
		}
		if f.hostRequests || slices.ContainsFunc(findings, func(other finding) bool { return other.Object != f.Object && other.class() == reasons.Broken }) {
			revised[i].Object = ""
			revised[i].description = "the driver requests a reboot of the host (Xid 154)"
			ofHost = true
		}
	}
	for i := range revised {
		if ofHost && revised[i].reason == ResetRequired {
			revised[i].reason = RebootRequired
		}
	}
	return revised
}

// sampledAction is the recovery action that NVML last reported for a GPU. It is stored, so that an error does not
// return while NVML is unavailable.
type sampledAction struct {
	Action protocol.Recovery `json:"action"`
	// After is the time, on the kernel's clock, of the latest error that preceded the sample.
	After time.Duration `json:"after"`
}

// sampledActions is keyed by PCI address.
type sampledActions map[string]sampledAction

// record stores the actions in a sample that started after the given time.
func (s sampledActions) record(sample protocol.Sample, after time.Duration) {
	for _, d := range sample.Devices {
		if d.RecoveryAction != nil && !slices.ContainsFunc(d.Failures, isUnreachable) {
			s[d.PCI] = sampledAction{Action: *d.RecoveryAction, After: after}
		}
	}
}

func isUnreachable(f protocol.Failure) bool {
	return slices.Contains([]protocol.Code{protocol.GPUIsLost, protocol.ResetRequired, protocol.Timeout}, f.Code)
}

// apply returns the findings with the reasons of the actions that were sampled after them.
func (s sampledActions) apply(findings []finding) []finding {
	findings = slices.Clone(findings)
	for i, f := range findings {
		if sampled, found := s[f.Object]; found && f.Last <= sampled.After {
			findings[i].follow(sampled.Action)
		}
	}
	return findings
}

// needsSample reports whether a new sample could change the check's reason.
func needsSample(findings []finding) (needed bool) {
	for _, f := range findings {
		if f.followsDriver {
			needed = needed || f.reason != health.ReasonOK || f.Last == 0 // without timestamps, any message may be new
		} else if f.reason == Fatal || f.reason == RebootRequired {
			return false
		}
	}
	return needed
}
