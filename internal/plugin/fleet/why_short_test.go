package fleet

import (
	"cmp"
	"strings"
	"testing"
)

const (
	cniFails     = `hosts: [{status: {health: {status: Degraded, reason: CNIConfigMissing, checks: [{check: cni, status: degraded, reason: CNIConfigMissing}]}}}]`
	gpuLostTaint = `nodes: [{status: {conditions: [{}, {status: "False", reason: GPULost}]}}]`
)

func TestShortWhy(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"taint without a repair": {texts{tainted, networkDown, cniFails},
			texts{"check cni", "set by rule net", "For CNIConfigMissing", "!condition fettle.dev", "!requires", "!To diagnose"}},
		"rule in dry run":               {texts{networkDown, cniFails, `rules: [{spec: {dryRun: true}}]`}, texts{"takes pods", "check cni", "dry run", "!requires"}},
		"no check explains a condition": {texts{tainted, networkDown}, texts{"condition fettle.dev/NetworkReady", "requires", "set by rule net"}},
		"condition of another reporter": {texts{cniFails, tainted, `rules: [{spec: {conditions: [{type: X}]}}]`, `nodes: [{status: {conditions: [{}, {type: X, status: "False", message: broken}]}}]`},
			texts{"False: broken", "requires X"}},
		"running repair": {texts{gpuLost, tainted, gpuLostTaint, repairPolicy, requested, asRepair, started, ownCordon},
			texts{"GPULost", "maintenance", "Working", "kubectl fettle wait a", "!\ncordon", "!\ntaint", "!\nrule", "!\ncondition"}},
		"request":                {texts{requested, started, ownCordon}, texts{"Working", "firmware"}},
		"quarantine":             {inQuarantine(emptied), texts{"GPULost", "reboot: NotVerified", "kubectl fettle ticket a", "!\nfault", "!fettle release"}},
		"reboot hides the fault": {inQuarantine(withEvidence, `hosts: [{status: {health: {status: Healthy, checks: []}}}]`), texts{"\nfault", "GPULost"}},
		"dead node":              {texts{silent, kubeletSilent}, texts{"kubelet", "!\nagent"}},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := cluster(t, test.changes...).WhyNode("a", hints)
			short := cmp.Or(why.Short, &why).flat()
			inOrder(t, short, test.want...)
			if lines := strings.Count(short, "\n"); lines > 8 {
				t.Errorf("%d lines:\n%s", lines, short)
			}
			t.Log(short)
		})
	}
}

func TestTaintedNodeHasTheReasonOfItsFault(t *testing.T) {
	const ownCondition = `{rules: [{spec: {conditions: [{type: Own, requiredStatus: "False"}]}}], nodes: [{status: {conditions: [{}, {type: Own, status: "True", reason: CNIConfigMissing}]}}]}`
	for name, test := range map[string]struct {
		changes       []string
		reason, check string
	}{
		"condition of the agent":        {[]string{tainted, networkDown, cniFails}, "CNIConfigMissing", "cni"},
		"check with its own condition":  {[]string{tainted, ownCondition, cniFails}, "CNIConfigMissing", "cni"},
		"condition of another reporter": {[]string{tainted, ownCondition}, reasonRuleNotMet, ""},
	} {
		if n := cluster(t, test.changes...).Summarize()[0]; n.Verdict != Held || n.Reason != test.reason || n.Check != test.check {
			t.Errorf("%s: got %+v", name, n)
		}
	}
}

func TestRepairsAreGroupedByTheirFault(t *testing.T) {
	const triggered = `maintenances: [{status: {trigger: {check: gpu, reason: GPULost}}}]`
	n := cluster(t, gpuLost, repairPolicy, requested, asRepair, triggered, started, ownCordon).Summarize()[0]
	other := n
	other.Repairing = "FanFailed"
	if causes := GroupByReason([]Node{n, other, n}); len(causes) != 2 || causes[0].Repairing != "GPULost" {
		t.Errorf("got %+v", causes)
	}
}

func TestSilencedFaultIsNotDenied(t *testing.T) {
	o := cluster(t, `hosts: [{status: {faults: [{check: bmc, reason: FanFailed, part: FAN3, silenced: true, start: "2026-01-01T11:00:00Z"}]}}]`)
	why, _ := o.WhyNode("a", hints)
	inOrder(t, why.flat(), "Healthy, apart from 1 silenced fault", "FanFailed on FAN3")
	ticket := o.Ticket("a", "", hints)
	inOrder(t, ticket.NoTask(), "silence", "!no fault")
}
