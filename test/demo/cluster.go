package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/process"
)

// cluster is everything that the demo runs. Call stop also if start has failed.
type cluster struct {
	plane      *controlplane.ControlPlane
	client     client.Client
	controller *process.Process
	servers    *servers
	jobs       *jobs
	// bin is the absolute path of the checkout's binaries.
	bin string
	// stops undo what was started after the control plane.
	stops []func()
}

func (c *cluster) start(ctx context.Context) error {
	root, err := controlplane.RepoRoot()
	if err != nil {
		return err
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	c.bin = filepath.Join(root, "bin")
	for _, phase := range []struct {
		name  string
		start step
	}{
		{"Starting etcd and the API server", c.startControlPlane},
		{"Adding the nodes and their jobs", c.startNodes},
		{"Starting the controller", c.startController},
		{"Rolling out the package gpu-driver 1.0.0 to the inference racks", c.installDriver},
		{"Turning on repairs", c.createPolicies},
	} {
		fmt.Println(phase.name, "...")
		if err := phase.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) stop() error {
	for _, stop := range slices.Backward(c.stops) {
		stop()
	}
	if c.plane == nil {
		return nil
	}
	return c.plane.Stop()
}

func (c *cluster) startControlPlane(ctx context.Context) (err error) {
	// These plugins need a controller manager, which would mark the nodes NotReady because they have no kubelets.
	c.plane, err = controlplane.Start(ctx, controlplane.Options{
		ExtraAPIServerArgs: []string{"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"},
	})
	if err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	kinds := runtime.NewSchemeBuilder(corev1.AddToScheme, schedulingv1.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme)
	if err := kinds.AddToScheme(scheme); err != nil {
		return err
	}
	if c.client, err = client.New(c.plane.Config(), client.Options{Scheme: scheme}); err != nil {
		return err
	}
	return c.plane.Apply(ctx, "deploy/crds", "deploy/nodewright", "deploy/controller/00-namespaces.yaml", "deploy/controller/10-rights.yaml")
}

func (c *cluster) startNodes(ctx context.Context) (err error) {
	if c.servers, err = startServers(ctx, c.plane.Config()); err != nil {
		return err
	}
	c.stops = append(c.stops, c.servers.fleet.Stop)
	c.jobs = &jobs{client: c.client, closedSince: map[string]time.Time{}}
	if err := errors.Join(c.jobs.installStorage(ctx), c.jobs.reconcile(ctx)); err != nil {
		return err
	}
	running, stopJobs := context.WithCancel(ctx)
	go c.jobs.run(running)
	c.stops = append(c.stops, stopJobs)
	return c.serveRemote(ctx)
}

func (c *cluster) startController(ctx context.Context) error {
	if err := c.plane.Apply(ctx, "deploy/examples/gpu-hardware.yaml", "deploy/examples/hardware-service.yaml", "deploy/examples/network-ready.yaml"); err != nil {
		return err
	}
	// The certificate has the permissions of the ServiceAccount, whose token would expire after an hour.
	kubeconfig, err := c.plane.KubeconfigFor("system:serviceaccount:fettle-system:controller")
	if err != nil {
		return err
	}
	c.controller, err = c.startProcess("controller", "--kubeconfig="+kubeconfig, "--leader-elect", "--health-probe-bind-address=0")
	if err != nil {
		return err
	}
	return c.waitStep("the agents to report", c.allAgentsReport)(ctx)
}

// installDriver gives the rollback a revision to return to. No FleetPolicy exists yet, so all nodes work at once.
func (c *cluster) installDriver(ctx context.Context) error {
	if _, err := c.plane.Kubectl(ctx, "apply", "--filename", goodDriverFile); err != nil {
		return err
	}
	return c.waitStep("the first rollout", c.rolloutIs("Ready"))(ctx)
}

// startProcess runs a binary of the checkout in the background until the cluster stops.
func (c *cluster) startProcess(program string, args ...string) (*process.Process, error) {
	p, err := process.Start(process.Spec{
		Command: append([]string{filepath.Join(c.bin, program)}, args...),
		Env:     c.environment(),
		Log:     filepath.Join(c.plane.Dir(), program+".log"),
	})
	if err == nil {
		c.stops = append(c.stops, p.Kill)
	}
	return p, err
}

// searchPath has the directories of the plugin, of this program and of kubectl.
func (c *cluster) searchPath() string { return c.bin + ":" + c.plane.BinDir() }

// environment keeps commands away from the user's clusters, kubectl preferences and caches.
func (c *cluster) environment() []string {
	return append(os.Environ(), "KUBECONFIG="+c.plane.Kubeconfig(), "HOME="+c.plane.Dir(), "KUBERC=off", "PATH="+c.searchPath()+":"+os.Getenv("PATH"))
}
