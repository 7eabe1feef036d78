package maintenance

import (
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// onlyDrainFailed reports whether a repair has run out of steps because pods did not leave, and has done no harm.
func (v *view) onlyDrainFailed() bool {
	a := Current(v.m)
	timedOutBeforeAction := a.Result == fettlev1alpha1.AttemptTimedOut && !hasActed(a)
	drainFailed := timedOutBeforeAction && v.awaitsDrain(a)
	switch {
	case !drainFailed, !IsUrgentRepair(v.m), v.activeTestFailed():
		return false
	case Acted(v.m):
		return !v.isWorse()
	}
	return true
}

func quarantinesUndrained(m *fettlev1alpha1.Maintenance) bool {
	return m.Quarantines() && m.Status.Reason == DrainTimedOut
}

// AwaitsEmptyNode reports whether a node is quarantined because its drain timed out, and may still have pods.
func AwaitsEmptyNode(m *fettlev1alpha1.Maintenance) bool {
	return quarantinesUndrained(m) && !AwaitsRepair(m)
}

// AwaitsRepair reports whether such a node has become empty. It stays in quarantine until another repair has taken it.
func AwaitsRepair(m *fettlev1alpha1.Maintenance) bool {
	return quarantinesUndrained(m) && apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceDrained)
}

// IsSuperseded reports whether a later repair in the node's history has taken a node whose drain had timed out.
func IsSuperseded(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) bool {
	return quarantinesUndrained(m) && slices.ContainsFunc(history, func(other *fettlev1alpha1.Maintenance) bool {
		return IsUrgentRepair(other) && startedAfter(other, m) && hasTakenNode(other)
	})
}

// startedAfter reports whether a Maintenance was admitted after another one had ended.
func startedAfter(m, ended *fettlev1alpha1.Maintenance) bool {
	if m.UID == ended.UID || m.Status.StartTime == nil {
		return false
	}
	return !m.Status.StartTime.Before(ended.Status.EndTime)
}

// hasTakenNode reports whether a Maintenance keeps its node closed until the node has passed a verification.
func hasTakenNode(m *fettlev1alpha1.Maintenance) bool {
	if m.Quarantines() {
		return true
	}
	return Acted(m) && Cordons(m)
}

// isEmptied reports whether the node of a quarantine whose drain timed out has become empty, now or earlier.
func (v *view) isEmptied() bool {
	if !quarantinesUndrained(v.m) {
		return false
	}
	return AwaitsRepair(v.m) || v.isEmpty()
}

// awaitsEmptyTest reports whether the package of a recheck has yet to start.
func awaitsEmptyTest(m *fettlev1alpha1.Maintenance) bool {
	a := Rechecking(m)
	return isAttemptOf(a, fettlev1alpha1.StepVerifyPackage) && !hasActed(a)
}

// NeedsDrain reports whether a quarantine has any use for a drain. It has none if its node may be about to return.
func NeedsDrain(m *fettlev1alpha1.Maintenance) bool {
	switch {
	case !m.Quarantines(), isForced(m):
		return false
	case Rechecking(m) != nil:
		return awaitsEmptyTest(m)
	}
	return !ReleasePending(m)
}

// continueQuarantine ends a quarantine, or verifies its node.
func (v *view) continueQuarantine(nodeGone bool) bool {
	if !v.m.Quarantines() {
		return false
	}
	s := &v.m.Status
	if !HasSharedCause(v.m) { // silences on the other nodes can end an incident
		s.Message = strings.Replace(s.Message, sharedCauseNote, "", 1)
	}
	needsEmptyNode := awaitsEmptyTest(v.m) || AwaitsEmptyNode(v.m)
	if needsEmptyNode && v.isEmpty() {
		left := eviction.Progress{Left: v.Pods.Left}
		left.Sort()
		RecordPodsLeft(v.m, left.Left, v.Now)
	}
	if !nodeGone {
		s.ChangedParts = parts.Changes(s.Evidence, v.Hardware, s.ChangedParts, v.now)
		v.recordFaultBoot()
	}
	switch {
	case isForced(v.m):
		v.endQuarantine(fettlev1alpha1.ReleasedByUser)
	case nodeGone:
		v.endQuarantine(fettlev1alpha1.ReleasedNodeDeleted)
	case v.Superseded:
		v.endQuarantine(fettlev1alpha1.ReleasedSuperseded)
	case v.endsBySilence():
		v.endQuarantine(fettlev1alpha1.ReleasedSilenced)
	case v.needsNoRepair():
		v.endQuarantine(fettlev1alpha1.ReleasedRecovered)
	default:
		return v.recheck()
	}
	return false
}

// needsNoRepair reports whether the fault of a node whose drain timed out has ended with its pods.
func (v *view) needsNoRepair() bool {
	endedWithPods := v.isEmptied() && v.fault() == faultGone
	if !endedWithPods || v.isServiced() {
		return false
	}
	return v.m.Status.Admission == nil || !v.isWorse()
}

func (v *view) endQuarantine(reason fettlev1alpha1.ReleaseReason) {
	v.abandonRecheck()
	v.m.Status.ReleaseTime = &v.now
	v.m.Status.ReleaseReason = reason
	v.recordKnownFaults()
	if !isDeleted(v.m) { // a deleted quarantine may be created again
		v.dropOtherParts()
		v.m.Status.Message = strings.TrimSuffix(v.m.Status.Message, releaseHint(v.m))
	}
}

// ReleaseReasonOf returns why a quarantine has ended, or "" if the Maintenance has none that has. A stored status may lack the reason.
func ReleaseReasonOf(m *fettlev1alpha1.Maintenance) fettlev1alpha1.ReleaseReason {
	switch s := &m.Status; {
	case s.ReleaseTime == nil:
		return ""
	case s.ReleaseReason != "":
		return s.ReleaseReason
	case isReleased(m):
		return fettlev1alpha1.ReleasedByUser
	case s.Reason == DrainTimedOut:
		return fettlev1alpha1.ReleasedSuperseded
	}
	return fettlev1alpha1.ReleasedNodeDeleted
}

// Recovered reports whether a quarantine has ended because its fault has ended or was silenced, without a release or a deletion.
func Recovered(m *fettlev1alpha1.Maintenance) bool {
	reason := ReleaseReasonOf(m)
	return reason == fettlev1alpha1.ReleasedRecovered || reason == fettlev1alpha1.ReleasedSilenced
}

// releaseHint returns the end of the message of a quarantine.
func releaseHint(m *fettlev1alpha1.Maintenance) string {
	return reasons.Plugin.Run("to return the node to service", "release "+m.Spec.NodeName).Clause()
}
