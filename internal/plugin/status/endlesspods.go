package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// Reasons for work that waits for pods which may never end.
const (
	// reasonUnnamedPods marks work that waits only for pods such as those of an idle Ray cluster.
	reasonUnnamedPods = "WaitsForUnnamedPods"
	// reasonUnreadyPods marks work that waits for pods such as that of a finished Job whose sidecar still runs.
	reasonUnreadyPods = "WaitsForUnreadyPods"
)

// endlessJobs are the jobs of a node that may never end.
type endlessJobs struct {
	// unready have not been Ready for ticket.LongWait.
	unready []*corev1.Pod
	// unnamed have run for that long, and no selector names them. There are none while a named job that may end runs too.
	unnamed []*corev1.Pod
}

func findEndlessJobs(o *fleet.Objects, node string, w fleet.LongWait, budgets eviction.Budgets) (found endlessJobs) {
	var namedJobRuns bool
	for i := range o.AwaitedPods {
		pod := &o.AwaitedPods[i]
		protects := func(s labels.Selector) bool { return pod.Spec.NodeName == node && eviction.IsJob(pod, s, budgets) }
		first := slices.IndexFunc(w.Protected, protects)
		since, unready := podstate.UnreadySince(pod)
		switch {
		case first < 0:
		case unready && o.Now.Sub(since) >= ticket.LongWait:
			found.unready = append(found.unready, pod)
		case !eviction.SelectsUnnamed(w.Protected[first]):
			namedJobRuns = true
		case o.Now.Sub(pod.CreationTimestamp.Time) >= ticket.LongWait:
			found.unnamed = append(found.unnamed, pod)
		}
	}
	if namedJobRuns || !w.ListsUnnamed {
		found.unnamed = nil
	}
	return found
}

// endlessPods returns the problems of the nodes whose work has waited for a day for pods that may never end.
func endlessPods(o *fleet.Objects, hints advice.Hints) (problems []Problem) {
	waits, budgets := o.LongWaits(), eviction.BudgetsIn(o.Budgets)
	for _, node := range slices.Sorted(maps.Keys(waits)) {
		w := waits[node]
		add := func(pods []*corev1.Pod, reason, format string) {
			if len(pods) > 0 {
				problems = append(problems, aboutPods(aboutNodes([]string{node}, reason, hints), w, pods, format, hints))
			}
		}
		found := findEndlessJobs(o, node, w, budgets)
		add(found.unready, reasonUnreadyPods, "%s waits for pods that have not been Ready for a day, so their work may be over: %s")
		add(found.unnamed, reasonUnnamedPods,
			"%s waits only for pods that no selector names, because they may be jobs; if they are not, evict them or select them in the FleetPolicy's servicePods: %s")
	}
	return problems
}

// aboutPods completes a problem. format takes the kind of work and the pods. The command stays if all pods are terminating already.
func aboutPods(p Problem, w fleet.LongWait, pods []*corev1.Pod, format string, hints advice.Hints) Problem {
	const shown = 5
	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return cmp.Compare(fleet.QualifiedName(a), fleet.QualifiedName(b)) })
	var names, running []string
	for _, pod := range pods {
		names = append(names, fleet.QualifiedName(pod))
		if pod.DeletionTimestamp == nil && len(names) <= shown {
			running = append(running, fleet.QualifiedName(pod))
		}
	}
	p.Since = w.Since
	p.Message = fmt.Sprintf(format, waitingWork(w), text.Some(names, shown))
	p.Command = cmp.Or(hints.Evict(running...), p.Command)
	return p
}

// waitingWork names the kind of work that waits.
func waitingWork(w fleet.LongWait) string {
	switch {
	case w.Work == nil:
		return "a rollout"
	case w.Work.Spec.Repair == nil:
		return "the request"
	}
	return "the repair"
}
