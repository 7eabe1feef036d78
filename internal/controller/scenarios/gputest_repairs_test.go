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

func TestGPUTestsInRepairs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*gpuFleet){
		"it follows a reboot":                             testsAfterAReboot,
		"it precedes verify.package":                      testsBeforeThePackage,
		"an untested repair is a cure":                    relapsesAfterAnUntestedRepair,
		"a test that hangs returns the node":              returnsAfterATestThatHangs,
		"a bad spare stays, and a good one returns":       rejectsABadSpare,
		"an outage after a pass only delays the return":   returnsAfterAnOutageInTheSoak,
		"a release by hand tests the spare":               rejectsABadSpareOnRelease,
		"a failure after a reboot ends with a good spare": replacesAGPUThatFailsAfterAReboot,
		"a release leaves out the GPUs of jobs":           releasesBesideJobs,
		"a node that stays in service is not tested":      skipsTheTestOfAnOpenNode,
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			g.testInRepairs(true)
			scenario(g)
		})
	}
}

func testsAfterAReboot(g *gpuFleet) {
	g.failUntilReboot(lostGPU, 0)
	g.after(repairTime, g.history(g.Name(0), "Succeeded/Verified reboot=Succeeded verifyGPUs=Succeeded"), g.closed().none(), g.testedTimes(1).are(0))
}

func testsBeforeThePackage(g *gpuFleet) {
	g.patch("repairpolicy/default", "{verify: {package: {image: example.com/burn-in, version: 1.0.0}}}")
	g.setTester(1, fleet.GPUTester{IsOlderAgent: true})
	g.weaken(2)
	for i := range 3 {
		g.failUntilReboot(lostGPU, i)
		g.after(repairTime)
	}
	g.after(0, g.history(g.Name(0), "Succeeded/Verified reboot=Succeeded verifyGPUs=Succeeded verifyPackage=Succeeded"),
		g.history(g.Name(1), "Succeeded/NotTested reboot=Succeeded verifyGPUs=NotTested verifyPackage=Succeeded"),
		g.updatedTo("1.0.0").are(0, 1), g.closed().are(2))
}

func relapsesAfterAnUntestedRepair(g *gpuFleet) {
	const untested = "Succeeded/NotTested reboot=Succeeded verifyGPUs=NotTested"
	g.setTester(0, fleet.GPUTester{Unavailable: "MIG mode is on"})
	g.failUntilReboot(lostGPU, 0)
	g.after(repairTime, g.history(g.Name(0), untested), g.closed().none())
	g.failUntilReboot(lostGPU, 0)
	g.after(repairTime, g.history(g.Name(0), untested, "Quarantined/Relapse"), g.hasBooted(0, 1))
}

func returnsAfterATestThatHangs(g *gpuFleet) {
	g.setTester(0, fleet.GPUTester{Hangs: true})
	g.setTester(1, fleet.GPUTester{Hangs: true})
	g.failUntilReboot(lostGPU, 0)
	g.fail(failedRemap, 1)
	g.after(time.Minute)
	g.swapGPU(1, false)
	g.after(30*time.Minute, g.history(g.Name(0), "Succeeded/NotTested reboot=Succeeded verifyGPUs=NotTested"), g.closed().none(), g.testedTimes(1).are(0, 1))
}

func rejectsABadSpare(g *gpuFleet) {
	g.quarantineFirst(failedRemap)
	end := g.forbidUncordon(g.Name(0))
	for spares := 1; spares <= 2; spares++ {
		g.swapGPU(0, true)
		g.after(time.Hour, g.testedTimes(spares).are(0), g.safeToSwitchOff().are(0), g.ticketsFor(failedTest.Reason).are(0))
	}
	must.NoError(g.t, g.Reboot(g.t.Context(), 0, bootTime))
	g.after(time.Hour, g.testedTimes(2).are(0))
	end()
	g.swapGPU(0, false)
	g.after(gpuTestTime, g.closed().none(), g.testedTimes(3).are(0))
}

func returnsAfterAnOutageInTheSoak(g *gpuFleet) {
	g.quarantineFirst(failedRemap)
	g.swapGPU(0, false)
	g.after(2*time.Minute, g.shows("host/"+g.Name(0), "{.status.gpuTest.last.result}", "Passed"), g.cordons().are(0))
	g.powerOff(0)
	g.after(time.Hour, g.cordons().are(0))
	g.powerOn(0)
	g.after(2*gpuTestTime, g.closed().none())
}

func rejectsABadSpareOnRelease(g *gpuFleet) {
	g.patch("repairpolicy/default", "{quarantine: {autoRelease: false}}")
	g.quarantineFirst(failedRemap)
	end := g.forbidUncordon(g.Name(0))
	g.swapGPU(0, true)
	g.after(time.Hour, g.testedTimes(0).include(0))
	for releases := 1; releases <= 2; releases++ {
		g.releaseAgain(0)
		g.after(time.Hour, g.testedTimes(releases).are(0), g.safeToSwitchOff().are(0), g.ticketsFor(failedTest.Reason).are(0))
	}
	end()
	g.swapGPU(0, false)
	g.releaseAgain(0)
	g.after(gpuTestTime, g.closed().none(), g.testedTimes(3).are(0))
}

// The repair and the rule gpu-broken each quarantine the node.
func replacesAGPUThatFailsAfterAReboot(g *gpuFleet) {
	g.weaken(0, 1)
	for i := range 2 {
		g.failUntilReboot(fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1)), i)
		g.after(repairTime, g.history(g.Name(i), "Quarantined/StepsFailed reboot=Succeeded verifyGPUs=Failed", forTechnician))
	}
	end := g.forbidUncordon(g.Name(0))
	g.swapGPU(0, true)
	g.releaseAgain(1)
	g.after(time.Hour, g.testedTimes(2).are(0, 1), g.safeToSwitchOff().are(0, 1), g.ticketsFor(failedTest.Reason).are(0, 1))
	end()
	g.swapGPU(0, false)
	g.SetFailsUnderLoad(1, fleet.GPUAddress(1), false)
	g.releaseAgain(1)
	g.after(3*gpuTestTime, g.closed().none())
}

func releasesBesideJobs(g *gpuFleet) {
	g.startOnGPU("sound", 0, 0)
	g.fail(failedRemap, 0)
	g.after(time.Hour, g.cordons().are(0))
	must.NoError(g.t, g.ReplacePart(g.t.Context(), 0, fleet.GPUAddress(1)))
	g.endFault(failedRemap, 0)
	g.release(0)
	g.after(gpuTestTime, g.closed().none(), g.podsAre("sound"), g.shows("host/"+g.Name(0), "{.status.gpuTest.last.gpus[*].result}", "NotTested Passed"))
}

func skipsTheTestOfAnOpenNode(g *gpuFleet) {
	g.editPolicy(func(p *fettlev1alpha1.RepairPolicy) { p.Spec.Rules = nil })
	g.patch("repairpolicy/default", `{rules: [{name: a, when: [{check: gpu-devices}], urgency: Planned, steps: [{restartUnits: {units: [a]}}], verify: {testGPUs: {}}}]}`)
	g.forbid("cordoned", 0, func(n *corev1.Node) bool { return n.Spec.Unschedulable })
	g.fail(lostGPU, 0)
	g.after(time.Minute)
	g.endFault(lostGPU, 0)
	g.after(repairTime, g.history(g.Name(0), "Succeeded/NotTested restartUnits=Succeeded verifyGPUs=NotTested"), g.testedTimes(0).include(0))
}

var failedCUDA = fleet.Failure("gpu-cuda", "CUDAFailed")

func TestFailedCUDAWaitsForTheJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.failUntilReboot(failedCUDA, 0)
		g.after(25*time.Minute, g.closed().none())
		g.after(time.Hour, g.cordons().are(0), g.tainted().none(), g.evicted().none(), g.rebooted().none(),
			g.shows("repairpolicy/default", `{.status.rules[?(@.name=="gpu-driver")].matching}`, "1"))
		g.endJobs(0)
		g.within(time.Hour, g.rebooted().are(0), g.closed().none())
	})
}

func TestRolloutThatBreaksCUDAStopsAtItsFirstNodes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.run(t, func(g *gpuFleet) {
		g.onNextBoot(g.all(), func(i int) error { return g.SetCheck(g.t.Context(), i, failedCUDA) })
		g.rollOutDriver("1.0.0")
		g.after(6*time.Hour, g.updatedTo("1.0.0").atMost(3), g.cordons().atMost(3), g.problems().include(0), g.tainted().none())
	})
}
