package scenarios

import (
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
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
		if hold := g.objects().ListMaintenances(false)[0]; !strings.HasPrefix(hold.Message, "pods have arrived") {
			g.t.Errorf("the hold reports %q", hold.Message)
		}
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
				words = append(words, tickets.Of(o, g.Name(i), "", advice.Hints{}).SafeToSwitchOff.Word())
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
		g.after(30 * time.Second)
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

		// After a stall, the controller can renew its Leases before it has received the pods that it has missed.
		g.f.sim.Wake()
		resumes := time.Now().Add(20 * time.Second)
		g.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if strings.HasSuffix(r.Path, fettlev1alpha1.CanaryLease) {
				time.Sleep(time.Until(resumes))
			}
			return nil
		}})
		time.Sleep(11 * time.Second)
		for time.Now().Before(resumes.Add(5 * time.Second)) {
			expect("around the end of a stall", "no no unknown")
			time.Sleep(250 * time.Millisecond)
		}
		g.after(15 * time.Second)
		expect("after a stall", "no no yes")
	})
}
