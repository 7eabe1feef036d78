package scenarios

import (
	"fmt"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

const holdSteps = "[{hold: {}}]"

// timeIn returns a time from now, as a manifest has it.
func timeIn(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }

// requestWith creates a Maintenance for each node, with its name and with more fields in the spec.
func (g *gpuFleet) requestWith(steps, fields string, nodes ...int) {
	for _, i := range nodes {
		g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s}, spec: {nodeName: %[1]s, reason: test, steps: %s, %s}}`, g.Name(i), steps, fields)
	}
}

func TestScheduledRequestDelaysNoOtherWork(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		start := timeIn(6 * time.Hour)
		g.startJobs(0)
		g.requestWith(holdSteps, fmt.Sprintf("notBefore: %q", start), 0)
		g.requestWith(reboot, fmt.Sprintf("notBefore: %q, bulk: true", start), 1)
		g.after(3*time.Hour, g.closed().none(), g.isPlanned(0, ""), g.problems().none(), g.history(g.Name(0), "Waiting/Scheduled"),
			g.whyHas(0, "does not start before "+start), g.exports(`fettle_maintenance_phase_age_seconds{phase="Waiting",reason="Scheduled"}`, "0"))
		g.endJobs(0)
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.rolloutIsComplete(), g.hasBooted(0, 1), g.hasBooted(1, 1))
		g.failUntilReboot(pendingRemap, 1)
		g.within(time.Hour, g.hasBooted(1, 2), g.closed().none(), g.history(g.Name(1), "Waiting/Scheduled", "Succeeded/*"))
	})
}

func TestScheduledRebootStartsAtItsTime(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, meanwhile := range map[string]func(*gpuFleet){
		"nothing happens":  func(*gpuFleet) {},
		"a new leader":     func(g *gpuFleet) { g.restart(time.Minute) },
		"the node reboots": func(g *gpuFleet) { g.powerOff(0); g.after(time.Minute); g.powerOn(0) },
		"a hold": func(g *gpuFleet) {
			g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: visit}, spec: {nodeName: %s, reason: visit, steps: %s}}`, g.Name(0), holdSteps)
			g.after(10*time.Minute, g.cordons().are(0))
			g.release(0)
		},
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, name, func(g *gpuFleet) {
			start := time.Now().Add(3 * time.Hour)
			g.requestWith(reboot, fmt.Sprintf("notBefore: %q, bulk: true", timeIn(3*time.Hour)), 0)
			g.after(time.Hour)
			meanwhile(g)
			g.after(time.Until(start)-2*time.Second, g.cordons().none())
			boots := g.Boots(0)
			g.after(20*time.Second, g.cordons().are(0))
			g.within(repairTime, g.hasBooted(0, boots+1), g.shows("maintenance/"+g.Name(0), "{.status.reason}", "Verified"))
		})
	}
}

func TestLaterDateReturnsAWaitingNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 2}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.request(g.Name(0), holdSteps)
		g.after(10*time.Minute, g.cordons().are(0), g.isPlanned(0, "True"))
		g.patch("maintenance/"+g.Name(0), fmt.Sprintf("{notBefore: %[1]q, evictAfter: %[1]q}", timeIn(time.Hour)))
		g.after(time.Minute, g.cordons().none(), g.isPlanned(0, ""), g.history(g.Name(0), "Waiting/Scheduled"))
		g.after(58*time.Minute, g.cordons().none(), g.evicted().none())
		g.after(3*time.Minute, g.evicted().are(0), g.history(g.Name(0), "OnHold/*"))
	})
}

func TestRequestWaitsForJobsUntilEvictAfter(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, test := range map[string]struct {
		fields   string
		cordoned int
	}{
		"planned":          {"urgency: Planned", 1},
		"when idle":        {"whenIdle: true", 0},
		"urgent":           {"urgency: Urgent", 3},
		"urgent when idle": {"urgency: Urgent, whenIdle: true", 0},
	} {
		for _, newLeader := range []bool{false, true} {
			fleetSetup{gpuNodes: 4, onlyPolicies: newLeader}.runAs(t, fmt.Sprintf("%s, new leader %t", name, newLeader), func(g *gpuFleet) {
				deadline, at := time.Now().Add(3*time.Hour), timeIn(3*time.Hour)
				g.startJobs(0, 1, 2)
				g.requestWith(reboot, fmt.Sprintf("evictAfter: %q, bulk: true, %s", at, test.fields), g.all()...)
				g.after(30*time.Minute, g.rebooted().are(3), g.cordons().number(test.cordoned))
				for i := range 3 {
					g.after(0, g.whyHas(i, "evicted after "+at), g.jobHas(fmt.Sprint("training-", i), 1, "PodAwaited", "evicted after "+at))
				}
				if newLeader {
					g.restart(time.Minute)
				}
				g.after(time.Until(deadline)-2*time.Second, g.evicted().none(), g.problems().none())
				g.after(30*time.Second, g.evicted().number(1))
				g.within(4*repairTime, g.rebooted().are(g.all()...), g.cordons().none(), g.mostDownAtOnce(1))
			})
		}
	}
}

func TestGuardsHoldAfterEvictAfter(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, guard := range map[string]func(*gpuFleet) (lift func()){
		"a freeze": func(g *gpuFleet) func() {
			g.freeze(24 * time.Hour)
			return func() { g.patch("fleetpolicy/default", "{freezes: null}") }
		},
		"a pause":               func(g *gpuFleet) func() { g.pauseFleet(); return g.resumeFleet },
		"a PodDisruptionBudget": func(g *gpuFleet) func() { return g.forbidEviction(g.podNamed("job-0")) },
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(0)
			g.requestWith(reboot, fmt.Sprintf("evictAfter: %q", timeIn(time.Hour)), 0)
			g.after(10*time.Minute, g.cordons().are(0))
			lift := guard(g)
			g.after(2*time.Hour, g.evicted().none(), g.rebooted().none())
			lift()
			g.within(repairTime, g.evicted().are(0), g.rebooted().are(0))
		})
	}
}

func TestRackIsRebootedAfterEvictAfter(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fields := range []string{"whenIdle: true", "whenIdle: false"} {
		fleetSetup{gpuNodes: 4, nodesPerRack: 2}.runAs(t, fields, func(g *gpuFleet) {
			g.startJobs(0)
			g.requestWith(reboot, fmt.Sprintf("notBefore: %q, evictAfter: %q, bulk: true, %s", timeIn(time.Hour), timeIn(2*time.Hour), fields), g.rack(0)...)
			g.after(59*time.Minute, g.closed().none())
			g.after(time.Hour, g.evicted().none(), g.rebooted().none())
			g.within(2*repairTime, g.evicted().are(0), g.rebooted().are(g.rack(0)...), g.closed().none())
		})
	}
}

func TestExpiredRebootsNeedAPerson(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(0, 1)
		g.requestWith(reboot, fmt.Sprintf("whenIdle: true, bulk: true, expires: %q", timeIn(40*time.Second)), 0, 1)
		g.after(time.Minute, g.problems().are(0, 1), g.statusHas("expired without running"), g.whyHas(0, "has not run"))
		g.powerOff(0)
		g.after(time.Minute)
		g.powerOn(0)
		g.after(10*time.Minute, g.problems().are(1))
		g.remove("maintenance/" + g.Name(1))
		g.after(time.Minute, g.problems().none())
	})
}

func TestEvictAfterPassesARepairThatWaitsForJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fields := range []string{"whenIdle: true", "whenIdle: false", "urgency: Urgent"} {
		fleetSetup{gpuNodes: 4}.runAs(t, fields, func(g *gpuFleet) {
			g.startJobs(0)
			g.failUntilReboot(pendingRemap, 0)
			g.after(30*time.Minute, g.closed().are(0))
			g.requestWith(reboot, fmt.Sprintf("evictAfter: %q, bulk: true, %s", timeIn(3*time.Hour), fields), 0)
			g.after(179*time.Minute, g.evicted().none())
			g.within(2*repairTime, g.evicted().are(0), g.hasBooted(0, 1), g.closed().none())
		})
	}
}
