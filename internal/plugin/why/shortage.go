package why

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// explainShortage names the cause of a shortage of GPUs, which the agent cannot see.
func (e *nodeExplainer) explainShortage() {
	health := faults.Of(e.node, e.host)
	if fleet.ShortageOf(health) != nil {
		e.act("Find the pod of the device plugin or DRA driver; deleting it restarts the plugin and stops no job", e.podsCommand())
	}
	if driver := stoppedDRADriver(health); driver != "" {
		e.link("gpus", "", planner.NoGPUsOffered, "the plugin of the DRA driver %s is missing, or CDI is off in the runtime, so pods get no GPU\n"+
			"without the plugin, a pod with a claim stays Running after its containers have ended", driver)
	}
	isShortage := func(c fettlev1alpha1.HostCheck) bool { return c.Reason == faults.GPUsNotAllocatable }
	switch {
	case !health.Reporting || !slices.ContainsFunc(health.Checks, isShortage):
	case faults.HasUnhealthyGPUs(e.node):
		e.link("gpus", "", "", "the device plugin has marked GPUs unhealthy, and does not check them again until it restarts")
	default:
		e.link("gpus", "", "", "the device plugin has marked no GPU unhealthy, so its configuration probably leaves some out")
	}
}

// stoppedDRADriver returns the driver whose absence leaves a node without GPUs to offer, or "".
func stoppedDRADriver(h faults.Health) string {
	if !h.Reporting || !faults.HasWithdrawnGPUs(h.Node, h.Host) {
		return ""
	}
	return h.Host.Status.StoppedDRADriver
}
