package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// rackFaultEvents need a cluster with whole racks.
var rackFaultEvents = []event{(*world).failRack, (*world).failRack, (*world).failOne}

// rackEvents replace shippedEvents in such a cluster.
var rackEvents = slices.Concat(shippedEvents, []event{(*world).rollOutWidely, (*world).rebootAll, (*world).failRack, (*world).loseClique})

// inRacks is like shipped, with disruption.wholeRacks. The last rack may be smaller.
func inRacks(gpuNodes, cpuNodes, rackSize int) func(*setup) {
	return func(s *setup) {
		shipped(gpuNodes, cpuNodes)(s)
		s.rackSize = rackSize
	}
}

func (s setup) rackOf(node int) string { return fmt.Sprint("rack-", node/s.rackSize) }

// failRack gives one fault to all of a rack, or to half of it. Those nodes may lose their label.
func (w *world) failRack(d dice) {
	rack := w.setup.rackOf(d.IntN(w.setup.gpuNodes))
	nodes := slices.DeleteFunc(d.Perm(w.setup.gpuNodes), func(n int) bool { return w.setup.rackOf(n) != rack })
	if d.oneIn(4) {
		nodes = nodes[len(nodes)/2:]
	}
	if d.oneIn(2) {
		w.hideCliques(d, nodes...)
	}
	w.failChosen(d, func() []int { return nodes })
}

func (w *world) loseClique(d dice) { w.hideCliques(d, d.IntN(w.setup.gpuNodes)) }

// hideCliques removes the label of some nodes for a while, or sets it to zeros.
func (w *world) hideCliques(d dice, nodes ...int) {
	for _, n := range nodes {
		m := w.nthMachine(n)
		w.label(m, promises.CliqueLabel, pick(d, "null", "null", "00000000-0000-0000-0000-000000000000.0"))
		w.later(m, d.between(2*time.Minute, 20*time.Minute), func() { w.label(m, promises.CliqueLabel, w.setup.rackOf(n)) })
	}
}

// failRackBesideStray needs racks of six.
func (w *world) failRackBesideStray(d dice) {
	w.hideCliques(d, 0, 1, 2, 3, 4, 5)
	w.fail(promises.GPULost, pick(d, byReboot, byPerson), 6, 0, 1, 2, 3, 4, 5)
}

// inSmallRacks shapes three racks of three nodes, under random policies.
func inSmallRacks(s *setup) {
	s.size = 9
	s.members = 0
	s.protected = jobSelector
	s.disruption = "{maxUnavailable: 1, wholeRacks: true, topologyKey: " + promises.RackLabel + "}"
}

func (w *world) rebootAll(dice) {
	for _, n := range w.nodes() {
		w.requestPlanned(w.machines[n.Name], "bulk: true, steps: ["+rebootStep+"]")
	}
}

func (w *world) prolongBoot(nth int) {
	m := w.nthMachine(nth)
	m.change(func() { m.rebootTime = 4 * time.Minute })
}

func (w *world) rebootInTwoRacks(d dice) {
	w.prolongBoot(0)
	w.rebootTwoInTurn(d)
}

// rollOutBesideJobs gives each small rack one job, and one node that boots slowly.
func (w *world) rollOutBesideJobs(d dice) {
	job := workload{app: promises.ProtectedApp, namespace: "default", ownerKind: "Job", replicas: 3, until: time.Now().Add(4 * time.Minute)}
	w.addWorkload(job)
	for rack := range 3 {
		w.startPod(job, w.nthMachine(rack).name)
		w.prolongBoot(3 + rack)
	}
	w.after(time.Minute, func() { w.rollOutWidely(d) })
}

// rollOutPastCordon uncordons a node once the rest of its small rack has returned without it, and another rack has the budget.
func (w *world) rollOutPastCordon(d dice) {
	skipped := w.nthMachine(6)
	w.cordon(skipped)
	w.pass(noticeTime)
	w.rollOutWidely(d)
	w.awaitReboot()
	w.passUntil(openingTime, func() bool { return promises.TakesPods(w.node(w.nthMachine(0))) })
	w.prolongBoot(1)
	w.reboot(w.nthMachine(1))
	w.pass(noticeTime)
	w.later(skipped, 0, func() { w.edit(w.node(skipped), "spec: {unschedulable: false}") })
}
