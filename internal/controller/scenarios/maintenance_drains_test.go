package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func toleratesEveryTaint(pod *corev1.Pod) {
	pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
}

func inKubeSystem(pod *corev1.Pod) { pod.Namespace = metav1.NamespaceSystem }

// hangsAfter keeps a pod from terminating, also after its grace period.
func hangsAfter(grace time.Duration) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		pod.Spec.TerminationGracePeriodSeconds = new(int64(grace.Seconds()))
		pod.Finalizers = []string{"example.com/hangs"}
	}
}

// ofDeployment is a label that makes a pod a service. A real cluster would delete a pod whose owner does not exist.
const ofDeployment = "pod-template-hash"

// runOnFirstNode creates a Ready pod of a service that ends as soon as it is evicted.
func (p *pool) runOnFirstNode(name string, changes ...func(*corev1.Pod)) *corev1.Pod {
	p.t.Helper()
	pod := &corev1.Pod{
		Namespace: namespace, Name: name, Labels: map[string]string{"app.kubernetes.io/name": name, ofDeployment: "1"},
		Spec: corev1.PodSpec{NodeName: p.Name(0), TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "job"}}},
	}
	for _, change := range changes {
		change(pod)
	}
	p.awaitState("the pod to be accepted", func(ctx context.Context) error { return p.Client.Create(ctx, pod) })
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	must.NoError(p.t, client.IgnoreNotFound(p.Client.Status().Update(p.t.Context(), pod)))
	return pod
}

// forbidEviction gives a pod a PodDisruptionBudget until allow is called.
func (p *pool) forbidEviction(pod *corev1.Pod) (allow func()) {
	p.t.Helper()
	budget := &policyv1.PodDisruptionBudget{
		Namespace: pod.Namespace, Name: pod.Name,
		Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}},
	}
	p.f.create(p.t, budget)
	p.f.settle()
	return func() { must.NoError(p.t, p.Client.Delete(p.t.Context(), budget)) }
}

func (p *pool) podRuns(pod *corev1.Pod, want bool) check {
	return func(ctx context.Context) error {
		got := &corev1.Pod{}
		err := p.Client.Get(ctx, client.ObjectKeyFromObject(pod), got)
		if runs := err == nil && got.DeletionTimestamp == nil; runs != want {
			return fmt.Errorf("pod %s runs: %t, want %t", pod.Name, runs, want)
		}
		return client.IgnoreNotFound(err)
	}
}

// namesAsLeft checks that the only Maintenance of a pod's node names the pod.
func (p *pool) namesAsLeft(pod *corev1.Pod) check {
	return func(ctx context.Context) error {
		all, err := p.maintenancesOf(ctx, pod.Spec.NodeName)
		if err == nil && (len(all) != 1 || !strings.Contains(maintenance.DescribePodsLeft(&all[0]), pod.Namespace+"/"+pod.Name)) {
			return fmt.Errorf("pod %s is not named in %+v", pod.Name, all)
		}
		return err
	}
}

func TestDrainEvictsLikeKubectl(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(evictsLikeKubectl))
}

func evictsLikeKubectl(p *pool) {
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
	node := p.Name(0)
	job := p.runOnFirstNode("job", toleratesEveryTaint)
	dns := p.runOnFirstNode("dns", inKubeSystem)
	own := p.runOnFirstNode("controller")
	p.forbidEviction(own)
	allow := p.forbidEviction(job)
	p.request(node, reboot)
	blocked := await.All(p.history(node, "Draining/PodDisruptionBudget*"), p.podRuns(job, true), p.podRuns(dns, false))
	p.awaitState("the budget to block the drain", blocked)
	p.stays(blocked)
	p.assertBoots(0)

	replacement := p.runOnFirstNode("replacement", toleratesEveryTaint)
	late := p.runOnFirstNode("late")
	if p.f.plane != nil { // the simulated API has no managedFields
		p.keepsOnlyPinnedReplacements()
	}
	allow()
	p.awaitState("the reboot", p.history(node, rebooted), p.podRuns(job, false), p.podRuns(late, false), p.podRuns(own, true),
		p.podRuns(replacement, true), p.namesAsLeft(replacement))
}

// keepsOnlyPinnedReplacements adds two pods to a draining node. The controller of one has chosen the node, and a scheduler binds the other.
func (p *pool) keepsOnlyPinnedReplacements() {
	owned := func(pod *corev1.Pod) {
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(p.f.node(p.t, p.Name(1)), corev1.SchemeGroupVersion.WithKind("Node"))}
	}
	pinned := p.runOnFirstNode("pinned", owned)
	bound := p.runOnFirstNode("bound", owned, func(pod *corev1.Pod) {
		pod.Spec.NodeName = ""
		pod.Spec.SchedulerName = "test"
	})
	must.NoError(p.t, p.Client.SubResource("binding").Create(p.t.Context(), bound, &corev1.Binding{Target: corev1.ObjectReference{Name: p.Name(0)}}))
	p.awaitState("the eviction of the bound pod", p.podRuns(bound, false))
	p.stays(p.podRuns(pinned, true))
}

func TestDrainRecognizesReplacementsAcrossLeaders(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		p := &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
		leader := f.startController(t)
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		node := p.Name(0)
		protected := p.runOnFirstNode("training")
		own := p.runOnFirstNode("controller")
		p.request(node, "[{hold: {}}], podNonInterruptLabels: {matchLabels: {app.kubernetes.io/name: training}}")
		f.settle()
		job := p.runOnFirstNode("job", toleratesEveryTaint) // after the cordon, but before the first eviction
		allow := p.forbidEviction(job)
		must.NoError(p.t, f.Delete(t.Context(), protected))
		p.awaitState("the drain", p.history(node, "Draining/PodDisruptionBudget*"))
		replacement := p.runOnFirstNode("replacement", toleratesEveryTaint)
		leader.Stop()
		allow()
		f.startController(t)
		p.awaitState("the hold", p.history(node, "OnHold/*"), p.podRuns(job, false), p.podRuns(own, false), p.podRuns(replacement, true), p.namesAsLeft(replacement))

		f.patch(t, f.node(t, node), `{"spec":{"unschedulable":false}}`)
		p.awaitState("a new drain", p.history(node, "OnHold/*"), p.podRuns(replacement, false))
	})
}

func TestDrainKeepsSystemPodsOnTheLastNode(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]string{
		"cordoned": `{"spec":{"unschedulable":true}}`,
		"tainted":  `{"spec":{"taints":[{"key":"reserved","effect":"NoSchedule"}]}}`,
	} {
		t.Run("the other node is "+name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				p.f.patch(p.t, p.f.node(p.t, p.Name(1)), other)
				dns := p.runOnFirstNode("dns", inKubeSystem)
				own := p.runOnFirstNode("controller")
				job := p.runOnFirstNode("job")
				p.f.settle()
				p.request(p.Name(0), "[{hold: {}}]")
				p.awaitState("the hold", p.history(p.Name(0), "OnHold/*"), p.podRuns(job, false), p.podRuns(own, true), p.podRuns(dns, true), p.namesAsLeft(dns))
			}))
		})
	}
}

func TestDrainWithAPodThatCannotTerminate(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const broken = "{external: {template: {apiVersion: example.org/v1, kind: MissingTemplate, name: bmc}}}"
	const reset = "{runPackage: {image: example.com/reset, version: 1.0.0}}"
	for name, tc := range map[string]struct {
		steps, timeout string
		budget         bool
		// rebootAt is the time from the eviction to the reboot, or zero if there is none. The grace period is two minutes.
		rebootAt time.Duration
		want     string
	}{
		"five minutes after the grace period": {steps: reboot, timeout: "1h", rebootAt: 7 * time.Minute, want: rebooted},
		"at an earlier timeout":               {steps: reboot, timeout: "4m", rebootAt: 4 * time.Minute, want: rebooted},
		"a package is skipped":                {steps: "[" + reset + ", {reboot: {}}]", timeout: "1h", rebootAt: 7 * time.Minute, want: "Succeeded/Verified runPackage=TimedOut reboot=Succeeded"},
		"a hold follows a failed power cycle": {steps: "[" + broken + ", {hold: {}}]", timeout: "1h", want: "Draining/StuckTerminating external=Failed hold="},
		"no step reboots":                     {steps: "[" + reset + "]", timeout: "1h", want: "Draining/StuckTerminating*"},
		"another pod has a budget":            {steps: reboot, timeout: "1h", budget: true, want: "Draining/PodDisruptionBudget*"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
				stuck := p.runOnFirstNode("stuck", hangsAfter(2*time.Minute))
				if tc.budget {
					p.forbidEviction(p.runOnFirstNode("vital"))
				}
				p.policy("drainConfig: {timeout: "+tc.timeout+"}", "rules: [{name: gpu, when: [{check: "+gpuCheck+"}], steps: "+tc.steps+"}]")
				p.breakCheck(0, gpuCheck)
				p.awaitState("the eviction", p.podRuns(stuck, false))
				time.Sleep(cmp.Or(tc.rebootAt, 10*time.Minute) - 40*time.Second)
				p.assertBoots(0)
				if tc.rebootAt > 0 {
					time.Sleep(90 * time.Second)
					p.assertBoots(1)
					must.NoError(p.t, p.namesAsLeft(stuck)(p.t.Context()))
				}
				p.awaitState("the result", p.history(p.Name(0), tc.want))
			}))
		})
	}
}

func TestDrainTimeoutKeepsTheGracePeriod(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
		p.runOnFirstNode("stuck", hangsAfter(time.Second))
		slow := p.runOnFirstNode("slow", hangsAfter(10*time.Minute))
		p.policy("drainConfig: {timeout: 1m}", rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		p.awaitState("the eviction", p.podRuns(slow, false))
		time.Sleep(9 * time.Minute)
		p.assertBoots(0)
	}))
}

func TestOnlyARequestThatRebootsPassesAStuckPod(t *testing.T) {
	t.Parallel()
	const waits = "Draining/StuckTerminating*"
	for steps, want := range map[string]string{reboot: rebooted, holdStep: waits, "[{hold: {}}, {reboot: {}}]": waits} {
		simulate(t, onPool(func(p *pool) {
			p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
			p.runOnFirstNode("stuck", hangsAfter(time.Second))
			p.request(p.Name(0), steps)
			time.Sleep(10 * time.Minute)
			must.NoError(p.t, p.history(p.Name(0), want)(p.t.Context()))
		}))
	}
}
