package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
)

func TestMaintenancesAndRepairs(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*pool){
		"a repair passes the budget that other work shares": sharesTheBudget,
		"other controllers are told and obeyed":             coexists,
		"a hold lasts until it is released or deleted":      holds,
		"dry run only counts and Approve waits":             obeysModes,
		"steps that cure nothing end in quarantine":         endsInQuarantine,
		"a halted policy still returns a recovered node":    haltsAndResumes,
		"a dead kubelet gets the external step":             powerCycles,
		"a window closes during the drain":                  obeysWindows,
		"the Node is recreated during a repair":             leavesANewNodeAlone,
	} {
		t.Run(name, func(t *testing.T) { simulate(t, onPool(scenario)) })
	}
}

// onPool runs a scenario with a controller and the shipped FleetPolicy.
func onPool(scenario func(*pool)) func(*testing.T, *fixture) {
	return func(t *testing.T, f *fixture) {
		p := f.objects(t)
		p.applyFile("deploy/rollouts/fleetpolicy.yaml")
		p.leader = f.startController(t)
		scenario(p)
	}
}

// restart replaces the controller, and leaves the cluster without one for a time.
func (p *pool) restart(gap time.Duration) {
	p.leader.Stop()
	time.Sleep(gap)
	p.leader = p.f.startController(p.t)
}

// read returns a file, whose path is relative to the repository.
func (p *pool) read(path string) string {
	content, err := os.ReadFile(repoRoot + path)
	must.NoError(p.t, err)
	return string(content)
}

func (p *pool) applyFile(path string) { p.apply("%s", p.read(path)) }

// liftBudget lets all nodes be unavailable at once.
func (p *pool) liftBudget() { p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1000}}") }

// inRealTime returns a setting that shortens a wait on a real API server. In simulated time, the default applies.
func (p *pool) inRealTime(setting string) string {
	if p.f.sim != nil {
		return ""
	}
	return setting
}

// pool is the simulated nodes of one test.
type pool struct {
	*stack.Stack // only for its client and its checks
	*fleet.Fleet
	t    *testing.T
	f    *fixture
	name string
	// repairPolicy names the RepairPolicy of the nodes if that is not called after the pool.
	repairPolicy string
	leader       *simcluster.Controller
	// gpus is for the fleet.Options of the next start.
	gpus int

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
	opts.GPUs = max(opts.GPUs, p.gpus)
	p.Fleet = p.f.startFleet(p.t, opts)
	for i := range p.Size() {
		p.awaitState("the agent to report", p.HostReady(p.Name(i), metav1.ConditionTrue, "HeartbeatReceived"), p.Tainted(p.Name(i), corev1.TaintNodeNotReady, false))
	}
	p.cordoned = map[string]bool{}
	nodes, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
	must.NoError(p.t, err)
	go func() {
		for e := range nodes.ResultChan() {
			if node, ok := e.Object.(*corev1.Node); ok {
				p.observe(node)
			}
		}
	}()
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

// policy applies an automatic RepairPolicy for the pool. The given lines are the rest of its spec.
func (p *pool) policy(lines ...string) {
	p.t.Helper()
	spec := p.inRealTime("\n  verify: {soak: 0s}")
	for _, line := range lines {
		spec += "\n  " + line
	}
	p.apply(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: %[1]s}
spec:
  nodeSelector: {matchLabels: {pool: %[1]s}}
  mode: Automatic%[2]s`, p.name, spec)
}

// rebootsGPUs is the rule that most tests use.
const rebootsGPUs = "rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]"

func (p *pool) breakCheck(i int, name string) {
	p.t.Helper()
	must.NoError(p.t, p.SetCheck(p.t.Context(), i, fettlev1alpha1.HostCheck{Check: name, Reason: "Simulated", Message: "broken"}))
}

func (p *pool) policyName() string { return cmp.Or(p.repairPolicy, p.name) }

func (p *pool) policyIs(condition string, want bool) check {
	return func(ctx context.Context) error {
		policy := &fettlev1alpha1.RepairPolicy{}
		err := p.Client.Get(ctx, client.ObjectKey{Name: p.policyName()}, policy)
		if err == nil && apimeta.IsStatusConditionTrue(policy.Status.Conditions, condition) != want {
			return fmt.Errorf("want %s to be %t in %+v", condition, want, policy.Status)
		}
		return err
	}
}

// rollOut adds a node to a NodeWright that reboots it.
func (p *pool) rollOut(node string) {
	p.t.Helper()
	p.label(node, "rollout", p.name)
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
