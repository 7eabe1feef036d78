package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apiruntime "k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
)

// settleLimit only stops a run that would otherwise hang.
const settleLimit = 20 * time.Minute

// bench holds the cluster, its nodes, and the controller process if one is running.
type bench struct {
	plan
	out         io.Writer
	env         *ground.Env
	api         client.Client
	watcher     *watcher
	fleet       *fleet.Fleet
	running     *ground.Controller
	stopWatcher context.CancelFunc
}

// run measures a rollout, and then the bare loop on the same nodes.
func run(ctx context.Context, out io.Writer, p plan) (err error) {
	b, err := newBench(ctx, out, p)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	fmt.Fprintf(out, "%d nodes, %s of work each, %d CPUs shared by the API server, etcd, the simulated hosts and the benchmark\n",
		p.nodes, p.perNode(), runtime.NumCPU())
	ours, err := b.rollOut(ctx)
	if err != nil {
		return fmt.Errorf("roll out: %w", err)
	}
	theirs, err := b.bareLoop(ctx)
	if err != nil {
		return fmt.Errorf("bare loop: %w", err)
	}
	return b.report(ours, theirs)
}

// newBench starts a cluster with the nodes and the controller, but without any work.
func newBench(ctx context.Context, out io.Writer, p plan) (b *bench, err error) {
	if err := p.validate(); err != nil {
		return nil, err
	}
	log.SetLogger(logr.Discard()) // silence controller-runtime, which the watcher uses
	// No kubelet renews the node Leases, and kube-controller-manager should only taint cordoned nodes. New nodes are
	// created without the not-ready taint: kube-controller-manager removes it from only ten nodes per second, which
	// would limit the rollout's speed.
	g, err := ground.Start(ctx, controlplane.Options{
		ControllerManager: true, ExtraControllerManagerArgs: []string{"--node-monitor-grace-period=24h"},
		ExtraAPIServerArgs: []string{"--disable-admission-plugins=TaintNodesByCondition"},
	}, "crds", "nodewright")
	if err != nil {
		return nil, err
	}
	b = &bench{plan: p, out: out, env: g, watcher: newWatcher(), stopWatcher: func() {}}
	if err := b.prepare(ctx); err != nil {
		return nil, errors.Join(err, b.close())
	}
	return b, nil
}

func (b *bench) prepare(ctx context.Context) (err error) {
	scheme := apiruntime.NewScheme()
	for _, add := range []func(*apiruntime.Scheme) error{corev1.AddToScheme, eventsv1.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			return err
		}
	}
	if b.api, err = client.New(b.env.Config(), client.Options{Scheme: scheme}); err != nil {
		return err
	}
	watchCtx, stopWatcher := context.WithCancel(ctx)
	b.stopWatcher = stopWatcher
	if err := b.watcher.start(watchCtx, b.env.Config(), scheme); err != nil {
		return err
	}
	if b.running, err = b.env.StartController(ctx, "--pprof-bind-address="+cmp.Or(b.pprofAddress, "0")); err != nil {
		return err
	}
	if err := b.env.WaitForLeader(ctx); err != nil {
		return err
	}
	b.fleet, err = fleet.Start(ctx, b.env.Config(), fleet.Options{
		Nodes: b.nodes, Labels: map[string]string{poolLabel: pool}, LeaseInterval: b.leaseInterval, Images: 20,
		Work: &fleet.Work{Namespace: ground.Namespace, Takes: b.taskDuration, Fails: b.fails},
	})
	return err
}

func (b *bench) close() error {
	b.stopWatcher()
	if b.fleet != nil {
		b.fleet.Stop()
	}
	if b.running != nil {
		b.running.StopWith(b.running.Kill)
	}
	return b.env.Stop()
}

// result holds the measurements of one rollout.
type result struct {
	snapshot
	start time.Time
	// requests are the API requests of all clients during the rollout.
	requests controlplane.Requests
	// The controller's CPU time in seconds, and its memory in bytes.
	cpuSeconds float64
	now, peak  uint64
	// nodeBefore is the size of the largest Node before the rollout, in bytes.
	nodeBefore int
	// events counts the events about nodes, by action.
	events map[string]eventCount
}

// rollOut starts a rollout and waits until it has finished on all nodes.
func (b *bench) rollOut(ctx context.Context) (result, error) {
	if err := b.waitJoined(ctx); err != nil {
		return result{}, err
	}
	if err := b.waitQuiet(ctx); err != nil {
		return result{}, err
	}
	b.running.TakeCPUSeconds()
	mark, err := b.env.Mark(ctx)
	if err != nil {
		return result{}, err
	}
	r := result{start: time.Now(), nodeBefore: b.watcher.snapshot().sizes["Node"]}
	if err := b.startRollout(ctx); err != nil {
		return result{}, err
	}
	if err := b.until(ctx, func(s snapshot) bool { return s.succeeded == b.nodes && s.cordoned == 0 && !s.completed.IsZero() }); err != nil {
		return result{}, err
	}
	if err := b.waitQuiet(ctx); err != nil { // include the events
		return result{}, err
	}
	r.snapshot = b.watcher.snapshot()
	r.cpuSeconds = b.running.TakeCPUSeconds()
	if r.now, r.peak, err = b.running.Memory(); err != nil {
		return result{}, err
	}
	if r.events, err = b.nodeEvents(ctx); err != nil {
		return result{}, err
	}
	r.requests, err = b.env.RequestsSince(ctx, mark)
	return r, err
}

// waitJoined waits until every agent has reported to its Host, so that these writes do not count towards the rollout.
func (b *bench) waitJoined(ctx context.Context) error {
	return b.until(ctx, func(snapshot) bool { return b.watcher.agents() == b.nodes })
}

// startRollout creates the DeploymentPolicy, if any, and the NodeWright.
func (b *bench) startRollout(ctx context.Context) error {
	if spec := b.policySpec(); spec != nil {
		policy := &nodewrightv1alpha1.DeploymentPolicy{Name: nodeWright, Spec: *spec}
		if err := b.api.Create(ctx, policy); err != nil {
			return err
		}
	}
	return b.api.Create(ctx, b.newNodeWright())
}

// until waits until holds returns true for the observed cluster state. It restarts the controller if it exits.
func (b *bench) until(ctx context.Context, holds func(snapshot) bool) error {
	return ground.Until(ctx, settleLimit, 50*time.Millisecond, func() string {
		s := b.watcher.snapshot()
		if holds(s) {
			return ""
		}
		return fmt.Sprintf("%d nodes succeeded, %d failed, %d in progress, %d cordoned", s.succeeded, s.failed, s.inProgress, s.cordoned)
	}, func(ctx context.Context) (err error) {
		b.running, err = b.env.RestartIfExited(ctx, b.out, b.running)
		return err
	})
}

// waitQuiet waits until the controller and the agents have stopped writing anything except Leases.
func (b *bench) waitQuiet(ctx context.Context) error {
	return b.env.WaitQuiet(ctx, func(all controlplane.Requests) int { return fettleWrites(writes(all)) })
}
