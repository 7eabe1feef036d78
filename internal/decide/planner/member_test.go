package planner_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

func TestBlockingTaint(t *testing.T) {
	gpu := corev1.Taint{Key: "gpu", Value: "broken", Effect: corev1.TaintEffectNoSchedule}
	ruled := corev1.Taint{Key: "fettle.dev/gpu", Effect: corev1.TaintEffectNoExecute}
	required := corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule}
	rated := corev1.Taint{Key: "rate", Value: "5", Effect: corev1.TaintEffectNoSchedule}
	above3 := []nodewrightv1alpha1.Toleration{{Key: "rate", Operator: "Gt", Value: "3"}}
	notReady := corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoExecute}
	for _, tc := range []struct {
		name      string
		taints    []corev1.Taint
		tolerated []nodewrightv1alpha1.Toleration
		compares  tolerations.Comparison
		begun     bool
		record    string
		want      string
	}{
		{name: "none"},
		{name: "foreign taint", taints: []corev1.Taint{gpu}, want: "gpu=broken:NoSchedule"},
		{name: "taint without a value", taints: []corev1.Taint{ruled}, want: "fettle.dev/gpu:NoExecute"},
		{name: "first of several taints", taints: []corev1.Taint{{Key: "soft", Effect: corev1.TaintEffectPreferNoSchedule}, gpu, ruled}, want: "gpu=broken:NoSchedule"},
		{name: "tolerated taint", taints: []corev1.Taint{gpu}, tolerated: []nodewrightv1alpha1.Toleration{{Key: "gpu", Operator: "Exists"}}},
		{name: "taint tolerated by comparison", taints: []corev1.Taint{rated}, tolerated: above3, compares: tolerations.WithComparison},
		{name: "comparison not supported by the cluster", taints: []corev1.Taint{rated}, tolerated: above3, want: "rate=5:NoSchedule"},
		{name: "cordon", taints: []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}}},
		{name: "taint of a rule", taints: []corev1.Taint{ruled}, record: `[{"key":"fettle.dev/gpu","effect":"NoExecute","rules":["uid"]}]`},
		{name: "runtime-required taint", taints: []corev1.Taint{required}},
		{name: "node not ready", taints: []corev1.Taint{notReady}, want: "node.kubernetes.io/not-ready:NoExecute"},
		{name: "node not ready during its work", taints: []corev1.Taint{notReady}, begun: true},
		{name: "node not ready during its work, with another taint", taints: []corev1.Taint{notReady, gpu}, begun: true, want: "gpu=broken:NoSchedule"},
	} {
		node := readyNode()
		node.Spec.Taints = tc.taints
		node.Annotations = map[string]string{"fettle.dev/taints": tc.record}
		if got := planner.BlockingTaint(node, tc.tolerated, tc.compares, tc.begun, required); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestTainted(t *testing.T) {
	required := corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule}
	for taint, want := range map[corev1.Taint]bool{
		required: true,
		{Key: "fettle.dev/gpu", Effect: corev1.TaintEffectNoExecute}: true,
		{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}:           false,
	} {
		node := readyNode()
		node.Spec.Taints = []corev1.Taint{taint}
		node.Annotations = map[string]string{"fettle.dev/taints": `[{"key":"fettle.dev/gpu","effect":"NoExecute","rules":["uid"]}]`}
		if got := planner.Tainted(node, required); got != want {
			t.Errorf("taint %s: got %v", taint.Key, got)
		}
	}
}

func TestMemberOf(t *testing.T) {
	s := planner.Next(drained()).Summary
	if m := planner.MemberOf(s, 3, 1, "gpus", "taint"); m != (planner.Member{LastTry: s.LastTry, Node: 3, Compartment: 1, State: planner.Working, Picked: epoch, Batch: 2, Touched: true, Drained: true, Taint: "taint"}) {
		t.Errorf("got member %+v", m)
	}
	if m := planner.MemberOf(s, 3, 0, "others", ""); m.Batch != 0 || m.State != planner.Working {
		t.Errorf("member kept the batch of another compartment: %+v", m)
	}
	if m := planner.MemberOf(planner.Next(idle()).Summary, 3, 1, "gpus", ""); m.State != planner.Idle || !m.Picked.IsZero() {
		t.Errorf("node without admission: got %+v, want Idle", m)
	}
}

func TestGateOf(t *testing.T) {
	settling := func(names ...string) (all []planner.NodeSummary) {
		for _, name := range names {
			all = append(all, planner.NodeSummary{Node: name, Phase: planner.PhaseSettling})
		}
		return append(all, planner.NodeSummary{Node: "other", Phase: planner.PhaseFailed})
	}
	batches := &planner.Compartment{Strategy: &planner.Strategy{}}
	for _, tc := range []struct {
		name    string
		of      *planner.Compartment
		nodes   []planner.NodeSummary
		unready []string
		want    string
	}{
		{"open gate", batches, settling(), nil, ""},
		{"settling nodes", batches, settling("a", "b"), nil, "health not restored yet: a, b"},
		{"many settling nodes", batches, settling("a", "b", "c", "d", "e"), nil, "health not restored yet: a, b, c, 2 more"},
		{"settling node without batches", &planner.Compartment{}, settling("a"), nil, ""},
		{"objects", &planner.Compartment{}, nil, []string{"DaemonSet gpu-operator/driver"}, "not ready: DaemonSet gpu-operator/driver"},
		{"both", batches, settling("a"), []string{"Deployment a/b"}, "health not restored yet: a; not ready: Deployment a/b"},
	} {
		if got := planner.GateOf(tc.of, tc.nodes, tc.unready); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestFirstBatchInheritsAQuarantinedNodeThatItsVersionLeftWorse(t *testing.T) {
	for _, worse := range []bool{true, false} {
		s := planner.NodeSummary{State: planner.Idle, Worse: worse, Unable: planner.Wait{Reason: planner.NodeQuarantined}}
		m := planner.MemberOf(s, 0, 0, "gpus", "")
		if fails := m.State == planner.Failed && (planner.Batches{}).InCurrentBatch(&m); fails != worse {
			t.Errorf("worse is %t: got %+v", worse, m)
		}
		if (planner.Batches{}).Restart(epoch).InCurrentBatch(&m) {
			t.Errorf("worse is %t: the node still counts after a retry", worse)
		}
	}
}
