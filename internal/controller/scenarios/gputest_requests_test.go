package scenarios

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestRequestedGPUTestPasses(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 2}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		request := g.requestTest(0, 10*time.Minute, "")
		g.after(time.Hour, g.cordons().are(0), g.testedTimes(0).are(0, 1))
		g.endJobs(0)
		g.after(12*time.Minute, g.history(g.Name(0), testRuns), g.cordons().are(0))
		g.within(gpuTestTime, g.history(g.Name(0), testPassed), g.inService(g.Name(0)), g.testedTimes(1).are(0),
			g.shows(request, "{.status.gpuTest.gpus[*].result}", "Passed Passed"), g.shows("host/"+g.Name(0), "{.status.gpuTest.last.result}", "Passed"),
			g.evicted().none(), g.rebooted().none())
	})
}

func TestRequestedGPUTests(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*gpuFleet){
		"a failure quarantines until a test passes":          quarantinesUntilATestPasses,
		"a new GPU ends that quarantine":                     func(g *gpuFleet) { returnsWithANewGPU(g, "Automatic") },
		"a new GPU ends it in dry run":                       func(g *gpuFleet) { returnsWithANewGPU(g, "DryRun") },
		"a failure quarantines in dry run":                   quarantinesAFailedTestInDryRun,
		"a silenced failure returns the node":                returnsAfterASilencedFailure,
		"a silence lets a release pass after a failure":      silencesAFailedTest,
		"an Xid under load fails it":                         failsForAnXidUnderLoad,
		"it runs during a hold":                              testsOnHold,
		"a failure outlasts the hold":                        failsOnHold,
		"a hold is not safe to switch off during its reboot": isUnsafeDuringARebootOnHold,
		"it runs during a quarantine":                        testsInQuarantine,
		"a bulk request skips held and quarantined nodes":    waitsForHeldNodesInBulk,
		"a cancellation stops it":                            cancelsATest,
		"it survives a new leader":                           testsAcrossLeaders,
		"an agent that cannot test any longer ends the wait": endsTheDrainOfAnUntestableNode,
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, scenario)
	}
}

func quarantinesUntilATestPasses(g *gpuFleet) {
	g.testInRepairs(false)
	g.weaken(0)
	request := g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.isQuarantinedBy(0, testFailed), g.safeToSwitchOff().are(0), g.tainted().are(0),
		g.shows(request, "{.status.evidence.faultyParts[*]['address','serial']}", fleet.GPUAddress(1)+" "+g.Name(0)+"-part-3"))
	end := g.forbidUncordon(g.Name(0))
	g.releaseAgain(0)
	g.after(20*time.Minute, g.testedTimes(2).are(0), g.shows(request, "{.status.recheck['action','result']}", "verifyGPUs Failed"))
	g.after(time.Hour, g.testedTimes(2).are(0), g.tainted().are(0), g.safeToSwitchOff().are(0))
	end()
	g.swapGPU(0, false)
	g.within(20*time.Minute, g.closed().none(), g.testedTimes(3).are(0), g.shows(request, "{.status.gpuTest.result}", "Passed"))
}

func returnsWithANewGPU(g *gpuFleet, mode string) {
	g.patch("repairpolicy/default", "{mode: "+mode+"}")
	g.weaken(0)
	g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.safeToSwitchOff().are(0))
	end := g.forbidUncordon(g.Name(0))
	g.swapGPU(0, true)
	g.after(time.Hour, g.safeToSwitchOff().are(0), g.ticketsFor(failedTest.Reason).are(0))
	end()
	g.swapGPU(0, false)
	g.after(3*gpuTestTime, g.closed().none())
}

func quarantinesAFailedTestInDryRun(g *gpuFleet) {
	g.patch("repairpolicy/default", "{mode: DryRun}")
	g.weaken(0)
	g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.history(g.Name(0), testFailed), g.safeToSwitchOff().are(0))
	g.SetFailsUnderLoad(0, fleet.GPUAddress(1), false)
	g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.history(g.Name(0), testFailed, testPassed), g.tainted().are(0), g.cordons().are(0))
	g.release(0)
	g.after(gpuTestTime, g.closed().none(), g.testedTimes(3).are(0))
}

func returnsAfterASilencedFailure(g *gpuFleet) {
	g.weaken(0)
	g.silence(failedTest, 24*time.Hour, 0)
	request := g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.history(g.Name(0), "Cancelled/FaultPersists *"), g.closed().none(), g.shows(request, "{.status.gpuTest.result}", "Failed"),
		g.contains(request, "{.status.message}", "silenced"))
}

func silencesAFailedTest(g *gpuFleet) {
	g.weaken(0)
	g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.cordons().are(0))
	g.silence(failedTest, 24*time.Hour, 0)
	g.after(time.Hour, g.cordons().are(0), g.tainted().none())
	g.releaseAgain(0)
	g.after(gpuTestTime, g.closed().none(), g.testedTimes(2).are(0))
}

func failsForAnXidUnderLoad(g *gpuFleet) {
	request := g.requestTest(0, time.Minute, "")
	g.after(30*time.Second, g.history(g.Name(0), testRuns))
	g.fail(resetXid, 0)
	g.after(2*time.Minute, g.history(g.Name(0), testFailed), g.shows(request, "{.status.evidence.faults[*].reason}", resetXid.Reason))
}

func testsOnHold(g *gpuFleet) {
	hold := g.holdFirstNode()
	g.after(time.Minute, g.calledSafe().are(0))
	end := g.forbidUncordon(g.Name(0))
	request := g.requestTest(0, time.Minute, "")
	g.after(time.Second, g.history(g.Name(0), onHold, testRuns), g.calledSafe().none())
	g.after(gpuTestTime, g.history(g.Name(0), onHold, testPassed), g.calledSafe().are(0), g.contains(request, "{.status.message}", "2 of 2 GPUs passed"))
	end()
	g.patch(hold, "{released: true}")
	g.after(gpuTestTime, g.inService(g.Name(0)), g.testedTimes(1).are(0))
}

func failsOnHold(g *gpuFleet) {
	hold := g.holdFirstNode()
	g.weaken(0)
	g.requestTest(0, time.Minute, "")
	g.after(gpuTestTime, g.isQuarantinedBy(0, testFailed, onHold), g.safeToSwitchOff().are(0))
	g.patch(hold, "{released: true}")
	g.after(time.Hour, g.cordons().are(0), g.tickets().are(0))
	g.swapGPU(0, false)
	g.within(30*time.Minute, g.closed().none())
}

func isUnsafeDuringARebootOnHold(g *gpuFleet) {
	g.holdFirstNode()
	g.after(time.Minute, g.calledSafe().are(0))
	g.rebootFirstNode("reboot", "Planned")
	g.after(time.Minute, g.history(g.Name(0), onHold, "Working/*"), g.calledSafe().none())
	g.after(repairTime, g.history(g.Name(0), onHold, rebooted), g.calledSafe().are(0))
}

func testsInQuarantine(g *gpuFleet) {
	g.quarantineFirst(failedFan)
	g.after(time.Minute, g.calledSafe().are(0))
	g.requestTest(0, time.Minute, "")
	g.after(time.Second, g.history(g.Name(0), forTechnician, testRuns), g.calledSafe().none())
	g.after(gpuTestTime, g.history(g.Name(0), forTechnician, testPassed), g.calledSafe().are(0), g.cordons().are(0))
}

func waitsForHeldNodesInBulk(g *gpuFleet) {
	g.liftBudget()
	g.holdFirstNode()
	g.request(g.Name(1), "[{quarantine: {}}]")
	g.after(time.Minute)
	for i := range 3 {
		g.requestTest(i, time.Minute, "bulk: true")
	}
	g.after(gpuTestTime, g.history(g.Name(0), onHold, "Waiting/NodeOnHold"), g.history(g.Name(1), "Quarantined/Requested", "Waiting/NodeQuarantined"),
		g.history(g.Name(2), testPassed), g.testedTimes(0).are(0, 1, 3))
}

func cancelsATest(g *gpuFleet) {
	request := g.requestTest(0, 4*time.Hour, "")
	g.after(time.Hour, g.history(g.Name(0), testRuns))
	g.patch(request, "{cancelled: true}")
	g.after(gpuTestTime, g.history(g.Name(0), "Cancelled/Requested *"), g.inService(g.Name(0)), g.shows(request, "{.status.gpuTest.result}", "NotTested"))
	g.after(5*time.Hour, g.shows("host/"+g.Name(0), "{.status.gpuTest.last}", ""))
}

func testsAcrossLeaders(g *gpuFleet) {
	g.liftBudget()
	g.weaken(1)
	g.requestTest(0, 10*time.Minute, "")
	g.requestTest(1, 10*time.Minute, "")
	g.after(time.Minute, g.history(g.Name(0), testRuns))
	g.restart(time.Minute)
	g.after(5*time.Minute, g.history(g.Name(0), testRuns))
	g.restart(time.Hour) // longer than the timeout
	g.after(2*gpuTestTime, g.history(g.Name(0), testPassed), g.isQuarantinedBy(1, testFailed), g.testedTimes(1).are(0, 1))
}

func endsTheDrainOfAnUntestableNode(g *gpuFleet) {
	g.startJobs(0)
	g.requestTest(0, time.Minute, "")
	g.after(time.Minute, g.cordons().are(0))
	g.setTester(0, fleet.GPUTester{Unavailable: "MIG mode is on"})
	g.after(gpuTestTime, g.history(g.Name(0), testGaveUp), g.closed().none(), g.evicted().none())
}

func TestUntestableNodeIsNotDrained(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for cause, prepare := range map[string]func(*gpuFleet){
		"host work":        func(g *gpuFleet) { must.NoError(g.t, g.SetWorkOff(g.t.Context(), 0, "it is disabled")) },
		"older than 0.8.0": func(g *gpuFleet) { g.setTester(0, fleet.GPUTester{IsOlderAgent: true}) },
		"no NVIDIA GPU": func(g *gpuFleet) {
			must.NoError(g.t, g.ChangeHardware(g.t.Context(), 0, func(h *fettlev1alpha1.HostHardware) { h.GPUs = nil }))
		},
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, cause, func(g *gpuFleet) {
			prepare(g)
			g.startReplicas(0)
			g.forbid("cordoned", 0, func(n *corev1.Node) bool { return n.Spec.Unschedulable })
			request := g.requestTest(0, time.Minute, "")
			g.after(time.Minute, g.history(g.Name(0), testNotBegun), g.contains(request, "{.status.message}", cause), g.evicted().none(),
				g.shows(request, "{.status.gpuTest.result}", "NotTested"), g.inService(g.Name(0)))
		})
	}
}

func TestGPUTestWithoutResultQuarantinesNothing(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for cause, tc := range map[string]struct {
		tester fleet.GPUTester
		// during runs in the test, and may be nil.
		during func(*gpuFleet)
	}{
		"failed in the same way":  {tester: fleet.GPUTester{Skips: "all GPUs have failed in the same way"}},
		"not finished within 17m": {tester: fleet.GPUTester{Hangs: true}},
		"rebooted or crashed":     {during: func(g *gpuFleet) { must.NoError(g.t, g.Reboot(g.t.Context(), 0, bootTime)) }},
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, cause, func(g *gpuFleet) {
			g.setTester(0, tc.tester)
			request := g.requestTest(0, time.Minute, "")
			if tc.during != nil {
				g.after(time.Second, g.history(g.Name(0), testRuns))
				tc.during(g)
			}
			g.after(25*time.Minute, g.history(g.Name(0), testGaveUp), g.contains(request, "{.status.message}", cause), g.inService(g.Name(0)), g.testedTimes(1).are(0))
		})
	}
}

func TestRestoreRepeatsNoGPUTest(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		weak bool
		// isMissed is true if a controller runs while the Maintenance is missing.
		isMissed bool
		backup   time.Duration
		history  string
	}{
		"during a test that passes":  {backup: time.Minute, history: testPassed},
		"during a test that fails":   {weak: true, backup: time.Minute, history: testFailed},
		"after the test was stopped": {isMissed: true, backup: time.Minute, history: testGaveUp},
		"during the soak":            {isMissed: true, backup: 13 * time.Minute, history: testPassed},
		"during the quarantine":      {weak: true, isMissed: true, backup: 13 * time.Minute, history: testFailed},
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, name, func(g *gpuFleet) {
			g.patch("repairpolicy/default", "{mode: DryRun}")
			g.patch("fleetpolicy/default", "{healthGate: {soak: 5m}}")
			g.SetFailsUnderLoad(0, fleet.GPUAddress(1), tc.weak)
			request := g.requestTest(0, 10*time.Minute, "")
			g.after(tc.backup, g.cordons().are(0))
			backups := &restorable{g.pool}
			if saved := backups.backUp("Maintenance"); tc.isMissed {
				backups.restore(saved)
			} else {
				g.leader.Stop()
				backups.delete(saved)
				g.f.create(g.t, saved[0])
				g.startLeader()
			}
			g.after(30*time.Minute, g.history(g.Name(0), tc.history), g.testedTimes(1).are(0), g.TakesPods(g.Name(0), !tc.weak),
				g.contains(request, "{.status.gpuTest.message}", "GPUs"))
		})
	}
}
