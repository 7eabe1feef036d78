package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

type agent struct {
	fleet *Fleet
	index int
	name  string
	id    string        // locked like silent
	wake  chan struct{} // triggers an immediate renewal
	work  *worker       // nil if Options.Work is nil

	// watchedHost is the latest version from the watch. The goroutines that handle its events run in any order.
	watchedHost atomic.Pointer[fettlev1alpha1.Host]
	// heartbeatEnded is nil while the agent would renew its Lease.
	heartbeatEnded atomic.Pointer[time.Time]

	// leaseMu is held during a renewal, which therefore blocks no other write, as in a real agent. Lock it before mu.
	leaseMu sync.Mutex
	lease   *coordinationv1.Lease

	// powerMu is held during each phase of a shutdown or boot. Lock it before leaseMu. shutdowns lets a reboot detect that
	// another one, or KillNode, has taken over.
	powerMu   sync.Mutex
	shutdowns int

	mu           sync.Mutex // serializes all other writes
	started      time.Time
	uid          types.UID
	conditions   []timedCondition
	flipped      map[string]metav1.Time     // when the checks last changed the status of each condition
	checks       []fettlev1alpha1.HostCheck // the failing checks as published, sorted by name
	found        []fettlev1alpha1.HostCheck // those that the test has set, sorted by name
	engineChecks map[string]*health.Check   // of every check that has failed
	silenced     map[string]bool            // true for a check whose faults are all silenced
	faults       health.Record
	gpuPods      map[string][]string // by the GPU's address
	gpuTests     gpuTests
	dra          health.DRA
	workOff      string
	unpublished  bool // the conditions have changes that are not published yet
	silent       bool // written with both locks held, so either is enough for reading
	down         bool // the host is rebooting or dead; locked like silent
	boots        int
	givenBootID  string // from SetBootID
	shortages    []fettlev1alpha1.DeviceShortage
	hardware     *fettlev1alpha1.HostHardware
	serials      int                  // how many serial numbers the host has used
	host         *fettlev1alpha1.Host // last observed version
}

// timedCondition is a condition with its last transition time.
type timedCondition struct {
	Condition
	since metav1.Time
}

func newAgent(f *Fleet, i int) *agent {
	a := &agent{fleet: f, index: i, name: fmt.Sprintf("%s%05d", f.opts.Prefix, i), started: time.Now(), wake: make(chan struct{}, 1)}
	a.flipped = map[string]metav1.Time{}
	a.silenced = map[string]bool{}
	a.gpuPods = map[string][]string{}
	a.gpuTests.weak = map[string]bool{}
	a.engineChecks = map[string]*health.Check{}
	a.name = a.node().Name
	a.id = a.name + "-simulated"
	a.hardware = a.newHardware()
	if f.opts.Work != nil {
		a.work = &worker{agent: a, index: i, opts: f.opts.Work, wake: make(chan struct{}, 1), states: map[string]*workState{}, retired: map[string]*workState{}}
	}
	for _, condition := range f.opts.Conditions {
		a.set(condition)
	}
	if f.opts.GPUTestSchedule != nil {
		a.set(Condition{Type: gpu.Schedule.Condition, Status: corev1.ConditionTrue})
		a.checks = a.recordFaults()
	}
	return a
}

// join creates the Node, publishes the conditions and creates the Lease. An existing Node or Lease is reused. It runs before the
// agent's goroutines start.
func (a *agent) join(ctx context.Context) error {
	if existing := a.fleet.opts.Existing; existing != nil {
		a.resume(existing(a.index))
	} else if err := a.register(ctx); err != nil {
		return err
	}
	if err := a.renew(ctx); !apierrors.IsAlreadyExists(err) {
		return err
	}
	return a.renew(ctx) // the first try has read the Lease
}

// register creates the Node and publishes the conditions.
func (a *agent) register(ctx context.Context) error {
	nodes := a.fleet.clients.CoreV1().Nodes()
	node, err := nodes.Create(ctx, a.node(), metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		node, err = nodes.Get(ctx, a.name, metav1.GetOptions{})
	}
	if err != nil {
		return fmt.Errorf("create node %s: %w", a.name, err)
	}
	a.uid = node.UID
	return a.applyConditions(ctx)
}

func (a *agent) node() *corev1.Node {
	now := metav1.Now()
	node := &corev1.Node{
		Name: a.name, Labels: maps.Clone(a.fleet.opts.Labels),
		Status: corev1.NodeStatus{
			Conditions: []corev1.NodeCondition{{
				Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", LastHeartbeatTime: now, LastTransitionTime: now,
			}},
			Images:   images(a.fleet.opts.Images),
			NodeInfo: corev1.NodeSystemInfo{BootID: a.bootIDLocked()},
		},
	}
	if customize := a.fleet.opts.Customize; customize != nil {
		customize(a.index, node)
	}
	return node
}

// images returns count images, each named by digest and by tag as the kubelet does.
func images(count int) []corev1.ContainerImage {
	var out []corev1.ContainerImage
	for i := range count {
		repository := fmt.Sprintf("registry.example.com/team-%02d/service-%02d", i%7, i)
		out = append(out, corev1.ContainerImage{
			Names:     []string{fmt.Sprintf("%s@sha256:%064x", repository, i), repository + ":v1.2.3"},
			SizeBytes: 50_000_000,
		})
	}
	return out
}

// runHeartbeat renews the Lease until ctx is done. It starts at a random offset to spread the fleet's renewals.
func (a *agent) runHeartbeat(ctx context.Context) {
	interval := a.fleet.opts.LeaseInterval
	began := time.Now()
	next := time.NewTimer(rand.N(interval))
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		case <-next.C:
			if !a.fleet.opts.SkipsHeartbeats || time.Since(began) < interval {
				next.Reset(interval)
			}
		}
		if !a.fleet.leasesPaused.Load() {
			_ = a.renew(ctx) // the recorder counts failures, and the next renewal is due soon
		}
		a.mu.Lock()
		if a.unpublished && !a.writesSuspended() {
			_ = a.publish(ctx)
		}
		a.mu.Unlock()
	}
}

// renew creates or renews the Lease, unless writes are suspended.
func (a *agent) renew(ctx context.Context) error {
	a.leaseMu.Lock()
	defer a.leaseMu.Unlock()
	if a.fleet.opts.NoLeases || a.writesSuspended() {
		return nil
	}
	leases := a.fleet.clients.CoordinationV1().Leases(fettlev1alpha1.LeaseNamespace)
	return a.fleet.record.measure(ctx, "lease", func() (err error) {
		defer func() {
			if err != nil { // reread the Lease: it may have been created, deleted or taken over
				a.lease, _ = leases.Get(ctx, a.name, metav1.GetOptions{})
				if a.lease != nil && a.lease.Name == "" {
					a.lease = nil
				}
			}
		}()
		var stored *coordinationv1.Lease
		if a.lease == nil {
			stored, err = leases.Create(ctx, a.renewed(&coordinationv1.Lease{
				Name: a.name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: a.name, UID: a.uid}}}), metav1.CreateOptions{})
		} else {
			stored, err = leases.Update(ctx, a.renewed(a.lease), metav1.UpdateOptions{})
		}
		if err != nil {
			return fmt.Errorf("renew Lease of %s: %w", a.name, err)
		}
		a.lease = stored
		return nil
	})
}

func (a *agent) renewed(lease *coordinationv1.Lease) *coordinationv1.Lease {
	next := lease.DeepCopy()
	next.Spec.HolderIdentity = &a.id
	next.Spec.LeaseDurationSeconds = new(max(1, int32((4 * a.fleet.opts.LeaseInterval).Seconds())))
	next.Spec.RenewTime = new(metav1.NewMicroTime(a.fleet.opts.LeaseClock()))
	return next
}

// writesSuspended reports whether the agent is silent or its host is rebooting.
func (a *agent) writesSuspended() bool { return a.silent || a.down }

func (a *agent) setSilent(silent bool) {
	a.leaseMu.Lock()
	defer a.leaseMu.Unlock()
	a.mu.Lock()
	a.silent = silent
	a.mu.Unlock()
	a.noteHeartbeat()
	if !silent {
		a.renewSoon()
	}
}

func (a *agent) renewSoon() {
	select {
	case a.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// noteHeartbeat records whether the agent would renew its Lease. a.leaseMu must be held.
func (a *agent) noteHeartbeat() {
	if a.writesSuspended() || a.fleet.leasesPaused.Load() {
		a.heartbeatEnded.CompareAndSwap(nil, new(time.Now()))
	} else {
		a.heartbeatEnded.Store(nil)
	}
}

func (a *agent) setCondition(ctx context.Context, condition Condition) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.set(condition)
	a.work.wakeUp()
	if a.writesSuspended() {
		a.unpublished = true
		return nil
	}
	return a.publish(ctx)
}

// set updates or adds a condition, and keeps the conditions sorted by type.
func (a *agent) set(condition Condition) {
	if condition.Reason == "" {
		condition.Reason = "AllChecksOK"
	}
	next := timedCondition{Condition: condition, since: metav1.NewTime(time.Now().Truncate(time.Second))}
	i, found := slices.BinarySearchFunc(a.conditions, condition.Type, func(s timedCondition, name string) int { return strings.Compare(s.Type, name) })
	switch {
	case !found:
		a.conditions = slices.Insert(a.conditions, i, next)
	default:
		if a.conditions[i].Status == condition.Status {
			next.since = a.conditions[i].since
		}
		a.conditions[i] = next
	}
}

// publish writes the Node conditions and then the Host status. a.mu must be held.
func (a *agent) publish(ctx context.Context) error {
	err := a.applyConditions(ctx)
	if err == nil && a.host != nil {
		err = a.applyHost(ctx)
	}
	return a.notePublished(err)
}

// notePublished records the result of a write, and returns it. Like the real agent, it soon tries again after a network error.
func (a *agent) notePublished(err error) error {
	a.unpublished = err != nil
	if _, isNetworkError := errors.AsType[*url.Error](err); isNetworkError {
		time.AfterFunc(retryInterval, a.renewSoon)
	}
	return err
}

func (a *agent) applyConditions(ctx context.Context) error {
	status := corev1apply.NodeStatus()
	for _, c := range a.currentConditions() {
		status.WithConditions(corev1apply.NodeCondition().WithType(corev1.NodeConditionType(c.Type)).WithStatus(c.Status).
			WithReason(c.Reason).WithMessage(c.Message).WithLastHeartbeatTime(metav1.Now()).WithLastTransitionTime(c.since))
	}
	return a.fleet.record.measure(ctx, "conditions", func() error {
		_, err := a.fleet.clients.CoreV1().Nodes().ApplyStatus(ctx, corev1apply.Node(a.name).WithUID(a.uid).WithStatus(status),
			metav1.ApplyOptions{FieldManager: kubeclient.FieldManager, Force: true})
		if err != nil {
			return fmt.Errorf("apply conditions of %s: %w", a.name, err)
		}
		return nil
	})
}

// onHost records the agent's Host, or nil if it was deleted. If the Host lacks this agent's status, or the controller
// has set it to Unknown, the agent publishes its conditions and status again.
func (a *agent) onHost(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	host := a.watchedHost.Load()
	if host != nil && host.Spec.NodeUID != a.uid {
		host = nil // the Host belongs to a different Node
	}
	a.host = host
	if host != nil && a.faults.SetSilences(host.Spec.Silences) {
		if err := a.changeLocked(ctx, func() {}); err != nil {
			return err
		}
	}
	if host != nil && slices.ContainsFunc(host.Status.Faults, host.Releases) {
		return a.changeLocked(ctx, func() { a.release(host.Releases) })
	}
	if host == nil || a.writesSuspended() || a.hasOwnStatus(host) {
		return nil
	}
	return a.publish(ctx)
}

func (a *agent) hasOwnStatus(host *fettlev1alpha1.Host) bool {
	i := slices.IndexFunc(host.Status.Conditions, func(c metav1.Condition) bool { return c.Type == fettlev1alpha1.HostReady })
	return i >= 0 && host.Status.Conditions[i].Status == metav1.ConditionTrue && host.Status.Agent != nil && host.Status.Agent.ID == a.id
}
