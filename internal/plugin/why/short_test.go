package why

import (
	"cmp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func TestShortWhy(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"taint without a repair": {texts{fleettest.Tainted, fleettest.NetworkDown, fleettest.CNIFails},
			texts{"check cni", "set by rule net", "For CNIConfigMissing", "!condition fettle.dev", "!requires", "!To diagnose"}},
		"rule in dry run":               {texts{fleettest.NetworkDown, fleettest.CNIFails, `rules: [{spec: {dryRun: true}}]`}, texts{"takes pods", "check cni", "dry run", "!requires"}},
		"no check explains a condition": {texts{fleettest.Tainted, fleettest.NetworkDown}, texts{"condition fettle.dev/NetworkReady", "requires", "set by rule net"}},
		"condition of another reporter": {texts{fleettest.CNIFails, fleettest.Tainted, `rules: [{spec: {conditions: [{type: X}]}}]`, `nodes: [{status: {conditions: [{}, {type: X, status: "False", message: broken}]}}]`},
			texts{"False: broken", "requires X"}},
		"running repair": {texts{fleettest.GPULost, fleettest.Tainted, fleettest.GPULostTaint, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.OwnCordon},
			texts{"GPULost", "maintenance", "Working", "kubectl fettle wait a", "!\ncordon", "!\ntaint", "!\nrule", "!\ncondition"}},
		"request":                {texts{fleettest.Requested, fleettest.Started, fleettest.OwnCordon}, texts{"Working", "firmware"}},
		"quarantine":             {fleettest.InQuarantine(fleettest.Emptied), texts{"GPULost", "reboot: NotVerified", "kubectl fettle ticket a", "!\nfault", "!fettle release"}},
		"reboot hides the fault": {fleettest.InQuarantine(fleettest.WithEvidence, `hosts: [{status: {health: {status: Healthy, checks: []}}}]`), texts{"\nfault", "GPULost"}},
		"dead node":              {texts{fleettest.Silent, fleettest.KubeletSilent}, texts{"kubelet", "!\nagent"}},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			short := cmp.Or(why.Short, &why).flat()
			fleettest.InOrder(t, short, test.want...)
			if lines := strings.Count(short, "\n"); lines > 8 {
				t.Errorf("%d lines:\n%s", lines, short)
			}
			t.Log(short)
		})
	}
}

func TestSilencedFaultIsNotDenied(t *testing.T) {
	o := fleettest.Cluster(t, `hosts: [{status: {faults: [{check: bmc, reason: FanFailed, part: FAN3, silenced: true, start: "2026-01-01T11:00:00Z"}]}}]`)
	why, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, why.flat(), "Healthy, apart from 1 silenced fault", "FanFailed on FAN3")
	ticket := tickets.Of(o, "a", "", fleettest.Hints)
	fleettest.InOrder(t, ticket.NoTask(), "silence", "!no fault")
}
