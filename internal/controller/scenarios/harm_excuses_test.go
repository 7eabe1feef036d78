package scenarios

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestNodesThatOtherWorkHasJustChangedExcuseNothing(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(harmedFleet+2, func(int, int) {})
		for i := range 2 {
			p.label(p.Name(harmedFleet+i), "model", "other")
		}
		p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: other}, spec: {nodeSelectors: {matchLabels: {model: other}},
			packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}}}`)
		p.awaitState("the other pool", reboots.has(2))
		allPlannedWork["rollout"].start(p)
		p.awaitState("four more reboots", reboots.has(6))
		for _, node := range reboots.list()[:5] {
			p.failsLater(node, time.Second)
		}
		p.assertAfter(time.Minute, p.rolloutIsHalted(true))
	}))
}

func TestForeignCordonExplainsNoHardwareFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for reason, halts := range map[string]bool{"GPULost": true, "DriverNotLoaded": false} {
		t.Run(reason, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet, func(int, int) {})
				allPlannedWork["rollout"].start(p)
				p.awaitState("the fourth reboot", reboots.has(4))
				for _, node := range reboots.list()[:3] {
					p.setCordon(node, true)
					p.reportGPU(node, reason)
					time.Sleep(10 * time.Second)
					p.deleteNode(node)
				}
				p.assertAfter(time.Minute, p.rolloutIsHalted(halts))
			}))
		})
	}
}

// The reboot makes the check pass, and it becomes fatal after the node's return.
func TestReturnOfAFatalFaultIsNotNew(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, kind := range []string{"rollout", "requests"} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet, func(int, int) {})
				fault := fettlev1alpha1.HostCheck{Check: "updates", Reason: "GPULost"}
				for i := range harmedFleet {
					must.NoError(p.t, p.SetCheck(p.t.Context(), i, fault))
				}
				time.Sleep(spread.SameTime)
				work := allPlannedWork[kind]
				work.start(p)
				p.awaitState("the fourth reboot", reboots.has(4))
				for _, node := range reboots.list()[:3] {
					must.NoError(p.t, p.SetCheck(p.t.Context(), node, fault))
				}
				p.assertAfter(time.Minute, work.halted(p, false))
			}))
		})
	}
}
