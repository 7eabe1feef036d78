package scenarios

import (
	"fmt"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// No controller runs for most of the eight days, which keeps the test short.
func TestHoldDoesNotUseUpTheDefaultExpiry(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		p.holdFirstNode()
		p.rebootFirstNode("all", "Urgent, bulk: true")
		waits := p.shows("maintenance/all", "{.status.phase}/{.status.waitingFor.reason}", "Waiting/NodeOnHold")
		p.assertAfter(5*time.Minute, waits, p.hasBooted(0, 0))
		p.Fleet.Stop()
		p.restart(8 * 24 * time.Hour)
		p.assertAfter(time.Minute, waits)
	}))
}

// No controller runs for most of the eight days, which keeps the test short.
func TestFreezeDoesNotUseUpTheDefaultExpiry(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		const freeze = 8 * 24 * time.Hour
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		node, limited := p.Name(0), p.Name(1)
		at := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
		p.patch("fleetpolicy/default", fmt.Sprintf("{freezes: [{name: launch, from: %q, until: %q}]}", at(0), at(freeze)))
		p.f.settle()
		p.request(node, reboot)
		p.patch(p.request(limited, reboot), fmt.Sprintf("{expires: %q}", at(24*time.Hour)))
		p.awaitState("the requests to wait", p.history(node, "Waiting/WindowClosed"), p.history(limited, "Waiting/WindowClosed"))
		p.Fleet.Stop()
		p.restart(freeze - 10*time.Minute)
		p.awaitState("the explicit expiry", p.history(limited, "Cancelled/Expired"))
		time.Sleep(20 * time.Minute)
		must.NoError(p.t, p.history(node, "Waiting/*")(p.t.Context()))
	}))
}
