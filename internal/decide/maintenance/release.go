package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// releaseRequests returns how often a user has released a Maintenance.
func releaseRequests(m *fettlev1alpha1.Maintenance) int32 {
	if m.Spec.Released {
		return max(m.Spec.ReleaseRequests, 1)
	}
	return m.Spec.ReleaseRequests
}

// ReleasePending reports whether a user has released a quarantine, and its verification has no result yet.
func ReleasePending(m *fettlev1alpha1.Maintenance) bool {
	return m.Quarantines() && releaseRequests(m) > m.Status.FailedReleases
}

// isForced reports whether a user has ended a quarantine without its verification.
func isForced(m *fettlev1alpha1.Maintenance) bool {
	return skipsVerification(m) || isDeleted(m)
}

// ReleasesFaults reports whether the remembered faults of a node must end, because a user has released all of its quarantines. A
// fault from the active test stays. So does that of a deleted quarantine, which may be created again.
func ReleasesFaults(history []*fettlev1alpha1.Maintenance) bool {
	keepsFaults := func(m *fettlev1alpha1.Maintenance) bool {
		if !m.Quarantines() || skipsVerification(m) {
			return false
		}
		return !ReleasePending(m) || isTest(Rechecking(m))
	}
	return slices.ContainsFunc(history, (*fettlev1alpha1.Maintenance).Quarantines) && !slices.ContainsFunc(history, keepsFaults)
}

func (v *view) isPartReplaced() bool {
	return parts.Replaced(WithoutSilenced(v.m, v.Health).Status.Evidence, v.m.Status.ChangedParts)
}

// isServiced reports whether a person has worked on a quarantined node. It must then be fit, and not only as healthy as before.
func (v *view) isServiced() bool {
	switch {
	case ReleasePending(v.m):
		return true
	case !v.m.Quarantines(), !v.AutoRelease:
		return false
	}
	wasReleased := v.m.Status.FailedReleases > 0 && v.m.Status.Recheck != nil
	return wasReleased || v.isPartReplaced()
}

// returnsByItself reports whether a serviced node is verified although no release is pending.
func (v *view) returnsByItself() bool { return !ReleasePending(v.m) && v.isServiced() }

// startsAutoRelease reports whether a serviced node is verified without a command: after each new part, and when the end of another
// problem lets it pass. If its own fault has remained, or the active test has failed, a reboot must not count as a cure.
func (v *view) startsAutoRelease() bool {
	last := v.m.Status.Recheck
	if !v.isServiced() {
		return false
	}
	untested := func(c fettlev1alpha1.PartChange) bool { return last == nil || last.StartTime.Before(&c.Time) }
	if v.isPartReplaced() && slices.ContainsFunc(v.m.Status.ChangedParts, untested) {
		return true
	}
	otherProblem := !v.isFailedTest(last) && last.Result == fettlev1alpha1.AttemptNotVerified
	return otherProblem && v.looksHealthy()
}

// extraSoak returns how much longer a new part must stay healthy. Its installation took a reboot, which has hidden this fault before.
func (v *view) extraSoak() time.Duration {
	const limit = 6 * time.Hour
	if !isRepair(v.m) || !v.returnsByItself() {
		return 0
	}
	return min(2*time.Duration(v.m.Spec.Repair.RelapseSeconds)*time.Second, limit)
}

// warningSoak returns how much longer a serviced node must stay healthy while the check that found its fault is degraded. A check
// reports some faults, such as overheating, only after a milder reason has lasted for minutes.
func (v *view) warningSoak() time.Duration {
	const escalationTime = 10 * time.Minute
	fault := FaultOf(v.m)
	if fault == nil || !v.isServiced() {
		return 0
	}
	warns := func(c fettlev1alpha1.HostCheck) bool {
		return c.Check == fault.Check && c.Status == faults.CheckDegraded
	}
	if slices.ContainsFunc(v.Health.Checks, warns) {
		return escalationTime
	}
	return 0
}

// ownFault returns the present form of the fault for which the node was quarantined, or nil.
func (v *view) ownFault() *faults.Match {
	if r := RepairOfFault(v.m); r != nil {
		return v.Health.Match(r.When)
	}
	if faults := savedFaults(v.m); len(faults) > 0 {
		t := &faults[0]
		return v.Health.Match([]fettlev1alpha1.FaultMatch{{Check: t.Check, Reasons: []string{t.Reason}}})
	}
	return nil
}

// faultRemains reports whether the node shows its own fault in any form. After a reboot, a lost GPU is only missing.
func (v *view) faultRemains(in planner.VerifyInput) bool {
	switch {
	case v.ownFault() != nil:
		return true
	case !v.Health.Reporting:
		return false
	}
	faulty := cmp.Or(v.m.Status.Evidence, &fettlev1alpha1.Evidence{}).FaultyParts
	isFaulty := func(subject string) bool {
		return slices.ContainsFunc(faulty, func(p fettlev1alpha1.Part) bool { return parts.IsNamed(p.HostDevice, subject) })
	}
	namesPart := func(c fettlev1alpha1.HostCheck) bool {
		return c.Status != faults.CheckUnknown && slices.ContainsFunc(c.Subjects, isFaulty)
	}
	return in.LacksGPUs() || slices.ContainsFunc(v.Health.Checks, namesPart)
}

// cannotPass reports whether a serviced node need not use up its timeout, because more time would change nothing. After a boot, a
// driver or a link may need all of it.
func (v *view) cannotPass(a *fettlev1alpha1.Attempt, in planner.VerifyInput) bool {
	if !v.isServiced() || !v.hasFirstResults(a) {
		return false
	}
	if v.ownFault().IsDue(v.Now) || in.LacksGPUs() {
		return true
	}
	return in.Unfit() != "" && !v.Health.WasUnreachableSince(v.Now.Add(-planner.GateTime(in.Gate)))
}

// releaseReason returns why a quarantine ends whose node has passed its verification.
func (v *view) releaseReason() fettlev1alpha1.ReleaseReason {
	switch {
	case !ReleasePending(v.m) && v.isPartReplaced():
		return fettlev1alpha1.ReleasedPartReplaced
	case v.isSilenced():
		return fettlev1alpha1.ReleasedSilenced
	case v.isServiced():
		return fettlev1alpha1.ReleasedByUser
	}
	return fettlev1alpha1.ReleasedRecovered
}

// describeParts returns the changes of parts as the end of a message.
func (v *view) describeParts() string {
	s := &v.m.Status
	relevant := len(s.ChangedParts) > 0 || v.isServiced()
	if changes := parts.DescribeChanges(s.Evidence, s.ChangedParts); relevant && changes != "" {
		return fmt.Sprintf("; %.250s", changes)
	}
	return ""
}
