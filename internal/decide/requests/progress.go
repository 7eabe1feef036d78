package requests

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// State is how far the request for one node has come. The values are keys in the plugin's JSON.
type State string

// Values of State.
const (
	Done             State = "done"
	RebootedByOthers State = "rebootedByOthers"
	OnHold           State = "onHold"
	Running          State = "running"
	Waiting          State = "waiting"
	Failed           State = "failed"
	HasExpired       State = "expired"
	Cancelled        State = "cancelled"
)

// Progress describes the requests with one reason. A node counts once: with its open request, or else with its latest.
type Progress struct {
	Reason string `json:"reason"`
	Total  int    `json:"total"`
	// Nodes has the sorted names in each state that occurs.
	Nodes map[State][]string `json:"nodes"`
}

// Progress returns an entry for each reason with open or recently missed requests, the largest first.
func (f Fleet) Progress() []Progress {
	byReason := map[string]*Progress{}
	shown := map[string]*Progress{}
	for i := range f.Nodes {
		node := &f.Nodes[i]
		for reason, m := range latestByReason(f.History[node.Name]) {
			p := cmp.Or(byReason[reason], &Progress{Reason: reason, Nodes: map[State][]string{}})
			byReason[reason] = p
			state := stateOf(m, node)
			p.Total++
			p.Nodes[state] = append(p.Nodes[state], node.Name)
			if !m.Finished() || state != Done && state != RebootedByOthers && f.Now.Sub(m.Status.EndTime.Time) < recently {
				shown[reason] = p
			}
		}
	}
	all := []Progress{}
	for p := range maps.Values(shown) {
		for _, nodes := range p.Nodes {
			slices.Sort(nodes)
		}
		all = append(all, *p)
	}
	slices.SortFunc(all, func(a, b Progress) int { return cmp.Or(b.Total-a.Total, cmp.Compare(a.Reason, b.Reason)) })
	return all
}

func latestByReason(history []*fettlev1alpha1.Maintenance) map[string]*fettlev1alpha1.Maintenance {
	latest := map[string]*fettlev1alpha1.Maintenance{}
	for _, m := range history {
		if earlier := latest[m.Spec.Reason]; m.Spec.Repair == nil && (earlier == nil || earlier.Finished() || !m.Finished()) {
			latest[m.Spec.Reason] = m
		}
	}
	return latest
}

func stateOf(m *fettlev1alpha1.Maintenance, node *corev1.Node) State {
	switch s := &m.Status; {
	case maintenance.IsOnHold(m):
		return OnHold
	case !m.Finished() && maintenance.Acted(m):
		return Running
	case !m.Finished():
		return Waiting
	case isRebootedByOthers(m, node):
		return RebootedByOthers
	case s.Phase == fettlev1alpha1.MaintenanceSucceeded, s.Phase == fettlev1alpha1.MaintenanceQuarantined && s.Reason == maintenance.Requested:
		return Done
	case s.Phase == fettlev1alpha1.MaintenanceQuarantined, s.Reason == maintenance.NotStarted, s.Reason == maintenance.NotTested:
		return Failed
	case s.Reason == maintenance.Expired:
		return HasExpired
	}
	return Cancelled
}
