package repair

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// restarted is a Maintenance whose restart has worked.
const restarted = "Succeeded/Verified restartUnits=Succeeded"

// check returns nil if the cluster is in the expected state.
type check = func(context.Context) error

// cluster is a stack as one test sees it.
type cluster struct {
	*stack.Stack
	t *testing.T
}

// newCluster starts a stack with the controller's admission policies and the shipped FleetPolicy.
func newCluster(t *testing.T, opts stack.Options) cluster {
	t.Helper()
	c := cluster{stack.ForTest(t, opts), t}
	must.NoError(c.t, c.ControlPlane.Apply(t.Context(), c.Path("deploy/controller/15-objects.yaml"), c.Path("deploy/controller/16-policies.yaml"), c.Path("deploy/rollouts/fleetpolicy.yaml")))
	return c
}

func (c cluster) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.ControlPlane.Kubectl(c.t.Context(), args...)
	must.NoError(c.t, err)
	return out
}

func (c cluster) apply(format string, args ...any) {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "manifest.yaml")
	must.NoError(c.t, os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600))
	must.NoError(c.t, c.ControlPlane.Apply(c.t.Context(), path))
}

// patch merges YAML into the spec of an object such as "maintenance/a".
func (c cluster) patch(object, spec string) {
	c.t.Helper()
	c.kubectl("patch", object, "--type=merge", "--patch=spec: "+spec)
}

// blockDrain puts a pod on a node that keeps terminating until unblock is called.
func (c cluster) blockDrain(node string) (unblock func()) {
	c.t.Helper()
	ofDeployment := map[string]string{"pod-template-hash": "1"}
	pod := &corev1.Pod{Namespace: metav1.NamespaceDefault, Name: node, Labels: ofDeployment, Spec: corev1.PodSpec{
		NodeName: node, TerminationGracePeriodSeconds: new(int64(3600)), Containers: []corev1.Container{{Name: "job", Image: "job"}},
	}}
	await.For(c.t, "the pod to be accepted", func(ctx context.Context) error { return c.Client.Create(ctx, pod) }) // its ServiceAccount may not exist yet
	return func() {
		c.t.Helper()
		must.NoError(c.t, c.Client.Delete(c.t.Context(), pod, client.GracePeriodSeconds(0)))
	}
}

// evicting checks that the pod of blockDrain was evicted.
func (c cluster) evicting(node string) check {
	return func(ctx context.Context) error {
		pod := &corev1.Pod{}
		if err := c.Client.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: node}, pod); err != nil || pod.DeletionTimestamp != nil {
			return err
		}
		return fmt.Errorf("the pod on %s was not evicted", node)
	}
}

func (c cluster) maintenancesOf(ctx context.Context, node string) ([]fettlev1alpha1.Maintenance, error) {
	var list fettlev1alpha1.MaintenanceList
	err := c.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": node})
	return list.Items, err
}

// describe returns a Maintenance as "Phase/Reason action=Result...", where Reason is why it waits or has ended.
func describe(m *fettlev1alpha1.Maintenance) string {
	reason := m.Status.Reason
	if w := m.Status.WaitingFor; w != nil {
		reason = w.Reason
	}
	text := fmt.Sprintf("%s/%s", m.Status.Phase, reason)
	for _, a := range m.Status.Attempts {
		text += fmt.Sprintf(" %s=%s", a.Action, a.Result)
	}
	return text
}

// history checks that a node has exactly these Maintenances, in any order. Each pattern is in the form of describe and may have *.
func (c cluster) history(node string, patterns ...string) check {
	return func(ctx context.Context) error {
		all, err := c.maintenancesOf(ctx, node)
		if err != nil {
			return err
		}
		left, matched, got := slices.Clone(patterns), 0, ""
		for i := range all {
			text := describe(&all[i])
			got += fmt.Sprintf("\n  %s: %s %+v", text, all[i].Status.Message, all[i].Status.WaitingFor)
			if at := slices.IndexFunc(left, func(pattern string) bool { ok, _ := filepath.Match(pattern, text); return ok }); at >= 0 {
				left = slices.Delete(left, at, at+1)
				matched++
			}
		}
		if len(left) > 0 || matched < len(all) {
			return fmt.Errorf("node %s: want the Maintenances %q, got%s", node, patterns, got)
		}
		return nil
	}
}

// patchOpen merges YAML into the spec of the Maintenance that is open on a node or keeps it in quarantine.
func (c cluster) patchOpen(node, spec string) {
	c.t.Helper()
	all, err := c.maintenancesOf(c.t.Context(), node)
	must.NoError(c.t, err)
	at := slices.IndexFunc(all, func(m fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() })
	if at < 0 {
		c.t.Fatalf("node %s has no open Maintenance", node)
	}
	c.patch("maintenance/"+all[at].Name, spec)
}

// inService checks that nothing of a Maintenance remains on a node.
func (c cluster) inService(node string) check {
	return func(ctx context.Context) error {
		n, err := c.GetNode(ctx, node)
		if err != nil {
			return err
		}
		if n.Spec.Unschedulable || n.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "" {
			return fmt.Errorf("node %s: unschedulable is %t, annotations %v", node, n.Spec.Unschedulable, n.Annotations)
		}
		for _, name := range []string{nodemeta.MaintenanceInProgress, nodemeta.DrainInProgress, nodemeta.Drained, fettlev1alpha1.ConditionQuarantined} {
			if stack.FindCondition(n, name) != nil {
				return fmt.Errorf("node %s still has the condition %s", node, name)
			}
		}
		all, err := c.maintenancesOf(ctx, node)
		for i := range all {
			if all[i].Finished() && len(all[i].Finalizers) > 0 {
				return fmt.Errorf("the finished Maintenance %s still has a finalizer", all[i].Name)
			}
		}
		return err
	}
}
