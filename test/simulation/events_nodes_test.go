package simulation

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// nodeEvents happen to nodes and their workloads.
var nodeEvents = []event{
	(*world).killMachine, (*world).loseNode, (*world).replaceBrokenNodes, (*world).replaceBrokenNodes,
	(*world).reportUnplannedDigest, (*world).breakRouter, (*world).submitJobs,
}

func (w *world) killMachine(d dice) {
	kill := func(m *machine) {
		m.addFault(promises.Dead, fault{cure: pick(d, byPowerCycle, byPowerCycle, byPerson)})
		if d.oneIn(3) {
			w.later(m, d.between(time.Minute, 15*time.Minute), func() { m.removeFault(promises.Dead) })
		}
	}
	w.aim(d, func(m *machine) { kill(pick(d, m, w.anyMachine(d))) })
}

func (w *world) loseNode(d dice) { w.aim(d, func(m *machine) { w.deleteNode(d, m) }) }

// replaceBrokenNodes deletes the nodes that a package has broken, as a managed cluster does.
func (w *world) replaceBrokenNodes(d dice) {
	for _, n := range w.nodes() {
		m := w.machines[n.Name]
		if faults := m.currentFaults(); faults[networkFault].cure == byPerson || faults[promises.Dead].cure == byPerson {
			w.deleteNode(d, m)
		}
	}
	if !w.recovering.Load() {
		w.after(d.between(3*time.Minute, 15*time.Minute), func() { w.replaceBrokenNodes(d) })
	}
}

// deleteNode destroys a machine. Another one may replace it, under the same name or a new one.
func (w *world) deleteNode(d dice, m *machine) {
	rack := w.node(m).Labels["rack"]
	w.destroy(m)
	if len(w.machines) == 0 || !d.oneIn(3) {
		w.join(d, metav1.ObjectMeta{Name: pick(d, m.name, w.newName("new")), Labels: map[string]string{"rack": rack}})
	}
}

// destroy deletes a machine and its Node.
func (w *world) destroy(m *machine) {
	w.checker.Note(m.name, "the Node is deleted")
	w.erase(w.node(m))
	m.report(promises.Dead, true)
	w.remove(&coordinationv1.Lease{Namespace: fettlev1alpha1.LeaseNamespace, Name: m.name})
	delete(w.machines, m.name)
	w.cordoned.Delete(m.name)
	w.runWorkloads()
}

// reportUnplannedDigest lets a node briefly report a digest for the next version of a package, which then rolls out.
func (w *world) reportUnplannedDigest(d dice) {
	for _, work := range memapi.Stored[*fettlev1alpha1.HostWork](w.API) {
		for i, progress := range work.Status.Work {
			if len(w.rollouts) == 0 || progress.NodeWright != w.rollouts[0].name || len(progress.Packages) == 0 {
				continue
			}
			r := w.rollouts[0]
			wrong := progress.Packages[0]
			wrong.Version = (&rollout{major: r.major + 1, effect: goodPackage}).version()
			w.checker.Note(work.Name, "the node reports a digest for %s %s", r.name, wrong.Version)
			changed := work.DeepCopy()
			changed.Status.Work[i].Packages = append(changed.Status.Work[i].Packages, wrong)
			if w.Status().Update(w.t.Context(), changed) == nil {
				time.Sleep(time.Second)
				changed.Status = *work.Status.DeepCopy()
				_ = w.Status().Update(w.t.Context(), changed) // after a conflict, the agent's next report corrects it
			}
			w.after(d.between(time.Minute, 5*time.Minute), func() { w.publish(r, goodPackage) })
			return
		}
	}
}

func (w *world) breakRouter(d dice) {
	w.aim(d, func(*machine) { w.breakRouterFor(d.between(2*time.Minute, 20*time.Minute)) })
}

func (w *world) breakRouterFor(length time.Duration) {
	w.checker.Note("", "the router breaks")
	w.setRouter(0)
	w.after(length, func() {
		w.checker.Note("", "the router recovers")
		w.setRouter(1)
	})
}

// submitJobs starts protected pods together with a request, so that they race with its cordon.
func (w *world) submitJobs(d dice) {
	w.request(d, w.anyMachine(d), rebootStep)
	w.submit(promises.ProtectedApp, "", d.between(2*time.Minute, 20*time.Minute))
}

// blockWork blocks work for longer than an urgent repair waits, and then calls for one. It happens at most once.
func (w *world) blockWork(d dice) {
	if w.blocked {
		return
	}
	w.blocked = true
	w.aftermath = time.Hour
	if d.oneIn(2) {
		w.submit("unmovable", "0", time.Hour)
	}
	w.rebootSeveral(d)
	w.aim(d, func(m *machine) {
		if d.oneIn(2) {
			w.later(m, d.between(0, 2*time.Minute), func() { w.label(m, promises.MIGStateLabel, "pending") })
			w.later(m, time.Hour, func() { w.label(m, promises.MIGStateLabel, "success") })
		}
		broken := pick(d, m, w.anyMachine(d), w.anyMachine(d))
		w.later(broken, d.between(time.Minute, 5*time.Minute), func() { broken.addFault(gpuFault, fault{cure: byReboot}) })
	})
}
