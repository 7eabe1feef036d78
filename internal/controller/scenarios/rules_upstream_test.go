package scenarios

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/must"
)

// TestUpstreamRules checks what users of the upstream node readiness controller rely on: its manifests, the resulting taints, its
// events and its annotations. docs/migrate/node-readiness-controller.md lists the differences.
func TestUpstreamRules(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		rules, err := os.ReadFile("../testdata/upstream/rules.yaml")
		must.NoError(t, err)
		f.objects(t).apply("%s", rules)
		f.startController(t)
		node := func(t *testing.T, name, group string, taints ...corev1.Taint) *corev1.Node {
			t.Helper()
			n := &corev1.Node{
				Name: name, Labels: map[string]string{"upstream": group},
				Spec: corev1.NodeSpec{Taints: taints},
			}
			must.NoError(t, f.Create(t.Context(), n))
			return n
		}
		const calico, network = "projectcalico.org/CalicoReady", "readiness.k8s.io/projectcalico.org=pending:NoSchedule"

		step(t, "a continuous rule adds and removes its taint and emits events", func() {
			node(t, "continuous", "network")
			f.waitForTaints(t, "continuous", network)
			f.waitForEvent(t, "continuous", "TaintAdded", "AddTaint", "readiness.k8s.io/projectcalico.org:NoSchedule")
			f.setCondition(t, "continuous", calico, "True")
			f.waitForTaints(t, "continuous")
			f.waitForEvent(t, "continuous", "TaintRemoved", "RemoveTaint", "readiness.k8s.io/projectcalico.org:NoSchedule")
			f.setCondition(t, "continuous", calico, "False")
			f.waitForTaints(t, "continuous", network)
		})

		step(t, "manual taint changes are reverted", func() {
			n := node(t, "by-hand", "network")
			f.waitForTaints(t, "by-hand", network)
			versions := f.watchNode(t, "by-hand")
			f.patch(t, n, `{"spec":{"taints":null}}`)
			readUntil(t, versions, "the taint is gone", func(n *corev1.Node) bool { return taintsOf(n) == "" })
			f.waitForTaints(t, "by-hand", network)
			f.setCondition(t, "by-hand", calico, "True")
			f.waitForTaints(t, "by-hand")
			versions = f.watchNode(t, "by-hand")
			f.patch(t, n, `{"spec":{"taints":[{"key":"readiness.k8s.io/projectcalico.org","value":"pending","effect":"NoSchedule"}]}}`)
			readUntil(t, versions, "the taint is present", func(n *corev1.Node) bool { return taintsOf(n) == network })
			f.waitForTaints(t, "by-hand")
		})

		step(t, "a taint that the kubelet registered with is adopted, reported once and removed", func() {
			node(t, "registered", "network", corev1.Taint{Key: "readiness.k8s.io/projectcalico.org", Value: "pending", Effect: "NoSchedule"})
			f.waitForEvent(t, "registered", "TaintAdopted", "AdoptTaint", "readiness.k8s.io/projectcalico.org:NoSchedule")
			f.setCondition(t, "registered", calico, "False")
			f.setCondition(t, "registered", calico, "Unknown")
			f.settle()
			if got := f.eventsAbout(t, f.node(t, "registered"), "TaintAdopted"); len(got) != 1 || got[0].Type != corev1.EventTypeNormal {
				t.Errorf("got %d events, want one of type Normal", len(got))
			}
			f.setCondition(t, "registered", calico, "True")
			f.waitForTaints(t, "registered")
		})

		step(t, "a bootstrap is marked in the annotation with the rule's UID and name", func() {
			const taint = "readiness.k8s.io/bootstrap=pending:NoSchedule"
			n := node(t, "bootstrap", "bootstrap")
			f.setCondition(t, "bootstrap", "example.com/ImagesReady", "True")
			f.waitForTaints(t, "bootstrap", taint)
			f.setCondition(t, "bootstrap", "example.com/DriverReady", "True")
			f.waitForTaints(t, "bootstrap")
			marker := f.node(t, "bootstrap").Annotations["readiness.k8s.io/bootstrap-completed-"+string(f.getRule(t, "upstream-bootstrap").UID)]
			var value map[string]string
			if err := json.Unmarshal([]byte(marker), &value); err != nil || value["rule-name"] != "upstream-bootstrap" {
				t.Errorf("marker %q: %v", marker, err)
			}
			f.setCondition(t, "bootstrap", "example.com/DriverReady", "False")
			f.settle()
			f.waitForTaints(t, "bootstrap")

			must.NoError(t, f.Delete(t.Context(), n))
			node(t, "bootstrap", "bootstrap") // a recreated node has not passed any rule
			f.waitForTaints(t, "bootstrap", taint)
		})

		step(t, "a node that is already ready is marked and never tainted", func() {
			n := node(t, "grandfather", "elsewhere")
			f.setCondition(t, "grandfather", "example.com/ImagesReady", "True")
			f.setCondition(t, "grandfather", "example.com/DriverReady", "True")
			versions := f.watchNode(t, "grandfather")
			f.patch(t, n, `{"metadata":{"labels":{"upstream":"bootstrap"}}}`)
			marker := "readiness.k8s.io/bootstrap-completed-" + string(f.getRule(t, "upstream-bootstrap").UID)
			for _, n := range readUntil(t, versions, "the marker", func(n *corev1.Node) bool { return n.Annotations[marker] != "" }) {
				if got := taintsOf(n); got != "" {
					t.Errorf("unexpected taints %s", got)
				}
			}
		})

		step(t, "a legacy marker with the rule's name is still accepted", func() {
			n := &corev1.Node{Name: "legacy", Labels: map[string]string{"upstream": "bootstrap"},
				Annotations: map[string]string{"readiness.k8s.io/bootstrap-completed-upstream-bootstrap": "true"}}
			must.NoError(t, f.Create(t.Context(), n))
			marker := "readiness.k8s.io/bootstrap-completed-" + string(f.getRule(t, "upstream-bootstrap").UID)
			f.waiter().Observed(t, "the marker moves to the rule's UID", func() (bool, string) {
				annotations := f.node(t, "legacy").Annotations
				return annotations[marker] == `{"rule-name":"upstream-bootstrap"}` && annotations["readiness.k8s.io/bootstrap-completed-upstream-bootstrap"] == "", "not yet"
			})
			f.settle()
			f.waitForTaints(t, "legacy")
			if got := f.eventsAbout(t, f.node(t, "legacy"), "BootstrapCompleted"); len(got) > 0 {
				t.Errorf("an earlier bootstrap was reported as new: %s", got[0].Note)
			}
		})

		step(t, "an absent condition counts as its default, or else as Unknown", func() {
			node(t, "problem", "problem")
			f.waiter().Observed(t, "the rule has evaluated the node", func() (bool, string) {
				counts := f.getRule(t, "upstream-problem").Status.Nodes
				return counts != nil && *counts == readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1}, "not yet"
			})
			f.setCondition(t, "problem", "MaintenanceRequired", "True")
			f.waitForTaints(t, "problem", "readiness.k8s.io/maintenance:NoSchedule")
			f.setCondition(t, "problem", "MaintenanceRequired", "False")
			f.waitForTaints(t, "problem")

			node(t, "absent", "absent") // Quarantined is Unknown, which satisfies anyOf
			f.waitForRuleStatus(t, "upstream-absent", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
			f.setCondition(t, "absent", "example.com/Quarantined", "True")
			f.waitForTaints(t, "absent", "readiness.k8s.io/falco.org:PreferNoSchedule")
			f.setCondition(t, "absent", "falco.org/FalcoNotReady", "False")
			f.waitForTaints(t, "absent")
		})

		step(t, "a dry run reports counts and changes nothing", func() {
			node(t, "dry-run", "dry-run")
			f.waiter().Observed(t, "the results", func() (bool, string) {
				results := f.getRule(t, "upstream-dry-run").Status.DryRunResults
				return results != nil && results.AffectedNodes == 1 && results.TaintsToAdd == 1 && results.TaintsToRemove == 0 &&
					results.RiskyOperations == 1 && results.Summary != "", "not yet"
			})
			f.waitForTaints(t, "dry-run")
		})

		step(t, "status has upstream's fields", func() {
			f.waiter().Observed(t, "status of the network rule", func() (bool, string) {
				r := f.getRule(t, "upstream-network")
				held := ""
				for _, e := range r.Status.NodeEvaluations {
					if e.NodeName == "continuous" && e.TaintStatus == "Present" && !e.LastEvaluationTime.IsZero() && len(e.ConditionResults) == 1 {
						held = string(e.ConditionResults[0].CurrentStatus + " for " + e.ConditionResults[0].RequiredStatus)
					}
				}
				applied := strings.Join(r.Status.AppliedNodes, " ")
				return held == "False for True" && applied == "by-hand continuous registered" && r.Status.ObservedGeneration == r.Generation, held + ", " + applied
			})
		})

		step(t, "a rule with upstream's finalizer releases its nodes and is deleted", func() {
			node(t, "finalized", "finalized")
			f.waitForTaints(t, "finalized", "readiness.k8s.io/storage:NoSchedule")
			r := f.getRule(t, "upstream-finalized")
			must.NoError(t, f.Delete(t.Context(), r))
			f.waitForTaints(t, "finalized")
			f.waiter().Observed(t, "the rule is gone", func() (bool, string) {
				return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKeyFromObject(r), &rule{})), "still there"
			})
		})
	})
}
