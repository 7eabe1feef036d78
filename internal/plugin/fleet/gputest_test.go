package fleet_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestSummaryHasTheLastGPUTestOfThisNode(t *testing.T) {
	summary := func(changes ...string) string {
		return fleettest.AsJSON(t, fleettest.Cluster(t, changes...).Summarize())
	}
	fleettest.InOrder(t, summary(fleettest.GPUsPassed), "gpuTest:{result:Passed,time:2025-12-24T10:00:00Z", "!watts")
	fleettest.InOrder(t, summary(fleettest.GPUsPassed, `nodes: [{metadata: {uid: new}}]`), "!gpuTest")
}

func TestReleaseWithoutAGPUTestIsNotForced(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.UserReleased,
		`maintenances: [{spec: {released: true, cancelled: true}, status: {recheck: {action: verifyGPUs, result: NotTested}}}]`)...)
	m := fleet.SummarizeMaintenance(&o.Maintenances[0])
	if m.Forced || fleet.AttemptState(m.Recheck) != "NotTested" {
		t.Errorf("got %s, and a verification that is %s", m.State(), fleet.AttemptState(m.Recheck))
	}
}
