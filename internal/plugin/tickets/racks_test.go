package tickets

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestTicketHasTheLatestLocation(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.WithEvidence, `maintenances: [{status: {evidence: {location: {tray: "0"}}}}]`, `hosts: [{status: {hardware: {location: {tray: "5"}}}}]`)...)
	if got := Of(o, "a", "", fleettest.Hints).Location.Tray; got != "5" {
		t.Errorf("a host that was moved is in tray %q", got)
	}
	o.Nodes = nil
	if got := Of(o, "a", "", fleettest.Hints).Location.Tray; got != "0" {
		t.Errorf("a deleted node is in tray %q", got)
	}
}
