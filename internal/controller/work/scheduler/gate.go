package scheduler

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/objectstatus"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// gatedBatch identifies a finished batch that is waiting for its health gate.
type gatedBatch struct {
	nodeWright  types.UID
	compartment string
}

// checkGateObjects records which health gate objects are not ready.
func (p *pass) checkGateObjects() {
	var objects []fettlev1alpha1.GateObject
	var dead []*corev1.Node
	if p.snapshot.Gate != nil {
		objects = p.snapshot.Gate.Objects
		dead = view.UnrelatedDeadNodes(p.cluster.Nodes, p.snapshot.Gate, p.maintenancesOn)
	}
	was := p.o.Ledger.Unready()
	is := planner.UnreadyOf(objects, p.o.Gate.UnreadyReasons(objects, dead))
	p.o.Ledger.SetUnready(is)
	if !maps.Equal(was, is) {
		p.o.WakeWaiting()
	}
}

func (p *pass) maintenancesOn(node string) (all []*fettlev1alpha1.Maintenance) {
	for _, record := range p.o.Ledger.MaintenancesOn(node) {
		all = append(all, record.Object)
	}
	return all
}

// applyGate marks the batches that have waited too long for their gate, and records the unready objects that count
// against a batch.
func (p *pass) applyGate(w *view.NodeWright, r *planner.Rollout, regressed []string) {
	for i := range r.Compartments {
		c := &r.Compartments[i]
		since, waits := p.scheduler.gated[gatedBatch{w.Object.UID, c.Name}]
		c.Overdue = waits && !p.now.Before(p.gateDeadline(since))
	}
	accountable := func(m planner.Member) bool {
		c := &r.Compartments[m.Compartment]
		return c.Strategy != nil && (c.Batches.Failed || c.Batches.InCurrentBatch(&m))
	}
	if len(regressed) > 0 && !slices.ContainsFunc(r.Members, accountable) {
		regressed = nil
	}
	p.batchUnready = append(p.batchUnready, regressed)
}

// gateDeadline returns when a batch that started to wait for its gate at since has failed.
func (p *pass) gateDeadline(since time.Time) time.Time {
	return p.cluster.Unobserved.Deadline(since, planner.GateTime(p.snapshot.Gate))
}

// updateGateTimers records when each batch started to wait for its gate, and schedules a pass for the earliest timeout.
// The timers restart after a leader change, and after a fleet-wide pause, whose cordons can keep the gate closed.
func (p *pass) updateGateTimers(d planner.Decision) {
	if p.fleet.Pause != "" {
		p.scheduler.gated = nil
		return
	}
	gated := map[gatedBatch]time.Time{}
	for i, w := range p.snapshot.NodeWrights {
		for _, at := range d.Outcomes[i].Gated {
			batch := gatedBatch{w.Object.UID, p.fleet.Rollouts[i].Compartments[at].Name}
			since, known := p.scheduler.gated[batch]
			if !known {
				since = p.now
			}
			gated[batch] = since
			if overdue := p.gateDeadline(since); overdue.After(p.now) {
				p.cluster.DueAt(overdue)
			}
		}
	}
	p.scheduler.gated = gated
}

// MissingGateObjects describes the objects of the health gate that did not exist or could not be read in the last pass.
func (s *Scheduler) MissingGateObjects() []string {
	unready := s.o.Ledger.Unready()
	return unready.Closing(func(name string) bool { return unready[name] == name+objectstatus.MissingSuffix })
}
