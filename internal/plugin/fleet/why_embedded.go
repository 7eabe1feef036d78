package fleet

import (
	"regexp"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Messages and advice name commands that do not work in the user's shell as they are: those of the agent run on the host, and
// those of kubectl lack the flags that select the cluster. An explanation removes them and offers its own. It never copies a
// command from a message, because nodes write those.

// joinedCommands are the agent's commands that also work while a cluster manages the host.
const joinedCommands = `inventory accept|clear-flapping|config validate|config print|preflight|recover|status(?: -o wide)?`

var (
	embeddedCommand = regexp.MustCompile(`kubectl (fettle|get) |nodeagent (` + joinedCommands + `|clear-faults|logs|plan|retry|rerun)\b`)
	joinedCommand   = regexp.MustCompile(`nodeagent (` + joinedCommands + `)\b`)
	trailingRun     = regexp.MustCompile(`run:? this command$`)
	hostTool        = regexp.MustCompile(`\b(systemctl|journalctl|lspci|ibstat|nvidia-smi|dmesg)\b`)
	clauseStart     = regexp.MustCompile(`; |\. |\n|$`)
)

// withoutCommands removes the clauses of a message that name a command. The first clause states what happened, and stays.
func withoutCommands(message string) string {
	var kept strings.Builder
	start := 0
	for _, next := range clauseStart.FindAllStringIndex(message, -1) {
		if clause := message[start:next[0]]; start == 0 || !embeddedCommand.MatchString(clause) {
			kept.WriteString(clause)
		}
		start = next[0]
	}
	return kept.String()
}

// Reasons of the agent's check of its own work. Their advice is for a host without a cluster.
const (
	reasonWorkFailed  = "WorkFailed"
	reasonHostDrifted = "HostDrifted"
)

// adviseOnCheck offers the advice for the reason of a check, with each command in the form that reaches the node.
func (e *nodeExplainer) adviseOnCheck(c *fettlev1alpha1.HostCheck) {
	switch c.Reason {
	case reasonWorkFailed: // the rollout or the Maintenance has the commands
		e.offer(rankOptional, "See the packages of the node", e.hints.Plugin("node", "status", e.node.Name))
		return
	case reasonHostDrifted:
		e.offerOnHost(rankInspect, "See which package has drifted", "status", "-o", "wide")
		e.offer(rankFallback, "See how to apply a package again", e.hints.Plugin("package", "rerun", "--help"))
		return
	}
	e.offerAgentStatus()
	for clause := range strings.SplitSeq(builtin.Action(c.Check, c.Reason), "; ") {
		if match := joinedCommand.FindStringSubmatch(clause); match != nil {
			args := strings.Fields(match[1])
			if c.Reason == fettlev1alpha1.ReasonFlapping {
				args = append(args, c.Check)
			}
			purpose := trailingRun.ReplaceAllString(strings.Replace(clause, match[0], "this command", 1), "run")
			e.offerOnHost(rankFallback, "For "+c.Reason+": "+purpose, args...)
		}
	}
	switch advice := fixFor(c, e.history); {
	case hostTool.MatchString(advice):
		e.act("For "+c.Reason+", on the host: "+advice, "")
	case advice != "":
		e.act("For "+c.Reason+": "+advice, "")
	}
}

// fixFor returns the advice for a check, without Fettle's commands and without the steps in the node's history.
func fixFor(c *fettlev1alpha1.HostCheck, history []*fettlev1alpha1.Maintenance) string {
	var prose []string
	for clause := range strings.SplitSeq(builtin.Action(c.Check, c.Reason), "; ") {
		useful := slices.DeleteFunc(strings.Split(clause, ". "), func(advice string) bool { return repeatsStep(advice, history) })
		if len(useful) > 0 && !embeddedCommand.MatchString(clause) {
			prose = append(prose, strings.Join(useful, ". "))
		}
	}
	return strings.Join(prose, "; ")
}

// offerOnHost offers a command of the agent. If the agent's pod is unknown, it can only tell where the command runs.
func (e *nodeExplainer) offerOnHost(r rank, purpose string, args ...string) {
	command := e.agentCommand(args...)
	if command == "" {
		purpose += " in the agent's pod: " + shellLine("nodeagent", args)
	}
	e.offer(r, purpose, command)
}
