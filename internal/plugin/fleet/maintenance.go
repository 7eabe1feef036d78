package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// NoteAnnotation on a Maintenance has the reason that a user gave for approving, releasing or cancelling it.
const NoteAnnotation = "fettle.dev/note"

// Maintenance summarizes a Maintenance.
type Maintenance struct {
	Name string `json:"name"`
	Node string `json:"node"`
	// Phase is empty until the controller has processed the Maintenance.
	Phase fettlev1alpha1.MaintenancePhase `json:"phase,omitempty"`
	// Open is true until the Maintenance has finished and its quarantine, if any, is released.
	Open bool `json:"open"`
	// Policy and Rule are empty unless it is a repair.
	Policy  string                 `json:"policy,omitempty"`
	Rule    string                 `json:"rule,omitempty"`
	Urgency fettlev1alpha1.Urgency `json:"urgency,omitempty"`
	// Reason is why the work was requested. Note is the value of NoteAnnotation.
	Reason string `json:"reason"`
	Note   string `json:"note,omitempty"`
	// RequestedBy is a user, repairpolicy/NAME, or client/NAME with the field manager that created the Maintenance.
	RequestedBy string `json:"requestedBy,omitempty"`
	// ReleasedBy is the user of the latest release, if that has a name.
	ReleasedBy string `json:"releasedBy,omitempty"`
	// Steps are the actions in the order in which they are tried, without those that a relapse skips.
	Steps    []fettlev1alpha1.StepAction `json:"steps"`
	Attempts []fettlev1alpha1.Attempt    `json:"attempts,omitempty"`
	// WaitingFor is what an unfinished Maintenance waits for, and Result why a finished one has ended. Message explains either.
	WaitingFor string `json:"waitingFor,omitempty"`
	Result     string `json:"result,omitempty"`
	Message    string `json:"message,omitempty"`

	// Fault is why a repair or a quarantine has the node, as it was before any step.
	Fault *fettlev1alpha1.Trigger `json:"fault,omitempty"`
	// FinishJobs is that of the repair's rule.
	FinishJobs bool `json:"finishJobs,omitempty"`
	// SafeToSwitchOff is present during a quarantine. Verifying is true while its node is verified after a release or a new part.
	SafeToSwitchOff Safety `json:"safeToSwitchOff,omitzero"`
	Verifying       bool   `json:"verifying,omitempty"`
	// These are as in the status of the Maintenance.
	Recheck        *fettlev1alpha1.Attempt      `json:"recheck,omitempty"`
	FailedReleases int32                        `json:"failedReleases,omitempty"`
	ChangedParts   []fettlev1alpha1.PartChange  `json:"changedParts,omitempty"`
	ReleaseReason  fettlev1alpha1.ReleaseReason `json:"releaseReason,omitempty"`
	EvictedPods    fettlev1alpha1.EvictedPods   `json:"evictedPods,omitzero"`
	// Forced is true if a user has ended the quarantine without its verification.
	Forced bool `json:"forced,omitempty"`
	// PartChanges describes ChangedParts. After a release, it also states if the faulty part is not among them.
	PartChanges string `json:"-"`

	Created time.Time `json:"created,omitzero"`
	// Closed is when a repair that had to wait cordoned its node.
	Closed   time.Time `json:"closed,omitzero"`
	Started  time.Time `json:"started,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	Released time.Time `json:"released,omitzero"`

	// overtaken is true if another repair is about to evict the jobs that this one waits for. Only ListMaintenances sets it.
	overtaken bool
}

// SummarizeMaintenance returns the summary of a Maintenance.
func SummarizeMaintenance(m *fettlev1alpha1.Maintenance) Maintenance {
	m, _ = maintenance.WithIdentity(m)
	s := &m.Status
	out := Maintenance{
		Name: m.Name, Node: m.Spec.NodeName, Phase: s.Phase, Open: IsOpen(m), Urgency: m.Spec.Urgency, Reason: m.Spec.Reason,
		Note: m.Annotations[NoteAnnotation], Steps: Steps(&m.Spec), Attempts: s.Attempts, Result: s.Reason, Message: s.Message,
		Created: m.CreationTimestamp.Time, Started: timeOf(s.StartTime), Ended: timeOf(s.EndTime), Released: timeOf(s.ReleaseTime),
		RequestedBy: requester(m), ReleasedBy: releaser(m), Fault: maintenance.FaultOf(m), Recheck: s.Recheck, Closed: timeOf(s.CloseTime),
		FailedReleases: s.FailedReleases, ChangedParts: s.ChangedParts, ReleaseReason: s.ReleaseReason, EvictedPods: s.EvictedPods,
	}
	if r := m.Spec.Repair; r != nil {
		out.Policy, out.Rule = r.Policy, r.Rule
		out.FinishJobs = r.FinishJobs
	}
	if m.Quarantines() {
		out.SafeToSwitchOff = safetyOf(m)
		out.Verifying = isVerifying(m) && (maintenance.ReleasePending(m) || len(s.ChangedParts) > 0)
	}
	if len(s.ChangedParts) > 0 || s.FailedReleases > 0 || s.ReleaseReason == fettlev1alpha1.ReleasedByUser {
		out.PartChanges = parts.DescribeChanges(s.Evidence, s.ChangedParts)
	}
	passed := s.Recheck != nil && s.Recheck.Result == fettlev1alpha1.AttemptSucceeded
	out.Forced = s.ReleaseReason == fettlev1alpha1.ReleasedByUser && IsForced(m) && !passed
	if out.Verifying { // the message is about an earlier failure
		out.Message = ""
	}
	if w := s.WaitingFor; w != nil {
		out.WaitingFor, out.Message = w.Reason, w.Message
	}
	if m.Spec.Approved && out.NeedsApproval() { // the controller has not processed the approval yet
		out.WaitingFor, out.Message = "", ""
	}
	return out
}

// IsOpen reports whether a Maintenance has its node or waits for it.
func IsOpen(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() }

// Steps returns the actions that a Maintenance tries, in order.
func Steps(spec *fettlev1alpha1.MaintenanceSpec) (actions []fettlev1alpha1.StepAction) {
	for i := range spec.Steps {
		if spec.Repair == nil || i >= int(spec.Repair.FirstStep) {
			actions = append(actions, spec.Steps[i].Action())
		}
	}
	if len(actions) == 0 {
		return []fettlev1alpha1.StepAction{fettlev1alpha1.StepQuarantine}
	}
	return actions
}

// DescribeSteps returns a phrase such as "restartUnits; if that fails, reboot".
func DescribeSteps(actions []fettlev1alpha1.StepAction) string {
	words := make([]string, len(actions))
	for i, action := range actions {
		words[i] = string(action)
	}
	return strings.Join(words, "; if that fails, ")
}

// Source returns POLICY/RULE for a repair, and "request" otherwise.
func (m *Maintenance) Source() string {
	if m.Policy == "" {
		return "request"
	}
	return m.Policy + "/" + m.Rule
}

// State returns the phase, and what the Maintenance waits for or why it has ended.
func (m *Maintenance) State() string {
	phase := cmp.Or(string(m.Phase), "Pending")
	switch reason := cmp.Or(m.Result, m.WaitingFor); {
	case m.Verifying:
		return phase + " (verifying)"
	case !m.Released.IsZero():
		return phase + " (" + m.Ending() + ")"
	case reason != "" && reason != phase:
		return phase + " (" + reason + ")"
	}
	return phase
}

var endings = map[fettlev1alpha1.ReleaseReason]string{
	fettlev1alpha1.ReleasedNodeDeleted:  "node deleted",
	fettlev1alpha1.ReleasedPartReplaced: "part replaced",
	fettlev1alpha1.ReleasedRecovered:    "recovered",
	fettlev1alpha1.ReleasedSilenced:     "silenced",
	fettlev1alpha1.ReleasedSuperseded:   "superseded",
}

// Ending returns how a quarantine has ended, or "" if none has.
func (m *Maintenance) Ending() string {
	switch {
	case m.Released.IsZero():
		return ""
	case m.Forced:
		return "released by force"
	}
	return cmp.Or(endings[m.ReleaseReason], "released")
}

// Took returns for how long the Maintenance has had its node, including its quarantine, or "" if it never had it.
func (m *Maintenance) Took(now time.Time) string {
	if m.Phase == fettlev1alpha1.MaintenanceQuarantined {
		return Age(cmp.Or(m.Closed, m.Started, m.Ended), cmp.Or(m.Released, now))
	}
	return Age(cmp.Or(m.Closed, m.Started), cmp.Or(m.Ended, now))
}

// AttemptStarted reports whether an attempt has got past its drain to its action. A verification and a quarantine request none.
func AttemptStarted(a *fettlev1alpha1.Attempt) bool {
	return a.ActionTime != nil || a.Action == fettlev1alpha1.StepVerify || a.Action == fettlev1alpha1.StepQuarantine
}

// AttemptState returns the result of an attempt, or how far it has come.
func AttemptState(a *fettlev1alpha1.Attempt) string {
	switch {
	case a.Result == "" && a.ActionTime != nil && a.VerifyTime != nil:
		return "done, verifying"
	case AttemptStarted(a):
		return cmp.Or(a.Result, "in progress")
	case a.Result == "":
		return "not started"
	case a.Result == fettlev1alpha1.AttemptSucceeded:
		return "not needed"
	}
	return "not started (" + a.Result + ")"
}

// Detail returns the message without the command that the controller suggests in it.
func (m *Maintenance) Detail() string { return reasons.WithoutCommands(m.Message) }

// Quarantines reports whether the Maintenance keeps its node in quarantine.
func (m *Maintenance) Quarantines() bool {
	return m.Open && m.Phase == fettlev1alpha1.MaintenanceQuarantined
}

// AwaitsJobs reports whether a repair with finishJobs waits for pods.
func (m *Maintenance) AwaitsJobs() bool {
	return m.FinishJobs && m.WaitingFor == planner.NonInterruptPodsRunning && !m.overtaken
}

// NeedsApproval reports whether a repair waits for a person to approve it.
func (m *Maintenance) NeedsApproval() bool {
	return slices.Contains([]planner.Reason{planner.Approval, planner.RolloutFailed, planner.CordonedByOthers}, planner.Reason(m.WaitingFor))
}

// drainAdvice returns what helps a Maintenance whose drain is blocked, or "" if it is not.
func (m *Maintenance) drainAdvice() string {
	if m.Phase != fettlev1alpha1.MaintenanceDraining {
		return ""
	}
	return adviceFor(Wait{Type: status.DrainBlocked, Reason: m.WaitingFor})
}

// stepStarted returns when the current step began, including its drain.
func (m *Maintenance) stepStarted() time.Time {
	if len(m.Attempts) == 0 {
		return m.Started
	}
	return m.Attempts[len(m.Attempts)-1].StartTime.Time
}

// History returns the Maintenances by node name, from oldest to newest.
func History(all []fettlev1alpha1.Maintenance) map[string][]*fettlev1alpha1.Maintenance {
	history := map[string][]*fettlev1alpha1.Maintenance{}
	for i := range all {
		m, _ := maintenance.WithIdentity(&all[i])
		history[m.Spec.NodeName] = append(history[m.Spec.NodeName], m)
	}
	for _, onNode := range history {
		slices.SortFunc(onNode, olderFirst)
	}
	return history
}

func olderFirst(a, b *fettlev1alpha1.Maintenance) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
}

// HistoryOf returns the Maintenances of one node name, from oldest to newest.
func (o *Objects) HistoryOf(node string) (history []*fettlev1alpha1.Maintenance) {
	for i := range o.Maintenances {
		if o.Maintenances[i].Spec.NodeName == node {
			m, _ := maintenance.WithIdentity(&o.Maintenances[i])
			history = append(history, m)
		}
	}
	slices.SortFunc(history, olderFirst)
	return history
}

// ListMaintenances returns the open Maintenances, and with finished also the others. Those that need a person come first, then
// the active, the waiting and the finished ones.
func (o *Objects) ListMaintenances(finished bool) []Maintenance {
	all := []Maintenance{}
	evicting := map[string]bool{}
	for i := range o.Maintenances {
		if m := &o.Maintenances[i]; finished || IsOpen(m) {
			all = append(all, SummarizeMaintenance(m))
			evicting[m.Spec.NodeName] = evicting[m.Spec.NodeName] || view.EvictsNext(m)
		}
	}
	for i := range all {
		all[i].overtaken = evicting[all[i].Node]
	}
	rank := func(m *Maintenance) int {
		return slices.Index([]bool{m.Open && !m.Ended.IsZero(), m.NeedsApproval(), m.Open && !m.Started.IsZero(), m.Open, true}, true)
	}
	slices.SortFunc(all, func(a, b Maintenance) int {
		return cmp.Or(rank(&a)-rank(&b), cmp.Compare(a.Node, b.Node), a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// maintenanceFinding returns the verdict of a node that a Maintenance has. The Node shows a quarantine and a cordon even to a user
// who may not read Maintenances.
func maintenanceFinding(node *corev1.Node, host *fettlev1alpha1.Host, history []*fettlev1alpha1.Maintenance) (n Node) {
	if quarantines := quarantinesOf(node, history); len(quarantines) > 0 {
		return quarantineFinding(quarantines, faults.Of(node, host))
	}
	if m := closingRepair(node, history); m != nil {
		n = Node{Verdict: InMaintenance, Reason: string(m.Status.Phase), Source: maintenanceSource(m), Message: m.Spec.Reason, Since: m.Status.CloseTime.Time, Maintenance: m.Name}
		n.Repairing = repairedFault(m)
		n.queued = !maintenance.AwaitsProtectedPods(m)
	}
	for _, m := range history {
		if m.Status.NodeUID != node.UID || !m.Active() {
			continue
		}
		s := SummarizeMaintenance(m)
		n = Node{Verdict: InMaintenance, Reason: string(s.Phase), Source: maintenanceSource(m), Message: s.Reason, Since: cmp.Or(s.Closed, s.Started), Maintenance: m.Name}
		n.Repairing = repairedFault(m)
	}
	name := node.Annotations[fettlev1alpha1.MaintenanceAnnotation]
	switch c := condition(node, fettlev1alpha1.ConditionQuarantined); {
	case n.Verdict != "":
	case c != nil && c.Status == corev1.ConditionTrue:
		n = Node{Verdict: Quarantined, Reason: c.Reason, Source: "maintenance", Message: c.Message, Since: c.LastTransitionTime.Time, Maintenance: name}
		n.quarantinedFor = reasons.WithoutCommands(c.Message)
	case name != "" && node.Spec.Unschedulable:
		n = Node{Verdict: InMaintenance, Reason: "Cordoned", Source: "maintenance", Message: "cordoned for Maintenance " + name, Maintenance: name}
	}
	return n
}

// repairedFault returns the name of the fault that a Maintenance repairs, or "" for a request.
func repairedFault(m *fettlev1alpha1.Maintenance) string {
	if m.Spec.Repair == nil {
		return ""
	}
	return faults.Name(maintenance.FaultOf(m))
}

// closingRepair returns a repair that has cordoned a node and waits for its admission, or nil.
func closingRepair(node *corev1.Node, history []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	for _, m := range history {
		if m.Status.NodeUID == node.UID && maintenance.WaitsClosed(m) {
			return m
		}
	}
	return nil
}

// turnWaits end without a person. A budget that no work will free is a problem of its own.
var turnWaits = []planner.Reason{planner.MaxActive, planner.MaxPerHour, planner.OtherDomain, planner.WaitingForRack, planner.BudgetSpent, planner.Restoring}

// awaitsTurn reports whether a repair has closed a faulty node, and only waits for other work. m may be nil.
func awaitsTurn(n *Node, m *fettlev1alpha1.Maintenance) bool {
	if m == nil || !maintenance.WaitsClosed(m) || m.Status.WaitingFor == nil || n.dead {
		return false
	}
	treated := n.Verdict == Unhealthy || n.Verdict == Held
	if n.notReady {
		treated = m.Status.Trigger != nil && m.Status.Trigger.Condition == string(corev1.NodeReady)
	}
	return treated && slices.Contains(turnWaits, planner.Reason(m.Status.WaitingFor.Reason))
}

// maintenanceSource returns the Node.Source of a Maintenance.
func maintenanceSource(m *fettlev1alpha1.Maintenance) string {
	if m.Spec.Repair == nil {
		return "maintenance"
	}
	return "repairpolicy/" + m.Spec.Repair.Policy
}

// slowVerification is how long a node may take to pass the verification after a hold before it is a problem. The controller sets
// no limit for that.
const slowVerification = 15 * time.Minute

// maintenanceProblems returns one problem for each reason for which Maintenances do not proceed without a person. A quarantine is
// a problem of its node, and a halt one of its policy.
func (o *outage) maintenanceProblems(open []Maintenance, hints Hints) (problems []Problem) {
	var reasons []string
	stuck, busy := map[string][]*Maintenance{}, o.anyInProgress()
	for i := range open {
		m := &open[i]
		lacksBudget := m.WaitingFor == string(planner.BudgetSpent) && !busy && !o.explainsBudget
		// A repair reboots past such pods, and a node that went down during the drain has an entry of its own.
		stuckPods := m.WaitingFor == string(eviction.StuckTerminating) && m.Policy == "" && !o.isReportedDown(m.Node)
		blocked := m.drainAdvice() != "" || stuckPods
		if m.NeedsApproval() || blocked || o.failsAfterHold(m) || lacksBudget {
			if stuck[m.WaitingFor] = append(stuck[m.WaitingFor], m); len(stuck[m.WaitingFor]) == 1 {
				reasons = append(reasons, m.WaitingFor)
			}
		}
	}
	problems = haltedRequests(open, hints)
	for _, reason := range reasons {
		if reason == string(planner.CordonedByOthers) {
			problems = append(problems, leftToOthers(stuck[reason], hints))
			continue
		}
		first := stuck[reason][0]
		p := Problem{Subject: "maintenance/" + first.Name, Reason: reason, Message: o.limit.explain(reason, first.Message), Command: hints.Plugin("why", first.Node)}
		if first.NeedsApproval() {
			p.Message = fmt.Sprintf("the repair of %s needs approval: %s", first.Node, first.Reason)
		}
		if count := len(stuck[reason]); count > 1 {
			p.Subject, p.Command = Count(count, "Maintenance"), hints.Plugin("repairs", "list")
		}
		problems = append(problems, p)
	}
	return problems
}

// leftToOthers returns the problem of repairs whose nodes someone else had cordoned. They are sorted by node.
func leftToOthers(repairs []*Maintenance, hints Hints) Problem {
	nodes := make([]string, len(repairs))
	for i, m := range repairs {
		nodes[i] = m.Node
	}
	p := aboutNodes(slices.Compact(nodes), string(planner.CordonedByOthers), hints)
	p.Message = "cordoned by a person or another tool before the fault began; the repair waits until you uncordon the node or approve it"
	p.Command = hints.Plugin("repairs", "approve", nodes[0])
	return p
}

// finishingJobs returns an entry for each repair that lets the jobs on its node finish, unless the node is down.
func (o *outage) finishingJobs(open []Maintenance, hints Hints) (entries []Problem) {
	for i := range open {
		if m := &open[i]; m.AwaitsJobs() && !o.down[m.Node] {
			p := aboutNodes([]string{m.Node}, cmp.Or(m.FaultName(), m.WaitingFor), hints)
			p.Message = "its repair lets the jobs finish" + detail(m.Detail())
			p.Since = cmp.Or(m.Closed, m.Started)
			entries = append(entries, p)
		}
	}
	return entries
}

// haltedRequests returns one problem for each reason whose requests are halted.
func haltedRequests(open []Maintenance, hints Hints) (problems []Problem) {
	byReason := map[string][]*Maintenance{}
	for i := range open {
		if m := &open[i]; m.Policy == "" && m.WaitingFor == string(planner.Halted) {
			byReason[m.Reason] = append(byReason[m.Reason], m)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		first := byReason[reason][0]
		problems = append(problems, Problem{
			Subject: fmt.Sprintf("%s for %q", Count(len(byReason[reason]), "request"), reason), Reason: first.WaitingFor, Message: first.Detail(),
			Command: hints.Plugin("resume", "maintenance/"+first.Name),
		})
	}
	return problems
}

// failsAfterHold reports whether a released node has not passed its verification for a long time.
func (o *Objects) failsAfterHold(m *Maintenance) bool {
	if m.Phase != fettlev1alpha1.MaintenanceVerifying || len(m.Attempts) == 0 {
		return false
	}
	a := &m.Attempts[len(m.Attempts)-1]
	return a.Action == fettlev1alpha1.StepHold && a.VerifyTime != nil && o.Now.Sub(a.VerifyTime.Time) > slowVerification
}

// returnsBudget reports whether a Maintenance spends the budget, and gives its node back without a person.
func returnsBudget(m *fettlev1alpha1.Maintenance) bool {
	switch {
	case maintenance.IsUrgentRepair(m), maintenance.IsWithProvider(m):
		return false
	case maintenance.WaitsClosed(m):
		return maintenance.AwaitsProtectedPods(m)
	}
	return m.Active() && (!maintenance.Holds(m) || m.Status.Phase == fettlev1alpha1.MaintenanceVerifying)
}
