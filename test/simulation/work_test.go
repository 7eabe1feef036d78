package simulation

import (
	"fmt"
	"strconv"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// workEvents give Fettle something to do.
var workEvents = []event{
	(*world).rollOut, (*world).rollOut, (*world).breakMachine, (*world).breakMachine, (*world).requestMaintenance,
	(*world).rebootSeveral, (*world).requestRerun, (*world).requestReplacement, (*world).wearOut,
}

const (
	restartStep     = "{restartUnits: {units: [containerd]}}"
	packageStep     = "{runPackage: {image: example.com/reset, version: 1.0.0}}"
	rebootStep      = "{reboot: {}}"
	timedRebootStep = "{reboot: {}, timeout: 8m}"
	externalStep    = "{external: {template: {apiVersion: example.com/v1, kind: PowerCycleTemplate, namespace: default, name: bmc}}, timeout: 10m}"
	replaceStep     = "{replace: {}, timeout: 10m}"
	holdStep        = "{hold: {}}"
	quarantineStep  = "{quarantine: {}}"
)

// steps chooses the steps of a repair or a request.
func steps(d dice) string {
	return pick(d, rebootStep, timedRebootStep, externalStep, packageStep+","+rebootStep, rebootStep+","+externalStep, rebootStep+","+replaceStep)
}

// protection chooses a podNonInterruptLabels.
func protection(d dice) string {
	return pick(d, "null", jobSelector)
}

// rollout is a NodeWright with one package of the same name.
type rollout struct {
	name, interrupt, settings string
	major                     int
	// effect is the end of the version, such as goodPackage.
	effect string
	pinned bool
}

func (r *rollout) version() string { return fmt.Sprintf("%d.0%s", r.major, r.effect) }

func (r *rollout) object() *nodewrightv1alpha1.NodeWright {
	return &nodewrightv1alpha1.NodeWright{Name: r.name}
}

// carefulPace rolls out to one node at a time, and halts at the first failure.
const carefulPace = "deploymentPolicy: careful"

func (w *world) addRollout(d dice, pace string) *rollout {
	r := &rollout{
		name:      []string{"kernel", "tuning"}[len(w.rollouts)],
		interrupt: pick(d, "{type: reboot}", "{type: reboot}", "{type: reboot}", "{type: service, services: [containerd]}", "null"),
		settings:  fmt.Sprintf("%s, podNonInterruptLabels: %s, drainConfig: %s", pace, protection(d), pick(d, "null", "null", "{timeout: 10m, onTimeout: Abort}")),
	}
	w.rollouts = append(w.rollouts, r)
	return r
}

func (w *world) rollOutBadPackage(d dice) {
	if len(w.rollouts) == 0 {
		w.publish(w.addRollout(d, carefulPace), pick(d, harmfulPackage, harmfulPackage, lethalPackage))
	}
}

// rollOut creates a NodeWright, or gives one a new version.
func (w *world) rollOut(d dice) {
	if len(w.rollouts) == 0 || len(w.rollouts) == 1 && d.oneIn(3) {
		w.addRollout(d, pick(d, carefulPace, "interruptionBudget: {count: 1}", "interruptionBudget: {percent: 50}"))
	}
	w.publish(w.rollouts[len(w.rollouts)-1], pick(d, goodPackage, goodPackage, goodPackage, harmfulPackage, harmfulPackage, failingPackage, lethalPackage))
}

// publish commits the next version of a rollout.
func (w *world) publish(r *rollout, effect string) {
	r.major++
	r.effect = effect
	digest := "null"
	if r.pinned {
		digest = strconv.Quote(digestOf(r.version()))
	}
	w.checker.Note("", "NodeWright %s gets version %s with interrupt: %s, %s", r.name, r.version(), r.interrupt, r.settings)
	w.commit(fmt.Sprintf(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %s}
spec: {%s, packages: {%[1]s: {image: example.com/%[1]s, version: %[3]s, containerSHA: %s, interrupt: %s}}}`, r.name, r.settings, r.version(), digest, r.interrupt))
}

// breakMachine starts a fault that a step cures, does not cure or makes worse.
func (w *world) breakMachine(d dice) {
	m := w.anyMachine(d)
	name := pick(d, gpuFault, gpuFault, gpuFault, runtimeFault, updateDue)
	m.addFault(name, fault{
		cure:   pick(d, byRestart, byPackage, byReboot, byReboot, byPowerCycle, byPerson),
		leaves: pick(d, "", "", "", "", deviceFault, promises.MissingGPU),
	})
	switch d.IntN(6) {
	case 0:
		w.later(m, d.between(0, 5*time.Minute), func() { m.removeFault(name) })
	case 1:
		m.addFault(deviceFault, fault{cure: pick(d, byReboot, byPerson)})
	case 2, 3:
		w.later(m, d.between(0, 15*time.Minute), func() { m.addFault(gpuFault, fault{cure: byReboot}) })
	}
}

// breakForGood starts a fault that no step cures. Most come late, because three at once are an incident.
func (w *world) breakForGood(d dice) {
	m := w.anyMachine(d)
	name := pick(d, gpuFault, runtimeFault)
	w.later(m, pick(d, 0, 10*time.Minute, 20*time.Minute), func() { m.addFault(name, fault{cure: byPerson}) })
}

// needUpdate calls for a Planned repair, which an urgent fault may overtake.
func (w *world) needUpdate(d dice) {
	m := w.anyMachine(d)
	m.addFault(updateDue, fault{cure: byReboot})
	w.later(m, d.between(time.Minute, eventTime), func() { m.addFault(gpuFault, fault{cure: byReboot}) })
}

func (w *world) requestMaintenance(d dice) {
	w.request(d, w.anyMachine(d), pick(d, steps(d), steps(d), holdStep, holdStep, restartStep, quarantineStep))
}

func (w *world) rebootSeveral(d dice) {
	for range 3 {
		w.request(d, w.anyMachine(d), rebootStep)
	}
}

func (w *world) request(d dice, m *machine, steps string) {
	w.commit(fmt.Sprintf(`
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: %s}
spec: {nodeName: %s, reason: simulated, steps: [%s], urgency: %s, podNonInterruptLabels: %s, whenIdle: %t, bulk: %t}`,
		w.newName("request"), m.name, steps, pick(d, "Planned", "Planned", "Urgent"), protection(d), d.oneIn(4), d.oneIn(2)))
}

func (w *world) requestRerun(d dice) {
	if len(w.rollouts) == 0 {
		w.publish(w.addRollout(d, "interruptionBudget: {percent: 50}"), goodPackage)
		return
	}
	w.operate("action: Rerun, nodeWright: %s, package: %[1]s, stage: apply, nodes: [%s]", pick(d, w.rollouts...).name, w.anyMachine(d).name)
}

// operate commits an Operation with the given spec.
func (w *world) operate(format string, args ...any) {
	spec := fmt.Sprintf(format, args...)
	w.checker.Note("", "Operation with %s", spec)
	w.commit(fmt.Sprintf("{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: %s}, spec: {%s}}", w.newName("operation"), spec))
}
