package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// reasonUnnamedPods marks a repair that waits only for pods which may never end, such as those of a StatefulSet.
const reasonUnnamedPods = "WaitsForUnnamedPods"

// longWaits returns the repairs that have waited for ticket.LongWait for pods which may be jobs.
func (o *Objects) longWaits(now time.Time) (all []*fettlev1alpha1.Maintenance) {
	for i := range o.Maintenances {
		m := &o.Maintenances[i]
		waits := maintenance.AwaitsProtectedPods(m) || m.Quarantines() && hasPodsLeft(m) && m.Status.WaitingFor == nil
		if waits && view.WaitsForPossibleJobs(m) && now.Sub(m.CreationTimestamp.Time) >= ticket.LongWait {
			all = append(all, m)
		}
	}
	return all
}

// loadAwaitedPods reads the pods of the nodes in longWaits. Errors go to o.Unread.
func (l *Loader) loadAwaitedPods(ctx context.Context, o *Objects) {
	var nodes []string
	for _, m := range o.longWaits(o.Now) {
		nodes = append(nodes, m.Spec.NodeName)
	}
	slices.Sort(nodes)
	pods, err := l.podsOn(ctx, slices.Compact(nodes))
	if err != nil {
		o.Unread = append(o.Unread, fmt.Errorf("list pods: %w", err))
	}
	o.AwaitedPods = pods
}

// unnamedPods returns the pods of a node that may be jobs, as NAMESPACE/NAME, unless a selector names any pod there.
func (o *Objects) unnamedPods(node string) (names []string) {
	var named []labels.Selector
	if o.Policy != nil {
		named, _ = eviction.FleetJobs(&o.Policy.Spec).Parse() // an invalid selector is a problem of its own
	}
	pods := slices.DeleteFunc(slices.Clone(o.AwaitedPods), func(pod corev1.Pod) bool { return pod.Spec.NodeName != node })
	if len(eviction.Protected(pods, named...)) > 0 {
		return nil
	}
	for _, pod := range eviction.Protected(pods, eviction.PossibleJobs) {
		names = append(names, pod.Namespace+"/"+pod.Name)
	}
	slices.Sort(names)
	return names
}

// unnamedJobs returns one problem for each node whose repair waits only for pods that no selector names. A request evicts those.
func (o *Objects) unnamedJobs(hints Hints) (problems []Problem) {
	const shown = 5
	seen := map[string]bool{}
	for _, m := range o.longWaits(o.Now) {
		node := m.Spec.NodeName
		names := o.unnamedPods(node)
		if len(names) == 0 || seen[node] {
			continue
		}
		seen[node] = true
		if more := len(names) - shown; more > 0 {
			names = append(names[:shown], fmt.Sprintf("%d more", more))
		}
		verb := "hold"
		if !m.Quarantines() && maintenance.LeadsToReboot(m) || m.Spec.WhenIdle {
			verb = "reboot"
		}
		p := aboutNodes([]string{node}, reasonUnnamedPods, hints)
		p.Since = m.CreationTimestamp.Time
		p.Message = "the repair waits only for pods that no selector names, because they may be jobs; evict them if they are not: " + strings.Join(names, ", ")
		p.Command = hints.Plugin(verb, node, "--reason="+maintenance.FaultName(maintenance.FaultOf(m)))
		problems = append(problems, p)
	}
	return problems
}
