package scenarios

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

var failedTest = fleet.Failure("gpu-load-test", "GPUTestFailed", fleet.GPUAddress(1))

// States of a Maintenance whose only step is the load test.
const (
	testRuns      = "Working/TestingGPUs testGPUs="
	testPassed    = "Succeeded/Verified testGPUs=Succeeded"
	testFailed    = "Quarantined/StepsFailed testGPUs=Failed"
	testGaveUp    = "Cancelled/NotTested testGPUs=NotTested"
	testNotBegun  = "Cancelled/NotTested"
	forTechnician = "Quarantined/NeedsTechnician"
)

// gpuTestTime covers the drain, a test of the default duration and the verification of one node.
const gpuTestTime = 6 * time.Minute

// requestTest requests what `kubectl fettle test` does, and returns that object. more has further fields of the spec.
func (g *gpuFleet) requestTest(i int, load time.Duration, more string) string {
	g.t.Helper()
	name := fmt.Sprint("test-", i, "-", time.Now().Unix())
	g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %s, reason: jobs fail, steps: [{testGPUs: {duration: %s}}], %s}}`,
		name, g.Name(i), load, more)
	return "maintenance/" + name
}

// weaken makes the second GPU of each node fail under load.
func (g *gpuFleet) weaken(nodes ...int) {
	for _, i := range nodes {
		g.SetFailsUnderLoad(i, fleet.GPUAddress(1), true)
	}
}

// swapGPU replaces the second GPU of a node while that is switched off.
func (g *gpuFleet) swapGPU(i int, spareIsWeak bool) {
	g.powerOff(i)
	g.after(bootTime)
	must.NoError(g.t, g.ReplacePart(g.t.Context(), i, fleet.GPUAddress(1)))
	g.SetFailsUnderLoad(i, fleet.GPUAddress(1), spareIsWeak)
	g.endFault(failedRemap, i)
	g.powerOn(i)
}

// testedTimes is the nodes that have started a number of load tests.
func (g *gpuFleet) testedTimes(count int) nodeSet {
	return nodeSet{fmt.Sprint("tested ", count, " times"), func() []int {
		return slices.DeleteFunc(g.all(), func(i int) bool { return g.GPUTests(i) != count })
	}}
}

// isQuarantinedBy checks that a Maintenance has a state, and which others its node has. The rule gpu-broken may have added a second quarantine.
func (g *gpuFleet) isQuarantinedBy(i int, state string, others ...string) check {
	return func(ctx context.Context) error {
		if g.history(g.Name(i), append(others, state, forTechnician)...)(ctx) == nil {
			return nil
		}
		return g.history(g.Name(i), append(others, state)...)(ctx)
	}
}

// testInRepairs sets the Helm value repairPolicy.testGPUs.
func (g *gpuFleet) testInRepairs(tests bool) {
	g.editPolicy(func(p *fettlev1alpha1.RepairPolicy) { fleet.SetPolicyTestsGPUs(p, tests) })
}

func (g *gpuFleet) editPolicy(edit func(*fettlev1alpha1.RepairPolicy)) {
	policy := &fettlev1alpha1.RepairPolicy{}
	must.NoError(g.t, g.Client.Get(g.t.Context(), client.ObjectKey{Name: g.policyName()}, policy))
	before := client.MergeFrom(policy.DeepCopy())
	edit(policy)
	must.NoError(g.t, g.Client.Patch(g.t.Context(), policy, before))
	g.f.deliverWrites()
}

func (g *gpuFleet) setTester(i int, tester fleet.GPUTester) {
	must.NoError(g.t, g.SetGPUTester(g.t.Context(), i, tester))
}

// releaseAgain is like release, but also repeats a release that has failed.
func (g *gpuFleet) releaseAgain(i int) {
	all, err := g.maintenancesOf(g.t.Context(), g.Name(i))
	must.NoError(g.t, err)
	for _, m := range all {
		if m.Quarantines() {
			g.patch("maintenance/"+m.Name, fmt.Sprintf("{releaseRequests: %d}", m.Status.FailedReleases+1))
		}
	}
}

// calledSafe is the nodes of which any Maintenance has the condition SafeToSwitchOff.
func (g *gpuFleet) calledSafe() nodeSet {
	return nodeSet{"safe to switch off", func() []int {
		all := g.allMaintenances()
		return slices.DeleteFunc(g.all(), func(i int) bool {
			return !slices.ContainsFunc(all, func(m fettlev1alpha1.Maintenance) bool {
				return m.Spec.NodeName == g.Name(i) && maintenance.IsSafeToSwitchOff(&m)
			})
		})
	}}
}

// ticketsFor is the nodes whose ticket has a task for a reason.
func (g *gpuFleet) ticketsFor(reason string) nodeSet {
	return g.ticketsWhere("with a ticket for "+reason, func(t tickets.Ticket) bool {
		for _, task := range t.Tasks {
			if task.Reason == reason {
				return true
			}
		}
		return false
	})
}
