package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/progress"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// operationTTL is how long a finished Operation is kept.
const operationTTL = 24 * time.Hour

// admissionSlack is how long after an Operation's creation a node can be admitted and still count as admitted before
// it. Timestamps have a resolution of one second, and an admission's timestamp can be rounded up to the next one.
const admissionSlack = 2 * time.Second

// operationPollInterval is the time between checks of waiting Operations.
const operationPollInterval = 5 * time.Second

// processOperations delivers the requests of Operations and deletes expired ones. It reports whether any are still
// waiting.
func (p *pass) processOperations(ctx context.Context, policies []*fettlev1alpha1.RepairPolicy) (waits bool, err error) {
	var list fettlev1alpha1.OperationList
	if err := p.o.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return false, fmt.Errorf("list Operations: %w", err)
	}
	all := pendingRequests{createdAt: map[string]time.Time{}, byEntry: map[ledger.Key]map[string]view.PackageRequest{}}
	ops, err := p.recordOperations(ctx, list.Items, all.createdAt)
	slices.SortFunc(ops, func(a, b *fettlev1alpha1.Operation) int {
		return cmp.Or(createdAt(a).Compare(createdAt(b)), cmp.Compare(a.Name, b.Name))
	})
	errs := []error{err} // one failed Operation must not block the others
	for _, op := range ops {
		switch {
		case op.DeletionTimestamp != nil:
		case op.Status.Ended != nil:
			errs = append(errs, p.expireOperation(ctx, op))
		case op.Status.Phase == "" && op.Spec.Action == fettlev1alpha1.ActionResume:
			errs = append(errs, p.resumePolicy(ctx, op, policies))
		case !p.snapshot.Rollouts:
		case op.Status.Phase == "" || op.Status.Phase == fettlev1alpha1.OperationWaiting:
			done, err := p.processOperation(ctx, op, all)
			waits = waits || !done && err == nil
			errs = append(errs, err)
		}
	}
	for _, node := range p.o.Ledger.SetRequests(all.byEntry) {
		p.o.Triggers.Enqueue(node)
	}
	maps.DeleteFunc(p.scheduler.finishedOps, func(uid types.UID, _ fettlev1alpha1.OperationStatus) bool {
		_, found := all.createdAt[string(uid)]
		return !found
	})
	return waits, errors.Join(errs...)
}

// expireOperation deletes a finished Operation after operationTTL. One that a user named stays, because it may be in Git and would
// then run again.
func (p *pass) expireOperation(ctx context.Context, op *fettlev1alpha1.Operation) error {
	if op.GenerateName == "" || p.now.Sub(op.Status.Ended.Time) <= operationTTL {
		return nil
	}
	if err := p.o.Client.Delete(ctx, op, client.Preconditions{UID: &op.UID}); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete Operation %s: %w", op.Name, err)
	}
	return nil
}

// createdAt orders Operations. Within a second, one with currentConfig counts as the later, because the request of
// another may have run with the old config.
func createdAt(op *fettlev1alpha1.Operation) time.Time {
	if op.Spec.CurrentConfig {
		return op.CreationTimestamp.Add(time.Nanosecond)
	}
	return op.CreationTimestamp.Time
}

// processOperation delivers an Operation to its nodes and reports whether it has finished.
func (p *pass) processOperation(ctx context.Context, op *fettlev1alpha1.Operation, all pendingRequests) (done bool, err error) {
	w := p.snapshot.ByName[op.Spec.NodeWright]
	switch {
	case w == nil:
		return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationFailed, fmt.Sprintf("NodeWright %s not found", op.Spec.NodeWright))
	case op.Spec.Action == fettlev1alpha1.ActionResetBatches:
		return p.resetBatches(ctx, op, w, all)
	}
	requested, problem := requestsOf(op, w.Object)
	if problem != "" {
		return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationFailed, problem)
	}
	nodes, unknown := p.targetNodes(op, w)
	if len(unknown) > 0 {
		return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationFailed, fmt.Sprintf("these nodes do not exist or are not selected by NodeWright %s: %v", w.Object.Name, unknown[:min(len(unknown), 10)]))
	}
	deferred := slices.Contains(w.DeferredConfigs, op.Spec.Package)
	if deferred && op.Spec.CurrentConfig { // the request follows in a later pass, so that no node runs it with the old config
		return false, p.activateOnRequest(ctx, op, w, nodes)
	}
	delivered, waiting, err := p.deliverAll(ctx, op, w, nodes, requested, all)
	if err != nil || len(waiting) > 0 {
		return false, errors.Join(err, p.reportWaiting(ctx, op, w, waiting))
	}
	message := fmt.Sprintf("delivered to %d of %d nodes; any others have nothing to repeat", delivered, len(nodes))
	message += p.describeSkipped(w, nodes)
	if deferred {
		message += "; the new configMap is deferred and was not used: to use it, repeat the request with --current-config (currentConfig: true)"
	}
	return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationDone, message)
}

// activateOnRequest activates the deferred config of an Operation's package. It waits while the NodeWright is paused or
// invalid.
func (p *pass) activateOnRequest(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright, nodes []string) error {
	if w.Paused || w.Invalid || !p.o.Leadership.IsLeader() {
		return p.reportWaiting(ctx, op, w, nodes)
	}
	_, err := p.o.NodeWrights.ActivateConfig(ctx, w, op.Spec.Package) // a failed write is retried
	return err
}

// deliverAll passes the requests to the nodes. It returns how many have received them, and the nodes that still have
// to.
func (p *pass) deliverAll(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright, nodes []string, requested map[string]view.PackageRequest, all pendingRequests) (delivered int, waiting []string, _ error) {
	for _, node := range nodes {
		state, err := p.deliver(ctx, op, w, node, p.withoutNeedlessReboot(op, node, requested), all)
		if err != nil {
			return 0, nil, err
		}
		switch state {
		case deliveryDone:
			delivered++
		case deliveryPending:
			waiting = append(waiting, node)
		}
	}
	return delivered, waiting, nil
}

// requestsOf returns an Operation's requests by package name, or a message if the Operation is invalid.
func requestsOf(op *fettlev1alpha1.Operation, nw *nodewrightv1alpha1.NodeWright) (requested map[string]view.PackageRequest, problem string) {
	id := string(op.UID)
	requested = map[string]view.PackageRequest{}
	if op.Spec.Action == fettlev1alpha1.ActionReset {
		for name := range nw.Spec.Packages {
			requested[name] = view.PackageRequest{Rerun: &fettlev1alpha1.StageRerun{ID: id, Stage: "apply"}}
		}
		return requested, ""
	}
	if _, ok := nw.Spec.Packages[op.Spec.Package]; !ok {
		return nil, fmt.Sprintf("NodeWright %s has no package %s", nw.Name, op.Spec.Package)
	}
	if op.Spec.Action == fettlev1alpha1.ActionRetry {
		requested[op.Spec.Package] = view.PackageRequest{Retry: id}
		return requested, ""
	}
	requested[op.Spec.Package] = view.PackageRequest{Rerun: &fettlev1alpha1.StageRerun{ID: id, Stage: op.Spec.Stage}}
	return requested, ""
}

// targetNodes returns the nodes that an Operation applies to, and the nodes that it names but the NodeWright does not
// select.
func (p *pass) targetNodes(op *fettlev1alpha1.Operation, w *view.NodeWright) (nodes, unknown []string) {
	for _, n := range p.cluster.Nodes {
		if n.DeletionTimestamp == nil && w.Selects(n) {
			nodes = append(nodes, n.Name)
		}
	}
	if len(op.Spec.Nodes) == 0 {
		return nodes, nil
	}
	for _, name := range op.Spec.Nodes {
		if !slices.Contains(nodes, name) {
			unknown = append(unknown, name)
		}
	}
	return op.Spec.Nodes, unknown
}

// deliveryState is the progress of an Operation on one node.
type deliveryState int

const (
	// deliveryNotNeeded means that the node has no work to repeat.
	deliveryNotNeeded deliveryState = iota
	// deliveryPending means that the request is not in the plan yet.
	deliveryPending
	deliveryDone
	// deliverySkipped means that the node is quarantined. It gets the request only if it is released before the Operation ends.
	deliverySkipped
)

// deliver queues the requests for a node's plan. They are written with the next admission, or immediately if the node
// is already admitted.
func (p *pass) deliver(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright, node string, requested map[string]view.PackageRequest, all pendingRequests) (deliveryState, error) {
	s, _ := p.o.Ledger.Get(node, w.Object.Name) // before the plan, so that a request that has left the state is in the plan
	work, err := p.o.HostWorks.Latest(ctx, node)
	if err != nil {
		return deliveryPending, err
	}
	planned := view.OwnPlan(view.PlannedOf(work, w.Object.Name), w)
	if planned == nil || planned.Admission == nil {
		return deliveryNotNeeded, nil
	}
	failed := s.Observed.State == planner.Failed || planned.Admission.Outcome == fettlev1alpha1.AdmissionAborted || isFailing(s.Observed, op)
	unapplied := all.unapplied(requested, planned)
	switch {
	case len(unapplied) == 0:
		return deliveryDone, nil
	case s.Compiled == nil: // a new leader does not know yet whether the node has failed
		return deliveryPending, nil
	case awaitsRetry(s.Requests, op):
	case planned.Admission.Picked.After(op.CreationTimestamp.Add(admissionSlack)),
		op.Spec.Action == fettlev1alpha1.ActionResetBatches && !retriable(s.Observed),
		op.Spec.Action == fettlev1alpha1.ActionRetry && !failed:
		return deliveryNotNeeded, nil
	}
	all.add(ledger.Key{Node: node, NodeWright: w.Object.Name}, unapplied)
	if s.Observed.Skipped() {
		return deliverySkipped, nil
	}
	return deliveryPending, nil
}

// awaitsRetry reports whether the retry of an Operation is on its way into a node's plan. The node then no longer counts as failed.
func awaitsRetry(requests map[string]view.PackageRequest, op *fettlev1alpha1.Operation) bool {
	for _, r := range requests {
		if r.Retry == string(op.UID) {
			return true
		}
	}
	return false
}

// isFailing reports whether an Operation finds its package failing on a node. The state of the node does not show that after a
// new config or the retry of another package, because each is a new revision of its plan.
func isFailing(s planner.NodeSummary, op *fettlev1alpha1.Operation) bool {
	for _, p := range s.Packages {
		failing := p.State == nodewrightv1alpha1.StateErroring || op.Spec.CurrentConfig && p.Restarts > 0
		if p.Name == op.Spec.Package && failing {
			return true
		}
	}
	return false
}

// retriable reports whether a node has failed, keeps its slot, and could succeed with another try.
func retriable(s planner.NodeSummary) bool {
	return s.State == planner.Failed && !s.Released && s.Reason != planner.HealthNotRestored
}

// resetBatches retries the failed nodes, which would otherwise keep their slots, and then restarts the batches. It reports whether
// it is done.
func (p *pass) resetBatches(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright, all pendingRequests) (done bool, err error) {
	changed := map[string]planner.Batches{}
	for i := range w.Layout.Compartments {
		if c := &w.Layout.Compartments[i]; c.Strategy != nil {
			// pickTime can be ahead of the clock, and earlier admissions must not count in the new batches.
			changed[c.Name] = planner.Batches{Packages: w.PackagesHash}.Restart(p.pickTime(w, c.Name))
		}
	}
	if len(changed) == 0 {
		return p.resumeWithoutBatches(ctx, op, w)
	}
	retries := map[string]view.PackageRequest{}
	for i := range w.Base.Packages {
		retries[w.Base.Packages[i].Name] = view.PackageRequest{Retry: string(op.UID)}
	}
	nodes, _ := p.targetNodes(op, w)
	nodes = slices.DeleteFunc(nodes, func(node string) bool {
		s, _ := p.o.Ledger.Get(node, w.Object.Name)
		return s.Compiled != nil && !retriable(s.Observed) && !awaitsRetry(s.Requests, op)
	})
	if _, waiting, err := p.deliverAll(ctx, op, w, nodes, retries, all); err != nil || len(waiting) > 0 {
		return false, errors.Join(err, p.reportWaiting(ctx, op, w, waiting))
	}
	if recorded, err := p.o.NodeWrights.RecordBatches(ctx, w, changed); !recorded {
		return false, err
	}
	if _, err := p.forgetHarm(ctx, w); err != nil {
		return false, err
	}
	return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationDone, fmt.Sprintf("restarted the batches of %d compartments", len(changed)))
}

// resumeWithoutBatches executes ResetBatches for a NodeWright that has none. It reports whether it is done.
func (p *pass) resumeWithoutBatches(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright) (done bool, _ error) {
	if !p.o.Leadership.IsLeader() {
		return false, nil
	}
	message := "the NodeWright does not use batches"
	harmed, err := p.forgetHarm(ctx, w)
	if err != nil {
		return false, err
	}
	if harmed {
		message = "resumed; the earlier harm no longer counts"
	}
	return true, p.finishOperation(ctx, op, fettlev1alpha1.OperationDone, message)
}

// finishOperation writes the final phase and message to an Operation's status.
func (p *pass) finishOperation(ctx context.Context, op *fettlev1alpha1.Operation, phase, message string) error {
	updated := op.DeepCopy()
	result := fettlev1alpha1.OperationStatus{Phase: phase, Message: message, Ended: new(metav1.NewTime(p.now.Truncate(time.Second)))}
	updated.Status = withProgress(op, result, p.now)
	if err := p.o.Client.Status().Patch(ctx, updated, client.MergeFrom(op), nodewriter.FieldOwner); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update the status of Operation %s: %w", op.Name, err)
	}
	p.scheduler.finishedOps[op.UID] = result
	p.o.Triggers.Wake() // the next pass writes the record
	p.o.Log.Info("Operation finished", "operation", op.Name, "action", op.Spec.Action, "nodeWright", op.Spec.NodeWright, "phase", phase, "message", message)
	return nil
}

// withProgress returns the next status of an Operation with its observed generation, and Reconciling or Stalled.
func withProgress(op *fettlev1alpha1.Operation, s fettlev1alpha1.OperationStatus, now time.Time) fettlev1alpha1.OperationStatus {
	var state progress.State
	switch s.Phase {
	case fettlev1alpha1.OperationWaiting:
		state = progress.InProgress(s.Phase, s.Message)
	case fettlev1alpha1.OperationFailed:
		state = progress.Failed(s.Phase, s.Message)
	}
	s.Conditions = state.Apply(nil, op.Status.Conditions, 0, now)
	if op.Status.ObservedGeneration != 0 { // a stored status without one needs none, because the spec cannot change
		s.ObservedGeneration = op.Generation
	}
	return s
}

// resumePolicy executes an Operation with the action Resume.
func (p *pass) resumePolicy(ctx context.Context, op *fettlev1alpha1.Operation, policies []*fettlev1alpha1.RepairPolicy) error {
	name := op.Spec.RepairPolicy
	at := slices.IndexFunc(policies, func(policy *fettlev1alpha1.RepairPolicy) bool { return policy.Name == name })
	switch {
	case !p.o.Leadership.IsLeader():
		return nil
	case at < 0:
		return p.finishOperation(ctx, op, fettlev1alpha1.OperationFailed, fmt.Sprintf("RepairPolicy %s not found", name))
	case !repair.Resumable(&policies[at].Status):
		return p.finishOperation(ctx, op, fettlev1alpha1.OperationDone, fmt.Sprintf("RepairPolicy %s is not halted", name))
	}
	if err := p.o.Policies.Resume(ctx, policies[at], p.now); err != nil {
		return err
	}
	return p.finishOperation(ctx, op, fettlev1alpha1.OperationDone, fmt.Sprintf("resumed RepairPolicy %s", name))
}
