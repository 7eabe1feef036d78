package why

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func TestWhyAQuarantineLasts(t *testing.T) {
	type texts = []string
	const failedRelease = `maintenances: [{spec: {released: true}, status: {failedReleases: 1, changedParts: [{kind: GPU, old: OTHER, new: NEW}],
  recheck: {endTime: "2026-01-01T11:59:00Z", result: NotVerified, message: still lost}}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"failed reboot":   {nil, texts{"Quarantined (GPULost", "it is gone", "safe to switch off: only", "search dmesg", "ticket a", "release a --wait", "!power-cycle"}},
		"relapse":         {texts{`maintenances: [{spec: {repair: {firstStep: 1}}, status: {reason: Relapse, attempts: []}}]`}, texts{"ticket a", "!power-cycle"}},
		"no reboot yet":   {texts{fleettest.DrainTimedOut}, texts{"reboot: not started (TimedOut)", "power-cycle", "get pods", "!release a"}},
		"failed release":  {texts{failedRelease}, texts{"from OTHER to NEW", "(GPU-THEN) has not changed", "still lost", "ticket a"}},
		"another release": {texts{failedRelease, `maintenances: [{spec: {releaseRequests: 2}}]`}, texts{"if it passes", "!still lost", "!release a"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, slices.Concat(fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Emptied), test.changes)...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}

func TestNoAdviceRepeatsAFailedReboot(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.InQuarantine(agentAsUnit)...)
	for kind, reason := range everyReason {
		check := &o.Hosts[0].Status.Health.Checks[0]
		check.Check = kind
		check.Reason = reason
		x, _ := Node(o, "a", fleettest.Hints)
		fleettest.InOrder(t, fmt.Sprint(x.Actions), "ticket a", "!reboot ", "!reboot}", "!power-cycle", "!--gpu-reset")
	}
}

func TestRepairThatLetsJobsFinish(t *testing.T) {
	changes := []string{fleettest.GPULost, fleettest.Requested, fleettest.AsRepair, fleettest.WithTrigger, fleettest.Started, `maintenances: [{spec: {repair: {finishJobs: true}}}]`, fleettest.WaitsWith("Draining", "NonInterruptPodsRunning", "ns/job")}
	o := fleettest.Cluster(t, changes...)
	fleettest.InOrder(t, fleettest.AsJSON(t, status.Of(o, fleettest.Hints)), "problems:[]", "reason:GPULost", "ns/job")
	x, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, x.flat(), "ns/job", "without a time limit", "set podNonInterruptLabels")
	x, _ = Node(fleettest.Cluster(t, append(changes, `policy: {spec: {podNonInterruptLabels: {matchLabels: {job: "yes"}}}}`)...), "a", fleettest.Hints)
	fleettest.InOrder(t, x.flat(), "without a time limit", "!set podNonInterruptLabels")
}

func TestMovedPartIsOnlyAWarning(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.WithHardware, fleettest.Requested, fleettest.AsRepair, fleettest.Ended, fleettest.Isolated, fleettest.WithEvidence, fleettest.UserReleased,
		`maintenances: [{spec: {nodeName: b}, status: {nodeUID: b, evidence: {faultyParts: [{serial: GPU-NOW}]}}}]`)
	const warning = "GPU GPU-NOW at 0000:10:00.0 failed on node b"
	x, _ := Node(o, "a", fleettest.Hints)
	checkedCommands(t, &x)
	fleettest.InOrder(t, x.flat(), "State: Healthy", warning, "ticket maintenance/m")
	fleettest.InOrder(t, fleettest.AsJSON(t, status.Of(o, fleettest.Hints)), "problems:[]", warning)
	fleettest.InOrder(t, fleettest.AsJSON(t, tickets.Of(o, "a", "", fleettest.Hints)), warning)
}

func TestNodeThatDiesBeforeItsRepairActsNeedsAPerson(t *testing.T) {
	type texts = []string
	const finishJobs = `maintenances: [{spec: {repair: {finishJobs: true}}}]`
	waits := fleettest.WaitsWith("Draining", "NonInterruptPodsRunning", "ns/job")
	for name, changes := range map[string]texts{
		"finishJobs":                 {finishJobs, waits},
		"dead before the start":      {finishJobs, waits, `maintenances: [{status: {startTime: "2026-01-01T11:59:40Z"}}]`},
		"another wait":               {finishJobs, fleettest.WaitsWith("Draining", "AgentSilent", "")},
		"urgent with protected pods": {waits},
		"planned":                    {`maintenances: [{spec: {urgency: Planned}}]`},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, append(texts{fleettest.Workloads, fleettest.Unreachable, fleettest.Marked, fleettest.Requested, fleettest.AsRepair, fleettest.WithTrigger, fleettest.Started}, changes...)...)
			fleettest.InOrder(t, fleettest.AsJSON(t, status.Of(o, fleettest.Hints)), "problems:", "DownDuringWork", "before repair m has run any step", "expected:[]")
			x, _ := Node(o, "a", fleettest.Hints)
			fleettest.InOrder(t, x.flat(), "State: NotReady", "reboot: not started", "Check that the machine runs", "!planned", "!Wait for the protected")
		})
	}
}

func TestWhyNamesThePartOfACheck(t *testing.T) {
	for message, want := range map[string]string{
		"it is gone":                "it is gone (0000:10:00.0)\nGPU 0000:10:00.0, serial GPU-NOW",
		"GPU 0000:10:00.0: is gone": "is gone\nGPU 0000:10:00.0, serial GPU-NOW",
	} {
		o := fleettest.Cluster(t, fleettest.WithHardware, fleettest.GPULost, fleettest.NamesGPU, `hosts: [{status: {health: {checks: [{message: "`+message+`"}]}}}]`)
		why, _ := Node(o, "a", fleettest.Hints)
		fleettest.InOrder(t, why.Chain[0].Text, want)
	}
}

func TestFixOfTheFatalFaultComesFirst(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.GPULost, `hosts: [{status: {health: {checks: [
  {check: bmc, status: degraded, reason: FanFailed}, {check: gpu-memory, status: fatal, reason: RowRemapFailed}]}}}]`)
	why, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, fleettest.AsJSON(t, why.Actions), "replace the GPU", "replace the fan")
	fleettest.InOrder(t, tickets.Of(o, "a", "", fleettest.Hints).Faults[0].Fix, "replace the GPU")
}
