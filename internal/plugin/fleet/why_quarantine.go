package fleet

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// explainQuarantine adds the fault of a quarantine, and what has happened since.
func (e *nodeExplainer) explainQuarantine(m *Maintenance) {
	if f := m.Fault; f != nil {
		e.link("fault", f.Check, m.FaultName(), "%s%s", cmp.Or(f.Message, maintenance.Describe(f)), inBrackets(f.Subjects))
	}
	if len(m.ChangedParts) > 0 {
		e.link("parts", "", "", "%s", m.PartChanges)
	}
	switch a := m.Recheck; {
	case m.Verifying:
		e.link("release", "", "", "the node returns to service if it passes its verification")
	case a != nil && a.EndTime != nil:
		e.link("release", "", "", "the verification failed %s ago%s", Age(a.EndTime.Time, e.Now), detail(a.Message))
	}
	if m.WaitingFor != "" {
		e.explainMaintenanceWait(m)
	}
	switch {
	case m.Verifying:
		e.offerTicket(rankOptional)
	case m.Result == maintenance.DrainTimedOut:
		e.act("Wait for the pods, or stop their jobs; the repair then continues", e.podsCommand())
		e.offerTicket(rankInspect)
	default:
		e.offerTicket(rankFix)
		e.actRelease()
	}
	e.explainHalt(m.Policy)
}

// explainSafety shows whether a quarantined node is safe to switch off.
func (e *nodeExplainer) explainSafety() {
	safety := e.summary.SafeToSwitchOff
	if safety.Status != "" {
		e.link("switch off", "", "", "%s", safety.Message)
	}
	if safety.Status == metav1.ConditionFalse {
		e.offer(rankOptional, "See the pods that remain", e.podsCommand())
	}
}

func (e *nodeExplainer) offerTicket(r rank) {
	e.offer(r, "Print the ticket for a technician or the cloud provider", e.hints.Plugin("ticket", e.node.Name))
}

func (e *nodeExplainer) actRelease() {
	e.act("After the node is fixed, verify it and end its quarantine", e.hints.Plugin("release", e.node.Name, "--wait"))
}

// inBrackets returns " (a, b)", or "" for no words.
func inBrackets(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return " (" + strings.Join(words, ", ") + ")"
}

// failedSteps returns the actions that a Maintenance has run without success, or has skipped because the fault returned after them.
func failedSteps(m *fettlev1alpha1.Maintenance) (actions []fettlev1alpha1.StepAction) {
	if r := m.Spec.Repair; r != nil {
		for i := range min(int(r.FirstStep), len(m.Spec.Steps)) {
			actions = append(actions, m.Spec.Steps[i].Action())
		}
	}
	for _, a := range m.Status.Attempts {
		ran := a.ActionTime != nil || a.Result == fettlev1alpha1.AttemptNotVerified
		if ran && a.Result != "" {
			actions = append(actions, a.Action)
		}
	}
	return actions
}

// The advice of checks is prose, so these find the sentences that ask for a step. A reboot also resets the devices and restarts
// the services. Advice for the next occurrence is out of date too.
var (
	advisesReboot  = regexp.MustCompile(`\b(reboot|power-cycle|reset|restart|happens again|errors return)\b`)
	advisesRestart = regexp.MustCompile(`\brestart\b`)
	advisesReset   = regexp.MustCompile(`\breset\b`)
)

// repeatsStep reports whether a sentence of advice asks for what a Maintenance does now, or what has just failed to cure
// the node.
func repeatsStep(advice string, history []*fettlev1alpha1.Maintenance) bool {
	repeats := func(action fettlev1alpha1.StepAction) bool {
		switch action {
		case fettlev1alpha1.StepRestartUnits:
			return advisesRestart.MatchString(advice)
		case fettlev1alpha1.StepRunPackage:
			return advisesReset.MatchString(advice)
		}
		return maintenance.Reboots(action) && advisesReboot.MatchString(advice)
	}
	for i, m := range history {
		if attempts := m.Status.Attempts; m.Active() && len(attempts) > 0 && repeats(attempts[len(attempts)-1].Action) {
			return true
		}
		persists := i == len(history)-1 && m.Status.Reason == maintenance.FaultPersists
		if (IsOpen(m) || persists) && slices.ContainsFunc(failedSteps(m), repeats) {
			return true
		}
	}
	return false
}
