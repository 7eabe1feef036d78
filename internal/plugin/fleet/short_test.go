package fleet_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestTaintedNodeHasTheReasonOfItsFault(t *testing.T) {
	const ownCondition = `{rules: [{spec: {conditions: [{type: Own, requiredStatus: "False"}]}}], nodes: [{status: {conditions: [{}, {type: Own, status: "True", reason: CNIConfigMissing}]}}]}`
	for name, test := range map[string]struct {
		changes       []string
		reason, check string
	}{
		"condition of the agent":        {[]string{fleettest.Tainted, fleettest.NetworkDown, fleettest.CNIFails}, "CNIConfigMissing", "cni"},
		"check with its own condition":  {[]string{fleettest.Tainted, ownCondition, fleettest.CNIFails}, "CNIConfigMissing", "cni"},
		"condition of another reporter": {[]string{fleettest.Tainted, ownCondition}, fleet.ReasonRuleNotMet, ""},
	} {
		if n := fleettest.Cluster(t, test.changes...).Summarize()[0]; n.Verdict != fleet.Held || n.Reason != test.reason || n.Check != test.check {
			t.Errorf("%s: got %+v", name, n)
		}
	}
}

func TestRepairsAreGroupedByTheirFault(t *testing.T) {
	const triggered = `maintenances: [{status: {trigger: {check: gpu, reason: GPULost}}}]`
	n := fleettest.Cluster(t, fleettest.GPULost, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, triggered, fleettest.Started, fleettest.OwnCordon).Summarize()[0]
	other := n
	other.Repairing = "FanFailed"
	if causes := fleet.GroupByReason([]fleet.Node{n, other, n}); len(causes) != 2 || causes[0].Repairing != "GPULost" {
		t.Errorf("got %+v", causes)
	}
}
