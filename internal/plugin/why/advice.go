package why

import (
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// adviseOnCheck offers the advice for the reason of a check, with each command in the form that reaches the node.
func (e *nodeExplainer) adviseOnCheck(c *fettlev1alpha1.HostCheck) {
	switch c.Reason {
	case fleet.ReasonWorkFailed: // the rollout or the Maintenance has the commands
		e.offer(rankOptional, "See the packages of the node", e.hints.Plugin("node", "status", e.node.Name))
		return
	case advice.ReasonHostDrifted:
		e.offerOnHost(rankInspect, "See which package has drifted", "status", "-o", "wide")
		e.offer(rankFallback, "See how to apply a package again", e.hints.Plugin("package", "rerun", "--help"))
		return
	}
	e.offerAgentStatus()
	if when, args := advice.AgentCommandFor(c); len(args) > 0 {
		e.offerOnHost(rankFallback, "For "+c.Reason+": "+when+", run", args...)
	}
	if command := builtin.Reason(c.Reason).Command; command.Program == reasons.Plugin && strings.HasPrefix(command.Args, "test ") {
		e.offerGPUTest(rankResume, "For "+c.Reason+": "+command.When+", run", c.Reason)
	}
	action, diagnosis := advice.TreatmentOf(e.history).Advise(c.Reason)
	e.act(text.Prefixed("For "+c.Reason+": ", action), "")
	e.act(text.Prefixed("To diagnose "+c.Reason+" on the host: ", diagnosis), "")
}

// offerOnHost offers a command of the agent. If the agent's pod is unknown, it can only tell where the command runs.
func (e *nodeExplainer) offerOnHost(r rank, purpose string, args ...string) {
	command := e.agentCommand(args...)
	if command == "" {
		purpose += " in the agent's pod: " + advice.ShellLine("nodeagent", args)
	}
	e.offer(r, purpose, command)
}

// offerSilence offers to overrule the node's first fault, unless planned work explains it.
func (e *nodeExplainer) offerSilence() {
	if faults := advice.Silenceable(e.HealthOf(e.node.Name), e.history); len(faults) > 0 && e.summary.Verdict != fleet.Updating {
		f := faults[0]
		e.offer(rankOverrule, "If "+f.Reason+" is a false alarm, silence it", e.hints.Silence([]string{e.node.Name}, f.Reason, f.Part))
	}
}
