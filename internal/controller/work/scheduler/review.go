package scheduler

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// reviewGrants revokes the grants that would not be given now. In a large batch, grants can be queued for minutes while
// budgets run out, gates close and users pause rollouts. A slot may go to another node only when its grant is certain
// not to be written, so this runs before new admissions are decided.
func (p *pass) reviewGrants() {
	fleet := p.fleet
	waiting := false
	fleet.Rollouts = slices.Clone(fleet.Rollouts)
	for i, rows := range p.rows {
		if !slices.ContainsFunc(rows, func(r ledger.Row) bool { return r.IsQueued() }) {
			continue
		}
		members := slices.Clone(fleet.Rollouts[i].Members)
		gated := gatedBatches(&fleet.Rollouts[i], rows)
		for j := range rows {
			if m := &members[j]; rows[j].IsQueued() {
				m.State = planner.Idle
				if gated[m.Compartment] {
					m.Batch = 0
				}
			}
		}
		fleet.Rollouts[i].Members = members
		waiting = true
	}
	if !waiting {
		return
	}
	for i, o := range planner.Admit(fleet).Outcomes {
		for j := range p.rows[i] {
			r := &p.rows[i][j]
			if r.IsQueued() && (o.Waits[j] != planner.Wait{} || r.Entry.Grant.Slot.Compartment != r.Compartment) {
				p.revoke(p.snapshot.NodeWrights[i], r, &p.fleet.Rollouts[i].Members[j])
			}
		}
	}
}

// gatedBatches reports for each compartment whether its gate is closed and no node of its current batch has started.
// The gate still blocks such a batch.
func gatedBatches(r *planner.Rollout, rows []ledger.Row) []bool {
	gated := make([]bool, len(r.Compartments))
	for i := range gated {
		gated[i] = r.Compartments[i].Gate != ""
	}
	for i := range rows {
		if m := &r.Members[i]; !rows[i].IsQueued() && r.Compartments[m.Compartment].Batches.InCurrentBatch(m) {
			gated[m.Compartment] = false
		}
	}
	return gated
}

// revoke removes a grant unless a worker has accepted it in the meantime, and then rebuilds the member.
func (p *pass) revoke(w *view.NodeWright, r *ledger.Row, m *planner.Member) {
	p.o.Ledger.Revoke(ledger.Key{Node: r.Node.Name, NodeWright: w.Object.Name})
	row, _ := p.readRow(w, m.Node, r)
	before := *m
	*m = p.cluster.Member(w, row, m.Compartment)
	m.Busy = before.Busy
	m.HasJobs = before.HasJobs
}
