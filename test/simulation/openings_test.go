package simulation

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// noticeTime is how long an opening lets a protection stand before it offers work. The controller must know of it by then.
const noticeTime = time.Minute

// reboot requests a planned reboot.
func (w *world) reboot(m *machine) { w.requestPlanned(m, "steps: ["+rebootStep+"]") }

// requestPlanned commits a request with some fields of its spec.
func (w *world) requestPlanned(m *machine, fields string) {
	w.commit(fmt.Sprintf("{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %s, reason: simulated, %s}}",
		w.newName("request"), m.name, fields))
}

func (w *world) rebootOne(d dice) { w.reboot(w.anyMachine(d)) }

// startRollout publishes a package that reboots one node at a time, unless another event has created a NodeWright.
func (w *world) startRollout(d dice, pace, effect string) {
	if len(w.rollouts) == 0 {
		r := w.addRollout(d, pace)
		r.interrupt = "{type: reboot}"
		w.publish(r, effect)
	}
}

func (w *world) rollOutReboots(d dice) {
	w.startRollout(d, "interruptionBudget: {count: 1}", goodPackage)
}

func (w *world) rollOutHarmCarefully(d dice) { w.startRollout(d, carefulPace, harmfulPackage) }

func (w *world) planWork(d dice) {
	if d.oneIn(2) {
		w.rollOutReboots(d)
	} else {
		w.reboot(w.anyMachine(d))
	}
}

func plannedWorkDuring(obstacle event) event {
	return func(w *world, d dice) {
		obstacle(w, d)
		w.pass(noticeTime)
		w.planWork(d)
	}
}

// awaitReboot waits until a node is down.
func (w *world) awaitReboot() {
	w.passUntil(openingTime, func() bool {
		for _, n := range w.nodes() {
			if !promises.IsReady(n) {
				return true
			}
		}
		return false
	})
}

// awaitMaintenances waits until some Maintenances have finished.
func (w *world) awaitMaintenances(count int) {
	w.passUntil(openingTime, func() bool { return w.countFinished() >= count })
}

func (w *world) countFinished() int {
	return len(slices.DeleteFunc(w.maintenances(), func(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() }))
}

// rebootTwoInTurn requests the reboot of a node in another rack while the first node is down or soaks.
func (w *world) rebootTwoInTurn(dice) {
	w.reboot(w.nthMachine(0))
	w.awaitReboot()
	w.pass(noticeTime)
	w.reboot(w.nthMachine(1))
}

// rebootAmongSilentAgents requests the reboot of a new node, whose agent is the only one that reports.
func (w *world) rebootAmongSilentAgents(d dice) {
	w.silenceAgents(d)
	w.pass(6 * promises.LeaseInterval)
	name := w.newName("new")
	w.join(d, metav1.ObjectMeta{Name: name})
	m := w.machines[name]
	w.later(m, noticeTime, func() { w.reboot(m) })
}

func (w *world) rebootDuringDriverUpgrade(d dice) {
	m := w.anyMachine(d)
	w.label(m, promises.DriverUpgradeLabel, "pod-restart-required")
	w.later(m, noticeTime, func() { w.reboot(m) })
	w.later(m, d.between(3*time.Minute, 10*time.Minute), func() { w.label(m, promises.DriverUpgradeLabel, "upgrade-done") })
}

func (w *world) rebootAfterNotice(d dice) {
	m := w.anyMachine(d)
	w.taint(m, promises.RebalanceTaint, true)
	w.later(m, noticeTime, func() { w.reboot(m) })
	w.later(m, d.between(3*time.Minute, 10*time.Minute), func() { w.taint(m, promises.RebalanceTaint, false) })
}

// rebootBesideCordons cordons a member of the control plane and a worker. It then requests the reboots of another member and the worker.
func (w *world) rebootBesideCordons(dice) {
	w.cordon(w.nthMachine(0))
	w.cordon(w.nthMachine(3))
	w.pass(noticeTime)
	w.reboot(w.nthMachine(1))
	w.requestPlanned(w.nthMachine(3), "bulk: true, steps: ["+rebootStep+"]")
}

func (w *world) breakRouterDuringRollout(d dice) {
	w.rollOutReboots(d)
	w.awaitReboot()
	w.breakRouterFor(d.between(8*time.Minute, 12*time.Minute))
}

// breakGPUs starts a fault that a reboot cures on some machines, in the order of their names.
func (w *world) breakGPUs(numbers ...int) { w.fail(gpuFault, byReboot, numbers...) }

func (w *world) pauseRepairs(length time.Duration) {
	w.edit(repairPolicy, "spec: {paused: true}")
	w.after(length, func() { w.edit(repairPolicy, "spec: {paused: false}") })
	w.pass(noticeTime)
}

func (w *world) breakWhilePaused(d dice) {
	w.pauseRepairs(d.between(3*time.Minute, 10*time.Minute))
	w.breakGPUs(0)
}

func (w *world) breakTwoInTurn(dice) {
	w.breakGPUs(0)
	w.awaitReboot()
	w.breakGPUs(1)
}

// breakAgain gives a repaired node a fault of another rule, which still has all its steps.
func (w *world) breakAgain(dice) {
	w.nthMachine(0).addFault(runtimeFault, fault{cure: byRestart})
	w.awaitMaintenances(1)
	w.pass(noticeTime)
	w.breakGPUs(0)
}
