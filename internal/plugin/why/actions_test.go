package why

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// ParseCommand parses a command with the real command trees. It is set only on Linux, where the agent builds.
var ParseCommand = func(*testing.T, string) error { return nil }

const (
	agentInPod  = `agentPods: [{metadata: {name: agent-a}, spec: {nodeName: a}}]`
	fleetPaused = `policy: {spec: {pause: {reason: incident, by: ann}}}`
	agentAsUnit = `hosts: [{status: {agent: {mode: Service}}}]`
)

var commandInProse = regexp.MustCompile(`kubectl fettle|(run:?|see|;) nodeagent `)

// checkedCommands returns the commands of an explanation, other than a silence. It requires that there are at most three, that each
// parses, and that the prose has no others.
func checkedCommands(t *testing.T, x *Explanation) (commands []string) {
	t.Helper()
	prose := Explanation{Chain: x.Chain}
	for _, a := range x.Actions {
		prose.Actions = append(prose.Actions, advice.Action{Purpose: a.Purpose})
		if a.Command == "" {
			continue
		}
		if !strings.Contains(a.Command, "fettle silence ") {
			commands = append(commands, a.Command)
		}
		if err := ParseCommand(t, a.Command); err != nil {
			t.Errorf("%s: %v", a.Command, err)
		}
	}
	if len(commands) > 3 || commandInProse.MatchString(prose.flat()) {
		t.Errorf("too many commands, or one in the prose:\n%s", x.flat())
	}
	return commands
}

func TestAdviceForEveryReasonWorksInACluster(t *testing.T) {
	for kind, reason := range everyReason {
		for _, agent := range []string{agentInPod, agentAsUnit} {
			x, _ := Node(fleettest.Cluster(t, agent, fleettest.FailingCheck(kind, reason)), "a", fleettest.Hints)
			if len(checkedCommands(t, &x)) == 0 {
				t.Errorf("no command for %s", reason)
			}
		}
	}
}

func TestBestCommandComesFirst(t *testing.T) {
	type texts = []string
	failed := func(more ...string) texts {
		return append(texts{agentInPod, fleettest.Admitted, fleettest.Cordoned, fleettest.Erroring, fleettest.FailingCheck("agent-work", "WorkFailed"),
			`hostWorks: [{status: {work: [{status: erroring, packages: [{name: p, stage: apply, state: erroring}]}]}}]`}, more...)
	}
	const resume = "kubectl fettle resume --all"
	const logs, rollback = "kubectl fettle logs a p", "kubectl fettle rollback w"
	for name, test := range map[string]struct{ changes, want texts }{
		"failed package":         {failed(), texts{logs, "kubectl fettle retry w --node a", rollback}},
		"halted rollout":         {failed(fleettest.Halted), texts{logs, "kubectl fettle retry w", rollback}},
		"failure during a pause": {failed(fleettest.Halted, fleetPaused), texts{logs, rollback, resume}},
		"rollout during a pause": {texts{fleettest.Idle, fleetPaused}, texts{resume}},
		"reboot during a pause":  {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "FleetPaused", ""), fleetPaused}, texts{resume, "kubectl fettle cancel maintenance/m"}},
		"no work during a pause": {texts{fleetPaused}, nil},
		"first version":          {failed(`nodeWrights: [{metadata: {generation: 1}}]`), texts{logs, "kubectl fettle retry w --node a", "kubectl fettle node ignore a"}},
		"corrected configMap": {failed(`nodeWrights: [{status: {conditions: [{type: ConfigHeld, status: "True", message: "waits; to retry, run: kubectl fettle retry w --current-config"}]}}]`),
			texts{logs, "kubectl fettle retry w --node a --current-config", rollback}},
		"missing GPU": {texts{agentAsUnit, fleettest.FailingCheck("gpu-pci", "GPUCountLow")}, texts{"ssh a sudo nodeagent status", "ssh a sudo nodeagent inventory accept"}},
		"name for two shells": {texts{agentAsUnit, fleettest.FailingCheck("a b", "Flapping")},
			texts{"ssh a sudo nodeagent status", `ssh a sudo nodeagent clear-flapping ''\''a b'\'''`}},
		"quarantine of a faulty node": {texts{agentAsUnit, fleettest.GPULost, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended, fleettest.Isolated},
			texts{"kubectl fettle ticket a", "kubectl fettle release a --wait", "ssh a sudo nodeagent status"}},
		"reboot in progress": {texts{fleettest.Requested, fleettest.Started, fleettest.OwnCordon}, texts{"kubectl fettle wait a", "kubectl fettle cancel maintenance/m"}},
	} {
		x, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
		if diff := cmp.Diff(test.want, checkedCommands(t, &x)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// everyReason yields each kind of check with each of its reasons.
func everyReason(yield func(kind, reason string) bool) {
	for _, kind := range builtin.Kinds() {
		for _, r := range kind.Reasons {
			if !yield(kind.Name, r.Name) {
				return
			}
		}
	}
}
