package simulation

import (
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// harmEvents are harmful work, wear, and what must not be mistaken for either.
var harmEvents = []event{
	(*world).shipBadKernel, (*world).shipBadKernel, (*world).wearFleet, (*world).shareFault, (*world).breakDuringWork, (*world).bootSlowly,
	(*world).setAside,
}

// kernel says what every reboot does to its machine, whoever has requested it.
type kernel int32

const (
	goodKernel kernel = iota
	// lethalKernel does not boot, and brokenKernel has no network.
	lethalKernel
	brokenKernel
	// unstableKernel loses a device some minutes after the node has returned.
	unstableKernel
)

// unstableTime is longer than any soak.
const unstableTime = 5 * time.Minute

func (w *world) setKernel(k kernel) {
	w.checker.Note("", "reboots start a %s kernel", []string{"good", "lethal", "broken", "unstable"}[k])
	w.kernel.Store(int32(k))
}

// bootsInto may be called by any goroutine.
func (w *world) bootsInto(k kernel) bool { return kernel(w.kernel.Load()) == k }

// runKernel applies the effects of the kernel after a reboot.
func (m *machine) runKernel(source promises.Source, version string) {
	w := m.w
	switch {
	case w.bootsInto(brokenKernel):
		m.harm(source, version, networkFault)
	case w.bootsInto(unstableKernel):
		w.later(m, unstableTime, func() {
			if !w.recovering.Load() && m.addFault(deviceFault, fault{cure: byPerson}) {
				w.harmed.Add(1)
			}
		})
	}
}

// shipBadKernel lets planned work reboot many nodes into a bad kernel. The cloud may replace those that break.
func (w *world) shipBadKernel(d dice) {
	w.setKernel(pick(d, lethalKernel, brokenKernel, unstableKernel, unstableKernel))
	w.after(d.between(15*time.Minute, time.Hour), func() { w.setKernel(goodKernel) })
	offer := pick(d, (*world).rollOutToAll, (*world).requestReboot, (*world).offerUpdate)
	for n := range min(len(w.machines), 6) {
		offer(w, d, w.nthMachine(n))
	}
	if d.oneIn(2) {
		w.replaceBrokenNodes(d)
	}
}

// rollOutToAll creates a NodeWright that takes up to four nodes at once, unless there is one.
func (w *world) rollOutToAll(d dice, _ *machine) {
	w.startRollout(d, "interruptionBudget: {count: 4}", goodPackage)
}

func (w *world) requestReboot(_ dice, m *machine) { w.reboot(m) }

func (w *world) offerUpdate(_ dice, m *machine) { m.addFault(updateDue, fault{cure: byReboot}) }

// wearFleet breaks a few nodes for good, one after the other, and then one that a reboot cures.
func (w *world) wearFleet(d dice) {
	var delay time.Duration
	for _, cure := range []remedy{byPerson, byPerson, byPerson, byReboot}[d.IntN(3):] {
		m := w.anyMachine(d)
		name := pick(d, gpuFault, promises.QuarantineFault)
		w.later(m, delay, func() { m.addFault(name, fault{cure: cure}) })
		delay += d.between(time.Minute, 8*time.Minute)
	}
}

// shareFault gives up to five nodes the same fault within a few minutes, as a switch does.
func (w *world) shareFault(d dice) {
	name := pick(d, gpuFault, gpuFault, promises.QuarantineFault)
	cure := pick(d, byPerson, byPerson, byReboot)
	length := d.between(10*time.Minute, 25*time.Minute)
	spread := pick(d, time.Second, 3*time.Minute)
	for n := range min(len(w.machines), 5) {
		m := w.nthMachine(len(w.machines) - 1 - n)
		w.later(m, d.between(0, spread), func() { m.addFault(name, fault{cure: cure}) })
		w.later(m, length+d.between(0, time.Minute), func() { m.removeFault(name) })
	}
}

// breakDuringWork starts a fault that calls for a quarantine, and that a reboot erases.
func (w *world) breakDuringWork(d dice) {
	w.aim(d, func(m *machine) { m.addFault(promises.QuarantineFault, fault{cure: byReboot}) })
}

// bootSlowly requests a reboot that may end after its timeout.
func (w *world) bootSlowly(d dice) {
	w.rebootSlowly(w.anyMachine(d), d.between(6*time.Minute, 25*time.Minute))
}

func (w *world) rebootSlowly(m *machine, length time.Duration) {
	w.checker.Note(m.name, "the next reboot takes %s", length)
	m.change(func() { m.slowBoot = length })
	w.requestPlanned(m, "steps: ["+timedRebootStep+"]")
}

// setAside cordons three nodes and switches them off.
func (w *world) setAside(dice) {
	for n := range min(len(w.machines)-1, 3) {
		if m := w.nthMachine(n); w.cordon(m) {
			m.addFault(promises.Dead, fault{cure: byPowerCycle})
		}
	}
}
