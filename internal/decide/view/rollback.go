package view

import (
	"slices"
	"strconv"

	"github.com/Masterminds/semver/v3"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// RestoredAnnotation holds the generation of a NodeWright that a rollback wrote.
const RestoredAnnotation = "fettle.dev/restored-generation"

// IsRolledBack reports whether the current spec comes from a rollback.
func (w *NodeWright) IsRolledBack() bool { return isRolledBack(w.Object) }

func isRolledBack(nw *nodewrightv1alpha1.NodeWright) bool {
	return nw.Annotations[RestoredAnnotation] == strconv.FormatInt(nw.Generation, 10)
}

// changesOwnWork reports whether a node has packages of this NodeWright that it now rolls back, removes or replaces with another version.
func (w *NodeWright) changesOwnWork(s *planner.NodeSummary) bool {
	for _, p := range s.Packages {
		if p.Version != w.Object.Spec.Packages[p.Name].Version {
			return true
		}
	}
	return len(s.Packages) > 0 && (w.Deleting || w.IsRolledBack())
}

// rollsBackPossibleCause reports whether the wanted work undoes what a quarantined node got before its fault. history has the
// node's Maintenances.
func (w *NodeWright) rollsBackPossibleCause(in *planner.Input, history []*fettlev1alpha1.Maintenance) bool {
	planned := OwnPlan(in.Planned, w)
	if planned == nil || planned.Admission == nil || w.Deleting {
		return false
	}
	a := planned.Admission
	downgrades := downgradesOf(in)
	if planned.Revision == in.Wanted.Revision { // a rollback that was admitted has replaced the plan that it undoes
		restores := w.IsRolledBack() && planned.Generation == w.Object.Generation
		return a.Outcome != fettlev1alpha1.AdmissionSucceeded && (restores || len(downgrades) > 0)
	}
	restores := w.IsRolledBack() && planned.Generation == w.Object.Generation-1 && a.Outcome != fettlev1alpha1.AdmissionWithdrawn
	isPlanned := func(p fettlev1alpha1.PackageProgress) bool { // a host also reports versions that it has downgraded before
		last := PackageOf(planned, p.Name)
		return last != nil && !IsLowerVersion(last.Spec.Version, p.Version)
	}
	beganLater := func(m *fettlev1alpha1.Maintenance) bool {
		return m.Quarantines() && !maintenance.FaultStart(m).Before(a.Picked.Time)
	}
	return (restores || slices.ContainsFunc(downgrades, isPlanned)) && slices.ContainsFunc(history, beganLater)
}

// downgradesOf returns the packages on a host of which a lower version is wanted.
func downgradesOf(in *planner.Input) []fettlev1alpha1.PackageProgress {
	if in.Progress == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(in.Progress.Packages), func(p fettlev1alpha1.PackageProgress) bool {
		wanted := PackageOf(in.Wanted, p.Name)
		return wanted == nil || !IsLowerVersion(wanted.Spec.Version, p.Version)
	})
}

// IsLowerVersion reports whether both are semantic versions, and a precedes b.
func IsLowerVersion(a, b string) bool {
	va, errA := semver.NewVersion(a)
	vb, errB := semver.NewVersion(b)
	return errA == nil && errB == nil && va.LessThan(vb)
}
