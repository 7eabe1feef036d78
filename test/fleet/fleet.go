// Package fleet simulates many nodes and their agents in one process, against a real API server or test/simcluster.
//
// A simulated agent makes the same writes as a real one, at the same times. It applies its conditions with one
// server-side apply per change, and renews its Lease at an interval. It writes its Host status on change, and when the
// controller has set it to Unknown. It runs no checks: the test sets its conditions and failing checks. It runs its HostWork with the real
// stage machine, but each stage, and a load test of the GPUs, only waits. The nodes have no kubelet except for reporting reboots, so a controller
// manager marks them NotReady.
package fleet

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// Options configures a fleet.
type Options struct {
	// Nodes is the number of nodes.
	Nodes int
	// Prefix is the prefix of the node names. The default is "sim-". Fleets in one cluster need different prefixes.
	Prefix string
	// Machines is part of the boot IDs. A fleet that reuses the node names of an earlier one needs another value.
	Machines string
	// Labels are set on every node.
	Labels map[string]string
	// Customize changes Node i before it is created, and may rename it. It may be nil.
	Customize func(i int, node *corev1.Node)
	// LeaseInterval is how often an agent renews its Lease. The default is 10 s. The Lease duration is four times the
	// interval.
	LeaseInterval time.Duration
	// Conditions are the initial conditions of every agent. The default is the three types of a real agent, all True.
	Conditions []Condition
	// GPUs is the number of GPUs, and of RDMA cards, in each Host. If it is set, the default conditions include those for hardware,
	// and failing checks feed all conditions as in the real agent; see Failure. Otherwise they feed only fettle.dev/Healthy.
	GPUs int
	// GPUTestSchedule gives every agent that check, and its condition. It needs GPUs, and may be nil.
	GPUTestSchedule *GPUTestSchedule
	// NoLeases disables Leases, so that their cost can be measured separately.
	NoLeases bool
	// SkipsHeartbeats makes an agent renew its Lease only after it has started, and for RenewLeases. The controller then needs
	// LastHeartbeat.
	SkipsHeartbeats bool
	// LeaseClock returns the renewal time of a Lease. The default is time.Now.
	LeaseClock func() time.Time
	// IgnoresHosts keeps the agents from watching their Hosts. They then do not correct the status Unknown, so a test sees every
	// needless mark. The first Host status needs Report.
	IgnoresHosts bool
	// Booted is called when node i has booted, before its agent reports. It may block, and may be nil.
	Booted func(i int)
	// Work makes the agents run their HostWork, which requires the HostWork CRD. If it is nil, they ignore HostWorks.
	Work *Work
	// Images is the number of images in each Node's status. Images account for most of the size of a real Node.
	Images int
	// PastFaults returns ended faults that the Host of node i lists after the agent's own. It may be nil.
	PastFaults func(i int) []fettlev1alpha1.HostFault
	// Existing returns the state of node i, whose objects the caller has created. Start then writes only Leases. It may be nil.
	Existing func(i int) Existing
}

// Condition is a node condition that an agent publishes. Reason defaults to "AllChecksOK".
type Condition struct {
	Type            string
	Status          corev1.ConditionStatus
	Reason, Message string
}

// Fleet is a running simulation. Nodes are numbered from 0. Its methods may be called from any goroutine.
type Fleet struct {
	opts         Options
	clients      *kubernetes.Clientset
	kubelets     *kubernetes.Clientset
	hosts        *rest.RESTClient // nil if the Host CRD is not installed
	agents       []*agent
	byName       map[string]*agent
	record       recorder
	leasesPaused atomic.Bool // suppresses all Lease renewals

	stop, stopWork   context.CancelFunc
	running, working sync.WaitGroup
}

// User agents that identify the simulated agents and kubelets in the audit log.
const (
	UserAgent    = "fettle-fleet"
	KubeletAgent = "fettle-fleet-kubelet"
)

// maxInFlight limits concurrent requests while a whole fleet is created or changed.
const maxInFlight = 32

// ForTest starts a fleet and stops its agents at the end of the test. The nodes are not deleted.
func ForTest(t testing.TB, c *controlplane.ControlPlane, opts Options) *Fleet {
	t.Helper()
	f, err := Start(t.Context(), c.Config(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Stop)
	return f
}

// Start creates the nodes and starts their agents. When it returns, every agent has published its conditions and holds
// its Lease. config must not have a rate limit. The caller must call Stop.
func Start(ctx context.Context, config *rest.Config, opts Options) (*Fleet, error) {
	if opts.Nodes <= 0 {
		return nil, fmt.Errorf("start fleet: Options.Nodes is %d, must be at least 1", opts.Nodes)
	}
	setDefaults(&opts)
	config = rest.CopyConfig(config)
	config.UserAgent = KubeletAgent
	kubelets, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("start fleet: %w", err)
	}
	config.UserAgent = UserAgent
	clients, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("start fleet: %w", err)
	}
	hosts, err := hostClient(config, clients)
	if err != nil {
		return nil, err
	}
	if err := createLeaseNamespace(ctx, clients); err != nil {
		return nil, err
	}
	if opts.Work != nil && hosts == nil {
		return nil, errors.New("start fleet: Options.Work requires the HostWork CRD")
	}
	f := &Fleet{opts: opts, clients: clients, kubelets: kubelets, hosts: hosts, byName: map[string]*agent{}}
	for i := range opts.Nodes {
		a := newAgent(f, i)
		f.agents = append(f.agents, a)
		f.byName[a.name] = a
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	f.stop = stop
	err = f.Each(func(i int) error {
		if err := f.agents[i].join(ctx); err != nil {
			return err
		}
		f.running.Go(func() { f.agents[i].runHeartbeat(running) }) // start immediately: joining thousands of nodes takes longer than a Lease lasts
		return nil
	})
	if err != nil {
		stop()
		f.running.Wait()
		return nil, fmt.Errorf("start fleet: %w", err)
	}
	if f.hosts != nil && !opts.IgnoresHosts {
		f.running.Go(func() { f.watchHosts(running) })
	}
	working, stopWork := context.WithCancel(running)
	if f.stopWork = stopWork; opts.Work != nil {
		for _, a := range f.agents {
			f.working.Go(func() { a.work.run(working) })
		}
		f.working.Go(func() { f.watchWork(working) })
	}
	return f, nil
}

func setDefaults(opts *Options) {
	if opts.Work != nil && opts.Work.Namespace == "" {
		work := *opts.Work
		work.Namespace = "fettle-system"
		opts.Work = &work
	}
	if opts.Prefix == "" {
		opts.Prefix = "sim-"
	}
	if opts.LeaseInterval == 0 {
		opts.LeaseInterval = 10 * time.Second
	}
	if opts.LeaseClock == nil {
		opts.LeaseClock = time.Now
	}
	if opts.Conditions == nil {
		names := []string{fettlev1alpha1.ConditionHealthy, fettlev1alpha1.ConditionNetworkReady, fettlev1alpha1.ConditionStorageReady}
		if opts.GPUs > 0 {
			names = append(names, hardwareConditions...)
		}
		for _, name := range names {
			opts.Conditions = append(opts.Conditions, Condition{Type: name, Status: corev1.ConditionTrue})
		}
	}
}

func createLeaseNamespace(ctx context.Context, clients *kubernetes.Clientset) error {
	namespace := &corev1.Namespace{Name: fettlev1alpha1.LeaseNamespace}
	_, err := clients.CoreV1().Namespaces().Create(ctx, namespace, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create namespace %s: %w", namespace.Name, err)
	}
	return nil
}

// Stop stops all agents abruptly, like a crash. The nodes are not deleted.
func (f *Fleet) Stop() {
	f.StopWork()
	f.stop()
	f.running.Wait()
	f.RestLeases(true) // for LastHeartbeat
}

// StopWork stops the work on all hosts immediately. The agents otherwise keep running.
func (f *Fleet) StopWork() {
	f.stopWork()
	f.working.Wait()
}

// Size returns the number of nodes.
func (f *Fleet) Size() int { return len(f.agents) }

// Name returns the name of node i.
func (f *Fleet) Name(i int) string { return f.agents[i].name }

// Rejoin creates the Node of agent i again after its deletion.
func (f *Fleet) Rejoin(ctx context.Context, i int) error {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.register(ctx)
}

// Silence stops all writes of agent i until Revive is called.
func (f *Fleet) Silence(i int) { f.agents[i].setSilent(true) }

// LastHeartbeat returns until when the agent of a node would have renewed its Lease, or zero for a node of another fleet.
func (f *Fleet) LastHeartbeat(node string) time.Time {
	a := f.byName[node]
	if a == nil {
		return time.Time{}
	}
	if ended := a.heartbeatEnded.Load(); ended != nil {
		return *ended
	}
	return time.Now()
}

// RenewLeases makes each agent renew its Lease now, if it would renew it at all.
func (f *Fleet) RenewLeases() {
	for _, a := range f.agents {
		a.renewSoon()
	}
}

// RestLeases pauses or resumes all Lease renewals. Other writes are not affected.
func (f *Fleet) RestLeases(rest bool) {
	f.leasesPaused.Store(rest)
	for _, a := range f.agents {
		a.leaseMu.Lock()
		a.noteHeartbeat()
		a.leaseMu.Unlock()
	}
}

// Revive resumes the writes of agent i after Silence, starting with an immediate Lease renewal.
func (f *Fleet) Revive(i int) { f.agents[i].setSilent(false) }

// SetCondition changes one condition of agent i. The agent then applies all its conditions and, if it has a Host, the
// Host status. A silent agent publishes the change when it is revived.
func (f *Fleet) SetCondition(ctx context.Context, i int, condition Condition) error {
	return f.agents[i].setCondition(ctx, condition)
}

// Each calls do concurrently for every node, and returns all errors.
func (f *Fleet) Each(do func(i int) error) error {
	errs := make([]error, len(f.agents))
	var working sync.WaitGroup
	slots := make(chan struct{}, maxInFlight)
	for i := range f.agents {
		slots <- struct{}{}
		working.Go(func() {
			errs[i] = do(i)
			<-slots
		})
	}
	working.Wait()
	return errors.Join(errs...)
}

// Figures returns statistics of the agents' writes so far.
func (f *Fleet) Figures() Figures { return f.record.figures() }
