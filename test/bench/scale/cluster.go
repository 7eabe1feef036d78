package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	taintPrefix = "bench.example.com/"
	// settleLimit only stops a run that would otherwise hang.
	settleLimit = 30 * time.Minute
)

// cluster is the benchmark's environment.
type cluster struct {
	options
	env        *ground.Env
	api        client.Client
	controller *ground.Controller
	// peak is the highest resident memory of the controllers that were stopped, in bytes.
	peak      uint64
	fleets    []*fleet.Fleet
	nodes     []string
	stopWatch context.CancelFunc
	// taints numbers the taints that were added to all nodes.
	taints int

	mu sync.Mutex
	// tainted counts the nodes by taint key. Guarded by mu.
	tainted map[string]int
}

// newCluster starts a cluster without nodes, with one rule for each of three conditions of the agent.
func newCluster(ctx context.Context, o options) (*cluster, error) {
	log.SetLogger(logr.Discard())
	env, err := ground.Start(ctx, controlplane.Options{ExtraAPIServerArgs: []string{"--disable-admission-plugins=TaintNodesByCondition"}}, "crds", "nodewright")
	if err != nil {
		return nil, err
	}
	watchCtx, stopWatch := context.WithCancel(ctx)
	c := &cluster{options: o, env: env, stopWatch: stopWatch, tainted: map[string]int{}}
	scheme := runtime.NewScheme()
	if err = errors.Join(readinessv1alpha1.AddToScheme(scheme), nodewrightv1alpha1.AddToScheme(scheme), fettlev1alpha1.AddToScheme(scheme)); err == nil {
		c.api, err = client.New(env.Config(), client.Options{Scheme: scheme})
	}
	for i, condition := range []string{fettlev1alpha1.ConditionNetworkReady, fettlev1alpha1.ConditionStorageReady, fettlev1alpha1.ConditionHealthy} {
		if err == nil {
			err = c.createRule(ctx, fmt.Sprint("standing-", i), condition)
		}
	}
	if err != nil {
		return nil, errors.Join(err, c.stop())
	}
	go c.watchTaints(watchCtx)
	return c, nil
}

func (c *cluster) stop() error {
	c.stopWatch()
	for _, f := range c.fleets {
		f.Stop()
	}
	if c.controller != nil {
		c.controller.StopWith(c.controller.Kill)
	}
	return c.env.Stop()
}

// watchTaints counts the tainted nodes until the context is cancelled.
func (c *cluster) watchTaints(ctx context.Context) {
	count := func(o any, by int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, t := range o.(*corev1.Node).Spec.Taints {
			c.tainted[strings.TrimPrefix(t.Key, taintPrefix)] += by
		}
	}
	_, informer := toolscache.NewInformerWithOptions(toolscache.InformerOptions{
		ListerWatcher: toolscache.NewListWatchFromClient(c.env.Clients.CoreV1().RESTClient(), "nodes", "", fields.Everything()),
		ObjectType:    &corev1.Node{},
		Transform: func(o any) (any, error) {
			n := o.(*corev1.Node)
			return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, ResourceVersion: n.ResourceVersion}, Spec: n.Spec}, nil
		},
		Handler: toolscache.ResourceEventHandlerFuncs{AddFunc: func(o any) { count(o, 1) }, UpdateFunc: func(was, is any) { count(is, 1); count(was, -1) }},
	})
	informer.RunWithContext(ctx)
}

// awaitTainted waits until this many nodes have a taint.
func (c *cluster) awaitTainted(ctx context.Context, name string, want int) error {
	return c.until(ctx, 10*time.Millisecond, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.tainted[name] == want {
			return ""
		}
		return fmt.Sprintf("%d nodes have the taint %s, want %d", c.tainted[name], name, want)
	})
}

func (c *cluster) until(ctx context.Context, every time.Duration, missing func() string) error {
	return ground.Until(ctx, settleLimit, every, missing, func(context.Context) error {
		if c.controller == nil {
			return nil
		}
		return c.controller.Failure()
	})
}

// createRule creates a rule that taints the nodes on which a condition is not True.
func (c *cluster) createRule(ctx context.Context, name, condition string) error {
	return c.api.Create(ctx, &readinessv1alpha1.NodeReadinessRule{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"example.com/label-0": "some-value"}},
			Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: condition, RequiredStatus: corev1.ConditionTrue}},
			EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
			Taint:           readinessv1alpha1.TaintSpec{Key: taintPrefix + name, Effect: corev1.TaintEffectNoSchedule},
		},
	})
}

// startController starts the controller unless it runs, and waits until nothing is written any more.
func (c *cluster) startController(ctx context.Context) (err error) {
	if c.controller == nil {
		if c.controller, err = c.env.StartController(ctx, "--pprof-bind-address="+c.pprof); err != nil {
			return err
		}
		if err := errors.Join(c.env.WaitForLeader(ctx), ground.Wait(ctx, time.Duration(len(c.nodes))*time.Millisecond/2)); err != nil {
			return err
		}
	}
	return c.env.WaitQuiet(ctx, func(all controlplane.Requests) int {
		return len(all.Writes().Where(func(r controlplane.Request) bool { return r.Resource != "leases" }))
	})
}

func (c *cluster) stopController() error {
	if c.controller == nil {
		return nil
	}
	_, peak, err := c.controller.Memory()
	c.controller.Shutdown()
	c.controller, c.peak = nil, max(c.peak, peak)
	return err
}

// grow adds healthy nodes until the cluster has this many.
func (c *cluster) grow(ctx context.Context, nodes int) error {
	if err := c.stopController(); err != nil { // the nodes would be tainted until their agents report
		return err
	}
	for ; c.taints > 0; c.taints-- {
		rule := &readinessv1alpha1.NodeReadinessRule{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("new-%d-%d", len(c.nodes), c.taints)}}
		if err := c.api.Delete(ctx, rule); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	labels := map[string]string{}
	for i := range 20 {
		labels[fmt.Sprintf("example.com/label-%d", i)] = "some-value"
	}
	f, err := fleet.Start(ctx, c.env.Config(), fleet.Options{
		Nodes: nodes - len(c.nodes), Prefix: fmt.Sprintf("n%d-", len(c.fleets)), Labels: labels, Images: c.images, NoLeases: true, Work: &fleet.Work{Namespace: ground.Namespace},
	})
	if err != nil {
		return err
	}
	c.fleets = append(c.fleets, f)
	for i := range f.Size() {
		c.nodes = append(c.nodes, f.Name(i))
	}
	return c.startController(ctx)
}
