package view

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// ForeignCordon returns the node's foreign cordon while it counts as a sign of work, and otherwise the zero value.
func ForeignCordon(node *corev1.Node, now time.Time) planner.Cordon {
	since := nodemeta.ForeignCordonTime(node, now)
	if since.IsZero() {
		return planner.Cordon{Fresh: nodemeta.HasForeignCordon(node)}
	}
	if until := since.Add(planner.CordonTime); now.Before(until) {
		return planner.Cordon{Fresh: true, Until: until}
	}
	return planner.Cordon{}
}
