package tickets

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/history"
)

func TestTicketOfAnIncidentHasCommandsForOneNode(t *testing.T) {
	fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, fleettest.InQuarantine(fleettest.InIncident, fleettest.KeepsPods)...), "a", "", fleettest.Hints)), "release a", "hold a", "reboot a")
}

func TestClosedNodeIsOutOfServiceAndNotSafe(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.ClosedFor("MaxActive")...)
	fleettest.InOrder(t, fleettest.AsJSON(t, Of(o, "a", "", fleettest.Hints).SafeToSwitchOff), "False", "Waiting (MaxActive)")
	if got := o.Now.Sub(history.CordonTime(&o.Maintenances[0])); got != 4*time.Minute {
		t.Errorf("out of service for %s", got)
	}
}
