package scenarios

import (
	"cmp"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

var (
	pendingRemap = fleet.Failure("gpu-memory", "RowRemapPending", fleet.GPUAddress(1))
	failedRemap  = fleet.Failure("gpu-memory", "RowRemapFailed", fleet.GPUAddress(1))
	resetXid     = fleet.Failure("gpu-xid", "XidResetAdvised", fleet.GPUAddress(1))
	overheating  = fleet.Failure("gpu-clocks", "GPUOverheating", fleet.GPUAddress(1))
	failedSupply = fleet.Failure("bmc", "PowerSupplyFailed", "PSU 2")
	wornDisk     = fleet.Failure("nvme-health", "NVMeCriticalWarning", "nvme0")
	lostPort     = fleet.Failure("infiniband", "InfiniBandPortLost", fleet.CardAddress(1))
)

const (
	bootTime = 5 * time.Minute
	// restartTime is that of a unit. It is long enough for a test to observe.
	restartTime = 3 * time.Minute
	// repairTime covers the drain, the reboot and the verification of one node.
	repairTime = 12 * time.Minute
	// incidentGap separates faults that are not one incident.
	incidentGap = 11 * time.Minute
)

// gpuFleet is a cluster with the shipped manifests: the rules are enforced, repairs are automatic, and Jobs are protected. Its methods
// take the numbers of GPU nodes.
type gpuFleet struct {
	*pool
	setup  fleetSetup
	loader *plugin.Loader

	// stateMu guards the rest.
	stateMu sync.Mutex
	nodes   map[string]*corev1.Node
	// lostPod has the nodes from which the controller has removed a pod.
	lostPod map[string]bool
	// waves has the number of reboots in each period during which any node was down.
	waves          []int
	down, mostDown int
	// versions has the version of the package that each node has applied last.
	versions map[int]string
	// atNextBoot has what the next boot of each node changes.
	atNextBoot map[int][]func()
}

// fleetSetup describes a gpuFleet.
type fleetSetup struct {
	gpuNodes, cpuNodes int
	// nodesPerRack puts the GPU nodes into racks, and sets disruption.wholeRacks.
	nodesPerRack int
	// bootTime replaces the constant.
	bootTime time.Duration
	// bootsSlowly selects nodes that take twice as long. It may be nil.
	bootsSlowly func(int) bool
	// electsLeader and providerKeys are the controller's flags.
	electsLeader bool
	providerKeys []string
	// onlyPolicies leaves out the readiness rules and the selectors of jobs.
	onlyPolicies bool
	// schedule is a further check of the GPU nodes. It may be nil.
	schedule *fleet.GPUTestSchedule
	// taskFails, taskCures and beforeInstall may be nil.
	taskFails     func(int, stages.Task) bool
	taskCures     func(int, stages.Task) []string
	beforeInstall func(*gpuFleet)
}

// onFleets runs a subtest for each number of GPU nodes.
func onFleets(t *testing.T, sizes []int, scenario func(*gpuFleet)) {
	for _, size := range sizes {
		fleetSetup{gpuNodes: size}.runAs(t, fmt.Sprint(size, " nodes"), scenario)
	}
}

func (s fleetSetup) runAs(t *testing.T, name string, scenario func(*gpuFleet)) {
	t.Run(name, func(t *testing.T) { s.run(t, scenario) })
}

func (s fleetSetup) run(t *testing.T, scenario func(*gpuFleet)) {
	simulate(t, func(t *testing.T, f *fixture) {
		kube, err := kubernetes.NewForConfig(f.sim.Connect(simcluster.AdminUser).Config())
		must.NoError(t, err)
		g := &gpuFleet{
			pool: f.objects(t), setup: s, loader: &plugin.Loader{Kube: kube, Namespace: namespace},
			nodes: map[string]*corev1.Node{}, lostPod: map[string]bool{}, versions: map[int]string{}, atNextBoot: map[int][]func(){},
		}
		g.repairPolicy = "default"
		f.sim.OnWrite(g.recordWrite)
		g.startNodes(s)
		if s.beforeInstall != nil {
			s.beforeInstall(g)
		}
		time.Sleep(2 * time.Hour) // the nodes are not new
		g.install()
		scenario(g)
	})
}

func (g *gpuFleet) startNodes(s fleetSetup) {
	g.Fleet = g.f.sim.StartFleet(fleet.Options{
		Nodes: s.gpuNodes, GPUs: 2, Prefix: g.name + "-", Labels: map[string]string{corev1.LabelOSStable: "linux", "pool": g.name},
		GPUTestSchedule: s.schedule, Booted: g.finishBoot, Work: &fleet.Work{Takes: s.onlyInterruptsTakeTime, Fails: s.taskFails, Cures: s.taskCures, Starts: g.recordTask},
		Customize: func(i int, n *corev1.Node) {
			if s.nodesPerRack > 0 {
				n.Labels[cliqueLabel] = rackName(i / s.nodesPerRack)
			}
			n.Spec.ProviderID = "metal://" + n.Name
			n.Status.Capacity = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("2")}
			n.Status.Allocatable = n.Status.Capacity
		},
	})
	if s.cpuNodes > 0 {
		g.f.sim.StartFleet(fleet.Options{Nodes: s.cpuNodes, Prefix: "cpus-", Labels: map[string]string{corev1.LabelOSStable: "linux"}})
	}
}

func (s fleetSetup) onlyInterruptsTakeTime(i int, task stages.Task) time.Duration {
	if task.Stage == stages.Interrupt && task.Disruption.Type == stages.Service {
		return restartTime
	}
	if task.Stage == stages.Interrupt && s.bootsSlowly != nil && s.bootsSlowly(i) {
		return 2 * bootTime
	}
	if task.Stage == stages.Interrupt {
		return cmp.Or(s.bootTime, bootTime)
	}
	return 0
}

func (g *gpuFleet) install() {
	g.applyFile("deploy/rollouts/fleetpolicy.yaml")
	g.applyFile("deploy/repair/repairpolicy.yaml")
	g.patch("repairpolicy/default", "{mode: Automatic}")
	if g.setup.nodesPerRack > 0 {
		g.patch("fleetpolicy/default", "{disruption: {wholeRacks: true, topologyKey: "+cliqueLabel+"}}")
	}
	if !g.setup.onlyPolicies {
		g.protectCommonJobs()
		for _, rule := range []string{"gpu-hardware", "hardware-service", "network-ready", "storage-bootstrap"} {
			g.f.createExampleRule(g.t, rule, enforce)
		}
	}
	g.startLeader()
}

func (g *gpuFleet) startLeader() {
	g.leader = g.f.startController(g.t, func(o *controller.Options) {
		o.LeaderElect = g.setup.electsLeader
		o.ProviderKeys = g.setup.providerKeys
	})
	time.Sleep(3 * time.Minute)
	must.NoError(g.t, g.fleetIs("Normal")(g.t.Context()))
}

func (g *gpuFleet) recordWrite(w memapi.Write) {
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	if pod, ok := w.Old.(*corev1.Pod); ok && w.Request.User == simcluster.ControllerUser && (w.New == nil || w.New.GetDeletionTimestamp() != nil) {
		g.lostPod[pod.Spec.NodeName] = true
	}
	node, ok := w.New.(*corev1.Node)
	if !ok {
		return
	}
	isDown := func(n *corev1.Node) bool {
		return n != nil && conditionOf(n, corev1.NodeReady).Status != corev1.ConditionTrue
	}
	switch was, is := isDown(g.nodes[node.Name]), isDown(node); {
	case is && !was:
		if g.down == 0 {
			g.waves = append(g.waves, 0)
		}
		g.waves[len(g.waves)-1]++
		g.down++
		g.mostDown = max(g.mostDown, g.down)
	case was && !is:
		g.down--
	}
	g.nodes[node.Name] = node
}

func (g *gpuFleet) recordTask(i int, run fleet.Run) {
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	if run.Stage == stages.Apply || run.Stage == stages.Upgrade {
		g.versions[i] = run.Version
	}
}

func (g *gpuFleet) finishBoot(i int) {
	g.stateMu.Lock()
	changes := g.atNextBoot[i]
	delete(g.atNextBoot, i)
	g.stateMu.Unlock()
	for _, change := range changes {
		change()
	}
}

// onNextBoot changes each node once, before its agent reports.
func (g *gpuFleet) onNextBoot(nodes []int, change func(i int) error) {
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	for _, i := range nodes {
		g.atNextBoot[i] = append(g.atNextBoot[i], func() { _ = change(i) }) // the agent is down, so this writes nothing
	}
}

// span returns the numbers from first up to, but without, end.
func span(first, end int) (nodes []int) {
	for i := first; i < end; i++ {
		nodes = append(nodes, i)
	}
	return nodes
}

func (g *gpuFleet) all() []int { return span(0, g.Size()) }

// fail begins a fault that no reboot cures.
func (g *gpuFleet) fail(fault fettlev1alpha1.HostCheck, nodes ...int) {
	for _, i := range nodes {
		must.NoError(g.t, g.SetCheck(g.t.Context(), i, fault))
	}
}

func (g *gpuFleet) failUntilReboot(fault fettlev1alpha1.HostCheck, nodes ...int) {
	g.onNextBoot(nodes, func(i int) error { return g.ClearCheck(g.t.Context(), i, fault.Check) })
	g.fail(fault, nodes...)
}

func (g *gpuFleet) endFault(fault fettlev1alpha1.HostCheck, nodes ...int) {
	for _, i := range nodes {
		must.NoError(g.t, g.ClearCheck(g.t.Context(), i, fault.Check))
	}
}

// quarantineFirst gives each of the first nodes one of the faults, at different times, and waits for their tickets.
func (g *gpuFleet) quarantineFirst(faults ...fettlev1alpha1.HostCheck) {
	g.t.Helper()
	for i, fault := range faults {
		g.fail(fault, i)
		g.after(incidentGap)
		g.within(time.Hour, g.tickets().are(span(0, i+1)...))
	}
}

func (g *gpuFleet) powerOff(i int) { must.NoError(g.t, g.KillNode(g.t.Context(), i)) }

func (g *gpuFleet) powerOn(i int) { must.NoError(g.t, g.RestoreNode(g.t.Context(), i)) }

// service ends a fault while its node is switched off. A GPU that the fault names gets a new serial number.
func (g *gpuFleet) service(fault fettlev1alpha1.HostCheck, i int) {
	g.powerOff(i)
	g.after(bootTime)
	must.NoError(g.t, g.ReplacePart(g.t.Context(), i, fault.Subjects[0]))
	g.endFault(fault, i)
	g.powerOn(i)
}

// release ends the quarantines and holds of a node, as `kubectl fettle release` does.
func (g *gpuFleet) release(i int) {
	all, err := g.maintenancesOf(g.t.Context(), g.Name(i))
	must.NoError(g.t, err)
	for _, m := range all {
		if m.Quarantines() || maintenance.IsOnHold(&m) {
			g.patch("maintenance/"+m.Name, "{released: true}")
		}
	}
}

// startPod starts a pod, unless it still runs.
func (g *gpuFleet) startPod(name string, i int, owner metav1.OwnerReference, labels map[string]string) {
	owner.UID = types.UID(owner.Name)
	owner.Controller = new(true)
	must.NoError(g.t, client.IgnoreAlreadyExists(g.Client.Create(g.t.Context(), &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: name, Labels: labels, OwnerReferences: []metav1.OwnerReference{owner},
		Spec:   corev1.PodSpec{NodeName: g.Name(i), Containers: []corev1.Container{{Name: "main", Image: "example.com/main"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	})))
	g.f.deliverWrites()
}

// startJob starts one Job that spans the nodes.
func (g *gpuFleet) startJob(nodes ...int) {
	job := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: fmt.Sprint("training-", nodes[0])}
	for _, i := range nodes {
		g.startPod(fmt.Sprint("job-", i), i, job, map[string]string{"batch.kubernetes.io/job-name": job.Name})
	}
}

// startJobs starts a Job on each node.
func (g *gpuFleet) startJobs(nodes ...int) {
	for _, i := range nodes {
		g.startJob(i)
	}
}

func (g *gpuFleet) endJobs(nodes ...int) {
	for _, i := range nodes {
		must.NoError(g.t, client.IgnoreNotFound(g.Client.Delete(g.t.Context(), named(fmt.Sprint("pod/default/job-", i)), client.GracePeriodSeconds(0))))
	}
}

// startReplicas starts a pod of the Deployment web on each node.
func (g *gpuFleet) startReplicas(nodes ...int) {
	replicaSet := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-5d8f"}
	for _, i := range nodes {
		g.startPod(fmt.Sprint("web-", i), i, replicaSet, map[string]string{"app": "web", "pod-template-hash": "5d8f"})
	}
}

// rollOutDriver applies a NodeWright that reboots all GPU nodes.
func (g *gpuFleet) rollOutDriver(version string) {
	g.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %[1]s}, spec: {nodeSelectors: {matchLabels: {pool: %[1]s}},
  packages: {driver: {version: %[2]s, image: example.com/driver, interrupt: {type: reboot}}}}}`, g.name, version)
}

// freeze starts a freeze.
func (g *gpuFleet) freeze(d time.Duration) {
	now := time.Now().UTC()
	g.patch("fleetpolicy/default", fmt.Sprintf("{freezes: [{name: launch, from: %q, until: %q}]}", now.Format(time.RFC3339), now.Add(d).Format(time.RFC3339)))
	g.after(time.Minute)
}
