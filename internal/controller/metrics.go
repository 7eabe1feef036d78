package controller

import (
	"cmp"
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/node"
	"github.com/fettle-dev/fettle/internal/controller/repairpolicy"
	"github.com/fettle-dev/fettle/internal/controller/work"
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
		Repairs: func() metrics.Repairs {
			report := cmp.Or(rollouts.RepairReport(), &repairpolicy.Report{})
			return metrics.Repairs{Policies: report.Policies, Open: report.Open}
		},
	})
}
