package ui

import (
	"cmp"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// plannedList is the message of the stream of planned work. assets/planned.js draws it.
type plannedList struct {
	// Work has the earliest first.
	Work []plannedWork `json:"work"`
}

// plannedWork is a Maintenance that is still to come.
type plannedWork struct {
	Name string `json:"name"`
	Node string `json:"node"`
	// Kind is the first step, such as reboot or hold.
	Kind       string    `json:"kind"`
	Reason     string    `json:"reason"`
	By         string    `json:"by,omitempty"`
	WhenIdle   bool      `json:"whenIdle,omitempty"`
	NotBefore  time.Time `json:"notBefore,omitzero"`
	EvictAfter time.Time `json:"evictAfter,omitzero"`
	Expires    time.Time `json:"expires,omitzero"`
	// Delay is what it waits for, unless that is only NotBefore.
	Delay string `json:"delay,omitempty"`

	// firstDate is its creation if it has no date, because it then starts as soon as it can.
	firstDate time.Time
}

func plannedWorkOf(object *fettlev1alpha1.Maintenance) plannedWork {
	m := fleet.SummarizeMaintenance(object)
	work := plannedWork{
		Name: m.Name, Node: m.Node, Kind: fleet.Verb(m.Steps[0]), Reason: m.Reason, By: m.RequestedBy, WhenIdle: object.Spec.WhenIdle,
		NotBefore: m.NotBefore, EvictAfter: m.EvictAfter, Expires: fleet.TimeOf(object.Spec.Expires),
		firstDate: cmp.Or(m.NotBefore, m.EvictAfter, m.Created),
	}
	if m.WaitingFor != string(planner.Scheduled) {
		work.Delay = cmp.Or(m.Detail(), m.WaitingFor)
	}
	return work
}

func (s *snapshot) listPlanned() []plannedWork {
	all := []plannedWork{}
	for i := range s.objects.Maintenances {
		if m := &s.objects.Maintenances[i]; fleet.IsPlanned(m) {
			all = append(all, plannedWorkOf(m))
		}
	}
	slices.SortFunc(all, func(a, b plannedWork) int {
		return cmp.Or(a.firstDate.Compare(b.firstDate), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// plannedByNode returns the planned work of each node, with the earliest first.
func (s *snapshot) plannedByNode() map[string][]plannedWork {
	byNode := map[string][]plannedWork{}
	for _, work := range s.planned() {
		byNode[work.Node] = append(byNode[work.Node], work)
	}
	return byNode
}

// kindsOf returns a text such as "hold, reboot".
func kindsOf(all []plannedWork) string {
	kinds := make([]string, len(all))
	for i := range all {
		kinds[i] = all[i].Kind
	}
	return strings.Join(kinds, ", ")
}

// isNext reports whether no rollout, quarantine or other Maintenance has the node before its planned work.
func isNext(planned []plannedWork, n *fleet.Node) bool {
	hasNode := func(work plannedWork) bool { return work.Name == n.Maintenance }
	return n.Verdict != fleet.Updating && (n.Maintenance == "" || slices.ContainsFunc(planned, hasNode))
}
