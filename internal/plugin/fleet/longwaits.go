package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// LongWait is work that has waited for the jobs of a node for ticket.LongWait.
type LongWait struct {
	Since time.Time
	// Work is nil for a rollout.
	Work *fettlev1alpha1.Maintenance
	// Protected selects the pods for which it waits. The one for unnamed jobs, if any, is the last.
	Protected []labels.Selector
	// ListsUnnamed is false for the repair of a broken GPU, which has a ticket while it waits for the other jobs.
	ListsUnnamed bool
}

// LongWaits returns a LongWait by node. Work that takes turns is not always admitted, but its node keeps MaintenancePlanned.
func (o *Objects) LongWaits() map[string]LongWait {
	planned := map[string]time.Time{}
	for i := range o.Nodes {
		if since, is := nodemeta.PlannedSince(&o.Nodes[i]); is && o.Now.Sub(since) >= ticket.LongWait {
			planned[o.Nodes[i].Name] = since
		}
	}
	all := map[string]LongWait{}
	for i := range o.Maintenances {
		m := &o.Maintenances[i]
		_, isPlanned := planned[m.Spec.NodeName]
		waits := maintenance.AwaitsProtectedPods(m) || isPlanned && !m.Finished() || m.Quarantines() && HasPodsLeft(m) && m.Status.WaitingFor == nil
		since := maintenance.DueTime(m)
		isLong := m.Spec.EvictAfter == nil && o.Now.Sub(since) >= ticket.LongWait
		if _, known := all[m.Spec.NodeName]; !known && waits && isLong {
			rules := drains.RulesFor(o.JobSelector(), m, repair.AwaitsSoundJobs(m))
			all[m.Spec.NodeName] = LongWait{Since: since, Work: m, Protected: validSelectors(rules), ListsUnnamed: drains.WaitsForUnnamedJobs(m)}
		}
	}
	for node, since := range planned {
		isOpen := func(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() && !maintenance.IsScheduled(m, o.Now) }
		if _, known := all[node]; !known && !slices.ContainsFunc(o.HistoryOf(node), isOpen) {
			all[node] = LongWait{Since: since, Protected: o.protectedByRollouts(), ListsUnnamed: true}
		}
	}
	maps.DeleteFunc(all, func(_ string, w LongWait) bool { return len(w.Protected) == 0 })
	return all
}

// protectedByRollouts selects the pods for which any NodeWright waits.
func (o *Objects) protectedByRollouts() []labels.Selector {
	var chosen []*eviction.JobSelector
	for i := range o.NodeWrights {
		chosen = append(chosen, eviction.OwnJobs(&o.NodeWrights[i].Spec.PodNonInterruptLabels))
	}
	return validSelectors(drains.OfRollouts(o.JobSelector(), nil, chosen...))
}

// validSelectors returns none if a selector is invalid, which is a problem of its own.
func validSelectors(rules drains.Rules) []labels.Selector {
	if rules.Invalid != nil {
		return nil
	}
	return rules.ProtectedPods
}

// loadAwaitedPods reads the pods of the nodes in LongWaits. Errors go to o.Unread.
func (l *Loader) loadAwaitedPods(ctx context.Context, o *Objects) {
	pods, err := l.podsOn(ctx, slices.Sorted(maps.Keys(o.LongWaits())))
	if err != nil {
		o.Unread = append(o.Unread, fmt.Errorf("list pods: %w", err))
	}
	o.AwaitedPods = pods
	if len(pods) > 0 {
		if err := l.loadBudgets(ctx, o); err != nil {
			o.Unread = append(o.Unread, err)
		}
	}
}
