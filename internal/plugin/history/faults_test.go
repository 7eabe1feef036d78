package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func describeFaults(faults []*Fault) string {
	var all []string
	for _, f := range faults {
		words := append([]string{f.Reason, f.Duration().String()}, f.Parts...)
		if f.End.IsZero() {
			words = append(words, "open")
		}
		if f.Repair != nil {
			words = append(words, "repair:"+f.Repair.Name)
		}
		for _, r := range f.Rules {
			words = append(words, r.Rule+":"+string(r.Outcome))
		}
		if f.OutOfServiceSeconds > 0 {
			words = append(words, fmt.Sprint("out:", f.OutOfServiceSeconds))
		}
		all = append(all, strings.Join(append(words, f.WouldTaint...), " "))
	}
	return strings.Join(all, "; ")
}

func TestListFaults(t *testing.T) {
	type texts = []string
	const (
		lost     = "GPULost 10m0s g0"
		noRecord = `hosts: [{status: {faults: []}}]`
		stopped  = `hosts: [{status: {conditions: [{status: Unknown, lastTransitionTime: "2026-01-01T11:47:00Z"}]}}]`
		down     = `nodes: [{status: {conditions: [{status: Unknown, lastTransitionTime: "2026-01-01T11:47:00Z"}]}}]`
		dryRule  = `rules: [{spec: {dryRun: true}}]`
	)
	policy := func(fields string) string { return `repairPolicies: [{spec: {` + fields + `}}]` }
	when := func(fields string) string { return policy(`rules: [{when: [{` + fields + `}]}]`) }
	outage := func(from, to int64, reason string) string { return logEntry(from, to, capacity.Fault, reason) }
	repaired := func(more ...string) texts {
		return append(texts{fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended,
			`maintenances: [{status: {trigger: {check: gpu, reason: GPULost, subjects: [g0], since: "2026-01-01T11:45:00Z"}}}]`}, more...)
	}
	open := fleettest.WithEntry(`end: null, endedBy: ""`)
	cni := fleettest.WithEntry(`check: cni-config, reason: CNIConfigInvalid, class: NotHardware, part: ""`)
	onDead := when(`reasons: [], condition: Ready, status: Unknown, for: 5m`)
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"dry run":           {nil, lost + " r:WouldRepair"},
		"as long as for":    {texts{when(`for: 10m`)}, lost + " r:WouldRepair"},
		"shorter than for":  {texts{when(`for: 11m`)}, lost + " r:NotDue"},
		"later rule is due": {texts{when(`for: 5m`), policy(`rules: [{}, {name: s, when: [{check: gpu}]}]`)}, lost + " s:WouldRepair"},
		"first of two":      {texts{policy(`rules: [{}, {name: s, when: [{check: gpu}]}]`)}, lost + " r:WouldRepair"},
		"not selected":      {texts{policy(`nodeSelector: {matchLabels: {pool: cpu}}`)}, lost},
		"invalid policy":    {texts{policy(`podNonInterruptLabels: {matchExpressions: [{key: a, operator: Bad}]}`)}, lost},
		"paused":            {texts{policy(`paused: true`)}, lost + " r:Paused"},
		"policy that acts":  {texts{policy(`mode: Approve`)}, lost + " r:NotRepaired"},
		"rule on condition": {texts{when(`reasons: [], condition: fettle.dev/GPUReady, status: "False"`)}, lost + " r:WouldRepair"},

		"ended before the period": {texts{fleettest.WithEntry(`start: "2025-12-30T00:00:00Z", end: "2025-12-31T00:00:00Z"`)}, ""},
		"began before the period": {texts{open, fleettest.WithEntry(`start: "2025-12-31T12:00:00Z"`)}, "GPULost 24h0m0s g0 open r:WouldRepair"},
		"clock is ahead":          {texts{open, fleettest.WithEntry(`start: "2026-01-02T00:00:00Z"`)}, "GPULost 0s g0 open r:WouldRepair"},
		"two parts":               {texts{strings.NewReplacer("faults: [", "faults: [{}, ", "g0", "g1").Replace(fleettest.PastFault)}, lost + " g1 r:WouldRepair"},
		"Host of an earlier Node": {texts{`hosts: [{spec: {nodeUID: old}}]`}, ""},

		"lowered severity":        {texts{fleettest.WithEntry(`class: ForInformation`)}, ""},
		"information with a rule": {texts{fleettest.WithEntry(`class: ForInformation`), when(`check: gpu`)}, lost + " r:WouldRepair"},
		"silenced":                {texts{fleettest.WithEntry(`class: ForInformation, silenced: true`), when(`check: gpu`)}, ""},

		"taint only":                {texts{cni, logged(outage(15, 5, "CNIConfigInvalid"))}, "CNIConfigInvalid 10m0s out:600"},
		"would taint":               {texts{cni, dryRule}, "CNIConfigInvalid 10m0s net"},
		"too short for a taint":     {texts{cni, dryRule, `rules: [{spec: {conditions: [{for: {adding: 11m}}]}}]`}, "CNIConfigInvalid 10m0s"},
		"taint only for new nodes":  {texts{cni, dryRule, `rules: [{spec: {enforcementMode: bootstrap-only}}]`}, "CNIConfigInvalid 10m0s"},
		"taint for other nodes":     {texts{cni, dryRule, `nodes: [{metadata: {labels: {pool: cpu}}}]`}, "CNIConfigInvalid 10m0s"},
		"another condition is met":  {texts{cni, dryRule, `rules: [{spec: {conditionPolicy: anyOf, conditions: [{}, {type: X}]}}]`}, "CNIConfigInvalid 10m0s"},
		"taint for other condition": {texts{dryRule}, lost + " r:WouldRepair"},

		"repaired":             {repaired(logged(outage(15, 2, "GPULost"))), lost + " repair:m out:780"},
		"outage of its repair": {repaired(logged(outage(3, 2, "GPULost"))), lost + " repair:m out:60"},
		"relapse":              {repaired(open, fleettest.WithEntry(`start: "2026-01-01T11:59:00Z", repeats: 1`)), "GPULost 13m0s g0 repair:m; GPULost 1m0s g0 open r:WouldRepair"},
		"deleted Node":         {repaired(`nodes: []`), "GPULost 13m0s g0 repair:m"},

		"no record":         {texts{noRecord, fleettest.GPULost}, "GPULost 5m0s open r:WouldRepair"},
		"taints, no record": {texts{noRecord, logged(outage(9, 8, "GPULost"), outage(7, 5, "GPULost"))}, "GPULost 1m0s r:WouldRepair out:60; GPULost 2m0s r:WouldRepair out:120"},
		"died with a fault": {texts{open, stopped, down, when(`for: 5m`)}, "GPULost 2m0s g0 open r:NotDue; NodeNotReady 13m0s open"},
		"dead":              {texts{noRecord, down, onDead, logged(outage(13, 0, "NodeNotReady"))}, "NodeNotReady 13m0s open r:WouldRepair out:780"},
		"was dead":          {texts{noRecord, onDead, logged(outage(13, 3, "NodeNotReady"))}, "NodeNotReady 10m0s r:WouldRepair out:600"},
		"requested reboot":  {texts{noRecord, down, onDead, fleettest.Requested, fleettest.Started, fleettest.OwnCordon, logged(logEntry(14, 0, capacity.Request, "reboot"))}, ""},
		"another reporter": {texts{noRecord, when(`reasons: [], condition: KernelDeadlock, status: "True"`),
			`nodes: [{status: {conditions: [{}, {}, {type: KernelDeadlock, status: "True", lastTransitionTime: "2026-01-01T11:59:00Z"}]}}]`}, "KernelDeadlock 1m0s open r:WouldRepair"},
	} {
		o := fleettest.Cluster(t, append(texts{fleettest.PastFault, fleettest.RepairPolicy, policy(`mode: DryRun`)}, test.changes...)...)
		from := fleettest.Now.Add(-time.Hour)
		list := ListFaults(o, from, false)
		if got := describeFaults(list.Faults); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if got := describeFaults(OfNode(o, "a", nil, from).Faults); got != test.want {
			t.Errorf("%s: the node's history has %q, want %q", name, got, test.want)
		}
		if all := ListFaults(o, from, true); len(all.Faults) != len(list.Faults)+list.Omitted {
			t.Errorf("%s: %d faults are listed and %d omitted, of %d", name, len(list.Faults), list.Omitted, len(all.Faults))
		}
	}
}

func TestFaultsOnThreeNodesWithinTenMinutesAreAnIncident(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.PastFault)
	for name, minutesEarlier := range map[string]time.Duration{"b": 5, "c": 10, "d": 21, "e": 22} {
		node := o.Nodes[0].DeepCopy()
		host := o.Hosts[0].DeepCopy()
		node.Name = name
		host.Name = name
		host.Status.Faults[0].Start = metav1.NewTime(host.Status.Faults[0].Start.Add(-minutesEarlier * time.Minute))
		o.Nodes = append(o.Nodes, *node)
		o.Hosts = append(o.Hosts, *host)
	}
	list := ListFaults(o, fleettest.Now.Add(-time.Hour), false)
	got := ""
	for _, f := range list.Faults {
		got += fmt.Sprint(f.Node, f.Incident)
	}
	if got != "e0d0c1b1a1" || len(list.Incidents) != 1 || len(list.Incidents[0].Nodes) != 3 {
		t.Errorf("got the faults %s and the incidents %v", got, list.Incidents)
	}
}

func TestFaultListNamesItsGaps(t *testing.T) {
	const joined = `nodes: [{metadata: {creationTimestamp: "2025-12-19T23:59:00Z"}}]`
	for name, test := range map[string]struct {
		change string
		days   int
		want   string
	}{
		"within the record": {"{}", 7, ""},
		"before the record": {"{}", 14, gapNotRecorded},
		"before the node":   {joined, 31, ""},
		"more than is kept": {joined, 32, gapRetention},
		"silent agent":      {fleettest.Silent, 7, gapAgentSilent},
	} {
		o := fleettest.Cluster(t, fleettest.RecordsFaults, test.change)
		list := ListFaults(o, fleettest.Now.AddDate(0, 0, -test.days), false)
		got := ""
		for _, gap := range list.Gaps {
			got += gap.Reason
		}
		if got != test.want || list.Complete != (got == "") || !list.RecordedSince.Equal(fleet.TimeOf(o.Hosts[0].Status.FaultsSince)) {
			t.Errorf("%s: got %+v, want the gap %q", name, list, test.want)
		}
	}
}
