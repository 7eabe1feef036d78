package view

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// ForeignSign describes what shows that another controller works on a node or removes it, or returns "".
func ForeignSign(node *corev1.Node) string {
	work, _ := ForeignSigns(node)
	return work
}

// ForeignSigns returns the result of ForeignSign, or else describes a notice of another controller.
func ForeignSigns(node *corev1.Node) (work, notice string) {
	if node.DeletionTimestamp != nil {
		return "the node is being deleted; if that is stuck, check its finalizers", ""
	}
	sign, value := nodemeta.FirstSign(node)
	if sign == nil {
		return "", ""
	}
	description := sign.Work
	if value != "" {
		description += " (" + value + ")"
	}
	description += "; if that is stuck, run: kubectl " + removeCommand(sign, node.Name)
	if sign.Notice {
		return "", description
	}
	return description, ""
}

// removeCommand returns the arguments of kubectl that remove a sign.
func removeCommand(sign *nodemeta.Sign, node string) string {
	if sign.Field == nodemeta.InConditions {
		return fmt.Sprintf(`patch node %s --subresource=status -p '{"status":{"conditions":[{"type":%q,"status":"False"}]}}'`, node, sign.Key)
	}
	if sign.Healthy != "" {
		return fmt.Sprintf("label node %s --overwrite %s=%s", node, sign.Key, sign.Healthy)
	}
	verbs := map[nodemeta.Field]string{nodemeta.InTaints: "taint", nodemeta.InLabels: "label", nodemeta.InAnnotations: "annotate"}
	return fmt.Sprintf("%s node %s %s-", verbs[sign.Field], node, sign.Key)
}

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
