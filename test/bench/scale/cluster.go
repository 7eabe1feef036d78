package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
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

// cluster is the benchmark's environment for one size.
type cluster struct {
	options
	size       int
	created    time.Time
	env        *ground.Env
	api        client.Client
	controller *ground.Controller
	// peak is the highest resident memory of all controllers so far, in bytes.
	peak   uint64
	agents *fleet.Fleet
	// existing has the state of each node for its agent.
	existing []fleet.Existing
	// lease is the original of all Leases.
	lease     *coordinationv1.Lease
	stopWatch context.CancelFunc
	// taints numbers the taints that were added to all nodes.
	taints int

	mu sync.Mutex
	// tainted counts the nodes by taint key, and taintsOf has the taints by node. Guarded by mu.
	tainted  map[string]int
	taintsOf map[string][]corev1.Taint
}

// newCluster starts a cluster with its nodes and the shipped rules and policies, but without a controller.
func newCluster(ctx context.Context, o options, size int) (*cluster, error) {
	log.SetLogger(logr.Discard())
	env, err := ground.Start(ctx, controlplane.Options{ExtraAPIServerArgs: []string{"--disable-admission-plugins=TaintNodesByCondition"}}, "crds", "nodewright")
	if err != nil {
		return nil, err
	}
	watchCtx, stopWatch := context.WithCancel(ctx)
	c := &cluster{options: o, size: size, created: time.Now(), env: env, stopWatch: stopWatch, tainted: map[string]int{}, taintsOf: map[string][]corev1.Taint{}}
	scheme := runtime.NewScheme()
	kinds := runtime.NewSchemeBuilder(corev1.AddToScheme, readinessv1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme, fettlev1alpha1.AddToScheme)
	if err = kinds.AddToScheme(scheme); err == nil {
		c.api, err = client.New(env.Config(), client.Options{Scheme: scheme})
	}
	if err == nil {
		err = c.populate(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, c.stop())
	}
	go c.watchTaints(watchCtx)
	return c, nil
}

// stopClients stops the agents and the watch of the taints.
func (c *cluster) stopClients() {
	c.stopWatch()
	if c.agents != nil {
		c.agents.Stop()
	}
}

func (c *cluster) stop() error {
	c.stopClients()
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
		node := o.(*corev1.Node)
		if by > 0 {
			c.taintsOf[node.Name] = node.Spec.Taints
		}
		for _, t := range node.Spec.Taints {
			c.tainted[strings.TrimPrefix(t.Key, taintPrefix)] += by
		}
	}
	_, informer := toolscache.NewInformerWithOptions(toolscache.InformerOptions{
		ListerWatcher: toolscache.NewListWatchFromClient(c.env.Clients.CoreV1().RESTClient(), "nodes", "", fields.Everything()),
		ObjectType:    &corev1.Node{},
		Transform: func(o any) (any, error) {
			n := o.(*corev1.Node)
			return &corev1.Node{Name: n.Name, ResourceVersion: n.ResourceVersion, Spec: n.Spec}, nil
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

// awaitTaint waits until a node has a taint.
func (c *cluster) awaitTaint(ctx context.Context, node, key string) error {
	return c.until(ctx, 50*time.Millisecond, func() string {
		if slices.ContainsFunc(c.taintsOn(node), func(t corev1.Taint) bool { return t.Key == key }) {
			return ""
		}
		return fmt.Sprintf("node %s lacks the taint %s", node, key)
	})
}

func (c *cluster) taintsOn(node string) []corev1.Taint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.taintsOf[node]
}

// awaitField waits until kubectl prints a value for a JSONPath.
func (c *cluster) awaitField(ctx context.Context, object, path, want string) error {
	return c.until(ctx, time.Second, func() string {
		if got, _ := c.env.Kubectl(ctx, "get", object, "--output=jsonpath="+path); got != want {
			return fmt.Sprintf("%s of %s is %q, want %q", path, object, got, want)
		}
		return ""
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
		Name: name,
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{corev1.LabelOSStable: "linux"}},
			Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: condition, RequiredStatus: corev1.ConditionTrue}},
			EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
			Taint:           readinessv1alpha1.TaintSpec{Key: taintPrefix + name, Effect: corev1.TaintEffectNoSchedule},
		},
	})
}

// startController starts the controller unless it runs, and waits until it has nothing more to do.
func (c *cluster) startController(ctx context.Context) (err error) {
	if c.controller == nil {
		if c.controller, err = c.env.StartController(ctx, "--pprof-bind-address="+c.pprof); err != nil {
			return err
		}
		// A leader counts only the renewals that it has seen.
		if err := errors.Join(c.env.WaitForLeader(ctx), c.settle(ctx), c.renewLeases(ctx, 0)); err != nil {
			return err
		}
	}
	return c.settle(ctx)
}

// settle waits until only Leases are written, and the controller uses little CPU time.
func (c *cluster) settle(ctx context.Context) error {
	const busySeconds = 0.3 // in the three seconds of WaitQuiet
	return c.env.WaitQuiet(ctx, func(all controlplane.Requests) int {
		if c.controller.TakeCPUSeconds() > busySeconds {
			return 1
		}
		return len(all.Writes().Where(func(r controlplane.Request) bool { return r.Resource != "leases" }))
	})
}

// notePeak updates peak from the running controller, if any.
func (c *cluster) notePeak() error {
	if c.controller == nil {
		return nil
	}
	_, peak, err := c.controller.Memory()
	c.peak = max(c.peak, peak)
	return errors.Join(c.controller.Failure(), err)
}

func (c *cluster) stopController() error {
	err := c.notePeak()
	if c.controller != nil {
		c.controller.Shutdown()
		c.controller = nil
	}
	return err
}
