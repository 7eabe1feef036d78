package executor

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

const (
	// maxConcurrentDrains limits how many nodes run a drain step at the same time.
	maxConcurrentDrains = 32
	// terminationInterval is the least time between two drain steps while pods or volumes leave. Otherwise it is drainRetry.
	terminationInterval = time.Second
	// detachTimeout is how long to wait for volumes after the last pod has left. Kubernetes waits equally long before
	// it force-detaches a volume. After that the node counts as drained, because the interrupt may be what releases the
	// volumes.
	detachTimeout = 6 * time.Minute
	// notLeaderRetry is the requeue delay while leadership is uncertain. drainRetry is the delay while disruption is
	// forbidden, and after a failed drain step.
	notLeaderRetry, drainRetry = time.Second, 5 * time.Second
)

// awaitsCordon reports whether the planner's action must wait until the node is cordoned. The node is enqueued again then.
func (r *nodeReconciler) awaitsCordon(w source, next planner.Step) bool {
	if !next.Summary.Cordoned || w.hasCordoned(r.node) || next.Action == planner.RecordUndrained {
		return false
	}
	r.needsNodeWrite = true
	r.requeueAfter(next.RequeueAfter)
	return true
}

// advanceDrain executes an action of the planner that belongs to a drain.
func (r *nodeReconciler) advanceDrain(ctx context.Context, w source, s *admissionState, next planner.Step) error {
	switch next.Action {
	case planner.ListProtected, planner.DrainSlice, planner.DeleteSlice:
		if w.rules() != nil {
			return r.startDrainStep(ctx, w, s, next)
		}
	case planner.RecordWaitStart:
		w.amend(r, func(a *fettlev1alpha1.Admission) { planner.StartWait(a, r.now) })
	case planner.RecordWaitEnd:
		if !r.mustWait(true) { // a cordon may follow
			w.amend(r, func(a *fettlev1alpha1.Admission) { planner.EndWait(a, next.Unprotected) })
		}
	case planner.RecordDrainStart:
		w.amend(r, func(a *fettlev1alpha1.Admission) { planner.StartClock(a, r.now) })
	case planner.RecordClockStop:
		w.amend(r, func(a *fettlev1alpha1.Admission) { planner.StopClock(a, r.now, r.o.Agents.Unobserved()...) })
	case planner.RecordDrained:
		return r.confirmDrained(ctx, w, s.admission, next)
	case planner.RecordUndrained:
		r.executor.admissions.update(r.node.Name, w.key(), func(s *admissionState) {
			s.drain = nil
			s.protected = nil
			s.detachingSince = time.Time{}
			s.evictionsStarted = time.Time{}
		})
		w.amend(r, planner.Undrain)
		if m, is := w.(*maintenanceWork); is {
			maintenance.ForgetDrain(m.object)
		}
	}
	return nil
}

// startDrainStep checks for protected pods or runs a drain step in the background, unless the last step was too recent or
// nothing has changed since.
func (r *nodeReconciler) startDrainStep(ctx context.Context, w source, s *admissionState, next planner.Step) error {
	if s.drainRunning {
		return nil // the running step enqueues the node when it finishes
	}
	if r.mustWait(true) {
		return nil
	}
	interval := drainRetry
	if s.drain != nil && len(s.drain.Blocked) == 0 {
		interval = terminationInterval
	}
	if wait := s.lastDrainStep.Add(min(interval, next.RequeueAfter)).Sub(r.now); !s.lastDrainStep.IsZero() && wait > 0 {
		r.requeueAfter(wait)
		return nil
	}
	if next.Summary.Cordoned {
		if held, err := r.o.Leases.Hold(ctx, r.node, r.now); !held {
			return err // the Lease's watch enqueues the node
		}
	}
	if r.drainIsUnchanged(ctx, w, s, next) {
		r.requeueAfter(next.RequeueAfter)
		return nil
	}
	if recorded, err := r.recordDrainStart(ctx, w, next); recorded || err != nil {
		return err // the write enqueues the node
	}
	name := r.node.Name
	admission := s.admission
	r.executor.admissions.update(name, w.key(), func(s *admissionState) { s.drainRunning = true })
	r.executor.inDrainSlot(ctx, func() {
		protected, drained, err := r.drainStep(ctx, w, admission, next)
		r.executor.admissions.update(name, w.key(), func(s *admissionState) {
			s.drainRunning = false
			if s.admission != admission || err != nil {
				return
			}
			if drained != nil && next.Action == planner.DeleteSlice {
				drained.Deletes = 1
				if s.drain != nil {
					drained.Deletes += s.drain.Deletes
				}
			}
			s.recordDrainStep(protected, drained, time.Now())
		})
		if err != nil && ctx.Err() == nil {
			r.o.Log.Error(err, "drain failed, retrying", "node", name, "work", w.key())
			r.o.Triggers.Queue.AddAfter(name, drainRetry)
			return
		}
		r.o.Triggers.Enqueue(name)
	})
	return nil
}

// inDrainSlot runs a step of a drain in the background, once a slot is free.
func (e *Executor) inDrainSlot(ctx context.Context, step func()) {
	e.background.Go(func() {
		select {
		case e.drainSlots <- struct{}{}:
			defer func() { <-e.drainSlots }()
			step()
		case <-ctx.Done():
		}
	})
}

// mustWait reports whether an action must not start yet, and requeues the node if so. disrupts is true for a disruptive
// action.
func (r *nodeReconciler) mustWait(disrupts bool) bool {
	switch {
	case !r.o.Leadership.IsLeader():
		r.requeueAfter(notLeaderRetry)
	case r.isFleetPaused(), disrupts && r.o.Agents.FleetStopReason() != "":
		r.requeueAfter(drainRetry)
	default:
		return false
	}
	return true
}

// isFleetPaused reads the latest snapshot, which can be newer than that of this reconcile.
func (r *nodeReconciler) isFleetPaused() bool { return r.o.Ledger.Pause() != "" }

// mayEvict reports whether pods may still be evicted from the node under an admission. It uses the current state,
// because the work may have been stopped or the node deselected since the drain step started.
func (r *nodeReconciler) mayEvict(ctx context.Context, w source, admission string) bool {
	node := r.evictableNode(ctx)
	if node == nil {
		return false
	}
	s, _ := r.o.Ledger.Get(node.Name, w.key())
	admitted := r.executor.admissions.get(node.Name, w.key()).admission == admission && s.HoldReason() == ""
	return admitted && w.hasCordoned(node) && w.isWanted(r.o, node)
}

// evictableNode returns the latest version of the node, or nil if no work may evict its pods now.
func (r *nodeReconciler) evictableNode(ctx context.Context) *corev1.Node {
	if !r.o.Leadership.IsLeader() || r.o.Agents.FleetStopReason() != "" || r.isFleetPaused() {
		return nil
	}
	node, err := r.o.Nodes.LatestNode(ctx, r.node.Name)
	gone := err != nil || node == nil || node.UID != r.node.UID
	if gone || nodemeta.ForeignSign(node) != "" {
		return nil
	}
	return node
}

// drainRules returns the rules of work that is still wanted on the node.
func (r *nodeReconciler) drainRules(w source) drains.Rules {
	rules := w.rules().On(r.node, r.o.Namespace)
	if _, is := w.(rolloutWork); is {
		rules.Eviction.State.Started = r.executor.admissions.get(r.node.Name, w.key()).evictionsStarted
	}
	return rules
}

// drainStep returns the protected pods on the node. If there are none, it also evicts as many other pods as allowed and
// returns what remains.
func (r *nodeReconciler) drainStep(ctx context.Context, w source, admission string, next planner.Step) (protected, drained *planner.DrainProgress, err error) {
	rules := r.drainRules(w)
	if next.Action == planner.ListProtected && !rules.Protects() {
		return progressOfDrain(eviction.Progress{}), nil, nil
	}
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil {
		return nil, nil, err
	}
	protected = r.awaitedJobs(ctx, w, pods, next)
	if protected.Left > 0 || next.Action == planner.ListProtected {
		return protected, nil, nil
	}
	config := rules.Eviction
	config.DisableEviction = config.DisableEviction || next.Action == planner.DeleteSlice
	progress, err := r.executor.drainer.Step(ctx, r.node.Name, pods, config, drain.Hooks{
		MayEvict: func() bool {
			may := r.mayEvict(ctx, w, admission)
			r.executor.admissions.update(r.node.Name, w.key(), func(s *admissionState) {
				if may && s.evictionsStarted.IsZero() {
					s.evictionsStarted = eviction.StartTime(pods, time.Now())
				}
			})
			return may
		},
		Evicted: func(pod *corev1.Pod) { w.onEvicted(r.executor, pod) },
	})
	if err != nil {
		return nil, nil, err
	}
	r.reportAwaited(pods, progress.Remaining, w.cause())
	if progress.Detaching() && r.volumeWaitExpired(w, admission) {
		r.o.Log.Info("timed out waiting for volume detach, continuing", "node", r.node.Name, "work", w.key(), "volumes", progress.String())
		progress.Remaining = nil
	}
	if m, is := w.(*maintenanceWork); is && next.Action == planner.RecordDrained { // this step does not run in the background
		m.left = progress.Left
	}
	return protected, progressOfDrain(progress), nil
}

// awaitedJobs describes the protected pods, and notifies their owners.
func (r *nodeReconciler) awaitedJobs(ctx context.Context, w source, pods []corev1.Pod, next planner.Step) *planner.DrainProgress {
	var jobs []eviction.Remaining
	if !next.Unprotected {
		jobs = r.besideOtherWork(r.drainRules(w)).Protected(pods, r.watchedBudgets(ctx))
	}
	r.reportAwaited(pods, jobs, w.cause())
	return progressOfDrain(eviction.Progress{Remaining: jobs})
}

// volumeWaitExpired reports whether detachTimeout has passed since its first call for an admission.
func (r *nodeReconciler) volumeWaitExpired(w source, admission string) (enough bool) {
	r.executor.admissions.update(r.node.Name, w.key(), func(s *admissionState) {
		if s.admission != admission {
			return
		}
		if s.detachingSince.IsZero() {
			s.detachingSince = time.Now()
		}
		enough = time.Since(s.detachingSince) >= detachTimeout
	})
	return enough
}

func progressOfDrain(p eviction.Progress) *planner.DrainProgress {
	out := &planner.DrainProgress{Left: len(p.Remaining), Detaching: p.Detaching(), RequeueAfter: planner.ResyncInterval}
	if len(p.Remaining) == 0 {
		return out
	}
	out.Message = p.String()
	out.InLaterRounds = p.InLaterRounds()
	out.Evicting = slices.ContainsFunc(p.Remaining, func(r eviction.Remaining) bool { return r.Reason == eviction.Terminating })
	for _, reason := range p.Blocked() {
		out.Blocked = append(out.Blocked, string(reason))
	}
	return out
}

// confirmDrained checks the pods once more and then marks the admission as drained. The check catches a pod that was
// bound just before the cordon.
func (r *nodeReconciler) confirmDrained(ctx context.Context, w source, admission string, next planner.Step) error {
	if w.rules() == nil || r.mustWait(true) {
		return nil
	}
	// From here on, an uncordon must be detected instead of silently reverted. The next reconcile records the actual
	// state.
	r.o.Ledger.SetDrained(r.node.Name, w.key(), true)
	protected, drained, err := r.drainStep(ctx, w, admission, next)
	if err != nil {
		return fmt.Errorf("verify that node %s is drained: %w", r.node.Name, err)
	}
	if protected.Left == 0 && drained.Left == 0 {
		w.amend(r, func(a *fettlev1alpha1.Admission) { a.Drained, a.NotAfter = true, notAfter(r.now) })
		if m, is := w.(*maintenanceWork); is {
			maintenance.RecordPodsLeft(m.object, m.left, r.now)
		}
		return nil
	}
	r.executor.admissions.update(r.node.Name, w.key(), func(s *admissionState) { s.recordDrainStep(protected, drained, r.now) })
	r.o.Triggers.Enqueue(r.node.Name)
	return nil
}
