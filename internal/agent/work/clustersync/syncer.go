package clustersync

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/watch"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// API is the part of the Kubernetes client that the Syncer uses. Each method must apply its own timeout.
type API interface {
	ListHostWork(ctx context.Context, name string) (items []*fettlev1alpha1.HostWork, resourceVersion string, err error)
	WatchHostWork(ctx context.Context, name, resourceVersion string, d time.Duration) (watch.Interface, error)
	WriteHostWorkStatus(ctx context.Context, name string, uid types.UID, status fettlev1alpha1.HostWorkStatus) (resourceVersion string, err error)
	ConfigMap(ctx context.Context, namespace, name string) (map[string]string, error)
	NodeMetadata(ctx context.Context, name string) (labels, annotations map[string]string, taints []string, err error)
}

// Worker applies the work to the host. Its methods must not block.
type Worker interface {
	// MissingConfigs returns the ConfigMaps that spec references and the worker has not cached.
	MissingConfigs(spec *fettlev1alpha1.HostWorkSpec) []fettlev1alpha1.PlannedConfig
	// SetHostWork passes a snapshot of the HostWork and its stored status.
	SetHostWork(d plan.Snapshot, stored fettlev1alpha1.HostWorkStatus)
	// Status returns the status to write to the HostWork. ok is false until there is one.
	Status() (s fettlev1alpha1.HostWorkStatus, ok bool)
	// StatusStored passes the status that the API server has.
	StatusStored(s fettlev1alpha1.HostWorkStatus)
}

// Options configures a Syncer.
type Options struct {
	// Node is the name of the Node and of the HostWork. NodeUID returns the UID of the Node, or "" while it is unknown.
	Node    string
	NodeUID func() types.UID
	// Namespace is the namespace of the ConfigMaps.
	Namespace string
	Worker    Worker
	Log       *slog.Logger
}

// Syncer synchronizes the HostWork between the API server and the worker.
type Syncer struct {
	o    Options
	api  API
	wake chan struct{}

	mu sync.Mutex
	// observed is the latest HostWork from the watch, or nil if it does not exist. listed is true once the watch has
	// synced. Both are guarded by mu.
	observed *fettlev1alpha1.HostWork
	listed   bool
	// relisted is true from a list until the next pass. Guarded by mu.
	relisted bool

	// Only the goroutine of Run uses the following fields.

	// last identifies the last snapshot that was passed on completely, and tried the last one that was attempted.
	last, tried snapshotKey
	// labels, annotations and taints are the Node's metadata, read for metadataKey.
	labels, annotations map[string]string
	taints              []string
	metadataKey         string
	deliveries, writes  retryState
	// stored is the status in the API server. storedUID and version are the UID and resource version of that HostWork.
	stored    fettlev1alpha1.HostWorkStatus
	storedUID types.UID
	version   string
	// pendingSince is the time of the oldest unwritten change that is not urgent, or zero if there is none.
	pendingSince time.Time
}

// snapshotKey distinguishes one snapshot from the next.
type snapshotKey struct {
	delivered bool
	node      types.UID
	version   string
}

// New returns a Syncer. Call Run to start it.
func New(api API, o Options) *Syncer { return &Syncer{o: o, api: api, wake: make(chan struct{}, 1)} }

// Wake requests a reconcile pass. It does not block.
func (c *Syncer) Wake() {
	select {
	case c.wake <- struct{}{}:
	default: // a pass is already pending
	}
}

// Run synchronizes until ctx is done.
func (c *Syncer) Run(ctx context.Context) {
	watcher := &reporter.Watch[*fettlev1alpha1.HostWork]{
		Name: c.o.Node, Kind: "hostwork", List: c.api.ListHostWork, Start: c.api.WatchHostWork, OnChange: c.onHostWork, OnList: c.onList, Log: c.o.Log,
	}
	var wg sync.WaitGroup
	wg.Go(func() { watcher.Run(ctx) })
	defer wg.Wait()
	for ctx.Err() == nil {
		timer := time.NewTimer(c.reconcile(ctx, time.Now()))
		select {
		case <-ctx.Done():
		case <-c.wake:
		case <-timer.C:
		}
		timer.Stop()
	}
}

func (c *Syncer) onHostWork(work *fettlev1alpha1.HostWork, _ bool) {
	c.mu.Lock()
	c.observed, c.listed = work, true
	c.mu.Unlock()
	c.Wake()
}

func (c *Syncer) onList(work *fettlev1alpha1.HostWork) {
	c.mu.Lock()
	c.observed = work
	c.listed = true
	c.relisted = true
	c.mu.Unlock()
	c.Wake()
}

// idleInterval is the time between passes when there is nothing to do.
const idleInterval = time.Hour

// reconcile runs one pass and returns the time until the next.
func (c *Syncer) reconcile(ctx context.Context, now time.Time) time.Duration {
	c.mu.Lock()
	work, listed := c.observed, c.listed
	if c.relisted { // after a restore of etcd, resource versions go back and generations repeat
		c.relisted = false
		c.version = ""
		c.last = snapshotKey{}
	}
	c.mu.Unlock()
	node := c.o.NodeUID()
	if !listed || node == "" {
		return idleInterval
	}
	c.updateStored(work)
	next := min(c.syncSpec(ctx, work, node, now), c.syncStatus(ctx, work, node, now))
	c.o.Worker.StatusStored(c.stored)
	return next
}

// updateStored records the status of the observed HostWork. It ignores a watch event that is older than the last write.
func (c *Syncer) updateStored(work *fettlev1alpha1.HostWork) {
	if work == nil {
		c.storedUID, c.version = "", ""
		return
	}
	if order, err := resourceversion.CompareResourceVersion(work.ResourceVersion, c.version); c.storedUID == work.UID && err == nil && order <= 0 {
		return
	}
	c.storedUID, c.version, c.stored = work.UID, work.ResourceVersion, work.Status
}

// syncSpec passes the HostWork to the worker if it has changed, or if part of it could not be read earlier.
func (c *Syncer) syncSpec(ctx context.Context, work *fettlev1alpha1.HostWork, node types.UID, now time.Time) time.Duration {
	key := snapshotKey{delivered: true, node: node}
	d := plan.Snapshot{Node: node}
	var stored fettlev1alpha1.HostWorkStatus
	if work != nil {
		// The key uses the generation, so that status changes do not count.
		key.version, stored, d.Spec = fmt.Sprintf("%s/%d", work.UID, work.Generation), work.Status, &work.Spec
	}
	if c.last == key {
		return idleInterval
	}
	if wait := c.deliveries.wait(now); c.tried == key && wait > 0 {
		return wait
	}
	c.tried = key
	var configErr error
	if d.Spec != nil && d.Spec.NodeUID == node {
		if err := c.readNodeMetadata(ctx, d.Spec, node); err != nil {
			return c.retryLater(&c.deliveries, "cannot read Node labels, retrying", err, now)
		}
		d.Configs, configErr = c.readConfigs(ctx, d.Spec)
	}
	d.Labels, d.Annotations = c.labels, c.annotations
	d.Taints = c.taints
	c.o.Worker.SetHostWork(d, stored)
	if configErr != nil {
		return c.retryLater(&c.deliveries, "cannot read ConfigMaps of HostWork, retrying", configErr, now)
	}
	c.last = key
	c.deliveries.succeeded()
	return idleInterval
}

// readNodeMetadata reads the Node's labels, annotations and taints once per revision and admission.
func (c *Syncer) readNodeMetadata(ctx context.Context, spec *fettlev1alpha1.HostWorkSpec, node types.UID) error {
	names := []string{string(node)}
	for _, w := range spec.Work {
		names = append(names, w.NodeWright, w.Revision)
		if w.Admission != nil {
			names = append(names, w.Admission.ID)
		}
	}
	key := strings.Join(names, " ")
	if key == c.metadataKey {
		return nil
	}
	labels, annotations, taints, err := c.api.NodeMetadata(ctx, c.o.Node)
	if err != nil {
		return err
	}
	c.labels, c.annotations, c.metadataKey = labels, annotations, key
	c.taints = taints
	return nil
}

// readConfigs reads the ConfigMaps that the worker has not cached. The error names one that is missing, unreadable or
// does not match its hash.
func (c *Syncer) readConfigs(ctx context.Context, spec *fettlev1alpha1.HostWorkSpec) (map[string]plan.Config, error) {
	found := map[string]plan.Config{}
	var configErr error
	for _, want := range c.o.Worker.MissingConfigs(spec) {
		data, err := c.api.ConfigMap(ctx, c.o.Namespace, want.ConfigMap)
		switch {
		case apierrors.IsNotFound(err):
			configErr = err
		case err != nil:
			found[want.ConfigMap], configErr = plan.Config{ReadError: err.Error()}, err
		default:
			found[want.ConfigMap] = plan.Config{Data: data}
			if nodewright.ConfigHash(data) != want.Hash {
				configErr = fmt.Errorf("ConfigMap %s/%s does not match the hash in the HostWork", c.o.Namespace, want.ConfigMap)
			}
		}
	}
	return found, configErr
}

// batchDelay is how long a status change that is not urgent waits for further changes.
const batchDelay = 5 * time.Second

// syncStatus writes the status if it has changed.
func (c *Syncer) syncStatus(ctx context.Context, work *fettlev1alpha1.HostWork, node types.UID, now time.Time) time.Duration {
	if work == nil || work.Spec.NodeUID != node {
		return idleInterval
	}
	status, ok := c.o.Worker.Status()
	status = plan.WithConditions(status, c.stored, work, now)
	if !ok || plan.SameStatus(status, c.stored) {
		c.pendingSince = time.Time{}
		return idleInterval
	}
	if wait := c.writes.wait(now); wait > 0 {
		return wait
	}
	if !plan.IsUrgent(c.stored, status) {
		if c.pendingSince.IsZero() {
			c.pendingSince = now
		}
		if wait := c.pendingSince.Add(batchDelay).Sub(now); wait > 0 {
			return wait
		}
	}
	version, err := c.api.WriteHostWorkStatus(ctx, c.o.Node, work.UID, status)
	if err != nil {
		return c.retryLater(&c.writes, "cannot write HostWork status, retrying", err, now)
	}
	c.writes.succeeded()
	c.stored, c.version, c.pendingSince = status, version, time.Time{}
	return idleInterval
}

// retryLater records a failure and returns the delay until the retry. It logs only the first of consecutive failures.
func (c *Syncer) retryLater(a *retryState, what string, err error, now time.Time) time.Duration {
	if a.failures == 0 {
		c.o.Log.Warn(what, "error", err)
	}
	suggested := time.Duration(0)
	if s, ok := apierrors.SuggestsClientDelay(err); ok {
		suggested = time.Duration(s) * time.Second
	}
	a.failed(now, suggested, rand.Float64())
	return a.wait(now)
}

// retryState tracks consecutive failures.
type retryState struct {
	failures int
	until    time.Time
}

const (
	initialBackoff = time.Second
	maxBackoff     = 30 * time.Second
)

// failed records a failure. suggested is the delay that the server requested, and jitter is between 0 and 1.
func (a *retryState) failed(now time.Time, suggested time.Duration, jitter float64) {
	wait := backoff.After(a.failures, initialBackoff, maxBackoff)
	a.failures++
	a.until = now.Add(max(wait/2+time.Duration(jitter*float64(wait/2)), suggested))
}

func (a *retryState) succeeded() { *a = retryState{} }

// wait returns the time until the next attempt is allowed.
func (a *retryState) wait(now time.Time) time.Duration { return max(a.until.Sub(now), 0) }
