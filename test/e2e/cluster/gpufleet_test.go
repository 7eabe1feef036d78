package cluster

import (
	"strings"
	"sync"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	fleetGuide      = "docs/guides/gpu-fleet.md"
	technicianGuide = "docs/guides/technician.md"
)

// TestGPUFleet follows the GPU guide with the shipped times and limits, beside NVIDIA's device plugin. It skips the step for
// the GPU Operator. The limits allow three urgent repairs in an hour, and the test uses them all.
func TestGPUFleet(t *testing.T) {
	tier.Full(t)
	c := newCluster(t, realnodes.Options{GPUNodes: 5})
	installFromGuide(c)
	reviewAndTurnOn(c)

	// t.Parallel would run only as many at once as the host has CPUs.
	var running sync.WaitGroup
	start := func(name string, test func(cluster), nodes ...*realnodes.Node) {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(cluster{c.Cluster, t}.only(nodes...)) }) })
	}
	start("faulty GPUs", faultyGPUs, c.Nodes[:2]...)
	start("a GPU that the plugin withholds returns after the jobs", withheldGPU, c.Nodes[2])
	start("a package that crashes the plugin stops at one node", packageCrashesPlugin, c.Nodes[3:]...)
	running.Wait()
	if t.Failed() {
		return
	}
	c.logAndAwait("a healthy fleet", c.inService, c.needsNoPerson)

	// The third repair makes all later ones wait, so the remaining parts leave their nodes faulty.
	last := c.Nodes[2]
	must.NoError(c.t, last.GPUs.Lose(t.Context(), last.GPUs.Installed()[0]))
	c.logAndAwait("the third repair", c.prints("kubectl get maintenances", string(fettlev1alpha1.MaintenanceVerifying)))
	start("a crashing pod leaves while the repair waits", podLeavesBeforeRepair, c.Nodes[3:]...)
	start("a Job shows a fault that was found after its pod had failed", podFailsBeforeDetection, c.Nodes[0])
	running.Wait()
}

func faultyGPUs(c cluster) {
	c.part("a reboot cures a lost GPU", rebootCuresLostGPU)
	c = c.only(c.Nodes[1], c.Nodes[0])
	c.part("only the pod on a GPU that needs a reset leaves", onlyCrashingPodLeaves)
	c.part("a technician replaces a GPU that no reboot cures", technicianReplacesGPU)
}

func installFromGuide(c cluster) {
	c.follow(fleetGuide, "1. Install", "make push", c.makePush(), "registry.example.com", realnodes.Registry, "TAG", "$(packaging/version)")
}

func reviewAndTurnOn(c cluster) {
	c.logAndAwait("healthy nodes", c.inService)
	c.follow(fleetGuide, "2. Review")
	c.follow(fleetGuide, "4. Turn on")
}

// follow runs the commands of a section for the first node, confirms their questions, and returns their output. placeholders
// are pairs of a printed text and its replacement.
func (c cluster) follow(page, heading string, placeholders ...string) string {
	c.t.Helper()
	fill := strings.NewReplacer(append(placeholders, "gpu-17", c.Nodes[0].Name)...)
	var out strings.Builder
	for _, command := range manual.Commands(c.t, page, heading) {
		out.WriteString(c.run("echo y | " + fill.Replace(command)))
	}
	return out.String()
}
