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
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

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

// StartFleet creates nodes whose agents run until the test ends.
func (c *Cluster) StartFleet(options fleet.Options) *fleet.Fleet {
	c.t.Helper()
	f, err := fleet.Start(c.t.Context(), c.AgentConn.Config(), options)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(f.Stop)
	return f
}

// StartController starts a controller that leads at once. For a leader change, stop it and start another. For a crash, cut
// ControllerConn while it stops.
func (c *Cluster) StartController(changes ...func(*controller.Options)) *Controller {
	return StartController(c.t, c.ControllerConn.Config(), changes...)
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
