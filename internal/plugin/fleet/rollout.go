package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// The values of NodeWork.Phase.
const (
	PhaseAdmitted = string(planner.PhaseAdmitted)
	PhaseDraining = string(planner.PhaseDraining)
	PhaseWorking  = string(planner.PhaseWorking)
	PhaseSettling = string(planner.PhaseSettling)
	PhaseFailed   = string(planner.PhaseFailed)
	PhaseComplete = string(planner.PhaseComplete)
)

// phaseOrder puts the nodes that may need a person first.
var phaseOrder = []string{PhaseFailed, PhaseDraining, PhaseSettling, PhaseWorking, PhaseAdmitted}

// Rollouts returns the progress of all NodeWrights, in the order in which they run.
func (o *Objects) Rollouts() []Rollout {
	rollouts := []Rollout{}
	for _, nw := range o.OrderedNodeWrights() {
		rollouts = append(rollouts, o.RolloutOf(nw))
	}
	return rollouts
}

// Rollout returns the progress of one NodeWright, if it exists.
func (o *Objects) Rollout(name string) (r Rollout, found bool) {
	nw := Find(o.NodeWrights, name)
	if nw == nil {
		return Rollout{}, false
	}
	return o.RolloutOf(nw), true
}

// OrderedNodeWrights returns the NodeWrights by priority.
func (o *Objects) OrderedNodeWrights() []*nodewrightv1alpha1.NodeWright {
	return slices.SortedFunc(maps.Values(Index(o.NodeWrights)), view.CompareNodeWrights)
}

// RolloutOf returns the progress of a NodeWright.
func (o *Objects) RolloutOf(nw *nodewrightv1alpha1.NodeWright) Rollout {
	r := Rollout{
		Name: nw.Name, Status: cmp.Or(nw.Status.Status, nodewrightv1alpha1.StatusUnknown), Packages: nw.Status.PackageList,
		Observed: nw.Status.ObservedGeneration == nw.Generation, Halted: apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.Halted),
		Compartments: []Compartment{}, Nodes: []NodeWork{}, Waits: o.Waits(nw), FleetPause: o.Pause(),
	}
	_, _ = fmt.Sscanf(nw.Status.CompleteNodes, "%d/%d", &r.Complete, &r.Total) // empty before the first status
	settled := r.Observed && len(o.PendingOperations(nw.Name)) == 0
	r.Done = settled && apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.Ready) && nw.DeletionTimestamp == nil
	r.Stuck = settled && !r.Done && r.Status != nodewrightv1alpha1.StatusInProgress && slices.ContainsFunc(r.Waits, stops)

	batches := map[string]map[int]Batch{}
	for i := range o.HostWorks {
		w, admission := o.NodeWork(nw, &o.HostWorks[i])
		if admission == nil {
			continue
		}
		if w.Phase != PhaseComplete {
			r.Nodes = append(r.Nodes, w)
		}
		if countsInBatch(nw, &o.HostWorks[i]) {
			if batches[w.Compartment] == nil {
				batches[w.Compartment] = map[int]Batch{}
			}
			batches[w.Compartment][w.Batch] = batches[w.Compartment][w.Batch].with(&w)
		}
	}
	slices.SortFunc(r.Nodes, func(a, b NodeWork) int {
		return cmp.Or(slices.Index(phaseOrder, a.Phase)-slices.Index(phaseOrder, b.Phase), cmp.Compare(a.Node, b.Node))
	})
	for _, name := range slices.Sorted(maps.Keys(nw.Status.CompartmentStatuses)) {
		c := nw.Status.CompartmentStatuses[name]
		r.Compartments = append(r.Compartments, Compartment{
			Name: name, Total: int(c.Matched), Complete: int(c.Completed), InProgress: int(c.InProgress), Ceiling: int(c.Ceiling),
			Halted:  c.BatchState != nil && c.BatchState.ShouldStop,
			Batches: slices.SortedFunc(maps.Values(batches[name]), func(a, b Batch) int { return a.Number - b.Number }),
		})
	}
	return r
}

// countsInBatch reports whether the admission of a host belongs to the batches of the current rollout. A host keeps its last
// admission until its next turn, and the batch numbers of two rollouts can be the same without a restart between them.
func countsInBatch(nw *nodewrightv1alpha1.NodeWright, work *fettlev1alpha1.HostWork) bool {
	planned, _ := PlanOf(nw, work)
	a := planned.Admission
	state := nw.Status.CompartmentStatuses[a.Compartment].BatchState
	if state == nil || a.Batch == 0 || a.Picked.Before(state.Began) {
		return false
	}
	if a.Outcome != fettlev1alpha1.AdmissionSucceeded || planned.Generation == nw.Generation {
		return true
	}
	on, listed := nw.Status.NodeStatus[work.Name]
	hasNewWork := listed && on != nodewrightv1alpha1.StatusComplete
	return !hasNewWork && HasCurrentVersions(nw, planned)
}

// HasCurrentVersions reports whether a plan has each package of the NodeWright in its current version.
func HasCurrentVersions(nw *nodewrightv1alpha1.NodeWright, planned *fettlev1alpha1.PlannedWork) bool {
	for name := range nw.Spec.Packages {
		if !slices.ContainsFunc(planned.Packages, func(p fettlev1alpha1.PlannedPackage) bool {
			return p.Name == name && p.Spec.Version == nw.Spec.Packages[name].Version
		}) {
			return false
		}
	}
	return true
}

// with returns the batch with one more node.
func (b Batch) with(w *NodeWork) Batch {
	b.Number = w.Batch
	switch w.Phase {
	case PhaseComplete:
		b.Complete++
	case PhaseFailed:
		b.Failed++
	default:
		b.InProgress++
	}
	return b
}

// PendingOperations returns the unfinished Operations of a NodeWright.
func (o *Objects) PendingOperations(nodeWright string) (pending []*fettlev1alpha1.Operation) {
	for i := range o.Operations {
		op := &o.Operations[i]
		if op.Spec.NodeWright == nodeWright && op.Status.Phase != fettlev1alpha1.OperationDone && op.Status.Phase != fettlev1alpha1.OperationFailed {
			pending = append(pending, op)
		}
	}
	return pending
}

// Waits returns the conditions of a NodeWright that delay it.
func (o *Objects) Waits(nw *nodewrightv1alpha1.NodeWright) []Wait {
	all := []Wait{}
	for _, c := range nw.Status.Conditions {
		w := Wait{Type: c.Type, Reason: c.Reason, Message: c.Message, NeedsPerson: true}
		switch c.Type {
		case status.ApplyPackage, status.UninstallInProgress, status.Stalled: // Stalled repeats another condition
			continue
		case status.Ready:
			if !slices.Contains([]string{status.ForeignController, status.ForeignPods, status.ForeignSchema}, c.Reason) {
				continue
			}
		case status.HealthGatePending, status.NodesIgnored, status.NodesQuarantined, status.SpecWarning:
			w.NeedsPerson = c.Reason == status.StartupTaintMissing
		case status.PolicyHolds:
			lasts := c.Reason == string(planner.FleetStopped) || c.Reason == string(planner.Storm)
			w.NeedsPerson = lasts || c.Reason == string(planner.BudgetSpent) && !o.AnyInProgress()
		case status.DrainBlocked:
			w.NeedsPerson = !o.AwaitsReplacement(c.Reason, c.LastTransitionTime.Time)
		case status.ConfigHeld:
			w.NeedsPerson = c.Reason == status.ConfigNotWritten
		case status.Blocked:
			w.NeedsPerson = c.Reason != planner.NonInterruptPodsRunning && c.Reason != nodewright.RebootInhibited
		}
		if c.Type == status.Ready || c.Status == metav1.ConditionTrue {
			all = append(all, w)
		}
	}
	return all
}

// replacementTime is how long a PodDisruptionBudget may delay a drain before that needs a person.
const replacementTime = 5 * time.Minute

// AwaitsReplacement reports whether the delay of a drain is still ordinary. A PodDisruptionBudget allows no eviction until the
// replacement of the last evicted pod is ready.
func (o *Objects) AwaitsReplacement(reason string, since time.Time) bool {
	return reason == string(eviction.PodDisruptionBudget) && o.Now.Sub(since) < replacementTime
}

// AnyInProgress reports whether a rollout or a Maintenance works on a node, and so may return it to the budget.
func (o *Objects) AnyInProgress() bool {
	for i := range o.NodeWrights {
		if o.NodeWrights[i].Status.Status == nodewrightv1alpha1.StatusInProgress {
			return true
		}
	}
	for i := range o.Maintenances {
		if returnsBudget(&o.Maintenances[i]) {
			return true
		}
	}
	return false
}

// stops reports whether a wait lasts until a person changes the rollout.
func stops(w Wait) bool {
	return slices.Contains([]string{status.Halted, status.NodesFailed, status.NotPossible, status.DeploymentPolicyNotFound}, w.Type)
}

// PlanOf returns the plan of a NodeWright on a host and the agent's progress with it. Each can be nil.
func PlanOf(nw *nodewrightv1alpha1.NodeWright, work *fettlev1alpha1.HostWork) (planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) {
	if i := slices.IndexFunc(work.Spec.Work, func(w fettlev1alpha1.PlannedWork) bool { return w.UID == nw.UID }); i >= 0 {
		planned = &work.Spec.Work[i]
	}
	if i := slices.IndexFunc(work.Status.Work, func(w fettlev1alpha1.WorkProgress) bool { return w.UID == nw.UID }); i >= 0 {
		progress = &work.Status.Work[i]
	}
	return planned, progress
}

// NodeWork returns the progress of a NodeWright on a host. The admission is nil if the host has none that counts.
func (o *Objects) NodeWork(nw *nodewrightv1alpha1.NodeWright, work *fettlev1alpha1.HostWork) (NodeWork, *fettlev1alpha1.Admission) {
	planned, progress := PlanOf(nw, work)
	if planned == nil || planned.Admission == nil || planned.Admission.Outcome == fettlev1alpha1.AdmissionWithdrawn {
		return NodeWork{}, nil
	}
	a := planned.Admission
	phase := planner.PhaseOf(planned, progress)
	w := NodeWork{Node: work.Name, Compartment: a.Compartment, Batch: int(a.Batch), Phase: string(phase), Since: a.Picked.Time}
	if progress == nil || progress.AdmissionID != a.ID || progress.Revision != planned.Revision {
		progress = &fettlev1alpha1.WorkProgress{} // about earlier work
	}
	if !progress.Since.IsZero() {
		w.Since = progress.Since.Time
	}
	failed := nw.Status.NodeStatus[work.Name] == nodewrightv1alpha1.StatusErroring // includes the controller's timeouts
	switch {
	case phase == planner.PhaseComplete:
		return w, a
	case a.Outcome == fettlev1alpha1.AdmissionAborted:
		w.fail(cmp.Or(a.Reason, planner.DrainTimeout), "pods did not leave in time, and the node was released")
		return w, a
	case phase == planner.PhaseFailed:
		w.fail(cmp.Or(progress.Reason, planner.PackageFailed), progress.Message)
	case phase == planner.PhaseSettling && failed:
		w.fail(planner.HealthNotRestored, "the node did not pass the health gate in time")
	case phase == planner.PhaseSettling:
		w.Reason = planner.AwaitsHealth
		w.Message = "the node must pass the health gate"
	case phase == planner.PhaseDraining:
		w.Blockers = o.blockers(nw, work.Name)
		timed := a.DrainBegan != nil || a.DrainTook != nil || a.WaitBegan != nil || a.WaitTook != nil
		if failed && timed {
			w.fail(planner.DrainTimeout, "pods did not leave in time")
		}
		return w, a
	default:
		w.Reason = cmp.Or(work.Status.Reason, planned.Hold, progress.Reason)
		w.Message = cmp.Or(work.Status.Message, progress.Message)
	}
	if p := currentPackage(progress); p != nil {
		w.Package, w.Stage, w.Message = p.Name, string(p.Stage), cmp.Or(w.Message, p.Message)
	}
	return w, a
}

func (w *NodeWork) fail(reason, message string) {
	w.Phase = PhaseFailed
	w.Reason = reason
	w.Message = message
}

// currentPackage returns the first package that has failed, or else the first that runs, or nil.
func currentPackage(progress *fettlev1alpha1.WorkProgress) *fettlev1alpha1.PackageProgress {
	for _, state := range []nodewrightv1alpha1.State{nodewrightv1alpha1.StateErroring, "in_progress"} {
		if i := slices.IndexFunc(progress.Packages, func(p fettlev1alpha1.PackageProgress) bool { return p.State == state }); i >= 0 {
			return &progress.Packages[i]
		}
	}
	return nil
}

// draining returns the sorted nodes whose agents wait for a drain, for one NodeWright or, if the name is empty, for any.
func (o *Objects) draining(nodeWright string) (nodes []string) {
	for i := range o.HostWorks {
		if slices.ContainsFunc(o.HostWorks[i].Status.Work, func(w fettlev1alpha1.WorkProgress) bool {
			return w.NeedsDrain && (nodeWright == "" || w.NodeWright == nodeWright)
		}) {
			nodes = append(nodes, o.HostWorks[i].Name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// blockers returns the pods that block the drain of a node. It asks the controller's own rules, because the NodeWright's
// condition names only the first nodes.
func (o *Objects) blockers(nw *nodewrightv1alpha1.NodeWright, node string) (found []Blocker) {
	rules := drains.OfNodeWright(nw, o.JobSelector()).Among(o.HistoryOf(node))
	budgets := eviction.BudgetsIn(o.Budgets)
	for i := range o.DrainPods {
		pod := &o.DrainPods[i]
		if pod.Spec.NodeName != node {
			continue
		}
		_, obstacle := rules.Preview(pod, budgets)
		if obstacle.Reason != "" {
			found = append(found, Blocker{
				Namespace: pod.Namespace, Name: pod.Name, Reason: string(obstacle.Reason), Message: obstacle.Message,
				SlurmJobs: eviction.RunsSlurmJobs(pod), Overdue: pod.DeletionTimestamp != nil && pod.DeletionTimestamp.Time.Before(o.Now),
			})
		}
	}
	return found
}

// JobSelector returns the FleetPolicy's selector of protected pods, or nil.
func (o *Objects) JobSelector() *eviction.JobSelector {
	if o.Policy == nil {
		return nil
	}
	return eviction.FleetJobs(&o.Policy.Spec)
}
