package scenarios

import (
	"fmt"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/test/must"
)

// rebootOtherPool reboots the nodes that allPlannedWork leaves out, for another cause.
var rebootOtherPool = map[string]func(p *pool, node string){
	"rollout": func(p *pool, node string) {
		p.label(node, "model", "other")
		p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: other}, spec: {nodeSelectors: {matchLabels: {model: other}},
			packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}}}`)
	},
	"requests": func(p *pool, node string) {
		p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s}, spec: {nodeName: %[1]s, reason: other, steps: %s}}`, node, reboot)
	},
}

func TestNodesThatOtherWorkHasJustChangedExcuseNothing(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		work, other string
		between     time.Duration
		halts       bool
	}{
		{"rollout", "rollout", 0, true},
		{"requests", "requests", 0, true},
		{"Planned rule", "rollout", 0, true},
		{"rollout", "rollout", harm.LateTime + harm.SameTime, false},
	} {
		t.Run(fmt.Sprint(tc.work, " ", tc.between, " after other ", tc.other), func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet+2, func(int, int) {})
				for i := range 2 {
					rebootOtherPool[tc.other](p, p.Name(harmedFleet+i))
				}
				p.awaitState("the other pool", reboots.has(2))
				time.Sleep(tc.between)
				work := allPlannedWork[tc.work]
				work.start(p)
				p.awaitState("four more reboots", reboots.has(6))
				for _, node := range reboots.list()[:5] {
					p.failsLater(node, time.Second)
				}
				p.assertAfter(time.Minute, work.halted(p, tc.halts))
			}))
		})
	}
}

func TestForeignCordonExplainsNoHardwareFault(t *testing.T) {
	t.Parallel()
	for reason, halts := range map[string]bool{"GPULost": true, "DriverNotLoaded": false} {
		for _, kind := range []string{"rollout", "requests"} {
			t.Run(reason+" after "+kind, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					reboots := p.startHarmful(harmedFleet, func(int, int) {})
					work := allPlannedWork[kind]
					work.start(p)
					p.awaitState("the fourth reboot", reboots.has(4))
					for _, node := range reboots.list()[:3] {
						p.setCordon(node, true)
						p.reportGPU(node, reason)
						time.Sleep(10 * time.Second)
						p.deleteNode(node)
					}
					p.assertAfter(time.Minute, work.halted(p, halts))
				}))
			})
		}
	}
}

// The reboot makes the check pass, and it becomes fatal after the node's return.
func TestOnlyTheReturnOfAFatalFaultIsNotNew(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		work, status, reason string
		halts                bool
	}{
		{"rollout", "unknown", "Pending", true},
		{"rollout", "fatal", "DriverNotLoaded", true},
		{"rollout", "fatal", "GPULost", false},
		{"requests", "fatal", "GPULost", false},
		{"Planned rule", "degraded", "RebootRequired", true},
	} {
		t.Run(tc.reason+" before "+tc.work, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet, func(int, int) {})
				for i := range harmedFleet {
					must.NoError(p.t, p.SetCheck(p.t.Context(), i, fettlev1alpha1.HostCheck{Check: "updates", Status: tc.status, Reason: tc.reason}))
				}
				time.Sleep(harm.SameTime)
				work := allPlannedWork[tc.work]
				work.start(p)
				p.awaitState("the fourth reboot", reboots.has(4))
				for _, node := range reboots.list()[:3] {
					must.NoError(p.t, p.SetCheck(p.t.Context(), node, fettlev1alpha1.HostCheck{Check: "updates", Reason: "GPULost"}))
				}
				p.assertAfter(time.Minute, work.halted(p, tc.halts))
			}))
		})
	}
}
