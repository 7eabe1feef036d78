package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/must"
)

func TestNewVersionDoesNotProlongTheWaitOfAnUrgentRepair(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startSlow(2)
		p.blockDrain(p.Name(0))
		p.rollOut(p.Name(0))
		p.f.settle()
		p.policy(rebootsGPUs)
		p.breakCheck(1, gpuCheck)
		time.Sleep(planner.StuckTime / 2)
		p.patch("nodewright/"+p.name, "{packages: {kernel: {version: 2.0.0}}}")
		time.Sleep(planner.StuckTime/2 + 5*time.Minute)
		must.NoError(p.t, p.hasBooted(1, 1)(p.t.Context()))
	}))
}

func TestWorkOnAQuarantinedNodeDelaysNoUrgentRepair(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startSlow(2)
		p.blockDrain(p.Name(0))
		p.request(p.Name(0), "[{quarantine: {}}]")
		p.f.settle()
		p.apply("{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: later}, spec: {nodeName: %s, steps: %s}}", p.Name(0), reboot)
		p.awaitState("the drain", p.shows("maintenance/later", "{.status.phase}", "Draining"))
		p.policy(rebootsGPUs)
		p.breakCheck(1, gpuCheck)
		time.Sleep(5 * time.Minute)
		must.NoError(p.t, p.hasBooted(1, 1)(p.t.Context()))
	}))
}
