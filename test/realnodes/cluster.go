package realnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/scratch"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	sandboxImage = Registry + "/pause:1"
	// WebImage responds to HTTP requests on port 8080.
	WebImage = Registry + "/web:1"
	// TrainImage fails when its GPU does, and succeeds at an HTTP request on port 8080. Mount DriverDir at /driver.
	TrainImage = Registry + "/train:1"
)

// Cluster is a control plane with Ready nodes. Fettle is not installed.
type Cluster struct {
	*stack.Stack
	Nodes []*Node
	// DRA is Options.DRA.
	DRA bool

	dir      *scratch.Dir
	registry *stack.Registry
}

// Options describes a cluster.
type Options struct {
	// GPUNodes is the number of nodes with simulated GPUs and NVIDIA's device plugin. They come first in Cluster.Nodes.
	GPUNodes int
	// CPUNodes is the number of other nodes.
	CPUNodes int
	// DRA gives the GPU nodes containerd 2, and NVIDIA's DRA driver instead of its device plugin. It needs the full tier.
	DRA bool
}

// ForTest starts a cluster and removes it at the end of the test. If the test failed, it logs the state of the cluster. The
// package's TestMain must call Main.
func ForTest(t testing.TB, opts Options) *Cluster {
	t.Helper()
	if opts.DRA {
		tier.Full(t)
	}
	tier.Root(t)
	if os.Getenv(isolatedVariable) == "" {
		t.Fatal("the cluster needs its own network namespace: call realnodes.Main in TestMain")
	}
	if missing := missingControllers(); len(missing) > 0 {
		t.Fatalf("a kubelet needs more cgroup controllers; enable them with: echo +%s > %s", strings.Join(missing, " +"), subtreeControl)
	}
	before := hostSysctls(t)
	c := &Cluster{DRA: opts.DRA}
	for i := range opts.GPUNodes + opts.CPUNodes {
		c.Nodes = append(c.Nodes, newNode(i+1))
	}
	for i, n := range c.Nodes[:opts.GPUNodes] {
		n.GPUs = newGPUs(t, n, i+1)
	}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if t.Failed() && c.Stack != nil {
			t.Log(c.diagnose(ctx))
		}
		if err := c.stop(ctx); err != nil {
			t.Error(err)
		}
		for path, value := range hostSysctls(t) {
			if value != before[path] {
				t.Errorf("the host's setting %s changed from %q to %q", path, before[path], value)
			}
		}
	})
	if err := c.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if opts.GPUNodes > 0 {
		if err := c.offerGPUs(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// hostSysctls returns the settings of the whole kernel that a kubelet or kube-proxy would change on an ordinary node.
func hostSysctls(t testing.TB) map[string]string {
	t.Helper()
	paths := []string{"net/netfilter/nf_conntrack_max"}
	for path := range kubeletSysctls {
		paths = append(paths, path)
	}
	values := map[string]string{}
	for _, path := range paths {
		if value, err := os.ReadFile(filepath.Join("/proc/sys", path)); err == nil {
			values[path] = string(value)
		} else if !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
	return values
}

func (c *Cluster) start(ctx context.Context) (err error) {
	if err := createNetwork(ctx, c.Nodes); err != nil {
		return err
	}
	if c.dir, err = scratch.New("nodes"); err != nil {
		return err
	}
	if c.registry, err = stack.StartRegistryAt(ctx, Registry); err != nil {
		return err
	}
	if err := c.pushImages(ctx); err != nil {
		return err
	}
	plane, err := controlplane.Start(ctx, controlplane.Options{
		ControllerManager: true, Scheduler: true, AdvertiseAddress: gateway,
		// The control plane has no service proxy, so it calls webhooks at their endpoints, as in most managed clusters.
		ExtraAPIServerArgs: []string{"--bind-address=0.0.0.0", "--enable-aggregator-routing"},
	})
	if err != nil {
		return err
	}
	if c.Stack, err = stack.Attach(plane); err != nil {
		return errors.Join(err, plane.Stop())
	}
	var boots errgroup.Group
	for _, n := range c.Nodes {
		boots.Go(func() error {
			if err := c.boot(ctx, n); err != nil {
				return err
			}
			return await.Poll(ctx, n.Name+" to be Ready", c.Ready(n))
		})
	}
	return boots.Wait()
}

func (c *Cluster) pushImages(ctx context.Context) error {
	web := programs.Image{Tag: WebImage, Package: "./test/realnodes/web", Path: "/web"}
	train := programs.Image{Tag: TrainImage, Package: "./test/realnodes/train", Path: "/train"}
	for _, program := range []programs.Image{programs.SandboxImage(sandboxImage), web, train} {
		archive, err := programs.BuildImage(ctx, c.dir.Path(), program)
		if err != nil {
			return err
		}
		if err := c.Push(ctx, archive, program.Tag); err != nil {
			return err
		}
	}
	return nil
}

// Push uploads an image tarball. tag has the form Registry + "/name:version".
func (c *Cluster) Push(ctx context.Context, archive, tag string) error {
	image, err := tarball.ImageFromPath(archive, nil)
	if err != nil {
		return fmt.Errorf("read image %s: %w", archive, err)
	}
	repository, version, _ := strings.Cut(strings.TrimPrefix(tag, Registry+"/"), ":")
	return c.registry.Push(ctx, repository, version, image)
}

// Ready returns a check that the node's condition Ready is True.
func (c *Cluster) Ready(n *Node) func(context.Context) error {
	return c.Says(n.Name, string(corev1.NodeReady), corev1.ConditionTrue, "")
}

// Node returns the node of that name, or nil.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

func (c *Cluster) stop(ctx context.Context) (err error) {
	for _, n := range c.Nodes {
		if n.Machine != nil {
			err = errors.Join(err, n.Machine.Remove())
		}
	}
	if c.Stack != nil {
		err = errors.Join(err, c.Stop())
	}
	if c.registry != nil {
		err = errors.Join(err, c.registry.Stop())
	}
	if c.dir != nil {
		err = errors.Join(err, c.dir.Remove())
	}
	return errors.Join(err, deleteNetwork(ctx))
}
