package scenarios

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// nodeWright returns a NodeWright with one package.
func nodeWright(name string, changes ...func(*nodewrightv1alpha1.NodeWrightSpec)) *nodewrightv1alpha1.NodeWright {
	nw := &nodewrightv1alpha1.NodeWright{Name: name}
	nw.Spec.NodeSelectors = metav1.LabelSelector{MatchLabels: map[string]string{"pool": "a"}}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"tuning": {Version: "1.0.0", Image: "example.com/tuning"}}
	for _, change := range changes {
		change(&nw.Spec)
	}
	return nw
}

// withInterrupt makes the package restart a service.
func withInterrupt(spec *nodewrightv1alpha1.NodeWrightSpec) {
	p := spec.Packages["tuning"]
	p.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"containerd"}}
	spec.Packages["tuning"] = p
}

func withBudget(count int32) func(*nodewrightv1alpha1.NodeWrightSpec) {
	return func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Count: &count}
	}
}

// work returns a node's HostWork, or an empty one if it does not exist.
func (f *fixture) work(t *testing.T, node string) *fettlev1alpha1.HostWork {
	t.Helper()
	work := &fettlev1alpha1.HostWork{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: node}, work); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return work
}

func (f *fixture) get(t *testing.T, name string) *nodewrightv1alpha1.NodeWright {
	t.Helper()
	nw := &nodewrightv1alpha1.NodeWright{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, nw); err != nil {
		t.Fatal(err)
	}
	return nw
}

// awaitStatus waits until a NodeWright has the given status and count of complete nodes.
func (f *fixture) awaitStatus(t *testing.T, name string, status nodewrightv1alpha1.Status, complete string) {
	t.Helper()
	f.waiter().Observed(t, fmt.Sprintf("NodeWright %s is %s with %s", name, status, complete), func() (bool, string) {
		got := f.get(t, name).Status
		return got.Status == status && got.CompleteNodes == complete, fmt.Sprint(got.Status, got.NodeStatus, got.Conditions)
	})
}

// edit updates a NodeWright.
func (f *fixture) edit(t *testing.T, name string, change func(*nodewrightv1alpha1.NodeWright)) {
	t.Helper()
	await.That(t, "NodeWright "+name+" to be edited", func() bool {
		nw := f.get(t, name)
		change(nw)
		return f.Update(t.Context(), nw) == nil // retry if the controller wrote the status in between
	})
}

// admissionOf returns the admission of a NodeWright on a node, or nil.
func (f *fixture) admissionOf(t *testing.T, node, nodeWright string) *fettlev1alpha1.Admission {
	t.Helper()
	if p := plannedOf(f.work(t, node), nodeWright); p != nil {
		return p.Admission
	}
	return nil
}

// batchedPolicy returns a policy that rolls out one node at a time and halts after the first failure. A failed node
// keeps its slot.
func batchedPolicy(name string) *nodewrightv1alpha1.DeploymentPolicy {
	p := &nodewrightv1alpha1.DeploymentPolicy{Name: name}
	p.Spec.Default.Budget.Count = new(int32(2))
	p.Spec.Default.Strategy.Fixed = &nodewrightv1alpha1.FixedStrategy{InitialBatch: 1, BatchThreshold: 100, FailureThreshold: new(int32(1)), SafetyLimit: 50}
	return p
}

func withPolicy(policy string) func(*nodewrightv1alpha1.NodeWrightSpec) {
	return func(spec *nodewrightv1alpha1.NodeWrightSpec) { spec.DeploymentPolicy = policy }
}

func (f *fixture) runOperation(t *testing.T, spec fettlev1alpha1.OperationSpec) {
	t.Helper()
	op := &fettlev1alpha1.Operation{GenerateName: "op-", Spec: spec}
	f.create(t, op)
	await.That(t, fmt.Sprintf("Operation %+v to finish", spec), func() bool {
		if err := f.Get(t.Context(), client.ObjectKeyFromObject(op), op); err != nil {
			t.Fatal(err)
		}
		if op.Status.Phase == fettlev1alpha1.OperationFailed {
			t.Fatalf("Operation failed: %s", op.Status.Message)
		}
		return op.Status.Phase == fettlev1alpha1.OperationDone
	})
}

func (f *fixture) awaitCondition(t *testing.T, nodeWright, condition, reason string) {
	t.Helper()
	await.That(t, fmt.Sprintf("NodeWright %s to have condition %s with reason %s", nodeWright, condition, reason), func() bool {
		c := apimeta.FindStatusCondition(f.get(t, nodeWright).Status.Conditions, condition)
		return c != nil && c.Reason == reason
	})
}

func (f *fixture) createPod(t *testing.T, name, node string, finalizers ...string) *corev1.Pod {
	t.Helper()
	p := &corev1.Pod{Namespace: namespace, Name: name, Labels: map[string]string{"app": name, ofDeployment: "1"}, Finalizers: finalizers, Spec: corev1.PodSpec{
		NodeName: node, TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}}}
	f.create(t, p)
	return p
}

// createUnevictablePod creates a running pod with a PodDisruptionBudget that never allows its eviction.
func (f *fixture) createUnevictablePod(t *testing.T, name, node string) *corev1.Pod {
	t.Helper()
	p := f.createPod(t, name, node)
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if err := f.Status().Update(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	b := &policyv1.PodDisruptionBudget{Namespace: namespace, Name: name, Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: p.Labels}}}
	f.create(t, b)
	await.That(t, "the budget to count the pod", func() bool {
		return f.Get(t.Context(), client.ObjectKeyFromObject(b), b) == nil && b.Status.CurrentHealthy == 1
	})
	return p
}

// withDrainTimeout sets the drain timeout and the action after it.
func withDrainTimeout(timeout time.Duration, then nodewrightv1alpha1.OnTimeout) func(*nodewrightv1alpha1.NodeWrightSpec) {
	return func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		spec.DrainConfig = &nodewrightv1alpha1.DrainConfig{Timeout: &metav1.Duration{Duration: timeout}, OnTimeout: then}
	}
}

// setVersion changes the version of a NodeWright's package.
func (f *fixture) setVersion(t *testing.T, nodeWright, version string) {
	t.Helper()
	f.edit(t, nodeWright, func(nw *nodewrightv1alpha1.NodeWright) {
		p := nw.Spec.Packages["tuning"]
		p.Version = version
		nw.Spec.Packages["tuning"] = p
	})
}

// awaitEvent waits for an event about a node.
func (f *fixture) awaitEvent(t *testing.T, node, reason string) {
	t.Helper()
	f.awaitEventThat(t, reason+" about "+node, func(e eventsv1.Event) bool { return e.Reason == reason && e.Regarding.Name == node })
}

// awaitReport waits until the status of a NodeWright contains all texts.
func (f *fixture) awaitReport(t *testing.T, name string, texts ...string) {
	t.Helper()
	f.waiter().Observed(t, fmt.Sprintf("NodeWright %s reports %q", name, texts), func() (bool, string) {
		report, err := json.Marshal(f.get(t, name).Status)
		must.NoError(t, err)
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(report), text) }), string(report)
	})
}

// clearReport removes the conditions of a NodeWright, so that those that appear later are from the next leader.
func (f *fixture) clearReport(t *testing.T, name string) {
	t.Helper()
	must.NoError(t, f.Status().Patch(t.Context(), f.get(t, name), client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditions":null,"nodeStatus":null}}`))))
}

func plannedOf(work *fettlev1alpha1.HostWork, nodeWright string) *fettlev1alpha1.PlannedWork {
	return find(work.Spec.Work, func(p fettlev1alpha1.PlannedWork) bool { return p.NodeWright == nodeWright })
}

func progressOf(work *fettlev1alpha1.HostWork, nodeWright string) *fettlev1alpha1.WorkProgress {
	return find(work.Status.Work, func(p fettlev1alpha1.WorkProgress) bool { return p.NodeWright == nodeWright })
}
