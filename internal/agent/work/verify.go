package work

import (
	"maps"
	"slices"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/health"
)

// Limits of WorkProgress.Unverified and Failing in the CRD.
const (
	maxUnverified = 64
	maxFailing    = 64
)

// verifier collects the evidence for the controller's health gate: the results of check runs that started after the work
// ended. It stores nothing, because a new agent runs every check anyway. It is safe for concurrent use.
type verifier struct {
	mu     sync.Mutex
	checks []health.Check
	report health.Report
	// runs has the last run of each check.
	runs map[string]checkRun
	// completed has, for each unverified piece of work, the time from which check runs count.
	completed map[completion]time.Time
}

type checkRun struct {
	started time.Time
	// settled is true if the run agrees with the check's verdict, so that no threshold is being counted.
	settled bool
}

func (r checkRun) counts(since time.Time) bool { return r.settled && !r.started.Before(since) }

// completion identifies one revision of a NodeWright under one admission.
type completion struct{ nodeWright, revision, admission string }

func (v *verifier) setChecks(checks []health.Check) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.checks = checks
}

// setReport and setRun return true if the gate is waiting for the result.
func (v *verifier) setReport(r health.Report) (awaited bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.report = r
	return len(v.completed) > 0
}

func (v *verifier) setRun(check string, run checkRun) (awaited bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.runs == nil {
		v.runs = map[string]checkRun{}
	}
	v.runs[check] = run
	return len(v.completed) > 0
}

// checksOf returns the names of the checks whose kind feeds a condition.
func (v *verifier) checksOf(condition string) (names []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range v.checks {
		if c.DefaultCondition == condition && !c.DryRun {
			names = append(names, c.Name)
		}
	}
	return names
}

// haveRun reports whether each of the checks has a settled result from a run that started since a time.
func (v *verifier) haveRun(checks []string, since time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return !slices.ContainsFunc(checks, func(name string) bool { return !v.runs[name].counts(since) })
}

// faults returns a copy of the faults of the latest report.
func (v *verifier) faults() []fettlev1alpha1.HostFault {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.report.Faults)
}

// annotate sets Unverified, Failing and Shortages for work that is complete and whose admission is open. Work that has just completed needs runs that
// start at or after earliest. annotate returns the checks that have to run then.
func (v *verifier) annotate(work []fettlev1alpha1.WorkProgress, spec plan.CachedSpec, earliest time.Time) (rerun []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	completed, fresh := map[completion]time.Time{}, false
	for i := range work {
		w := &work[i]
		if !spec.AwaitsVerification(*w) {
			continue
		}
		key := completion{w.NodeWright, w.Revision, w.AdmissionID}
		since, known := v.completed[key]
		if !known {
			since, fresh = earliest, true
		}
		completed[key] = since
		w.Unverified = unverified(v.checks, v.report, v.runs, since)
		w.Failing = failing(v.report)
		for _, s := range v.report.Shortages {
			w.Shortages = append(w.Shortages, fettlev1alpha1.DeviceShortage(s))
		}
	}
	v.completed = completed
	if fresh {
		for _, c := range v.checks {
			rerun = append(rerun, c.Name)
		}
	}
	return rerun
}

// failing returns the checks that the Host lists, the worst first.
func failing(report health.Report) []fettlev1alpha1.FailingCheck {
	var all []fettlev1alpha1.FailingCheck
	for _, c := range report.Failing() {
		all = append(all, fettlev1alpha1.FailingCheck{Check: c.Name, Status: string(c.Verdict), Reason: c.Reason, Condition: c.Condition})
	}
	return all[:min(len(all), maxFailing)]
}

// unverified returns the conditions that runs since a time have not shown to be True, sorted by type.
func unverified(checks []health.Check, report health.Report, runs map[string]checkRun, since time.Time) []fettlev1alpha1.UnverifiedCondition {
	statuses := map[string]string{}
	for _, c := range report.Conditions {
		if c.Status != health.StatusTrue {
			statuses[c.Type] = string(c.Status)
		}
	}
	for _, conditionType := range report.Pending {
		statuses[conditionType] = fettlev1alpha1.VerificationPending
	}
	for _, c := range checks {
		if !c.DryRun && !runs[c.Name].counts(since) {
			statuses[c.Condition], statuses[health.AggregateType] = fettlev1alpha1.VerificationPending, fettlev1alpha1.VerificationPending
			for _, narrow := range c.ClosingConditions() {
				statuses[narrow] = fettlev1alpha1.VerificationPending
			}
		}
	}
	var all []fettlev1alpha1.UnverifiedCondition
	for _, conditionType := range slices.Sorted(maps.Keys(statuses)) {
		all = append(all, fettlev1alpha1.UnverifiedCondition{Type: conditionType, Status: statuses[conditionType]})
	}
	return all[:min(len(all), maxUnverified)]
}
