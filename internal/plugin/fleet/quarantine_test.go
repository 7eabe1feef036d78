package fleet_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestRemainingFaults(t *testing.T) {
	for change, want := range map[string]string{
		`{}`:             "gpu reports GPULost",
		fleettest.Silent: "its agent does not report",
		`hosts: [{status: {health: {checks: [{status: degraded}]}}}]`:                                   "",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: FanFailed}]}}}]`:                "gpu reports FanFailed",
		`hosts: [{status: {faults: [{check: gpu, reason: GPULost, remembered: true, releaseID: x}]}}]`:  "",
		`hosts: [{status: {health: {checks: [{reason: Other}]}}}]`:                                      "gpu reports Other",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: Minor}]}}}]`:                    "",
		`hosts: [{status: {health: {checks: [], shortages: [{kind: GPUs, present: 7, expected: 8}]}}}]`: "it has 7 of 8 GPUs",
	} {
		if got := strings.Join(fleettest.Cluster(t, fleettest.InQuarantine(change)...).RemainingFaults("a"), ", "); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

func TestNextRepairAdvisesHelmValuesForTheChartsPolicy(t *testing.T) {
	for change, want := range map[string]string{
		`{}`: "(kubectl edit repairpolicy p)",
		`repairPolicies: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}}]`: "(in the Helm values, set repairPolicy.spec)",
	} {
		fleettest.InOrder(t, fleet.DescribeNextRepair(&fleettest.Cluster(t, fleettest.InQuarantine(change)...).RepairPolicies[0], "r", "", fleettest.Hints), want)
	}
}

func TestNextRepair(t *testing.T) {
	for change, want := range map[string][]string{
		`{}`:                 {"RepairPolicy p will repair or quarantine it again,", "silence a GPULost --part 0000:10:00.0 --for"},
		fleettest.RuleHalted: {"once the policy is resumed"},
		`repairPolicies: [{spec: {mode: Approve}}]`:               {"will request another repair"},
		`repairPolicies: [{spec: {mode: DryRun}}]`:                {"!RepairPolicy"},
		`repairPolicies: [{spec: {rules: [{urgency: Planned}]}}]`: {"!RepairPolicy"},
		`nodes: [{metadata: {labels: {pool: other}}}]`:            {"!RepairPolicy"},
		`hosts: [{status: {health: {checks: []}}}]`:               {"!RepairPolicy"},
	} {
		fleettest.InOrder(t, fleettest.Cluster(t, fleettest.InQuarantine(change)...).NextRepair("a", fleettest.Hints), want...)
	}
}
