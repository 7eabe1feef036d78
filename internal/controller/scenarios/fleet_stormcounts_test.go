package scenarios

import (
	"testing"
	"time"
)

// These scenarios have 16 nodes, of which one fault may close three. In each, a single count of the fault for the whole fleet would
// withhold a taint. docs/development/design.md explains why readiness rules, repairs and the fleet count separately.

func TestOpenNodesOutsideARuleUseNoneOfItsSlots(t *testing.T) {
	t.Parallel()
	for name, stopRepairs := range map[string]func(*gpuFleet){
		"the fleet is paused":       (*gpuFleet).pauseFleet,
		"repairs wait for approval": func(g *gpuFleet) { g.patch("repairpolicy/default", "{mode: Approve}") },
	} {
		fleetSetup{gpuNodes: 16, onlyPolicies: true}.runAs(t, name, func(g *gpuFleet) {
			g.addTeam("research", hardwareTaint, "limitPerFault: true", span(3, 16)...)
			stopRepairs(g)
			g.fail(failedRemap, 0, 1, 2)
			g.after(incidentGap, g.closed().none())
			g.fail(failedRemap, 3)
			g.within(time.Minute, g.tainted().are(3))
		})
	}
}

func TestNodesThatOneRuleSparesUseNoSlotOfAnother(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16, onlyPolicies: true}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: DryRun}")
		g.addTeam("inference", serviceTaint, "limitPerFault: true, maxTainted: 1", span(0, 8)...)
		g.addTeam("research", hardwareTaint, "limitPerFault: true", span(8, 16)...)
		g.fail(failedRemap, 0, 1, 2)
		g.after(incidentGap, g.tainted().number(1))
		g.fail(failedRemap, 8)
		g.within(time.Minute, g.tainted().include(8), g.tainted().number(2))
	})
}

func TestDeletedNodesFreeTheSlotsOfTheirFault(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.fail(failedRemap, 0, 1, 2)
		g.after(incidentGap, g.tickets().are(0, 1, 2))
		for i := range 3 {
			g.deleteNode(i)
		}
		g.after(time.Minute)
		g.fail(failedRemap, 3, 4, 5)
		g.within(time.Minute, g.tainted().include(3, 4, 5))
	})
}

// addTeam labels nodes, and gives them a readiness rule for their GPUs. limits has further fields of its spec.
func (g *gpuFleet) addTeam(team, taint, limits string, nodes ...int) {
	for _, i := range nodes {
		g.label(g.Name(i), "team", team)
	}
	g.apply(`{apiVersion: readiness.node.x-k8s.io/v1alpha1, kind: NodeReadinessRule, metadata: {name: %[1]s}, spec: {
  nodeSelector: {matchLabels: {team: %[1]s}}, conditions: [{type: fettle.dev/GPUHardwareHealthy, requiredStatus: "True", defaultStatus: "True"}],
  taint: {key: %[2]s, value: pending, effect: NoSchedule}, enforcementMode: continuous, %[3]s}}`, team, taint, limits)
	g.after(time.Minute)
}
