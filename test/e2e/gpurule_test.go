package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// TestGPURuleNeverBlocksTheDriver plays the GPU Operator, whose driver pod does not tolerate the rule's taint.
func TestGPURuleNeverBlocksTheDriver(t *testing.T) {
	t.Parallel()
	const (
		version   = "550.54.15"
		libraries = "/run/nvidia/driver/usr/lib64"
		taint     = "readiness.k8s.io/gpu-hardware"
	)
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{Scheduler: true})
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples/gpu-hardware.yaml")))
	host := fakenvml.NewDGX(t, version)
	host.UnloadDriver()
	n := s.NodeForTest(t, stack.NodeOptions{AgentConfig: "hostRoot: /srv/host\n", Binds: []machines.Bind{
		{Source: programs.Path(t, "nvmlprobe"), Target: "/usr/bin/nvmlprobe"}, {Source: host.Dir, Target: "/srv/host"},
	}})
	// runDriver waits for a new driver pod, and then installs a driver that finds a faulty GPU.
	runDriver := func(name string) {
		t.Helper()
		await.Within(5*time.Minute).For(t, "a node without a driver", s.Says(n.Name, fettlev1alpha1.ConditionGPUReady, corev1.ConditionFalse, "DriverNotLoaded"),
			s.Says(n.Name, fettlev1alpha1.ConditionGPUHardwareHealthy, corev1.ConditionTrue, ""))
		await.Within(5*time.Minute).For(t, "the driver's pod to be scheduled", newPodIsScheduled(t, s, name, corev1.ConditionTrue))
		host.Write(libraries+"/scenario", strings.Join(append(fakenvml.Healthy(fakenvml.EightGPUs...), "3.remap.failed 1"), "\n")+"\n")
		fakenvml.Compile(t, 550, filepath.Join(host.Dir, libraries, "libnvidia-ml.so.1"))
		host.LoadDriver(version)
		await.Within(5*time.Minute).For(t, "the taint", s.Says(n.Name, fettlev1alpha1.ConditionGPUHardwareHealthy, corev1.ConditionFalse, "RowRemapFailed"), s.Tainted(n.Name, taint, true))
	}

	runDriver("first-driver")
	await.Within(5*time.Minute).For(t, "a job to be kept off the node", newPodIsScheduled(t, s, "job", corev1.ConditionFalse))

	must.NoError(t, n.StopAgent(ctx))
	host.UnloadDriver()
	host.Remove("/run/nvidia")
	_, err := n.Machine.Reboot(ctx)
	must.NoError(t, err)
	runDriver("second-driver")
}

// newPodIsScheduled creates a pod with only these tolerations, and returns a check of its condition PodScheduled.
func newPodIsScheduled(t *testing.T, s *stack.Stack, name string, want corev1.ConditionStatus, tolerations ...corev1.Toleration) func(context.Context) error {
	pod := &corev1.Pod{
		Namespace: "default", Name: name,
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: name, Image: "example.com/" + name}}, Tolerations: tolerations},
	}
	must.NoError(t, s.Client.Create(t.Context(), pod))
	return func(ctx context.Context) error {
		if err := s.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod); err != nil {
			return err
		}
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == want {
				return nil
			}
		}
		return fmt.Errorf("pod %s has the conditions %v", name, pod.Status.Conditions)
	}
}
