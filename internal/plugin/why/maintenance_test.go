package why

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestWhyANodeIsNotRepaired(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"no policy":            {texts{`repairPolicies: []`}, texts{"check gpu", "!repair"}},
		"dry run":              {texts{`repairPolicies: [{spec: {mode: DryRun}}]`}, texts{"repair p DryRun: rule r", "try restartUnits; if that fails, reboot", `patch repairpolicy p --type=merge -p '{"spec":{"mode":"Approve"}}'`}},
		"dry run of the chart": {texts{`repairPolicies: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {mode: DryRun}}]`}, texts{"Helm values, set repairPolicy.spec.mode=Approve"}},
		"paused":               {texts{`repairPolicies: [{spec: {paused: true}}]`}, texts{"repair p Paused", "kubectl fettle repairs resume p"}},
		"halted":               {texts{fleettest.RuleHalted}, texts{"repair p Halted", "halted: 3 failed\n", "kubectl fettle repairs resume p"}},
		"invalid":              {texts{`repairPolicies: [{status: {conditions: [{reason: Invalid, message: bad}]}}]`}, texts{"invalid: bad", "kubectl edit repairpolicy p"}},
		"recent fault":         {texts{`repairPolicies: [{spec: {rules: [{when: [{for: 8m}]}]}}]`}, texts{"TooRecent", "another 3m"}},
		"no rule":              {texts{`repairPolicies: [{spec: {rules: [{when: [{reasons: [Other]}]}]}}]`}, texts{"NoRule"}},
		"other nodes":          {texts{`nodes: [{metadata: {labels: {pool: cpu}}}]`}, texts{"NotSelected", "does not select"}},
		"ignored":              {texts{`nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, texts{"NotSelected", "ignore label"}},
		"control plane":        {texts{`nodes: [{metadata: {labels: {node-role.kubernetes.io/control-plane: ""}}}]`}, texts{"NotSelected", "control plane"}},
		"rollout":              {texts{fleettest.Admitted, fleettest.Cordoned}, texts{"repair p RolloutInProgress"}},
		"suspended":            {texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`}, texts{"repair p FleetStopped", "fleet Suspended"}},
		"cancelled": {texts{fleettest.Requested, fleettest.AsRepair, fleettest.Ended, `maintenances: [{status: {phase: Cancelled, reason: Requested, trigger: {since: "2026-01-01T11:55:00Z"}}}]`},
			texts{"NotRepeated", "Maintenance m", "Cancelled (Requested)", "kubectl fettle history a"}},
		"not started": {texts{fleettest.Requested, fleettest.AsRepair, fleettest.Ended, `maintenances: [{status: {phase: Cancelled, reason: NotStarted}}]`},
			texts{"NotRepeated", "the next repair is due at 2026-01-01T12:58:00Z"}},
		"relapse in dry run": {texts{fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended, `maintenances: [{status: {phase: Succeeded, reason: Verified}}]`, `repairPolicies: [{spec: {mode: DryRun}}]`},
			texts{"would try reboot\n"}},
		"approval": {texts{fleettest.Requested, fleettest.AsRepair, fleettest.WaitsWith("Waiting", "Approval", "the repair needs approval; run: kubectl fettle repairs approve a")},
			texts{"Unhealthy", "rule r of RepairPolicy p", "waits for  Approval: the repair needs approval\n", "kubectl fettle repairs approve a", "!repair p"}},
		"quarantined": {texts{fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended, fleettest.Isolated, fleettest.OwnCordon},
			texts{"Quarantined (StepsFailed, from repairpolicy/p)", "until the quarantine is released", "reboot: NotVerified: still broken", "release a", "!uncordon", "!cancel"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, append(texts{fleettest.GPULost, fleettest.RepairPolicy}, test.changes...)...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}

func TestWhyNodeWithMaintenance(t *testing.T) {
	type texts = []string
	longAgo := `maintenances: [{status: {attempts: [{verifyTime: "2026-01-01T11:00:00Z"}]}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"healthy under a policy": {texts{fleettest.RepairPolicy, fleettest.Requested, fleettest.Started, fleettest.Ended}, texts{"Healthy", "!\n"}},
		"rebooting": {texts{fleettest.Requested, fleettest.Started, fleettest.Acted, fleettest.OwnCordon, fleettest.Silent, `nodes: [{status: {conditions: [{status: Unknown}]}}]`},
			texts{"State: Maintenance (Working", "set for Maintenance m", "Working for 10m: firmware", "cancel maintenance/m", "!not set by Fettle", "!uncordon", "!ssh", "!Restart"}},
		"cordoned before": {texts{fleettest.Requested, fleettest.Started, fleettest.OwnCordon, `nodes: [{metadata: {annotations: {fettle.dev/cordoned: others}}}]`}, texts{"stays afterwards", "!uncordon"}},
		"with the provider": {texts{fleettest.Requested, fleettest.Started, fleettest.OwnCordon, fleettest.WaitsWith("Working", "AwaitsProvider", "the node is down")},
			texts{"AwaitsProvider: the node is down", "kubectl fettle ticket a", "cancel"}},
		"on hold": {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.OwnCordon, fleettest.WaitsWith("OnHold", "AwaitsRelease", "the node is drained and on hold; when the work is done, run: kubectl fettle release a")},
			texts{"AwaitsRelease: the node is drained and on hold", "kubectl fettle release a", "!cancel"}},
		"drain behind Slurm jobs": {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "NonInterruptPodsRunning", "ns/job"), `maintenances: [{status: {conditions: [{type: DrainStarted, status: "True"}]}}]`},
			texts{"Wait for the jobs", "!delete", "!patch"}},
		"unhealthy after a hold": {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, longAgo, fleettest.WaitsWith("Verifying", "AwaitsHealth", "x is False")}, texts{"x is False", "cancel maintenance/m --no-verify"}},
		"expired": {texts{fleettest.Requested, fleettest.ExpiredRequest},
			texts{`the reboot for "firmware" has not run; 2m ago it expired`, "ns/job", "reboot a --reason=firmware", "delete maintenance m"}},
		"scheduled": {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "Scheduled", "the request does not start before 2026-01-02T10:00:00Z")},
			texts{"Healthy", "Scheduled: the request does not start before 2026-01-02T10:00:00Z", "another --not-before", "cancel maintenance/m"}},
		"jobs with a deadline": {texts{fleettest.Requested, `maintenances: [{spec: {evictAfter: "2026-01-02T10:00:00Z"}}]`, fleettest.WaitsWith("Waiting", "NonInterruptPodsRunning", "ns/job")},
			texts{"ns/job", "save their work before 2026-01-02T10:00:00Z"}},
		"blocked drain":            {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "UnmanagedPod", "ns/job")}, texts{"ns/job", "For UnmanagedPod: evict the pod"}},
		"waits until idle":         {texts{fleettest.Requested, fleettest.WhenIdle, fleettest.WaitsWith("Waiting", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", `"whenIdle":false`, "/spec/podNonInterruptLabels"}},
		"cordoned for a job":       {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", "/spec/podNonInterruptLabels", "!whenIdle"}},
		"repair behind a job":      {texts{fleettest.Requested, fleettest.AsRepair, fleettest.WhenIdle, fleettest.WaitsWith("Waiting", "NonInterruptPodsRunning", "ns/job")}, texts{"ns/job", "or stop their jobs", "!patch"}},
		"closed window":            {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "WindowClosed", "opens at ten")}, texts{"Healthy", "opens at ten", `"urgency":"Urgent"`}},
		"earlier Node":             {texts{fleettest.Requested, fleettest.Started, `maintenances: [{status: {nodeUID: old}}]`}, texts{"State: Healthy"}},
		"unreadable":               {texts{fleettest.OwnCordon}, texts{"State: Maintenance", "set for Maintenance m", "!uncordon"}},
		"unreadable quarantine":    {texts{fleettest.OwnCordon, `nodes: [{status: {conditions: [{}, {type: repair.fettle.dev/Quarantined}]}}]`}, texts{"State: Quarantined", "release a"}},
		"rollout in a freeze":      {texts{fleettest.Idle, fleettest.Frozen}, texts{"rollout w", "WindowClosed", "freeze f lasts until 2026-01-02T00:00:00Z"}},
		"rollout on a busy node":   {texts{fleettest.Idle, fleettest.Requested, fleettest.WhenIdle, fleettest.WaitsWith("Waiting", "NonInterruptPodsRunning", "")}, texts{"rollout w", "Turn", "!MaintenanceOpen"}},
		"rollout takes idle first": {texts{fleettest.Idle, `nodes: [{status: {conditions: [{}, {type: MaintenancePlanned, status: "True", reason: RequestedByFettle}]}}]`}, texts{"Turn", "without protected pods go first"}},
		"rollout after a reboot":   {texts{fleettest.Idle, fleettest.Requested}, texts{"rollout w", "MaintenanceOpen"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}
