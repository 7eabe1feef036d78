package fleet

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Reasons of downtime that work has planned.
const (
	reasonRebooting  = "Rebooting"
	reasonRestarting = "RestartingServices"
	// These replace the first two while the node runs.
	reasonRebootPending = "RebootPending"
	reasonRebooted      = "Rebooted"
	reasonRestarted     = "ServicesRestarted"
	// ReasonInMaintenance covers the other steps of a Maintenance, such as a hold.
	ReasonInMaintenance = "DownForMaintenance"
)

// Reasons of a node that is down because of work, and needs a person.
const (
	reasonRebootOverdue  = "RebootOverdue"
	reasonReturnOverdue  = "ReturnOverdue"
	ReasonDownDuringWork = "DownDuringWork"
)

// Downtime is a time in which work may take a node down.
type Downtime struct {
	// Reason is Rebooting, RestartingServices or DownForMaintenance. For a node that runs, it can be RebootPending, Rebooted or
	// ServicesRestarted.
	Reason string `json:"reason"`
	// Work names the NodeWright and its package, the Maintenance or the repair.
	Work  string    `json:"work"`
	Since time.Time `json:"since,omitzero"`
	// Deadline is when the node must be back. It is absent if there is none, as for a hold.
	Deadline time.Time `json:"deadline,omitzero"`
}

func (d *Downtime) String() string {
	switch {
	case d.Deadline.IsZero():
		return d.Work
	case d.Reason == reasonRebooted, d.Reason == reasonRestarted:
		return "running, and must pass its checks by " + Timestamp(d.Deadline) + "; " + d.Work
	}
	return "due back by " + Timestamp(d.Deadline) + "; " + d.Work
}

// Timestamp returns a time in RFC 3339 and UTC.
func Timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// LastWork is the work that has a node. Its Reason is empty unless it has planned downtime. The zero value means no work.
type LastWork struct {
	Downtime
	// source is as in Node.
	source string
	// Started is when the work was admitted.
	Started time.Time
	// waits is true for a repair that has not acted, and does not expect its node to be down.
	waits bool
	// progress is how far the reboot or the restart has come.
	progress actionProgress
}

type actionProgress uint8

const (
	actionRuns actionProgress = iota
	// actionDelayed means that the host has not started it, as when another program blocks shutdowns.
	actionDelayed
	actionDone
	// actionOver means that its step has ended too.
	actionOver
)

// readyLag is how long a node can still count as Ready after its shutdown has begun.
const readyLag = time.Minute

// downtimeOf returns the planned downtime with a reason that fits the state of the node, or nil if that is over.
func (w *LastWork) downtimeOf(node *corev1.Node, now time.Time) *Downtime {
	d := w.Downtime
	ready := Condition(node, string(corev1.NodeReady))
	switch {
	case ready == nil, ready.Status != corev1.ConditionTrue, d.Reason == ReasonInMaintenance:
	case w.progress == actionOver:
		return nil
	case d.Reason == reasonRestarting:
		if w.progress == actionDone {
			d.Reason = reasonRestarted
		}
	case w.progress == actionDone, ready.LastTransitionTime.After(d.Since):
		d.Reason = reasonRebooted
	case w.progress == actionDelayed, now.Sub(d.Since) > readyLag:
		d.Reason = reasonRebootPending
	}
	return &d
}

// isOverdue reports whether the planned downtime has ended.
func (w *LastWork) isOverdue(now time.Time) bool {
	return !w.Deadline.IsZero() && !now.Before(w.Deadline)
}

// excuses reports whether the node may be down now.
func (w *LastWork) excuses(now time.Time) bool { return w.Reason != "" && !w.isOverdue(now) }

// blame adds the work to the finding of a node that is NotReady or Silent, and that the work does not excuse.
func (w *LastWork) blame(f Node) Node {
	wasBack := f.Verdict == NotReady && f.Since.After(w.Deadline)
	switch {
	case w.Work == "":
	case w.waits && f.Verdict == NotReady:
		f.Reason = ReasonDownDuringWork
		f.Source = w.source
		f.Message = "before " + w.Work + " has run any step"
	case w.Reason != "" && !wasBack:
		f.Reason = reasonReturnOverdue
		if w.Reason == reasonRebooting {
			f.Reason = reasonRebootOverdue
		}
		f.Source = w.source
		f.Message = "after " + w.Work + "; was due back by " + Timestamp(w.Deadline)
	case f.Verdict == NotReady && !f.Since.Before(w.Started):
		f.Reason = ReasonDownDuringWork
		f.Source = w.source
		f.Message = "after " + w.Work
	}
	return f
}

// RolloutWork returns the work of the NodeWright that has an open admission on a node. work may be nil.
func (o *Objects) RolloutWork(node *corev1.Node, work *fettlev1alpha1.HostWork) (found LastWork) {
	if work == nil || work.Spec.NodeUID != node.UID {
		return found
	}
	for i := range o.NodeWrights {
		nw := &o.NodeWrights[i]
		planned, progress := PlanOf(nw, work)
		if planned == nil || planned.Admission == nil || planned.Admission.Outcome != "" {
			continue
		}
		if progress == nil || progress.AdmissionID != planned.Admission.ID {
			progress = &fettlev1alpha1.WorkProgress{} // about earlier work
		}
		w := o.admittedWork(nw.Name, planned, progress)
		if failed := StatusOnNode(nw, node) == nodewrightv1alpha1.StatusErroring; failed && w.excuses(o.Now) {
			w.Downtime = Downtime{Work: w.Work}
		}
		if found.Reason == "" {
			found = w
		}
	}
	return found
}

// admittedWork describes a NodeWright's work under an admission. The downtime of an interrupt includes the node's recovery.
func (o *Objects) admittedWork(nodeWright string, planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) LastWork {
	a := planned.Admission
	w := LastWork{source: "nodewright/" + nodeWright, Started: a.Picked.Time, Work: "NodeWright " + nodeWright}
	interrupted := lastInterrupted(progress, a)
	if p := cmp.Or(interrupted, currentPackage(progress)); p != nil {
		w.Work += ", package " + p.Name
	} else if len(planned.Packages) == 1 { // a step can end the node before the agent has reported it
		w.Work += ", package " + planned.Packages[0].Name
	}
	interrupt := progress.Interrupt
	if interrupt != nil && interrupt.AdmissionID != a.ID {
		interrupt = nil
	}
	switch {
	case interrupt != nil && interrupt.Type == nodewrightv1alpha1.InterruptReboot:
		w.Reason = reasonRebooting
	case interrupt != nil, interrupted != nil: // the agent does not keep a finished restart in its report
		w.Reason = reasonRestarting
	default:
		return w
	}
	switch {
	case interrupt == nil && interrupted.Stage == "interrupt": // the agent has not reported the request yet
	case interrupt == nil, interrupt.State == nodewrightv1alpha1.State(stages.Complete):
		w.progress = actionDone
	case interrupt.Message != "":
		w.progress = actionDelayed
	}
	w.Since = progress.Since.Time
	if interrupted != nil && interrupted.Since.After(w.Since) {
		w.Since = interrupted.Since.Time
	}
	if w.Since.Before(a.Picked.Time) || w.Since.After(o.Now.Add(clockSlack)) { // the host's clock is wrong
		w.Since = a.Picked.Time
	}
	w.Deadline = w.Since.Add(planner.RebootTime)
	return w
}

// lastInterrupted returns the package that has last reached its interrupt under an admission, or nil.
func lastInterrupted(progress *fettlev1alpha1.WorkProgress, a *fettlev1alpha1.Admission) (last *fettlev1alpha1.PackageProgress) {
	for i := range progress.Packages {
		p := &progress.Packages[i]
		reached := p.Stage == "interrupt" || p.Stage == "post-interrupt"
		if reached && a.Drained && !p.Since.Before(&a.Picked) && (last == nil || p.Since.After(last.Since.Time)) {
			last = p
		}
	}
	return last
}

// MaintenanceWork returns the work of the Maintenance that has a node. A reboot during a hold comes before the hold.
func (o *Objects) MaintenanceWork(node *corev1.Node, history []*fettlev1alpha1.Maintenance) (found LastWork) {
	for _, m := range history {
		if m.Status.NodeUID != node.UID || !m.Active() && !m.Quarantines() {
			continue
		}
		if w := o.workOf(m); found.Work == "" || found.Deadline.IsZero() && !w.Deadline.IsZero() {
			found = w
		}
	}
	return found
}

// waitingWork returns the work of a repair that has only closed its node, and expects it to keep running.
func waitingWork(node *corev1.Node, history []*fettlev1alpha1.Maintenance) LastWork {
	m := ClosedWhileWaiting(node, history)
	if m == nil || m.Spec.Repair == nil || !expectsRunningNode(m) {
		return LastWork{}
	}
	return LastWork{Work: "repair " + m.Name, source: maintenanceSource(m), Started: m.Status.CloseTime.Time, waits: true}
}

var downtimeByAction = map[fettlev1alpha1.StepAction]string{
	fettlev1alpha1.StepReboot:       reasonRebooting,
	fettlev1alpha1.StepRestartUnits: reasonRestarting,
}

func (o *Objects) workOf(m *fettlev1alpha1.Maintenance) LastWork {
	w := LastWork{source: maintenanceSource(m), Started: TimeOf(m.Status.StartTime), Work: "Maintenance " + m.Name}
	if m.Spec.Repair != nil {
		w.Work = "repair " + m.Name
	}
	a := lastAction(m)
	switch {
	case m.Active() && maintenance.Holds(m) && maintenance.IsDrained(m):
		w.Reason = ReasonInMaintenance
		w.Work += ", step hold"
		w.Since = TimeOf(m.Status.StartTime)
	case a != nil && a.EndTime == nil && testsGPUs(a): // a node that goes down under load is not down as planned
		w.Work += fmt.Sprintf(", step %s", a.Action)
		return w
	case a != nil:
		w.Reason = cmp.Or(downtimeByAction[a.Action], ReasonInMaintenance)
		w.Work += fmt.Sprintf(", step %s", a.Action)
		w.Since = a.ActionTime.Time
		w.Deadline = maintenance.Deadline(m, a, o.healthGate())
		w.progress = progressOf(m, a)
	}
	awaitsStep := a == nil || a.EndTime != nil && a.Action != fettlev1alpha1.StepReboot
	switch {
	case !m.Active() || m.Spec.Repair == nil:
	case w.Reason == "" && expectsRunningNode(m):
		w.waits = true
	case awaitsStep: // the node may be down with the fault that the next step treats
		w.Downtime = Downtime{Reason: ReasonInMaintenance, Work: "repair " + m.Name, Since: TimeOf(m.Status.StartTime)}
	}
	return w
}

func progressOf(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) actionProgress {
	switch {
	case a.EndTime != nil:
		return actionOver
	case a.VerifyTime != nil:
		return actionDone
	case m.Status.WaitingFor != nil:
		return actionDelayed
	}
	return actionRuns
}

// expectsRunningNode reports whether a repair waits for jobs, or treats a fault with which a node keeps running.
func expectsRunningNode(m *fettlev1alpha1.Maintenance) bool {
	if w := m.Status.WaitingFor; w != nil && w.Reason == planner.NonInterruptPodsRunning {
		return true
	}
	if t := m.Status.Trigger; t != nil && t.Condition == string(corev1.NodeReady) {
		return false
	}
	return maintenance.FinishesJobs(m) || !maintenance.IsUrgent(m)
}

// lastAction returns the last attempt whose action was requested, or nil.
func lastAction(m *fettlev1alpha1.Maintenance) (last *fettlev1alpha1.Attempt) {
	for i := range m.Status.Attempts {
		if a := &m.Status.Attempts[i]; a.ActionTime != nil {
			last = a
		}
	}
	return last
}

func (o *Objects) healthGate() *fettlev1alpha1.HealthGate {
	if o.Policy == nil {
		return nil
	}
	return o.Policy.Spec.HealthGate
}
