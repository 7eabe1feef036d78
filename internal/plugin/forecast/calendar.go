package forecast

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// windowOf returns the state of the windows for rollouts on a node. They do not apply to a node that waits for its first packages.
func (s *simulation) windowOf(node *corev1.Node) calendar.State {
	if s.view.NodeMeta.Tainted(node) {
		return calendar.State{}
	}
	return s.windows(node.Labels)
}

// openWindows opens the windows that will open by themselves, and reports whether there were any.
func (s *simulation) openWindows() (opened bool) {
	for i, node := range s.nodes {
		if n := &s.fleet.Nodes[i]; n.Closed != "" && !s.windows(node.Labels).Changes.IsZero() {
			n.Closed = ""
			opened = true
		}
	}
	return opened
}

// endFirstRackTime lets the racks follow the first one, and reports whether any node had just returned.
func (s *simulation) endFirstRackTime() (ended bool) {
	for i := range s.fleet.Rollouts {
		for j := range s.fleet.Rollouts[i].Members {
			m := &s.fleet.Rollouts[i].Members[j]
			ended = ended || m.JustReturned
			m.JustReturned = false
		}
	}
	for i := range s.fleet.Requests {
		ended = ended || s.fleet.Requests[i].JustReturned != ""
		s.fleet.Requests[i].JustReturned = ""
	}
	return ended
}

// finishOtherWork ends the withdrawn rollouts and the Maintenances that ran in the last round, and reports whether there
// were any. A hold lasts until a person releases it.
func (s *simulation) finishOtherWork() (progress bool) {
	progress = s.endFirstRackTime()
	for i := range s.fleet.Nodes {
		progress = progress || s.fleet.Nodes[i].StillAdmitted
		s.fleet.Nodes[i].StillAdmitted = false
		s.fleet.Nodes[i].Parking = planner.Parking{}
		if n := &s.fleet.Nodes[i]; n.RackCordon != "" && s.last.RackCordons[i] == (racks.Cordon{}) {
			n.RackCordon = ""
			n.Unavailable = n.OutOfService()
			progress = true
		}
	}
	kept := 0
	for i, r := range s.fleet.Requests {
		m := s.requests[i].Maintenance
		r.Active = s.last.Requests[i] == planner.Wait{}
		progress = progress || len(r.Quotas) > 0
		r.Quotas = nil                                                                                         // they only delay a Maintenance
		if r.Kind == planner.UrgentRepair && !r.WhenIdle && r.Wait.Reason == planner.NonInterruptPodsRunning { // a closed node becomes idle
			r.Wait = planner.Wait{}
			progress = true
		}
		cancelled := maintenance.IsCancelled(m) || s.requests[i].Stop.Reason == planner.PolicyChanged
		holds := r.Holds && !m.Spec.Released
		if cancelled || r.Active && !holds {
			s.finishMaintenance(r)
			progress = true
			continue
		}
		s.fleet.Requests[kept] = r
		s.requests[kept] = s.requests[i]
		kept++
	}
	s.fleet.Requests = s.fleet.Requests[:kept]
	s.requests = s.requests[:kept]
	return progress
}

func (s *simulation) finishMaintenance(r planner.Request) {
	node := s.nodes[r.Node]
	s.maintained[node.Name] = true
	s.fleet.Nodes[r.Node].NeedsRepair = ""
	if _, own := nodemeta.OwnCordon(node); own && node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == r.Name {
		s.fleet.Nodes[r.Node].Unavailable = false
		s.fleet.Nodes[r.Node].NotReady = false
		s.fleet.Nodes[r.Node].WaitsClosed = false
		s.fleet.Nodes[r.Node].Faulty = false
	}
}

// timingNotes describes the windows and the Maintenances that delay the batches of a rollout.
func (s *simulation) timingNotes(batches []Batch) (notes []string) {
	nodes := byName(s.cluster.Nodes)
	counts := map[string]int{}
	for _, b := range batches {
		for i := 0; i < len(b.Nodes) && !b.Running; i++ {
			name := b.Nodes[i].Name
			switch state := s.windowOf(nodes[name]); {
			case state.Closed != "":
				counts["does not start now: "+state.Closed]++
			case !state.Changes.IsZero():
				counts["may start at least until "+state.Changes.UTC().Format(time.RFC3339)+"; what has not started when the window closes waits for the next one"]++
			}
			if s.maintained[name] {
				counts["starts only after an open Maintenance"]++
			}
		}
	}
	for _, note := range slices.Sorted(maps.Keys(counts)) {
		notes = append(notes, fmt.Sprintf("the work on %s %s", fleet.Count(counts[note], "node"), note))
	}
	return notes
}
