package repairpolicy

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// Report is the state of repair and maintenance as of the last pass. It must not be modified.
type Report struct {
	// Policies have the status that the pass computed.
	Policies []*fettlev1alpha1.RepairPolicy
	// Open has the Maintenances that have not finished or keep a node in quarantine.
	Open []*fettlev1alpha1.Maintenance
	// Requests has all that are no repairs. Those of a node are from oldest to newest.
	Requests []*fettlev1alpha1.Maintenance
}

// Report returns the state of repair and maintenance, or nil if no pass has evaluated it.
func (p *Manager) Report() *Report { return p.report.Load() }

func (p *Manager) publishReport(policies []*fettlev1alpha1.RepairPolicy, results map[string]*repair.Result, history map[string][]*fettlev1alpha1.Maintenance) {
	report := &Report{}
	for _, policy := range policies {
		evaluated := *policy
		evaluated.Status = results[policy.Name].Status
		report.Policies = append(report.Policies, &evaluated)
	}
	for _, onNode := range history {
		for _, m := range onNode {
			if !m.Finished() || m.Quarantines() {
				report.Open = append(report.Open, m)
			}
			if m.Spec.Repair == nil {
				report.Requests = append(report.Requests, m)
			}
		}
	}
	previous := p.report.Swap(report)
	if (previous == nil || len(previous.Policies) == 0) && len(policies) > 0 {
		p.o.Triggers.Wake() // changes of health did not trigger passes until now
	}
}
