package maintenance

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// verifyInput returns the input of the health gate for the current attempt.
func (v *view) verifyInput() planner.VerifyInput {
	in := planner.VerifyInput{
		Now: v.Now, Node: v.Health.Node, Host: v.Health.Host, Admission: v.m.Status.Admission, Gate: v.Gate, Report: v.reported(),
		Unobserved: v.Health.Unobserved, AgentSilent: v.Health.AgentIsSilent(), Unreported: v.Unreported,
	}
	if !isStopping(v.m) && v.fault() == faultGone {
		in.Problem = v.remainingFault(in)
	}
	if v.isServiced() && len(in.Regressions()) == 0 {
		in.Problem = cmp.Or(in.Problem, in.Unfit())
	}
	return in
}

// isWorse reports whether the health gate finds a problem, compared with the node at its admission.
func (v *view) isWorse() bool { return planner.HealthProblems(v.verifyInput()) != "" }

// gateInput returns the input of the whole verification of an attempt.
func (v *view) gateInput(a *fettlev1alpha1.Attempt, soaks bool) planner.VerifyInput {
	in := v.verifyInput()
	in.Gate = v.gate(a, soaks)
	in.ProblemEnded = cmp.Or(v.Recovered, v.Now)
	failure, _ := v.gpuTestFailure(a)
	in.Problem = cmp.Or(failure, v.problem(), in.Problem)
	in.Since = a.VerifyTime.Time
	if planner.HealthProblems(in) == "" { // a new leader starts the soak again, which must not make the node miss the timeout
		in.Since = in.ProblemEnded
	}
	return in
}

// gate returns the health gate of the FleetPolicy with the times of the Maintenance.
func (v *view) gate(a *fettlev1alpha1.Attempt, soaks bool) *fettlev1alpha1.HealthGate {
	gate := *cmp.Or(v.Gate, &fettlev1alpha1.HealthGate{})
	if own := v.m.Spec.Verify; own != nil {
		gate.Soak = cmp.Or(own.Soak, gate.Soak)
		gate.Timeout = cmp.Or(own.Timeout, gate.Timeout)
	}
	if extra := max(v.extraSoak(), v.warningSoak()); extra > 0 {
		gate.Soak = &metav1.Duration{Duration: cmp.Or(gate.Soak, &metav1.Duration{}).Duration + extra}
	}
	if !soaks {
		gate.Soak = nil
	}
	if hasRequested(a, fettlev1alpha1.StepExternal) { // a remediator reports success before the node has booted
		left := timeoutOf(v.m, a) - v.Health.Unobserved.Between(a.ActionTime.Time, a.VerifyTime.Time)
		gate.Timeout = &metav1.Duration{Duration: max(planner.GateTime(&gate), left)}
	}
	if asksProvider(a) { // the node may have to install its driver again
		gate.Timeout = &metav1.Duration{Duration: max(planner.GateTime(&gate), providerGrace)}
	}
	return &gate
}

// problem returns what the verification needs besides the health gate, or "". A Planned repair does not wait for its fault to
// end, because the node is not broken.
func (v *view) problem() string {
	if v.awaitsChecks() {
		return "waiting for the checks to run again"
	}
	if r := nodemeta.ProviderRequestOf(v.Health.Node); r.Open {
		return "the request with the label " + r.Label + " is not withdrawn yet"
	}
	if IsUrgentRepair(v.m) && v.fault() != faultGone {
		return v.describeRemaining()
	}
	return ""
}

// awaitsChecks reports whether the agent has yet to run its checks for the current attempt.
func (v *view) awaitsChecks() bool {
	if p := v.reported(); p != nil && p.Status == nodewrightv1alpha1.StatusComplete {
		return slices.ContainsFunc(p.Unverified, func(c fettlev1alpha1.UnverifiedCondition) bool { return c.Status == fettlev1alpha1.VerificationPending })
	}
	// An agent that rejects work never completes the attempt. One that only cannot run packages does.
	return v.Health.Agent != nil && v.Rejected == nil
}

// remainingFault describes what is still fatal in the conditions of the checks that a repair is for, or returns "".
func (v *view) remainingFault(in planner.VerifyInput) string {
	before := planner.HostBefore(in.Admission)
	if !isRepair(v.m) || before == nil {
		return ""
	}
	for _, c := range before.Failing {
		check := c.HostCheck()
		if !faults.MatchesAny(v.m.Spec.Repair.When, &check) {
			continue
		}
		if fatal := in.FatalIn(c.Condition); fatal != "" {
			return c.Condition + " is not repaired: " + fatal
		}
	}
	return ""
}

// describeRemaining names the present form of a fault that has not ended.
func (v *view) describeRemaining() string {
	trigger := v.m.Status.Trigger
	if f := v.Health.Match(v.m.Spec.Repair.When); f != nil {
		trigger = &f.Trigger
	}
	message := "the fault is still there: " + faults.Describe(trigger)
	if found := hoststatus.Faults(v.Health.Host, fettlev1alpha1.HostFault.AwaitsReboot); len(found) > 0 && ReleasePending(v.m) {
		message += "; a release ends " + found[0].Reason + " only after a reboot"
	}
	return message
}

func describeGateFailure(in planner.VerifyInput) string {
	return cmp.Or(planner.HealthProblems(in), "the node did not stay healthy")
}
