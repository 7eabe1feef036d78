package scenarios

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetKeepsAnExplicitMaxActiveInAnIncident(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{limits: {maxActive: 1}}")
		g.failUntilReboot(rebootXid, 0, 1, 2, 3)
		g.within(2*time.Hour, g.rebooted().number(4), g.closed().none(), g.mostDownAtOnce(1))
	})
}

func TestFleetKeepsAnExplicitMaxPerHourInAnIncident(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{limits: {maxPerHour: 2}}")
		g.failUntilReboot(rebootXid, 0, 1, 2, 3)
		g.after(58*time.Minute, g.rebooted().number(2))
		g.within(time.Hour, g.rebooted().number(4), g.closed().none())
	})
}

func TestFleetKeepsTheMaxTaintedOfAStoredRule(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.remove("rule/hardware-service")
		g.apply(`{apiVersion: readiness.node.x-k8s.io/v1alpha1, kind: NodeReadinessRule, metadata: {name: hardware-service}, spec: {
  nodeSelector: {matchLabels: {pool: %s}}, conditions: [{type: fettle.dev/NoServiceNeeded, requiredStatus: "True", defaultStatus: "True"}],
  taint: {key: %s, value: pending, effect: NoSchedule}, enforcementMode: continuous, maxTainted: 10%%}}`, g.name, serviceTaint)
		g.quarantineFirst(failedFan)
		g.fail(wornDisk, 1)
		g.after(10*time.Minute, g.tainted().are(0))
	})
}

// useStoredPolicies gives both policies the specs that 0.4.0 has stored, with its shipped limits.
func (g *gpuFleet) useStoredPolicies() {
	for object, file := range map[string]string{"repairpolicy/default": "repairpolicies.yaml", "fleetpolicy/default": "fleetpolicies.yaml"} {
		var stored struct {
			Items []struct{ Spec json.RawMessage }
		}
		must.NoError(g.t, yaml.Unmarshal([]byte(g.read("internal/controller/scenarios/testdata/704b3b14/"+file)), &stored))
		patch := fmt.Appendf(nil, `[{"op":"replace","path":"/spec","value":%s}]`, stored.Items[0].Spec)
		must.NoError(g.t, g.Client.Patch(g.t.Context(), named(object), client.RawPatch(types.JSONPatchType, patch)))
	}
	g.patch("repairpolicy/default", "{limits: null}")
	g.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 10%}}")
	g.protectCommonJobs()
	g.after(time.Minute)
}

func TestFleetFollowsTheRulesOfRepairWithStoredPolicies(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*gpuFleet){
		"a broken node loses its job": func(g *gpuFleet) {
			g.startJobs(0)
			g.fail(fatalXid, 0)
			g.within(time.Hour, g.tickets().are(0), g.evicted().are(0))
		},
		"the policy's own selector protects that job": func(g *gpuFleet) {
			g.patch("repairpolicy/default", "{podNonInterruptLabels: {matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]}}")
			g.startJobs(0)
			g.fail(fatalXid, 0)
			g.after(time.Hour, g.tickets().are(0), g.evicted().none())
		},
		"a reboot for service waits for the end of a freeze": func(g *gpuFleet) {
			g.freeze(time.Hour)
			g.failUntilReboot(pendingRemap, 0)
			g.after(55*time.Minute, g.rebooted().none())
			g.within(time.Hour, g.rebooted().are(0))
		},
		"quarantined nodes spend no budget, and the pool limits it": func(g *gpuFleet) {
			g.quarantineFirst(failedFan, fatalXid)
			g.rollOutDriver("1.0.0")
			g.within(time.Hour, g.updatedTo("1.0.0").are(2, 3), g.mostDownAtOnce(1))
		},
	} {
		fleetSetup{gpuNodes: 4, cpuNodes: 16}.runAs(t, name, func(g *gpuFleet) {
			g.useStoredPolicies()
			scenario(g)
		})
	}
}
