package fleet

import (
	"slices"
	"testing"
)

const longDead = `nodes: [{status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:30:00Z"}]}}]`

func TestDeadNodeHasOneTicket(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		tickets int
		want    texts
	}{
		"dead":            {nil, 1, texts{"waitsFor:technician", "deadSince:2026-01-01T11:30:00Z", "HOST-NOW", "BMC", "openFaults:[{reason:NotReady}]", "hold a", "!quarantinedSince"}},
		"during a repair": {texts{requested, asRepair, withTrigger, started, ownCordon}, 1, texts{"openFaults:[{reason:GPULost", "GPU-NOW", "{reason:NotReady}"}},
		"quarantined":     {inQuarantine(), 1, texts{"quarantinedSince", "!deadSince"}},
		"too recent":      {texts{`now: "2026-01-01T11:59:59Z"`}, 0, nil},
		"agent reports":   {texts{`hosts: [{status: {conditions: [{status: "True"}]}}]`}, 0, nil},
		"cordoned":        {texts{`nodes: [{spec: {unschedulable: true}}]`}, 0, nil},
		"on hold":         {texts{requested, started, asHold, ownCordon}, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, slices.Concat(texts{withHardware, silent, longDead}, test.changes)...)
			list := o.Tickets(hints)
			if len(list.Tickets) != test.tickets {
				t.Fatalf("got %s, want %d tickets", asJSON(t, list), test.tickets)
			}
			inOrder(t, asJSON(t, list), test.want...)
			command := "fettle ticket a"
			if test.tickets == 0 {
				command = "!" + command
			}
			why, _ := o.WhyNode("a", hints)
			inOrder(t, why.flat(), command)
			inOrder(t, asJSON(t, o.Status(hints).Problems), command)
		})
	}
}
