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
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// ReasonWorkFailed is the reason of a node on which the work of a NodeWright has failed.
const ReasonWorkFailed = "WorkFailed"

// Summarize returns a summary of each Node, worst first and then by name. It uses Nodes, Hosts, HostWorks, Rules,
// NodeWrights and Maintenances.
func (o *Objects) Summarize() []Node {
	hosts := Index(o.Hosts)
	works := Index(o.HostWorks)
	history := History(o.Maintenances)
	nodes := make([]Node, len(o.Nodes))
	for i := range o.Nodes {
		name := o.Nodes[i].Name
		nodes[i] = o.SummarizeWithWork(&o.Nodes[i], hosts[name], works[name], history[name])
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(a.Verdict.Compare(b.Verdict), cmp.Compare(a.Name, b.Name)) })
	return nodes
}

// Compare orders verdicts, the worst first.
func (v Verdict) Compare(other Verdict) int {
	return cmp.Compare(slices.Index(Verdicts, v), slices.Index(Verdicts, other))
}

// SummarizeNode returns the summary of one Node. host may be nil.
func (o *Objects) SummarizeNode(node *corev1.Node, host *fettlev1alpha1.Host) Node {
	return o.SummarizeWithWork(node, host, Find(o.HostWorks, node.Name), o.HistoryOf(node.Name))
}

// SummarizeWithWork returns the summary of a Node. host and hostWork may be nil.
func (o *Objects) SummarizeWithWork(node *corev1.Node, host *fettlev1alpha1.Host, hostWork *fettlev1alpha1.HostWork, history []*fettlev1alpha1.Maintenance) Node {
	host = HostOf(node, host)
	problems := o.ProblemTaints(node)
	work := o.WorkFinding(node)
	last := cmp.Or(o.MaintenanceWork(node, history), o.RolloutWork(node, hostWork), waitingWork(node, history))
	excused := last.excuses(o.Now)
	reach := o.reachFinding(node, host)
	isDown := reach.Verdict == NotReady || reach.Verdict == Silent
	if isDown && !excused {
		reach = last.blame(reach)
	}
	findings := []Node{HealthFinding(host), reach, work}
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
	unplanned := reach.IsOverdue() || reach.Reason == ReasonDownDuringWork || isDown && last.waits
	switch m := maintenanceFinding(node, host, history); {
	case m.Verdict == Quarantined && reach.Verdict == NotReady:
		n = m
		n.Message = strings.TrimSuffix(reach.Describe()+"; "+m.Message, "; ")
	case m.Verdict == InMaintenance && last.Work != "" && unplanned:
		n = reach
		n.Maintenance = m.Maintenance
	case m.queued && !interrupted && n.Verdict.Compare(Unknown) <= 0: // nothing treats the finding yet
		n.Maintenance = m.Maintenance
	case m.Verdict != "": // it treats the other findings, or causes them
		n = m
	case interrupted && (isDown || n.Verdict != Unhealthy): // a fatal check of a node that reports stays visible
		n = work
	}
	n.KubeletDown = KubeletFinding(node).Verdict != ""
	n.AgentSilent = AgentFinding(host).Verdict == Silent
	n.Dead = n.KubeletDown && !o.DeadSince(faults.Of(node, host), history).IsZero()
	atWork := n.Verdict == InMaintenance || interrupted && n.Verdict != Quarantined
	if excused && atWork && (isDown || last.Reason != ReasonInMaintenance) {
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
	n.Kernel, n.GPUDriver = versionsOf(node, host)
	n.GPUTest = LastGPUTest(host).Summary()
	if host.Status.Agent != nil {
		n.AgentVersion = host.Status.Agent.Version
		n.AgentStarted = host.Status.Agent.StartedAt.Time
	}
	return n
}

func worstOf(findings []Node) Node {
	worst := Node{Verdict: Healthy}
	for i := range findings {
		if f := &findings[i]; f.Verdict != "" && f.Verdict.Compare(worst.Verdict) < 0 {
			worst = *f
		}
	}
	return worst
}

// Describe returns the verdict and its cause.
func (n *Node) Describe() string {
	text := n.Verdict.Label()
	if (n.Verdict == NotReady || n.IsOverdue()) && !n.Since.IsZero() {
		text += " since " + Timestamp(n.Since)
	}
	if n.IsOverdue() || n.Reason == ReasonDownDuringWork { // the message names the source
		return text + ", " + n.Message
	}
	if n.Source != "" {
		text += ", from " + n.Source
	}
	return text + Detail(n.Message)
}

// HostOf returns host, or an empty Host if it is nil or belongs to an earlier Node of the same name.
func HostOf(node *corev1.Node, host *fettlev1alpha1.Host) *fettlev1alpha1.Host {
	if host == nil || host.Spec.NodeUID != node.UID {
		return &fettlev1alpha1.Host{}
	}
	return host
}

// Each function for a finding returns a Node with only a verdict and its cause, or the zero value.

// reachFinding returns the finding of the kubelet, or else that of the agent. The agent of a node that is down is silent too.
func (o *Objects) reachFinding(node *corev1.Node, host *fettlev1alpha1.Host) Node {
	kubelet := KubeletFinding(node)
	agent := o.AgentFindingWithCause(node, host)
	neverUp := Condition(node, string(corev1.NodeReady)) == nil
	if kubelet.Verdict == "" || neverUp && agent.Verdict == Silent {
		return agent
	}
	return kubelet
}

// AgentFinding returns the verdict for an agent that does not report, or the zero Node.
func AgentFinding(host *fettlev1alpha1.Host) Node {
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

// HealthFinding returns the verdict of a Host's checks, or the zero Node.
func HealthFinding(host *fettlev1alpha1.Host) Node {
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

// KubeletFinding returns the verdict for a node that is not Ready, or the zero Node.
func KubeletFinding(node *corev1.Node) Node {
	switch ready := Condition(node, string(corev1.NodeReady)); {
	case ready == nil:
		return Node{Verdict: NotReady, Source: "kubelet", Reason: "NodeStatusNeverUpdated", Message: "the kubelet has not reported yet"}
	case ready.Status != corev1.ConditionTrue:
		return Node{Verdict: NotReady, Source: "kubelet", Reason: ready.Reason, Message: ready.Message, Since: ready.LastTransitionTime.Time}
	}
	return Node{}
}

// Condition returns a condition of a node, or nil.
func Condition(node *corev1.Node, conditionType string) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if string(node.Status.Conditions[i].Type) == conditionType {
			return &node.Status.Conditions[i]
		}
	}
	return nil
}

// ReasonIgnoredCordoned marks a node that stays out of service until a person acts.
const ReasonIgnoredCordoned = "IgnoredWhileCordoned"

// WorkFinding returns the verdict of the NodeWrights on a node.
func (o *Objects) WorkFinding(node *corev1.Node) (n Node) {
	for i := range o.NodeWrights {
		nw := &o.NodeWrights[i]
		switch status := StatusOnNode(nw, node); {
		case status == nodewrightv1alpha1.StatusErroring:
			n = Node{Verdict: Failed, Source: "nodewright/" + nw.Name, Reason: ReasonWorkFailed, Message: "its drain, a package or the health gate failed", Work: status}
			if c := erroringCondition(nw, node); c != nil {
				n.Since = c.LastTransitionTime.Time
			}
			return n
		case status == nodewrightv1alpha1.StatusInProgress, nodemeta.Cordoned(node, nw.Name):
			n = Node{Verdict: Updating, Source: "nodewright/" + nw.Name, Reason: "WorkInProgress", Message: "NodeWright " + nw.Name + " is at work", Work: status}
			switch ignored := nodewrightv1alpha1.IsIgnored(node.Labels); {
			case ignored && node.Spec.Unschedulable:
				n.Reason, n.Message = ReasonIgnoredCordoned, "the node is ignored, so NodeWright "+nw.Name+" does not remove its cordon"
			case ignored, nodewrightv1alpha1.IsPaused(nw.Annotations), nodewrightv1alpha1.IsDisabled(nw.Annotations):
				n.Reason, n.Message = "WorkOnHold", "NodeWright "+nw.Name+" is paused or disabled, or the node is ignored"
			}
		}
	}
	return n
}

// StatusOnNode returns the status of a NodeWright on a node, or "". The NodeWright lists at most 100 nodes, and the Node has a
// copy only of some statuses.
func StatusOnNode(nw *nodewrightv1alpha1.NodeWright, node *corev1.Node) nodewrightv1alpha1.Status {
	if status := nw.Status.NodeStatus[node.Name]; status != "" {
		return status
	}
	if erroringCondition(nw, node) != nil {
		return nodewrightv1alpha1.StatusErroring
	}
	return nodewrightv1alpha1.Status(node.Annotations[nodewrightv1alpha1.StatusKey(nw.Name)])
}

// ErroringSuffix ends the type of the node condition that shows a NodeWright's failure.
const ErroringSuffix = "/Erroring"

// erroringCondition returns the node's condition that shows the failure of a NodeWright, if it is True.
func erroringCondition(nw *nodewrightv1alpha1.NodeWright, node *corev1.Node) *corev1.NodeCondition {
	if c := Condition(node, nodewrightv1alpha1.Prefix+nw.Name+ErroringSuffix); c != nil && c.Status == corev1.ConditionTrue {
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
		if rule := o.LeftoverOf(node, t); rule != "" {
			return Node{Verdict: Held, Source: "rule/" + rule, Reason: ReasonLeftoverTaint, Message: "tainted with " + t.ToString(), Since: TimeOf(t.TimeAdded)}
		}
	}
	t := problems[0]
	n := Node{Verdict: Held, Source: "taint/" + t.Key, Reason: "Tainted", Message: "tainted with " + t.ToString(), Since: TimeOf(t.TimeAdded)}
	if capacity.IsRuntimeRequired(t) {
		n.Reason = "RuntimeRequired"
	}
	return n
}

// ReasonRuleNotMet is the reason of a node that a rule taints, if no fault explains that.
const ReasonRuleNotMet = "RuleNotMet"

// ruleFinding returns the finding of a rule that taints the node. One for which the agent names a fault comes first.
func (o *Objects) ruleFinding(node *corev1.Node, host *fettlev1alpha1.Host, problems []corev1.Taint) (first Node) {
	for _, t := range problems {
		for _, rule := range o.Owners(node, t) {
			n := Node{Verdict: Held, Source: "rule/" + rule, Reason: ReasonRuleNotMet, Message: "tainted with " + t.ToString(), Since: TimeOf(t.TimeAdded)}
			if c := FaultyCondition(Find(o.Rules, rule), node, host); c != nil {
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

// FaultyCondition returns the first condition of the agent that fails a rule with a fault, or nil.
func FaultyCondition(rule *readinessv1alpha1.NodeReadinessRule, node *corev1.Node, host *fettlev1alpha1.Host) *corev1.NodeCondition {
	for _, required := range rule.Spec.Conditions {
		c := Condition(node, required.Type)
		if c == nil || c.Status == corev1.ConditionUnknown || c.Status == required.RequiredStatus {
			continue
		}
		if capacity.HasFaultReason(c) || checkWith(host, c.Reason).Check != "" { // a check can have a condition of its own
			return c
		}
	}
	return nil
}

// TimeOf returns the zero time for nil.
func TimeOf(t *metav1.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.Time
}

// Owners returns the sorted names of the rules that have set a taint.
func (o *Objects) Owners(node *corev1.Node, t corev1.Taint) (names []string) {
	uids := taints.ReadRecord(node)[taints.ID{Key: t.Key, Effect: t.Effect}]
	for i := range o.Rules {
		if slices.Contains(uids, o.Rules[i].UID) {
			names = append(names, o.Rules[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

// ReasonLeftoverTaint is the reason of a taint that its rule no longer removes.
const ReasonLeftoverTaint = "LeftoverTaint"

// LeftoverOf returns the name of a bootstrap-only rule that lists a taint but does not remove it, because the node has already
// passed the rule. It returns "" if there is none.
func (o *Objects) LeftoverOf(node *corev1.Node, t corev1.Taint) string {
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

// ProblemTaints returns the taints that keep pods off a node because of a problem.
func (o *Objects) ProblemTaints(node *corev1.Node) []corev1.Taint {
	return capacity.ProblemTaints(node, func(t corev1.Taint) bool { return o.LeftoverOf(node, t) != "" })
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
		return cmp.Or(a.Verdict.Compare(b.Verdict), len(b.Nodes)-len(a.Nodes), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Source, b.Source), cmp.Compare(a.Repairing, b.Repairing))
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

// IsOverdue reports whether the node has not returned from planned downtime in time.
func (n *Node) IsOverdue() bool {
	return n.Reason == reasonRebootOverdue || n.Reason == reasonReturnOverdue
}

// AnyNode reports whether a node matches.
func (o *Objects) AnyNode(matches func(*corev1.Node) bool) bool {
	for i := range o.Nodes {
		if matches(&o.Nodes[i]) {
			return true
		}
	}
	return false
}

// HasTaint reports whether a node has a taint with the same key and effect.
func HasTaint(node *corev1.Node, taint corev1.Taint) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&taint) })
}

// HealthOf returns the zero value if the Node does not exist.
func (o *Objects) HealthOf(name string) faults.Health {
	node := Find(o.Nodes, name)
	if node == nil {
		return faults.Health{}
	}
	return faults.Of(node, Find(o.Hosts, name))
}

// DeadSince is ticket.DeadSince. It is zero without the Maintenances, because one of them may have taken the node out.
func (o *Objects) DeadSince(health faults.Health, history []*fettlev1alpha1.Maintenance) time.Time {
	if o.RepairsUnread != nil {
		return time.Time{}
	}
	return ticket.DeadSince(health, history, o.Now)
}

// InService reports whether the node takes pods, and has no problem other than a degraded check.
func (n *Node) InService() bool {
	return n.TakesPods && (n.Verdict == Healthy || n.Verdict == Degraded)
}

// IsFaulty reports whether a check is fatal, or the agent or the kubelet is down.
func (n *Node) IsFaulty() bool {
	return slices.Contains([]Verdict{Unhealthy, Silent, NotReady}, n.Verdict)
}

// RunsAsUnit reports whether the agent runs as a systemd unit.
func RunsAsUnit(host *fettlev1alpha1.Host) bool {
	return host.Status.Agent != nil && host.Status.Agent.Mode == "Service"
}

// Selects reports whether a NodeWright selects a node.
func Selects(nw *nodewrightv1alpha1.NodeWright, node *corev1.Node) bool {
	selector, err := metav1.LabelSelectorAsSelector(&nw.Spec.NodeSelectors)
	return err == nil && selector.Matches(labels.Set(node.Labels))
}
