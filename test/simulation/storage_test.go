package simulation

import (
	"hash/crc32"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/pods"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// runStorage plays the storage operators. Every node that takes pods has a storage daemon, and about one in three has a mount pod too.
func (w *world) runStorage() {
	type place struct{ app, node string }
	running := map[place]bool{}
	for _, pod := range memapi.Stored[*corev1.Pod](w.API) {
		running[place{pod.Labels["app"], pod.Spec.NodeName}] = true
		if promises.IsStorage(pod) && w.machines[pod.Spec.NodeName] == nil {
			w.erase(pod)
		}
	}
	start := func(app, node string, shape pods.Change) {
		if running[place{app, node}] {
			return
		}
		pod := pods.New(w.newName(app), node, shape, pods.Label("app", app))
		pod.Spec.TerminationGracePeriodSeconds = new(int64(5))
		must.NoError(w.t, w.Create(w.t.Context(), pod))
	}
	for _, n := range w.nodes() {
		if w.machines[n.Name] == nil || !promises.TakesPods(n) {
			continue
		}
		start("storage", n.Name, pods.Longhorn)
		if crc32.ChecksumIEEE([]byte(n.Name))%3 == 0 {
			start("mount", n.Name, pods.Mountpoint)
		}
	}
}
