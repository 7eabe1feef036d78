package fleet

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// explainDowntime names the work that has taken the node down.
func (e *nodeExplainer) explainDowntime() {
	switch n := &e.summary; {
	case n.Downtime != nil:
		e.link("downtime", "", n.Downtime.Reason, "planned; %s", n.Downtime)
	case n.isOverdue(), n.Reason == reasonDownDuringWork:
		e.link("downtime", "", n.Reason, "%s", n.describe())
	}
}

func (e *nodeExplainer) explainKubelet() {
	f := kubeletFinding(e.node)
	if f.Verdict == "" {
		return
	}
	e.link("kubelet", "", f.Reason, "not Ready%s%s", e.since(f.Since), detail(f.Message))
	if e.summary.dead {
		e.offerTicket(rankFix)
	}
	if e.summary.Verdict != Updating && e.summary.Verdict != InMaintenance {
		e.act("Check that the machine runs, and its kubelet", e.ssh("systemctl", "status", "kubelet"))
	}
}

// ssh returns a command that runs on the node's host. The remote shell parses args again, so they are quoted twice.
func (e *nodeExplainer) ssh(args ...string) string {
	words := []string{e.node.Name, "sudo"}
	for _, arg := range args {
		words = append(words, text.ShellWord(arg))
	}
	return shellLine("ssh", words)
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

func runsAsUnit(host *fettlev1alpha1.Host) bool {
	return host.Status.Agent != nil && host.Status.Agent.Mode == "Service"
}

func (e *nodeExplainer) explainAgent() {
	f := e.agentFindingWithCause(e.node, e.host)
	switch f.Verdict {
	case "":
		return
	case Degraded:
		e.link("agent", "", f.Reason, "running, but not ready%s%s", e.since(f.Since), detail(f.Message))
		e.offerAgentStatus()
		return
	case Silent:
		e.link("agent", "", f.Reason, "silent%s%s", e.since(f.Since), detail(f.Message))
		if f.Reason == reasonAccountRecreated {
			e.act("Give the agent a new token", e.hints.rejoin(e.node.Name))
			return
		}
		e.explainFleetVerdict()
		if e.summary.Verdict == InMaintenance || e.summary.Downtime != nil || e.summary.notReady { // the node explains the silence
			return
		}
	default:
		e.link("agent", "", f.Reason, "%s", f.Message)
	}
	switch pod := e.agentPod(); {
	case runsAsUnit(e.host):
		e.act("Read the agent's log", e.ssh("journalctl", "--unit=nodeagent", "--lines=50"))
		e.offer(rankFallback, "If its token has expired or Fettle was reinstalled, install a new kubeconfig", e.hints.rejoin(e.node.Name))
		e.offer(rankFallback, "Restart the agent", e.ssh("systemctl", "restart", "nodeagent"))
	case pod != "":
		e.act("Read the agent's log", e.hints.Kubectl("logs", "-n", e.Namespace, pod, "--tail=50"))
		e.offer(rankFallback, "Restart the agent", e.hints.Kubectl("delete", "pod", "-n", e.Namespace, pod))
	default:
		e.act("Find out why the node has no agent pod", e.hints.Kubectl("describe", "daemonset", "-n", e.Namespace, "-l", AgentSelector))
		if e.host.Status.Agent == nil {
			e.act("For an agent that runs as a systemd unit, install a new kubeconfig", e.hints.rejoin(e.node.Name))
		}
	}
}

func (e *explainer) explainFleetVerdict() {
	if p := e.verdictProblem(e.hints); p != nil {
		e.link("fleet", e.Policy.Status.Verdict, p.Reason, "%s", e.Policy.Status.Message)
		e.act(sentence(adviceIn(breaker.Reasons, p.Reason)), p.Command)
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
	if runsAsUnit(e.host) {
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
	if healthFinding(e.host).Verdict == "" { // the results of a silent agent are out of date
		return
	}
	for _, c := range fatalFirst(e.host.Status.Health.Checks) {
		e.link("check", c.Check, c.Reason, "%s%s%s%s", describeWeight(c), e.since(c.Since.Time), detail(reasons.WithoutCommands(c.Message)), e.describeSubjects(&c))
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
	remembered := hoststatus.Faults(e.host, func(f fettlev1alpha1.HostFault) bool { return f.Remembered })
	if len(remembered) == 0 || len(quarantinesOf(e.node, e.history)) > 0 {
		return
	}
	when := "After the repair"
	if slices.ContainsFunc(remembered, isStillFound) {
		when += " and a reboot"
	}
	e.offer(rankResume, when+", end the remembered faults", e.hints.ReleaseFaults(e.node.Name))
	e.offerOnHost(rankResume, when+", end the remembered faults on the host", "clear-faults")
}

func fatalFirst(checks []fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck {
	var fatal, mild []fettlev1alpha1.HostCheck
	for _, c := range checks {
		if _, isMild := mildChecks[c.Status]; isMild {
			mild = append(mild, c)
		} else {
			fatal = append(fatal, c)
		}
	}
	return append(fatal, mild...)
}

// describeSubjects returns the subjects that the message of a check leaves out, and a line for each of its parts.
func (e *nodeExplainer) describeSubjects(c *fettlev1alpha1.HostCheck) string {
	words := strings.Fields(reasons.WithoutCommands(c.Message))
	isMentioned := func(subject string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.TrimRight(word, ":,;") == subject })
	}
	lines := []string{inBrackets(slices.DeleteFunc(slices.Clone(c.Subjects), isMentioned))}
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

func failsRule(c *corev1.NodeCondition, rules []ruleResult) bool {
	return slices.ContainsFunc(rules, func(r ruleResult) bool { return slices.Contains(r.unmetTypes, string(c.Type)) })
}

// explainConditions shows the conditions that fail a rule, and those of the agent and the kubelet that report a fault.
func (e *nodeExplainer) explainConditions() {
	silent := agentFinding(e.host).Verdict == Silent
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
		e.link("condition", name, c.Reason, "%s%s%s", c.Status, e.since(c.LastTransitionTime.Time), detail(message))
		if !ours && c.Reason != fettlev1alpha1.ReasonRequestedByFettle {
			e.offer(rankInspect, "Fix what the condition "+name+" reports; the node's events may show more", e.hints.Kubectl("describe", "node", e.node.Name))
		}
	}
}
