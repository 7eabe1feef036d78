package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// reasonUnnamedPods marks work that waits only for pods which may never end, such as those of a Ray cluster.
const reasonUnnamedPods = "WaitsForUnnamedPods"

// endlessPods returns the unnamed jobs of a node that have run for ticket.LongWait, unless other jobs run there too.
func endlessPods(o *fleet.Objects, node string, w fleet.LongWait, budgets eviction.Budgets) []eviction.Remaining {
	selectors := []*eviction.JobSelector{o.JobSelector()}
	if w.Work != nil {
		selectors = append(selectors, eviction.OwnJobs(w.Work.Spec.PodNonInterruptLabels))
	}
	for i := range o.NodeWrights {
		if w.Work == nil {
			selectors = append(selectors, eviction.OwnJobs(&o.NodeWrights[i].Spec.PodNonInterruptLabels))
		}
	}
	pods := slices.DeleteFunc(slices.Clone(o.AwaitedPods), func(pod corev1.Pod) bool { return pod.Spec.NodeName != node })
	if len(drains.NewRules(nil, selectors...).Protected(pods, budgets)) > 0 { // an invalid selector is a problem of its own
		return nil
	}
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return o.Now.Sub(pod.CreationTimestamp.Time) < ticket.LongWait })
	endless := eviction.Progress{Remaining: eviction.Protected(pods, budgets, eviction.UnnamedJobs)}
	endless.Sort()
	return endless.Remaining
}

// unnamedJobs returns one problem for each node whose work waits only for pods that no selector names.
func unnamedJobs(o *fleet.Objects, hints fleet.Hints) (problems []Problem) {
	const shown = 5
	waits, budgets := o.LongWaits(), eviction.BudgetsIn(o.Budgets)
	for _, node := range slices.Sorted(maps.Keys(waits)) {
		w := waits[node]
		pods := endlessPods(o, node, w, budgets)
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
		p.Since = w.Since
		p.Message = w.Kind() + " waits only for pods that no selector names, because they may be jobs; evict them if they are not: " + strings.Join(names, ", ")
		p.Command = w.GoOnWithout(node, pods, hints)
		problems = append(problems, p)
	}
	return problems
}
