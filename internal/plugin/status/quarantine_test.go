package status

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStatusShowsTheFaultOfEachQuarantine(t *testing.T) {
	type texts = []string
	const sameFault = `maintenances: [{}, {status: {trigger: {check: gpu, reason: GPULost}}}]`
	const byUsers = `maintenances: [{spec: {repair: null}, status: {trigger: null}}, {spec: {repair: null, reason: smoke}, status: {trigger: null}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"two faults":      {texts{fleettest.SecondOnB}, texts{"node b,reason:FanFailed", "ns/job remains", "ticket b", "node a,reason:GPULost", "safe to switch off: only", "ticket a"}},
		"one fault":       {texts{fleettest.SecondOnB, sameFault}, texts{"2 nodes,reason:GPULost", "1 of 2", "fettle ticket}"}},
		"two on one node": {nil, texts{"GPULost; also bmc reports FanFailed", "ns/job remains"}},
		"two requests":    {texts{fleettest.SecondOnB, byUsers}, texts{"node a", "firmware", "node b", "smoke"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, slices.Concat(fleettest.InQuarantine(fleettest.Emptied, fleettest.FanQuarantine), test.changes)...)
			fleettest.InOrder(t, fleettest.AsJSON(t, Of(o, fleettest.Hints).Problems), test.want...)
		})
	}
}

func TestTaintShowsItsFault(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.Tainted, `{rules: [{spec: {conditions: [{type: fettle.dev/NoServiceNeeded}]}}],
  nodes: [{status: {conditions: [{}, {type: fettle.dev/NoServiceNeeded, status: "False", reason: PowerSupplyFailed, message: PSU2 has failed}]}}]}`)
	fleettest.InOrder(t, flatEntries(Of(o, fleettest.Hints).Problems), "node a (PowerSupplyFailed): Tainted, from rule/net", "PSU2 has failed")
}
