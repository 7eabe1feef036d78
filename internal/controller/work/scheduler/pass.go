package scheduler

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// pass is one planning pass over all nodes. It decides which nodes to admit.
type pass struct {
	o *Options
	// scheduler has the state that outlasts the pass.
	scheduler *Scheduler
	cluster   view.Cluster
	snapshot  *view.Snapshot
	fleet     planner.Fleet
	harm      *harm.Fleet
	// previous is the snapshot of the last pass, or nil.
	previous *view.Snapshot
	// rows holds the selected nodes of each NodeWright, in the same order as fleet.
	rows [][]ledger.Row
	// failures has an entry for each NodeWright.
	failures []harm.Failures
	// batchUnready describes, for each NodeWright, the gate objects that one of its batches has left unready.
	batchUnready [][]string
	now          time.Time
	// requests holds the Maintenances in the same order as fleet.
	requests []repair.Request
}

// admitNodes evaluates all nodes once and admits those that may start.
func (s *Scheduler) admitNodes(ctx context.Context, previous *view.Snapshot) error {
	p := &pass{o: &s.o, scheduler: s, snapshot: s.o.Ledger.Snapshot(), previous: previous, now: time.Now()}
	if !p.snapshot.Rollouts {
		without := *p.snapshot
		without.NodeWrights = nil
		without.ByName = nil
		p.snapshot = &without
	}
	policies, err := p.o.Policies.List(ctx)
	if err != nil {
		return err
	}
	noWork := len(p.snapshot.NodeWrights) == 0 && len(policies) == 0 && s.o.Ledger.HasNoMaintenances()
	p.cluster = view.Cluster{Settings: s.o.Settings, Now: p.now, Snapshot: p.snapshot, ForeignLease: s.o.Leases.Foreign}
	if !noWork || p.snapshot.Disruption != nil {
		p.cluster.Nodes = nodestore.List(s.nodeStore)
	}
	p.cluster.Jobs = func(selector labels.Selector) view.Jobs {
		return s.o.Jobs.Find(logr.NewContext(ctx, s.o.Log), selector)
	}
	s.o.Jobs.BeginPass()
	defer func() { s.o.Jobs.EndPass(p.cluster.JobsMatter) }()
	defer func() { s.o.Triggers.WakeAt(p.cluster.Due) }()
	waits, err := p.processOperations(ctx, policies)
	if waits { // poll until the requests are delivered
		p.cluster.DueAt(p.now.Add(operationPollInterval))
	}
	sources, readErr := p.readSources(ctx)
	if readErr != nil {
		return errors.Join(err, readErr)
	}
	err = errors.Join(err, p.buildFleet(ctx, sources, policies))
	p.reviewGrants()
	decision := planner.Admit(p.fleet)
	p.cluster.DueAt(decision.Due)
	p.recordDisruption(decision)
	p.updateGateTimers(decision)
	p.keepRackCordons(decision)
	p.grantRequests(decision)
	p.grantTurns(decision)
	p.recheckControlPlane()
	p.announcePlanned()
	notes := p.checkNodePools(ctx)
	for i, w := range p.snapshot.NodeWrights {
		err = errors.Join(err, p.applyOutcome(ctx, w, i, decision.Outcomes[i]))
		err = errors.Join(err, p.o.NodeWrights.Maintain(ctx, w, p.rows[i], append(p.failures[i].Notes(p.fleet.Rollouts[i].Halt), notes[w.Object.Name]...)))
	}
	p.o.NodeWrights.DeleteUnusedConfigs(ctx, p.snapshot, p.now)
	return err
}

// readSources completes the cluster, and reads the state of the rollouts and the Maintenances.
func (p *pass) readSources(ctx context.Context) (view.Sources, error) {
	p.checkGateObjects()
	p.cluster.Stop = p.o.Agents.FleetStopReason()
	p.cluster.Unobserved = p.o.Agents.Unobserved()
	p.cluster.Unready = p.o.Ledger.Unready()
	p.cluster.Parked = p.o.Ledger.Parked()
	p.harm = p.harmFleet(ctx)
	s := view.Sources{StillAdmitted: p.isStillAdmitted, BusyDelay: busyRequestDelay}
	for _, w := range p.snapshot.NodeWrights {
		state, err := p.readRollout(ctx, w)
		if err != nil {
			return s, err
		}
		s.Rollouts = append(s.Rollouts, state)
	}
	s.Maintenances = p.o.Ledger.MaintenancesForPass()
	s.RebootsUntil = p.o.Ledger.Downtimes()
	s.HarmDeleted = p.o.Ledger.HarmDeleted()
	s.Host = p.o.Host
	return s, nil
}

// isStillAdmitted also covers the nodes that rollouts have while this controller does not run them.
func (p *pass) isStillAdmitted(n *corev1.Node) bool {
	if p.snapshot.Rollouts {
		return p.o.Ledger.HasOrphanedWork(n.Name, func(name string) bool { return p.snapshot.Selecting(name, n) != nil })
	}
	return slices.ContainsFunc(p.harm.Plans(n.Name), func(w fettlev1alpha1.PlannedWork) bool { return w.Maintenance == nil && view.HasOpenAdmission(&w) })
}

// buildFleet evaluates the RepairPolicies, and assembles the input for planner.Admit. An error does not keep work from being admitted.
func (p *pass) buildFleet(ctx context.Context, s view.Sources, policies []*fettlev1alpha1.RepairPolicy) error {
	repairs := repairPass{pass: p, policies: policies}
	s.WithoutPolicies = len(policies) == 0
	if len(policies) > 0 || len(s.History) > 0 {
		s.Evaluate = func(f repair.Fleet) map[string]*repair.Result { return repairs.evaluate(ctx, f) }
	}
	built := p.cluster.Build(s)
	p.fleet = built.Fleet
	p.requests = built.Requests
	for i := range s.Rollouts {
		p.completeRollout(i, s.Rollouts[i], built.Regressed[i])
	}
	return repairs.finish(ctx)
}

// grantTurns stores the decisions on parked work.
func (p *pass) grantTurns(d planner.Decision) {
	for i := range p.fleet.Nodes {
		n := &p.fleet.Nodes[i]
		wait, decided := d.Parked[i]
		cleared := decided && wait == planner.Wait{}
		if n.Parking.Waits() && p.o.Ledger.SetTurn(n.Name, wait, cleared) {
			p.o.Triggers.Enqueue(n.Name)
		}
	}
}

// recheckControlPlane enqueues the cordoned members. Their guard depends on the other members, whose changes only cause a pass.
func (p *pass) recheckControlPlane() {
	for i, n := range p.cluster.Nodes {
		if n.Spec.Unschedulable && p.fleet.Nodes[i].ControlPlane {
			p.o.Triggers.Enqueue(n.Name)
		}
	}
}

// announcePlanned stores which nodes need the condition MaintenancePlanned, and writes those that differ.
func (p *pass) announcePlanned() {
	planned := p.cluster.PlannedNodes(&p.fleet, p.requests, p.o.Ledger.IsPlanned)
	if p.cluster.AwaitsRollouts() { // a new leader does not know yet which nodes wait for a rollout
		for _, n := range nodestore.List(p.scheduler.nodeStore) {
			if p.o.Ledger.IsPlanned(n) {
				planned[n.Name] = true
			}
		}
	}
	previous := p.o.Ledger.SetPlanned(planned)
	if previous != nil && maps.Equal(previous, planned) {
		return
	}
	for _, n := range nodestore.List(p.scheduler.nodeStore) {
		if planned[n.Name] != previous[n.Name] || planned[n.Name] != nodemeta.IsPlanned(n) {
			p.o.Nodes.Enqueue(n.Name)
		}
	}
}
