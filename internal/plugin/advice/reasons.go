package advice

import (
	"cmp"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// ForReason returns what to do about a reason, or "" if the table does not have it.
func ForReason(table reasons.Table, reason string) string {
	return reasons.Plain(table.Find(reason).Fix())
}

// Reasons of the agent's check of its own work, like fleet.ReasonWorkFailed. Their commands are for a host without a cluster.
const (
	ReasonHostDrifted = "HostDrifted"
	reasonPlanInvalid = "PlanInvalid"
)

func isAboutPackages(reason string) bool {
	return reason == fleet.ReasonWorkFailed || reason == ReasonHostDrifted || reason == reasonPlanInvalid
}

// AgentCommandFor returns the agent's command for the reason of a check, or no arguments if there is none.
func AgentCommandFor(c *fettlev1alpha1.HostCheck) (when string, args []string) {
	command := builtin.Reason(c.Reason).Command
	if isAboutPackages(c.Reason) || command.Program != reasons.Agent {
		return "", nil
	}
	args = strings.Fields(command.Args)
	if i := slices.Index(args, reasons.CheckArg); i >= 0 {
		args[i] = c.Check
	}
	return command.When, args
}

// Treatment is what Maintenances do about the faults of a node.
type Treatment struct {
	// Failed are the steps that have not cured the node, and pending those that run or will run.
	Failed, pending []fettlev1alpha1.StepAction
	// awaitsJobs is true if a repair starts only when the node's jobs have ended.
	awaitsJobs bool
	// SparesJobs is true if that repair would evict them, but its fault has not broken them.
	SparesJobs bool
}

// TreatmentOf returns what the Maintenances of a node have tried.
func TreatmentOf(history []*fettlev1alpha1.Maintenance) (t Treatment) {
	for i, m := range history {
		persists := i == len(history)-1 && m.Status.Reason == maintenance.FaultPersists
		if fleet.IsOpen(m) || persists {
			t.Failed = append(t.Failed, FailedSteps(m)...)
		}
		if m.Active() || maintenance.WaitsClosed(m) && ticket.AwaitsSlotOrJobs(m) {
			t.pending = append(t.pending, fleet.Steps(&m.Spec)...)
		}
		if m.Spec.Repair != nil && !m.Finished() && ticket.AwaitsJobs(m) {
			t.awaitsJobs = true
			t.SparesJobs = t.SparesJobs || repair.AwaitsSoundJobs(m)
		}
	}
	return t
}

// FailedSteps returns the actions that a Maintenance has run without success, or has skipped because the fault returned after them.
func FailedSteps(m *fettlev1alpha1.Maintenance) (actions []fettlev1alpha1.StepAction) {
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

// MayWaitInVain reports whether a repair waits for jobs that a fault may have made hang.
func (t Treatment) MayWaitInVain(reason string) bool {
	return t.awaitsJobs && builtin.Reason(reason).MayHangJobs()
}

// Advise returns what is left for a person to do about a reason, and how to diagnose it. Either can be empty.
func (t Treatment) Advise(reason string) (action, diagnosis string) {
	r := builtin.Reason(reason)
	// A reboot also resets the devices and restarts the services.
	isRemedy := func(step fettlev1alpha1.StepAction) bool {
		return r.Remedy.Step != "" && (step == r.Remedy.Step || maintenance.Reboots(step))
	}
	switch {
	case t.SparesJobs && r.Class != reasons.NeedsVisit:
		action = "wait for the node's other jobs, or end them, because the repair starts after them" + text.Prefixed("; if the fault stays, ", r.Action)
	case t.MayWaitInVain(reason):
		action = "end the node's jobs if they hang, because the repair waits for them" + text.Prefixed("; if the fault stays, ", r.Action)
	case slices.ContainsFunc(t.pending, isRemedy):
		action = "wait for the Maintenance" + text.Prefixed("; if the fault stays, ", r.Action)
	case slices.ContainsFunc(t.Failed, isRemedy):
		action = cmp.Or(r.Action, "find the cause, because the repair has not cured the fault")
	default:
		action = r.Fix()
	}
	return reasons.Plain(action), reasons.Plain(r.Diagnosis)
}

// ForWait returns what helps against the wait of a rollout, or "".
func ForWait(w fleet.Wait) string {
	for _, c := range status.Conditions {
		if advice := ForReason(c.Reasons, w.Reason); c.Type == w.Type && advice != "" {
			return "For " + w.Reason + ": " + advice
		}
	}
	return ""
}

// ForDrain returns what helps a Maintenance whose drain is blocked, or "" if it is not.
func ForDrain(m *fleet.Maintenance) string {
	if m.Phase != fettlev1alpha1.MaintenanceDraining {
		return ""
	}
	return ForWait(fleet.Wait{Type: status.DrainBlocked, Reason: m.WaitingFor})
}

// AboutDeletion follows a statement that nodes cost money.
const AboutDeletion = "Fettle deletes a node only in a replace step, which needs the chart value controller.deleteNodes"
