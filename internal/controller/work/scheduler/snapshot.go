package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// refreshSnapshot rebuilds the snapshot and enqueues the nodes if it has changed. Everything that can fail comes first,
// because the difference to the old snapshot is lost once the new one is stored. Writes do not depend on that
// difference: each pass derives them from what was last written.
func (s *Scheduler) refreshSnapshot(ctx context.Context) error {
	next, err := s.buildSnapshot(ctx)
	if err != nil {
		return err
	}
	previous := s.o.Ledger.Snapshot()
	changed := previous == nil || !previous.SameForNodes(next)
	next.Version = 1
	if previous != nil {
		next.Version = previous.Version
		if changed {
			next.Version++
		}
	}
	s.o.Ledger.SetSnapshot(next)
	if changed {
		s.o.Triggers.EnqueueAll(s.nodeStore)
		for node := range s.o.Ledger.Maintenances() { // the Node may have been deleted before this leader started
			s.o.Triggers.Enqueue(node)
		}
	}
	s.o.NodeWrights.ForgetDeleted(next)
	maps.DeleteFunc(s.exposures, func(name string, e *harm.Exposure) bool {
		return next.ByName[name] == nil && !e.AwaitsSuccessor(time.Now())
	})
	if previous == nil {
		return nil
	}
	for _, w := range next.NodeWrights {
		if previous.ByName[w.Object.Name] != w || next.Rollouts && !previous.Rollouts {
			s.o.Status.Wake(w.Object.Name)
		}
	}
	return nil
}

// buildSnapshot builds a new snapshot. It reuses the unchanged NodeWrights of the previous one.
func (s *Scheduler) buildSnapshot(ctx context.Context) (*view.Snapshot, error) {
	previous := cmp.Or(s.o.Ledger.Snapshot(), &view.Snapshot{})
	policy := &fettlev1alpha1.FleetPolicy{}
	if err := s.o.Cache.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, policy); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get FleetPolicy: %w", err)
	}
	rollouts := s.runsRollouts()
	nodeWrights := previous.NodeWrights
	if rollouts {
		var err error
		if nodeWrights, err = s.o.NodeWrights.CompileAll(ctx, previous, &policy.Spec); err != nil {
			return nil, err
		}
	}
	next := view.NewSnapshot(&policy.Spec, nodeWrights)
	next.Rollouts = rollouts
	if !rollouts {
		next.OffSince = cmp.Or(previous.OffSince, time.Now())
	}
	return next, nil
}
