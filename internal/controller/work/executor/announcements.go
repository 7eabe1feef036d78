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

// announcementPeriod is the time between the events for one planned eviction. By default, the API server deletes an event after an hour.
const announcementPeriod = 50 * time.Minute

// announcement is what the owners of a node's jobs were last told.
type announcement struct {
	// requests are those that plan an eviction.
	requests []*fettlev1alpha1.Maintenance
	period   time.Time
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

// periodOf returns the start of a node's current announcementPeriod. It differs between nodes, so that their events do not come at once.
func periodOf(node string, now time.Time) time.Time {
	offset := time.Duration(crc32.ChecksumIEEE([]byte(node))) * time.Second % announcementPeriod
	return now.Add(-offset).Truncate(announcementPeriod).Add(offset)
}

// announceEvictions keeps an event about each planned eviction on the job, and emits another when that is called off.
func (r *nodeReconciler) announceEvictions(ctx context.Context) {
	history := r.o.Ledger.HistoryOf(r.node.Name)
	was := r.executor.announcements.get(r.node.Name)
	is := announcement{period: periodOf(r.node.Name, r.now)}
	for _, m := range history {
		if maintenance.PlansEviction(m) {
			is.requests = append(is.requests, m)
			r.requeueAfter(is.period.Add(announcementPeriod).Sub(r.now))
		}
	}
	isUnchanged := slices.Equal(was.requests, is.requests) && (was.period.Equal(is.period) || len(is.requests) == 0)
	if isUnchanged || !r.o.Leadership.IsLeader() {
		return
	}
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil {
		r.requeueAfter(evictionRetry)
		return
	}
	for _, m := range was.requests {
		if isCalledOff(m, history) {
			r.tellJobs(ctx, m, pods, maintenance.EventPodSpared, "Fettle no longer plans to evict pod %s from node %s for %s", "")
		}
	}
	for _, m := range is.requests {
		r.tellJobs(ctx, m, pods, maintenance.EventPodAwaited, "pod %s must leave node %s for %s", "; "+maintenance.DescribeEviction(m))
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

// tellJobs emits an event for each job that a request protects until its date. format takes the pod, the node and the cause.
func (r *nodeReconciler) tellJobs(ctx context.Context, m *fettlev1alpha1.Maintenance, pods []corev1.Pod, reason, format, suffix string) {
	rules := drains.RulesFor(r.snapshot.Protected, m, false).On(r.node, r.o.Namespace)
	jobs := rules.Protected(pods, r.watchedBudgets(ctx))
	for i := range pods {
		pod := &pods[i]
		isJob := slices.ContainsFunc(jobs, func(job eviction.Remaining) bool { return job.UID == pod.UID })
		if !isJob || pod.DeletionTimestamp != nil || eviction.RunsSlurmJobs(pod) {
			continue
		}
		event := podEvent(pod, corev1.EventTypeNormal, reason, "Wait", fmt.Sprintf(format, pod.Name, r.node.Name, maintenance.EvictionCause(m))+suffix)
		event.OnceFor += fmt.Sprint(m.UID, m.Generation, periodOf(r.node.Name, r.now).Unix())
		r.o.Events.Add(event)
	}
}
