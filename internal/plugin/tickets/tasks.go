package tickets

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// Task is what a technician does about a fault.
type Task struct {
	Action string `json:"action"`
	OpenFault
	Diagnosis string `json:"diagnosis,omitempty"`
}

// addTasks adds the advice. subjects are the Maintenances that the ticket is about.
func (t *Ticket) addTasks(history, subjects []*fettlev1alpha1.Maintenance) {
	treated := advice.TreatmentOf(history)
	for _, m := range fleet.Where(subjects, endedWithNode) {
		treated.Failed = append(treated.Failed, advice.FailedSteps(m)...)
	}
	for i, in := range t.Faults {
		if len(in.Checks) > 0 {
			t.Faults[i].Fix, _ = treated.Advise(fleet.FatalFirst(in.Checks)[0].Reason)
		}
	}
	for _, f := range oncePerPart(t.unrepaired()) {
		task := Task{OpenFault: f}
		task.Action, task.Diagnosis = treated.Advise(f.Reason)
		switch {
		case t.WaitsFor == awaitsProvider:
			task.Action = t.providerAdvice()
		case task.Action != "":
		case t.Current != nil && !t.Current.Ready:
			task.Action = ticket.DeadAction
		default:
			task.Action = "find and fix the cause of: " + f.Reason
		}
		isShared := func(m *fettlev1alpha1.Maintenance) bool {
			fault := maintenance.FaultOf(m)
			return maintenance.HasSharedCause(m) && fault != nil && fault.Reason == f.Reason
		}
		if slices.ContainsFunc(subjects, isShared) {
			task.Action = "look for a common cause, because the fault began on several nodes at once; if there is none, " + task.Action
		}
		t.Tasks = append(t.Tasks, task)
	}
}

// unrepaired returns the faults that are left for a technician.
func (t *Ticket) unrepaired() (open []OpenFault) {
	switch {
	case t.WaitsFor == awaitsVerification:
		return nil
	case t.WaitsFor != "":
		return slices.Clone(t.OpenFaults)
	}
	for i := range t.Faults {
		if in := &t.Faults[i]; in.Maintenance == nil || in.Maintenance.Open || t.State == Deleted {
			open = append(open, in.byCheck()...)
		}
	}
	return open
}

// oncePerPart keeps the worst fault of each part, because several checks usually report a broken device. Of equal faults, one
// without a remedy is worse.
func oncePerPart(faults []OpenFault) (kept []OpenFault) {
	slices.SortStableFunc(faults, func(a, b OpenFault) int {
		x := builtin.Reason(a.Reason)
		y := builtin.Reason(b.Reason)
		return cmp.Or(y.Urgency()-x.Urgency(), cmp.Compare(x.Remedy.Step, y.Remedy.Step))
	})
	var seen []string
	for _, f := range faults {
		rest := slices.DeleteFunc(slices.Clone(f.Subjects), func(subject string) bool { return slices.Contains(seen, subject) })
		if len(rest) < len(f.Subjects) {
			if len(rest) == 0 {
				continue
			}
			f = OpenFault{f.Reason, PartsNamed(f.Parts, rest...), rest}
		}
		seen = append(seen, rest...)
		kept = append(kept, f)
	}
	return kept
}

// addFaultCommands adds the commands that end the faults which the node reports now.
func (t *Ticket) addFaultCommands(health faults.Health, history []*fettlev1alpha1.Maintenance, hints advice.Hints) {
	for _, f := range advice.Silenceable(health, history) {
		t.SilenceCommands = append(t.SilenceCommands, hints.Silence([]string{t.Node}, f.Reason, f.Part))
	}
	if !health.Reporting {
		return
	}
	where := "run in the agent's pod"
	need := roles.AgentPod.In(hints.Namespace)
	if fleet.RunsAsUnit(health.Host) {
		where = "run on the host"
		need = roles.Need{}
	}
	for _, c := range health.Checks {
		when, args := advice.AgentCommandFor(&c)
		command := hints.WithRole(need, advice.ShellLine(string(reasons.Agent), args))
		known := slices.ContainsFunc(t.AgentCommands, func(a advice.Action) bool { return a.Command == command })
		if len(args) > 0 && builtin.StopsJobs(c) && !known {
			t.AgentCommands = append(t.AgentCommands, advice.Action{Purpose: text.Join(", ", "For "+c.Reason+": "+when, where), Command: command})
		}
	}
}
