package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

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

// Verb returns the word for a requested step, which is also the name of its command if it has one.
func Verb(action fettlev1alpha1.StepAction) string {
	if action == fettlev1alpha1.StepTestGPUs {
		return "test"
	}
	return string(action)
}

// DescribeSteps returns a phrase such as "restartUnits; if that fails, reboot".
func DescribeSteps(actions []fettlev1alpha1.StepAction) string {
	words := make([]string, len(actions))
	for i, action := range actions {
		words[i] = string(action)
	}
	return strings.Join(words, "; if that fails, ")
}

// AttemptStarted reports whether an attempt has got past its drain to its action. A verification and a quarantine request none.
func AttemptStarted(a *fettlev1alpha1.Attempt) bool {
	return a.ActionTime != nil || a.Action == fettlev1alpha1.StepVerify || a.Action == fettlev1alpha1.StepQuarantine
}

// AttemptState returns the result of an attempt, or how far it has come.
func AttemptState(a *fettlev1alpha1.Attempt) string {
	switch {
	case a.Result == fettlev1alpha1.AttemptNotTested:
		return a.Result
	case a.Result == "" && a.VerifyTime != nil && testsGPUs(a): // it may have tested nothing
		return "ended, verifying"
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

// StepStarted returns when the current step began, including its drain.
func (m *Maintenance) StepStarted() time.Time {
	if len(m.Attempts) == 0 {
		return m.Started
	}
	return m.Attempts[len(m.Attempts)-1].StartTime.Time
}

// IsPlanned reports whether a Maintenance is still to come: it waits for its node, or drains it and has a date for its jobs.
func IsPlanned(m *fettlev1alpha1.Maintenance) bool {
	hasBegun := slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool { return AttemptStarted(&a) })
	if hasBegun || m.Finished() || maintenance.IsCancelled(m) {
		return false
	}
	return !m.Active() || m.Spec.EvictAfter != nil
}
