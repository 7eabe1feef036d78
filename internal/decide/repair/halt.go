package repair

import (
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Resume returns the status of a policy without its halt. Failures until now no longer count.
func Resume(status fettlev1alpha1.RepairPolicyStatus, now time.Time) fettlev1alpha1.RepairPolicyStatus {
	resumed := *status.DeepCopy()
	resumed.ResumeTime = new(metav1.NewTime(now.Truncate(time.Second)))
	apimeta.RemoveStatusCondition(&resumed.Conditions, fettlev1alpha1.RepairPolicyHalted)
	return resumed
}

// Resumable reports whether a resume would change anything for a policy.
func Resumable(status *fettlev1alpha1.RepairPolicyStatus) bool {
	endedByResume := []string{fettlev1alpha1.RepairPolicyHalted, fettlev1alpha1.RepairPolicyRuleHalted, fettlev1alpha1.RepairPolicySharedCause}
	return len(status.Storms) > 0 || slices.ContainsFunc(status.Conditions, func(c metav1.Condition) bool { return slices.Contains(endedByResume, c.Type) })
}

// haltRules halts the rules that have harmed nodes. Nothing is stored: such a halt ends when its nodes return.
func (e *evaluation) haltRules() {
	e.halts = make([]string, len(e.policy.Spec.Rules))
	for i := range e.policy.Spec.Rules {
		rule := e.rule(i)
		if harmed := e.harmedBy(rule); len(harmed) > 0 {
			e.Status.Rules[i].Halted = NodesHarmed
			e.halts[i] = fmt.Sprintf("rule %s has %s", rule.Name, harmed) + reasons.Plugin.Run("after you fix the cause", "repairs resume "+e.policy.Name).Clause()
		}
	}
}

// harmedBy returns the halt of a rule. A broken node often does not survive its repair, so an urgent rule halts only after harm
// to several nodes in a row.
func (e *evaluation) harmedBy(rule *fettlev1alpha1.RepairRule) harm.Halt {
	window := harm.Limit
	switch {
	case isPlanned(rule):
		window = harm.Window
	case e.limits.haltsAfterFailures():
		return nil
	}
	own := slices.DeleteFunc(slices.Clone(e.owned), func(m *fettlev1alpha1.Maintenance) bool { return !e.isRepairOf(m, rule) })
	return e.findHalt(own, e.earlier.Resumed.Time, window)
}

func (r *Result) isHalted(rule int) bool { return r.halts[rule] != "" }

// haltOn returns the wait of a halted rule, or the zero Wait.
func (r *Result) haltOn(rule int) planner.Wait {
	if !r.isHalted(rule) {
		return planner.Wait{}
	}
	return planner.Wait{Reason: planner.Halted, Detail: r.halts[rule]}
}
