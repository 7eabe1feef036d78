package stages

import (
	"maps"
	"slices"
	"time"
)

// Reconcile applies changes of the plan to the host: a new version or configuration, an uninstall or its cancellation,
// or a rerun request. It also resets failed stages whose FailedTTL has expired. It starts nothing. Packages that are on
// the host but not in the plan are left alone: removing a package from the plan never uninstalls it.
func Reconcile(plan Plan, host Host, now time.Time) Host {
	next := host.clone()
	next.clampFailureTimes(now)
	next.reconcile(plan, now)
	return next
}

// reconcile is Reconcile for a host that is a clone and has no failure times in the future.
func (h *Host) reconcile(plan Plan, now time.Time) {
	for _, p := range plan.Packages {
		if !h.runsWhilePaused(plan, p.Name) {
			h.reconcilePackage(p, plan.Limits, now)
		}
	}
	h.cancelStaleInterruption(plan)
	for _, p := range plan.Packages {
		if !h.runsWhilePaused(plan, p.Name) {
			h.skipRemovedInterrupt(p)
		}
	}
}

// CancelRunning resets every running task to the start of its stage, where it waits until it may start again. An
// interrupt in progress is dropped, and packages that still need one get a new one.
func CancelRunning(host Host) Host {
	next := host.clone()
	interrupting := host.Interruption != nil && !host.Interruption.Failed
	for _, r := range host.Records {
		if r.Running || interrupting && r.atInterruptStage() && slices.Contains(host.Interruption.Members, r.Name) {
			next.put(r.restart(r.Stage))
		}
	}
	if interrupting {
		next.Interruption = nil
	}
	return next
}

// runsWhilePaused reports whether the plan is paused while a task of the package is running. Such a task finishes
// unchanged, and edits of the plan are deferred.
func (h *Host) runsWhilePaused(plan Plan, name string) bool {
	interrupting := h.Interruption != nil && h.Interruption.Running && slices.Contains(h.Interruption.Members, name)
	return plan.Hold && (interrupting || slices.ContainsFunc(h.RecordsOf(name), func(r Record) bool { return r.Running }))
}

// clampFailureTimes moves failure times that are in the future to now. Otherwise, after the clock is set back, a retry
// would wait until the clock catches up.
func (h *Host) clampFailureTimes(now time.Time) {
	for i, r := range h.Records {
		if r.LastFailure.After(now) {
			h.Records[i].LastFailure = now
		}
	}
	if h.Interruption != nil && h.Interruption.LastFailure.After(now) {
		h.Interruption.LastFailure = now
	}
}

func (h *Host) reconcilePackage(p Package, limits Limits, now time.Time) {
	if p.Uninstall {
		h.startUninstall(p, limits, now)
		return
	}
	h.retireOtherVersions(p)
	r, exists := h.Record(p.Name, p.Version)
	if !exists {
		return
	}
	h.markReplaced(r) // also covers records that another agent created
	prev := r
	switch {
	case r.Stage == UninstallInterrupt: // too late to cancel: the uninstall finishes, then the package is installed again
		h.retryFailed(r, p, limits, now)
		return
	case r.Stage == Uninstall:
		r = r.reapply(p)
	case r.isNewRerun(p.Rerun.ID) && r.Reached(p.Rerun.Stage):
		r = r.restart(p.Rerun.Stage)
		r.Fresh = true
		if p.Rerun.Stage != PostInterrupt {
			r.InterruptPending = p.Interrupt != nil
		}
	}
	if changed := changedKeys(r.Config, p.Config); len(changed) > 0 && r.configured() {
		r = r.restart(Config)
		r.Changed, r.Config = union(r.Changed, changed), maps.Clone(p.Config)
	}
	r = r.withRerun(p.Rerun.ID)
	if r.Epoch != prev.Epoch || r.Rerun != prev.Rerun {
		h.put(r)
	}
	if r.Epoch == prev.Epoch {
		h.retryFailed(r, p, limits, now)
	}
}

// keepReruns limits Record.EarlierReruns.
const keepReruns = 16

func (r Record) isNewRerun(id string) bool {
	return id != "" && id != r.Rerun && !slices.Contains(r.EarlierReruns, id)
}

// withRerun records the rerun request of the plan as handled. id is empty if there is none.
func (r Record) withRerun(id string) Record {
	last := r.Rerun
	r.Rerun = id
	if r.isNewRerun(last) {
		earlier := append(slices.Clone(r.EarlierReruns), last)
		r.EarlierReruns = earlier[max(len(earlier)-keepReruns, 0):]
	}
	return r
}

// retireOtherVersions handles the versions of a package that are no longer in the plan. It drops a version that is
// partly uninstalled, or that is higher and was never applied, because the planned version cannot build on it. A lower
// version is upgraded from whatever stage it is at, even if it failed there. Running tasks of other versions are
// canceled, and their failures are cleared. A version that returns to the plan after a downgrade is upgraded to as if
// it had never been installed.
func (h *Host) retireOtherVersions(p Package) {
	h.drop(p.Name, func(r Record) bool { return r.Version == p.Version && r.Replaced })
	unfinishedUpgrade := func(r Record) bool { return !r.applied() && CompareVersions(r.Version, p.Version) > 0 }
	if h.newest(p.Name, unfinishedUpgrade) != nil {
		h.invalidate(p)
	}
	h.drop(p.Name, func(r Record) bool { return r.Version != p.Version && (r.uninstalling() || unfinishedUpgrade(r)) })
	for _, r := range slices.Clone(h.RecordsOf(p.Name)) {
		if r.Version != p.Version && (r.Running || r.State == Erroring) {
			h.put(r.restart(r.Stage))
		}
	}
}

// invalidate makes sure that no version of a package counts as installed, because an attempt at another may have undone any part
// of it.
func (h *Host) invalidate(p Package) {
	for _, r := range slices.Clone(h.RecordsOf(p.Name)) {
		switch {
		case r.uninstalling():
		case CompareVersions(r.Version, p.Version) > 0:
			r.Replaced = true
			h.put(r)
		default:
			h.put(r.reapply(p))
		}
	}
}

// skipRemovedInterrupt completes a package that waits for an interrupt that is no longer in the plan.
func (h *Host) skipRemovedInterrupt(p Package) {
	pos := locate(p, *h)
	if !pos.exists || !pos.record.atInterruptStage() || len(pos.pending) > 0 || pos.record.State == Complete ||
		h.Interruption != nil && slices.Contains(h.Interruption.Members, p.Name) {
		return
	}
	if pos.record.uninstalling() {
		h.drop(p.Name, func(r Record) bool { return r.Version == pos.record.Version })
		return
	}
	r := pos.record.restart(Config)
	r.State, r.InterruptPending, r.Fresh = Complete, false, false
	h.put(r)
}

// retryFailed resets a permanently failed stage on request or when its FailedTTL has expired. On request it also resets
// the failure count of a stage that is backing off, so that it runs immediately.
func (h *Host) retryFailed(r Record, p Package, limits Limits, now time.Time) {
	requested := p.Reopen != r.Reopen
	switch {
	case r.State == Erroring && (requested || r.Bounds.limitsOr(limits).expired(r.LastFailure, now)),
		requested && r.Failures > 0 && !r.Running:
		h.put(r.restart(r.Stage))
	}
}

// startUninstall moves every version of the package on the host to the uninstall stage.
func (h *Host) startUninstall(p Package, limits Limits, now time.Time) {
	for _, r := range slices.Clone(h.RecordsOf(p.Name)) {
		if r.uninstalling() {
			h.retryFailed(r, p, limits, now)
			continue
		}
		r = r.restart(Uninstall)
		r.InterruptPending, r.Replaced = p.Interrupt != nil, false
		h.put(r)
	}
}

// cancelStaleInterruption drops the current interrupt if one of its members no longer waits for it, or if it has failed and the plan
// now has another. The interrupt does not count as completed, so packages that still need one get a new one.
func (h *Host) cancelStaleInterruption(plan Plan) {
	i := h.Interruption
	if i == nil || plan.Hold && i.Running {
		return
	}
	hasLeft := func(name string) bool { return !h.awaitsInterruption(plan, name) }
	if !slices.ContainsFunc(i.Members, hasLeft) && (!i.Failed || h.plansInterruption(plan)) {
		return
	}
	h.Interruption = nil
	for _, r := range h.memberRecords(i.Members) {
		if r.atInterruptStage() && r.State != Complete && (r.State != InProgress || r.Running) {
			r = r.restart(r.Stage)
		}
		// A failed interrupt may have left a service dead, which an edit that needs no interrupt would not start again.
		p := plan.packageOrStub(r.Name)
		if i.Failures > 0 && r.Version == p.Version && len((position{Package: p, record: r}).pendingInterrupts()) == 0 {
			r.InterruptPending = p.Interrupt != nil
		}
		h.put(r)
	}
}

// plansInterruption reports whether the members of the current interrupt would get the same one again. The plan must have them.
func (h *Host) plansInterruption(plan Plan) bool {
	var pending []Disruption
	for _, name := range h.Interruption.Members {
		pending = append(pending, locate(*plan.find(name), *h).pending...)
	}
	if len(pending) == 0 {
		return false
	}
	merged, _ := Merge(pending)
	return merged.Type == h.Interruption.Disruption.Type && slices.Equal(merged.Services, h.Interruption.Disruption.Services)
}

// awaitsInterruption reports whether a package is in the state that is expected of a member of the current interrupt.
func (h *Host) awaitsInterruption(plan Plan, name string) bool {
	p := plan.find(name)
	if p == nil {
		return false
	}
	want := Skipped
	if name == h.Interruption.Carrier {
		want = InProgress
		if h.Interruption.Failed {
			want = Erroring
		}
	}
	return slices.ContainsFunc(h.RecordsOf(name), func(r Record) bool {
		return (r.Version == p.Version || r.uninstalling()) && r.atInterruptStage() && r.State == want && r.Epoch == h.Interruption.Epochs[name]
	})
}

// atInterruptStage reports whether the record is at Interrupt or UninstallInterrupt.
func (r Record) atInterruptStage() bool { return r.Stage == Interrupt || r.Stage == UninstallInterrupt }

func (p Plan) find(name string) *Package {
	for i := range p.Packages {
		if p.Packages[i].Name == name {
			return &p.Packages[i]
		}
	}
	return nil
}

// packageOrStub returns the named package of the plan, or a Package with only the name set.
func (p Plan) packageOrStub(name string) Package {
	if found := p.find(name); found != nil {
		return *found
	}
	return Package{Name: name}
}

// stageOrder ranks the stages of a package that is not being uninstalled.
var stageOrder = map[Stage]int{Apply: 0, Upgrade: 0, Config: 1, Interrupt: 2, PostInterrupt: 3}

// Reached reports whether the package has reached the stage, so that rerunning from there skips nothing. A stage that
// is still ahead needs no rerun, because it runs anyway.
func (r Record) Reached(stage Stage) bool {
	return stageOrder[stage] <= stageOrder[r.Stage] || r.Stage == Config && r.State == Complete
}

// configured reports whether the recorded configuration has been used or is in use.
func (r Record) configured() bool {
	return r.Configured && (r.Stage == Config || r.Stage == Interrupt || r.Stage == PostInterrupt)
}

// restart resets the record to the start of a stage.
func (r Record) restart(stage Stage) Record {
	r.Stage, r.State, r.Running, r.Failures, r.Bounds = stage, InProgress, false, 0, nil
	r.Epoch++
	return r
}

// reapply sends the record back to apply, and invalidates the flags of the steps that ran before.
func (r Record) reapply(p Package) Record {
	r = r.restart(Apply)
	r.Fresh, r.InterruptPending = true, p.Interrupt != nil
	return r
}

// changedKeys returns the sorted keys that were added, removed or changed.
func changedKeys(prev, current map[string]string) []string {
	var changed []string
	for key, hash := range current {
		if had, ok := prev[key]; !ok || had != hash {
			changed = append(changed, key)
		}
	}
	for key := range prev {
		if _, ok := current[key]; !ok {
			changed = append(changed, key)
		}
	}
	slices.Sort(changed)
	return changed
}

func union(a, b []string) []string {
	all := append(slices.Clone(a), b...)
	slices.Sort(all)
	return slices.Compact(all)
}
