package simulation

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

func (w *world) createCluster(d dice) {
	var nodes []metav1.ObjectMeta
	for i := range w.setup.size {
		labels := map[string]string{"rack": fmt.Sprint("r", i%3), corev1.LabelOSStable: "linux"}
		if i < w.setup.gpuNodes {
			labels[promises.GPULabel] = "true"
		}
		if i < w.setup.gpuNodes && w.setup.rackSize > 0 {
			labels[promises.RackLabel] = w.setup.rackOf(i)
			labels[promises.CliqueLabel] = w.setup.rackOf(i)
		}
		if i < w.setup.members {
			labels[promises.ControlPlaneLabel] = ""
		}
		nodes = append(nodes, metav1.ObjectMeta{Name: fmt.Sprintf("n%02d", i), Labels: labels})
	}
	w.create("{apiVersion: v1, kind: Namespace, metadata: {name: " + promises.PeerLeaseNamespace + "}}")
	for _, pool := range [][]metav1.ObjectMeta{nodes[:w.setup.gpuNodes], nodes[w.setup.gpuNodes:]} {
		if len(pool) > 0 {
			w.join(d, pool...)
		}
	}
}

// join adds sound machines of one pool to the cluster.
func (w *world) join(d dice, nodes ...metav1.ObjectMeta) {
	var all []*machine
	for i, n := range nodes {
		all = append(all, newMachine(w, n.Name, i, d.fork()))
		if !d.oneIn(4) {
			nodes[i].Finalizers = []string{karpenterFinalizer}
		}
	}
	w.AgentConn.SetFaults(memapi.Faults{}) // a fleet does not retry its start
	defer w.AgentConn.SetFaults(w.network)
	gpus := 0
	if w.setup.technicians || nodes[0].Labels[promises.GPULabel] != "" {
		gpus = 2
	}
	agents := w.StartFleet(fleet.Options{
		Nodes:         len(nodes),
		Machines:      time.Now().Format(time.TimeOnly),
		GPUs:          gpus,
		LeaseInterval: promises.LeaseInterval, // longer than that of a real agent, because renewals would otherwise take most of the CPU time
		Customize:     func(i int, n *corev1.Node) { n.ObjectMeta = nodes[i] },
		Work: &fleet.Work{
			KeepsPackages: true,
			CheckTime:     func(i int) time.Duration { return all[i].checkTime },
			Starts:        func(i int, run fleet.Run) { all[i].start(run) },
			Takes:         func(i int, task stages.Task) time.Duration { return all[i].takes(task) },
			Fails:         func(i int, task stages.Task) bool { return all[i].fails(task) },
			Resolves:      func(i int, version string) string { return all[i].resolve(version) },
			Cures: func(i int, task stages.Task) []string {
				all[i].finish(task)
				return nil
			},
		},
	})
	for _, m := range all {
		m.agents.Store(agents)
		w.machines[m.name] = m
	}
}
