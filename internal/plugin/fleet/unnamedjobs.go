package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// LongWait is work that has waited for the jobs of a node for ticket.LongWait, and lets unnamed jobs finish.
type LongWait struct {
	Since time.Time
	// Work is nil for a rollout.
	Work *fettlev1alpha1.Maintenance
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
		waits := maintenance.AwaitsProtectedPods(m) || isPlanned && !m.Finished() || m.Quarantines() && hasPodsLeft(m) && m.Status.WaitingFor == nil
		since := maintenance.DueTime(m)
		isLong := m.Spec.EvictAfter == nil && o.Now.Sub(since) >= ticket.LongWait
		if _, known := all[m.Spec.NodeName]; !known && waits && isLong && drains.WaitsForUnnamedJobs(m) {
			all[m.Spec.NodeName] = LongWait{since, m}
		}
	}
	for node, since := range planned {
		isOpen := func(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() && !maintenance.IsScheduled(m, o.Now) }
		if _, known := all[node]; !known && o.JobSelector().NamesJobs() && !slices.ContainsFunc(o.HistoryOf(node), isOpen) {
			all[node] = LongWait{Since: since}
		}
	}
	return all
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

// Kind names the kind of work that waits.
func (w LongWait) Kind() string {
	switch {
	case w.Work == nil:
		return "a rollout"
	case w.Work.Spec.Repair == nil:
		return "the request"
	}
	return "the repair"
}

// GoOnWithout returns the command that lets the work go on without the pods. An urgent request
// takes the place of a reboot, a test or a hold. Other work would still follow it, so its pods are deleted.
func (w LongWait) GoOnWithout(node string, pods []eviction.Remaining, hints Hints) string {
	switch m := w.Work; {
	case m == nil:
	case m.Spec.Repair != nil && !m.Quarantines() && maintenance.OnlyTestsGPUs(m):
	case m.Spec.Repair != nil && (m.Quarantines() || !maintenance.LeadsToReboot(m) && !m.Spec.WhenIdle):
		return hints.Plugin("hold", node, "--reason="+faults.Name(maintenance.FaultOf(m)), "--urgent")
	case m.Spec.Repair != nil:
		return hints.Plugin("reboot", node, "--reason="+faults.Name(maintenance.FaultOf(m)), "--urgent")
	case hints.Request(m) != "":
		return hints.Request(m, "--urgent")
	}
	byNamespace := map[string][]string{}
	for _, pod := range pods {
		byNamespace[pod.Namespace] = append(byNamespace[pod.Namespace], pod.Name)
	}
	var commands []string
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		commands = append(commands, hints.Kubectl(append([]string{"delete", "pod", "-n", namespace}, byNamespace[namespace]...)...))
	}
	return strings.Join(commands, " && ")
}
