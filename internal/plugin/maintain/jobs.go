package maintain

import (
	"cmp"
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxBusyNodes is the number of nodes whose protected pods a command names.
const maxBusyNodes = 10

// announceJobs prints the jobs of the nodes, and what the request does about them.
func (r *request) announceJobs(ctx context.Context, s *session.Session, c client.Client, nodes []string) {
	var policy fettlev1alpha1.FleetPolicy
	err := client.IgnoreNotFound(c.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, &policy))
	chosen := eviction.FleetJobs(&policy.Spec)
	selectors, invalid := chosen.Parse()
	if len(invalid) > 0 {
		s.Warnf("every pod is protected until you correct the FleetPolicy: %v", invalid[0])
	}
	only := ""
	if len(nodes) == 1 {
		only = nodes[0]
	}
	var each []view.Jobs
	for _, selector := range append(selectors, chosen.Unnamed()) {
		found, unread := fleet.ListJobs(ctx, c, selector, only)
		each, err = append(each, found), cmp.Or(err, unread)
	}
	if err != nil { // the controller protects them anyway
		s.Warnf("cannot show the protected pods: %v", err)
	}
	jobs := view.MergeJobs(each)
	busy := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return len(jobs.ByNode[node]) == 0 })
	for _, node := range busy[:min(len(busy), maxBusyNodes)] {
		s.Warnf("node %s has protected pods: %s", node, jobs.Wait(node).Detail)
	}
	if len(busy) > 0 {
		s.Warnf("on %s, %s", fleet.Count(len(busy), "busy node"), r.effectOnJobs())
	}
	waitsWithoutLimit := r.evictAfter.IsZero() && (r.whenIdle || !r.urgent)
	if len(busy) > 0 && waitsWithoutLimit {
		s.Warnf("to evict them on a node that still waits, run: %s", s.Hints().Request(r.newMaintenance(busy[0]), "--urgent"))
	}
}

func (r *request) effectOnJobs() string {
	until := text.Prefixed(" until ", r.evictAfter.String())
	switch {
	case r.whenIdle:
		return "the request waits for the protected pods without a cordon" + until
	case r.urgent && until == "":
		return "--urgent evicts the protected pods unless a PodDisruptionBudget keeps them; to let them finish, add --when-idle"
	}
	return "the request waits for the protected pods with a cordon" + until
}
