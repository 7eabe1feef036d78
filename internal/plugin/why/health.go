package why

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// explainDowntime names the work that has taken the node down.
func (e *nodeExplainer) explainDowntime() {
	switch n := &e.summary; {
	case n.Downtime != nil:
		e.link("downtime", "", n.Downtime.Reason, "planned; %s", n.Downtime)
	case n.IsOverdue(), n.Reason == fleet.ReasonDownDuringWork:
		e.link("downtime", "", n.Reason, "%s", n.Describe())
	}
}

func (e *nodeExplainer) explainKubelet() {
	f := fleet.KubeletFinding(e.node)
	if f.Verdict == "" {
		return
	}
	e.link("kubelet", "", f.Reason, "not Ready%s%s", e.since(f.Since), fleet.Detail(f.Message))
	if e.summary.Dead {
		e.offerTicket(rankFix)
	}
	if e.summary.Verdict != fleet.Updating && e.summary.Verdict != fleet.InMaintenance {
		e.act("Check that the machine runs, and its kubelet", e.ssh("systemctl", "status", "kubelet"))
	}
}

// ssh returns a command that runs on the node's host. The remote shell parses args again, so they are quoted twice.
func (e *nodeExplainer) ssh(args ...string) string {
	words := []string{e.node.Name, "sudo"}
	for _, arg := range args {
		words = append(words, text.ShellWord(arg))
	}
	return advice.ShellLine("ssh", words)
}

// agentPod returns the name of the agent's pod on the node, or "".
func (e *nodeExplainer) agentPod() (name string) {
	for i := range e.AgentPods {
		if pod := &e.AgentPods[i]; pod.Spec.NodeName == e.node.Name && (name == "" || pod.DeletionTimestamp == nil) {
			name = pod.Name
		}
	}
	return name
}

func (e *nodeExplainer) explainAgent() {
	f := e.AgentFindingWithCause(e.node, e.host)
	switch f.Verdict {
	case "":
		return
	case fleet.Degraded:
		e.link("agent", "", f.Reason, "running, but not ready%s%s", e.since(f.Since), fleet.Detail(f.Message))
		e.offerAgentStatus()
		return
	case fleet.Silent:
		e.link("agent", "", f.Reason, "silent%s%s", e.since(f.Since), fleet.Detail(f.Message))
		if f.Reason == fleet.ReasonAccountRecreated {
			e.act("Give the agent a new token", e.hints.Rejoin(e.node.Name))
			return
		}
		e.explainFleetVerdict()
		if e.summary.Verdict == fleet.InMaintenance || e.summary.Downtime != nil || e.summary.KubeletDown { // the node explains the silence
			return
		}
	default:
		e.link("agent", "", f.Reason, "%s", f.Message)
	}
	switch pod := e.agentPod(); {
	case fleet.RunsAsUnit(e.host):
		e.act("Read the agent's log", e.ssh("journalctl", "--unit=nodeagent", "--lines=50"))
		e.offer(rankFallback, "If its token has expired or Fettle was reinstalled, install a new kubeconfig", e.hints.Rejoin(e.node.Name))
		e.offer(rankFallback, "Restart the agent", e.ssh("systemctl", "restart", "nodeagent"))
	case pod != "":
		e.act("Read the agent's log", e.hints.Kubectl("logs", "-n", e.Namespace, pod, "--tail=50"))
		e.offer(rankFallback, "Restart the agent", e.hints.Kubectl("delete", "pod", "-n", e.Namespace, pod))
	default:
		e.act("Find out why the node has no agent pod", e.hints.Kubectl("describe", "daemonset", "-n", e.Namespace, "-l", fleet.AgentSelector))
		if e.host.Status.Agent == nil {
			e.act("For an agent that runs as a systemd unit, install a new kubeconfig", e.hints.Rejoin(e.node.Name))
		}
	}
}

func (e *explainer) explainFleetVerdict() {
	if p := status.VerdictProblem(e.Objects, e.hints); p != nil {
		e.link("fleet", e.Policy.Status.Verdict, p.Reason, "%s", e.Policy.Status.Message)
		e.act(sentence(advice.ForReason(breaker.Reasons, p.Reason)), p.Command)
	}
}

// sentence capitalizes a clause.
func sentence(clause string) string {
	if clause == "" || clause[0] < 'a' || clause[0] > 'z' {
		return clause
	}
	return strings.ToUpper(clause[:1]) + clause[1:]
}

// agentCommand returns the command that runs nodeagent on the node, or "" if the agent's pod is unknown.
func (e *nodeExplainer) agentCommand(args ...string) string {
	if fleet.RunsAsUnit(e.host) {
		return e.ssh(append([]string{"nodeagent"}, args...)...)
	}
	if pod := e.agentPod(); pod != "" {
		return e.hints.Kubectl(append([]string{"exec", "-n", e.Namespace, pod, "--", "/usr/bin/nodeagent"}, args...)...)
	}
	return ""
}

func (e *nodeExplainer) offerAgentStatus() {
	command, lacksRole := roles.CutNote(e.agentCommand("status"))
	if command == "" || lacksRole != "" {
		command = e.hints.Kubectl("get", "host", e.node.Name, "-o", "yaml")
	}
	e.offer(rankInspect, "See the checks of the node", command)
}

func (e *nodeExplainer) explainChecks() {
	if fleet.HealthFinding(e.host).Verdict == "" { // the results of a silent agent are out of date
		return
	}
	for _, c := range fleet.FatalFirst(e.host.Status.Health.Checks) {
		e.link("check", c.Check, c.Reason, "%s%s%s%s", describeWeight(c), e.since(c.Since.Time), fleet.Detail(reasons.WithoutCommands(c.Message)), e.describeSubjects(&c))
		e.adviseOnCheck(&c)
	}
	if len(e.host.Status.Health.Checks) == 0 {
		e.offerAgentStatus()
	}
	e.offerFaultRelease()
}

// describeWeight returns the verdict of a check, with its class where the verdict alone would mislead.
func describeWeight(c fettlev1alpha1.HostCheck) string {
	if builtin.ClassOf(c) == reasons.NeedsService {
		return c.Status + " (needs service)"
	}
	return c.Status
}

// offerFaultRelease offers the commands that end the faults which the agent remembers. A quarantine offers its own release.
func (e *nodeExplainer) offerFaultRelease() {
	remembered := hoststatus.Faults(e.host, func(f fettlev1alpha1.HostFault) bool { return f.Remembered && !f.Silenced })
	if len(remembered) == 0 || len(fleet.QuarantinesOf(e.node, e.history)) > 0 {
		return
	}
	when := "After the repair"
	if slices.ContainsFunc(remembered, fleet.IsStillFound) {
		when += " and a reboot"
	}
	e.offer(rankResume, when+", end the remembered faults", e.hints.ReleaseFaults(e.node.Name))
	e.offerOnHost(rankResume, when+", end the remembered faults on the host", "clear-faults")
}

// describeSubjects returns the subjects that the message of a check leaves out, and a line for each of its parts.
func (e *nodeExplainer) describeSubjects(c *fettlev1alpha1.HostCheck) string {
	words := strings.Fields(reasons.WithoutCommands(c.Message))
	isMentioned := func(subject string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.TrimRight(word, ":,;") == subject })
	}
	lines := []string{fleet.InBrackets(slices.DeleteFunc(slices.Clone(c.Subjects), isMentioned))}
	for _, p := range parts.Named(e.host.Status.Hardware, c.Subjects) {
		lines = append(lines, text.Join(", ", parts.Place(p), text.Prefixed("serial ", p.Serial)))
	}
	return strings.Join(lines, "\n")
}

// pressureConditions are the conditions for which Kubernetes taints a node while they are True.
var pressureConditions = []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeNetworkUnavailable}

// reportsFault reports whether a condition of the agent does not pass, or one of the kubelet shows pressure.
func reportsFault(c *corev1.NodeCondition) bool {
	if strings.HasPrefix(string(c.Type), fettlev1alpha1.ConditionPrefix) {
		return c.Status != corev1.ConditionTrue
	}
	return slices.Contains(pressureConditions, c.Type) && c.Status == corev1.ConditionTrue
}

func failsRule(c *corev1.NodeCondition, rules []fleet.RuleResult) bool {
	return slices.ContainsFunc(rules, func(r fleet.RuleResult) bool { return slices.Contains(r.UnmetTypes, string(c.Type)) })
}

// explainConditions shows the conditions that fail a rule, and those of the agent and the kubelet that report a fault.
func (e *nodeExplainer) explainConditions() {
	silent := fleet.AgentFinding(e.host).Verdict == fleet.Silent
	for _, c := range e.node.Status.Conditions {
		name := string(c.Type)
		ours := strings.HasPrefix(name, fettlev1alpha1.ConditionPrefix)
		// fettle.dev/Healthy repeats the other conditions. During silence they are all the same, so it stands for them.
		repeated := ours && (name == fettlev1alpha1.ConditionHealthy) != silent
		if !failsRule(&c, e.rules) && (repeated || !reportsFault(&c)) {
			continue
		}
		message := c.Message
		if ours { // the links of the checks have it
			message = ""
		}
		e.link("condition", name, c.Reason, "%s%s%s", c.Status, e.since(c.LastTransitionTime.Time), fleet.Detail(message))
		if !ours && c.Reason != fettlev1alpha1.ReasonRequestedByFettle {
			e.offer(rankInspect, "Fix what the condition "+name+" reports; the node's events may show more", e.hints.Kubectl("describe", "node", e.node.Name))
		}
	}
}

// explainStartup explains what Karpenter does about a node that it has not initialized.
func (e *nodeExplainer) explainStartup() {
	pool := nodemeta.NodePool(e.node)
	if key, skipped := nodemeta.SkippedCordon(e.node); skipped && !e.node.Spec.Unschedulable {
		e.link("cordon", "", "", "skipped, because Karpenter would launch another node; the taint %s keeps pods off", key)
	}
	switch failure := newnodes.ReadFailure(e.node); {
	case e.HasFailedToStart(e.node):
		effect := "Karpenter launches another node for the pending pods"
		if !newnodes.IsTainted(e.node) && !e.node.Spec.Unschedulable {
			effect = fmt.Sprintf("pods still wait for this node; Fettle has at most %d new nodes of a NodePool replaced at once", newnodes.MaxExtra)
		}
		e.link("nodepool", pool, fleet.ReasonStartupFailed, "%s. The node costs money until it is fixed or deleted. %s", effect, advice.AboutDeletion)
		e.act("If you do not need to examine the node, delete it, so that Karpenter terminates its instance", e.hints.Kubectl("delete", "node", e.node.Name))
	case !failure.Since.IsZero() && e.node.DeletionTimestamp == nil:
		e.link("nodepool", pool, "", "%s; if that lasts until %s, Fettle makes Karpenter launch another node", failure, fleet.Timestamp(failure.Since.Add(newnodes.FailureTime)))
	}
}
