package fleet

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Changes of the healthy cluster that concern quarantines.
const (
	withHardware = `{nodes: [{spec: {providerID: "cloud://now"}}], hosts: [{status: {hardware: {system: {serial: HOST-NOW},
  gpus: [{devices: [{address: "0000:10:00.0", serial: GPU-NOW}]}]}}}]}`
	namesGPU     = `hosts: [{status: {health: {checks: [{subjects: ["0000:10:00.0"], kernelLog: [live line]}]}}}]`
	withTrigger  = `maintenances: [{spec: {repair: {when: [{reasons: [GPULost]}]}}, status: {trigger: {check: gpu, reason: GPULost, subjects: ["0000:10:00.0"]}}}]`
	withEvidence = `maintenances: [{status: {evidence: {time: "2026-01-01T11:50:00Z", providerID: "cloud://then", system: {serial: HOST-THEN},
  faults: [{check: gpu, reason: GPULost, message: it is gone, kernelLog: [saved line]}], faultyParts: [{kind: GPU, address: "0000:10:00.0", serial: GPU-THEN}]}}}]`
	emptied       = `maintenances: [{status: {conditions: [{type: SafeToSwitchOff, status: "True", message: no pod remains}]}}]`
	lostItsNode   = `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z", releaseReason: NodeDeleted}}]`
	userReleased  = `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z", releaseReason: Released}}]`
	noNode        = `{nodes: [], hosts: []}`
	newNode       = `{nodes: [{metadata: {uid: new}}], hosts: [{spec: {nodeUID: new}}]}`
	kubeletSilent = `nodes: [{status: {conditions: [{status: Unknown}]}}]`
	drainTimedOut = `maintenances: [{status: {reason: DrainTimedOut, attempts: [{actionTime: null, result: TimedOut}]}}]`
	autoRelease   = `repairPolicies: [{spec: {quarantine: {autoRelease: true}}}]`
	fanQuarantine = `maintenances: [{}, {metadata: {name: fan, creationTimestamp: "2026-01-01T11:30:00Z"}, spec: {nodeName: a, repair: {policy: p}},
  status: {nodeUID: a, phase: Quarantined, reason: StepsFailed, endTime: "2026-01-01T11:30:00Z", trigger: {check: bmc, reason: FanFailed},
  conditions: [{type: SafeToSwitchOff, status: "False", message: ns/job remains}]}}]`
	secondOnB = `{nodes: [{}, {metadata: {name: b, uid: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  maintenances: [{}, {spec: {nodeName: b}, status: {nodeUID: b}}]}`
)

// inQuarantine returns the changes for a lost GPU that a reboot has not cured.
func inQuarantine(more ...string) []string {
	return append([]string{withHardware, gpuLost, namesGPU, repairPolicy, requested, asRepair, withTrigger, started, ended, isolated, ownCordon}, more...)
}

func asJSON(t *testing.T, value any) string {
	t.Helper()
	encoded, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(encoded), `"`, "")
}

func TestTicket(t *testing.T) {
	type texts = []string
	saved := func(more ...string) texts {
		return append(texts{"cloud://then", "HOST-THEN", "reason:GPULost", "saved line", "GPU-THEN", "action:reboot"}, more...)
	}
	const passes = `hosts: [{status: {health: {status: Healthy, checks: []}}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"quarantine": {inQuarantine(withEvidence, emptied),
			slices.Concat(texts{"waitsFor:technician,safeToSwitchOff:{status:True"}, saved("current:", "live line", "release a --wait", "!autoRelease"))},
		"dead node":               {inQuarantine(withEvidence, silent, kubeletSilent), saved("ready:false,reporting:false", "release a")},
		"deleted node":            {inQuarantine(withEvidence, emptied, lostItsNode, noNode), slices.Concat(texts{"state:Deleted,open:false,safeToSwitchOff:{status:Unknown"}, saved("!Command"))},
		"replaced by a step":      {inQuarantine(withEvidence, noNode, `maintenances: [{status: {phase: Succeeded, reason: NodeReplaced}}]`), saved("earlierFaults:[]")},
		"healthy successor":       {inQuarantine(withEvidence, lostItsNode, newNode, passes), saved("another Node now has this name", "!-NOW")},
		"faulty successor":        {inQuarantine(withEvidence, lostItsNode, newNode), texts{"HOST-NOW", "GPU-NOW", "earlierFaults:", "GPU-THEN"}},
		"no evidence":             {inQuarantine(), texts{"status:Unknown", "cloud://now", "live line", "GPU-NOW", "earlierFaults", "!evidenceTime"}},
		"no evidence and no node": {inQuarantine(lostItsNode, noNode), texts{"checks:[{check:gpu", "0000:10:00.0"}},
		"dry run":                 {texts{withHardware, gpuLost, namesGPU}, texts{"status:False", "HOST-NOW", "live line", "GPU-NOW", "earlierFaults", "hold a --reason=GPULost", "!release"}},
		"dead without a repair":   {texts{withHardware, kubeletSilent}, texts{"HOST-NOW", "reason:NotReady"}},
		"tainted":                 {texts{tainted}, texts{"status:False", "keeps new pods off", "!pods can run"}},
		"tainted and dead":        {texts{tainted, kubeletSilent}, texts{"status:False", "not Ready", "!pods can run"}},
		"back in service":         {inQuarantine(withEvidence, userReleased, passes), texts{"faults:[],earlierFaults:[{reason:GPULost", "!Command"}},
		"two quarantines":         {inQuarantine(withEvidence, emptied, fanQuarantine), texts{"ns/job remains", "GPULost", "FanFailed", "earlierFaults:[]"}},
		"uncordoned":              {inQuarantine(emptied, `nodes: [{spec: {unschedulable: false}}]`), texts{"status:False", "faults:"}},
		"released":                {inQuarantine(`maintenances: [{spec: {released: true}}]`), texts{"waitsFor:verification"}},
		"drain timed out":         {inQuarantine(drainTimedOut), texts{"waitsFor:pods"}},
		"automatic release":       {inQuarantine(withEvidence, autoRelease), texts{"autoRelease:true"}},
		"part without a serial":   {inQuarantine(withEvidence, autoRelease, `maintenances: [{status: {evidence: {faultyParts: [{serial: ""}]}}}]`), texts{"!autoRelease"}},
		"on hold":                 {texts{requested, started, acted, asHold, ownCordon, `maintenances: [{status: {phase: OnHold, admission: {drained: true}}}]`}, texts{"status:True", "release a"}},
	} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, asJSON(t, cluster(t, test.changes...).Ticket("a", "", hints)), test.want...)
		})
	}
}

func TestTicketsListTheLongestWaitFirst(t *testing.T) {
	const needsService = `nodes: [{}, {}, {metadata: {name: c}, status: {conditions: [{type: fettle.dev/NoServiceNeeded, status: "False"}]}}]`
	list := cluster(t, inQuarantine(fanQuarantine, secondOnB, needsService)...).Tickets(hints)
	inOrder(t, asJSON(t, list), "{node:b,", "{node:a,", "notQuarantined:[c]")
}

func TestStatusShowsTheFaultOfEachQuarantine(t *testing.T) {
	type texts = []string
	const sameFault = `maintenances: [{}, {status: {trigger: {check: gpu, reason: GPULost}}}]`
	const byUsers = `maintenances: [{spec: {repair: null}, status: {trigger: null}}, {spec: {repair: null, reason: smoke}, status: {trigger: null}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"two faults":      {texts{secondOnB}, texts{"node b,reason:FanFailed", "ns/job remains", "ticket b", "node a,reason:GPULost", "no pod remains", "ticket a"}},
		"one fault":       {texts{secondOnB, sameFault}, texts{"2 nodes,reason:GPULost", "1 of 2", "fettle ticket}"}},
		"two on one node": {nil, texts{"GPULost; also bmc reports FanFailed", "ns/job remains"}},
		"two requests":    {texts{secondOnB, byUsers}, texts{"node a", "firmware", "node b", "smoke"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, slices.Concat(inQuarantine(emptied, fanQuarantine), test.changes)...)
			inOrder(t, asJSON(t, o.Status(hints).Problems), test.want...)
		})
	}
}

func TestWhyAQuarantineLasts(t *testing.T) {
	type texts = []string
	const failedRelease = `maintenances: [{spec: {released: true}, status: {failedReleases: 1, changedParts: [{kind: GPU, old: OTHER, new: NEW}],
  recheck: {endTime: "2026-01-01T11:59:00Z", result: NotVerified, message: still lost}}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"failed reboot":   {nil, texts{"Quarantined (GPULost", "it is gone", "no pod remains", "search dmesg", "ticket a", "release a --wait", "!power-cycle"}},
		"relapse":         {texts{`maintenances: [{spec: {repair: {firstStep: 1}}, status: {reason: Relapse, attempts: []}}]`}, texts{"ticket a", "!power-cycle"}},
		"no reboot yet":   {texts{drainTimedOut}, texts{"reboot: not started (TimedOut)", "power-cycle", "get pods", "!release a"}},
		"failed release":  {texts{failedRelease}, texts{"from OTHER to NEW", "(GPU-THEN) has not changed", "still lost", "ticket a"}},
		"another release": {texts{failedRelease, `maintenances: [{spec: {releaseRequests: 2}}]`}, texts{"if it passes", "!still lost", "!release a"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := cluster(t, slices.Concat(inQuarantine(withEvidence, emptied), test.changes)...).WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
		})
	}
}

func TestNoAdviceRepeatsAFailedReboot(t *testing.T) {
	o := cluster(t, inQuarantine(agentAsUnit)...)
	for kind, reason := range everyReason {
		check := &o.Hosts[0].Status.Health.Checks[0]
		check.Check = kind
		check.Reason = reason
		x, _ := o.WhyNode("a", hints)
		inOrder(t, fmt.Sprint(x.Actions), "ticket a", "!reboot ", "!reboot}", "!power-cycle", "!--gpu-reset")
	}
}

func TestRepairThatLetsJobsFinish(t *testing.T) {
	changes := []string{gpuLost, requested, asRepair, withTrigger, started, `maintenances: [{spec: {repair: {finishJobs: true}}}]`, waitsWith("Draining", "NonInterruptPodsRunning", "ns/job")}
	o := cluster(t, changes...)
	inOrder(t, asJSON(t, o.Status(hints)), "problems:[]", "reason:GPULost", "ns/job")
	x, _ := o.WhyNode("a", hints)
	inOrder(t, x.flat(), "ns/job", "without a time limit", "set podNonInterruptLabels")
	x, _ = cluster(t, append(changes, `policy: {spec: {podNonInterruptLabels: {matchLabels: {job: "yes"}}}}`)...).WhyNode("a", hints)
	inOrder(t, x.flat(), "without a time limit", "!set podNonInterruptLabels")
}

func TestMovedPartIsOnlyAWarning(t *testing.T) {
	o := cluster(t, withHardware, requested, asRepair, ended, isolated, withEvidence, userReleased,
		`maintenances: [{spec: {nodeName: b}, status: {nodeUID: b, evidence: {faultyParts: [{serial: GPU-NOW}]}}}]`)
	const warning = "GPU GPU-NOW at 0000:10:00.0 failed on node b"
	x, _ := o.WhyNode("a", hints)
	checkedCommands(t, &x)
	inOrder(t, x.flat(), "State: Healthy", warning, "ticket maintenance/m")
	inOrder(t, asJSON(t, o.Status(hints)), "problems:[]", warning)
	inOrder(t, asJSON(t, o.Ticket("a", "", hints)), warning)
}

func TestRemainingFaults(t *testing.T) {
	for change, want := range map[string]string{
		`{}`:   "gpu reports GPULost",
		silent: "its agent does not report",
		`hosts: [{status: {health: {checks: [{status: degraded}]}}}]`:                                   "",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: FanFailed}]}}}]`:                "gpu reports FanFailed",
		`hosts: [{status: {faults: [{check: gpu, reason: GPULost, remembered: true, releaseID: x}]}}]`:  "",
		`hosts: [{status: {health: {checks: [{reason: Other}]}}}]`:                                      "gpu reports Other",
		`hosts: [{status: {health: {checks: [{status: degraded, reason: Minor}]}}}]`:                    "",
		`hosts: [{status: {health: {checks: [], shortages: [{kind: GPUs, present: 7, expected: 8}]}}}]`: "it has 7 of 8 GPUs",
	} {
		if got := strings.Join(cluster(t, inQuarantine(change)...).RemainingFaults("a"), ", "); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

func TestNodeThatDiesBeforeItsRepairActsNeedsAPerson(t *testing.T) {
	type texts = []string
	const finishJobs = `maintenances: [{spec: {repair: {finishJobs: true}}}]`
	waits := waitsWith("Draining", "NonInterruptPodsRunning", "ns/job")
	for name, changes := range map[string]texts{
		"finishJobs":                 {finishJobs, waits},
		"dead before the start":      {finishJobs, waits, `maintenances: [{status: {startTime: "2026-01-01T11:59:40Z"}}]`},
		"another wait":               {finishJobs, waitsWith("Draining", "AgentSilent", "")},
		"urgent with protected pods": {waits},
		"planned":                    {`maintenances: [{spec: {urgency: Planned}}]`},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, append(texts{workloads, unreachable, marked, requested, asRepair, withTrigger, started}, changes...)...)
			inOrder(t, asJSON(t, o.Status(hints)), "problems:", "DownDuringWork", "before repair m has run any step", "expected:[]")
			x, _ := o.WhyNode("a", hints)
			inOrder(t, x.flat(), "State: NotReady", "reboot: not started", "Check that the machine runs", "!planned", "!Wait for the protected")
		})
	}
}

func TestTaintShowsItsFault(t *testing.T) {
	o := cluster(t, tainted, `{rules: [{spec: {conditions: [{type: fettle.dev/NoServiceNeeded}]}}],
  nodes: [{status: {conditions: [{}, {type: fettle.dev/NoServiceNeeded, status: "False", reason: PowerSupplyFailed, message: PSU2 has failed}]}}]}`)
	inOrder(t, flatEntries(o.Status(hints).Problems), "node a (PowerSupplyFailed): Tainted, from rule/net", "PSU2 has failed")
}

func TestOpenFaults(t *testing.T) {
	type texts = []string
	const (
		replaced = `maintenances: [{status: {changedParts: [{kind: GPU, old: GPU-THEN, new: GPU-NOW, faulty: true}]}}]`
		passes   = `hosts: [{status: {health: {checks: []}}}]`
		power    = `{hosts: [{status: {health: {checks: [{check: bmc, status: degraded, reason: PowerSupplyFailed, subjects: [PSU2]}]}}}],
  nodes: [{status: {conditions: [{}, {type: fettle.dev/NoServiceNeeded, status: "False", reason: PowerSupplyFailed}]}}]}`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"hidden by a reboot":           {texts{passes}, texts{"GPULost", "GPU-THEN"}},
		"second fault":                 {texts{power}, texts{"GPU-THEN", "PSU2"}},
		"replaced":                     {texts{replaced, passes}, texts{"null"}},
		"replaced, with another fault": {texts{replaced, power}, texts{"PowerSupplyFailed", "PSU2", "!GPU"}},
		"reseated, with another fault": {texts{`maintenances: [{status: {failedReleases: 1}}]`, power}, texts{"PSU2", "!GPU"}},
		"the new part is faulty":       {texts{replaced}, texts{"GPULost", "GPU-NOW", "!GPU-THEN", "!},{"}},
		"one of two is replaced":       {texts{replaced, passes, `maintenances: [{status: {evidence: {faultyParts: [{}, {kind: GPU, serial: SECOND}]}}}]`}, texts{"null"}},
	} {
		t.Run(name, func(t *testing.T) {
			list := cluster(t, slices.Concat(inQuarantine(withEvidence), test.changes)...).Tickets(hints)
			inOrder(t, asJSON(t, list.Tickets[0].OpenFaults), test.want...)
		})
	}
}

func TestNextRepairAdvisesHelmValuesForTheChartsPolicy(t *testing.T) {
	for change, want := range map[string]string{
		`{}`: "(kubectl edit repairpolicy p)",
		`repairPolicies: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}}]`: "(in the Helm values, set repairPolicy.spec)",
	} {
		inOrder(t, describeNextRepair(&cluster(t, inQuarantine(change)...).RepairPolicies[0], "r", "", hints), want)
	}
}

func TestNextRepair(t *testing.T) {
	for change, want := range map[string][]string{
		`{}`:       {"RepairPolicy p will repair or quarantine it again,", "silence a GPULost --part 0000:10:00.0 --for"},
		ruleHalted: {"once the policy is resumed"},
		`repairPolicies: [{spec: {mode: Approve}}]`:               {"will request another repair"},
		`repairPolicies: [{spec: {mode: DryRun}}]`:                {"!RepairPolicy"},
		`repairPolicies: [{spec: {rules: [{urgency: Planned}]}}]`: {"!RepairPolicy"},
		`nodes: [{metadata: {labels: {pool: other}}}]`:            {"!RepairPolicy"},
		`hosts: [{status: {health: {checks: []}}}]`:               {"!RepairPolicy"},
	} {
		inOrder(t, cluster(t, inQuarantine(change)...).NextRepair("a", hints), want...)
	}
}

func TestWhyNamesThePartOfACheck(t *testing.T) {
	for message, want := range map[string]string{
		"it is gone":                "it is gone (0000:10:00.0)\nGPU 0000:10:00.0, serial GPU-NOW",
		"GPU 0000:10:00.0: is gone": "is gone\nGPU 0000:10:00.0, serial GPU-NOW",
	} {
		o := cluster(t, withHardware, gpuLost, namesGPU, `hosts: [{status: {health: {checks: [{message: "`+message+`"}]}}}]`)
		why, _ := o.WhyNode("a", hints)
		inOrder(t, why.Chain[0].Text, want)
	}
}

func TestFixOfTheFatalFaultComesFirst(t *testing.T) {
	o := cluster(t, gpuLost, `hosts: [{status: {health: {checks: [
  {check: bmc, status: degraded, reason: FanFailed}, {check: gpu-memory, status: fatal, reason: RowRemapFailed}]}}}]`)
	why, _ := o.WhyNode("a", hints)
	inOrder(t, asJSON(t, why.Actions), "replace the GPU", "replace the fan")
	inOrder(t, o.Ticket("a", "", hints).Faults[0].Fix, "replace the GPU")
}
