package why

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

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
	o := fleettest.Cluster(t, agentAsUnit, fleettest.Reporting(`{check: rdma, status: degraded, reason: InfiniBandFlapping}`))
	x, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, x.flat(), "replace the cable", "run: ssh a sudo nodeagent clear-flapping rdma\n", "!this command")
	fleettest.InOrder(t, fleettest.AsJSON(t, tickets.Of(o, "a", "", fleettest.Hints).AgentCommands), "on the host", "nodeagent clear-flapping rdma}")
}

func TestWhyAndTicketOfferASilence(t *testing.T) {
	type texts = []string
	const fan = `{check: bmc, reason: FanFailed, part: "Fan 3", class: NeedsService}`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"besides three other commands": {fleettest.InQuarantine(fleettest.RuleHalted), "silence a GPULost --part 0000:10:00.0 --for 7d"},
		"part with a space":            {texts{fleettest.Recording(fan)}, "silence a FanFailed --part 'Fan 3' --for"},
		"a code":                       {texts{fleettest.Recording(`{reason: XidResetRequired, part: gpu0, codes: [Xid119], class: Broken}`)}, "silence a Xid119 --part gpu0 --for"},
		"code like a flag":             {texts{fleettest.Recording(`{reason: XidFatal, codes: [--all], class: Broken}`)}, "silence a XidFatal --for"},
		"fault of the repair":          {fleettest.InQuarantine(fleettest.Recording(fan + `, {reason: GPULost, class: Broken}`)), "silence a GPULost --for"},
		"already silenced":             {fleettest.InQuarantine(fleettest.Recording(`{reason: GPULost, class: ForInformation, silenced: true}`)), "!fettle silence a"},
		"information":                  {texts{fleettest.Recording(`{reason: SpaceLow, class: ForInformation}`)}, "!fettle silence"},
		"silent agent":                 {fleettest.InQuarantine(fleettest.Silent), "!fettle silence"},
		"reason like a flag":           {texts{fleettest.Recording(`{reason: --all, class: Broken}`)}, "!fettle silence"},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, test.changes...)
			x, _ := Node(o, "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want)
			fleettest.InOrder(t, fmt.Sprint(tickets.Of(o, "a", "", fleettest.Hints).SilenceCommands), test.want)
		})
	}
}
