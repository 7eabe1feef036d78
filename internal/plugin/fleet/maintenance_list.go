package fleet

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// History returns the Maintenances by node name, from oldest to newest.
func History(all []fettlev1alpha1.Maintenance) map[string][]*fettlev1alpha1.Maintenance {
	history := map[string][]*fettlev1alpha1.Maintenance{}
	for i := range all {
		m, _ := maintenance.WithIdentity(&all[i])
		history[m.Spec.NodeName] = append(history[m.Spec.NodeName], m)
	}
	for _, onNode := range history {
		slices.SortFunc(onNode, olderFirst)
	}
	return history
}

func olderFirst(a, b *fettlev1alpha1.Maintenance) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
}

// HistoryOf returns the Maintenances of one node name, from oldest to newest.
func (o *Objects) HistoryOf(node string) (history []*fettlev1alpha1.Maintenance) {
	for i := range o.Maintenances {
		if o.Maintenances[i].Spec.NodeName == node {
			m, _ := maintenance.WithIdentity(&o.Maintenances[i])
			history = append(history, m)
		}
	}
	slices.SortFunc(history, olderFirst)
	return history
}

// ListMaintenances returns the open Maintenances, and with finished also the others. Those that need a person come first, then
// the active, the waiting and the finished ones.
func (o *Objects) ListMaintenances(finished bool) []Maintenance {
	all := []Maintenance{}
	evicting := map[string]bool{}
	for i := range o.Maintenances {
		if m := &o.Maintenances[i]; finished || IsOpen(m) {
			all = append(all, SummarizeMaintenance(m))
			evicting[m.Spec.NodeName] = evicting[m.Spec.NodeName] || drains.EvictsNext(m)
		}
	}
	for i := range all {
		all[i].overtaken = evicting[all[i].Node]
	}
	rank := func(m *Maintenance) int {
		return slices.Index([]bool{m.Open && !m.Ended.IsZero(), m.NeedsApproval(), m.Open && !m.Started.IsZero(), m.Open, true}, true)
	}
	slices.SortFunc(all, func(a, b Maintenance) int {
		return cmp.Or(rank(&a)-rank(&b), cmp.Compare(a.Node, b.Node), a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
	})
	return all
}
