package repair

import (
	"context"
	"fmt"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreinformers "k8s.io/client-go/informers/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
)

// TestSimulatedNodes runs its parts in one cluster, each on its own nodes.
func TestSimulatedNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, stack.Options{SimulatedNodes: true, Audit: true})
	part := func(name, poolName string, parallel bool, test func(*pool)) {
		t.Run(name, func(t *testing.T) {
			if parallel {
				t.Parallel()
			}
			test(&pool{cluster: cluster{c.Stack, t}, name: poolName})
		})
	}
	part("the examples in the guides are valid", "guides", false, acceptsTheExamples)
	part("a repair and a rollout share nodes and the last slot", "budget", false, sharesTheBudget)
	c.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1000}}")
	part("other controllers are told and obeyed", "peers", false, coexists)
	part("a hold lasts until it is released or deleted", "hold", true, holds)
	part("dry run only counts and Approve waits", "modes", true, obeysModes)
	part("the fault clears during the drain", "healed", true, healsDuringTheDrain)
	part("steps that cure nothing end in quarantine", "useless", true, endsInQuarantine)
	part("a relapse starts one step higher", "relapse", true, escalatesARelapse)
	part("a wrong detector matches most nodes", "storm", true, survivesAWrongDetector)
	part("a halted policy still returns a recovered node", "halt", true, haltsAndResumes)
	part("a dead kubelet gets the external step", "dead", true, powerCycles)
	part("a window closes during the drain", "window", true, obeysWindows)
	part("the Node is recreated during a repair", "recreated", true, leavesANewNodeAlone)
	part("an agent from before Maintenances", "old", true, sparesAnOldAgent)
}

// pool is the simulated nodes of one test.
type pool struct {
	cluster
	*fleet.Fleet
	name string

	mu sync.Mutex
	// cordoned is the set of cordoned nodes, and mostCordoned its largest size. Guarded by mu.
	cordoned     map[string]bool
	mostCordoned int
}

// The checks of simulated faults.
const gpuCheck, diskCheck = "gpu-xid", "disks"

// curedByAnyStep lets every task cure the GPU.
func curedByAnyStep(int, stages.Task) []string { return []string{gpuCheck} }

// start creates the nodes, and waits until they have reported.
func (p *pool) start(opts fleet.Options) {
	p.t.Helper()
	opts.Prefix, opts.Labels = p.name+"-", map[string]string{"pool": p.name}
	p.t.Cleanup(func() { // silent agents would suspend the other tests
		ctx := context.WithoutCancel(p.t.Context())
		if p.t.Failed() {
			out, _ := p.ControlPlane.Kubectl(ctx, "get", "--output=yaml", "--ignore-not-found", "repairpolicy/"+p.name, "nodewright/"+p.name, "hostwork/"+p.Name(0))
			p.t.Log(out)
		}
		_ = p.Client.DeleteAllOf(ctx, &corev1.Node{}, client.MatchingLabels(opts.Labels))
	})
	p.Fleet = fleet.ForTest(p.t, p.ControlPlane, opts)
	for i := range p.Size() {
		p.await("the agent to report", p.HostReady(p.Name(i), metav1.ConditionTrue, "HeartbeatReceived"), p.Tainted(p.Name(i), corev1.TaintNodeNotReady, false))
	}
	p.cordoned = map[string]bool{}
	nodes := coreinformers.NewFilteredNodeInformer(p.Kube, 0, nil, func(o *metav1.ListOptions) { o.LabelSelector = "pool=" + p.name })
	_, err := nodes.AddEventHandler(toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(_, o any) { p.observe(o.(*corev1.Node)) }})
	p.must(err)
	go nodes.RunWithContext(p.t.Context())
	toolscache.WaitForCacheSync(p.t.Context().Done(), nodes.HasSynced)
}

func (p *pool) observe(node *corev1.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cordoned[node.Name] = true; !node.Spec.Unschedulable {
		delete(p.cordoned, node.Name)
	}
	p.mostCordoned = max(p.mostCordoned, len(p.cordoned))
}

func (p *pool) assertAtMostCordoned(limit int) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mostCordoned > limit {
		p.t.Errorf("%d nodes were cordoned at once, want at most %d", p.mostCordoned, limit)
	}
}

// assertBoots takes the number of reboots of each node.
func (p *pool) assertBoots(want ...int) {
	p.t.Helper()
	for i := range want {
		if got := p.Boots(i); got != want[i] {
			p.t.Errorf("node %s rebooted %d times, want %d", p.Name(i), got, want[i])
		}
	}
}

// policy applies an automatic RepairPolicy for the pool. It has no soak, and the rest of its spec from the given lines.
func (p *pool) policy(lines ...string) {
	p.t.Helper()
	spec := ""
	for _, line := range lines {
		spec += "\n  " + line
	}
	p.apply(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: %[1]s}
spec:
  nodeSelector: {matchLabels: {pool: %[1]s}}
  mode: Automatic
  verify: {soak: 0s}%[2]s`, p.name, spec)
}

// rebootsGPUs is the rule that most tests use.
const rebootsGPUs = "rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]"

func (p *pool) breakCheck(i int, name string) {
	p.t.Helper()
	p.must(p.SetCheck(p.t.Context(), i, fettlev1alpha1.HostCheck{Check: name, Reason: "Simulated", Message: "broken"}))
}

func (p *pool) policyIs(condition string, want bool) check {
	return func(ctx context.Context) error {
		policy := &fettlev1alpha1.RepairPolicy{}
		err := p.Client.Get(ctx, client.ObjectKey{Name: p.name}, policy)
		if err == nil && apimeta.IsStatusConditionTrue(policy.Status.Conditions, condition) != want {
			return fmt.Errorf("want %s to be %t in %+v", condition, want, policy.Status)
		}
		return err
	}
}

// rollOut adds a node to a NodeWright that reboots it.
func (p *pool) rollOut(node string) {
	p.t.Helper()
	p.kubectl("label", "node", node, "rollout="+p.name)
	p.apply(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: {matchLabels: {rollout: %[1]s}}
  packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}`, p.name)
}

func (p *pool) rolloutIs(want nodewrightv1alpha1.Status) check {
	return p.shows("nodewright/"+p.name, "{.status.status}", string(want))
}
