package scheduler

import (
	"context"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// readRollout reads the state of a NodeWright on its selected nodes, and adds these to p.rows.
func (p *pass) readRollout(ctx context.Context, w *view.NodeWright) (view.RolloutState, error) {
	var selected []int
	for i, n := range p.cluster.Nodes {
		if w.Selects(n) {
			selected = append(selected, i)
		}
	}
	rows := make([]ledger.Row, len(selected))
	members := make([]planner.Row, 0, len(selected))
	for _, node := range selected {
		if row, known := p.readRow(w, node, &rows[len(members)]); !known || p.cluster.IsMember(row) {
			members = append(members, row)
		}
	}
	p.rows = append(p.rows, rows[:len(members)])
	failures, halt, err := p.readFailures(ctx, w, members)
	return view.RolloutState{Rows: members, Batches: p.o.NodeWrights.BatchesOf(w.Object), Failures: failures, Halt: halt}, err
}

// completeRollout adds what only a running controller has to a rollout: the nodes that it has not read yet, and its timers.
func (p *pass) completeRollout(index int, state view.RolloutState, regressed planner.Unready) {
	w := p.snapshot.NodeWrights[index]
	r := &p.fleet.Rollouts[index]
	for i := range p.rows[index] {
		p.rows[index][i].Compartment = r.Compartments[r.Members[i].Compartment].Name
	}
	r.HaltUnknown = harm.IsHaltUnknown(p.harm, w.HarmSpec(), state.Rows, state.Failures.Harm)
	isNew := p.previous != nil && p.previous.ByName[w.Object.Name] != w
	r.OrderUnknown = isNew && slices.ContainsFunc(state.Rows, func(row planner.Row) bool { return row.Unknown })
	p.applyGate(w, r, view.Describe(regressed))
	state.Failures.Gate = state.Failures.NextGate(p.cluster.Nodes, w.HarmSpec(), state.Rows, r, regressed)
	p.failures = append(p.failures, state.Failures)
}

// readRow reads the current state of a NodeWright on a node into r. known is false if the node has none.
func (p *pass) readRow(w *view.NodeWright, node int, r *ledger.Row) (row planner.Row, known bool) {
	r.Node = p.cluster.Nodes[node]
	r.Entry, known = p.o.Ledger.Get(r.Node.Name, w.Object.Name)
	r.Unknown = !known || r.Entry.Compiled != w || p.o.Ledger.IsReplaced(r.Node)
	row = planner.Row{Node: node, Summary: &r.Entry.Observed, OnHold: r.Entry.HoldReason() != "", Unknown: r.Unknown}
	if r.Unknown {
		p.o.Triggers.Enqueue(r.Node.Name)
		row.Admitted = slices.ContainsFunc(p.harm.Plans(r.Node.Name), func(planned fettlev1alpha1.PlannedWork) bool {
			return planned.NodeWright == w.Object.Name && view.HasOpenAdmission(&planned)
		})
	}
	if g := r.Entry.Grant; g != nil {
		row.Granted = &g.Slot
		if r.Entry.Accepted {
			p.o.Ledger.MarkUnreviewed()
		}
	}
	return row, known
}

// applyOutcome records the batch state, grants admissions, and records why the other nodes wait.
func (p *pass) applyOutcome(ctx context.Context, w *view.NodeWright, index int, o planner.Outcome) error {
	recorded, err := p.syncBatches(ctx, w, p.fleet.Rollouts[index].Compartments, p.fleet.Rollouts[index].Members, o.Batches)
	changed := p.o.Status.SetRollout(w, &p.fleet.Rollouts[index], p.batchUnready[index])
	all := true
	for i := range p.rows[index] {
		r := &p.rows[index][i]
		if r.Unknown {
			all = false
			continue
		}
		if r.IsQueued() && r.Entry.Obstacle.Reason == "" && o.Waits[i] == (planner.Wait{}) {
			o.Waits[i].Reason = planner.Turn
		}
		changed = p.recordWait(w, r, &p.fleet.Rollouts[index].Members[i], o.Waits[i]) || changed
	}
	if p.o.Status.Prune(w, p.rows[index], p.cluster.Nodes) || changed {
		p.o.Status.Wake(w.Object.Name)
	}
	if all {
		p.o.Status.MarkSynced(w)
	}
	if !recorded {
		return err
	}
	order := countAdmitted(p.fleet.Rollouts[index].Members)
	for i, a := range o.Admitted {
		r := &p.rows[index][a.Member]
		p.o.Ledger.Grant(ledger.Key{Node: r.Node.Name, NodeWright: w.Object.Name}, &ledger.Grant{
			ID:                 ledger.NewID(),
			Compiled:           w,
			Slot:               planner.Slot{Compartment: r.Compartment, Batch: int32(a.Batch), Picked: p.admissionTime(w, r)},
			Order:              order + int32(i),
			AlreadyUnavailable: p.fleet.Budget != nil && faults.IsUnavailable(r.Node),
		})
		p.o.Triggers.Enqueue(r.Node.Name)
	}
	if !all { // an unknown node closes the gate as a precaution
		return nil
	}
	return p.recordFailures(ctx, w, &p.failures[index], p.fleet.Rollouts[index].Halt)
}

// countAdmitted returns the number of members that have been admitted.
func countAdmitted(members []planner.Member) int32 {
	var count int32
	for i := range members {
		if !members[i].Picked.IsZero() {
			count++
		}
	}
	return count
}

func (p *pass) pickTime(w *view.NodeWright, compartment string) time.Time {
	return p.o.NodeWrights.BatchesOf(w.Object)[compartment].PickTime(p.now)
}

// admissionTime returns the time of an admission. One before nodemeta.ServedFrom would mean that the budget was not checked.
func (p *pass) admissionTime(w *view.NodeWright, r *ledger.Row) time.Time {
	picked := p.pickTime(w, r.Compartment)
	if served := nodemeta.ServedFrom(r.Node); served.After(picked) {
		return served
	}
	return picked
}

// recordWait stores why a node waits, and reports whether the status needs an update.
func (p *pass) recordWait(w *view.NodeWright, r *ledger.Row, m *planner.Member, wait planner.Wait) bool {
	if !r.Entry.Evaluated || r.Entry.Wait != wait {
		holdChanged := p.o.Ledger.SetWait(r.Node.Name, w.Object.Name, wait)
		if holdChanged || !r.Entry.Evaluated && r.Entry.Observed.State == planner.Working {
			p.o.Triggers.Enqueue(r.Node.Name)
		}
	}
	if r.Entry.Wait != wait {
		p.o.Nodes.Enqueue(r.Node.Name)
	}
	return p.o.Status.CountRow(w, r, m, wait)
}

// syncBatches writes the batch state of the compartments if it has changed. It reports whether the stored state is up
// to date.
func (p *pass) syncBatches(ctx context.Context, w *view.NodeWright, compartments []planner.Compartment, members []planner.Member, batches []planner.Batches) (bool, error) {
	changed := map[string]planner.Batches{}
	for i := range compartments {
		c := &compartments[i]
		if c.Strategy == nil || c.Frozen {
			continue
		}
		b := batches[i]
		resettable := w.ResetsBatches && !b.Fresh() && len(c.Lost) == 0
		if resettable && c.Gate == "" && allComplete(members, i) {
			b = b.Restart(p.now)
		}
		if b != p.o.NodeWrights.BatchesOf(w.Object)[c.Name] {
			changed[c.Name] = b
		}
	}
	if len(changed) == 0 {
		return true, nil
	}
	return p.o.NodeWrights.RecordBatches(ctx, w, changed)
}

// allComplete reports whether all members of a compartment are complete or skipped.
func allComplete(members []planner.Member, compartment int) bool {
	return !slices.ContainsFunc(members, func(m planner.Member) bool {
		return m.Compartment == compartment && m.State != planner.Complete && !m.Skipped()
	})
}
