package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/controller"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestFleetFollowsThePodsOfANodeOnHold(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.fail(oneFan, 0)
		g.after(31 * time.Minute)
		g.request(g.Name(0), "[{hold: {}}]")
		g.after(time.Minute, g.safeToSwitchOff().are(0))
		g.startJobs(0) // as one that tolerates the cordon
		g.after(5*time.Second, g.tickets().are(0), g.safeToSwitchOff().none())
		g.after(time.Hour, g.safeToSwitchOff().none(), g.evicted().none())
		g.endJobs(0)
		g.after(5*time.Second, g.safeToSwitchOff().are(0))
	})
}

func TestFleetDoubtsTheAnswersOfAnEarlierController(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 32, electsLeader: true}.run(t, func(g *gpuFleet) {
		g.request(g.Name(0), "[{hold: {}}]")
		g.request(g.Name(1), "[{quarantine: {}}]")
		g.request(g.Name(2), "[{quarantine: {}}]")
		g.after(time.Minute)
		answers := func() string {
			o, err := g.loader.Load(g.t.Context(), tickets.TicketParts)
			must.NoError(g.t, err)
			var words []string
			for i := range 3 {
				words = append(words, tickets.Of(o, g.Name(i), "", plugin.Hints{}).SafeToSwitchOff.Word())
			}
			return strings.Join(words, " ")
		}
		expect := func(when, want string) {
			g.t.Helper()
			if got := answers(); got != want {
				g.t.Fatalf("%s: got %q, want %q", when, got, want)
			}
		}
		g.f.sim.Wake()
		g.after(10 * time.Second)
		expect("with a controller", "yes yes yes")

		g.leader.Stop()
		g.startJobs(0, 1)
		expect("without a controller", "unknown unknown unknown")

		podsArrive := time.Now().Add(21 * time.Second)
		g.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource == "pods" {
				time.Sleep(time.Until(podsArrive))
			}
			return nil
		}})
		g.leader = g.f.startController(g.t, func(o *controller.Options) { o.LeaderElect = true })
		for range 40 {
			time.Sleep(500 * time.Millisecond)
			expect("before the new controller has read the pods", "unknown unknown unknown")
		}
		g.after(10 * time.Second)
		expect("afterwards", "no no yes")
	})
}
