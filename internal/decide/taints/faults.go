package taints

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// These limit what a node's reports can add to TaintedForAnnotation.
const maxFaults, maxFaultName = 16, 128

// Health is what limitPerFault needs to know about a node besides its conditions.
type Health struct {
	// GPUPool is true if the node has or had GPUs.
	GPUPool bool
	// TakenOut is as for spread.Counts.
	TakenOut time.Time
	// Checks has the failing checks of the agent's last report, and its open faults without a status.
	Checks []fettlev1alpha1.HostCheck
	// Host is nil unless it belongs to the node.
	Host *fettlev1alpha1.Host
	// Repairs has the repairs and quarantines that cordon the node. Only their status is set.
	Repairs []*fettlev1alpha1.Maintenance
}

// Fault is a cause for which a node fails a rule. Later releases must be able to read it.
type Fault struct {
	// Check is empty if no check explains the failure, or the Host does not show it yet.
	Check  string `json:"check,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Requirement is set if the Node gives no reason. It is a condition as TYPE=STATUS, or the name of a required object.
	Requirement string `json:"requirement,omitempty"`
}

// agentSilent is the fault of a node whose agent does not report, for example because the node is switched off.
var agentSilent = Fault{Reason: fettlev1alpha1.ReasonAgentSilent}

// uncounted stands for the faults that do not count towards a storm. It has no limit, and the faults need slots when the node returns.
var uncounted = Fault{Requirement: "taken out"}

func newFault(check, reason string) Fault {
	return Fault{Check: text.Truncate(check, maxFaultName), Reason: text.Truncate(reason, maxFaultName)}
}

// matches compares what is known about both faults. A Node and its Host change separately, so one fault appears both with and
// without its check.
func (f Fault) matches(other Fault) bool {
	switch {
	case f.Check != "" && other.Check != "":
		return f.Check == other.Check && f.Reason == other.Reason
	case f.Reason != "" && other.Reason != "":
		return f.Reason == other.Reason
	}
	return f.Requirement == other.Requirement
}

// refine returns the more exact of two matching faults.
func (f Fault) refine(other Fault) Fault {
	if f.Check == "" {
		return other
	}
	return f
}

// datedFault is a fault of one node.
type datedFault struct {
	Fault
	// Began is spread.Start.Present.
	Began time.Time `json:"since,omitzero"`
	// since is when its present report began, or zero.
	since time.Time
}

func (f datedFault) isSame(other datedFault) bool { return f.matches(other.Fault) }

// began returns Began for a reported fault. A reboot makes its report look newer.
func (f datedFault) began(health Health, recorded taintedFor) time.Time {
	awaitsHost := f.Check == "" && f.Reason != "" && f.Fault != agentSilent // only the Host shows whether the fault is a repeat
	if awaitsHost {
		f.since = time.Time{}
	}
	began := spread.StartOf(health.Host, f.Check, f.Reason, f.since).Present
	for _, earlier := range recorded.all() {
		if earlier.isSame(f) {
			began = spread.Earliest(began, earlier.Began)
		}
	}
	return began.UTC().Truncate(time.Second)
}

// faults returns why a node fails the rule. A node keeps the faults for which it is tainted until a report shows others.
func (r *Rule) faults(node *corev1.Node, observed Observed, recorded taintedFor) (faults []datedFault) {
	add := func(f datedFault) {
		if !spread.Counts(f.since, observed.Health.TakenOut) {
			f = datedFault{Fault: uncounted, since: f.since}
		}
		if len(faults) < maxFaults && !slices.ContainsFunc(faults, f.isSame) {
			faults = append(faults, f)
		}
	}
	for _, f := range r.reportedFaults(node, observed) {
		if f.Fault != agentSilent || len(recorded) == 0 {
			f.Began = f.began(observed.Health, recorded)
			add(f)
			continue
		}
		for _, earlier := range recorded.all() {
			earlier.since = f.since
			add(earlier)
		}
	}
	isDelayed := len(faults) == 0 // by for.removing
	// A condition shows only one of the agent's faults.
	awaitsHost := len(observed.Health.Checks) == 0 && slices.ContainsFunc(faults, func(f datedFault) bool { return f.Reason != "" })
	if isDelayed || awaitsHost {
		for _, earlier := range recorded[r.Name] {
			add(earlier)
		}
	}
	return faults
}

func (r *Rule) reportedFaults(node *corev1.Node, observed Observed) (faults []datedFault) {
	if !r.conditionsMet(node, observed) {
		for _, required := range r.Requirements {
			status := r.readCondition(node, required, observed.History, observed.Now).effective
			if status != required.RequiredStatus && !r.effectivelyMet(node, required, observed) {
				faults = append(faults, conditionFaults(node, required, status, observed.Health.Checks)...)
			}
		}
	}
	for _, required := range r.Objects {
		if ready, _ := r.objectVerdict(node, required, observed); ready != corev1.ConditionTrue && ready != "" {
			faults = append(faults, datedFault{Requirement: required.Name})
		}
	}
	return faults
}

// conditionFaults returns the checks that give a condition its status, or else what the condition itself shows.
func conditionFaults(node *corev1.Node, required readinessv1alpha1.ConditionRequirement, status corev1.ConditionStatus, checks []fettlev1alpha1.HostCheck) (faults []datedFault) {
	if !isValidStatus(status) {
		status = corev1.ConditionUnknown
	}
	shown := Fault{Requirement: required.Type + "=" + string(status)}
	condition := findWorst(node, required)
	if condition == nil || condition.Status != status {
		return []datedFault{{Fault: shown}}
	}
	// Other reporters may vary their reasons freely, and the controller does not cache those.
	ofAgent := strings.HasPrefix(required.Type, fettlev1alpha1.ConditionPrefix) || condition.Reason == agentSilent.Reason
	if ofAgent && status != corev1.ConditionTrue && condition.Reason != "" {
		shown = newFault("", condition.Reason)
	}
	for _, c := range checks {
		if c.Reason == shown.Reason || slices.Contains(builtin.FalseConditions(c), required.Type) {
			f := newFault(c.Check, c.Reason)
			f.Requirement = shown.Requirement
			faults = append(faults, datedFault{Fault: f, since: c.Since.Time})
		}
	}
	ofCondition := datedFault{Fault: shown, since: condition.LastTransitionTime.Time}
	if slices.ContainsFunc(faults, ofCondition.isSame) { // the time of the condition can be that of an earlier fault
		return faults
	}
	return append(faults, ofCondition)
}

// faultOf returns the fault for which a repair was created.
func faultOf(trigger *fettlev1alpha1.Trigger) Fault {
	if trigger.Check == "" {
		return Fault{Requirement: trigger.Condition + "=" + trigger.Reason}
	}
	return newFault(trigger.Check, trigger.Reason)
}

func compareFaults(a, b datedFault) int {
	return cmp.Or(cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Check, b.Check), cmp.Compare(a.Requirement, b.Requirement))
}
