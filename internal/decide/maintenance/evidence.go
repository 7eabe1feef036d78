package maintenance

import (
	"encoding/json"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// MaxEvidence limits the JSON size of status.evidence.
	MaxEvidence = 16 << 10
	// maxProviderID, maxKernelVersion and maxParts are the limits of the CRD.
	maxProviderID, maxKernelVersion, maxParts = 512, 128, 256
)

// RepairOfFault returns the repair of a Maintenance whose node is faulty, or nil. What a Planned rule matches, such as a pending update,
// is not why its node is quarantined, and must not keep it there.
func RepairOfFault(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Repair {
	if IsUrgent(m) || FinishesJobs(m) {
		return m.Spec.Repair
	}
	return nil
}

// savedFaults returns the faults in the evidence, if there is any.
func savedFaults(m *fettlev1alpha1.Maintenance) []fettlev1alpha1.HostCheck {
	if m.Status.Evidence == nil {
		return nil
	}
	return m.Status.Evidence.Faults
}

// savedCheckFaults is like savedFaults, but returns none if the rule has matched a condition instead of a check.
func savedCheckFaults(m *fettlev1alpha1.Maintenance) []fettlev1alpha1.HostCheck {
	if triggerOf(m).Condition != "" {
		return nil
	}
	return savedFaults(m)
}

// SavesEvidence reports whether the next status of a Maintenance needs new evidence. A repair saves it when it first sees its fault,
// and again with its first action or its quarantine, because it may have waited for days. Other work saves it with a quarantine.
func SavesEvidence(m *fettlev1alpha1.Maintenance, status *fettlev1alpha1.MaintenanceStatus, h faults.Health) bool {
	next := &fettlev1alpha1.Maintenance{Status: *status}
	switch {
	case !isOwnNode(status, h.Node):
		return false
	case status.Evidence == nil && next.Quarantines():
		return true
	case RepairOfFault(m) == nil, status.Trigger == nil, Acted(m), m.Finished():
		return false
	case status.Evidence == nil:
		return !next.Finished()
	}
	return (Acted(next) || next.Quarantines()) && h.Match(m.Spec.Repair.When) != nil
}

// Collect returns the evidence of a node whose Node and Host are not trimmed. repair may be nil.
func Collect(h faults.Health, repair *fettlev1alpha1.Repair, now time.Time) *fettlev1alpha1.Evidence {
	e := &fettlev1alpha1.Evidence{
		Time:          metav1.NewTime(now.Truncate(time.Second)),
		FaultySince:   hoststatus.FaultySince(h.Host),
		ProviderID:    text.Truncate(h.Node.Spec.ProviderID, maxProviderID),
		KernelVersion: text.Truncate(h.Node.Status.NodeInfo.KernelVersion, maxKernelVersion),
	}
	var subjects []string
	for _, c := range h.Checks {
		switch {
		case isCause(h, &c, repair):
			e.Faults = append(e.Faults, c)
			subjects = append(subjects, c.Subjects...)
		case c.Status != faults.CheckUnknown:
			e.OtherChecks = append(e.OtherChecks, c)
		}
	}
	parts.Collect(e, h.Hardware(), subjects)
	limitEvidence(e)
	return e
}

// isCause reports whether a check is why the node is out of service. Unless a rule names checks, any that keeps pods off is.
func isCause(h faults.Health, c *fettlev1alpha1.HostCheck, repair *fettlev1alpha1.Repair) bool {
	if repair != nil {
		if f := h.Match(repair.When); f == nil || f.Trigger.Condition == "" {
			return faults.MatchesAny(repair.When, c)
		}
	}
	return builtin.StopsJobs(*c)
}

// limitEvidence keeps the most useful items that fit into MaxEvidence.
func limitEvidence(e *fettlev1alpha1.Evidence) {
	const keys = 128 // for the names of the lists
	all := *e
	e.Faults = nil
	e.FaultyParts = nil
	e.OtherParts = nil
	e.OtherChecks = nil
	free := MaxEvidence - keys - jsonSize(e)
	first := min(len(all.Faults), 1)
	e.Faults = fitting(all.Faults[:first], &free)
	e.FaultyParts = fitting(all.FaultyParts, &free)
	e.Faults = append(e.Faults, fitting(all.Faults[first:], &free)...)
	e.OtherParts = fitting(all.OtherParts, &free)
	e.OtherChecks = fitting(all.OtherChecks, &free)
	e.Truncated = e.Truncated || jsonSize(e) < jsonSize(all)
}

// fitting returns the items that fit into free bytes, and subtracts their size.
func fitting[T any](items []T, free *int) (kept []T) {
	for _, item := range items[:min(len(items), maxParts)] {
		if size := jsonSize(item) + len(","); size <= *free {
			*free -= size
			kept = append(kept, item)
		}
	}
	return kept
}

func jsonSize(value any) int {
	encoded, _ := json.Marshal(value) // API types always encode
	return len(encoded)
}

// FaultOf returns the fault for which a Maintenance has taken its node, as it was before any step, or nil if it knows none.
func FaultOf(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Trigger {
	trigger := m.Status.Trigger
	faults := savedCheckFaults(m)
	if len(faults) == 0 {
		return trigger
	}
	fault := triggerOf(m)
	c := faults[max(slices.IndexFunc(faults, func(c fettlev1alpha1.HostCheck) bool { return c.Check == fault.Check }), 0)]
	fault.Check = c.Check
	fault.Reason = c.Reason
	fault.Message = c.Message
	fault.Subjects = c.Subjects
	fault.Codes = c.Codes
	fault.Since = c.Since
	return &fault
}

// FaultsFound is like FaultOf, but returns every fault that the rule has matched, without its details.
func FaultsFound(m *fettlev1alpha1.Maintenance) (all []faults.Match) {
	trigger := m.Status.Trigger
	for _, c := range savedCheckFaults(m) {
		all = append(all, faults.Match{Trigger: fettlev1alpha1.Trigger{Check: c.Check, Reason: c.Reason, Since: c.Since}})
	}
	if len(all) == 0 && trigger != nil {
		return []faults.Match{{Trigger: *trigger}}
	}
	return all
}

// dropOtherParts removes the largest part of the evidence, which only a quarantine needs.
func (v *view) dropOtherParts() {
	if e := v.m.Status.Evidence; e != nil {
		e.OtherParts = nil
	}
}
