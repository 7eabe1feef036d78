package controller

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/controller/readiness/conflict"
	"github.com/fettle-dev/fettle/internal/controller/readiness/rulecheck"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

type rule = readinessv1alpha1.NodeReadinessRule

const network = "example.com/Network"

func dryRun(r *rule) { r.Spec.DryRun = true }
func taintedWith(key string) func(*corev1.Node) bool {
	return func(n *corev1.Node) bool { return strings.Contains(taintsOf(n), key) }
}

func maxTainted(limit string) func(*rule) {
	return func(r *rule) { r.Spec.MaxTainted = new(intstr.Parse(limit)) }
}

// TestRules runs one controller with the RBAC permissions of its ServiceAccount.
func TestRules(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	w.runController(t, testOptions(t))

	t.Run("the documented rules are valid", func(t *testing.T) {
		_, examples := readPage(t, "guides/readiness-rules.md")
		path := filepath.Join(t.TempDir(), "rules.yaml")
		if err := os.WriteFile(path, []byte(strings.Join(examples, "---\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		w.kubectl(t, "apply", "--dry-run=server", "--filename="+path, "--filename=../../deploy/examples")
	})

	t.Run("upstream's manifests, short name, field selectors and finalizer work", func(t *testing.T) {
		w.kubectl(t, "apply", "--filename=testdata/upstream/rules.yaml")
		w.kubectl(t, "apply", "--server-side", "--force-conflicts", "--filename=testdata/upstream/rules.yaml")
		got := w.kubectl(t, "get", "nrr", "--field-selector=spec.enforcementMode=bootstrap-only,spec.taint.key=readiness.k8s.io/bootstrap,spec.dryRun=false", "--output=name")
		if strings.TrimSpace(got) != "nodereadinessrule.readiness.node.x-k8s.io/upstream-bootstrap" {
			t.Errorf("got %q, want only upstream-bootstrap", got)
		}
		w.kubectl(t, "delete", "--timeout=4m", "--filename=testdata/upstream/rules.yaml")
	})

	t.Run("kubectl shows what a rule does", func(t *testing.T) {
		for i := range 3 {
			w.addNode(t, fmt.Sprintf("shown-%d", i), "shown")
		}
		w.setNodeCondition(t, "shown-1", network, "True")
		w.createRule(t, "shown", "shown", dryRun, func(r *rule) { r.Spec.Taint.Effect = corev1.TaintEffectNoExecute })
		w.waitForKubectl(t, "get nrr shown", "NoSchedule 3 1 0 DryRun")
		w.editRule(t, "shown", func(r *rule) { r.Spec.DryRun = false })
		w.waitForRuleStatus(t, "shown", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 3, Ready: 1, Held: 2})
		lines := strings.Split(w.kubectl(t, "get", "nrr", "shown"), "\n")
		if got := strings.Join(strings.Fields(lines[0]), " "); got != "NAME MODE TAINT EFFECT SELECTED READY TAINTED STATE AGE" {
			t.Errorf("unexpected columns: %s", got)
		}
		if got := strings.Join(strings.Fields(lines[1])[:8], " "); got != "shown continuous r.example.com/shown NoSchedule 3 1 2 Enforced" {
			t.Errorf("unexpected values: %s", got)
		}
		w.kubectl(t, "wait", "--for=condition=Ready", "--timeout=4m", "nodereadinessrule/shown")
		w.waitForKubectl(t, "describe nrr shown", "TaintAdded", "Enforced")
	})

	t.Run("a node whose taints cannot be written is listed", func(t *testing.T) { testFailingWrites(t, w) })
	t.Run("warnings follow DaemonSets and autoscalers", func(t *testing.T) { testWarnings(t, w) })
	t.Run("maxTainted applies to nodes from before the last edit", func(t *testing.T) { testMaxTaintedAfterEdit(t, w) })
	t.Run("upstream is detected without its leader Lease", func(t *testing.T) { testDetectsUpstream(t, w) }) // last, because it freezes all rules
}

// testFailingWrites uses an admission policy that rejects the taint on one node.
func testFailingWrites(t *testing.T, w *fixture) {
	policy, err := w.Kubectl(t.Context(), "apply", "--filename=testdata/refuse-taint.yaml", "--output=name")
	if err != nil {
		t.Fatal(err)
	}
	rejected := w.addNode(t, "refused", "refused")
	await.Observed(t, "the policy is active", func() (bool, string) {
		err := w.Patch(t.Context(), rejected.DeepCopy(), client.RawPatch("application/merge-patch+json",
			[]byte(`{"spec":{"taints":[{"key":"r.example.com/refused","effect":"NoSchedule"}]}}`)), client.DryRunAll)
		return err != nil, "accepted"
	})
	w.addNode(t, "taken", "refused")
	w.createRule(t, "refused", "refused")
	w.waitForTaints(t, "taken", "r.example.com/refused=pending:NoSchedule")
	added := func(node string) string { return "added taint r.example.com/refused:NoSchedule to 1 node: " + node }
	w.waitForEvent(t, "refused", "TaintAdded", "AddTaint", added("taken")) // otherwise one event may cover both nodes
	w.waitForRuleStatus(t, "refused", "False", readiness.ReasonWritesFailing, readinessv1alpha1.NodeCounts{Selected: 2, Held: 2, Failed: 1})
	failed := w.getRule(t, "refused").Status.FailedNodes
	if len(failed) != 1 || failed[0].NodeName != "refused" || !strings.Contains(failed[0].Message, "this node takes no such taint") {
		t.Errorf("got failed nodes %+v, want one with the policy's message", failed)
	}
	if _, err := w.Kubectl(t.Context(), append([]string{"delete"}, strings.Fields(policy)...)...); err != nil {
		t.Fatal(err)
	}
	w.waitForTaints(t, "refused", "r.example.com/refused=pending:NoSchedule")
	w.waitForRuleStatus(t, "refused", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 2, Held: 2})
	w.waitForEvent(t, "refused", "WriteFailed", "WriteNode", "this node takes no such taint")
	w.waitForEvent(t, "refused", "WritesFailing", "EvaluateRule", "1 node (refused)")
	w.waitForEvent(t, "refused", "TaintAdded", "AddTaint", added("refused")) // emitted last
}

func testWarnings(t *testing.T, w *fixture) {
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/daemonset/30-daemonset.yaml"); err != nil {
		t.Fatal(err)
	}
	waitForWarning := func(t *testing.T, rule, conditionType, reason string) {
		t.Helper()
		await.That(t, "rule "+rule+" has reason "+reason, func() bool {
			c := apimeta.FindStatusCondition(w.getRule(t, rule).Status.Conditions, conditionType)
			return c != nil && c.Status == metav1.ConditionTrue && c.Reason == reason
		})
	}
	waitForNoWarning := func(t *testing.T, rule, conditionType string) {
		t.Helper()
		await.That(t, "rule "+rule+" has no condition "+conditionType, func() bool {
			r := w.getRule(t, rule)
			return r.Status.ObservedGeneration == r.Generation && apimeta.FindStatusCondition(r.Status.Conditions, conditionType) == nil
		})
	}

	w.applyManifest(t, strings.Replace(pluginDaemonSet, "      tolerations: [{operator: Exists}]\n", "", 1))
	w.kubectl(t, "annotate", "daemonset", "plugin", "--namespace=default", rulecheck.ReportsAnnotation+"=example.com/Plugin")
	w.createRule(t, "repels", "repels", func(r *rule) { r.Spec.Conditions[0].Type = "example.com/Plugin" })
	waitForWarning(t, "repels", readiness.ConditionReporterRepelled, readiness.ReasonTaintNotTolerated)

	// The shipped agent tolerates every rule that depends on it.
	w.createRule(t, "agent", "agent", func(r *rule) { r.Spec.Conditions[0].Type = "fettle.dev/NetworkReady" })
	waitForNoWarning(t, "agent", readiness.ConditionReporterRepelled)

	waitForNoWarning(t, "agent", readiness.ConditionAutoscalerUnaware)
	w.applyManifest(t, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nodepools.karpenter.sh}
spec:
  group: karpenter.sh
  names: {kind: NodePool, plural: nodepools}
  scope: Cluster
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`)
	waitForWarning(t, "agent", readiness.ConditionAutoscalerUnaware, readiness.ReasonUnknownToAutoscalers)
	must.NoError(t, w.DeleteCRDs(t.Context(), "crd/nodepools.karpenter.sh"))
	waitForNoWarning(t, "agent", readiness.ConditionAutoscalerUnaware)
	w.kubectl(t, "create", "configmap", "cluster-autoscaler-status", "--namespace=kube-system")
	waitForWarning(t, "agent", readiness.ConditionAutoscalerUnaware, readiness.ReasonUnknownToClusterAutoscaler)
	w.waitForRuleCondition(t, "agent", readiness.ConditionAutoscalerUnaware, "--status-taint")
	w.createRule(t, "startup", "startup", func(r *rule) { r.Spec.Taint.Key = "startup-taint.cluster-autoscaler.kubernetes.io/x" })
	waitForNoWarning(t, "startup", readiness.ConditionAutoscalerUnaware)
}

// testMaxTaintedAfterEdit depends on the timestamps of managed fields.
func testMaxTaintedAfterEdit(t *testing.T, w *fixture) {
	held := "r.example.com/tried=pending:NoSchedule"
	heldNodes := func(of int) (held int) {
		t.Helper()
		for i := range of {
			if taintedWith("r.example.com/tried")(w.getNode(t, fmt.Sprintf("tried-%d", i))) {
				held++
			}
		}
		return held
	}
	is := func(counts readinessv1alpha1.NodeCounts) {
		t.Helper()
		w.waitForRuleStatus(t, "tried", "True", readiness.ReasonEnforced, counts)
		w.waitForIdle(t)
		if got := heldNodes(int(counts.Selected)); got != int(counts.Held) {
			t.Errorf("%d nodes are held, want %d", got, counts.Held)
		}
	}
	w.addNode(t, "tried-0", "tried")
	w.createRule(t, "tried", "tried", maxTainted("1"), func(r *rule) { r.Spec.DryRun = true })
	w.waitForIdle(t)
	for i := 1; i < 4; i++ {
		w.addNode(t, fmt.Sprintf("tried-%d", i), "tried")
	}
	w.editRule(t, "tried", func(r *rule) { r.Spec.DryRun = false })
	is(readinessv1alpha1.NodeCounts{Selected: 4, Held: 1, Spared: 3})

	w.editRule(t, "tried", func(r *rule) { r.Spec.MaxTainted, r.Spec.Conditions[0].RequiredStatus = nil, "Unknown" })
	is(readinessv1alpha1.NodeCounts{Selected: 4, Ready: 4})
	w.editRule(t, "tried", func(r *rule) { r.Spec.Conditions[0].RequiredStatus = "True"; maxTainted("50%")(r) })
	is(readinessv1alpha1.NodeCounts{Selected: 4, Held: 2, Spared: 2})
	w.addNode(t, "tried-4", "tried") // created in a later second than the edit
	w.waitForTaints(t, "tried-4", held)
}

// testDetectsUpstream depends on the managers of fields.
func testDetectsUpstream(t *testing.T, w *fixture) {
	w.addNode(t, "shared", "shared")
	r := w.createRule(t, "shared", "shared")
	w.waitForRuleStatus(t, "shared", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})
	await.Observed(t, "the rule reports the conflicting controller", func() (bool, string) {
		patch := fmt.Sprintf(`{"status":{"failedNodes":[{"nodeName":"shared","reason":"Test","lastEvaluationTime":%q}]}}`, time.Now().UTC().Format(time.RFC3339))
		if err := w.Status().Patch(t.Context(), r.DeepCopy(), client.RawPatch("application/merge-patch+json", []byte(patch)), client.FieldOwner(conflict.UpstreamFieldManager)); err != nil {
			t.Fatal(err)
		}
		ready := apimeta.FindStatusCondition(w.getRule(t, "shared").Status.Conditions, readiness.ConditionReady)
		return ready != nil && ready.Reason == readiness.ReasonForeignController && strings.Contains(ready.Message, "writes the status of rules"), fmt.Sprint(ready)
	})
	w.setNodeCondition(t, "shared", network, "True")
	w.waitForIdle(t)
	w.waitForTaints(t, "shared", "r.example.com/shared=pending:NoSchedule")
}

// waitForRuleStatus waits for a rule's Ready condition and node counts.
func (f *fixture) waitForRuleStatus(t *testing.T, name string, ready metav1.ConditionStatus, reason string, counts readinessv1alpha1.NodeCounts) {
	t.Helper()
	await.Observed(t, "status of rule "+name, func() (bool, string) {
		r := f.getRule(t, name)
		c := apimeta.FindStatusCondition(r.Status.Conditions, readiness.ConditionReady)
		if c == nil || r.Status.Nodes == nil {
			return false, "none"
		}
		holds := c.Status == ready && c.Reason == reason && *r.Status.Nodes == counts &&
			c.ObservedGeneration == r.Generation && r.Status.ObservedGeneration == r.Generation
		return holds, c.String() + " " + describeCounts(*r.Status.Nodes)
	})
}

// waitForRuleCondition waits until a rule has a True condition whose message contains text.
func (f *fixture) waitForRuleCondition(t *testing.T, rule, conditionType, text string) {
	t.Helper()
	await.Observed(t, "condition "+conditionType+" of rule "+rule, func() (bool, string) {
		c := apimeta.FindStatusCondition(f.getRule(t, rule).Status.Conditions, conditionType)
		if c == nil {
			return false, "none"
		}
		return c.Status == metav1.ConditionTrue && strings.Contains(c.Message, text), c.Message
	})
}
