package work

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/runner"
)

// updateStatus updates the value that Status returns. snapshot is the HostWork that this pass has used.
func (w *Worker) updateStatus(snapshot *plan.Snapshot) {
	if !w.o.Joined || snapshot == nil {
		return
	}
	hostStatus := plan.HostStatus{BootID: w.o.Boot}
	if w.cause.state == api.WorkOff || w.cause.state == api.WorkBlocked || w.cause.state == api.WorkStateLost {
		hostStatus.Reason, hostStatus.Message, hostStatus.StateLost = w.cause.reason, w.cause.message, w.cause.state == api.WorkStateLost
	}
	w.mu.Lock()
	prev := w.storedStatus
	if w.status != nil {
		prev = *w.status
	}
	w.mu.Unlock()
	now := w.buildStatus(hostStatus, prev)
	w.mu.Lock()
	first := w.status == nil
	w.status = &now
	if w.env != nil && w.env.cache != nil {
		w.activeSpec = w.env.cache.current()
	}
	w.mu.Unlock()
	if w.o.OnStatusChange != nil && (first || !plan.SameStatus(prev, now)) {
		w.o.OnStatusChange()
	}
}

// buildStatus returns the current HostWork status. If the runner state is not available, it keeps the progress from
// prev.
func (w *Worker) buildStatus(hostStatus plan.HostStatus, prev fettlev1alpha1.HostWorkStatus) (now fettlev1alpha1.HostWorkStatus) {
	if w.env == nil || w.env.cache == nil || w.env.runner == nil {
		now = plan.CachedSpec{}.Status(hostStatus, plan.Plan{}, nil, prev, time.Now())
		now.Work = prev.Work
	} else {
		progress := map[string]runner.Progress{}
		for _, n := range w.plan.NodeWrights {
			progress[n.Name] = w.env.runner.Progress(n.Name)
		}
		now = w.env.cache.current().Status(hostStatus, w.plan, progress, prev, time.Now())
		w.reportGPUTest(now.Work)
		now.Summary = w.env.cache.current().Summary(now)
		w.verify(now.Work)
	}
	if d := w.latestSnapshot(); d.Spec != nil {
		now.ObservedFormatVersion = d.Spec.FormatVersion
	}
	return now
}

// verify adds the evidence for the health gate to completed work, and starts the check runs that it needs.
func (w *Worker) verify(work []fettlev1alpha1.WorkProgress) {
	lag := w.checkLag()
	rerun := w.verifier.annotate(work, w.env.cache.current(), time.Now().Add(lag))
	if len(rerun) == 0 {
		return
	}
	w.dropSamples() // a regular run can start just before the timer
	time.AfterFunc(lag, func() { w.runChecksAfresh(rerun) })
}

// runChecksAfresh requests runs that see the host as it is now. It does not block.
func (w *Worker) runChecksAfresh(checks []string) {
	w.dropSamples()
	for _, check := range checks {
		w.o.RunCheck(check)
	}
}

func (w *Worker) dropSamples() {
	if w.o.DropSamples != nil {
		w.o.DropSamples()
	}
}

func (w *Worker) checkLag() time.Duration {
	if w.o.CheckLag == nil {
		return 0
	}
	return w.o.CheckLag()
}
