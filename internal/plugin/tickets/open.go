package tickets

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// OpenFault is a fault that a technician has yet to repair.
type OpenFault struct {
	Reason string                `json:"reason"`
	Parts  []fettlev1alpha1.Part `json:"parts,omitempty"`
	// Subjects are what the check names, such as a fan that has no identity.
	Subjects []string `json:"subjects,omitempty"`
}

// byCheck returns a fault for each check of an incident, or one for the incident if it has no more.
func (in *Incident) byCheck() (faults []OpenFault) {
	if len(in.Checks) <= 1 {
		return []OpenFault{{in.Reason, in.Parts, SubjectsOf(in.Checks)}}
	}
	for _, c := range in.Checks {
		faults = append(faults, OpenFault{c.Reason, PartsNamed(in.Parts, c.Subjects...), c.Subjects})
	}
	return faults
}

// PartsNamed returns the parts that any of the subjects names.
func PartsNamed(all []fettlev1alpha1.Part, subjects ...string) []fettlev1alpha1.Part {
	return slices.DeleteFunc(slices.Clone(all), func(p fettlev1alpha1.Part) bool {
		return !slices.ContainsFunc(subjects, func(subject string) bool { return parts.IsNamed(p.HostDevice, subject) })
	})
}

// openFaults returns the saved faults that are not repaired, and those that the node reports now. A reboot can hide a saved
// fault, so that stays until its part is replaced, or a release fails and the node reports why. health may be zero.
func openFaults(o *fleet.Objects, health faults.Health, quarantines []*fettlev1alpha1.Maintenance) (open []OpenFault) {
	var current []OpenFault
	for _, m := range quarantines {
		s := &m.Status
		replaced := parts.Replaced(s.Evidence, s.ChangedParts)
		var reported []OpenFault
		if isAbout(m, health.Node) && (health.Reporting || replaced) {
			reported = reportedFaults(o, health, m)
		}
		current = append(current, reported...)
		if replaced || s.FailedReleases > 0 && len(reported) > 0 {
			continue
		}
		in := incidentOf(o, m, health)
		for _, f := range in.byCheck() {
			left := withoutReplaced(f.Parts, m)
			isReplaced := func(subject string) bool { return len(PartsNamed(left, subject)) < len(PartsNamed(f.Parts, subject)) }
			subjects := slices.DeleteFunc(slices.Clone(f.Subjects), isReplaced)
			if len(subjects) > 0 || len(f.Subjects) == 0 {
				open = append(open, OpenFault{f.Reason, left, subjects})
			}
		}
	}
	for _, f := range current {
		same := func(known OpenFault) bool {
			samePart := func(a, b fettlev1alpha1.Part) bool { return !parts.Differ(a, b) }
			return known.Reason == f.Reason && slices.Equal(known.Subjects, f.Subjects) && slices.EqualFunc(known.Parts, f.Parts, samePart)
		}
		if !slices.ContainsFunc(open, same) {
			open = append(open, f)
		}
	}
	return open
}

// reportedFaults returns the checks that match the rule of a quarantine, and those that keep pods off its node. A check can be both.
func reportedFaults(o *fleet.Objects, health faults.Health, m *fettlev1alpha1.Maintenance) (all []OpenFault) {
	own := maintenance.Collect(health, maintenance.RepairOfFault(m), o.Now).Faults
	for _, c := range slices.Concat(own, maintenance.Collect(health, nil, o.Now).Faults) {
		all = append(all, OpenFault{c.Reason, withoutReplaced(parts.Named(health.Hardware(), c.Subjects), m), c.Subjects})
	}
	return all
}

func withoutReplaced(all []fettlev1alpha1.Part, m *fettlev1alpha1.Maintenance) []fettlev1alpha1.Part {
	return slices.DeleteFunc(slices.Clone(all), func(p fettlev1alpha1.Part) bool {
		return slices.ContainsFunc(m.Status.ChangedParts, func(c fettlev1alpha1.PartChange) bool { return c.Kind == p.Kind && c.Old == parts.ID(p) })
	})
}
