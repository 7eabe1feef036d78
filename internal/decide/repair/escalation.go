package repair

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	humanize "k8s.io/apimachinery/pkg/util/duration"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// start is where a new repair begins.
type start struct {
	// step is an index in the steps of the rule. Beyond the last one, the node is quarantined at once.
	step int
	// why follows the description of the fault in the repair's reason.
	why string
	// returned is when the node returned to service with the fault hidden, or nil.
	returned *metav1.Time
	// approved is true if the repair continues one that was approved.
	approved bool
}

// chooseStart returns where the repair of a candidate begins. A Planned rule without a step left needs none, because its node is not
// broken, and must not reboot in a loop.
func (e *evaluation) chooseStart(c *candidate) (from start, needed bool) {
	if e.isRelapse(c) {
		from.step = max(lastStep(c.cure)+1, stepAfterReboots(c.rule.Steps, c.cure))
		from.why = " again within " + c.probation.String() + " of its repair"
		from.returned = probationStart(c.cure, c.node)
	}
	firstUntried := e.firstUntried(c)
	if firstUntried > from.step {
		from.step = firstUntried
		from.why = " after an earlier repair has rebooted the node"
	}
	if e.continuesLast(c) {
		from.step = max(from.step, lastStep(c.last))
		from.approved = c.last.Spec.Approved
	}
	switch steps := len(c.rule.Steps); {
	case !isPlanned(c.rule):
		return e.skipHopelessSteps(c, from), true
	case firstUntried >= steps:
		return start{}, false
	case from.step >= steps && c.cure != nil:
		e.defers(c.node.Node.Name, probationStart(c.cure, c.node).Add(c.probation))
		return start{}, false
	}
	return from, true
}

// isRelapse reports whether a fault has returned within the probation of the step that cured it.
func (e *evaluation) isRelapse(c *candidate) bool {
	return c.cure != nil && hasStartedStep(c.cure) && e.isWithin(probationStart(c.cure, c.node), c.probation)
}

// workloadDelay is how long the workload of a new fault may take to appear in its Host.
const workloadDelay = time.Minute

// isExplainedByWorkload reports whether the return of a fault shows nothing about the node's last cure: it is the trail of a
// workload that has had the GPU both times, and on other nodes too. known is false while the present workload may yet be recorded.
func (e *evaluation) isExplainedByWorkload(c *candidate) (explained, known bool) {
	o := e.occurrenceOf(ruleIndex(e.policy, c.rule.Name), c.node.Node.Name)
	if c.cure == nil || c.node.Host == nil || !o.needsReboot() || !o.incident.explainsRelapse(e.Now, c.probation) {
		return false, true
	}
	cured := cmp.Or(maintenance.FaultOf(c.cure), &fettlev1alpha1.Trigger{Since: c.cure.CreationTimestamp}).Since
	var before, now []fettlev1alpha1.Workload
	for _, w := range c.node.Host.Status.Workloads {
		switch {
		case w.Check != o.Check, w.Start.Before(&cured):
		case w.Start.Time.Before(o.Since):
			before = append(before, w.Workload)
		default:
			now = append(now, w.Workload)
		}
	}
	if len(before) > 0 && len(now) == 0 && e.Now.Sub(o.Since).Abs() < workloadDelay {
		e.dueAt(e.Now.Add(workloadDelay / 4))
		return false, false
	}
	hasLeftTrail := func(w fettlev1alpha1.Workload) bool {
		return slices.Contains(before, w) && e.nodesHitBy(w, o.incident) >= spread.Few
	}
	return slices.ContainsFunc(now, hasLeftTrail), true
}

// nodesHitBy counts the nodes on which a workload has had the GPU at the fault of an incident.
func (e *evaluation) nodesHitBy(w fettlev1alpha1.Workload, in *incident) (count int) {
	isHit := func(f fettlev1alpha1.FaultWorkload) bool {
		return f.Workload == w && f.Check == in.Check && !f.Start.Time.Before(in.Since)
	}
	for i := range e.Nodes {
		if host := e.Nodes[i].Host; host != nil && slices.ContainsFunc(host.Status.Workloads, isHit) {
			count++
		}
	}
	return count
}

// continuesLast reports whether the last repair was quarantined because its drain timed out, and the node is drained now.
func (e *evaluation) continuesLast(c *candidate) bool {
	return c.last != nil && maintenance.AwaitsRepair(c.last) && !Outdated(e.policy, c.last)
}

// skipHopelessSteps starts an urgent repair with its quarantine if the steps have failed on the same part, or the node has reached
// limits.perNode.
func (e *evaluation) skipHopelessSteps(c *candidate, from start) start {
	switch part, released := e.unchangedPart(c); {
	case released != nil:
		from.step = len(c.rule.Steps)
		from.why = fmt.Sprintf(" again after a release, and %s %s has not been replaced", parts.Noun(part.Kind), parts.ID(part))
		from.returned = released.Status.ReleaseTime
	case c.repairs >= e.limits.PerNode:
		from.step = len(c.rule.Steps)
		from.why = fmt.Sprintf(" after %d repairs within %s", c.repairs, humanize.HumanDuration(e.limits.Within))
	}
	return from
}

// firstUntried returns the first step of a rule that repeats no reboot which has failed to end a fault. It reads the repairs of all
// policies and rules, because an edit can rename both.
func (e *evaluation) firstUntried(c *candidate) (first int) {
	for _, m := range e.History[c.node.Node.Name] {
		switch {
		case resetsHistory(m):
			first = 0
		case !c.follows(m):
		case succeeded(m):
			first = 0
		case wasInterrupted(m) && (hasSameOnset(m, c.fault) || e.isWithin(m.Status.EndTime, c.probation)):
			first = max(first, stepAfterReboots(c.rule.Steps, m))
		}
	}
	return first
}

// follows reports whether a Maintenance is a finished repair of the candidate's fault on the same Node.
func (c *candidate) follows(m *fettlev1alpha1.Maintenance) bool {
	if !m.Finished() || !wasFor(m, c.node, c.rule) {
		return false
	}
	return m.Status.NodeUID == c.node.Node.UID || maintenance.IsRestored(m)
}

// wasFor reports whether a Maintenance was the repair of a fault that a rule matches now.
func wasFor(m *fettlev1alpha1.Maintenance, n *Node, rule *fettlev1alpha1.RepairRule) bool {
	t := m.Status.Trigger
	if t == nil || m.Spec.Repair == nil {
		return false
	}
	if t.Rule == rule.Name && n.Match(m.Spec.Repair.When) != nil {
		return true
	}
	now := n.Match(rule.When).Trigger
	return now.Check == t.Check && now.Condition == t.Condition && now.Reason == t.Reason
}

// wasInterrupted reports whether a repair has ended with its fault in a way that gives no reason to try its steps again.
func wasInterrupted(m *fettlev1alpha1.Maintenance) bool {
	return slices.Contains([]string{string(planner.PolicyChanged), string(planner.Storm), maintenance.FaultPersists, maintenance.DrainTimedOut}, m.Status.Reason)
}

// stepAfterReboots returns the index in steps that follows the reboots and power cycles which a repair has used up.
func stepAfterReboots(steps []fettlev1alpha1.MaintenanceStep, m *fettlev1alpha1.Maintenance) (next int) {
	var used []fettlev1alpha1.MaintenanceStep
	for i, step := range m.Spec.Steps {
		if maintenance.Reboots(step.Action()) && hasUsedUp(m, i) {
			used = append(used, step)
		}
	}
	for i, step := range steps {
		if at := slices.IndexFunc(used, func(u fettlev1alpha1.MaintenanceStep) bool { return sameAction(u, step) }); at >= 0 {
			used = slices.Delete(used, at, at+1)
			next = i + 1
		}
	}
	return next
}

// hasUsedUp reports whether a repair has run a step, or has acted after an earlier repair had run it.
func hasUsedUp(m *fettlev1alpha1.Maintenance, step int) bool {
	if step < int(m.Spec.Repair.FirstStep) {
		return maintenance.Acted(m)
	}
	return slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool { return int(a.Step) == step && a.ActionTime != nil })
}

// probationStart returns when a node came back from a repair that has worked. A provider can delete the Node, and return the
// same machine weeks later.
func probationStart(m *fettlev1alpha1.Maintenance, n *Node) *metav1.Time {
	if maintenance.ReplacedByProvider(m) {
		return &n.Node.CreationTimestamp
	}
	return m.Status.EndTime
}
