package rollout

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// worksAroundJobs runs a Job on the oldest node, which would otherwise go first.
func worksAroundJobs(t *testing.T, f *fleet) {
	const taint = "readiness.k8s.io/maintenance-planned"
	maintenanceIs := func(node, state string) func(context.Context) error {
		return f.shows("get maintenances --output=jsonpath={..status.phase}/{..waitingFor.reason} --field-selector=spec.nodeName="+node, state)
	}
	busy := f.names[0]
	idle := f.names[1]
	f.kubectl(t, "label", "--overwrite", "nodes", "--all", corev1.LabelOSStable+"=linux") // as a kubelet does
	must.NoError(t, f.ControlPlane.Apply(t.Context(), f.Path("deploy/rollouts/fleetpolicy.yaml"), f.Path("deploy/examples/maintenance-planned.yaml")))
	f.kubectl(t, "patch", "fleetpolicy", "default", "--type=merge", "--patch=spec: {podNonInterruptLabels: {matchLabels: {app: training}}}")

	pod := f.startJob(t, "first", busy)
	nodes := f.watchNodes(t)
	f.roll(t, "around-jobs", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptNoop}, nil)
	await.For(t, "only the busy node to remain", f.shows("get nodewright around-jobs --output=yaml", "completeNodes: 2/3", "NonInterruptPodsRunning"), f.TakesPods(busy, false))
	await.For(t, "why to name the job", f.pluginPrints(t, "why "+busy, pod))
	f.finishJob(t, "first", pod)
	await.For(t, "the rollout", f.complete("around-jobs"))
	nodes.assertOneAtATime(t, []string{idle, f.names[2], busy}, 0)
	f.assertRanOnce(t, f.names...)

	pod = f.startJob(t, "second", busy)
	must.NoError(t, f.pluginPrints(t, fmt.Sprintf("reboot %s %s --reason=kernel --when-idle -y", busy, idle), "jobs are running: default/"+pod)(t.Context()))
	await.For(t, "the idle node to reboot while the busy one stays in service", maintenanceIs(idle, "Succeeded"),
		maintenanceIs(busy, "Waiting/NonInterruptPodsRunning"), f.TakesPods(busy, true), f.Tainted(busy, taint, true))
	await.For(t, "why to name the job", f.pluginPrints(t, "why "+busy, pod))
	f.finishJob(t, "second", pod)
	await.For(t, "the busy node to reboot", maintenanceIs(busy, "Succeeded"), f.TakesPods(busy, true), f.Tainted(busy, taint, false))

	f.kubectl(t, "delete", "jobs,maintenances,fleetpolicies,nodereadinessrules", "--all")
}

// pluginPrints checks that the output of a command of the kubectl plugin has a text.
func (f *fleet) pluginPrints(t *testing.T, command, text string) func(context.Context) error {
	binary := programs.Path(t, "kubectl-fettle")
	return func(ctx context.Context) error {
		out, err := exec.CommandContext(ctx, binary, append(strings.Fields(command), "--kubeconfig="+f.ControlPlane.Kubeconfig())...).CombinedOutput()
		if !strings.Contains(string(out), text) {
			return fmt.Errorf("kubectl fettle %s (error %w) does not print %q:\n%s", command, err, text, out)
		}
		return nil
	}
}

// startJob creates a Job that fails if it loses its pod. It returns the pod's name when the scheduler has bound it to the node.
func (f *fleet) startJob(t *testing.T, name, node string) string {
	t.Helper()
	must.NoError(t, f.Client.Create(t.Context(), &batchv1.Job{
		Namespace: metav1.NamespaceDefault, Name: name,
		Spec: batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "training"}},
			Spec: corev1.PodSpec{
				NodeSelector: map[string]string{corev1.LabelHostname: node}, RestartPolicy: corev1.RestartPolicyNever,
				Containers: []corev1.Container{{Name: "train", Image: "example.com/train"}},
			},
		}},
	}))
	var pods corev1.PodList
	await.For(t, "the job to be scheduled", func(ctx context.Context) error {
		err := f.Client.List(ctx, &pods, client.MatchingLabels{batchv1.JobNameLabel: name}, client.MatchingFields{"spec.nodeName": node})
		if err == nil && len(pods.Items) == 0 {
			return fmt.Errorf("node %s has no pod of Job %s", node, name)
		}
		return err
	})
	f.setPhase(t, pods.Items[0].Name, corev1.PodRunning)
	return pods.Items[0].Name
}

// finishJob requires that a pod was not evicted, and that its Job completes when it succeeds.
func (f *fleet) finishJob(t *testing.T, name, pod string) {
	t.Helper()
	if at := f.kubectl(t, "get", "pod", pod, "--output=jsonpath={.metadata.deletionTimestamp}"); at != "" {
		t.Fatalf("pod %s was evicted", pod)
	}
	f.setPhase(t, pod, corev1.PodSucceeded)
	f.kubectl(t, "wait", "job/"+name, "--for=condition=Complete", "--timeout=2m")
}

// setPhase reports a pod's phase, because the fake kubelet runs no pods.
func (f *fleet) setPhase(t *testing.T, pod string, phase corev1.PodPhase) {
	t.Helper()
	f.kubectl(t, "patch", "pod", pod, "--subresource=status", "--type=merge", fmt.Sprintf("--patch=status: {phase: %s}", phase))
}
