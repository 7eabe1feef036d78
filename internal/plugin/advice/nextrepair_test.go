package advice_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestNextRepairAdvisesHelmValuesForTheChartsPolicy(t *testing.T) {
	for change, want := range map[string]string{
		`{}`: "(kubectl edit repairpolicy p)",
		`repairPolicies: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}}]`: "(in the Helm values, set repairPolicy.spec)",
	} {
		fleettest.InOrder(t, advice.DescribeNextRepair(&fleettest.Cluster(t, fleettest.InQuarantine(change)...).RepairPolicies[0], "r", "", fleettest.Hints), want)
	}
}

func TestNextRepair(t *testing.T) {
	for change, want := range map[string][]string{
		`{}`:                 {"RepairPolicy p will repair or quarantine the node again,", "silence a GPULost --part 0000:10:00.0 --for"},
		fleettest.RuleHalted: {"once the policy is resumed"},
		`repairPolicies: [{spec: {mode: Approve}}]`:               {"will request another repair"},
		`repairPolicies: [{spec: {mode: DryRun}}]`:                {"!RepairPolicy"},
		`repairPolicies: [{spec: {rules: [{urgency: Planned}]}}]`: {"!RepairPolicy"},
		`nodes: [{metadata: {labels: {pool: other}}}]`:            {"!RepairPolicy"},
		`hosts: [{status: {health: {checks: []}}}]`:               {"!RepairPolicy"},
	} {
		fleettest.InOrder(t, advice.NextRepair(fleettest.Cluster(t, fleettest.InQuarantine(change)...), "a", fleettest.Hints), want...)
	}
}
