package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// crashJobs crashes the jobs of all nodes, with or without a fault.
func (w *world) crashJobs(d dice) {
	w.aim(d, func(*machine) {
		for n := range w.setup.gpuNodes {
			w.crashOn(w.nthMachine(n), pick(d, faultyGPU, faultyGPU, soundGPU))
		}
	})
}

// failUnderJobs starts jobs and a fault, and crashes the jobs shortly before or after that fault.
func (w *world) failUnderJobs(d dice) {
	w.runJobs(d)
	w.after(3*time.Minute, func() { pick(d, w.failOne, w.failMany)(d) })
	w.after(d.between(0, 10*time.Minute), func() { w.crashJobs(d) })
}

// crashOn gives a GPU to one job of a machine, whose container then fails and waits for its restart.
func (w *world) crashOn(m *machine, gpu int) {
	for _, pod := range memapi.Stored[*corev1.Pod](w.API) {
		runs := pod.DeletionTimestamp == nil && len(pod.Status.ContainerStatuses) == 0
		if !runs || pod.Spec.NodeName != m.name || pod.Labels["app"] != promises.ProtectedApp {
			continue
		}
		w.checker.Note(m.name, "pod %s crashes on GPU %d", pod.Name, gpu)
		w.patch(pod, `metadata: {annotations: {%s: "%t"}}`, promises.OnFaultyGPU, gpu == faultyGPU)
		_ = m.agents.Load().AssignGPU(w.t.Context(), m.index, fleet.GPUAddress(gpu), pod.Namespace+"/"+pod.Name) // the agent repeats a write that fails
		crash := w.mergePatch(`status: {containerStatuses: [{name: main, state: {waiting: {reason: CrashLoopBackOff}},
  lastState: {terminated: {exitCode: 1, finishedAt: %q}}}]}`, time.Now().UTC().Format(time.RFC3339))
		must.NoError(w.t, client.IgnoreNotFound(w.Status().Patch(w.t.Context(), clone(pod), crash)))
		return
	}
}

// crashAloneThenInStorm uses a fault whose repair lets jobs finish. It needs four GPU nodes.
func (w *world) crashAloneThenInStorm(dice) {
	w.occupyNodes(20 * time.Minute)
	w.fail(promises.RowRemapPending, byReboot, 0)
	w.pass(noticeTime)
	w.crashOn(w.nthMachine(0), faultyGPU)
	w.passUntil(openingTime, func() bool { return w.countFinished() > 0 })
	w.fail(promises.RowRemapPending, byReboot, 1, 2, 3)
	w.pass(2 * time.Minute)
	for n := range 3 {
		w.crashOn(w.nthMachine(1+n), faultyGPU)
	}
}
