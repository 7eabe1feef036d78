package fleet

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// SetCheck makes a check of node i fail until ClearCheck or Work.Cures clears it. It appears in the Host status, and
// fettle.dev/Healthy is False while any such check is fatal. Status defaults to fatal, and Since to the time of the change. A
// silent agent publishes the change when it is revived.
func (f *Fleet) SetCheck(ctx context.Context, i int, check fettlev1alpha1.HostCheck) error {
	if check.Status == "" {
		check.Status = string(health.Fatal)
	}
	return f.agents[i].changeChecks(ctx, func(checks []fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck { return withCheck(checks, check) })
}

// withCheck adds a check to a sorted list, or replaces it there.
func withCheck(checks []fettlev1alpha1.HostCheck, check fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck {
	at, found := slices.BinarySearchFunc(checks, check.Check, func(c fettlev1alpha1.HostCheck, name string) int { return strings.Compare(c.Check, name) })
	switch {
	case !check.Since.IsZero():
	case found && checks[at].Status == check.Status && checks[at].Reason == check.Reason:
		check.Since = checks[at].Since
	default:
		check.Since = seconds(time.Now())
	}
	if found {
		return slices.Replace(checks, at, at+1, check)
	}
	return slices.Insert(checks, at, check)
}

// ClearCheck makes a check of node i pass again. As in the real agent, a fault that outlives a reboot stays open.
func (f *Fleet) ClearCheck(ctx context.Context, i int, name string) error {
	return f.agents[i].clearChecks(ctx, name)
}

// SetShortages replaces the kinds of devices of which node i once had more.
func (f *Fleet) SetShortages(ctx context.Context, i int, shortages ...fettlev1alpha1.DeviceShortage) error {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shortages = shortages
	a.work.wakeUp()
	if a.writesSuspended() {
		a.unpublished = true
		return nil
	}
	return a.publish(ctx)
}

func (a *agent) clearChecks(ctx context.Context, names ...string) error {
	return a.changeChecks(ctx, func(checks []fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck {
		return slices.DeleteFunc(checks, func(c fettlev1alpha1.HostCheck) bool { return slices.Contains(names, c.Check) })
	})
}

// changeChecks changes what the checks find.
func (a *agent) changeChecks(ctx context.Context, change func([]fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck) error {
	return a.change(ctx, func() {
		a.found = change(slices.Clone(a.found))
		for _, c := range a.found {
			a.engineChecks[c.Check] = engineCheck(c)
		}
		a.runChecksAfterGrace(ctx)
	})
}

// change changes the state of the host, and writes only the objects that this affects.
func (a *agent) change(ctx context.Context, change func()) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.changeLocked(ctx, change)
}

func (a *agent) changeLocked(ctx context.Context, change func()) error {
	checks, conditions, faults := a.checks, a.currentConditions(), a.faults.List()
	change()
	a.checks = a.recordFaults()
	if equality.Semantic.DeepEqual(checks, a.checks) && reflect.DeepEqual(faults, a.faults.List()) && !a.unpublished {
		return nil
	}
	for i, c := range a.currentConditions() {
		if c.Status != conditions[i].Status {
			a.flipped[c.Type] = seconds(time.Now())
		}
	}
	a.work.wakeUp()
	switch {
	case a.writesSuspended():
		a.unpublished = true
	case a.unpublished || !slices.Equal(conditions, a.currentConditions()):
		return a.publish(ctx)
	case a.host != nil:
		return a.notePublished(a.applyHost(ctx))
	}
	return nil
}

func isFatal(c fettlev1alpha1.HostCheck) bool { return c.Status == string(health.Fatal) }

// causeOf returns the first of the checks that makes a condition False, or nil.
func (a *agent) causeOf(condition string) *fettlev1alpha1.HostCheck {
	for i, c := range a.checks {
		if a.falsifies(c, condition) {
			return &a.checks[i]
		}
	}
	return nil
}

// currentConditions returns the conditions that the test has set, with the effect of failing checks. a.mu must be held.
func (a *agent) currentConditions() []timedCondition {
	all := slices.Clone(a.conditions)
	for i, c := range all {
		if c.Status == corev1.ConditionFalse {
			continue
		}
		if flipped := a.flipped[c.Type]; c.since.Before(&flipped) {
			all[i].since = flipped
		}
		if cause := a.causeOf(c.Type); cause != nil {
			all[i].Condition = Condition{Type: c.Type, Status: corev1.ConditionFalse, Reason: cause.Reason, Message: cause.Message}
		} else if a.awaitsFirstGPUTest(c.Type) {
			all[i].Condition = Condition{Type: c.Type, Status: corev1.ConditionUnknown, Reason: gpu.GPUTestNotReady}
		}
	}
	return all
}

// health returns the health in the Host status. It has the checks from SetCheck, and one check for each condition that the test has
// set to other than True. a.mu must be held.
func (a *agent) health() *fettlev1alpha1.HostHealth {
	h := &fettlev1alpha1.HostHealth{Status: "Healthy", Since: seconds(a.started), Checks: slices.Clone(a.checks), Shortages: a.shortages}
	worst := 0
	for _, c := range a.checks {
		rank, status, count := 1, "Degraded", &h.Counts.Degraded
		switch health.Verdict(c.Status) {
		case health.Fatal:
			rank, status, count = 3, "Unhealthy", &h.Counts.Fatal
		case health.Unknown:
			rank, status, count = 2, "Unknown", &h.Counts.Unknown
		default:
		}
		if *count++; rank > worst {
			worst, h.Status, h.Reason, h.Since = rank, status, c.Reason, c.Since
		}
	}
	for _, c := range a.conditions {
		if c.Status == corev1.ConditionTrue {
			h.Counts.OK++
			continue
		}
		check := fettlev1alpha1.HostCheck{Check: "simulated", Status: string(health.Fatal), Reason: c.Reason, Message: c.Message, Since: c.since}
		if c.Status == corev1.ConditionUnknown {
			check.Status = string(health.Unknown)
			h.Counts.Unknown++
		} else {
			h.Counts.Fatal++
		}
		h.Checks = append(h.Checks, check)
		h.Status, h.Reason, h.Since = "Unhealthy", c.Reason, c.since
	}
	return h
}

// evidence returns the conditions and checks that do not pass.
func (a *agent) evidence() (unverified []fettlev1alpha1.UnverifiedCondition, failing []fettlev1alpha1.FailingCheck) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.currentConditions() {
		if c.Status != corev1.ConditionTrue {
			unverified = append(unverified, fettlev1alpha1.UnverifiedCondition{Type: c.Type, Status: string(c.Status)})
		}
	}
	for _, c := range a.health().Checks {
		failing = append(failing, fettlev1alpha1.FailingCheck{Check: c.Check, Status: c.Status, Reason: c.Reason, Condition: c.Condition})
	}
	return unverified, failing
}

// pendingConditions returns all conditions as waiting for new results.
func (a *agent) pendingConditions() (pending []fettlev1alpha1.UnverifiedCondition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.conditions {
		pending = append(pending, fettlev1alpha1.UnverifiedCondition{Type: c.Type, Status: fettlev1alpha1.VerificationPending})
	}
	return pending
}

func (a *agent) currentShortages() []fettlev1alpha1.DeviceShortage {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.shortages
}
