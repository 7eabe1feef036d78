package scenarios

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestRules(t *testing.T) {
	t.Parallel()
	withController(t, "a node is held while its condition is not met", func(t *testing.T, f *fixture) {
		f.addNode(t, "held", "held")
		f.createRule(t, "held", "held")
		f.waitForTaints(t, "held", "r.example.com/held=pending:NoSchedule")
		f.waitForEvent(t, "held", "TaintAdded", "AddTaint", "rule held")
		f.waitForRuleStatus(t, "held", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})

		f.setCondition(t, "held", network, "True")
		f.waitForTaints(t, "held")
		if record, there := f.node(t, "held").Annotations[taints.RecordAnnotation]; there {
			t.Errorf("the taint record still exists: %s", record)
		}
		f.waitForEvent(t, "held", "TaintRemoved", "RemoveTaint", "rule held")
		f.waitForRuleStatus(t, "held", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})

		f.setCondition(t, "held", network, "Unknown")
		f.waitForTaints(t, "held", "r.example.com/held=pending:NoSchedule")
	})

	withController(t, "a rule reports which nodes it holds and why", func(t *testing.T, f *fixture) {
		f.addNode(t, "listed-1", "listed")
		f.addNode(t, "listed-2", "listed")
		f.setCondition(t, "listed-2", network, "False")
		f.createRule(t, "listed", "listed")
		f.waitForRuleStatus(t, "listed", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 2, Held: 2})
		f.waiter().Observed(t, "evaluations of both nodes", func() (bool, string) {
			status := f.getRule(t, "listed").Status
			if len(status.NodeEvaluations) != 2 || len(status.AppliedNodes) != 2 {
				return false, "too few"
			}
			first, second := status.NodeEvaluations[0], status.NodeEvaluations[1]
			if !first.ConditionResults[0].Missing || second.ConditionResults[0].CurrentStatus != "False" {
				t.Fatalf("unexpected condition results: %+v", status.NodeEvaluations)
			}
			return first.TaintStatus == "Present" && second.TaintStatus == "Present", string(first.TaintStatus + second.TaintStatus)
		})
	})

	withController(t, "the bootstrap marker is set in the write that removes the taint", func(t *testing.T, f *fixture) {
		f.addNode(t, "bootstrap", "bootstrap")
		r := f.createRule(t, "bootstrap", "bootstrap", bootstrapOnly)
		f.waitForTaints(t, "bootstrap", "r.example.com/bootstrap=pending:NoSchedule")
		versions := f.watchNode(t, "bootstrap")
		f.setCondition(t, "bootstrap", network, "True")
		marker := readinessv1alpha1.BootstrapMarkerPrefix + string(r.UID)
		marked := func(n *corev1.Node) bool { _, ok := n.Annotations[marker]; return ok }
		for _, n := range readUntil(t, versions, "the marker", marked) {
			if marked(n) == taintedWith("bootstrap")(n) {
				t.Errorf("a node version must have either the taint or the marker: %s", describeNodes(n))
			}
		}
		if got := f.node(t, "bootstrap").Annotations[marker]; got != `{"rule-name":"bootstrap"}` {
			t.Errorf("unexpected marker %s", got)
		}

		f.setCondition(t, "bootstrap", network, "False")
		byHand := `{"spec":{"taints":[{"key":"r.example.com/bootstrap","effect":"NoSchedule"}]}}`
		f.patch(t, f.node(t, "bootstrap"), byHand)
		f.settle()
		f.waitForTaints(t, "bootstrap", "r.example.com/bootstrap:NoSchedule")

		must.NoError(t, f.Delete(t.Context(), r))
		f.waiter().Observed(t, "the marker is removed with the rule", func() (bool, string) { return !marked(f.node(t, "bootstrap")), marker })
		f.waitForTaints(t, "bootstrap", "r.example.com/bootstrap:NoSchedule")
	})

	withController(t, "an edited taint is replaced in one write", func(t *testing.T, f *fixture) {
		f.addNode(t, "edited", "edited")
		f.createRule(t, "edited", "edited")
		f.waitForTaints(t, "edited", "r.example.com/edited=pending:NoSchedule")
		versions := f.watchNode(t, "edited")
		f.editRule(t, "edited", func(r *rule) {
			r.Spec.Taint.Key, r.Spec.Taint.Effect, r.Spec.AllowEviction = "r.example.com/moved", "NoExecute", true
		})
		seen := readUntil(t, versions, "the new taint", taintedWith("moved"))
		for _, n := range seen[:len(seen)-1] {
			if !taintedWith("r.example.com/edited")(n) {
				t.Errorf("a node version has neither taint: %s", describeNodes(seen...))
			}
		}
		f.waitForTaints(t, "edited", "r.example.com/moved=pending:NoExecute")
		for _, taint := range f.node(t, "edited").Spec.Taints {
			if taint.Key == "r.example.com/moved" && taint.TimeAdded == nil {
				t.Error("the NoExecute taint has no timeAdded")
			}
		}
	})

	withController(t, "a deleted rule releases its nodes", func(t *testing.T, f *fixture) {
		f.addNode(t, "deleted", "deleted")
		r := f.createRule(t, "deleted", "deleted")
		f.waitForTaints(t, "deleted", "r.example.com/deleted=pending:NoSchedule")
		must.NoError(t, f.Delete(t.Context(), r))
		f.waitForTaints(t, "deleted")
	})

	withController(t, "a node is released when its labels stop matching, and held when they match again", func(t *testing.T, f *fixture) {
		n := f.addNode(t, "relabelled", "relabelled")
		f.createRule(t, "relabelled", "relabelled")
		f.waitForTaints(t, "relabelled", "r.example.com/relabelled=pending:NoSchedule")
		f.patch(t, n, `{"metadata":{"labels":{"pool":"elsewhere"}}}`)
		f.waitForTaints(t, "relabelled")
		f.patch(t, n, `{"metadata":{"labels":{"pool":"relabelled"}}}`)
		f.waitForTaints(t, "relabelled", "r.example.com/relabelled=pending:NoSchedule")
	})

	withController(t, "a dry run changes nothing and reports what it would do", func(t *testing.T, f *fixture) {
		f.addNode(t, "dry-1", "dry")
		f.addNode(t, "dry-2", "dry")
		f.addNode(t, "dry-3", "dry", corev1.Taint{Key: "r.example.com/dry", Effect: "NoSchedule"})
		f.setCondition(t, "dry-2", network, "False")
		f.setCondition(t, "dry-3", network, "True")
		f.createRule(t, "dry", "dry", dryRun)
		f.waitForDryRun(t, "dry", readinessv1alpha1.DryRunResults{AffectedNodes: 3, TaintsToAdd: 2, TaintsToRemove: 1, RiskyOperations: 1,
			NodesToTaint: []string{"dry-1", "dry-2"}, NodesToUntaint: []string{"dry-3"},
			MissingConditions: []readinessv1alpha1.MissingCondition{{Type: network, Count: 1, Nodes: []string{"dry-1"}}},
			Summary:           "would taint 2: dry-1, dry-2; would untaint 1: dry-3; example.com/Network is missing on 1: dry-1"})
		f.setCondition(t, "dry-1", network, "True")
		f.waitForDryRun(t, "dry", readinessv1alpha1.DryRunResults{AffectedNodes: 2, TaintsToAdd: 1, TaintsToRemove: 1,
			NodesToTaint: []string{"dry-2"}, NodesToUntaint: []string{"dry-3"},
			Summary: "would taint 1: dry-2; would untaint 1: dry-3"})
		f.waitForRuleStatus(t, "dry", "True", readiness.ReasonDryRun, readinessv1alpha1.NodeCounts{Selected: 3, Ready: 2, Held: 1})
		f.waitForTaints(t, "dry-2")
		f.waitForTaints(t, "dry-3", "r.example.com/dry:NoSchedule")

		f.editRule(t, "dry", func(r *rule) { r.Spec.DryRun = false })
		f.waitForTaints(t, "dry-2", "r.example.com/dry=pending:NoSchedule")
		f.waitForTaints(t, "dry-3")
		f.waiter().Observed(t, "dryRunResults are gone", func() (bool, string) { return f.getRule(t, "dry").Status.DryRunResults == nil, "still there" })

		f.editRule(t, "dry", dryRun)
		f.waitForRuleStatus(t, "dry", "True", readiness.ReasonDryRun, readinessv1alpha1.NodeCounts{Selected: 3, Ready: 2, Held: 1})
		f.setCondition(t, "dry-2", network, "True")
		f.waitForDryRun(t, "dry", readinessv1alpha1.DryRunResults{AffectedNodes: 1, TaintsToRemove: 1, NodesToUntaint: []string{"dry-2"}, Summary: "would untaint 1: dry-2"})
		f.waitForTaints(t, "dry-2", "r.example.com/dry=pending:NoSchedule")
	})

	withController(t, "every entry of a repeated condition type counts", func(t *testing.T, f *fixture) {
		f.addNode(t, "repeated", "repeated")
		patch := `{"status":{"conditions":[{"type":"` + network + `","status":"True"},{"type":"` + network + `","status":"False"}]}}`
		must.NoError(t, f.Status().Patch(t.Context(), f.node(t, "repeated"), client.RawPatch(types.MergePatchType, []byte(patch))))
		f.createRule(t, "repeated", "repeated")
		f.waitForTaints(t, "repeated", "r.example.com/repeated=pending:NoSchedule")
	})

	withController(t, "a stored rule with an invalid taint blocks no other rule", func(t *testing.T, f *fixture) {
		f.createRule(t, "invalid", "a", func(r *rule) { r.Spec.Taint.Value = "not ready" }) // the upstream CRD accepts it
		f.createRule(t, "valid", "a")
		f.addNode(t, "a", "a")
		f.waitForTaints(t, "a", "r.example.com/valid=pending:NoSchedule")
		p := f.objects(t)
		p.awaitState("the reason", p.shows("rule/invalid", readyReason, "InvalidTaint"))
	})
}

func TestForeignTaintSurvivesAConcurrentWrite(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		const foreign = "foreign.example.com/a"
		n := f.addNode(t, "contested", "contested")
		f.createRule(t, "contested", "contested")
		var overtakes atomic.Int32 // how many of the controller's next patches another writer gets ahead of
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource != "nodes" || r.Verb != "patch" || overtakes.Load() == 0 {
				return nil
			}
			current := f.node(t, n.Name)
			others := slices.DeleteFunc(current.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == foreign })
			current.Spec.Taints = slices.Concat(others, []corev1.Taint{{Key: foreign, Value: "rv" + current.ResourceVersion, Effect: "NoSchedule"}})
			if overtakes.Add(-1) == 0 {
				current.Spec.Taints[len(others)].Value = "last"
			}
			return f.Update(t.Context(), current)
		}})
		overtakes.Store(3)
		f.startController(t)
		f.waitForTaints(t, n.Name, foreign+"=last:NoSchedule", "r.example.com/contested=pending:NoSchedule")
		overtakes.Store(3)
		f.setCondition(t, n.Name, network, "True")
		f.waitForTaints(t, n.Name, foreign+"=last:NoSchedule")
		rejected := func(r memapi.Request) bool { return r.Code == http.StatusUnprocessableEntity }
		if got := f.writesSince(0).Where(rejected); len(got) != 6 {
			t.Errorf("%d writes were rejected, want all 6 that were overtaken", len(got))
		}
	})
}

// Sixty rules with eight maximum-length taint keys each exceed the size limit of node annotations. Rules that do not fit report the
// failure and do not block other rules.
func TestTaintRecordOverflow(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, func(t *testing.T, f *fixture) {
		const many = 60
		name := func(i int) string { return fmt.Sprintf("full-%02d", i) }
		for i := range many {
			f.createRule(t, name(i), "full", func(r *rule) {
				for k := range 8 {
					prefix := fmt.Sprintf("r%02d.t%d.", i, k)
					key := prefix + strings.Repeat(strings.Repeat("x", 59)+".", 4) + "y/" + strings.Repeat("n", 63)
					if k == 0 {
						r.Spec.Taint.Key = key
					} else {
						r.Spec.Taints = append(r.Spec.Taints, readinessv1alpha1.TaintSpec{Key: key, Effect: "PreferNoSchedule"})
					}
				}
				if i == 0 {
					r.Spec.Conditions[0].Type = "example.com/First"
				}
			})
		}
		f.addNode(t, "full", "full")
		f.startController(t)
		f.waiter().Observed(t, "the first rule holds the node", func() (bool, string) {
			r, n := f.getRule(t, name(0)), f.node(t, "full")
			return taints.ReadRecord(n).HasOwner(r.UID), ""
		})
		failing := name(many - 1)
		f.waitForRuleStatus(t, failing, "False", readiness.ReasonWritesFailing, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1, Failed: 1})
		failed := f.getRule(t, failing).Status.FailedNodes
		if len(failed) != 1 || failed[0].NodeName != "full" || failed[0].Reason != "RecordFull" || !strings.Contains(failed[0].Message, taints.RecordAnnotation) {
			t.Errorf("got failed nodes %+v, want node full with reason RecordFull", failed)
		}
		f.setCondition(t, "full", "example.com/First", "True")
		f.waiter().Observed(t, "a rule that is met still releases the node", func() (bool, string) {
			r, n := f.getRule(t, name(0)), f.node(t, "full")
			return !taints.ReadRecord(n).HasOwner(r.UID), ""
		})
		for i := 1; i < many-1; i += 2 {
			must.NoError(t, f.Delete(t.Context(), &rule{Name: name(i)}))
		}
		f.waitForRuleStatus(t, failing, "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})
		if size := len(f.node(t, "full").Annotations[taints.RecordAnnotation]); size > taints.MaxRecord {
			t.Errorf("the record has %d bytes, want at most MaxRecord", size)
		}
	})
}
