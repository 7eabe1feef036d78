package executor

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

const (
	// newFaultTime is how long the pods are followed after a change of the faults or the end of a hit pod, because the status of a
	// pod can arrive later.
	newFaultTime = time.Minute
	// faultyGPUWork names the gpuWatch in the admissionStore. No NodeWright can have this name.
	faultyGPUWork = "/gpus"
)

// gpuWatch is the state of the search for the pods on a node's faulty GPUs.
type gpuWatch struct {
	faults []fettlev1alpha1.HostFault
	// next is the earliest time of the next search, because a node can reject a pod every second.
	next time.Time
	// clearSince is since when the searches have found no running pod, or zero.
	clearSince time.Time
	ended      bool
}

// tendFaultyGPUs reports the pods on the node's faulty GPUs, and evicts those that must leave before a drain. It only logs errors, because they
// must not delay the repair.
func (r *nodeReconciler) tendFaultyGPUs(ctx context.Context) {
	faults := gpupods.Faults(r.host)
	if len(faults) == 0 {
		r.executor.admissions.remove(r.node.Name, faultyGPUWork)
		return
	}
	state := r.executor.admissions.syncWithPlan(r.node.Name, faultyGPUWork, nil)
	watch := state.gpuWatch
	if !equality.Semantic.DeepEqual(watch.faults, faults) {
		watch = gpuWatch{faults: faults}
	}
	if watch.ended {
		return
	}
	r.followsPods = true
	if r.now.Before(watch.next) {
		r.requeueAfter(watch.next.Sub(r.now))
		return
	}
	hits, err := r.recordHits(ctx)
	if !state.drainRunning {
		err = cmp.Or(err, r.evictCrashed(ctx, hits, state.notEvicted))
	}
	if err != nil && ctx.Err() == nil {
		r.o.Log.Error(err, "cannot check the pods of a faulty GPU, retrying", "node", r.node.Name)
	}
	watch.next = r.now.Add(evictionRetry)
	switch {
	case err != nil, slices.ContainsFunc(hits, gpupods.Hit.Crashed), slices.ContainsFunc(hits, gpupods.Hit.RunsBroken): // a new permit is no event
		watch.clearSince = time.Time{}
		r.requeueAfter(evictionRetry)
	case slices.ContainsFunc(hits, gpupods.Hit.Runs):
		watch.clearSince = time.Time{}
	default:
		watch.clearSince = cmp.Or(watch.clearSince, r.now)
		left := newFaultTime - r.now.Sub(watch.clearSince)
		watch.ended = left <= 0
		r.followsPods = !watch.ended
		r.requeueAfter(left)
	}
	r.executor.admissions.update(r.node.Name, faultyGPUWork, func(s *admissionState) { s.gpuWatch = watch })
}

// recordHits notifies the owners of the pods that the faults have hit, and adds their workloads to the Host.
func (r *nodeReconciler) recordHits(ctx context.Context) ([]gpupods.Hit, error) {
	pods, err := r.watchedPods(ctx)
	if err != nil {
		return nil, err
	}
	hits := gpupods.Hits(r.node, r.host, pods)
	for _, hit := range hits {
		r.executor.reportHit(hit)
	}
	return hits, hosts.SetWorkloads(ctx, r.o.Client, r.host, gpupods.Workloads(r.host.Status.Workloads, hits))
}

// evictCrashed evicts the crashed pods in the background, unless the watched pods show that it would only leave the same ones as
// the last time.
func (r *nodeReconciler) evictCrashed(ctx context.Context, watched []gpupods.Hit, last []eviction.Remaining) error {
	name := r.node.Name
	mayLeave := func(hit gpupods.Hit) bool {
		config, evicts := repair.CrashEviction(hit, r.node, r.o.Ledger.CrashPermits(name), r.now)
		if !evicts {
			return false
		}
		plan, err := r.executor.drainer.Plan(ctx, name, config, []corev1.Pod{*hit.Pod})
		r.executor.reportBlockedCrash(hit, plan.Remaining)
		return err == nil && !r.staysRefused(ctx, plan, config, last)
	}
	if !slices.ContainsFunc(watched, mayLeave) || r.evictableNode(ctx) == nil {
		return nil
	}
	pods, err := r.executor.drainer.Pods(ctx, name)
	if err != nil {
		return err
	}
	crashed := map[*corev1.Pod]gpupods.Hit{}
	for _, hit := range slices.Backward(gpupods.Hits(r.node, r.host, pods)) { // the first fault of a pod stays
		if _, evicts := repair.CrashEviction(hit, r.node, r.o.Ledger.CrashPermits(name), r.now); evicts {
			crashed[hit.Pod] = hit
		}
	}
	r.executor.admissions.update(name, faultyGPUWork, func(s *admissionState) { s.drainRunning = true })
	r.executor.inDrainSlot(ctx, func() {
		var remaining []eviction.Remaining
		for _, hit := range crashed {
			remaining = append(remaining, r.evictCrashedPod(ctx, hit)...)
		}
		r.executor.admissions.update(name, faultyGPUWork, func(s *admissionState) {
			s.drainRunning = false
			s.notEvicted = remaining
		})
		r.o.Triggers.Enqueue(name)
	})
	return nil
}

// evictCrashedPod decides again with the latest state, and evicts the pod if a drain would. It returns the result of Evict.
func (r *nodeReconciler) evictCrashedPod(ctx context.Context, hit gpupods.Hit) []eviction.Remaining {
	node := r.evictableNode(ctx)
	if node == nil {
		return nil
	}
	permits := r.o.Ledger.CrashPermits(node.Name)
	config, evicts := repair.CrashEviction(hit, node, permits, time.Now())
	if !evicts {
		return nil
	}
	pods := []corev1.Pod{*hit.Pod}
	plan, err := r.executor.drainer.Plan(ctx, node.Name, config, pods)
	if err != nil {
		return nil // the cache has stopped
	}
	remaining := r.executor.drainer.Evict(ctx, plan, config, drain.Hooks{
		MayEvict: func() bool { return r.evictableNode(ctx) != nil },
		Evicted: func(pod *corev1.Pod) {
			if permits.Repair != nil && !hit.Crashed() {
				r.executor.recordEviction(permits.Repair, pod)
				return
			}
			r.executor.recordCrashEviction(hit)
		},
	})
	r.executor.reportBlockedCrash(hit, remaining)
	return remaining
}
