package plan

import (
	"errors"
	"fmt"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Format is the newest format of a HostWork that this agent runs.
const Format = fettlev1alpha1.MaintenanceFormat

// interruptVersion is the version of the package that stands for an interrupt without a package. Its name is the type of
// the interrupt.
const interruptVersion = "0"

// isMaintenance reports whether the item is a step of a Maintenance. The name decides, because a stored spec cache
// may lack the field Maintenance.
func (w WorkItem) isMaintenance() bool { return w.Planned.NodeWright == fettlev1alpha1.MaintenanceWork }

// IsMaintenance reports whether n is a step of a Maintenance.
func (n NodeWright) IsMaintenance() bool { return n.Name == fettlev1alpha1.MaintenanceWork }

// HasCommandlessMaintenance reports whether the spec has a step of a Maintenance that runs no command on the host, and so
// does not need fettle-step.
func (o CachedSpec) HasCommandlessMaintenance() bool {
	return slices.ContainsFunc(o.Work, func(w WorkItem) bool {
		m := w.Planned.Maintenance
		return w.isMaintenance() && (w.Gone || m == nil || len(w.Planned.Packages) == 0 && (m.Interrupt == nil || m.Interrupt.Type == v1alpha1.InterruptReboot))
	})
}

// WantedGPUTest returns the load test that may run now and the ID of its attempt, or nil.
func (o CachedSpec) WantedGPUTest() (id string, _ *fettlev1alpha1.GPUTest) {
	for _, w := range o.Work {
		if m := w.Planned.Maintenance; w.isMaintenance() && w.admissionOpen() && m != nil && m.TestGPUs != nil {
			return string(w.Planned.UID), m.TestGPUs
		}
	}
	return "", nil
}

// compileMaintenance compiles a step of a Maintenance. It waits for no other work, and each of its tasks runs once.
func (c *compiler) compileMaintenance(w WorkItem, node string, p Progress) NodeWright {
	n := NodeWright{Name: w.Planned.NodeWright, Work: execute.Work{NodeWright: w.Planned.NodeWright}}
	if w.Gone { // work without a UID makes the runner discard the attempt
		n.State, n.Message = Gone, "removed from the HostWork; its work is being stopped"
		return n
	}
	work, err := c.maintenanceWork(w)
	if err != nil {
		n.Work.UID = string(w.Planned.UID)
		n.State, n.Reason, n.Message = Refused, NotCarriedOut, err.Error()
		return n
	}
	n.Work, n.Maintenance = work, w.Planned.Maintenance.Name
	n.Work.Node = node
	host := stages.Reconcile(work.Plan, p.Host, c.now)
	(&compiler{now: c.now}).setItemState(&n, w, stages.IsComplete(work.Plan, host)) // without a blocker
	if n.State == Complete && p.Running != "" && p.Running != work.UID {
		n.State, n.Message = Active, "waiting for the previous step to stop"
	}
	c.permit(&n, w, host)
	if n.Reason == AdmissionExpired && len(w.Planned.Packages) > 0 && len(host.Records) > 0 { // a package that has started runs to its end
		n.Work.Plan.Drained, n.Reason, n.Message = true, "", ""
	}
	return n
}

// maintenanceWork returns the runner's input for a step of a Maintenance.
func (c *compiler) maintenanceWork(w WorkItem) (execute.Work, error) {
	if err := validateMaintenance(w.Planned); err != nil {
		return execute.Work{}, err
	}
	m := w.Planned.Maintenance
	w.Configs = map[string]map[string]string{}
	for _, pkg := range w.Planned.Packages {
		w.Configs[pkg.Name] = m.Config
	}
	once := *c
	once.o.Limits = stages.Limits{} // a repair escalates instead of retrying
	once.o.StageTimeout = 0         // the controller enforces the timeout of the step
	work, err := once.compileWork(w)
	if err != nil {
		return execute.Work{}, err
	}
	for i := range work.Plan.Packages {
		work.Plan.Packages[i].NeedsDrain = true
	}
	if m.Interrupt != nil {
		work.Plan.Packages = []stages.Package{{
			Name: string(m.Interrupt.Type), Version: interruptVersion, Interrupt: new(nodewright.Disruption(*m.Interrupt)), InterruptOnly: true,
		}}
	}
	return work, nil
}

func validateMaintenance(p fettlev1alpha1.PlannedWork) error {
	m := p.Maintenance
	switch {
	case m == nil:
		return fmt.Errorf("the entry %s has no field maintenance", p.NodeWright)
	case p.UID == "":
		return errors.New("a step of a Maintenance needs a uid")
	case len(p.Packages) > 1, len(p.Packages) == 1 && m.Interrupt != nil:
		return errors.New("a step of a Maintenance can have one package or one interrupt, but not more")
	case m.Interrupt == nil:
		return validateNames(p).ToAggregate()
	case m.Interrupt.Type == v1alpha1.InterruptReboot:
		return nil
	case m.Interrupt.Type != v1alpha1.InterruptService:
		return fmt.Errorf("a step of a Maintenance cannot have an interrupt of type %q; use reboot or service", m.Interrupt.Type)
	case len(m.Interrupt.Services) == 0:
		return errors.New("a restart must name at least one unit")
	}
	return nil
}

// adjustMaintenance changes the status of a step of a Maintenance where it differs from that of a NodeWright.
func (w WorkItem) adjustMaintenance(out *fettlev1alpha1.WorkProgress, n NodeWright, boot string) {
	switch n.State {
	case Gone: // it stays in the spec only while something runs
		out.Status, out.Packages = v1alpha1.StatusInProgress, nil
		return
	case Refused:
		out.Status = v1alpha1.StatusErroring
		return
	}
	interrupt := w.Planned.Maintenance.Interrupt
	if interrupt == nil {
		return
	}
	out.Packages = nil
	if out.Interrupt == nil && n.State == Active && n.Work.Plan.Drained && !out.NeedsAdmission { // about to start, so one write reports both
		out.Interrupt = &fettlev1alpha1.InterruptProgress{
			AdmissionID: w.ActiveAdmission, Type: interrupt.Type, State: v1alpha1.State(stages.InProgress),
			Services: interrupt.Services[:min(len(interrupt.Services), maxServices)],
		}
	}
	if i := out.Interrupt; i != nil && i.Type == v1alpha1.InterruptReboot && i.BootIDBefore == "" {
		i.BootIDBefore = boot
	}
}

// awaitsFirstResults reports whether a step of a Maintenance has just completed and its checks are still running. The
// controller can do nothing before their results, so the two can share a write.
func awaitsFirstResults(prev, cur fettlev1alpha1.WorkProgress) bool {
	reported := prev.UID == cur.UID && prev.Status == v1alpha1.StatusComplete
	return cur.NodeWright == fettlev1alpha1.MaintenanceWork && !reported && slices.ContainsFunc(cur.Unverified, isPending)
}

// MaintenanceOf returns the progress of the step of a Maintenance in a status.
func MaintenanceOf(s fettlev1alpha1.HostWorkStatus) (p fettlev1alpha1.WorkProgress, found bool) {
	return progressByName(s, fettlev1alpha1.MaintenanceWork)
}
