package controller

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/node"
	"github.com/fettle-dev/fettle/internal/controller/repairpolicy"
	"github.com/fettle-dev/fettle/internal/controller/work"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// registerMetrics lets the metrics read the cluster state from the caches, which are synced on the leader.
func registerMetrics(ctx context.Context, n *node.Reconciler, elected <-chan struct{}, rollouts *work.Controller) {
	n.Metrics.SetCluster(metrics.Cluster{
		Leading: func() bool {
			select {
			case <-elected:
				return true
			default:
				return false
			}
		},
		Rules: func() []readinessv1alpha1.NodeReadinessRule {
			var list readinessv1alpha1.NodeReadinessRuleList
			if n.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy) != nil {
				return nil
			}
			return list.Items
		},
		Agents:   n.Agents.Counts,
		Fleet:    n.Agents.Fleet,
		Liveness: n.Agents.Stats,
		Capacity: n.Outages.Meter,
		Rollouts: rollouts.Reports,
		Tickets:  func() *ticket.Fleet { return readTicketFleet(ctx, n.Cache, rollouts.RepairReport()) },
		Repairs: func() metrics.Repairs {
			report := cmp.Or(rollouts.RepairReport(), &repairpolicy.Report{})
			return metrics.Repairs{Policies: report.Policies, Open: report.Open, Requests: report.Requests}
		},
	})
}

// readTicketFleet returns nil unless it has all objects, because a missing ticket resolves its alert. report may be nil.
func readTicketFleet(ctx context.Context, cache client.Reader, report *repairpolicy.Report) *ticket.Fleet {
	var nodes corev1.NodeList
	var hosts fettlev1alpha1.HostList
	if report == nil || cache.List(ctx, &nodes, client.UnsafeDisableDeepCopy) != nil || cache.List(ctx, &hosts, client.UnsafeDisableDeepCopy) != nil {
		return nil
	}
	f := &ticket.Fleet{Nodes: nodes.Items, Hosts: hosts.Items, History: map[string][]*fettlev1alpha1.Maintenance{}}
	for _, m := range report.Open {
		f.History[m.Spec.NodeName] = append(f.History[m.Spec.NodeName], m)
	}
	return f
}
