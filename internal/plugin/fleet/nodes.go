package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Summarize returns a summary of each Node, worst first and then by name. It uses Nodes, Hosts, HostWorks, Rules,
// NodeWrights and Maintenances.
func (o *Objects) Summarize() []Node {
	hosts := index(o.Hosts)
	works := index(o.HostWorks)
	history := History(o.Maintenances)
	nodes := make([]Node, len(o.Nodes))
	for i := range o.Nodes {
		name := o.Nodes[i].Name
		nodes[i] = o.summarizeNode(&o.Nodes[i], hosts[name], works[name], history[name])
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(a.Verdict.compare(b.Verdict), cmp.Compare(a.Name, b.Name)) })
	return nodes
}

func (v Verdict) compare(other Verdict) int {
	return cmp.Compare(slices.Index(Verdicts, v), slices.Index(Verdicts, other))
}

// SummarizeNode returns the summary of one Node. host may be nil.
func (o *Objects) SummarizeNode(node *corev1.Node, host *fettlev1alpha1.Host) Node {
	return o.summarizeNode(node, host, find(o.HostWorks, node.Name), o.HistoryOf(node.Name))
}

// summarizeNode returns the summary of a Node. host and hostWork may be nil.
func (o *Objects) summarizeNode(node *corev1.Node, host *fettlev1alpha1.Host, hostWork *fettlev1alpha1.HostWork, history []*fettlev1alpha1.Maintenance) Node {
	host = hostOf(node, host)
	problems := o.problemTaints(node)
	work := o.workFinding(node)
	last := cmp.Or(o.maintenanceWork(node, history), o.rolloutWork(node, hostWork), waitingWork(node, history))
	excused := last.excuses(o.Now)
	reach := o.reachFinding(node, host)
	isDown := reach.Verdict == NotReady || reach.Verdict == Silent
	if isDown && !excused {
		reach = last.blame(reach)
	}
	findings := []Node{healthFinding(host), reach, work}
	if work.Verdict != Updating || !nodemeta.IsClosed(node) { // packages are expected to cause taints
		findings = append(findings, o.taintFinding(node, host, problems))
	}
	if reason := racks.ReasonOf(node); reason != "" {
		findings = append(findings, Node{Verdict: Cordoned, Reason: string(planner.WaitingForRack), Message: "the cordon is " + reason.Describe()})
	} else if node.Spec.Unschedulable {
		findings = append(findings, Node{Verdict: Cordoned, Reason: "Cordoned"})
	}
	n := worstOf(findings)
	interrupted := excused && work.Verdict == Updating
	unplanned := reach.isOverdue() || reach.Reason == reasonDownDuringWork || isDown && last.waits
	switch m := maintenanceFinding(node, host, history); {
	case m.Verdict == Quarantined && reach.Verdict == NotReady:
		n = m
		n.Message = strings.TrimSuffix(reach.describe()+"; "+m.Message, "; ")
	case m.Verdict == InMaintenance && last.Work != "" && unplanned:
		n = reach
		n.Maintenance = m.Maintenance
	case m.queued && !interrupted && n.Verdict.compare(Unknown) <= 0: // nothing treats the finding yet
		n.Maintenance = m.Maintenance
	case m.Verdict != "": // it treats the other findings, or causes them
		n = m
	case interrupted && (isDown || n.Verdict != Unhealthy): // a fatal check of a node that reports stays visible
		n = work
	}
	n.notReady = kubeletFinding(node).Verdict != ""
	n.silent = agentFinding(host).Verdict == Silent
	n.dead = n.notReady && !o.deadSince(faults.Of(node, host), history).IsZero()
	atWork := n.Verdict == InMaintenance || interrupted && n.Verdict != Quarantined
	if excused && atWork && (isDown || last.Reason != reasonInMaintenance) {
		n.Downtime = last.downtimeOf(node, o.Now)
	}
	n.Name, n.Labels, n.Cordoned = node.Name, node.Labels, node.Spec.Unschedulable
	n.Rack = cmp.Or(racks.ByKey(node, o.RackKey()), racks.Of(node)) // the Policy is optional
	n.TakesPods = capacity.TakesPods(node, problems)
	n.Work = cmp.Or(work.Work, nodewrightv1alpha1.Status(node.Labels[nodewrightv1alpha1.StatusLabel]))
	for _, t := range problems {
		n.Taints = append(n.Taints, t.ToString())
	}
	n.Silenced = describeSilenced(host)
	if host.Status.Agent != nil {
		n.AgentVersion = host.Status.Agent.Version
		n.agentStarted = host.Status.Agent.StartedAt.Time
	}
	return n
}

func worstOf(findings []Node) Node {
	worst := Node{Verdict: Healthy}
	for i := range findings {
		if f := &findings[i]; f.Verdict != "" && f.Verdict.compare(worst.Verdict) < 0 {
			worst = *f
		}
	}
	return worst
}

// describe returns the verdict and its cause.
func (n *Node) describe() string {
	text := n.Verdict.Label()
	if (n.Verdict == NotReady || n.isOverdue()) && !n.Since.IsZero() {
		text += " since " + timestamp(n.Since)
	}
	if n.isOverdue() || n.Reason == reasonDownDuringWork { // the message names the source
		return text + ", " + n.Message
	}
	if n.Source != "" {
		text += ", from " + n.Source
	}
	return text + detail(n.Message)
}

// hostOf returns host, or an empty Host if it is nil or belongs to an earlier Node of the same name.
func hostOf(node *corev1.Node, host *fettlev1alpha1.Host) *fettlev1alpha1.Host {
	if host == nil || host.Spec.NodeUID != node.UID {
		return &fettlev1alpha1.Host{}
	}
	return host
}

// Each function for a finding returns a Node with only a verdict and its cause, or the zero value.

// reachFinding returns the finding of the kubelet, or else that of the agent. The agent of a node that is down is silent too.
func (o *Objects) reachFinding(node *corev1.Node, host *fettlev1alpha1.Host) Node {
	kubelet := kubeletFinding(node)
	agent := o.agentFindingWithCause(node, host)
	neverUp := condition(node, string(corev1.NodeReady)) == nil
	if kubelet.Verdict == "" || neverUp && agent.Verdict == Silent {
		return agent
	}
	return kubelet
}

const reasonNeverReported = fettlev1alpha1.ReasonHostNeverReported

func agentFinding(host *fettlev1alpha1.Host) Node {
	ready := apimeta.FindStatusCondition(host.Status.Conditions, fettlev1alpha1.HostReady)
	if ready == nil || ready.Status == metav1.ConditionFalse && ready.Reason == fettlev1alpha1.ReasonHostNeverReported {
		return Node{Verdict: Unknown, Source: "agent", Reason: fettlev1alpha1.ReasonHostNeverReported, Message: "no agent has reported from this node"}
	}
	n := Node{Source: "agent", Reason: ready.Reason, Message: ready.Message, Since: ready.LastTransitionTime.Time}
	switch {
	case ready.Status == metav1.ConditionTrue:
		return Node{}
	case ready.Status == metav1.ConditionFalse:
		n.Verdict = Degraded
	case ready.Reason == fettlev1alpha1.ReasonHostNeverReported:
		n.Verdict = Unknown
	default:
		n.Verdict = Silent
		if ready.Reason == fettlev1alpha1.ReasonHostStatusUnknown { // the reason on the Node, which users see first
			n.Reason = fettlev1alpha1.ReasonAgentSilent
		}
	}
	return n
}

func healthFinding(host *fettlev1alpha1.Host) Node {
	health := host.Status.Health
	if health == nil || Verdict(health.Status) == Healthy || apimeta.IsStatusConditionPresentAndEqual(host.Status.Conditions, fettlev1alpha1.HostReady, metav1.ConditionUnknown) {
		return Node{}
	}
	n := Node{Verdict: Verdict(health.Status), Reason: health.Reason, Since: health.Since.Time}
	if !slices.Contains(Verdicts, n.Verdict) { // from a newer agent
		n.Verdict = Unknown
	}
	if c := checkWith(host, health.Reason); c.Check != "" {
		n.Check = c.Check
		n.Source = "check/" + c.Check
		n.Message = reasons.WithoutCommands(c.Message)
	}
	return n
}

// checkWith returns the first check of a Host that reports a reason, or the zero value.
func checkWith(host *fettlev1alpha1.Host, reason string) fettlev1alpha1.HostCheck {
	if health := host.Status.Health; health != nil {
		if i := slices.IndexFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return c.Reason == reason }); i >= 0 {
			return health.Checks[i]
		}
	}
	return fettlev1alpha1.HostCheck{}
}

func kubeletFinding(node *corev1.Node) Node {
	switch ready := condition(node, string(corev1.NodeReady)); {
	case ready == nil:
		return Node{Verdict: NotReady, Source: "kubelet", Reason: "NodeStatusNeverUpdated", Message: "the kubelet has not reported yet"}
	case ready.Status != corev1.ConditionTrue:
		return Node{Verdict: NotReady, Source: "kubelet", Reason: ready.Reason, Message: ready.Message, Since: ready.LastTransitionTime.Time}
	}
	return Node{}
}

func condition(node *corev1.Node, conditionType string) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if string(node.Status.Conditions[i].Type) == conditionType {
			return &node.Status.Conditions[i]
		}
	}
	return nil
}

// reasonIgnoredCordoned marks a node that stays out of service until a person acts.
const reasonIgnoredCordoned = "IgnoredWhileCordoned"

func (o *Objects) workFinding(node *corev1.Node) (n Node) {
	for i := range o.NodeWrights {
		nw := &o.NodeWrights[i]
		switch status := statusOnNode(nw, node); {
		case status == nodewrightv1alpha1.StatusErroring:
			n = Node{Verdict: Failed, Source: "nodewright/" + nw.Name, Reason: reasonWorkFailed, Message: "its drain, a package or the health gate failed", Work: status}
			if c := erroringCondition(nw, node); c != nil {
				n.Since = c.LastTransitionTime.Time
			}
			return n
		case status == nodewrightv1alpha1.StatusInProgress, nodemeta.Cordoned(node, nw.Name):
			n = Node{Verdict: Updating, Source: "nodewright/" + nw.Name, Reason: "WorkInProgress", Message: "NodeWright " + nw.Name + " is at work", Work: status}
			switch ignored := nodewrightv1alpha1.IsIgnored(node.Labels); {
			case ignored && node.Spec.Unschedulable:
				n.Reason, n.Message = reasonIgnoredCordoned, "the node is ignored, so NodeWright "+nw.Name+" does not remove its cordon"
			case ignored, nodewrightv1alpha1.IsPaused(nw.Annotations), nodewrightv1alpha1.IsDisabled(nw.Annotations):
				n.Reason, n.Message = "WorkOnHold", "NodeWright "+nw.Name+" is paused or disabled, or the node is ignored"
			}
		}
	}
	return n
}

// statusOnNode returns the status of a NodeWright on a node, or "". The NodeWright lists at most 100 nodes, and the Node has a
// copy only of some statuses.
func statusOnNode(nw *nodewrightv1alpha1.NodeWright, node *corev1.Node) nodewrightv1alpha1.Status {
	if status := nw.Status.NodeStatus[node.Name]; status != "" {
		return status
	}
	if erroringCondition(nw, node) != nil {
		return nodewrightv1alpha1.StatusErroring
	}
	return nodewrightv1alpha1.Status(node.Annotations[nodewrightv1alpha1.StatusKey(nw.Name)])
}

const erroringSuffix = "/Erroring"

// erroringCondition returns the node's condition that shows the failure of a NodeWright, if it is True.
func erroringCondition(nw *nodewrightv1alpha1.NodeWright, node *corev1.Node) *corev1.NodeCondition {
	if c := condition(node, nodewrightv1alpha1.Prefix+nw.Name+erroringSuffix); c != nil && c.Status == corev1.ConditionTrue {
		return c
	}
	return nil
}

func (o *Objects) taintFinding(node *corev1.Node, host *fettlev1alpha1.Host, problems []corev1.Taint) Node {
	if len(problems) == 0 {
		return Node{}
	}
	if n := o.ruleFinding(node, host, problems); n.Verdict != "" {
		return n
	}
	for _, t := range problems {
		if rule := o.leftoverOf(node, t); rule != "" {
			return Node{Verdict: Held, Source: "rule/" + rule, Reason: reasonLeftoverTaint, Message: "tainted with " + t.ToString(), Since: timeOf(t.TimeAdded)}
		}
	}
	t := problems[0]
	n := Node{Verdict: Held, Source: "taint/" + t.Key, Reason: "Tainted", Message: "tainted with " + t.ToString(), Since: timeOf(t.TimeAdded)}
	if capacity.IsRuntimeRequired(t) {
		n.Reason = "RuntimeRequired"
	}
	return n
}

const reasonRuleNotMet = "RuleNotMet"

// ruleFinding returns the finding of a rule that taints the node. One for which the agent names a fault comes first.
func (o *Objects) ruleFinding(node *corev1.Node, host *fettlev1alpha1.Host, problems []corev1.Taint) (first Node) {
	for _, t := range problems {
		for _, rule := range o.owners(node, t) {
			n := Node{Verdict: Held, Source: "rule/" + rule, Reason: reasonRuleNotMet, Message: "tainted with " + t.ToString(), Since: timeOf(t.TimeAdded)}
			if c := faultyCondition(find(o.Rules, rule), node, host); c != nil {
				n.Reason = c.Reason
				n.Check = checkWith(host, c.Reason).Check
				n.Message = cmp.Or(reasons.WithoutCommands(c.Message), n.Message)
				return n
			}
			if first.Verdict == "" {
				first = n
			}
		}
	}
	return first
}

// faultyCondition returns the first condition of the agent that fails a rule with a fault, or nil.
func faultyCondition(rule *readinessv1alpha1.NodeReadinessRule, node *corev1.Node, host *fettlev1alpha1.Host) *corev1.NodeCondition {
	for _, required := range rule.Spec.Conditions {
		c := condition(node, required.Type)
		if c == nil || c.Status == corev1.ConditionUnknown || c.Status == required.RequiredStatus {
			continue
		}
		if capacity.HasFaultReason(c) || checkWith(host, c.Reason).Check != "" { // a check can have a condition of its own
			return c
		}
	}
	return nil
}

// timeOf returns the zero time for nil.
func timeOf(t *metav1.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.Time
}

// owners returns the sorted names of the rules that have set a taint.
func (o *Objects) owners(node *corev1.Node, t corev1.Taint) (names []string) {
	uids := taints.ReadRecord(node)[taints.ID{Key: t.Key, Effect: t.Effect}]
	for i := range o.Rules {
		if slices.Contains(uids, o.Rules[i].UID) {
			names = append(names, o.Rules[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

const reasonLeftoverTaint = "LeftoverTaint"

// leftoverOf returns the name of a bootstrap-only rule that lists a taint but does not remove it, because the node has already
// passed the rule. It returns "" if there is none.
func (o *Objects) leftoverOf(node *corev1.Node, t corev1.Taint) string {
	hasKey := func(listed readinessv1alpha1.TaintSpec) bool { return listed.Key == t.Key }
	for i := range o.Rules {
		rule := &o.Rules[i]
		if !hasKey(rule.Spec.Taint) && !slices.ContainsFunc(rule.Spec.Taints, hasKey) {
			continue
		}
		compiled, _ := taints.Compile(rule) // an invalid rule has no leftovers
		if capacity.IsLeftover(compiled, node, t) {
			return rule.Name
		}
	}
	return ""
}

func (o *Objects) problemTaints(node *corev1.Node) []corev1.Taint {
	return capacity.ProblemTaints(node, func(t corev1.Taint) bool { return o.leftoverOf(node, t) != "" })
}

// GroupByReason returns the causes of all nodes that are not Healthy: the worst verdict first, and then the most nodes.
func GroupByReason(nodes []Node) []Cause {
	type key struct {
		verdict                                   Verdict
		reason, source, repairing, quarantinedFor string
	}
	causes, at := []Cause{}, map[key]int{}
	for i := range nodes {
		n := &nodes[i]
		if n.Verdict == Healthy {
			continue
		}
		k := key{n.Verdict, n.Reason, n.Source, n.Repairing, n.quarantinedFor}
		if _, known := at[k]; !known {
			at[k] = len(causes)
			causes = append(causes, Cause{Verdict: n.Verdict, Reason: n.Reason, Check: n.Check, Source: n.Source, Repairing: n.Repairing, Message: n.Message})
		}
		c := &causes[at[k]]
		c.Nodes = append(c.Nodes, n.Name)
		if !n.Since.IsZero() && (c.Since.IsZero() || n.Since.Before(c.Since)) {
			c.Since = n.Since
		}
	}
	slices.SortStableFunc(causes, func(a, b Cause) int {
		return cmp.Or(a.Verdict.compare(b.Verdict), len(b.Nodes)-len(a.Nodes), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Source, b.Source), cmp.Compare(a.Repairing, b.Repairing))
	})
	return causes
}

// Count returns a number with a noun that has a regular plural, such as "1 node" or "37 nodes".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
