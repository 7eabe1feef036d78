package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func isOpen(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() }

// lastStep returns the index of the last step that a Maintenance has started, or 0.
func lastStep(m *fettlev1alpha1.Maintenance) int {
	if all := m.Status.Attempts; len(all) > 0 {
		return int(all[len(all)-1].Step)
	}
	return 0
}

func (e *evaluation) owns(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Spec.Repair.Policy == e.policy.Name
}

// isActive reports whether a Maintenance has a slot.
func (f Fleet) isActive(m *fettlev1alpha1.Maintenance) bool {
	return m.Active() || f.Occupying[m.Name] && !m.Quarantines()
}

// hasNode reports whether a Maintenance works on its node or keeps it in quarantine.
func (f Fleet) hasNode(m *fettlev1alpha1.Maintenance) bool { return f.isActive(m) || m.Quarantines() }

func isPlanned(rule *fettlev1alpha1.RepairRule) bool {
	return rule.Urgency == fettlev1alpha1.UrgencyPlanned
}

func rankOf(rule *fettlev1alpha1.RepairRule) planner.Rank {
	return planner.RankOf(!isPlanned(rule), rule.FinishJobs || rule.WhenIdle)
}

func onlyQuarantines(rule *fettlev1alpha1.RepairRule) bool {
	return !isPlanned(rule) && len(rule.Steps) > 0 && rule.Steps[0].Quarantine != nil
}

func ruleIndex(p *fettlev1alpha1.RepairPolicy, name string) int {
	return slices.IndexFunc(p.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool { return r.Name == name })
}
