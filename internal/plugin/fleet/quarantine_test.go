package fleet_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestRemainingFaults(t *testing.T) {
	for change, want := range map[string]string{
		`{}`:             "gpu reports GPULost",
		fleettest.Silent: "the agent does not report",
		`hosts: [{status: {health: {checks: [{status: degraded}]}}}]`:                                   "",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: FanFailed}]}}}]`:                "gpu reports FanFailed",
		`hosts: [{status: {faults: [{check: gpu, reason: GPULost, remembered: true, releaseID: x}]}}]`:  "",
		`hosts: [{status: {health: {checks: [{reason: Other}]}}}]`:                                      "gpu reports Other",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: Minor}]}}}]`:                    "",
		`hosts: [{status: {health: {checks: [], shortages: [{kind: GPUs, present: 7, expected: 8}]}}}]`: "only 7 of 8 GPUs are present",
	} {
		if got := strings.Join(fleettest.Cluster(t, fleettest.InQuarantine(change)...).RemainingFaults("a"), ", "); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}
