package ledger

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Entry is the state of one NodeWright on one node. The active Maintenance has one too, under the name MaintenanceWork.
type Entry struct {
	Name string
	Observation
	GrantState
	// Wait is why the node is waiting, according to the last pass. Evaluated is true once a pass has set it.
	Wait      planner.Wait
	Evaluated bool
	// Obstacle is why the plan cannot be written.
	Obstacle status.Obstacle
	// Requests holds the requests of Operations, by package name, until they are in the plan.
	Requests map[string]view.PackageRequest

	turn Turn
	// hold is the hold that is set in the plan.
	hold planner.Reason
}

// Observation is what a reconcile finds out about a NodeWright on its node.
type Observation struct {
	// Compiled is the NodeWright that Observed was computed from. It is nil if the NodeWright is gone or does not select the node.
	Compiled *view.NodeWright
	Observed planner.NodeSummary
	// Acknowledged is true once the agent has reported progress under the admission.
	Acknowledged bool
	// Malformed is true if the state that another controller left on the node cannot be parsed.
	Malformed bool
	// Startable is true if nothing on the node rules out an admission.
	Startable bool
	// Outdated is true if the plan must be written again.
	Outdated bool
}

// Row is the entry of a selected node, as one pass has read it.
type Row struct {
	Node        *corev1.Node
	Compartment string
	Entry       Entry
	// Unknown is true if the node has not been reconciled with this version of the NodeWright.
	Unknown bool
}

// IsQueued reports whether the node has a grant that no worker has accepted yet.
func (r *Row) IsQueued() bool {
	waiting := r.Entry.Grant != nil && !r.Entry.Accepted
	return waiting && !r.Unknown && r.Entry.Observed.State == planner.Idle
}

// HoldReason returns why the node's work is paused according to the last pass, or "". Only a pass may resume the work,
// because another node may have taken the slot. Until this leader has evaluated the node, the hold that the previous
// leader wrote applies.
func (s *Entry) HoldReason() planner.Reason {
	switch {
	case !s.Evaluated:
		return s.hold
	case s.Wait.Reason.PutsOnHold():
		return s.Wait.Reason
	}
	return ""
}

// entry returns the stored entry, and creates it if necessary. The caller must hold mu.
func (l *Ledger) entry(node, nodeWright string) *Entry {
	if l.nodes[node] == nil {
		l.nodes[node] = map[string]*Entry{}
	}
	if l.nodes[node][nodeWright] == nil {
		l.nodes[node][nodeWright] = &Entry{Name: nodeWright}
	}
	return l.nodes[node][nodeWright]
}

// Get returns a copy of an entry, and whether it exists.
func (l *Ledger) Get(node, nodeWright string) (Entry, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	s := l.nodes[node][nodeWright]
	if s == nil {
		return Entry{}, false
	}
	return *s, true
}

// Remove deletes an entry.
func (l *Ledger) Remove(node, nodeWright string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.nodes[node], nodeWright)
	if len(l.nodes[node]) == 0 {
		delete(l.nodes, node)
	}
}

// SyncHold copies the hold of a plan, which may be nil, and returns the entry.
func (l *Ledger) SyncHold(node, nodeWright string, planned *fettlev1alpha1.PlannedWork) Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.entry(node, nodeWright)
	s.hold = ""
	if planned != nil && planned.Admission != nil {
		s.hold = planner.Reason(planned.Hold)
	}
	return *s
}

// Observe stores an observation and returns the entry. It ends a grant that was written or can no longer be, and drops
// the requests that have reached the plan.
func (l *Ledger) Observe(node, nodeWright string, o Observation, planned *fettlev1alpha1.PlannedWork) (_ Entry, grantEnded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.entry(node, nodeWright)
	s.Observation = o
	s.Observed.Packages = l.intern(o.Observed.Packages)
	grantEnded = s.Grant != nil && (s.Grant.Compiled != o.Compiled || !o.Startable)
	if grantEnded {
		s.GrantState = GrantState{}
	}
	if s.Grant == nil && !o.Outdated { // no write is pending
		s.Obstacle = status.Obstacle{}
	}
	s.Requests = unappliedRequests(s.Requests, planned)
	return *s, grantEnded
}

// SetDrained records whether the work relies on a drained node. An uncordon is then detected instead of reverted.
func (l *Ledger) SetDrained(node, nodeWright string, drained bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entry(node, nodeWright).Observed.Drained = drained
}

// SetObstacle records why a plan cannot be written, or clears the reason.
func (l *Ledger) SetObstacle(node, nodeWright string, obstacle status.Obstacle) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.entry(node, nodeWright)
	changed = s.Obstacle != obstacle
	s.Obstacle = obstacle
	return changed
}

// SetWait records the decision of a pass, and reports whether it changes the result of HoldReason.
func (l *Ledger) SetWait(node, nodeWright string, wait planner.Wait) (holdChanged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.entry(node, nodeWright)
	previous := s.HoldReason()
	s.Wait = wait
	s.Evaluated = true
	return s.HoldReason() != previous
}

// SetRequests replaces the requests of all entries. It returns the nodes that have requests or had them before.
func (l *Ledger) SetRequests(requested map[Key]map[string]view.PackageRequest) (nodes []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for node, entries := range l.nodes {
		for nodeWright, s := range entries {
			if now := requested[Key{Node: node, NodeWright: nodeWright}]; now != nil || s.Requests != nil {
				s.Requests = now
				nodes = append(nodes, node)
			}
		}
	}
	return nodes
}

// unappliedRequests returns the requests that are not in the plan yet.
func unappliedRequests(requested map[string]view.PackageRequest, planned *fettlev1alpha1.PlannedWork) map[string]view.PackageRequest {
	var left map[string]view.PackageRequest
	for name, r := range requested {
		p := view.PackageOf(planned, name)
		hasRerun := p != nil && (r.Rerun == nil || ptr.Equal(p.Rerun, r.Rerun))
		if hasRerun && (r.Retry == "" || p.Retry == r.Retry) {
			continue
		}
		if left == nil {
			left = map[string]view.PackageRequest{}
		}
		left[name] = r
	}
	return left
}

// maxInternedStates limits how many states intern keeps.
const maxInternedStates = 16

// intern returns an equal state that other nodes may share, so callers must not modify it. Most nodes are in the same
// state. The caller must hold mu.
func (l *Ledger) intern(state nodewrightv1alpha1.NodeState) nodewrightv1alpha1.NodeState {
	if len(state) == 0 {
		return state
	}
	for _, known := range l.interned {
		if maps.Equal(known, state) {
			return known
		}
	}
	l.interned = append(l.interned, state)
	if len(l.interned) > maxInternedStates {
		l.interned = l.interned[1:]
	}
	return state
}
