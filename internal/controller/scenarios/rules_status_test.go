package scenarios

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/controller/readiness/rulecheck"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestRuleStatus(t *testing.T) {
	t.Parallel()
	withController(t, "a rule is Ready once its taints are set, and has no counts while it is suspended", func(t *testing.T, f *fixture) {
		const taint = "r.example.com/awaited=pending:NoSchedule"
		p := f.objects(t)
		f.addNode(t, "awaited", "awaited")
		f.createRule(t, "awaited", "awaited")
		p.awaitState("the rule to be Ready", p.shows("rule/awaited", readyReason, readiness.ReasonEnforced))
		if got := taintsOf(f.node(t, "awaited")); got != taint {
			t.Errorf("the rule is Ready while the node has the taints %q", got)
		}
		f.editRule(t, "awaited", suspend(true))
		p.awaitState("the suspension", p.shows("rule/awaited", readyReason, "Suspended"), p.shows("rule/awaited", "{.status.nodes}", ""))
		f.waitForTaints(t, "awaited", taint)
	})

	withController(t, "rules report a taint conflict until it is resolved", func(t *testing.T, f *fixture) {
		f.addNode(t, "shared", "shared")
		f.setCondition(t, "shared", network, "True")
		for _, name := range []string{"shared-b", "shared-a"} {
			f.createRule(t, name, "shared", func(r *rule) {
				r.Spec.Taint.Key, r.Spec.Taint.Value = "r.example.com/shared", name
				r.Spec.Conditions[0].Type = "example.com/" + name
			})
		}
		f.waitForRuleCondition(t, "shared-a", readiness.ConditionConflict, "it gets the value of rule shared-a")
		f.waitForRuleCondition(t, "shared-b", readiness.ConditionConflict, "with rule shared-a")
		f.waitForEvent(t, "shared-b", "TaintShared", "EvaluateRule", "shared-a")
		f.waitForTaints(t, "shared", "r.example.com/shared=shared-a:NoSchedule")
		f.editRule(t, "shared-b", func(r *rule) { r.Spec.Taint.Key = "r.example.com/own" })
		f.waitForNoRuleCondition(t, "shared-a", readiness.ConditionConflict)
		f.waitForNoRuleCondition(t, "shared-b", readiness.ConditionConflict)
	})

	withController(t, "eviction is withheld until allowEviction is set", func(t *testing.T, f *fixture) {
		f.addNode(t, "evict", "evict")
		f.createRule(t, "evict", "evict", func(r *rule) { r.Spec.Taint.Effect = "NoExecute" })
		f.waitForTaints(t, "evict", "r.example.com/evict=pending:NoSchedule")
		f.waitForRuleCondition(t, "evict", readiness.ConditionEvictionUnacknowledged, "r.example.com/evict, because NoExecute evicts pods")
		f.waitForEvent(t, "evict", "EvictionWithheld", "EvaluateRule", "r.example.com/evict")
		f.editRule(t, "evict", func(r *rule) { r.Spec.AllowEviction = true })
		f.waitForTaints(t, "evict", "r.example.com/evict=pending:NoExecute")
		f.waitForNoRuleCondition(t, "evict", readiness.ConditionEvictionUnacknowledged)
	})

	withController(t, "a rule at its limit lists the spared nodes", func(t *testing.T, f *fixture) {
		one := intstr.FromInt32(1)
		f.createRule(t, "bound", "bound", func(r *rule) { r.Spec.MaxTainted = &one })
		for i := range 3 {
			f.addNode(t, fmt.Sprintf("bound-%d", i), "bound")
			f.setCondition(t, fmt.Sprintf("bound-%d", i), network, "True")
		}
		f.waitForRuleStatus(t, "bound", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 3, Ready: 3})
		for i := range 3 {
			f.setCondition(t, fmt.Sprintf("bound-%d", i), network, "False")
		}
		f.waitForRuleStatus(t, "bound", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 3, Held: 1, Spared: 2})
		f.waitForRuleCondition(t, "bound", readiness.ConditionAtBound, "not ready but left untainted: 2 nodes (bound-")
		f.waitForEvent(t, "bound", "MaxTaintedReached", "EvaluateRule", "maxTainted is 1")
		f.setCondition(t, "bound-0", network, "True")
		f.setCondition(t, "bound-1", network, "True")
		f.waitForNoRuleCondition(t, "bound", readiness.ConditionAtBound)
	})

	withController(t, "a condition type is listed as unseen until a node has it", func(t *testing.T, f *fixture) {
		f.addNode(t, "unseen", "unseen")
		f.addNode(t, "elsewhere", "elsewhere")
		f.setCondition(t, "elsewhere", network, "True")
		f.createRule(t, "unseen", "unseen", func(r *rule) {
			r.Spec.Conditions = append(r.Spec.Conditions, readinessv1alpha1.ConditionRequirement{Type: "example.com/NetworkRdy", RequiredStatus: "True"})
		})
		unseen := func() string { return strings.Join(f.getRule(t, "unseen").Status.UnseenConditionTypes, " ") }
		f.waiter().Observed(t, "the misspelled type is listed", func() (bool, string) { return unseen() == "example.com/NetworkRdy", unseen() })
		f.waitForEvent(t, "unseen", "ConditionTypeUnseen", "EvaluateRule", "example.com/NetworkRdy")
		f.setCondition(t, "elsewhere", "example.com/NetworkRdy", "False")
		f.waiter().Observed(t, "the type is no longer listed", func() (bool, string) { return unseen() == "", unseen() })
	})

	withController(t, "a rule's taint changes are summarized in few events", func(t *testing.T, f *fixture) {
		const many = 60
		f.createRule(t, "summed", "summed")
		for i := range many {
			f.addNode(t, fmt.Sprintf("summed-%02d", i), "summed")
		}
		f.waitForRuleStatus(t, "summed", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: many, Held: many})
		f.waiter().Observed(t, "the events cover all nodes", func() (bool, string) {
			nodes, events := 0, f.eventsAbout(t, f.getRule(t, "summed"), "TaintAdded")
			for _, e := range events {
				var n int
				if _, err := fmt.Sscanf(e.Note, "added taint r.example.com/summed:NoSchedule to %d node", &n); err != nil {
					t.Fatalf("%q: %v", e.Note, err)
				}
				nodes += n
			}
			if nodes == many && len(events) > many/4 {
				t.Errorf("too many events: %d for %d nodes", len(events), nodes)
			}
			return nodes == many, fmt.Sprintf("%d nodes in %d events", nodes, len(events))
		})
		if got := f.eventsAbout(t, f.node(t, "summed-00"), "TaintAdded"); len(got) != 1 {
			t.Errorf("got %d events on the node, want 1", len(got))
		}
	})
}

func TestRestartRewritesNothing(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		elected := func(o *controller.Options) { o.LeaderElect = true }
		first := f.startController(t, elected)
		f.startAgents(t, "a", 2)
		f.setCondition(t, "a-00", network, "True")
		f.createRule(t, "plain", "a")
		f.createRule(t, "once", "a", bootstrapOnly)
		f.createRule(t, "dry", "a", dryRun)
		f.createRule(t, "suspended", "a", suspend(true))
		f.createRule(t, "limited", "a", maxTainted("0"))
		f.createRule(t, "withheld", "a", func(r *rule) { r.Spec.Taint.Effect = "NoExecute" })
		f.createRule(t, "sharing", "a", func(r *rule) {
			r.Spec.Taint = readinessv1alpha1.TaintSpec{Key: "r.example.com/plain", Effect: "NoSchedule"}
		})
		f.createRule(t, "unseen", "a", func(r *rule) { r.Spec.Conditions[0].Type = "example.com/Unseen" })
		f.settle()
		first.Stop()
		if holder := f.leader(t); holder != "" {
			t.Errorf("the leader Lease is still held by %s", holder)
		}
		mark := f.mark()
		f.startController(t, elected)
		f.settle()
		if f.leader(t) == "" {
			t.Fatal("the next controller does not lead")
		}
		if writes := f.writesSince(mark).Where(func(r memapi.Request) bool { return r.Name != controller.LeaderLease }); len(writes) > 0 {
			t.Errorf("unexpected writes:\n%s", writes)
		}
	})
}

func TestRuleWarnsWhileAReporterDoesNotTolerateItsTaint(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		stop := f.startController(t).Stop
		p := f.objects(t)
		waitForWarning := func(rule string) {
			t.Helper()
			const reason = `{.status.conditions[?(@.type=="` + readiness.ConditionReporterRepelled + `")].reason}`
			p.awaitState("the warning of rule "+rule, p.shows("rule/"+rule, reason, readiness.ReasonTaintNotTolerated))
		}
		labels := map[string]string{"app": "npd"}
		ds := &appsv1.DaemonSet{
			Name: "npd", Namespace: "kube-system",
			Spec: appsv1.DaemonSetSpec{
				Selector: &metav1.LabelSelector{MatchLabels: labels},
				Template: corev1.PodTemplateSpec{
					ObjectMeta: metav1.ObjectMeta{Labels: labels},
					Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "npd", Image: "registry.k8s.io/node-problem-detector/node-problem-detector:v0.8.20"}}},
				},
			},
		}
		must.NoError(t, f.Create(t.Context(), ds))
		f.createRule(t, "kernel", "kernel", func(r *rule) { r.Spec.Conditions[0].Type = "KernelDeadlock" })
		waitForWarning("kernel")

		patch := func(text string) {
			must.NoError(t, f.Patch(t.Context(), ds.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(text))))
		}
		patch(`{"spec":{"template":{"spec":{"tolerations":[{"key":"r.example.com/kernel","operator":"Exists"}]}}}}`)
		f.waitForNoRuleCondition(t, "kernel", readiness.ConditionReporterRepelled)

		patch(`{"metadata":{"annotations":{"` + rulecheck.ReportsAnnotation + `":"example.com/Network"}}}`)
		f.createRule(t, "declared", "kernel")
		waitForWarning("declared")

		// A controller that has just started has not read the DaemonSets yet, and must keep the warning.
		warned := func() metav1.Condition {
			c := apimeta.FindStatusCondition(f.getRule(t, "declared").Status.Conditions, readiness.ConditionReporterRepelled)
			if c == nil {
				t.Fatal("the warning is gone")
			}
			return *c
		}
		f.settle()
		before, eventCount := warned(), len(f.eventsAbout(t, f.getRule(t, "declared"), readiness.ReasonTaintNotTolerated))
		stop()
		f.startController(t)
		f.addNode(t, "late", "kernel")
		f.waitForRuleStatus(t, "declared", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1}) // proves that the controller is running
		f.settle()
		if after := warned(); !after.LastTransitionTime.Equal(&before.LastTransitionTime) {
			t.Errorf("the warning was removed and set again: before %+v, after %+v", before, after)
		}
		if again := f.eventsAbout(t, f.getRule(t, "declared"), readiness.ReasonTaintNotTolerated); eventCount != 1 || len(again) != 1 || again[0].Series != nil {
			t.Errorf("got %d events before the restart and %+v after it, want one without a series", eventCount, again)
		}

		must.NoError(t, f.Delete(t.Context(), ds))
		f.waitForNoRuleCondition(t, "declared", readiness.ConditionReporterRepelled)
	})
}
