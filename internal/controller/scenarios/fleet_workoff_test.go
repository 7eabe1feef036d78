package scenarios

import (
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetSkipsStepsThatAHostCannotRun(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{lostGPU, pendingRemap, fleet.Failure("container-runtime", "RuntimeUnreachable")} {
		fleetSetup{gpuNodes: 8}.runAs(t, fault.Reason, func(g *gpuFleet) {
			must.NoError(g.t, g.SetWorkOff(g.t.Context(), 0, "DBusDenied"))
			g.fail(fault, 0)
			namesCause := func(t tickets.Ticket) bool {
				m := t.Faults[0].Maintenance
				return m != nil && len(m.Attempts) > 0 && strings.Contains(tickets.DescribeAttempt(&m.Attempts[0]), "DBusDenied")
			}
			g.within(5*time.Minute, g.ticketsWhere("names the cause", namesCause).are(0))
			g.after(time.Hour, g.tickets().are(0), g.rebooted().none())
		})
	}
	fleetSetup{gpuNodes: 8}.runAs(t, "a sound job stays", func(g *gpuFleet) {
		must.NoError(g.t, g.SetWorkOff(g.t.Context(), 0, "DBusDenied"))
		g.startJobs(0)
		g.fail(pendingRemap, 0)
		g.after(time.Hour, g.closed().are(0), g.evicted().none())
		g.endJobs(0)
		g.within(5*time.Minute, g.tickets().are(0), g.rebooted().none())
	})
}
