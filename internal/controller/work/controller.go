// Package work runs rollouts and Maintenances with the same admission, drain, cordon and health gate. NodeWrights and
// Maintenances are its two sources of work. The CRDs of NodeWrights are optional.
//
// This package has the watches and the start-up. The scheduler decides which nodes to admit, the executor reconciles each
// node, and the ledger holds the state that those two share.
package work

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/controller/repairpolicy"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/executor"
	"github.com/fettle-dev/fettle/internal/controller/work/external"
	"github.com/fettle-dev/fettle/internal/controller/work/jobs"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/peers"
	"github.com/fettle-dev/fettle/internal/controller/work/scheduler"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// crdPollInterval is the time between checks for missing CRDs.
const crdPollInterval = 5 * time.Second

// Discovery reports whether the optional CRDs are installed.
type Discovery interface {
	// ServesNodeWrights reports whether the API server serves the NodeWright kinds.
	ServesNodeWrights(context.Context) (bool, error)
}

// Options configures a Controller. All fields but PullSecret and Skipper are required.
type Options struct {
	env.API
	view.Settings
	// Informers fill API.Cache with Nodes, Hosts, HostWorks (see ledger.Trim), NodeWrights, DeploymentPolicies, FleetPolicies,
	// Operations, Maintenances, RepairPolicies, the ConfigMaps in Namespace, and VolumeAttachments (see drain.TrimVolume).
	Informers cache.Informers
	// Pods watches pods and their PodDisruptionBudgets, which the informers do not hold.
	Pods client.WithWatch
	// PullSecret and Workers are as in executor.Options.
	PullSecret string
	Workers    int

	Discovery Discovery
	Authority env.Authority
	Nodes     env.Nodes
	Agents    env.Agents
	// TookOver returns a channel that is closed once Agents knows what earlier leaders have observed.
	TookOver func() <-chan struct{}
	Observer env.Observer
	Gate     scheduler.Gate
	// External makes the requests of external steps.
	External external.Requester
	// Leases are the node Leases of medik8s.
	Leases  *peers.Leases
	Skipper pace.Skipper
	Log     logr.Logger
}

// Controller runs rollouts and Maintenances. Create it with New.
type Controller struct {
	o         Options
	triggers  *env.Triggers
	ledger    *ledger.Ledger
	hostWorks *ledger.HostWorks
	// hosts is the store of the Host informer. It is set before the first pass.
	hosts toolscache.Store

	scheduler   *scheduler.Scheduler
	executor    *executor.Executor
	nodeWrights *nodewrights.Manager
	status      *nodewrights.Status
	policies    *repairpolicy.Manager

	// nodeWrightsKnown is true once the CRDs of NodeWrights are installed and their objects are cached.
	nodeWrightsKnown atomic.Bool
}

// New returns a Controller. It does nothing until Start is called.
func New(o Options) *Controller {
	c := &Controller{o: o, triggers: env.NewTriggers(pace.QueueName(o.Skipper, "rollouts")), ledger: ledger.New(), hostWorks: &ledger.HostWorks{Cache: o.Cache, Live: o.Live}}
	leadership := &env.Leadership{Of: o.Authority}
	c.status = nodewrights.NewStatus(nodewrights.StatusOptions{API: o.API, Ledger: c.ledger, Leadership: leadership, Observer: o.Observer, Busy: c.Busy, Log: o.Log})
	c.executor = executor.New(executor.Options{
		API: o.API, Settings: o.Settings, PullSecret: o.PullSecret, Workers: o.Workers, Log: o.Log,
		Ledger: c.ledger, HostWorks: c.hostWorks, Triggers: c.triggers, Leadership: leadership,
		Nodes: o.Nodes, Agents: o.Agents, Observer: o.Observer, Leases: o.Leases, External: o.External,
		Status: c.status, Watches: o.Pods,
	})
	c.nodeWrights = nodewrights.NewManager(nodewrights.Options{
		API: o.API, Status: c.status, Triggers: c.triggers, Leadership: leadership, Withholding: c.executor.Withholding, Log: o.Log,
	})
	c.policies = repairpolicy.NewManager(repairpolicy.Options{
		API: o.API, Ledger: c.ledger, Triggers: c.triggers, Leadership: leadership, External: o.External, Log: o.Log,
	})
	c.scheduler = scheduler.New(scheduler.Options{
		API: o.API, Settings: o.Settings, Log: o.Log,
		Ledger: c.ledger, HostWorks: c.hostWorks, Triggers: c.triggers, NodeWrightsKnown: &c.nodeWrightsKnown, Leadership: leadership,
		Nodes: o.Nodes, Agents: o.Agents, Gate: o.Gate, Host: c.storedHost, Leases: o.Leases, WakeWaiting: c.executor.WakeWaiting,
		NodeWrights: c.nodeWrights, Status: c.status, Policies: c.policies, Jobs: &jobs.Watcher{Client: o.Pods, Namespace: o.Namespace, Wake: c.triggers.Wake}, Busy: c.Busy,
	})
	return c
}

// NeedLeaderElection returns true, because only the leader may admit nodes.
func (c *Controller) NeedLeaderElection() bool { return true }

// Start runs the controller until the context is cancelled.
func (c *Controller) Start(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	defer c.triggers.Queue.ShutDown()
	if !c.startSources(ctx) {
		return nil
	}
	if err := c.registerHandlers(ctx); err != nil {
		return err
	}
	nodes, err := c.nodeStore(ctx)
	if err != nil {
		return err
	}
	if c.hosts, err = c.hostStore(ctx); err != nil {
		return err
	}
	if !c.retry(ctx, func() error { return c.catchUp(ctx) }) {
		return nil
	}
	select {
	case <-c.o.TookOver():
	case <-ctx.Done():
		return nil
	}
	c.triggers.InvalidateSnapshot()
	running.Go(func() { c.waitForNodeWrights(ctx) })
	running.Go(func() { c.status.Run(ctx) })
	running.Go(func() { c.scheduler.Run(ctx, nodes) })
	running.Go(func() { c.executor.Run(ctx) })
	<-ctx.Done()
	return nil
}

func (c *Controller) hostStore(ctx context.Context) (toolscache.Store, error) {
	informer, err := c.o.Informers.GetInformer(ctx, &fettlev1alpha1.Host{}) // waits until it has synced
	if err != nil {
		return nil, fmt.Errorf("watch Hosts: %w", err)
	}
	return nodestore.Of(informer)
}

func (c *Controller) storedHost(node string) *fettlev1alpha1.Host {
	return nodestore.Host(c.hosts, node)
}

// Enqueue schedules a reconcile of a node.
func (c *Controller) Enqueue(node string) { c.triggers.Enqueue(node) }

// Wake schedules a planning pass. Call it after a change that the Controller does not watch.
func (c *Controller) Wake() { c.triggers.Wake() }

// DesiredMetadata returns the metadata that NodeWrights and Maintenances require on a node.
func (c *Controller) DesiredMetadata(node *corev1.Node) nodemeta.Desired {
	return c.executor.DesiredMetadata(node)
}

// OnNodeWritten notifies the Controller that the result of DesiredMetadata has been written to a node.
func (c *Controller) OnNodeWritten(node *corev1.Node) { c.Enqueue(node.Name) }

// Busy reports whether admitted nodes wait for the API server, so that less urgent writes should wait too.
func (c *Controller) Busy() bool { return c.executor.Busy() }

// PlannedDowntime returns the deadline for a node's admitted reboot, or the zero time if the node is not rebooting.
func (c *Controller) PlannedDowntime(node string) time.Time { return c.ledger.Downtime(node) }

// MaintenancesOf returns the Maintenances of a node name. They must not be modified.
func (c *Controller) MaintenancesOf(node string) []*fettlev1alpha1.Maintenance {
	return c.ledger.HistoryOf(node)
}

// StoreUnconfirmed names, among the annotations of the watchdog Lease, the Maintenances that may no longer be safe to switch off.
func (c *Controller) StoreUnconfirmed(annotations map[string]string, now time.Time) {
	c.executor.StoreUnconfirmed(annotations, now)
}

// Disruption returns the usage of the cluster-wide disruption budget, or nil if there is none.
func (c *Controller) Disruption() *fettlev1alpha1.FleetDisruption { return c.scheduler.Disruption() }

// Paused reports whether the controller obeys a fleet-wide pause.
func (c *Controller) Paused() bool { return c.ledger.Pause() != "" }

// MissingGateObjects describes the objects of the health gate that do not exist or cannot be read.
func (c *Controller) MissingGateObjects() []string { return c.scheduler.MissingGateObjects() }

// Reports returns the counts of each NodeWright whose nodes have all been reconciled.
func (c *Controller) Reports() []status.Report { return c.status.Reports() }

// RepairReport returns the state of repair and maintenance, or nil if no pass has evaluated it.
func (c *Controller) RepairReport() *repairpolicy.Report { return c.policies.Report() }
