package fleet

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

func reporting(checks string) string {
	return `hosts: [{status: {health: {status: Unhealthy, checks: [` + checks + `]}}}]`
}

func recording(faults string) string { return `hosts: [{status: {faults: [` + faults + `]}}]` }

func TestTablesKeepCommandsOutOfProse(t *testing.T) {
	all := slices.Concat(maintenance.Results, maintenance.Waits)
	for _, c := range status.Conditions {
		all = append(all, c.Reasons...)
	}
	for _, kind := range builtin.Kinds() {
		all = append(all, kind.Reasons...)
	}
	for _, r := range all {
		if prose := reasons.Plain(r.Diagnosis + "; " + r.Fix()); commandInProse.MatchString(prose) {
			t.Errorf("%s has a command in %q", r.Name, prose)
		}
		if r.Class.OfHardware() && r.Action == "" {
			t.Errorf("%s has no action for a technician", r.Name)
		}
		if r.Command.Program == reasons.Plugin {
			if err := ParseCommand(t, "kubectl fettle "+r.Command.Args); err != nil {
				t.Errorf("%s: %v", r.Name, err)
			}
		}
	}
}

func TestCommandOfAReasonKeepsItsArguments(t *testing.T) {
	o := cluster(t, agentAsUnit, reporting(`{check: rdma, status: degraded, reason: InfiniBandFlapping}`))
	x, _ := o.WhyNode("a", hints)
	inOrder(t, x.flat(), "replace the cable", "run: ssh a sudo nodeagent clear-flapping rdma\n", "!this command")
	inOrder(t, asJSON(t, o.Ticket("a", "", hints).AgentCommands), "on the host", "nodeagent clear-flapping rdma}")
}

func TestTasksOfATicket(t *testing.T) {
	type texts = []string
	const (
		lost = `{check: gpu, status: fatal, reason: GPULost, subjects: ["0000:10:00.0"]}`
		worn = `{check: memory, status: fatal, reason: RowRemapFailed, subjects: ["0000:10:00.0"]}`
		fan  = `{check: bmc, status: degraded, reason: FanFailed, subjects: [FAN3]}`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"nothing tried":        {texts{gpuLost}, texts{"action:drain the node and reboot", "replace the GPU", "diagnosis:search dmesg"}},
		"a reboot waits":       {closedFor("MaxActive"), texts{"action:wait for", "replace the GPU"}},
		"a reboot has failed":  {inQuarantine(), texts{"action:reseat or replace", "GPU-NOW"}},
		"deleted node":         {inQuarantine(withEvidence, lostItsNode, noNode), texts{"action:reseat or replace", "GPU-THEN"}},
		"verification":         {inQuarantine(`maintenances: [{spec: {released: true}}]`), texts{"null"}},
		"incident":             {inQuarantine(inIncident), texts{"action:look for a common cause"}},
		"dead node":            {texts{silent, longDead}, texts{"action:check the host's power"}},
		"two checks, one part": {texts{reporting(lost + "," + worn)}, texts{"action:replace the GPU", "!GPULost"}},
		"two parts":            {texts{withHardware, reporting(fan + "," + lost)}, texts{"GPU-NOW", "action:replace the fan,reason:FanFailed,subjects:[FAN3]"}},
	} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, asJSON(t, cluster(t, test.changes...).Ticket("a", "", hints).Tasks), test.want...)
		})
	}
}

func TestWhyAndTicketOfferASilence(t *testing.T) {
	type texts = []string
	const fan = `{check: bmc, reason: FanFailed, part: "Fan 3", class: NeedsService}`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"besides three other commands": {inQuarantine(ruleHalted), "silence a GPULost --part 0000:10:00.0 --for 7d"},
		"part with a space":            {texts{recording(fan)}, "silence a FanFailed --part 'Fan 3' --for"},
		"a code":                       {texts{recording(`{reason: XidResetRequired, part: gpu0, codes: [Xid119], class: Broken}`)}, "silence a Xid119 --part gpu0 --for"},
		"code like a flag":             {texts{recording(`{reason: XidFatal, codes: [--all], class: Broken}`)}, "silence a XidFatal --for"},
		"fault of the repair":          {inQuarantine(recording(fan + `, {reason: GPULost, class: Broken}`)), "silence a GPULost --for"},
		"already silenced":             {inQuarantine(recording(`{reason: GPULost, class: ForInformation, silenced: true}`)), "!fettle silence a"},
		"information":                  {texts{recording(`{reason: SpaceLow, class: ForInformation}`)}, "!fettle silence"},
		"silent agent":                 {inQuarantine(silent), "!fettle silence"},
		"reason like a flag":           {texts{recording(`{reason: --all, class: Broken}`)}, "!fettle silence"},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, test.changes...)
			x, _ := o.WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want)
			inOrder(t, fmt.Sprint(o.Ticket("a", "", hints).SilenceCommands), test.want)
		})
	}
}

func TestStormOffersASilenceOfItsNodes(t *testing.T) {
	type texts = []string
	const coolingDown = `repairPolicies: [{status: {storms: [{ends: "2999-01-01T00:00:00Z"}]}}]`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"open node":          {texts{gpuLost, namesGPU, repairPolicy, poolStorm}, "silence a GPULost --part 0000:10:00.0 --for"},
		"too few nodes left": {texts{gpuLost, namesGPU, repairPolicy, poolStorm, coolingDown}, "!fettle silence"},
	} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, asJSON(t, cluster(t, test.changes...).Status(hints).Problems), test.want)
		})
	}
}

func TestRuleAtItsLimitOffersASilence(t *testing.T) {
	o := cluster(t, networkDown, recording(`{reason: CNIConfigMissing, class: NotHardware}`), `rules: [{status: {conditions: [{type: AtBound, status: "True"}]}}]`)
	inOrder(t, asJSON(t, o.Status(hints).Problems), "rule/net", "silence a CNIConfigMissing --for")
}

func TestTicketOfARememberedFaultEndsWithARelease(t *testing.T) {
	o := cluster(t, reporting(`{check: gpu-xid, status: fatal, reason: XidFatal}`), recording(`{reason: XidFatal, class: Broken, remembered: true, releaseID: x}`))
	inOrder(t, o.Ticket("a", "", hints).ReturnCommand, "release a")
}

func TestRepairThatWaitsForItsTurnNeedsNoPerson(t *testing.T) {
	for _, wait := range []string{"MaxActive", "MaxPerHour", "OtherDomain"} {
		inOrder(t, asJSON(t, cluster(t, closedFor(wait)...).Status(hints)), "problems:[],expected:[{subject:node a,reason:GPULost")
	}
	for _, changes := range [][]string{closedFor("PolicyPaused"), closedFor("BudgetSpent"), closedFor("MaxActive", silent, longDead)} {
		inOrder(t, asJSON(t, cluster(t, changes...).Status(hints)), "!problems:[]")
	}
}

func TestEarlierFaultsComeFromTheAgentsRecord(t *testing.T) {
	type texts = []string
	lost := func(fields string) string {
		return recording(`{check: gpu, reason: GPULost, part: "0000:10:00.0", class: Broken, ` + fields + `}`)
	}
	const (
		yesterday = `start: "2025-12-31T10:00:00Z", end: "2025-12-31T10:05:00Z", endedBy: Rebooted`
		began     = `maintenances: [{status: {trigger: {since: "2026-01-01T11:50:00Z"}}}]`
		today     = `start: "2026-01-01T11:50:00Z"`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"cured in a dry run":   {texts{lost(yesterday)}, texts{"GPULost,since:2025-12-31T10:00", "0000:10:00.0", "ended:2025-12-31T10:05:00Z,endedBy:Rebooted"}},
		"open":                 {texts{lost(today)}, texts{"!GPULost"}},
		"open again":           {texts{lost(today + `, repeats: 2, firstStart: "2025-12-30T10:00:00Z"`)}, texts{"since:2025-12-30", "times:2"}},
		"before a Maintenance": {inQuarantine(began, userReleased, lost(yesterday)), texts{"Rebooted", "name:m"}},
		"of a Maintenance":     {inQuarantine(began, userReleased, lost(today+`, end: "2026-01-01T11:58:00Z", endedBy: Rebooted`)), texts{"name:m", "!Rebooted"}},
	} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, asJSON(t, cluster(t, test.changes...).Ticket("a", "", hints).EarlierFaults), test.want...)
		})
	}
}
