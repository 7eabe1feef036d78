package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

const draDaemonSet = realnodes.DRARelease + "-kubelet-plugin"

// upgradeRemovesDRAPlugin upgrades the driver while a repair waits for a Job. The new pod of the plugin does not tolerate the
// node's taint. The kubelet then cannot release the Job's claim, and its pod stays Running until the repair has removed the taint.
func upgradeRemovesDRAPlugin(c cluster) {
	ctx := c.t.Context()
	faulty := c.Nodes[0]
	boots := c.boots(faulty)
	c.expect(c.warnsOfTolerations)
	pods := c.startJobs("long", 1, corev1.RestartPolicyNever)
	pod, job := pods[0], "job/"+jobOf(pods[0])
	claimed := c.gpuOf(pod)
	idle := slices.DeleteFunc(faulty.GPUs.Installed(), func(gpu realnodes.GPU) bool { return gpu == claimed })
	must.NoError(c.t, faulty.GPUs.RequestDrainAndReset(ctx, idle[0]))
	c.logAndAwait("the repair to wait for the Job", c.Tainted(faulty.Name, serviceTaint, true), c.describesEvent(job, "PodAwaited", faulty.Name))

	must.NoError(c.t, c.UpgradeDRADriver(ctx, "--set=kubeletPlugin.podAnnotations.revision=second"))
	c.logAndAwait("the plugin to leave", c.lacksDRAPlugin(faulty), c.reportsDRADriver(faulty, ""))
	c.logAndAwait("why to name the DaemonSet", c.prints("kubectl fettle why "+faulty.Name, draDaemonSet, serviceTaint))
	c.expect(c.undisturbed(pods))
	c.assertBoots(faulty, boots)

	c.logAndAwait("the end of "+pod.Name, responds(pod))
	c.logAndAwait("the pod to hang", c.hasExited(pod, corev1.PodRunning))
	c.logAndAwait("the repair", c.maintenanceIs(faulty, fettlev1alpha1.MaintenanceSucceeded), c.inService, c.offersAllGPUs)
	c.assertBoots(faulty, boots+1)

	c.run("kubectl wait --for=condition=Complete --timeout=5m " + job)
	c.expect(c.hasExited(pod, corev1.PodSucceeded))
	if failures := c.run("kubectl get " + job + " --output=jsonpath={.status.failed}"); failures != "" {
		c.t.Errorf("%s counts %s failures, want none", job, failures)
	}
}

func guideEndsWarning(c cluster) {
	c.expect(c.warnsOfTolerations)
	values := manual.YAMLWithKey(c.t, fleetGuide, "3. Let the driver tolerate the taints", "kubeletPlugin")
	must.NoError(c.t, c.UpgradeDRADriver(c.t.Context(), "--values="+c.manifest(values)))
	warnings, err := c.draWarnings(c.t.Context())
	must.NoError(c.t, err)
	if len(warnings) > 0 {
		c.t.Errorf("status still has the warnings %+v", warnings)
	}
	c.logAndAwait("a healthy fleet", c.inService, c.offersAllGPUs, c.needsNoPerson)
}

// draWarnings returns the warnings of `kubectl fettle status` about the plugin's DaemonSet.
func (c cluster) draWarnings(ctx context.Context) ([]status.Problem, error) {
	summary, err := c.status(ctx)
	return slices.DeleteFunc(summary.Warnings, func(p status.Problem) bool { return p.Subject != "daemonset/"+draDaemonSet }), err
}

// warnsOfTolerations checks that status warns of the plugin's tolerations, and prints values for its chart.
func (c cluster) warnsOfTolerations(ctx context.Context) error {
	warnings, err := c.draWarnings(ctx)
	if err != nil {
		return err
	}
	if len(warnings) != 1 || warnings[0].Reason != "TaintNotTolerated" || !strings.HasPrefix(warnings[0].Fix.Values, "kubeletPlugin:\n  tolerations:\n") {
		return fmt.Errorf("status has the warnings %+v about %s, want TaintNotTolerated with values for its chart", warnings, draDaemonSet)
	}
	return c.prints("kubectl fettle status", "kubeletPlugin:", "tolerations:", serviceTaint)(ctx)
}

func (c cluster) lacksDRAPlugin(n *realnodes.Node) check {
	return func(ctx context.Context) error {
		pods, err := c.pods(ctx, realnodes.DRARelease, nil)
		if slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return pod.Spec.NodeName == n.Name }) {
			return errors.New("the plugin has a pod on " + n.Name)
		}
		return err
	}
}

// hasExited checks that the container of a pod has succeeded, and that the pod has this phase and was not evicted.
func (c cluster) hasExited(started corev1.Pod, phase corev1.PodPhase) check {
	return func(ctx context.Context) error {
		var pod corev1.Pod
		if err := c.Client.Get(ctx, client.ObjectKeyFromObject(&started), &pod); err != nil {
			return err
		}
		exit := pod.Status.ContainerStatuses[0].State.Terminated
		succeeded := exit != nil && exit.ExitCode == 0
		if !succeeded || pod.Status.Phase != phase || pod.DeletionTimestamp != nil {
			return fmt.Errorf("pod %s has the deletion time %v and the status %+v, want %s after an exit with 0", pod.Name, pod.DeletionTimestamp, pod.Status, phase)
		}
		return nil
	}
}
