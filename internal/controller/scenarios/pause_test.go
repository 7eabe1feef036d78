package scenarios

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// longPause outlasts the default timeouts of drains, steps and gates in these tests.
const longPause = 40 * time.Minute

func (p *pool) pauseFleet() {
	p.t.Helper()
	p.patch("fleetpolicy/default", "{pause: {reason: incident}}")
	p.awaitState("the confirmation", p.shows("fleetpolicy/default", `{.status.conditions[?(@.type=="Paused")].status}`, "True"))
}

func (p *pool) resumeFleet() { p.patch("fleetpolicy/default", "{pause: null}") }

// assertAfter checks a state once, after some time.
func (p *pool) assertAfter(d time.Duration, checks ...check) {
	p.t.Helper()
	time.Sleep(d)
	must.NoError(p.t, await.All(checks...)(p.t.Context()))
}

func TestFleetPause(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*pool){
		"no kind of work starts":                     pauseAdmitsNothing,
		"drains stop and do not time out":            pauseStopsDrains,
		"a repair does not escalate":                 pauseStopsEscalation,
		"the drain of a later step keeps its time":   pauseStopsALaterDrain,
		"nodes that have rebooted return to service": pauseLetsNodesReturn,
	} {
		t.Run(name, func(t *testing.T) { simulate(t, onPool(scenario)) })
	}
}

func pauseAdmitsNothing(p *pool) {
	p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: curedByAnyStep}})
	p.pauseFleet()
	p.rollOut(p.Name(0))
	p.patch(p.request(p.Name(1), reboot), "{urgency: Urgent}")
	p.policy(rebootsGPUs)
	p.breakCheck(2, gpuCheck)
	p.assertAfter(longPause, p.history(p.Name(1), "Waiting/FleetPaused"), p.history(p.Name(2), "Waiting/FleetPaused"))
	p.f.awaitCondition(p.t, p.name, status.PolicyHolds, string(planner.FleetPaused))
	p.assertAtMostCordoned(0)
	p.assertBoots(0, 0, 0)

	p.resumeFleet()
	p.awaitState("all work", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.history(p.Name(1), rebooted), p.history(p.Name(2), rebooted))
	p.assertBoots(1, 1, 1)
	p.assertAtMostCordoned(2) // the faulty node needs no budget
}

func pauseStopsDrains(p *pool) {
	p.liftBudget()
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
	unblock := []func(){p.blockDrain(p.Name(0)), p.blockDrain(p.Name(1))}
	p.rollOut(p.Name(0))
	p.patch("nodewright/"+p.name, "{drainConfig: {timeout: 5m}}")
	p.patch(p.request(p.Name(1), reboot), "{drainConfig: {timeout: 5m}}")
	p.awaitState("the drains", p.evicting(p.Name(0)), p.evicting(p.Name(1)))
	p.pauseFleet()
	p.assertAfter(longPause, p.history(p.Name(1), "Waiting/FleetPaused"), p.inService(p.Name(1)))
	p.f.awaitCondition(p.t, p.name, status.PolicyHolds, string(planner.FleetPaused))
	p.resumeFleet()
	p.assertAfter(time.Minute, p.rolloutIs(nodewrightv1alpha1.StatusInProgress), p.history(p.Name(1), "Draining/*"))

	p.pauseFleet()
	for _, do := range unblock {
		do()
	}
	time.Sleep(planner.AdmissionTime)
	p.assertBoots(0, 0)
	p.resumeFleet()
	p.awaitState("both reboots", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.history(p.Name(1), rebooted))
	p.assertBoots(1, 1)
}

const restartsThenReboots = "rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{restartUnits: {units: [a]}}, {reboot: {}}]}]"

func pauseStopsEscalation(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	p.policy(restartsThenReboots)
	p.breakCheck(0, gpuCheck)
	p.awaitState("the first step", p.history(p.Name(0), "Verifying/*"))
	p.pauseFleet()
	p.assertAfter(longPause, p.history(p.Name(0), "Verifying/* restartUnits="))
	p.assertAtMostCordoned(0)
	p.resumeFleet()
	p.awaitState("the second step", p.history(p.Name(0), "Verifying/* restartUnits=NotVerified reboot="))
	p.assertBoots(1)
}

func pauseStopsALaterDrain(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	node := p.Name(0)
	p.f.createUnevictablePod(p.t, "job", node)
	p.policy(restartsThenReboots, "drainConfig: {timeout: 10m}")
	p.breakCheck(0, gpuCheck)
	draining := p.history(node, "Draining/PodDisruptionBudget* restartUnits=NotVerified reboot=")
	p.awaitState("the drain", draining)
	p.pauseFleet()
	p.assertAfter(longPause, p.history(node, "Draining/FleetPaused *"))
	p.resumeFleet()
	p.assertAfter(time.Minute, draining)
}

func pauseLetsNodesReturn(p *pool) {
	p.liftBudget()
	p.patch("fleetpolicy/default", "{healthGate: {soak: 5m}}")
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
	p.rollOut(p.Name(0))
	p.request(p.Name(1), reboot)
	p.awaitState("the reboot", p.history(p.Name(1), "Verifying/*"))
	p.f.awaitCondition(p.t, p.name, status.HealthGatePending, planner.AwaitsHealth)
	p.pauseFleet()
	p.awaitState("both nodes", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.history(p.Name(1), rebooted), p.inService(p.Name(0)), p.inService(p.Name(1)))
}

func TestNewControllerObeysThePauseOfAnInvalidPolicy(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		policy := &fettlev1alpha1.FleetPolicy{}
		policy.Name = fettlev1alpha1.FleetPolicyName
		policy.Spec.Pause = &fettlev1alpha1.FleetPause{Reason: "incident"}
		policy.Spec.Windows = []fettlev1alpha1.Window{{Name: "night", Start: "22:00", TimeZone: "Nowhere/Else"}}
		f.create(t, policy, nodeWright("quiet"))
		f.startController(t)
		f.awaitCondition(t, "quiet", status.PolicyHolds, string(planner.FleetPaused))
		if f.admissionOf(t, "n0", "quiet") != nil {
			t.Error("a node was admitted")
		}
	})
}
