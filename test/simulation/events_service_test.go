package simulation

import (
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// serviceEvents need a setup with technicians.
var serviceEvents = []event{(*world).needService, (*world).needService, (*world).breakPart}

// Every fault of a GPU is one of faultyGPU.
const faultyGPU, soundGPU = 0, 1

// withTechnicians adds the rules and the settings for hardware that needs service.
func withTechnicians(s *setup) { s.technicians = true }

func withProtectedJobs(s *setup) {
	withTechnicians(s)
	s.protected = jobSelector
}

func (w *world) needService(d dice) {
	m := w.anyMachine(d)
	name := pick(d, promises.FanFault, promises.LinkFault)
	m.addFault(name, fault{cure: pick(d, byReboot, byPerson, byPerson)})
	if d.oneIn(2) {
		w.later(m, d.between(time.Minute, 20*time.Minute), func() { m.removeFault(name) })
	}
}

// breakPart calls a technician, who may replace the wrong GPU or fail to cure the fault.
func (w *world) breakPart(d dice) {
	m := w.anyMachine(d)
	name := pick(d, promises.QuarantineFault, gpuFault)
	m.addFault(name, fault{cure: byPerson})
	w.later(m, d.between(time.Minute, 20*time.Minute), func() {
		m.replace(pick(d, faultyGPU, faultyGPU, soundGPU))
		if !d.oneIn(3) {
			m.removeFault(name)
		}
	})
}

func (m *machine) replace(gpu int) {
	m.w.checker.Note(m.name, "a technician replaces GPU %d", gpu)
	if gpu == faultyGPU {
		m.change(func() { m.truth.PartReplaced = time.Now() })
	}
	_ = m.agents.Load().ReplacePart(m.w.t.Context(), m.index, fleet.GPUAddress(gpu)) // the agent repeats a write that fails
}

// needServiceUnderJobs gives both kinds of fault to nodes that run jobs and other pods.
func (w *world) needServiceUnderJobs(dice) {
	const manyPerNode = 30
	w.addWorkload(workload{app: "cache", namespace: "default", ownerKind: "Job", replicas: manyPerNode, until: time.Now().Add(5 * time.Minute)})
	w.addWorkload(workload{app: promises.ProtectedApp, namespace: "default", ownerKind: "Job", replicas: manyPerNode, until: time.Now().Add(3 * time.Minute)})
	w.pass(noticeTime)
	w.nthMachine(0).addFault(promises.FanFault, fault{cure: byPerson})
	w.nthMachine(1).addFault(promises.LinkFault, fault{cure: byReboot})
}

// replaceWrongPartFirst releases a node too early. Then a power cycle erases its fault, and at last it gets the right part.
func (w *world) replaceWrongPartFirst(dice) {
	m := w.nthMachine(0)
	w.wearOutParts(0)
	w.releaseQuarantines(false)
	w.later(m, 3*time.Minute, func() {
		m.removeFault(promises.QuarantineFault)
		m.replace(soundGPU)
	})
	w.later(m, 7*time.Minute, func() { m.replace(faultyGPU) })
}
