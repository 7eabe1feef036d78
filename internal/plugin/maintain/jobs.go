package maintain

import (
	"cmp"
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxBusyNodes is the number of nodes whose jobs a command names without -o wide.
const maxBusyNodes = 3

// announceJobs prints the jobs of the nodes, and what the requests do about them.
func announceJobs(ctx context.Context, s *session.Session, c client.Client, requests []*fettlev1alpha1.Maintenance) {
	var policy fettlev1alpha1.FleetPolicy
	err := client.IgnoreNotFound(c.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, &policy))
	chosen := eviction.FleetJobs(&policy.Spec)
	selectors, invalid := chosen.Parse()
	if len(invalid) > 0 {
		s.Warnf("the FleetPolicy has an invalid pod selector, so Fettle treats every pod as a job until you correct the selector: %v", invalid[0])
	}
	only := ""
	if len(requests) == 1 {
		only = requests[0].Spec.NodeName
	}
	var each []view.Jobs
	for _, selector := range append(selectors, chosen.Unnamed()) {
		found, unread := fleet.ListJobs(ctx, c, selector, only)
		each, err = append(each, found), cmp.Or(err, unread)
	}
	if err != nil { // the controller protects them anyway
		s.Warnf("cannot list the running jobs: %v", err)
	}
	jobs := view.MergeJobs(each)
	busy := fleet.Where(requests, func(m *fettlev1alpha1.Maintenance) bool { return len(jobs.ByNode[m.Spec.NodeName]) > 0 })
	var effects nodeGroups
	var unlimited *fettlev1alpha1.Maintenance
	for i, m := range busy {
		node := m.Spec.NodeName
		if i < maxBusyNodes || s.Output == session.Wide {
			s.Warnf("%s: jobs are running: %s", node, jobs.Wait(node).Detail)
		}
		effects.add(effectOnJobs(m), node)
		if m.Spec.EvictAfter == nil && (m.Spec.WhenIdle || !maintenance.IsUrgent(m)) {
			unlimited = cmp.Or(unlimited, m)
		}
	}
	effects.each(func(nodes, effect string) { s.Warnf("%s: %s", nodes, effect) })
	if unlimited != nil {
		s.Warnf("to evict the jobs of node %s instead of waiting, run: %s", unlimited.Spec.NodeName, s.Hints().Request(unlimited, "--urgent"))
	}
}

func effectOnJobs(m *fettlev1alpha1.Maintenance) string {
	until := text.Prefixed(", but only until ", formatDate(m.Spec.EvictAfter))
	switch {
	case m.Spec.WhenIdle:
		return "Fettle will wait for the jobs to finish" + until + ". The node is not cordoned meanwhile, so new jobs can start"
	case maintenance.IsUrgent(m) && until == "":
		return "--urgent evicts the jobs, unless a PodDisruptionBudget prevents the eviction. To let the jobs finish, add --when-idle"
	}
	return "Fettle will cordon the node and wait for the jobs to finish" + until
}
