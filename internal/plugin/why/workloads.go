package why

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

// explainWorkloads names the workloads of the ticket, and those of any other open fault.
func (e *nodeExplainer) explainWorkloads() {
	if len(fleet.WorkloadsOf(e.host, func(fettlev1alpha1.FaultWorkload) bool { return true })) == 0 {
		return
	}
	var inTicket fleet.Workloads
	for _, in := range tickets.Of(e.explainer.Objects, e.node.Name, "", e.hints).Faults {
		inTicket = append(inTicket, in.Workloads...)
	}
	isCurrent := func(w fettlev1alpha1.FaultWorkload) bool {
		return slices.Contains(inTicket, w) || fleet.FaultEnd(e.host, w).IsZero()
	}
	for _, line := range fleet.WorkloadsOf(e.host, isCurrent).Describe() {
		e.link("workload", "", "", "%s", line)
	}
}

// explainCrashedPods names the pods that the kubelet restarts on a faulty GPU.
func (e *nodeExplainer) explainCrashedPods() {
	for _, hit := range gpupods.CrashedPods(gpupods.Hits(e.node, e.host, e.NodePods.Pods)) {
		if eviction.ServesOthers(hit.Pod) || !fleet.ShouldMove(hit.Pod) {
			continue
		}
		state := "has crashed on its faulty GPU"
		if hit.Link == gpupods.Stuck {
			state = "is stuck in the GPU driver"
		}
		e.link("pod", fleet.QualifiedName(hit.Pod), "", "%s; a repair policy evicts it, unless a PodDisruptionBudget, its mode, a pause or a storm prevents that", state)
		if !e.summary.TakesPods {
			e.act("Only a new pod gets another GPU; to replace this one now, past its PodDisruptionBudget", e.hints.Kubectl("delete", "pod", "-n", hit.Pod.Namespace, hit.Pod.Name))
		}
	}
}
