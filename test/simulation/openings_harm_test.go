package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// harmThree lets planned work reboot three nodes into one of some kernels. The other nodes are ignored until the harm is evident.
func harmThree(offer func(*world, dice, *machine), kernels ...kernel) event {
	return func(w *world, d dice) {
		var all []*machine
		for n := range len(w.machines) {
			all = append(all, w.nthMachine(n))
		}
		victims, spares := all[:min(len(all), 3)], all[min(len(all), 3):]
		for _, m := range spares {
			w.label(m, nodewrightv1alpha1.IgnoreLabel, `"true"`)
		}
		w.pass(noticeTime)
		bad := pick(d, kernels...)
		w.setKernel(bad)
		for _, m := range victims {
			offer(w, d, m)
		}
		w.passUntil(openingTime, func() bool { return w.harmed.Load() >= 3 })
		w.setKernel(goodKernel)
		w.revealHarm(bad, victims)
		for _, m := range spares {
			w.later(m, 2*noticeTime, func() {
				w.label(m, nodewrightv1alpha1.IgnoreLabel, "null")
				offer(w, d, m)
			})
		}
	}
}

// revealHarm waits until the health gate has failed, or lets the cloud delete dead nodes.
func (w *world) revealHarm(bad kernel, victims []*machine) {
	if bad == brokenKernel {
		w.pass(defaultGateTimeout)
	}
	for _, m := range victims {
		if bad == lethalKernel && w.machines[m.name] == m && len(w.machines) > 1 {
			w.destroy(m)
		}
	}
}

// defaultGateTimeout is how long the health gate waits for a node by default.
const defaultGateTimeout = 10 * time.Minute

// failRepairs gives each machine a fault of the GPU once the repair of the last has ended, so that they are no incident.
func (w *world) failRepairs(f fault, numbers ...int) {
	for _, n := range numbers {
		finished := w.countFinished()
		w.nthMachine(n).addFault(gpuFault, f)
		w.awaitMaintenances(finished + 1)
	}
	w.pass(noticeTime)
}

// harmThreeInRepair then offers one repair to the same rule, and one to another.
func (w *world) harmThreeInRepair(dice) {
	w.failRepairs(fault{cure: byReboot, leaves: networkFault}, 0, 1, 2)
	w.breakGPUs(3)
	w.nthMachine(4).addFault(runtimeFault, fault{cure: byRestart})
}

// wearOutParts starts a fault that calls for a quarantine on some machines.
func (w *world) wearOutParts(numbers ...int) {
	w.fail(promises.QuarantineFault, byPerson, numbers...)
	w.pass(noticeTime)
}

// shareFaultAfterTrial pauses the policy until all faults are known. Otherwise more repairs may start before there is an incident.
func (w *world) shareFaultAfterTrial(dice) {
	share := func(n int) {
		m := w.nthMachine(n)
		m.addFault(gpuFault, fault{cure: byPerson})
		w.later(m, 9*time.Minute, func() { m.removeFault(gpuFault) })
	}
	share(0)
	w.awaitReboot()
	w.pauseRepairs(2 * noticeTime)
	for n := range 2 {
		share(1 + n)
	}
}

// breakBesideHold spends the budget on a sound node, and then breaks another.
func (w *world) breakBesideHold(dice) {
	w.requestPlanned(w.nthMachine(0), "steps: [{hold: {}}]")
	w.pass(2 * noticeTime)
	w.breakGPUs(1)
}

func (w *world) breakBesideSetAside(d dice) {
	w.setAside(d)
	w.pass(7 * promises.LeaseInterval)
	w.breakGPUs(3)
}

// breakDuringRollout waits for a drain, which leaves the fault some time to be seen.
func (w *world) breakDuringRollout(d dice) {
	w.rollOutReboots(d)
	w.passUntil(openingTime, func() bool {
		pods := memapi.Stored[*corev1.Pod](w.API)
		at := slices.IndexFunc(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil && w.machines[p.Spec.NodeName] != nil })
		return at >= 0 && w.machines[pods[at].Spec.NodeName].addFault(promises.QuarantineFault, fault{cure: byReboot})
	})
}

// bootSlowlyThroughOutage makes a reboot outlast an outage, and then its timeout.
func (w *world) bootSlowlyThroughOutage(d dice) {
	w.rebootSlowly(w.anyMachine(d), 25*time.Minute)
	w.awaitReboot()
	w.loseAPIServerFor(d, 12*time.Minute)
}

func (w *world) loseGPUInRepair(dice) {
	w.failRepairs(fault{cure: byReboot, leaves: promises.MissingGPU}, 0)
}

func (w *world) rollOutBesideQuarantine(d dice) {
	w.wearOutParts(0)
	w.rollOutToAll(d, nil)
}
