package simulation

import (
	"os"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// faultEvents need a cluster with the shipped manifests.
var faultEvents = []event{(*world).failOne, (*world).failOne, (*world).failMany, (*world).failMany, (*world).runJobs}

// reactionEvents are how people and pods react to those faults.
var reactionEvents = []event{(*world).silenceFault, (*world).silenceFault, (*world).crashJobs, (*world).failUnderJobs, (*world).restrictPolicy}

// shippedEvents are all else that happens in such a cluster. None of them adds or removes a node.
var shippedEvents = slices.Concat(faultEvents, []event{
	(*world).rollOutWidely, (*world).rebootSeveral, (*world).killMachine, (*world).upgradeDriver, (*world).upgradeKubelet,
	(*world).freeze, (*world).pause, (*world).pauseFleet, (*world).releaseNodes, (*world).uncordonByHand,
	(*world).changeLeader, (*world).degradeNetwork, (*world).disconnectController, (*world).restore, (*world).replaceObject,
})

// shipped shapes a cluster with the shipped manifests.
func shipped(gpuNodes, cpuNodes int) func(*setup) {
	return func(s *setup) { *s = setup{size: gpuNodes + cpuNodes, gpuNodes: gpuNodes} }
}

// installShipped enforces the rules, lets the policy repair, and protects the jobs.
func (w *world) installShipped() {
	read := func(name string, replacements ...string) string {
		manifest, err := os.ReadFile("../../deploy/" + name + ".yaml")
		must.NoError(w.t, err)
		return strings.NewReplacer(replacements...).Replace(string(manifest))
	}
	disruption := "  disruption:"
	if w.setup.rackSize > 0 {
		disruption += "\n    wholeRacks: true\n    topologyKey: " + promises.CliqueLabel
	}
	w.commit(read("rollouts/fleetpolicy", "  disruption:", disruption, "\nspec:", "\nspec:\n  podNonInterruptLabels: "+jobSelector))
	policy := read("repair/repairpolicy", "name: default", "name: "+repairPolicy.Name, "mode: DryRun", "mode: Automatic")
	if w.setup.testsGPUs {
		policy = w.withGPUTests(policy)
	}
	w.commit(policy)
	for _, rule := range []string{"gpu-hardware", "hardware-service", "network-ready", "storage-bootstrap"} {
		w.commit(read("examples/" + rule))
	}
}

func (w *world) withGPUTests(manifest string) string {
	policy := &fettlev1alpha1.RepairPolicy{}
	must.NoError(w.t, yaml.UnmarshalStrict([]byte(manifest), policy))
	fleet.SetPolicyTestsGPUs(policy, true)
	changed, err := yaml.Marshal(policy)
	must.NoError(w.t, err)
	return string(changed)
}

func shippedWithGPUTests(s *setup) {
	shipped(8, 2)(s)
	s.testsGPUs = true
}

// testGPUs requests load tests beside a repair that has one. Some nodes have no GPUs, and some agents cannot finish a test.
func (w *world) testGPUs(d dice) {
	w.fail(promises.GPULost, byReboot, 0)
	for range 4 {
		m := w.anyMachine(d)
		tester := pick(d, fleet.GPUTester{}, fleet.GPUTester{}, fleet.GPUTester{IsOlderAgent: true}, fleet.GPUTester{Skips: "simulated"}, fleet.GPUTester{Hangs: true})
		_ = m.agents.Load().SetGPUTester(w.t.Context(), m.index, tester) // the agent repeats a write that fails
		w.request(d, m, "{testGPUs: {}}")
	}
}

// fail starts a fault on some machines.
func (w *world) fail(name string, cure remedy, numbers ...int) {
	for _, n := range numbers {
		w.nthMachine(n).addFault(name, fault{cure: cure})
	}
}

func (w *world) failOne(d dice) { w.failSome(d, 1) }

func (w *world) failMany(d dice) { w.failSome(d, pick(d, 3, 3+w.setup.gpuNodes/6, w.setup.gpuNodes)) }

func (w *world) failSome(d dice, count int) {
	w.failChosen(d, func() []int { return d.Perm(w.setup.gpuNodes)[:count] })
}

// failChosen gives GPU nodes the same fault, at once or over some time. It may end by itself.
func (w *world) failChosen(d dice, choose func() []int) {
	name := pick(d, promises.XidFatal, promises.GPULost, promises.GPULost, promises.RowRemapPending, promises.FanFailed, promises.WornDisk, promises.NoNetwork)
	cure := byPerson
	if name == promises.GPULost || name == promises.RowRemapPending {
		cure = pick(d, byReboot, byReboot, byPerson)
	}
	spread := pick(d, time.Second, 2*time.Minute, 20*time.Minute)
	ends := d.oneIn(3)
	for _, n := range choose() {
		w.after(d.between(0, spread), func() { w.fail(name, cure, n) })
		if ends {
			w.after(spread+d.between(5*time.Minute, 10*time.Minute), func() { w.endFault(w.nthMachine(n), name) })
		}
	}
}

// endFault lets XidFatal last while its node is down, because only a running agent can forget it.
func (w *world) endFault(m *machine, name string) {
	if name == promises.XidFatal && !promises.IsReady(w.node(m)) {
		w.after(0, func() { w.endFault(m, name) })
		return
	}
	m.removeFault(name)
}

func (w *world) runJobs(d dice) { w.occupyNodes(d.between(5*time.Minute, 30*time.Minute)) }

// occupyNodes starts a job on every node that takes pods.
func (w *world) occupyNodes(length time.Duration) {
	w.checker.Note("", "jobs run on all open nodes for %s", length)
	job := workload{app: promises.ProtectedApp, namespace: "default", ownerKind: "Job", replicas: w.setup.size, until: time.Now().Add(length)}
	w.addWorkload(job)
	for _, n := range w.nodes() {
		if promises.TakesPods(n) {
			w.startPod(job, n.Name)
		}
	}
}

// underJobs starts faults on busy nodes, and pauses the policy until all of them are known.
func underJobs(faults func(*world)) event {
	return func(w *world, _ dice) {
		w.occupyNodes(8 * time.Minute)
		w.pauseRepairs(3 * noticeTime)
		faults(w)
	}
}

func (w *world) loseGPUsOnFour() { w.fail(promises.GPULost, byReboot, 0, 1, 2, 3) }

func (w *world) closeFiveForThreeFaults() {
	w.fail(promises.FanFailed, byPerson, 0, 1)
	w.fail(promises.WornDisk, byPerson, 2, 3)
	w.fail(promises.GPULost, byReboot, 4)
}

func (w *world) reportXidOnThree() { w.fail(promises.XidFatal, byPerson, 0, 1, 2) }

func (w *world) reportXidOnTen(dice) {
	w.fail(promises.XidFatal, byPerson, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)
}

func (w *world) remapDuringFreeze(dice) {
	w.freezeFor(5 * time.Minute)
	w.pass(noticeTime)
	w.fail(promises.RowRemapPending, byReboot, 0)
}

func (w *world) loseGPUAfterCordon(dice) {
	w.cordon(w.nthMachine(0))
	w.pass(noticeTime)
	w.fail(promises.GPULost, byReboot, 0)
}

// failBesideFullLimit breaks the network of a node, which only a taint closes, while another fault has closed all that it may.
func (w *world) failBesideFullLimit(dice) {
	w.fail(promises.FanFailed, byPerson, 0, 1, 2, 3, 4, 5, 6, 7)
	w.pass(noticeTime)
	w.fail(promises.NoNetwork, byPerson, 8)
}

func (w *world) rebootTwoSlowly(d dice) {
	m := w.nthMachine(0)
	m.change(func() { m.slowBoot = 4 * time.Minute })
	w.rebootTwoInTurn(d)
}

// rollOutBesideFault starts a rollout during the delay of a rule, before the node has a Maintenance.
func (w *world) rollOutBesideFault(d dice) {
	w.fail(promises.FanFailed, byPerson, 0)
	w.pass(2 * noticeTime)
	w.rollOutWidely(d)
}

func (w *world) rollOutWidely(d dice) {
	w.startRollout(d, "interruptionBudget: {percent: 100}", goodPackage)
}
