package scheduler

import (
	"cmp"
	"context"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

func (p *pass) harmFleet(ctx context.Context) *harm.Fleet {
	plans := func(node string) []fettlev1alpha1.PlannedWork {
		work, _ := p.o.HostWorks.Latest(ctx, node) // the cache fails only while the controller stops
		return cmp.Or(work, &fettlev1alpha1.HostWork{}).Spec.Work
	}
	return p.cluster.HarmFleet(p.o.Host, plans, p.o.Ledger.HistoryOf)
}

// readFailures returns the recorded failures of a NodeWright with the nodes that it has lost since, and its halt for harm.
func (p *pass) readFailures(ctx context.Context, w *view.NodeWright, members []planner.Row) (harm.Failures, harm.Halt, error) {
	if w.Deleting {
		return p.readUninstall(ctx, w, members)
	}
	failures, err := p.o.NodeWrights.Failures(ctx, w)
	if err != nil {
		return failures, nil, err
	}
	lost := p.newlyLost(w, members, failures)
	failures.Lost = append(failures.Lost, lost...)
	var halt harm.Halt
	failures.Harm, halt = p.scheduler.exposures[w.Object.Name].Install.Update(p.harm, w.HarmSpec(), members, lost, failures.Harm)
	return failures, halt, nil
}

// readUninstall is readFailures for a deleted NodeWright. The record stays that of the install, for a successor, and only gains the
// nodes that the install has lost.
func (p *pass) readUninstall(ctx context.Context, w *view.NodeWright, members []planner.Row) (harm.Failures, harm.Halt, error) {
	installed := w.BeforeDeletion()
	failures, err := p.o.NodeWrights.Failures(ctx, installed)
	if err != nil || !p.o.Leadership.IsLeader() {
		return harm.Failures{}, nil, err
	}
	deleted := w.Object.DeletionTimestamp.Time
	lost := p.newlyLost(installed, members, failures)
	exposure := p.scheduler.exposures[w.Object.Name]
	harmed, halt := exposure.Uninstall.Update(p.harm, w.HarmSpec(), members, lost, harm.Damage{Resumed: deleted})
	lost = slices.DeleteFunc(lost, func(n harm.LostNode) bool { return n.Picked.After(deleted) })
	if len(lost)+len(failures.Exposed) > 0 {
		failures.Exposed = nil // a successor may come much later
		failures.Packages = installed.PackagesHash
		failures.Lost = append(failures.Lost, lost...)
		failures.Harm = exposure.Install.Current(failures.Harm).WithLost(lost)
		err = p.o.NodeWrights.RecordFailures(ctx, installed, failures)
	}
	if err != nil {
		p.o.Log.Error(err, "cannot record the lost nodes of a deleted NodeWright") // they stay in memory, and other work goes on
	} else {
		exposure.Recorded()
	}
	return harm.Failures{Harm: harmed}, halt, nil
}

// forgetHarm lets a NodeWright continue that has harmed nodes or objects of the health gate. It reports whether there was such harm.
func (p *pass) forgetHarm(ctx context.Context, w *view.NodeWright) (harmed bool, _ error) {
	exposure := cmp.Or(p.scheduler.exposures[w.Object.Name], &harm.Exposure{})
	if w.Deleting {
		harmed = len(exposure.Uninstall.Current(harm.Damage{}).Nodes) > 0
		exposure.Uninstall.Set(harm.Damage{}.AfterRetry(w.HarmSpec(), p.now))
		return harmed, nil
	}
	failures, err := p.o.NodeWrights.Failures(ctx, w)
	known := exposure.Install.Current(failures.Harm)
	harmed = len(known.Nodes) > 0 || len(failures.Gate.Objects) > 0 || w.HaltedBefore
	if err != nil || !harmed {
		return false, err
	}
	failures.Gate = harm.ClosedGate{}
	failures.Packages = w.PackagesHash
	failures.Harm = known.AfterRetry(w.HarmSpec(), p.now)
	exposure.Install.Set(failures.Harm)
	return true, p.o.NodeWrights.RecordFailures(ctx, w, failures)
}

// newlyLost returns the lost nodes that a record lacks. It also corrects the batch of failed members.
func (p *pass) newlyLost(w *view.NodeWright, members []planner.Row, failures harm.Failures) []harm.LostNode {
	exposure := p.scheduler.exposures[w.Object.Name]
	if exposure == nil || exposure.Packages != w.PackagesHash {
		previous := exposure
		exposure = harm.NewExposure(w.HarmSpec(), failures, p.now)
		if previous != nil {
			exposure.Install.Set(previous.Install.Current(failures.Harm).AfterEdit(p.harm, w.HarmSpec(), members))
		}
		p.scheduler.exposures[w.Object.Name] = exposure
	}
	exposure.MoveLateFailures(p.harm, members, failures.Harm)
	return exposure.Lost(p.harm, w.HarmSpec(), members, p.o.NodeWrights.BatchesOf(w.Object), failures.Lost)
}

// recordFailures stores the failures of a NodeWright whose batch state has been written.
func (p *pass) recordFailures(ctx context.Context, w *view.NodeWright, f *harm.Failures, halt string) error {
	if w.Deleting || w.StopMessage() != "" || !p.o.Leadership.IsLeader() { // a restore may not have brought its policy yet
		return nil
	}
	exposure := p.scheduler.exposures[w.Object.Name]
	f.Exposed = exposure.ToRecord(p.harm, f.Exposed)
	*f = f.Next(p.harm, w.HarmSpec(), p.o.NodeWrights.BatchesOf(w.Object), halt)
	if err := p.o.NodeWrights.RecordFailures(ctx, w, *f); err != nil {
		return err
	}
	exposure.Recorded()
	return nil
}
