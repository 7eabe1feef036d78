package simulation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// dateEvents are requests with dates, and what keeps them from their nodes.
var dateEvents = []event{(*world).rebootAllByDate, (*world).rebootAllByDate, (*world).planVisit, (*world).rollOutUnderJobs}

// technicianEvents take a node from its requests.
var technicianEvents = []event{(*world).planVisit, (*world).holdSuspectNode, (*world).wearOut, (*world).rollOutUnderJobs}

func dateIn(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }

// rebootAllByDate is the guide's command for a security update.
func (w *world) rebootAllByDate(d dice) {
	fields := fmt.Sprintf("steps: [%s], bulk: true, whenIdle: %t, urgency: %s, evictAfter: %q",
		rebootStep, !d.oneIn(3), pick(d, "Planned", "Planned", "Planned", "Urgent"), dateIn(d.between(time.Minute, 15*time.Minute)))
	for n := range min(len(w.machines), 5) {
		w.requestPlanned(w.nthMachine(n), fields)
	}
}

func (w *world) planVisit(d dice) {
	start := d.between(time.Minute, 10*time.Minute)
	w.requestPlanned(w.anyMachine(d), fmt.Sprintf("steps: [%s], notBefore: %q, evictAfter: %q", holdStep, dateIn(start), dateIn(start+d.between(0, 5*time.Minute))))
}

func (w *world) holdSuspectNode(d dice) {
	w.requestPlanned(w.anyMachine(d), "urgency: Urgent, steps: ["+holdStep+"]")
}

// rollOutUnderJobs starts a rollout that waits for jobs until the end of the seed.
func (w *world) rollOutUnderJobs(d dice) {
	const manyPerNode = 30
	w.addWorkload(workload{app: promises.ProtectedApp, namespace: "default", ownerKind: "Job", replicas: manyPerNode, until: time.Now().Add(2 * time.Hour)})
	w.runWorkloads()
	if len(w.rollouts) == 0 {
		r := w.addRollout(d, "")
		r.interrupt = "{type: reboot}"
		r.settings = "interruptionBudget: {count: 1}, podNonInterruptLabels: " + jobSelector
		w.publish(r, goodPackage)
	}
}

// rebootByDateBesideRollout requests the reboot of a node that needs the budget of a waiting rollout, and then that of its node.
func (w *world) rebootByDateBesideRollout(d dice) {
	w.rollOutUnderJobs(d)
	w.pass(2 * noticeTime)
	for i, cordoned := range []bool{false, true} {
		if at := slices.IndexFunc(w.nodes(), func(n *corev1.Node) bool { return n.Spec.Unschedulable == cordoned }); at >= 0 {
			w.requestPlanned(w.machines[w.nodes()[at].Name], fmt.Sprintf("steps: [%s], evictAfter: %q", rebootStep, dateIn(noticeTime)))
			w.awaitMaintenances(i + 1)
			w.pass(noticeTime)
		}
	}
}

// rebootBesideTechnician requests the reboots of a quarantined node and of one on hold.
func (w *world) rebootBesideTechnician(dice) {
	w.wearOutParts(0)
	w.requestPlanned(w.nthMachine(1), "urgency: Urgent, steps: ["+holdStep+"]")
	w.pass(noticeTime)
	for n := range 2 {
		w.requestPlanned(w.nthMachine(n), "bulk: true, steps: ["+rebootStep+"]")
	}
	w.pass(2 * noticeTime)
}

func (w *world) requestUrgentReboot(_ dice, m *machine) {
	w.requestPlanned(m, "urgency: Urgent, bulk: true, steps: ["+rebootStep+"]")
}
