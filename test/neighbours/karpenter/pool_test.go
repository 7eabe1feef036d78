package karpenter

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	poolLabel    = "karpenter.sh/nodepool"
	startupTaint = "{key: nodewright.nvidia.com, value: runtime-required, effect: NoSchedule}"
)

// pool is the NodePool of one case.
type pool struct {
	cluster
	name string
	// owner is the test of the cluster. The agents run until its end, because silent ones would suspend the other cases.
	owner *testing.T

	mu sync.Mutex
	// launched has the nodes in the order in which they joined. Guarded by mu.
	launched []string
}

// machine describes an instance that Karpenter launches.
type machine struct {
	// check fails with reason from the start, if it is set.
	check, reason string
	failsPackages bool
}

// start creates the NodePool, and boots each of its nodes. The last machine repeats.
func (p *pool) start(startupTaints string, machines ...machine) {
	p.apply(`
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: %s}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: kubernetes.io/os, operator: In, values: [linux]}]
      startupTaints: [%s]`, p.name, startupTaints)
	ctx := p.owner.Context()
	var running sync.WaitGroup
	p.owner.Cleanup(running.Wait)
	running.Go(func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			nodes, _ := p.nodes(ctx) // the next round tries again
			for _, n := range nodes {
				if i, isNew := p.register(n.Name); isNew {
					running.Go(func() {
						if err := p.run(ctx, &n, machines[min(i, len(machines)-1)]); client.IgnoreNotFound(err) != nil && ctx.Err() == nil {
							p.owner.Errorf("boot node %s: %v", n.Name, err)
						}
					})
				}
			}
		}
	})
}

func (p *pool) register(node string) (index int, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.launched, node) {
		return 0, false
	}
	p.launched = append(p.launched, node)
	return len(p.launched) - 1, true
}

// run starts the agent of a node and then makes the node Ready. It returns when ctx is done.
func (p *pool) run(ctx context.Context, node *corev1.Node, m machine) error {
	if err := p.setReady(ctx, node, corev1.ConditionFalse); err != nil {
		return err
	}
	// A simulated agent starts without its fault, so the rule for the network keeps pods off until that is reported.
	network := fleet.Condition{Type: "fettle.dev/NetworkReady", Status: corev1.ConditionUnknown, Reason: "Pending"}
	conditions := []fleet.Condition{network}
	for _, name := range []string{"Healthy", "StorageReady", "GPUReady", "GPUHardwareHealthy"} {
		conditions = append(conditions, fleet.Condition{Type: "fettle.dev/" + name, Status: corev1.ConditionTrue})
	}
	agent, err := fleet.Start(ctx, p.ControlPlane.Config(), fleet.Options{
		Nodes: 1, GPUs: 8, Conditions: conditions, Customize: func(_ int, n *corev1.Node) { n.Name = node.Name },
		Work: &fleet.Work{
			Takes: func(int, stages.Task) time.Duration { return 15 * time.Second },
			Fails: func(int, stages.Task) bool { return m.failsPackages },
		},
	})
	if err != nil {
		return err
	}
	defer agent.Stop()
	if m.check != "" {
		if err := agent.SetCheck(ctx, 0, fleet.Failure(m.check, m.reason, fleet.GPUAddress(0))); err != nil {
			return err
		}
		if err := await.Poll(ctx, "the taint of a rule", p.hasRuleTaint(node.Name)); err != nil {
			return err
		}
	}
	if err := agent.SetCondition(ctx, 0, fleet.Condition{Type: network.Type, Status: corev1.ConditionTrue}); err != nil {
		return err
	}
	if err := p.setReady(ctx, node, corev1.ConditionTrue); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func (p *pool) setReady(ctx context.Context, node *corev1.Node, status corev1.ConditionStatus) error {
	patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready","status":%q,"lastHeartbeatTime":%[2]q,"lastTransitionTime":%[2]q}]}}`,
		status, time.Now().UTC().Format(time.RFC3339))
	return p.Client.Status().Patch(ctx, node, client.RawPatch(types.StrategicMergePatchType, patch))
}

// hasRuleTaint checks for the taint of a rule about GPUs.
func (p *pool) hasRuleTaint(node string) check {
	return func(ctx context.Context) error {
		if p.Tainted(node, "readiness.k8s.io/gpu", true)(ctx) == nil {
			return nil
		}
		return p.Tainted(node, "readiness.k8s.io/gpu-hardware", true)(ctx)
	}
}

// submit creates pods that each need a node of their own.
func (p *pool) submit(count int) {
	for i := range count {
		p.apply(`
apiVersion: v1
kind: Pod
metadata: {name: %[1]s-%[2]d, namespace: default, labels: {pool: %[1]s}, annotations: {karpenter.sh/do-not-disrupt: "true"}}
spec:
  nodeSelector: {karpenter.sh/nodepool: %[1]s}
  containers: [{name: job, image: example.com/job, ports: [{containerPort: 80, hostPort: 80}]}]`, p.name, i)
	}
}

// requirePackage creates a required NodeWright that reboots each node. more is a further line of its spec.
func (p *pool) requirePackage(more string) {
	p.apply(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: {matchLabels: {karpenter.sh/nodepool: %[1]s}}
  runtimeRequired: true
  packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}
  %[2]s`, p.name, more)
}

// repairWith creates a RepairPolicy with one step for a broken GPU.
func (p *pool) repairWith(step string) {
	p.apply(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: %[1]s}
spec:
  mode: Automatic
  nodeSelector: {matchLabels: {karpenter.sh/nodepool: %[1]s}}
  rules: [{name: gpu-broken, when: [{reasons: [XidFatal]}], steps: [{%[2]s: {}}]}]`, p.name, step)
}

func (p *pool) nodes(ctx context.Context) ([]corev1.Node, error) {
	var list corev1.NodeList
	err := p.Client.List(ctx, &list, client.MatchingLabels{poolLabel: p.name})
	return list.Items, err
}

func (p *pool) first() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.launched[0]
}

func (p *pool) hasLaunched(want int) check {
	return func(context.Context) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.launched) != want {
			return fmt.Errorf("got %d launched nodes, want %d", len(p.launched), want)
		}
		return nil
	}
}

// has checks the number of nodes that match.
func (p *pool) has(want int, matches func(corev1.Node) bool) check {
	return func(ctx context.Context) error {
		nodes, err := p.nodes(ctx)
		got := 0
		seen := ""
		for _, n := range nodes {
			seen += fmt.Sprintf("\n%s: cordoned=%t %v %v", n.Name, n.Spec.Unschedulable, n.Spec.Taints, n.Annotations)
			if matches(n) {
				got++
			}
		}
		if err == nil && got != want {
			return fmt.Errorf("got %d matching nodes, want %d:%s", got, want, seen)
		}
		return err
	}
}

func (p *pool) hasScheduled(want int) check {
	return func(ctx context.Context) error {
		var list corev1.PodList
		err := p.Client.List(ctx, &list, client.MatchingLabels{"pool": p.name})
		if got := len(slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return pod.Spec.NodeName == "" })); err == nil && got != want {
			return fmt.Errorf("got %d scheduled pods, want %d", got, want)
		}
		return err
	}
}
