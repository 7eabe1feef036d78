// Package simcluster runs the real controller and the agents of test/fleet in simulated time, on the API of package memapi.
//
// The controller is started with controller.Run and its default options, so a test sees it only through API objects and
// metrics. time.Sleep returns as soon as the cluster has done everything that is due until then.
package simcluster

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// The users that appear in requests.
const (
	AdminUser      = "admin"
	AgentUser      = "agent"
	ControllerUser = "system:serviceaccount:fettle-system:controller"
)

// Cluster is a simulated cluster and a client for it. It starts with the CRDs and no other objects.
type Cluster struct {
	*memapi.API
	client.WithWatch
	// ControllerConn and AgentConn are the connections of all controllers and of all agents. Tests set their faults.
	ControllerConn, AgentConn *memapi.Conn

	t *testing.T
	// skipper is nil unless SkipIdleTimers was called.
	skipper *Skipper
}

// Run runs a test in a new cluster; see memapi.Run. The test cannot call t.Run or t.Parallel.
func Run(t *testing.T, seed uint64, test func(*testing.T, *Cluster)) {
	t.Helper()
	memapi.Run(t, seed, func(t *testing.T, api *memapi.API) {
		admin, err := client.NewWithWatch(api.Connect(AdminUser).Config(), client.Options{Scheme: memapi.NewScheme()})
		if err != nil {
			t.Fatal(err)
		}
		test(t, &Cluster{API: api, WithWatch: admin, ControllerConn: api.Connect(ControllerUser), AgentConn: api.Connect(AgentUser), t: t})
	})
}

// SkipIdleTimers makes the later fleets skip their heartbeats, and the later controllers poll less often the longer nothing is
// written. That halves the CPU time of waiting. The controller then misses outages, and finds a silent agent late, so tests of
// liveness must not call it.
func (c *Cluster) SkipIdleTimers() {
	c.skipper = c.NewSkipper()
	c.OnWrite(c.skipper.followWrite)
}

// Wake makes the controller skip no poll for a minute, despite SkipIdleTimers.
func (c *Cluster) Wake() {
	if c.skipper != nil {
		c.skipper.Wake()
	}
}

// StartFleet creates nodes whose agents run until the test ends.
func (c *Cluster) StartFleet(options fleet.Options) *fleet.Fleet {
	c.t.Helper()
	options.SkipsHeartbeats = options.SkipsHeartbeats || c.skipper != nil
	f, err := fleet.Start(c.t.Context(), c.AgentConn.Config(), options)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(f.Stop)
	if c.skipper != nil {
		c.skipper.add(f)
	}
	return f
}

// StartController starts a controller that leads at once. For a leader change, stop it and start another. For a crash, cut
// ControllerConn while it stops.
func (c *Cluster) StartController(changes ...func(*controller.Options)) *Controller {
	return c.StartControllerOn(c.ControllerConn.Config(), changes...)
}

// StartControllerOn is StartController with another connection to this cluster.
func (c *Cluster) StartControllerOn(config *rest.Config, changes ...func(*controller.Options)) *Controller {
	if c.skipper == nil {
		return StartController(c.t, config, changes...)
	}
	c.skipper.endRest()
	started := StartController(c.t, config, append(changes, func(o *controller.Options) { o.Skipper = c.skipper })...)
	stop := started.Stop
	started.Stop = sync.OnceFunc(func() {
		stop()
		c.renewWatchdog()
	})
	return started
}

// renewWatchdog makes the last of the renewals that a controller has skipped. The next leader would count the time since the one
// before as unobserved.
func (c *Cluster) renewWatchdog() {
	lease := &coordinationv1.Lease{Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease}
	renewed := lease.DeepCopy()
	renewed.Spec.RenewTime = new(metav1.NowMicro())
	if err := c.Patch(context.Background(), renewed, client.MergeFrom(lease)); client.IgnoreNotFound(err) != nil {
		c.t.Errorf("renew the watchdog Lease: %v", err)
	}
}

// Controller is a running controller.
type Controller struct {
	// Metrics has the controller's metrics while it runs.
	Metrics *prometheus.Registry
	// Stop shuts the controller down and waits for it. The end of the test also calls it.
	Stop func()
	// Wait waits until the controller exits, and returns its error, which then does not fail the test.
	Wait func() error
}

// StartController starts a controller on any connection, which may lead to a real API server. A failed test prints its log.
func StartController(t *testing.T, config *rest.Config, changes ...func(*controller.Options)) *Controller {
	var mu sync.Mutex
	var log strings.Builder
	metrics := prometheus.NewRegistry()
	o := controller.DefaultOptions()
	o.HealthProbeBindAddress = "0"
	o.Metrics = metrics
	o.Log = funcr.New(func(name, entry string) {
		mu.Lock()
		defer mu.Unlock()
		log.WriteString("\n" + time.Now().Format("15:04:05.000 ") + name + " " + entry)
	}, funcr.Options{})
	for _, change := range changes {
		change(&o)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	var failure error
	running.Go(func() { failure = controller.Run(ctx, config, o) })
	wait := func() error {
		running.Wait()
		err := failure
		failure = nil
		return err
	}
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(func() {
		stop()
		if failure != nil {
			t.Errorf("the controller failed: %v", failure)
		}
		mu.Lock()
		defer mu.Unlock()
		if t.Failed() && log.Len() > 0 {
			t.Log("controller log:", log.String())
		}
	})
	return &Controller{Metrics: metrics, Stop: stop, Wait: wait}
}
