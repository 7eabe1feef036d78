package scenarios

import (
	"slices"
	"testing"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
)

// A rollout halts at a failed node, reports why, and resumes on request, also after a leader change.
func TestRolloutHaltsAndResumes(t *testing.T) {
	t.Parallel()
	simulate(t, rolloutHaltsAndResumes)
}

func rolloutHaltsAndResumes(t *testing.T, f *fixture) {
	f.createNodes(t, 3)
	f.agents.setBehavior("n0", failsUntilRetry)
	f.agents.setBehavior("n1", failsUntilRetry)
	f.create(t, batchedPolicy("careful"), nodeWright("calm", withPolicy("careful")))
	l := f.startController(t)
	f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
	if nw := f.get(t, "calm"); nw.Status.NodesInProgress != 1 {
		t.Errorf("got %d nodes in progress, want the erroring one", nw.Status.NodesInProgress)
	}
	first := slices.IndexFunc([]string{"n0", "n1", "n2"}, func(n string) bool { return f.admissionOf(t, n, "calm") != nil })
	if first != 0 {
		t.Fatalf("first admitted node is n%d, want n0", first)
	}
	l.Stop()
	f.startController(t)
	f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "calm"})
	await.That(t, "the next node to be admitted", func() bool { return f.admissionOf(t, "n1", "calm") != nil })
	if a := f.admissionOf(t, "n1", "calm"); a.Batch != 1 {
		t.Errorf("got batch %d after the reset, want 1", a.Batch)
	}
	f.settle() // until the next status write, Halted is still that of the first batch
	f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
	if f.admissionOf(t, "n2", "calm") != nil {
		t.Error("a node was admitted while the rollout is halted")
	}
	f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: "calm", Package: "tuning"})
	f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusWaiting, "2/3")
	f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "calm"})
	f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")

	before := f.admissionOf(t, "n2", "calm").ID
	f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRerun, NodeWright: "calm", Package: "tuning", Stage: "apply", Nodes: []string{"n2"}})
	await.That(t, "the node to finish the rerun", func() bool {
		p := plannedOf(f.work(t, "n2"), "calm")
		return p.Packages[0].Rerun != nil && p.Admission.ID != before && p.Admission.Outcome == fettlev1alpha1.AdmissionSucceeded
	})
	if p := plannedOf(f.work(t, "n1"), "calm"); p.Packages[0].Rerun != nil {
		t.Error("the rerun was also planned on another node")
	}
}

// A halt persists while the DeploymentPolicy is missing, across a leader change, and after the policy is recreated.
func TestHaltSurvivesPolicyDeletion(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 3)
		f.agents.setBehavior("n0", failsUntilRetry)
		rack := nodewrightv1alpha1.Compartment{Name: "rack", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"pool": "a"}},
			Budget: nodewrightv1alpha1.DeploymentBudget{Count: new(int32(2))}, Strategy: &batchedPolicy("").Spec.Default.Strategy}
		policy := func() *nodewrightv1alpha1.DeploymentPolicy {
			p := batchedPolicy("careful")
			p.Spec.Compartments = []nodewrightv1alpha1.Compartment{rack}
			return p
		}
		f.create(t, policy(), nodeWright("calm", withPolicy("careful")))
		l := f.startController(t)
		f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
		halted := f.get(t, "calm").Status.CompartmentStatuses["rack"].BatchState
		checkHalted := func(when string) {
			t.Helper()
			f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
			if current := f.get(t, "calm").Status.CompartmentStatuses["rack"].BatchState; current == nil || *current != *halted {
				t.Errorf("%s: batch state = %+v, want %+v", when, current, halted)
			}
			if f.admissionOf(t, "n1", "calm") != nil {
				t.Errorf("%s: a node was admitted while the rollout is halted", when)
			}
		}
		checkHalted("initially")

		if err := f.Delete(t.Context(), policy()); err != nil {
			t.Fatal(err)
		}
		f.awaitCondition(t, "calm", status.DeploymentPolicyNotFound, status.DeploymentPolicyNotFound)
		checkHalted("without the policy")
		l.Stop()
		l = f.startController(t)
		await.That(t, "the next leader to reconcile all nodes", func() bool { return len(gauges(t, l, "nodewright_node_target_count")) == 1 })
		checkHalted("without the policy, after a leader change")
		f.create(t, policy())
		await.That(t, "the policy to be found", func() bool {
			return apimeta.FindStatusCondition(f.get(t, "calm").Status.Conditions, status.DeploymentPolicyNotFound) == nil
		})
		checkHalted("with the recreated policy")
		f.agents.setBehavior("n0", nil)
		f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: "calm", Package: "tuning"})
		f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "calm"})
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
	})
}

// Failures of one version do not count against the next, even if the version changed while there was no leader.
func TestNewVersionResetsBatchesAcrossLeaderChange(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 3)
		f.agents.setBehavior("n0", failsVersion("1.0.0"))
		f.create(t, batchedPolicy("careful"), nodeWright("calm", withPolicy("careful")))
		first := f.startController(t)
		f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
		first.Stop()
		f.setVersion(t, "calm", "2.0.0")
		f.startController(t)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
	})
}

// If the version changes during a batch while there is no leader, the batch continues with the new version. No second
// batch starts, and failures of the old version do not count.
func TestVersionChangeDoesNotStartSecondBatch(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 4)
		policy := batchedPolicy("careful")
		policy.Spec.Default.Budget.Count, policy.Spec.Default.Strategy.Fixed.InitialBatch = new(int32(4)), 2
		f.agents.setBehavior("n0", failsVersion("1.0.0"))
		f.agents.setBehavior("n1", neverFinishes)
		f.create(t, policy, nodeWright("calm", withPolicy("careful")))
		first := f.startController(t)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusInProgress, "0/4")
		await.That(t, "a node of the batch to fail", func() bool {
			nw := f.get(t, "calm")
			return nw.Status.NodeStatus["n0"] == nodewrightv1alpha1.StatusErroring && nw.Status.NodeStatus["n1"] == nodewrightv1alpha1.StatusInProgress
		})
		first.Stop()
		f.setVersion(t, "calm", "2.0.0")
		f.startController(t)
		await.That(t, "the first node to finish the new version", func() bool {
			nw := f.get(t, "calm")
			return nw.Status.ObservedGeneration == nw.Generation && nw.Status.CompleteNodes == "1/4"
		})
		for _, n := range []string{"n2", "n3"} {
			if a := f.admissionOf(t, n, "calm"); a != nil {
				t.Errorf("node %s was admitted in batch %d while the previous batch is running", n, a.Batch)
			}
		}
		if b := f.get(t, "calm").Status.CompartmentStatuses[nodewrightv1alpha1.DefaultCompartment].BatchState; b == nil || b.CurrentBatch != 1 || b.ConsecutiveFailures != 0 {
			t.Errorf("batch state = %+v, want batch 1 without failures", b)
		}
		f.agents.setBehavior("n1", nil)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "4/4")
	})
}
