package why

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func TestDeadNodeHasOneTicket(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		tickets int
		want    texts
	}{
		"dead":               {nil, 1, texts{"waitsFor:technician", "deadSince:2026-01-01T11:30:00Z", "HOST-NOW", "BMC", "openFaults:[{reason:NotReady}]", "hold a", "!quarantinedSince"}},
		"during a repair":    {texts{fleettest.Requested, fleettest.AsRepair, fleettest.WithTrigger, fleettest.Started, fleettest.OwnCordon}, 1, texts{"openFaults:[{reason:GPULost", "GPU-NOW", "{reason:NotReady}"}},
		"quarantined":        {fleettest.InQuarantine(), 1, texts{"quarantinedSince", "!deadSince"}},
		"too recent":         {texts{`now: "2026-01-01T11:59:59Z"`}, 0, nil},
		"agent reports":      {texts{`hosts: [{status: {conditions: [{status: "True"}]}}]`}, 0, nil},
		"cordoned":           {texts{`nodes: [{spec: {unschedulable: true}}]`}, 0, nil},
		"on hold afterwards": {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.OwnCordon}, 1, nil},
		"on hold before":     {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.OwnCordon, `maintenances: [{status: {attempts: [{action: hold, actionTime: "2026-01-01T11:20:00Z"}]}}]`}, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, slices.Concat(texts{fleettest.WithHardware, fleettest.Silent, fleettest.LongDead}, test.changes)...)
			list := tickets.List(o, fleettest.Hints)
			if len(list.Tickets) != test.tickets {
				t.Fatalf("got %s, want %d tickets", fleettest.AsJSON(t, list), test.tickets)
			}
			fleettest.InOrder(t, fleettest.AsJSON(t, list), test.want...)
			command := "fettle ticket a"
			if test.tickets == 0 {
				command = "!" + command
			}
			why, _ := Node(o, "a", fleettest.Hints)
			fleettest.InOrder(t, why.flat(), command)
			fleettest.InOrder(t, fleettest.AsJSON(t, status.Of(o, fleettest.Hints).Problems), command)
		})
	}
}
