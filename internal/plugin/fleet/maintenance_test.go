package fleet

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// Changes of the healthy cluster that concern maintenance.
const (
	gpuLost = `hosts: [{status: {agent: {}, health: {status: Unhealthy, reason: GPULost,
  checks: [{check: gpu, status: fatal, reason: GPULost, since: "2026-01-01T11:55:00Z"}]}}}]`
	repairPolicy = `repairPolicies: [{metadata: {name: p}, status: {nodes: 10, conditions: [{type: Ready, status: "True", reason: Automatic}]},
  spec: {nodeSelector: {matchLabels: {pool: gpu}}, mode: Automatic, rules: [{name: r, when: [{reasons: [GPULost]}], steps: [{restartUnits: {units: [u]}}, {reboot: {}}]}]}}]`
	ruleHalted = `repairPolicies: [{status: {rules: [{name: r, halted: NodesHarmed}], conditions: [{},
  {type: RuleHalted, status: "True", reason: NodesHarmed, message: "3 failed; check them, then run: kubectl fettle repairs resume p"}]}}]`
	requested = `maintenances: [{metadata: {name: m, creationTimestamp: "2026-01-01T11:00:00Z"}, spec: {nodeName: a, reason: firmware, steps: [{reboot: {}}]},
  status: {nodeUID: a, phase: Waiting}}]`
	asRepair  = `maintenances: [{spec: {urgency: Urgent, repair: {policy: p, rule: r}}}]`
	whenIdle  = `maintenances: [{spec: {whenIdle: true}}]`
	asHold    = `maintenances: [{spec: {steps: [{reboot: null, hold: {}}]}, status: {attempts: [{action: hold}]}}]`
	started   = `maintenances: [{status: {phase: Working, startTime: "2026-01-01T11:50:00Z", admission: {id: i}, attempts: [{action: reboot}]}}]`
	ownCordon = `nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", fettle.dev/maintenance: m}}, spec: {unschedulable: true}}]`
	ended     = `maintenances: [{status: {endTime: "2026-01-01T11:58:00Z", admission: null}}]`
	isolated  = `maintenances: [{status: {phase: Quarantined, reason: StepsFailed, attempts: [{actionTime: "2026-01-01T11:51:00Z", result: NotVerified, message: still broken}]}}]`
	frozen    = `policy: {spec: {freezes: [{name: f, from: "2026-01-01T00:00:00Z", until: "2026-01-02T00:00:00Z"}]}}`
)

func waitsWith(phase, reason, message string) string {
	return fmt.Sprintf(`maintenances: [{status: {phase: %s, waitingFor: {reason: %s, message: %q}}}]`, phase, reason, message)
}

func TestWhyANodeIsNotRepaired(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"no policy":            {texts{`repairPolicies: []`}, texts{"check gpu", "!repair"}},
		"dry run":              {texts{`repairPolicies: [{spec: {mode: DryRun}}]`}, texts{"repair p DryRun: rule r", "try restartUnits; if that fails, reboot", `patch repairpolicy p --type=merge -p '{"spec":{"mode":"Approve"}}'`}},
		"dry run of the chart": {texts{`repairPolicies: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {mode: DryRun}}]`}, texts{"Helm values, set repairPolicy.spec.mode=Approve"}},
		"paused":               {texts{`repairPolicies: [{spec: {paused: true}}]`}, texts{"repair p Paused", "kubectl fettle repairs resume p"}},
		"halted":               {texts{ruleHalted}, texts{"repair p Halted", "halted: 3 failed\n", "kubectl fettle repairs resume p"}},
		"invalid":              {texts{`repairPolicies: [{status: {conditions: [{reason: Invalid, message: bad}]}}]`}, texts{"invalid: bad", "kubectl edit repairpolicy p"}},
		"recent fault":         {texts{`repairPolicies: [{spec: {rules: [{when: [{for: 8m}]}]}}]`}, texts{"TooRecent", "another 3m"}},
		"no rule":              {texts{`repairPolicies: [{spec: {rules: [{when: [{reasons: [Other]}]}]}}]`}, texts{"NoRule"}},
		"other nodes":          {texts{`nodes: [{metadata: {labels: {pool: cpu}}}]`}, texts{"NotSelected", "does not select"}},
		"ignored":              {texts{`nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, texts{"NotSelected", "ignore label"}},
		"control plane":        {texts{`nodes: [{metadata: {labels: {node-role.kubernetes.io/control-plane: ""}}}]`}, texts{"NotSelected", "control plane"}},
		"rollout":              {texts{admitted, cordoned}, texts{"repair p RolloutInProgress"}},
		"suspended":            {texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`}, texts{"repair p FleetStopped", "fleet Suspended"}},
		"cancelled": {texts{requested, asRepair, ended, `maintenances: [{status: {phase: Cancelled, reason: Requested, trigger: {since: "2026-01-01T11:55:00Z"}}}]`},
			texts{"NotRepeated", "Maintenance m", "Cancelled (Requested)", "kubectl fettle history a"}},
		"not started": {texts{requested, asRepair, ended, `maintenances: [{status: {phase: Cancelled, reason: NotStarted}}]`},
			texts{"NotRepeated", "the next repair is due at 2026-01-01T12:58:00Z"}},
		"relapse in dry run": {texts{requested, asRepair, started, ended, `maintenances: [{status: {phase: Succeeded, reason: Verified}}]`, `repairPolicies: [{spec: {mode: DryRun}}]`},
			texts{"would try reboot\n"}},
		"approval": {texts{requested, asRepair, waitsWith("Waiting", "Approval", "the repair needs approval; run: kubectl fettle repairs approve a")},
			texts{"Unhealthy", "rule r of RepairPolicy p", "waits for  Approval: the repair needs approval\n", "kubectl fettle repairs approve a", "!repair p"}},
		"quarantined": {texts{requested, asRepair, started, ended, isolated, ownCordon},
			texts{"Quarantined (StepsFailed, from repairpolicy/p)", "until the quarantine is released", "reboot: NotVerified: still broken", "release a", "!uncordon", "!cancel"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := cluster(t, append(texts{gpuLost, repairPolicy}, test.changes...)...).WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
		})
	}
}

func TestWhyNodeWithMaintenance(t *testing.T) {
	type texts = []string
	longAgo := `maintenances: [{status: {attempts: [{verifyTime: "2026-01-01T11:00:00Z"}]}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"healthy under a policy": {texts{repairPolicy, requested, started, ended}, texts{"Healthy", "!\n"}},
		"rebooting": {texts{requested, started, acted, ownCordon, silent, `nodes: [{status: {conditions: [{status: Unknown}]}}]`},
			texts{"State: Maintenance (Working", "set for Maintenance m", "Working for 10m: firmware", "cancel maintenance/m", "!not set by Fettle", "!uncordon", "!ssh", "!Restart"}},
		"cordoned before": {texts{requested, started, ownCordon, `nodes: [{metadata: {annotations: {fettle.dev/cordoned: others}}}]`}, texts{"stays afterwards", "!uncordon"}},
		"with the provider": {texts{requested, started, ownCordon, waitsWith("Working", "AwaitsProvider", "the node is down")},
			texts{"AwaitsProvider: the node is down", "kubectl fettle ticket a", "cancel"}},
		"on hold": {texts{requested, started, asHold, ownCordon, waitsWith("OnHold", "AwaitsRelease", "the node is drained and on hold; when the work is done, run: kubectl fettle release a")},
			texts{"AwaitsRelease: the node is drained and on hold", "kubectl fettle release a", "!cancel"}},
		"drain behind Slurm jobs": {texts{requested, started, waitsWith("Draining", "NonInterruptPodsRunning", "ns/job"), `maintenances: [{status: {conditions: [{type: DrainStarted, status: "True"}]}}]`},
			texts{"Wait for the jobs", "!delete", "!patch"}},
		"unhealthy after a hold":   {texts{requested, started, asHold, longAgo, waitsWith("Verifying", "AwaitsHealth", "x is False")}, texts{"x is False", "cancel maintenance/m --no-verify"}},
		"blocked drain":            {texts{requested, started, waitsWith("Draining", "UnmanagedPod", "ns/job")}, texts{"ns/job", "For UnmanagedPod: delete the pod"}},
		"waits until idle":         {texts{requested, whenIdle, waitsWith("Waiting", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", `"whenIdle":false`, "/spec/podNonInterruptLabels"}},
		"cordoned for a job":       {texts{requested, started, waitsWith("Draining", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", "/spec/podNonInterruptLabels", "!whenIdle"}},
		"repair behind a job":      {texts{requested, asRepair, whenIdle, waitsWith("Waiting", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", "or stop their jobs", "!patch"}},
		"closed window":            {texts{requested, waitsWith("Waiting", "WindowClosed", "opens at ten")}, texts{"Healthy", "opens at ten", `"urgency":"Urgent"`}},
		"earlier Node":             {texts{requested, started, `maintenances: [{status: {nodeUID: old}}]`}, texts{"State: Healthy"}},
		"unreadable":               {texts{ownCordon}, texts{"State: Maintenance", "set for Maintenance m", "!uncordon"}},
		"unreadable quarantine":    {texts{ownCordon, `nodes: [{status: {conditions: [{}, {type: repair.fettle.dev/Quarantined}]}}]`}, texts{"State: Quarantined", "release a"}},
		"rollout in a freeze":      {texts{idle, frozen}, texts{"rollout w", "WindowClosed", "freeze f lasts until 2026-01-02T00:00:00Z"}},
		"rollout on a busy node":   {texts{idle, requested, whenIdle, waitsWith("Waiting", "NonInterruptPodsRunning", "")}, texts{"rollout w", "Turn", "!MaintenanceOpen"}},
		"rollout takes idle first": {texts{idle, `nodes: [{status: {conditions: [{}, {type: MaintenancePlanned, status: "True", reason: RequestedByFettle}]}}]`}, texts{"Turn", "without protected pods go first"}},
		"rollout after a reboot":   {texts{idle, requested}, texts{"rollout w", "MaintenanceOpen"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := cluster(t, test.changes...).WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
		})
	}
}

func TestStatusProblemsOfRepairs(t *testing.T) {
	type texts = []string
	second := `maintenances: [{}, {metadata: {name: other}, spec: {nodeName: b}, status: {waitingFor: {reason: Approval}}}]`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"a node in repair":  {texts{gpuLost, repairPolicy, requested, asRepair, started}, ""},
		"a node on hold":    {texts{requested, started, asHold, ownCordon, silent, waitsWith("OnHold", "AwaitsRelease", "")}, ""},
		"a closed window":   {texts{frozen, requested, waitsWith("Waiting", "WindowClosed", "")}, ""},
		"terminating pods":  {texts{requested, started, waitsWith("Draining", "Draining", "")}, ""},
		"a protected pod":   {texts{requested, started, waitsWith("Draining", "NonInterruptPodsRunning", "")}, ""},
		"a blocked drain":   {texts{requested, started, waitsWith("Draining", "PodDisruptionBudget", "")}, "maintenance/m PodDisruptionBudget"},
		"approval":          {texts{gpuLost, requested, asRepair, waitsWith("Waiting", "Approval", "")}, "maintenance/m Approval, node a GPULost"},
		"just approved":     {texts{requested, waitsWith("Waiting", "Approval", ""), `maintenances: [{spec: {approved: true}}]`}, ""},
		"two approvals":     {texts{requested, waitsWith("Waiting", "Approval", ""), second}, "2 Maintenances Approval"},
		"a spent budget":    {texts{requested, waitsWith("Waiting", "BudgetSpent", "")}, "maintenance/m BudgetSpent"},
		"a budget in use":   {texts{requested, started, `maintenances: [{}, {status: {waitingFor: {reason: BudgetSpent}}}]`}, ""},
		"a halt":            {texts{repairPolicy, ruleHalted, requested, started, ended, isolated}, "repairpolicy/p RuleHalted, node a StepsFailed"},
		"a released node":   {texts{requested, started, ended, isolated, `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z"}}]`}, ""},
		"a storm":           {texts{repairPolicy, poolStorm}, "repairpolicy/p Storm"},
		"a storm in a test": {texts{repairPolicy, poolStorm, `repairPolicies: [{spec: {mode: DryRun}}]`}, ""},
		"an invalid window": {texts{`policy: {spec: {windows: [{name: w, start: "22:00", timeZone: Mars/Olympus}]}}`}, "window/w Invalid"},
	} {
		var got []string
		for _, p := range cluster(t, test.changes...).Status(hints).Problems {
			got = append(got, p.Subject+" "+p.Reason)
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestUnreadableRepairsDoNotHideAMissingLeader(t *testing.T) {
	o := cluster(t, `leader: null`)
	if o.RepairsUnread = errors.New("forbidden"); o.controllerProblem(hints) == nil {
		t.Error("no problem is reported")
	}
}

func TestWindowsGroupTheNodes(t *testing.T) {
	o := cluster(t, `nodes: [{}, {metadata: {name: b}}, {metadata: {name: c}}]`, `policy: {spec: {windows: [
  {name: day, start: "10:00", duration: 4h, nodeSelector: {matchLabels: {pool: gpu}}},
  {name: night, start: "22:00", duration: 4h, timeZone: Europe/Berlin}]}}`)
	const want = "[closed for 2 nodes: the window night opens at 2026-01-01T21:00:00Z open for 1 node, at least until 2026-01-01T14:00:00Z]"
	if got := fmt.Sprint(o.Windows()); got != want {
		t.Errorf("got %s", got)
	}
}
