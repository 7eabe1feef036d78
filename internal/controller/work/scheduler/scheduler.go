// Package scheduler decides which nodes to admit. One goroutine runs a planning pass over all nodes when something has
// changed, at most a few times per second, and stores grants and waits in the ledger. It must not import the executor.
package scheduler

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/controller/repairpolicy"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/jobs"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/peers"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const (
	// minPassInterval is the minimum time between two planning passes.
	minPassInterval = 250 * time.Millisecond
	// passIntervalPerNode, times the node count, is that time in a large cluster. Passes then take no larger share of a CPU than with
	// 1,000 nodes.
	passIntervalPerNode = 250 * time.Microsecond
	// editIntervalPerNode replaces it after an edit of the desired state, such as a pause.
	editIntervalPerNode = 100 * time.Microsecond
	// backlogIntervalPerNode replaces it while granted nodes wait for the API server, because further grants would only wait too.
	backlogIntervalPerNode = 500 * time.Microsecond
	// resyncInterval is how often a pass runs when nothing has changed, for example to delete expired Operations.
	resyncInterval = 10 * time.Minute
)

// Gate watches the objects of the health gate.
type Gate interface {
	// UnreadyReasons returns one result per object: why it is not ready, "" if it is ready, or planner.NotRead. It is
	// never called concurrently.
	// A DaemonSet needs no pods on the dead nodes.
	UnreadyReasons(objects []fettlev1alpha1.GateObject, dead []*corev1.Node) []string
}

// Options configures a Scheduler.
type Options struct {
	env.API
	view.Settings
	Ledger      *ledger.Ledger
	HostWorks   *ledger.HostWorks
	Triggers    *env.Triggers
	Leadership  *env.Leadership
	Nodes       env.Nodes
	Agents      env.Agents
	Gate        Gate
	Leases      *peers.Leases
	NodeWrights *nodewrights.Manager
	Status      *nodewrights.Status
	Policies    *repairpolicy.Manager
	Jobs        *jobs.Watcher
	// Host returns the cached Host of a node without copying it, or nil.
	Host func(node string) *fettlev1alpha1.Host
	// Busy reports whether granted nodes wait for the API server.
	Busy func() bool
	// WakeWaiting reconciles the nodes that wait for pods or parts.
	WakeWaiting func()
	Log         logr.Logger

	// NodeWrightsKnown is true once the NodeWrights are cached.
	NodeWrightsKnown *atomic.Bool
}

// Scheduler runs the planning passes. Only Disruption is safe for concurrent use.
type Scheduler struct {
	o         Options
	nodeStore toolscache.Store
	// snapshotStale is true until the snapshot has been rebuilt.
	snapshotStale bool
	// finishedOps holds the finished Operations, even if the cache lags.
	finishedOps map[types.UID]fettlev1alpha1.OperationStatus
	// knownOps holds the records of Operations by key, so that a recreated one does not run again.
	knownOps map[string]knownOperation
	// exposures follows the nodes that each NodeWright has changed, by its name.
	exposures map[string]*harm.Exposure
	// nodePools has the NodePools whose startup taints are checked, by name.
	nodePools map[string]*nodePool
	// gated holds when each batch started to wait for its health gate.
	gated      map[gatedBatch]time.Time
	disruption atomic.Pointer[fettlev1alpha1.FleetDisruption]
}

// New returns a Scheduler. It does nothing until Run is called.
func New(o Options) *Scheduler {
	return &Scheduler{o: o, nodePools: map[string]*nodePool{}, exposures: map[string]*harm.Exposure{}, finishedOps: map[types.UID]fettlev1alpha1.OperationStatus{}, knownOps: map[string]knownOperation{}}
}

// Run runs a rate-limited planning pass whenever something has changed, until the context is cancelled. nodes is the
// store of the Node informer.
func (s *Scheduler) Run(ctx context.Context, nodes toolscache.Store) {
	s.nodeStore = nodes
	stop := s.o.Agents.FleetStopReason()
	verdict := pace.Tick(ctx, time.Second)
	lastPass := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.o.Triggers.Wakes():
		case <-verdict:
			now := s.o.Agents.FleetStopReason()
			again := s.o.Leadership.Regained()
			if again { // node metadata writes may have been skipped while leadership was uncertain
				s.o.Triggers.EnqueueAll(s.nodeStore)
			}
			if now != stop {
				s.o.WakeWaiting()
			} else if !again && !s.ownerChanged() && time.Since(lastPass) < resyncInterval {
				continue
			}
			stop = now
		}
		lastPass = time.Now()
		if err := s.runPass(ctx); err != nil && ctx.Err() == nil {
			s.o.Log.Error(err, "planning pass failed, retrying")
			s.o.Triggers.WakeAt(time.Now().Add(time.Second))
		}
		if !s.rest(ctx) {
			return
		}
	}
}

// rest waits for the minimum time between two passes. It returns false if the context is cancelled.
func (s *Scheduler) rest(ctx context.Context) bool {
	nodes := time.Duration(len(s.nodeStore.ListKeys()))
	start := time.Now()
	for backoff.Sleep(ctx, minPassInterval) {
		perNode := passIntervalPerNode
		switch {
		case s.o.Triggers.Invalidated():
			perNode = editIntervalPerNode
		case s.o.Busy():
			perNode = backlogIntervalPerNode
		}
		if time.Since(start) >= nodes*perNode {
			return true
		}
	}
	return false
}

// runPass refreshes the snapshot if it is stale, and then decides which nodes to admit.
func (s *Scheduler) runPass(ctx context.Context) error {
	previous := s.o.Ledger.Snapshot()
	if s.o.Triggers.TakeInvalidation() || previous == nil || s.ownerChanged() {
		s.snapshotStale = true
	}
	if s.snapshotStale {
		if err := s.refreshSnapshot(ctx); err != nil {
			return err
		}
		s.snapshotStale = false
	}
	return s.admitNodes(ctx, previous)
}

// runsRollouts reports whether the NodeWrights are known and this controller manages them.
func (s *Scheduler) runsRollouts() bool {
	return s.o.NodeWrightsKnown.Load() && s.o.Leadership.Foreign() == ""
}

// ownerChanged reports whether rollouts have been turned on or off since the snapshot was built.
func (s *Scheduler) ownerChanged() bool {
	snapshot := s.o.Ledger.Snapshot()
	return snapshot != nil && snapshot.Rollouts != s.runsRollouts()
}
