package executor

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// announcementPeriod returns the time between the events for one planned eviction. By default, the API server deletes an event after an
// hour. The time differs between nodes, so that their events do not keep coming at once.
func announcementPeriod(node string) time.Duration {
	const shortest, spread = 40 * time.Minute, 15 * time.Minute
	return shortest + time.Duration(crc32.ChecksumIEEE([]byte(node)))*time.Second%spread
}

// announcement is the planned eviction in the last event for a node's jobs.
type announcement struct {
	// requests are those that plan an eviction.
	requests []*fettlev1alpha1.Maintenance
	// renewal is when the events are repeated.
	renewal time.Time
}

// announcements has them by node name. A new leader starts with none, and announces again.
type announcements struct {
	mu     sync.Mutex
	byNode map[string]announcement // guarded by mu
}

func (a *announcements) get(node string) announcement {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byNode[node]
}

func (a *announcements) set(node string, value announcement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.byNode[node] = value
	if len(value.requests) == 0 {
		delete(a.byNode, node)
	}
}

// announceEvictions keeps an event about each planned eviction on the job, and emits another when that is called off.
func (r *nodeReconciler) announceEvictions(ctx context.Context) {
	history := r.o.Ledger.HistoryOf(r.node.Name)
	was := r.executor.announcements.get(r.node.Name)
	is := announcement{renewal: was.renewal}
	if !r.now.Before(was.renewal) {
		is.renewal = r.now.Add(announcementPeriod(r.node.Name))
	}
	for _, m := range history {
		if maintenance.PlansEviction(m) {
			is.requests = append(is.requests, m)
			r.requeueAfter(is.renewal.Sub(r.now))
		}
	}
	isUnchanged := slices.Equal(was.requests, is.requests) && (was.renewal.Equal(is.renewal) || len(is.requests) == 0)
	if isUnchanged || !r.o.Leadership.IsLeader() {
		return
	}
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil {
		r.requeueAfter(evictionRetry)
		return
	}
	tell := func(m *fettlev1alpha1.Maintenance, reason, format, suffix string) {
		for _, pod := range r.evictableJobs(ctx, m, pods) {
			event := podEvent(&pod, corev1.EventTypeNormal, reason, "Wait", fmt.Sprintf(format, pod.Name, r.node.Name, maintenance.EvictionCause(m))+suffix)
			event.OnceFor += fmt.Sprint(m.UID, m.Generation, is.renewal.Unix())
			r.o.Events.Add(event)
		}
	}
	for _, m := range was.requests {
		if isCalledOff(m, history) {
			tell(m, maintenance.EventPodSpared, "Fettle no longer plans to evict pod %s from node %s for %s", "")
		}
	}
	for _, m := range is.requests {
		tell(m, maintenance.EventPodAwaited, "pod %s must leave node %s for %s", "; "+maintenance.DescribeEviction(m))
	}
	r.executor.announcements.set(r.node.Name, is)
}

// isCalledOff reports whether a request that has planned an eviction now leaves the jobs alone.
func isCalledOff(was *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) bool {
	return !slices.ContainsFunc(history, func(m *fettlev1alpha1.Maintenance) bool {
		evictsNow := maintenance.IsPending(m) && maintenance.RankOf(m) == planner.RankNow
		return m.UID == was.UID && (maintenance.PlansEviction(m) || evictsNow || maintenance.Acted(m))
	})
}

// evictableJobs returns the pods that a request protects until its date, and would evict then.
func (r *nodeReconciler) evictableJobs(ctx context.Context, m *fettlev1alpha1.Maintenance, pods []corev1.Pod) []corev1.Pod {
	jobs := drains.RulesFor(r.snapshot.Protected, m, false).On(r.node, r.o.Namespace).Protected(pods, r.watchedBudgets(ctx))
	return slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool {
		isJob := slices.ContainsFunc(jobs, func(job eviction.Remaining) bool { return job.UID == pod.UID })
		return !isJob || pod.DeletionTimestamp != nil || eviction.RunsSlurmJobs(&pod)
	})
}
