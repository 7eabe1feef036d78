package cleanup

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// nodeFacts are the inputs of planNode besides the Node.
type nodeFacts struct {
	// agentConditions are the condition types that the node's Host lists.
	agentConditions []string
	// work is the node's HostWork. It is empty if there is none.
	work fettlev1alpha1.HostWork
	// maintenance is the one for which the node is cordoned. It is empty if there is none.
	maintenance fettlev1alpha1.Maintenance
	// foreignNodeWrights is true if another project's CRD defines NodeWright. Its conditions and taints then stay.
	foreignNodeWrights bool
	runtimeRequired    corev1.Taint
}

// nodePlan is the cleanup of one node.
type nodePlan struct {
	// node has the desired taints, cordon, labels and annotations.
	node *corev1.Node
	// conditions are the types to remove.
	conditions []string
	blocks     []Block
}

// Block is a cordon or taint that stays on a node.
type Block struct {
	Node, Reason string
	// Release is the command that removes it.
	Release string
}

// planNode decides what to remove from a node and what has to stay.
//
// Bootstrap markers and package state stay, so that a new install does not taint or change a node a second time.
func planNode(current *corev1.Node, facts nodeFacts) nodePlan {
	node := current.DeepCopy()
	plan := nodePlan{node: node}

	record := taints.ReadRecord(node)
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		_, owned := record[taints.ID{Key: t.Key, Effect: t.Effect}]
		return owned || nodemeta.IsFailedTaint(t)
	})
	plan.endSkippedCordon(current)
	delete(node.Annotations, newnodes.FailureAnnotation)
	delete(node.Annotations, nodemeta.FirstServedAnnotation)
	delete(node.Annotations, taints.RecordAnnotation)
	delete(node.Annotations, taints.EvaluatedByAnnotation)
	delete(node.Annotations, taints.TaintedForAnnotation)
	delete(node.Annotations, taints.BootAnnotation)
	delete(node.Annotations, nodemeta.WithheldAnnotation)
	delete(node.Annotations, nodemeta.BaselineAnnotation)
	delete(node.Annotations, capacity.LogAnnotation)
	delete(node.Annotations, racks.Annotation)
	delete(node.Annotations, nodemeta.ForeignCordonRecord)
	delete(node.Annotations, nodemeta.ProviderRecord)
	delete(node.Annotations, fettlev1alpha1.MaintenanceRecordsAnnotation)

	for _, c := range node.Status.Conditions {
		name := string(c.Type)
		if strings.HasPrefix(name, fettlev1alpha1.ConditionPrefix) || slices.Contains(facts.agentConditions, name) || name == fettlev1alpha1.ConditionQuarantined ||
			!facts.foreignNodeWrights && nodemeta.IsWorkCondition(name) {
			plan.conditions = append(plan.conditions, name)
		}
	}
	plan.endDisruption()
	if !facts.foreignNodeWrights || node.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "" {
		plan.planCordon(&facts)
	}
	if facts.foreignNodeWrights {
		return plan
	}

	for _, taint := range node.Spec.Taints {
		if slices.ContainsFunc(nodemeta.Settings{Runtime: facts.runtimeRequired}.Own(), func(own corev1.Taint) bool { return own.MatchTaint(&taint) }) {
			plan.blocks = append(plan.blocks, Block{
				Node: node.Name, Reason: "tainted: its required packages are not complete",
				Release: fmt.Sprintf("kubectl taint node %s %s:%s-", node.Name, taint.Key, taint.Effect),
			})
		}
	}
	return plan
}

// endDisruption removes what keeps other controllers off the node: Fettle's lifecycle conditions and opt-outs.
func (p *nodePlan) endDisruption() {
	alone := p.node.DeepCopy()
	delete(alone.Annotations, racks.CordonAnnotation) // it would keep the opt-outs
	d := nodemeta.Decide(alone, nodemeta.Desired{Disruption: &nodemeta.Disruption{}}, nodemeta.Settings{})
	restore(p.node.Labels, d.Labels)
	restore(p.node.Annotations, d.Annotations)
	for _, c := range d.Conditions {
		p.conditions = append(p.conditions, c.Type)
	}
}

// restore changes keys that a node has. A nil value removes its key.
func restore(has map[string]string, changes map[string]*string) {
	for key, value := range changes {
		if delete(has, key); value != nil {
			has[key] = *value
		}
	}
}

// planCordon removes Fettle's cordon if the node is safe for the Maintenance and every NodeWright that requested it.
func (p *nodePlan) planCordon(facts *nodeFacts) {
	node := p.node
	keep := func(reason string) {
		p.blocks = append(p.blocks, Block{Node: node.Name, Reason: "cordoned: " + reason, Release: "kubectl uncordon " + node.Name})
	}
	if node.Spec.Unschedulable && node.Annotations[nodemeta.RuntimeCordonAnnotation] != "" {
		keep("runtimeRequiredCordonAfter is set")
		return
	}
	nodeWrights, own := nodemeta.OwnCordon(node)
	if !own {
		return
	}
	if name := node.Annotations[fettlev1alpha1.MaintenanceAnnotation]; name != "" {
		if reason := maintenanceKeepsCordon(node, &facts.maintenance); reason != "" {
			keep("Maintenance " + name + " " + reason)
			return
		}
	}
	if name := racks.ReasonOf(node).NodeWright(); name != "" {
		keep("its rack has another version of NodeWright " + name)
		return
	}
	for _, name := range nodeWrights {
		if reason := unsafeToUncordon(node, &facts.work, name); reason != "" {
			keep("NodeWright " + name + " " + reason)
			return
		}
	}
	node.Spec.Unschedulable = false
	removeCordonRecords(node)
}

// endSkippedCordon cordons a node that loses the taint which took the place of its cordon, so that planCordon decides on it.
func (p *nodePlan) endSkippedCordon(current *corev1.Node) {
	var d nodemeta.Decision
	d.KeepClosed(current, p.node)
	if d.Unschedulable != nil {
		p.node.Spec.Unschedulable = true
		restore(p.node.Annotations, d.Annotations)
	} else if _, skipped := nodemeta.SkippedCordon(p.node); skipped {
		removeCordonRecords(p.node)
	}
}

func removeCordonRecords(node *corev1.Node) {
	nodeWrights, _ := nodemeta.OwnCordon(node)
	delete(node.Annotations, nodemeta.CordonRecord)
	delete(node.Annotations, nodemeta.FoundCordonedAnnotation)
	delete(node.Annotations, racks.CordonAnnotation)
	delete(node.Annotations, fettlev1alpha1.MaintenanceAnnotation)
	for _, name := range nodeWrights {
		delete(node.Annotations, nodewrightv1alpha1.CordonAnnotation(name))
		delete(node.Annotations, nodewrightv1alpha1.LegacyCordonPrefix+name)
	}
}

// unsafeToUncordon returns why a NodeWright may have left the node half-changed. It returns "" only on evidence: the work
// passed the health gate, or it is still waiting for the drain with no package in between stages.
func unsafeToUncordon(node *corev1.Node, work *fettlev1alpha1.HostWork, nodeWright string) string {
	i := slices.IndexFunc(work.Spec.Work, func(w fettlev1alpha1.PlannedWork) bool { return w.NodeWright == nodeWright })
	j := slices.IndexFunc(work.Status.Work, func(w fettlev1alpha1.WorkProgress) bool { return w.NodeWright == nodeWright })
	if i < 0 || j < 0 || work.Spec.NodeUID != node.UID || work.Spec.Work[i].Admission == nil {
		return "has no record of its progress"
	}
	admission, progress := work.Spec.Work[i].Admission, &work.Status.Work[j]
	switch {
	case admission.Outcome == fettlev1alpha1.AdmissionSucceeded:
		return ""
	case progress.Status == nodewrightv1alpha1.StatusErroring:
		return "failed"
	case progress.Status == nodewrightv1alpha1.StatusComplete:
		return "has not passed the health gate"
	case admission.Drained || !progress.NeedsDrain || slices.ContainsFunc(progress.Packages, unfinished):
		return "is unfinished"
	case slices.ContainsFunc(admission.Before, func(before fettlev1alpha1.ConditionBefore) bool { return changed(node, before) }):
		return "is waiting for the drain, and the node's health has changed"
	}
	return ""
}

func unfinished(p fettlev1alpha1.PackageProgress) bool { return !planner.Finished(p.PackageStatus) }

func changed(node *corev1.Node, before fettlev1alpha1.ConditionBefore) bool {
	return !slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return string(c.Type) == before.Type && string(c.Status) == before.Status
	})
}
