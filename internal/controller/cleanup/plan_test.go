package cleanup

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

var runtimeRequired = corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule}

func TestPlanRemovesOnlyOwnedMetadata(t *testing.T) {
	foreignTaints := []corev1.Taint{{Key: "example.com/quarantine", Effect: "NoSchedule"}, {Key: "readiness.k8s.io/network", Effect: "NoExecute"}, runtimeRequired}
	node := &corev1.Node{
		Name: "n", Annotations: map[string]string{
			taints.RecordAnnotation: `[{"key":"readiness.k8s.io/network","effect":"NoSchedule","rules":["u"]}]`, taints.EvaluatedByAnnotation: `["u"]`,
			taints.TaintedForAnnotation:              `{"network":[{"reason":"AgentSilent"}]}`,
			racks.Annotation:                         "rack=a",
			"readiness.k8s.io/bootstrap-completed-u": "{}",
		},
		Spec: corev1.NodeSpec{Taints: append([]corev1.Taint{{Key: "readiness.k8s.io/network", Effect: "NoSchedule"}}, foreignTaints...)},
	}
	for _, name := range []corev1.NodeConditionType{"Ready", "fettle.dev/Healthy", "example.com/Rack", "example.com/Other", "nodewright.nvidia.com/tuning/NotReady"} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: name})
	}
	facts := nodeFacts{agentConditions: []string{"example.com/Rack"}, runtimeRequired: runtimeRequired}

	plan := planNode(node, facts)
	got := []any{plan.node.Spec.Taints, slices.Collect(maps.Keys(plan.node.Annotations)), plan.conditions, len(plan.blocks)}
	want := []any{
		foreignTaints, []string{"readiness.k8s.io/bootstrap-completed-u"},
		[]string{"fettle.dev/Healthy", "example.com/Rack", "nodewright.nvidia.com/tuning/NotReady"}, 1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
	if got, want := plan.blocks[0].Release, "kubectl taint node n nodewright.nvidia.com:NoSchedule-"; got != want {
		t.Errorf("the command is %q, want %q", got, want)
	}

	facts.foreignNodeWrights = true
	if plan := planNode(node, facts); len(plan.conditions) != 2 || len(plan.blocks) != 0 {
		t.Errorf("with the upstream NodeWright operator: removes %v and lists %v, want 2 conditions and no blocks", plan.conditions, plan.blocks)
	}
}

func TestPlanUncordonsOnlyUnchangedOrVerifiedNodes(t *testing.T) {
	type state struct {
		node      *corev1.Node
		work      *fettlev1alpha1.HostWork
		admission *fettlev1alpha1.Admission
		progress  *fettlev1alpha1.WorkProgress
	}
	packageAt := func(stage nodewrightv1alpha1.Stage, is nodewrightv1alpha1.State) func(state) {
		return func(s state) {
			s.progress.Packages = []fettlev1alpha1.PackageProgress{{Stage: stage, State: is}}
		}
	}
	forRack := func(reason racks.Reason) func(state) {
		return func(s state) {
			s.node.Annotations = map[string]string{nodemeta.CordonRecord: "true", racks.CordonAnnotation: string(reason)}
		}
	}
	const released, listed, untouched = "released", "listed", "untouched"
	for name, tc := range map[string]struct {
		change func(state)
		want   string
	}{
		"waiting for the drain":        {func(state) {}, released},
		"an earlier package finished":  {packageAt("config", "complete"), released},
		"passed the health gate":       {func(s state) { s.admission.Drained, s.admission.Outcome = true, fettlev1alpha1.AdmissionSucceeded }, released},
		"drained":                      {func(s state) { s.admission.Drained = true }, listed},
		"a step is running":            {packageAt("apply", "in_progress"), listed},
		"between two stages":           {packageAt("apply", "complete"), listed},
		"failed":                       {func(s state) { s.progress.Status = nodewrightv1alpha1.StatusErroring }, listed},
		"in the health gate":           {func(s state) { s.progress.Status = nodewrightv1alpha1.StatusComplete }, listed},
		"less healthy than before":     {func(s state) { s.node.Status.Conditions[0].Status = corev1.ConditionFalse }, listed},
		"the HostWork was deleted":     {func(s state) { *s.work = fettlev1alpha1.HostWork{} }, listed},
		"the HostWork of an old node":  {func(s state) { s.work.Spec.NodeUID = "old" }, listed},
		"a second NodeWright's cordon": {func(s state) { s.node.Annotations[nodewrightv1alpha1.CordonAnnotation("other")] = "true" }, listed},
		"a Skyhook's cordon":           {func(s state) { s.node.Annotations[nodewrightv1alpha1.LegacyCordonPrefix+"other"] = "true" }, listed},
		"runtimeRequiredCordonAfter":   {func(s state) { s.node.Annotations[nodemeta.RuntimeCordonAnnotation] = "true" }, listed},
		"waiting for its rack":         {forRack(racks.InProgress), released},
		"behind its rack":              {forRack(racks.OtherVersion("tuning")), listed},
		"cordoned by the user":         {func(s state) { s.node.Annotations[nodemeta.CordonRecord] = "others" }, untouched},
	} {
		t.Run(name, func(t *testing.T) {
			node := &corev1.Node{
				Name: "n", UID: "u", Annotations: map[string]string{nodemeta.CordonRecord: "true", nodewrightv1alpha1.CordonAnnotation("tuning"): "true"},
				Spec:   corev1.NodeSpec{Unschedulable: true},
				Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
			}
			admission := &fettlev1alpha1.Admission{Before: []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}}}
			work := fettlev1alpha1.HostWork{
				Spec:   fettlev1alpha1.HostWorkSpec{NodeUID: "u", Work: []fettlev1alpha1.PlannedWork{{NodeWright: "tuning", Admission: admission}}},
				Status: fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{{NodeWright: "tuning", Status: nodewrightv1alpha1.StatusInProgress, NeedsDrain: true}}},
			}
			tc.change(state{node, &work, admission, &work.Status.Work[0]})

			plan := planNode(node, nodeFacts{work: work, runtimeRequired: runtimeRequired})
			if cordoned := plan.node.Spec.Unschedulable; cordoned != (tc.want != released) || cordoned != (len(plan.node.Annotations) > 0) {
				t.Errorf("cordoned: %t, annotations %v; want the node %s", cordoned, plan.node.Annotations, tc.want)
			}
			if isListed := len(plan.blocks) == 1 && plan.blocks[0].Release == "kubectl uncordon n"; isListed != (tc.want == listed) {
				t.Errorf("lists %v; want the node %s", plan.blocks, tc.want)
			}
		})
	}
}

func TestPlanUncordonsAfterMaintenanceOnlyIfTheNodeIsFit(t *testing.T) {
	type maintenance = fettlev1alpha1.Maintenance
	now := new(metav1.Now())
	for name, tc := range map[string]struct {
		change   func(*maintenance)
		released bool
	}{
		"draining for a reboot": {func(*maintenance) {}, true},
		"succeeded":             {func(m *maintenance) { m.Status.Attempts[0].ActionTime, m.Status.EndTime = now, now }, true},
		"rebooting":             {func(m *maintenance) { m.Status.Attempts[0].ActionTime = now }, false},
		"draining for a repair": {func(m *maintenance) { m.Spec.Repair = &fettlev1alpha1.Repair{} }, false},
		"draining for a hold":   {func(m *maintenance) { m.Status.Attempts[0].Action = fettlev1alpha1.StepHold }, false},
		"quarantined":           {func(m *maintenance) { m.Status.Phase, m.Status.EndTime = fettlev1alpha1.MaintenanceQuarantined, now }, false},
		"deleted":               {func(m *maintenance) { *m = maintenance{} }, false},
	} {
		for _, foreign := range []bool{false, true} {
			node := &corev1.Node{
				Name: "n", UID: "u", Annotations: map[string]string{nodemeta.CordonRecord: "true", fettlev1alpha1.MaintenanceAnnotation: "m"},
				Spec: corev1.NodeSpec{Unschedulable: true},
			}
			m := maintenance{Name: "m", Status: fettlev1alpha1.MaintenanceStatus{
				NodeUID: "u", StartTime: now, Admission: &fettlev1alpha1.Admission{}, Attempts: []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepReboot}},
			}}
			tc.change(&m)
			plan := planNode(node, nodeFacts{maintenance: m, foreignNodeWrights: foreign, runtimeRequired: runtimeRequired})
			if got := []bool{!plan.node.Spec.Unschedulable, len(plan.node.Annotations) == 0, len(plan.blocks) == 0}; slices.Contains(got, !tc.released) {
				t.Errorf("%s, foreign NodeWrights %t: cordoned %t, annotations %v, blocks %v", name, foreign, plan.node.Spec.Unschedulable, plan.node.Annotations, plan.blocks)
			}
		}
	}
}

func TestPlanRemovesOnlyOwnSignsOfMaintenance(t *testing.T) {
	node := &corev1.Node{
		Labels: map[string]string{"added": "x", "replaced": "x", "edited": "theirs"},
		Annotations: map[string]string{
			"karpenter.sh/do-not-disrupt":   "true",
			nodemeta.OptOutAnnotationRecord: `{"karpenter.sh/do-not-disrupt":{"set":"true"}}`,
			nodemeta.OptOutRecord:           `{"added":{"set":"x"},"replaced":{"set":"x","was":"old"},"edited":{"set":"x"}}`,
		},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
			{Type: fettlev1alpha1.ConditionQuarantined, Status: "True"},
			{Type: nodemeta.Drained, Status: "True", Reason: fettlev1alpha1.ReasonRequestedByFettle},
			{Type: nodemeta.MaintenanceInProgress, Status: "True", Reason: "AdminRequested"},
		}},
	}
	plan := planNode(node, nodeFacts{foreignNodeWrights: true})
	want := []any{map[string]string{"replaced": "old", "edited": "theirs"}, 0, []string{fettlev1alpha1.ConditionQuarantined, nodemeta.Drained}}
	if diff := cmp.Diff(want, []any{plan.node.Labels, len(plan.node.Annotations), plan.conditions}); diff != "" {
		t.Error(diff)
	}
}

func TestPlanOfNewNodeWithoutCordon(t *testing.T) {
	for key, wantCordon := range map[string]bool{runtimeRequired.Key: false, "readiness.k8s.io/network": true} {
		node := &corev1.Node{
			Name: "n", Annotations: map[string]string{
				taints.RecordAnnotation: `[{"key":"readiness.k8s.io/network","effect":"NoSchedule","rules":["u"]}]`,
				nodemeta.CordonRecord:   "taint:" + key, nodewrightv1alpha1.CordonAnnotation("tuning"): "true",
				nodemeta.FirstServedAnnotation: "never:", "fettle.dev/startup-failure": "{}",
			},
			Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: key, Effect: "NoSchedule"}, {Key: nodemeta.FailedTaintKey, Effect: "NoSchedule"}}},
		}
		plan := planNode(node, nodeFacts{runtimeRequired: runtimeRequired})
		got := []any{plan.node.Spec.Unschedulable, len(plan.node.Annotations) > 0, slices.ContainsFunc(plan.node.Spec.Taints, nodemeta.IsFailedTaint), len(plan.blocks)}
		if diff := cmp.Diff([]any{wantCordon, wantCordon, false, 1}, got); diff != "" {
			t.Errorf("with the taint %s: %s", key, diff)
		}
	}
}
