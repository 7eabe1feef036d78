package plan

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/progress"
)

// WithConditions returns a status with the generation of work, and Reconciling or Stalled. If nothing else has changed, it returns
// stored, unless an old generation there would make work that has ended appear to be in progress.
func WithConditions(s, stored fettlev1alpha1.HostWorkStatus, work *fettlev1alpha1.HostWork, now time.Time) fettlev1alpha1.HostWorkStatus {
	state := hostWorkState(s, &work.Spec)
	s.ObservedGeneration = stored.ObservedGeneration
	s.Conditions = stored.Conditions
	// A stored status without a generation reads as done.
	readsRight := state.IsInProgress()
	if stored.ObservedGeneration == 0 {
		readsRight = state == progress.State{}
	}
	if readsRight && SameStatus(s, stored) {
		return stored
	}
	s.ObservedGeneration = work.Generation
	s.Conditions = state.Apply(nil, stored.Conditions, 0, now)
	return s
}

// hostWorkState compares a status with a plan, which the worker may not have read yet.
func hostWorkState(s fettlev1alpha1.HostWorkStatus, spec *fettlev1alpha1.HostWorkSpec) (state progress.State) {
	if s.Reason != "" {
		return progress.Failed("Blocked", s.Message)
	}
	for i := range spec.Work {
		item := WorkItem{Planned: spec.Work[i]}
		p, found := progressByName(s, item.Planned.NodeWright)
		current := found && p.Revision == item.Planned.Revision && p.AdmissionID == item.admissionID()
		failed := p.Status == v1alpha1.StatusErroring || p.Reason == fettlev1alpha1.ReasonNotCarriedOut
		switch {
		case current && failed:
			return progress.Failed("Erroring", p.NodeWright+": "+p.Message)
		case !current, p.Status != v1alpha1.StatusComplete, item.admissionOpen():
			state = progress.InProgress("Progressing", "work remains; see status.work")
		}
	}
	return state
}
