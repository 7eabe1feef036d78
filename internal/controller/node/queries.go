package node

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// LatestNode returns the latest known version of a node, or nil if it does not exist.
func (n *Reconciler) LatestNode(ctx context.Context, name string) (*corev1.Node, error) {
	node := &corev1.Node{}
	if err := n.Cache.Get(ctx, client.ObjectKey{Name: name}, node); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return n.Writer.Latest(node), nil
}

// hostOf returns the cached Host of a node, or nil.
func (n *Reconciler) hostOf(node *corev1.Node) *fettlev1alpha1.Host {
	host := &fettlev1alpha1.Host{}
	if err := n.Cache.Get(context.Background(), client.ObjectKey{Name: node.Name}, host); err != nil || !hoststatus.BelongsTo(host, node) {
		return nil
	}
	return host
}

// HealthOf returns what rules with limitPerFault need to know about a node.
func (n *Reconciler) HealthOf(node *corev1.Node) taints.Health {
	return view.HealthForRules(node, n.hostOf(node), time.Now())
}

// IsAgentSilent reports whether the agent of a node is past its grace period.
func (n *Reconciler) IsAgentSilent(node *corev1.Node) bool {
	host := n.hostOf(node)
	return host != nil && (hoststatus.IsOverdue(host) || n.Agents.Verdict(node.Name, host.UID).State.TimedOut())
}

// IsAgentAbsent reports whether a node has no reporting agent, even if its grace period has not ended.
func (n *Reconciler) IsAgentAbsent(node *corev1.Node) bool {
	host := n.hostOf(node)
	return host == nil || !hoststatus.IsReporting(host)
}

// FleetStopReason returns why no node may be disrupted: many agents are silent, or the controller cannot observe them.
// It returns "" if disruption is allowed.
func (n *Reconciler) FleetStopReason() string {
	report := n.Agents.Fleet()
	if report.Verdict.AllowsMarking() {
		return ""
	}
	return fmt.Sprintf("%s: %s", report.Verdict, report.Reason)
}

// Unobserved returns the times during which no leader could observe the fleet.
func (n *Reconciler) Unobserved() observed.Gaps { return n.Agents.Unobserved() }
