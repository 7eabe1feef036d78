package repair

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// maxListedNodes is the limit of RepairRuleStatus.WouldRepairNodes in the CRD.
const maxListedNodes = 10

// Fleet is the state that policies are evaluated against.
type Fleet struct {
	Now   time.Time
	Nodes []Node
	// History has all Maintenances by node name, from oldest to newest. It includes those of deleted nodes.
	History map[string][]*fettlev1alpha1.Maintenance
	// Occupying names the Maintenances that have a slot although their status does not show it: they were just admitted, or their
	// node is not uncordoned yet.
	Occupying map[string]bool
	// Unready has the objects of the health gate that are not ready.
	Unready planner.Unready
	// Restoring is true if History may be incomplete, because a Maintenance was restored within RestoreTime.
	Restoring bool
	// HarmMissing is true if a Maintenance that had harmed its node was deleted within RestoreTime. A tool may be replacing it.
	HarmMissing bool
	// Unusable has the problems of the templates of external steps.
	Unusable map[fettlev1alpha1.ObjectReference]string
	// CannotDelete is why the controller cannot delete Nodes, or empty.
	CannotDelete string
	// Protected is the FleetPolicy's selector of protected pods, or nil.
	Protected *eviction.JobSelector
}

// Node is a node of the cluster.
type Node struct {
	maintenance.Health
	// InRollout is true while a rollout works on the node, so that faults are expected.
	InRollout bool
	// Stalled is true if no rollout can proceed on the node.
	Stalled bool
}

// Result is the evaluation of a policy.
type Result struct {
	Status fettlev1alpha1.RepairPolicyStatus
	// Repairs are the Maintenances that the policy calls for. In dry run they must not be created.
	Repairs []*fettlev1alpha1.Maintenance
	// Active limits all repairs of the policy, and Hourly those that are urgent or replace nodes. Out limits those of any policy
	// that take one of its nodes out of service.
	Active, Hourly, Out planner.Quota
	// Annotations must be written to existing repairs.
	Annotations []Annotation
	// Due is when the result changes without any event, or zero.
	Due time.Time
	// Deferred has, by node name, the earliest time for a repair that the node's last one rules out for now.
	Deferred map[string]time.Time
	// Record is the HaltRecordAnnotation that the policy must have, or empty.
	Record string

	policy  *fettlev1alpha1.RepairPolicy
	selects func(*corev1.Node) bool
	// stop is why no repair of the policy may begin a step.
	stop planner.Wait
	// beyondHourly has the active repairs that must not replace their node yet.
	beyondHourly []*fettlev1alpha1.Maintenance
	// halts describes the halt of each rule, if any.
	halts []string
	// incidents has the shared causes by their members.
	incidents map[ruleOnNode]*incident
}

// stopFor returns why a repair of the policy must not begin a step on a node with this history, or the zero Wait.
func (r *Result) stopFor(m *fettlev1alpha1.Maintenance, node *corev1.Node, history []*fettlev1alpha1.Maintenance) planner.Wait {
	rule := ruleIndex(r.policy, m.Spec.Repair.Rule)
	changed := func(how string) planner.Wait {
		return planner.Wait{Reason: planner.PolicyChanged, Detail: r.policy.Name + " " + how}
	}
	passesHalts := maintenance.SeenDuringWork(m) && !r.policy.Spec.Paused // the node is out of service already, and Out still applies
	switch {
	case isDryRun(r.policy):
		return changed("is in dry run")
	case rule < 0:
		return changed("no longer has the rule")
	case EndsWithEdit(r.policy, m):
		return changed("has other settings for the rule now")
	case r.stop != planner.Wait{} && (r.stop.Reason != planner.PolicyHalted || !passesHalts):
		return r.stop
	case !r.selects(node):
		return changed("no longer selects the node")
	case r.Status.Rules[rule].Storm:
		return planner.Wait{Reason: planner.Storm, Detail: r.policy.Name + "/" + m.Spec.Repair.Rule}
	case slices.Contains(r.beyondHourly, m):
		return r.Hourly.Wait
	case maintenance.Acted(m), passesHalts:
		return planner.Wait{}
	}
	if in := r.incidentOf(m); in != nil && in.quota.Free <= 0 {
		return in.quota.Wait
	}
	return r.haltOn(rule, history)
}

// needsApproval reports whether a repair of the policy waits for a person.
func (r *Result) needsApproval(m *fettlev1alpha1.Maintenance) bool {
	return r.policy.Spec.Mode == fettlev1alpha1.RepairApprove && !m.Spec.Approved
}

func isDryRun(p *fettlev1alpha1.RepairPolicy) bool {
	return p.Spec.Mode != fettlev1alpha1.RepairAutomatic && p.Spec.Mode != fettlev1alpha1.RepairApprove
}

func ruleIndex(p *fettlev1alpha1.RepairPolicy, name string) int {
	return slices.IndexFunc(p.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool { return r.Name == name })
}

// Evaluate evaluates a policy. It reads the halt, the time of the last resume and the cooldowns from its status and its records.
func Evaluate(policy *fettlev1alpha1.RepairPolicy, f Fleet) *Result {
	e := &evaluation{Fleet: f, Result: &Result{Deferred: map[string]time.Time{}, incidents: map[ruleOnNode]*incident{}, policy: policy, selects: Selector(&policy.Spec)}}
	e.Status = fettlev1alpha1.RepairPolicyStatus{ObservedGeneration: policy.Generation}
	for i := range policy.Spec.Rules {
		e.Status.Rules = append(e.Status.Rules, fettlev1alpha1.RepairRuleStatus{Name: policy.Spec.Rules[i].Name})
	}
	faulty, byRule := e.match()
	e.limits = LimitsOf(&policy.Spec, int(e.Status.Nodes))
	e.detectStorms()
	e.countRepairs()
	e.limitLateReplacements()
	e.readRecords()
	e.haltRules()
	e.detectSharedCauses(byRule)
	e.setConditions()
	e.planRecords()
	for _, n := range faulty {
		if !e.awaitsRestore(n.Node) {
			e.request(n)
		}
	}
	return e.Result
}

// evaluation is one call to Evaluate.
type evaluation struct {
	Fleet
	*Result
	limits Limits
	// invalid is true if the spec has errors.
	invalid bool
	// owned has the repairs of the policy, and ended the finished ones that had started.
	owned, ended []*fettlev1alpha1.Maintenance
	// selectedHistories has the Maintenances of each selected node that has any.
	selectedHistories [][]*fettlev1alpha1.Maintenance
	// sharedCauses describes the incidents.
	sharedCauses []string
	// earlier is the state of the halt before this evaluation.
	earlier haltRecord
}

// faultyNode is a node with the fault that each rule matches, or nil.
type faultyNode struct {
	*Node
	faults []*maintenance.Fault
	// erasable is true if the faults are those of matchDuringWork, and that work may erase them.
	erasable bool
}

func (e *evaluation) owns(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Spec.Repair.Policy == e.policy.Name
}

func (e *evaluation) dueAt(t time.Time) {
	if t.After(e.Now) && (e.Due.IsZero() || t.Before(e.Due)) {
		e.Due = t
	}
}

// hasNode reports whether a Maintenance works on its node or keeps it in quarantine.
func (f Fleet) hasNode(m *fettlev1alpha1.Maintenance) bool {
	return m.Active() || m.Quarantines() || f.Occupying[m.Name]
}

// match counts the selected nodes and those that each rule matches. It returns the nodes that need a repair, sorted by name, and
// the faults of each rule by node name.
func (e *evaluation) match() (faulty []faultyNode, byRule []map[string]*maintenance.Fault) {
	byRule = make([]map[string]*maintenance.Fault, len(e.policy.Spec.Rules))
	for r := range byRule {
		byRule[r] = map[string]*maintenance.Fault{}
	}
	for i := range e.Nodes {
		n := &e.Nodes[i]
		if !e.selects(n.Node) || n.Node.DeletionTimestamp != nil {
			continue
		}
		e.Status.Nodes++
		if history := e.History[n.Node.Name]; history != nil {
			e.selectedHistories = append(e.selectedHistories, history)
			e.markFaultsDuringWork(n)
		}
		if open := e.matchNode(n, byRule); open.faults != nil {
			faulty = append(faulty, open)
		}
	}
	slices.SortFunc(faulty, func(a, b faultyNode) int { return cmp.Compare(a.Node.Node.Name, b.Node.Node.Name) })
	return faulty, byRule
}

// matchNode counts the faults of a node and adds them to byRule. The result has no faults if all of them are in repair.
func (e *evaluation) matchNode(n *Node, byRule []map[string]*maintenance.Fault) faultyNode {
	rules := e.policy.Spec.Rules
	var faults, duringWork []*maintenance.Fault
	free := false
	for r := range rules {
		busy := e.busyWith(n, &rules[r])
		inRepair := busy != nil && e.owns(busy) && !busy.Quarantines() && busy.Spec.Repair.Rule == rules[r].Name
		inOtherWork := n.InRollout || busy != nil && !inRepair
		var fault *maintenance.Fault
		into := &faults
		if inOtherWork {
			fault = e.matchDuringWork(n, r)
			into = &duringWork
		} else {
			fault = e.matchBesideService(n, &rules[r])
		}
		if fault == nil {
			continue
		}
		if *into == nil {
			*into = make([]*maintenance.Fault, len(rules))
		}
		(*into)[r] = fault
		byRule[r][n.Node.Name] = fault
		e.Status.Rules[r].Matching++
		free = free || busy == nil
	}
	if faults != nil || duringWork != nil {
		e.Status.Matching++
	}
	switch {
	case duringWork != nil:
		return faultyNode{n, duringWork, e.mayEraseFault(n)}
	case free:
		return faultyNode{n, faults, false}
	}
	return faultyNode{}
}

// matchBesideService returns the fault of a rule, apart from one whose jobs the repair of another rule lets finish.
func (e *evaluation) matchBesideService(n *Node, rule *fettlev1alpha1.RepairRule) *maintenance.Fault {
	health := n.Health
	for _, m := range e.History[n.Node.Name] {
		if !rule.FinishJobs && maintenance.FinishesJobs(m) && e.hasNode(m) {
			health = health.Without(m.Spec.Repair.When)
		}
	}
	return health.Match(rule.When)
}

// busyWith returns the Maintenance that keeps a rule off a node, or nil.
func (e *evaluation) busyWith(n *Node, rule *fettlev1alpha1.RepairRule) *fettlev1alpha1.Maintenance {
	for _, m := range e.History[n.Node.Name] {
		if e.hasNode(m) && !yieldsTo(m, rule) {
			return m
		}
	}
	return nil
}

// yieldsTo reports whether a Maintenance lets a rule repair its node. Jobs cannot finish on a node that has broken.
func yieldsTo(m *fettlev1alpha1.Maintenance, rule *fettlev1alpha1.RepairRule) bool {
	waitsForPods := m.Status.Phase == fettlev1alpha1.MaintenanceDraining && !maintenance.Acted(m)
	switch {
	case isPlanned(rule):
		return false
	case maintenance.AwaitsRepair(m):
		return true
	case maintenance.FinishesJobs(m) && !rule.FinishJobs:
		return waitsForPods || maintenance.HasPods(m)
	}
	return waitsForPods && !maintenance.IsUrgent(m)
}

// detectStorms pauses the rules that match too many nodes, until their cooldown has passed.
func (e *evaluation) detectStorms() {
	for i := range e.Status.Rules {
		is := &e.Status.Rules[i]
		at := slices.IndexFunc(e.policy.Status.Rules, func(r fettlev1alpha1.RepairRuleStatus) bool { return r.Name == is.Name })
		switch {
		case isPlanned(&e.policy.Spec.Rules[i]):
		case int(is.Matching) >= e.limits.Storm:
			is.Storm = true
		case at >= 0 && e.policy.Status.Rules[at].Storm:
			ends := e.Now.Add(e.limits.Cooldown).Truncate(time.Second)
			if known := e.policy.Status.Rules[at].StormEnds; known != nil && known.Time.Before(ends) {
				ends = known.Time
			}
			if ends.After(e.Now) {
				is.Storm, is.StormEnds = true, new(metav1.NewTime(ends))
				e.dueAt(ends)
			}
		}
	}
}

// countRepairs counts the Maintenances of the policy and computes its quotas.
func (e *evaluation) countRepairs() {
	recent := 0
	for _, history := range e.History {
		for _, m := range history {
			if !e.owns(m) {
				continue
			}
			e.owned = append(e.owned, m)
			if !e.repeatsQuarantine(m, e.owns) {
				e.count(m, &e.Status.RepairCounts)
			}
			sameRule := func(other *fettlev1alpha1.Maintenance) bool { return SameCause(m, other) }
			if rule := ruleIndex(e.policy, m.Spec.Repair.Rule); rule >= 0 && !e.repeatsQuarantine(m, sameRule) {
				e.count(m, &e.Status.Rules[rule].RepairCounts)
			}
			start := m.Status.StartTime
			if m.Finished() && start != nil {
				e.ended = append(e.ended, m)
			}
			if deleted := maintenance.DeletionTime(m); !deleted.IsZero() { // the drain may have taken hours
				start = &metav1.Time{Time: deleted}
			}
			switch {
			case !countsPerHour(m):
			case start == nil && e.Occupying[m.Name]:
				recent++
			case start != nil && e.Now.Sub(start.Time) < time.Hour:
				recent++
				e.dueAt(start.Add(time.Hour))
			}
		}
	}
	e.Active = planner.Quota{Free: e.limits.MaxActive - int(e.Status.Active), Wait: limitWait(planner.MaxActive, e.policy.Name, "maxActive", e.limits.MaxActive), Concurrent: true}
	e.Hourly = planner.Quota{Free: e.limits.MaxPerHour - recent, Wait: limitWait(planner.MaxPerHour, e.policy.Name, "maxPerHour", e.limits.MaxPerHour)}
}

func (e *evaluation) count(m *fettlev1alpha1.Maintenance, counts *fettlev1alpha1.RepairCounts) {
	switch {
	case maintenance.AwaitsNewNode(m): // it must not use up maxActive
		counts.Waiting++
	case m.Quarantines():
		counts.Quarantined++
	case m.Active() || e.Occupying[m.Name]:
		counts.Active++
	case !m.Finished():
		counts.Waiting++
	}
}

// request adds the Maintenance for the first rule that applies to a node. If that rule can wait for weeks, a sooner rule for another
// fault takes its place.
func (e *evaluation) request(n faultyNode) {
	rule, m := e.firstRule(n)
	for rule >= 0 {
		others := e.soonerFaults(n, rule)
		sooner, instead := e.firstRule(others)
		if sooner < 0 {
			break
		}
		n = others
		rule = sooner
		m = instead
	}
	mustRecord := n.erasable && !e.invalid
	if m == nil || e.stop != (planner.Wait{}) && !mustRecord {
		return
	}
	if status := &e.Status.Rules[rule]; isDryRun(e.policy) {
		e.Status.WouldRepair++
		status.WouldRepair++
		if len(status.WouldRepairNodes) < maxListedNodes {
			status.WouldRepairNodes = append(status.WouldRepairNodes, m.Spec.NodeName)
		}
	}
	if n.erasable {
		m.Annotations[fettlev1alpha1.DuringWorkAnnotation] = "true"
	}
	if in := e.incidents[ruleOnNode{rule, m.Spec.NodeName}]; in != nil && !in.suspected {
		m.Annotations[fettlev1alpha1.SharedCauseAnnotation] = record.Encode(onsetOf(&n.faults[rule].Trigger))
	}
	e.Repairs = append(e.Repairs, m)
}

// firstRule returns the index of the first rule that applies to a node, or -1. The Maintenance is nil if the rule already has one.
// A rule that is halted or in a storm does not hide a later one. A halted one still records a fault that work is about to erase.
func (e *evaluation) firstRule(n faultyNode) (int, *fettlev1alpha1.Maintenance) {
	for i, fault := range n.faults {
		halted := e.haltOn(i, e.History[n.Node.Node.Name]) != planner.Wait{}
		if fault == nil || e.Status.Rules[i].Storm || halted && !n.erasable {
			continue
		}
		if fault.Due.After(e.Now) {
			e.dueAt(fault.Due)
			continue
		}
		if m, open := e.newRepair(n.Node, &e.policy.Spec.Rules[i], fault); open || m != nil {
			return i, m
		}
	}
	return -1, nil
}

// startsSooner reports whether a rule skips a wait that another has: for a window, or for jobs.
func startsSooner(rule, than *fettlev1alpha1.RepairRule) bool {
	if isPlanned(rule) != isPlanned(than) {
		return isPlanned(than)
	}
	waits := func(r *fettlev1alpha1.RepairRule) bool { return r.WhenIdle || r.FinishJobs }
	return waits(than) && !waits(rule)
}

// soonerFaults returns what the rules that start sooner than one rule match on a node, apart from that rule's fault.
func (e *evaluation) soonerFaults(n faultyNode, than int) faultyNode {
	planned := &n.faults[than].Trigger
	health := n.Health
	health.Checks = slices.DeleteFunc(slices.Clone(n.Checks), func(c fettlev1alpha1.HostCheck) bool { return c.Check == planned.Check })
	isSameCondition := func(m fettlev1alpha1.FaultMatch) bool { return m.Condition != "" && m.Condition == planned.Condition }
	others := faultyNode{n.Node, make([]*maintenance.Fault, len(n.faults)), n.erasable}
	for i, fault := range n.faults {
		if rule := &e.policy.Spec.Rules[i]; fault != nil && startsSooner(rule, &e.policy.Spec.Rules[than]) {
			others.faults[i] = health.Match(slices.DeleteFunc(slices.Clone(rule.When), isSameCondition))
		}
	}
	return others
}
