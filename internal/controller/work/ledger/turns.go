package ledger

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Turn is the permit to drain a node that may have protected pods. The executor parks the work, and only a pass lets it go
// on. A pass can therefore give the budget of a parked node to urgent work.
type Turn struct {
	admission string
	parking   planner.Parking
	// Cleared is true once the drain may run. Until then, Wait is the last decision of a pass.
	Cleared bool
	Wait    planner.Wait
}

// TurnOf returns the turn of an admission. It drops that of any other.
func (l *Ledger) TurnOf(node, name, admission string) Turn {
	l.mu.Lock()
	defer l.mu.Unlock()
	turn := &l.entry(node, name).turn
	if turn.admission != admission {
		*turn = Turn{admission: admission}
	}
	return *turn
}

// Park records what the drain of the admission from TurnOf waits for, and reports whether that is new.
func (l *Ledger) Park(node, name string, p planner.Parking) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	turn := &l.entry(node, name).turn
	switch {
	case turn.admission == "", turn.Cleared && p.State != planner.ParkedForPods, p.State == planner.NotParked && turn.parking.State == planner.NotParked:
		return turn.setStuck(p)
	case p.State == planner.NotParked: // the work is paused, or writes something else first
		p.State = planner.ParkedForPods
	}
	p.Stuck = false
	changed = turn.parking != p
	turn.parking = p
	turn.Cleared = false
	return changed
}

// setStuck records whether work that is not parked is stuck.
func (t *Turn) setStuck(p planner.Parking) (changed bool) {
	p.State = planner.NotParked
	if !p.Stuck {
		p = planner.Parking{}
		t.Wait = planner.Wait{}
	}
	changed = t.parking != p
	t.parking = p
	return changed
}

// Parked returns the parked or stuck work by node name.
func (l *Ledger) Parked() map[string]planner.Parking {
	l.mu.RLock()
	defer l.mu.RUnlock()
	parked := map[string]planner.Parking{}
	for node, entries := range l.nodes {
		for _, s := range entries {
			if p := s.turn.parking; p.Stuck && !parked[node].Waits() || p.State > parked[node].State && !drains(entries) {
				parked[node] = s.turn.parking
			}
		}
	}
	return parked
}

// drains reports whether any work on a node has the permit to drain it, or needs none.
func drains(entries map[string]*Entry) bool {
	for _, s := range entries {
		if s.drains() {
			return true
		}
	}
	return false
}

func (s *Entry) drains() bool {
	started := s.Observed.Drained || s.Observed.Phase == planner.PhaseDraining || s.Name == fettlev1alpha1.MaintenanceWork
	return started && s.Observed.State != planner.Failed && s.turn.parking.State == planner.NotParked
}

// RolloutDrains reports whether a rollout has the permit to drain a node. No pass then gives a Maintenance on that node a turn.
func (l *Ledger) RolloutDrains(node string) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, s := range l.nodes[node] {
		if s.Name != fettlev1alpha1.MaintenanceWork && s.drains() {
			return true
		}
	}
	return false
}

// SetTurn records the decision of a pass on the parked work of a node, and reports whether it is new.
func (l *Ledger) SetTurn(node string, wait planner.Wait, cleared bool) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.nodes[node] {
		switch turn := &s.turn; {
		case turn.Wait.Reason == planner.PlaceTaken && turn.parking.Yields: // a later pass must not leave a rack half released
		case cleared && turn.parking.State == planner.ParkedForTurn:
			*turn = Turn{admission: turn.admission, Cleared: true}
			changed = true
		case turn.parking.Waits() && turn.Wait != wait:
			turn.Wait = wait
			changed = true
		}
	}
	return changed
}
