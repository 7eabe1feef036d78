package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// reasonUnnamedPods marks work that waits only for pods which may never end, such as those of a Ray cluster.
const reasonUnnamedPods = "WaitsForUnnamedPods"

// longWait is work that has waited for the jobs of a node for ticket.LongWait, and lets unnamed jobs finish.
type longWait struct {
	since time.Time
	// work is nil for a rollout.
	work *fettlev1alpha1.Maintenance
}

// longWaits returns a longWait by node. Work that takes turns is not always admitted, but its node keeps MaintenancePlanned.
func (o *Objects) longWaits() map[string]longWait {
	planned := map[string]time.Time{}
	for i := range o.Nodes {
		if since, is := nodemeta.PlannedSince(&o.Nodes[i]); is && o.Now.Sub(since) >= ticket.LongWait {
			planned[o.Nodes[i].Name] = since
		}
	}
	all := map[string]longWait{}
	for i := range o.Maintenances {
		m := &o.Maintenances[i]
		_, isPlanned := planned[m.Spec.NodeName]
		waits := maintenance.AwaitsProtectedPods(m) || isPlanned && !m.Finished() || m.Quarantines() && hasPodsLeft(m) && m.Status.WaitingFor == nil
		if _, known := all[m.Spec.NodeName]; !known && waits && view.WaitsForUnnamedJobs(m) && o.Now.Sub(m.CreationTimestamp.Time) >= ticket.LongWait {
			all[m.Spec.NodeName] = longWait{m.CreationTimestamp.Time, m}
		}
	}
	for node, since := range planned {
		isOpen := func(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() }
		if _, known := all[node]; !known && o.jobSelector().NamesJobs() && !slices.ContainsFunc(o.HistoryOf(node), isOpen) {
			all[node] = longWait{since: since}
		}
	}
	return all
}

// loadAwaitedPods reads the pods of the nodes in longWaits. Errors go to o.Unread.
func (l *Loader) loadAwaitedPods(ctx context.Context, o *Objects) {
	pods, err := l.podsOn(ctx, slices.Sorted(maps.Keys(o.longWaits())))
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

// endlessPods returns the unnamed jobs of a node that have run for ticket.LongWait, unless other jobs run there too.
func (o *Objects) endlessPods(node string, w longWait, budgets eviction.Budgets) []eviction.Remaining {
	selectors := []*eviction.JobSelector{o.jobSelector()}
	if w.work != nil {
		selectors = append(selectors, eviction.OwnJobs(w.work.Spec.PodNonInterruptLabels))
	}
	for i := range o.NodeWrights {
		if w.work == nil {
			selectors = append(selectors, eviction.OwnJobs(&o.NodeWrights[i].Spec.PodNonInterruptLabels))
		}
	}
	pods := slices.DeleteFunc(slices.Clone(o.AwaitedPods), func(pod corev1.Pod) bool { return pod.Spec.NodeName != node })
	if len(view.NewDrainRules(nil, selectors...).Protected(pods, budgets)) > 0 { // an invalid selector is a problem of its own
		return nil
	}
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return o.Now.Sub(pod.CreationTimestamp.Time) < ticket.LongWait })
	endless := eviction.Progress{Remaining: eviction.Protected(pods, budgets, eviction.UnnamedJobs)}
	endless.Sort()
	return endless.Remaining
}

// unnamedJobs returns one problem for each node whose work waits only for pods that no selector names.
func (o *Objects) unnamedJobs(hints Hints) (problems []Problem) {
	const shown = 5
	waits, budgets := o.longWaits(), eviction.BudgetsIn(o.Budgets)
	for _, node := range slices.Sorted(maps.Keys(waits)) {
		w := waits[node]
		pods := o.endlessPods(node, w, budgets)
		if len(pods) == 0 {
			continue
		}
		var names []string
		for _, pod := range pods[:min(len(pods), shown)] {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
		if more := len(pods) - shown; more > 0 {
			names = append(names, fmt.Sprintf("%d more", more))
		}
		p := aboutNodes([]string{node}, reasonUnnamedPods, hints)
		p.Since = w.since
		p.Message = w.kind() + " waits only for pods that no selector names, because they may be jobs; evict them if they are not: " + strings.Join(names, ", ")
		p.Command = w.goOnWithout(node, pods, hints)
		problems = append(problems, p)
	}
	return problems
}

func (w longWait) kind() string {
	switch {
	case w.work == nil:
		return "a rollout"
	case w.work.Spec.Repair == nil:
		return "the request"
	}
	return "the repair"
}

// goOnWithout returns the command that lets the work go on without the pods. An urgent request
// takes the place of a reboot or a hold. Other work would still follow it, so its pods are deleted.
func (w longWait) goOnWithout(node string, pods []eviction.Remaining, hints Hints) string {
	switch m := w.work; {
	case m == nil:
	case m.Spec.Repair != nil && (m.Quarantines() || !maintenance.LeadsToReboot(m) && !m.Spec.WhenIdle):
		return hints.Plugin("hold", node, "--reason="+faults.Name(maintenance.FaultOf(m)), "--urgent")
	case m.Spec.Repair != nil:
		return hints.Plugin("reboot", node, "--reason="+faults.Name(maintenance.FaultOf(m)), "--urgent")
	case len(m.Spec.Steps) == 1 && (m.Spec.Steps[0].Reboot != nil || m.Spec.Steps[0].Hold != nil):
		return hints.Plugin(string(m.Spec.Steps[0].Action()), node, "--reason="+m.Spec.Reason, "--urgent")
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
