package nodemeta

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const p, legacy = nodewrightv1alpha1.Prefix, nodewrightv1alpha1.LegacyPrefix

var (
	runtime  = corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule}
	foreign  = corev1.Taint{Key: "dedicated", Value: "a", Effect: corev1.TaintEffectNoSchedule}
	settings = Settings{Mirror: true, Runtime: runtime, Version: "v1"}
	noMirror = Settings{Runtime: runtime, Version: "v1"}
)

// packages returns the state of one package at a stage.
func packages(stage nodewrightv1alpha1.Stage, state nodewrightv1alpha1.State) nodewrightv1alpha1.NodeState {
	return nodewrightv1alpha1.NodeState{"tuning|1.0.0": {Name: "tuning", Version: "1.0.0", Image: "example.com/tuning", Stage: stage, State: state}}
}

// working returns a NodeWright whose work is in progress.
func working(name string, cordoned bool) NodeWright {
	return NodeWright{Name: name, Acknowledged: true, Cordoned: cordoned, Status: nodewrightv1alpha1.StatusInProgress, Packages: packages("apply", "in_progress")}
}

func complete(name string) NodeWright {
	return NodeWright{Name: name, Acknowledged: true, Complete: true, Status: nodewrightv1alpha1.StatusComplete, Packages: packages("config", "complete")}
}

func failed(name string) NodeWright {
	return NodeWright{Name: name, Acknowledged: true, Cordoned: true, Status: nodewrightv1alpha1.StatusErroring, Packages: packages("apply", "erroring")}
}

func waiting(name string) NodeWright {
	return NodeWright{Name: name, Status: nodewrightv1alpha1.StatusWaiting}
}

// required sets runtimeRequired on a NodeWright.
func required(w NodeWright) NodeWright {
	w.RuntimeRequired = true
	return w
}

func autoTainting(w NodeWright) NodeWright {
	w.RuntimeRequired, w.AutoTaint = true, true
	return w
}

func cordoningAfter(w NodeWright) NodeWright {
	w.RuntimeRequired, w.CordonAfter = true, true
	return w
}

// node returns a schedulable node.
func node(annotations map[string]string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{Name: "n1", Annotations: annotations, Spec: corev1.NodeSpec{Taints: taints}}
}

func cordoned(n *corev1.Node) *corev1.Node {
	n.Spec.Unschedulable = true
	return n
}

// applyDecision returns a copy of the node with the decision applied.
func applyDecision(n *corev1.Node, d Decision) *corev1.Node {
	n = n.DeepCopy()
	if d.TaintsChanged {
		n.Spec.Taints = d.Taints
	}
	if d.Unschedulable != nil {
		n.Spec.Unschedulable = *d.Unschedulable
	}
	n.Annotations = merged(n.Annotations, d.Annotations)
	n.Labels = merged(n.Labels, d.Labels)
	for _, c := range d.Conditions {
		n.Status.Conditions = slices.DeleteFunc(n.Status.Conditions, func(has corev1.NodeCondition) bool { return string(has.Type) == c.Type })
		if c.Status != "" {
			n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeConditionType(c.Type), Status: c.Status, Reason: c.Reason, Message: c.Message})
		}
	}
	return n
}

func merged(has map[string]string, changes map[string]*string) map[string]string {
	out := maps.Clone(has)
	if out == nil {
		out = map[string]string{}
	}
	for key, value := range changes {
		if value == nil {
			delete(out, key)
		} else {
			out[key] = *value
		}
	}
	return out
}

// decideAndApply applies one decision and checks that a second decision is empty.
func decideAndApply(t rapid.TB, n *corev1.Node, want Desired, s Settings) (*corev1.Node, Decision) {
	t.Helper()
	d := Decide(n, want, s)
	n = applyDecision(n, d)
	if again := Decide(n, want, s); !again.Empty() || len(again.Notes) > 0 {
		t.Fatalf("second decision is not empty: %+v\nannotations %v, labels %v, cordoned %v", again, n.Annotations, n.Labels, n.Spec.Unschedulable)
	}
	return n, d
}

func notes(d Decision) []string {
	var all []string
	for _, n := range d.Notes {
		all = append(all, n.Reason)
	}
	return all
}
