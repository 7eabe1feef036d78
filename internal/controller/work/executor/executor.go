// Package executor runs admitted work. Its workers reconcile one node at a time with planner.Next and maintenance.Next, at
// a cost that does not depend on the size of the fleet. Drains run in background goroutines.
//
// It writes HostWorks and the status of Maintenances. For Nodes it only provides the desired metadata, and continues once
// that has been written. It must not import the scheduler.
package executor

import (
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/external"
	"github.com/fettle-dev/fettle/internal/controller/work/follow"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/peers"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// foreignPollInterval is the time between reconciles of a node while another controller takes over the NodeWrights.
const foreignPollInterval = time.Second

// Options configures an Executor.
type Options struct {
	env.API
	view.Settings
	// PullSecret names the Secret in Namespace with the credentials for pulling packages. It may be empty.
	PullSecret string
	// Workers is the number of nodes that are reconciled concurrently.
	Workers int
	// Watches follows the pods and PodDisruptionBudgets that nodes wait for.
	Watches client.WithWatch

	Ledger     *ledger.Ledger
	HostWorks  *ledger.HostWorks
	Triggers   *env.Triggers
	Leadership env.Authority
	Nodes      env.Nodes
	Agents     env.Agents
	Observer   env.Observer
	Leases     *peers.Leases
	External   external.Requester
	Status     *nodewrights.Status
	Log        logr.Logger
}

// Executor reconciles nodes. It is safe for concurrent use.
type Executor struct {
	o          Options
	plans      *planWriter
	limiter    *admissionLimiter
	admissions admissionStore
	evictions  *evictionStore
	drainer    *drain.Drainer
	pods       follow.PodLists
	// budgets are never released, because they are few. A watch that no node needs is not renewed.
	budgets *follow.Lists[policyv1.PodDisruptionBudget]
	// drainSlots limits the number of concurrent drains. background tracks the running goroutines.
	drainSlots chan struct{}
	background sync.WaitGroup
	// newParts has the names of the nodes whose parts have changed since their last reconcile.
	newParts sync.Map

	confirmations confirmations
	announcements announcements
}

// New returns an Executor. It does nothing until Run is called.
func New(o Options) *Executor {
	return &Executor{
		o:          o,
		plans:      &planWriter{client: o.Client, known: o.HostWorks},
		limiter:    newAdmissionLimiter(o.Workers, o.Triggers.Queue.Add),
		admissions: admissionStore{nodes: map[string]map[string]*admissionState{}},
		evictions:  newEvictionStore(o.Ledger),
		drainer:    drain.New(o.Live, o.Cache, o.Client),
		pods:       follow.Pods(o.Watches, o.Triggers.Enqueue),
		budgets:    follow.Budgets(o.Watches, o.Triggers.Enqueue),
		drainSlots: make(chan struct{}, maxConcurrentDrains),

		confirmations: confirmations{uids: sets.New[types.UID]()},
		announcements: announcements{byNode: map[string]announcement{}},
	}
}

// Run reconciles nodes until the queue is shut down, and then waits for the drains.
func (e *Executor) Run(ctx context.Context) {
	for range e.o.Workers {
		e.background.Go(func() { e.runWorker(ctx) })
	}
	e.background.Wait()
}

// Busy reports whether admitted nodes wait for the API server, so that less urgent writes should wait too.
func (e *Executor) Busy() bool { return e.limiter.hasWaiters() }

// runWorker reconciles nodes until the queue is shut down.
func (e *Executor) runWorker(ctx context.Context) {
	for {
		node, shutdown := e.o.Triggers.Queue.Get()
		if shutdown {
			return
		}
		delay, err := e.reconcileNode(ctx, node)
		switch {
		case err != nil && ctx.Err() == nil:
			e.o.Log.Error(err, "node rollout reconcile failed, retrying", "node", node)
			e.o.Triggers.Queue.AddRateLimited(node)
		case err == nil:
			e.o.Triggers.Queue.Forget(node)
			if delay > 0 {
				e.o.Triggers.Queue.AddAfter(node, delay)
			}
		}
		e.o.Triggers.Queue.Done(node)
	}
}

// forgetNode drops all state of a deleted node.
func (e *Executor) forgetNode(node string) {
	e.o.HostWorks.Forget(node)
	e.admissions.removeNode(node)
	e.pods.Release(node, node)
	e.newParts.Delete(node)
	e.announcements.set(node, announcement{})
	e.o.Status.RemoveNode(node, e.o.Ledger.RemoveNode(node))
	e.o.Triggers.Wake()
}
