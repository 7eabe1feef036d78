package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	check = "gpu-xid"
	// settleLimit only stops a run that would otherwise hang.
	settleLimit = 10 * time.Minute
	// idleTime is how long the policy is watched before the faults.
	idleTime = 5 * time.Second

	policy = `
metadata: {name: gpu}
spec:
  nodeSelector: {}
  mode: Automatic
  rules: [{name: gpu, when: [{check: ` + check + `}], steps: [{reboot: {}}]}]
  verify: {soak: 0s, probation: 0s}
  limits: {maxActive: 100%, maxPerHour: 100%}`
)

// faultOf returns a different fault for each node, because one fault on all of them would be an incident.
func faultOf(node int) fettlev1alpha1.HostCheck {
	return fettlev1alpha1.HostCheck{Check: check, Reason: fmt.Sprint("Fault", node), Message: "Xid 79 on GPU 0000:3b:00.0"}
}

// round holds the measurements of one turn of the controller and the bare loop.
type round struct {
	// ours and bare have the time from the faults until each node was back in service.
	ours, bare []time.Duration
	// writes are those of the controller and the agents during the repairs, and idle those before the faults.
	writes, idle controlplane.Requests
	cpuSeconds   float64
}

type bench struct {
	plan
	env     *ground.Env
	api     client.Client
	fleet   *fleet.Fleet
	watcher *watcher
}

func run(ctx context.Context, p plan) (rounds []round, err error) {
	if p.faults < 1 || p.rounds < 1 || 2*p.faults > p.nodes {
		return nil, errors.New("--faults and --rounds must be positive, and --nodes at least twice --faults")
	}
	log.SetLogger(logr.Discard())
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b := &bench{plan: p}
	// See test/bench/rollout for these settings.
	if b.env, err = ground.Start(ctx, controlplane.Options{
		ControllerManager: true, ExtraControllerManagerArgs: []string{"--node-monitor-grace-period=24h"},
		ExtraAPIServerArgs: []string{"--disable-admission-plugins=TaintNodesByCondition"},
	}, "crds", "nodewright"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.env.Stop()) }()
	if err := b.prepare(ctx); err != nil {
		return nil, err
	}
	defer b.fleet.Stop()
	for range p.rounds {
		var r round
		if err := b.repair(ctx, &r); err != nil {
			return nil, fmt.Errorf("repair: %w", err)
		}
		if r.bare, err = b.bareLoop(ctx); err != nil {
			return nil, fmt.Errorf("bare loop: %w", err)
		}
		rounds = append(rounds, r)
	}
	return rounds, nil
}

func (b *bench) prepare(ctx context.Context) (err error) {
	if b.api, err = stack.NewClient(b.env.Config()); err != nil {
		return err
	}
	object := &fettlev1alpha1.RepairPolicy{}
	if err := errors.Join(yaml.UnmarshalStrict([]byte(policy), object), b.api.Create(ctx, object)); err != nil {
		return err
	}
	if b.watcher, err = watch(ctx, b.env.Config(), b.api.Scheme()); err != nil {
		return err
	}
	b.fleet, err = fleet.Start(ctx, b.env.Config(), fleet.Options{Nodes: b.nodes, Images: 20, Work: &fleet.Work{
		Takes: func(int, stages.Task) time.Duration { return b.reboot },
		Cures: func(int, stages.Task) []string { return []string{check} },
	}})
	return err
}

// repair starts the controller, breaks the first nodes, and waits until they are repaired.
func (b *bench) repair(ctx context.Context, r *round) error {
	controller, err := b.env.StartController(ctx, "--pprof-bind-address="+cmp.Or(b.pprofAddress, "0"))
	if err != nil {
		return err
	}
	defer controller.Shutdown()
	until := func(missing func() string) error {
		if err := ground.Until(ctx, settleLimit, 50*time.Millisecond, missing, func(context.Context) error { return controller.Failure() }); err != nil {
			return err
		}
		return b.env.WaitQuiet(ctx, func(all controlplane.Requests) int { return len(fettleWrites(all)) })
	}
	if err := errors.Join(b.env.WaitForLeader(ctx), until(func() string { return b.watcher.unreported(b.nodes) })); err != nil {
		return err
	}
	if r.idle, err = b.writesDuring(ctx, func() error { return ground.Wait(ctx, idleTime) }); err != nil {
		return err
	}
	boots := make([]int, b.faults)
	controller.TakeCPUSeconds()
	b.watcher.restart()
	if r.writes, err = b.writesDuring(ctx, func() error {
		return errors.Join(b.eachFault(func(i int) error {
			boots[i] = b.fleet.Boots(i)
			return b.fleet.SetCheck(ctx, i, faultOf(i))
		}), until(func() string { return b.watcher.unfinished(b.faults) }))
	}); err != nil {
		return err
	}
	r.ours, r.cpuSeconds = b.watcher.times(), controller.TakeCPUSeconds()
	return b.eachFault(func(i int) error {
		if count := b.fleet.Boots(i) - boots[i]; count != 1 {
			return fmt.Errorf("node %s rebooted %d times", b.fleet.Name(i), count)
		}
		return nil
	})
}

// eachFault calls do with the index of every fault, all at once.
func (b *bench) eachFault(do func(i int) error) error {
	var group errgroup.Group
	for i := range b.faults {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}

func (b *bench) writesDuring(ctx context.Context, do func() error) (controlplane.Requests, error) {
	mark, err := b.env.Mark(ctx)
	if err == nil {
		err = do()
	}
	if err != nil {
		return nil, err
	}
	requests, err := b.env.RequestsSince(ctx, mark)
	return fettleWrites(requests), err
}

// fettleWrites returns the writes of the controller and the agents, including rejected ones. Leases are renewed in any case.
func fettleWrites(all controlplane.Requests) controlplane.Requests {
	return all.Writes().Where(func(r controlplane.Request) bool {
		agent := strings.HasPrefix(r.UserAgent, fleet.UserAgent) && !strings.HasPrefix(r.UserAgent, fleet.KubeletAgent)
		return r.Resource != "leases" && (agent || r.User == ground.User)
	})
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
