package stack

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// Options configure a stack.
type Options struct {
	// Nodes are the names of the machines.
	Nodes []string
	// Audit records every request to the API server.
	Audit bool
	// Scheduler and HostAliases are passed to the control plane, for nodes that run pods.
	Scheduler   bool
	HostAliases map[string]string
	// SimulatedNodes prepares the cluster for the nodes of test/fleet, whose kubelets renew no Lease.
	SimulatedNodes bool
	// Binds are bind mounts into every machine.
	Binds []machines.Bind
	// AgentConfig is added to the nodeagent.yaml of the Nodes. Leave it empty, which selects the shipped defaults, unless a
	// setting is the subject of the test.
	AgentConfig string
	// ControllerArgs come after the flags that point the controller at the API server.
	ControllerArgs []string
	// NoController leaves it to the caller to start the controller.
	NoController bool
	// Binaries and APIServerArgs are passed to the control plane.
	Binaries      string
	APIServerArgs []string
	// HelmFlags, if not nil, installs the chart with these flags instead of the plain manifests.
	HelmFlags []string
	// Release, if set, is the commit whose chart, controller and agents the stack starts with. It needs HelmFlags.
	Release string
}

// Stack is a running control plane with the controller and the agents.
type Stack struct {
	ControlPlane *controlplane.ControlPlane
	// Client has admin permissions and knows all of Fettle's kinds.
	Client client.Client
	// Kube is an admin clientset for what Client cannot do, such as watches.
	Kube  kubernetes.Interface
	Nodes []*Node
	// Helm is nil unless Options.HelmFlags is set.
	Helm *helm.Client
	// WebhookAddress receives the API server's calls of the chart's webhooks. The controller listens there, unless
	// Options.NoController is set.
	WebhookAddress string

	opts             Options
	root             string // the repository root
	initialTree      string // root, or the sources and binaries of Options.Release
	controllerBinary string
	webhookPort      *port.Port
	// added counts the nodes that NodeForTest has named.
	added atomic.Int64

	mu         sync.Mutex
	controller *controllerProcess
}

// ForTest starts a stack and stops it at the end of the test. If the test failed, it prints the logs of the controller
// and the agents.
func ForTest(t testing.TB, opts Options) *Stack {
	t.Helper()
	tier.Root(t)
	s, err := Start(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.LastWords(context.WithoutCancel(t.Context())))
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Start starts everything and waits until every agent has reported. The caller must Stop it.
func Start(ctx context.Context, opts Options) (_ *Stack, err error) {
	s := &Stack{opts: opts}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%w\n%s", err, s.LastWords(context.WithoutCancel(ctx))), s.Stop())
		}
	}()
	if s.root, err = controlplane.RepoRoot(); err != nil {
		return nil, err
	}
	for _, program := range []string{"nodeagent", "fettle-step", "controller"} {
		if _, err := programs.Find(program); err != nil {
			return nil, err
		}
	}
	s.initialTree = s.root
	if opts.Release != "" {
		if s.initialTree, err = programs.Released(ctx, opts.Release); err != nil {
			return nil, err
		}
	}
	s.controllerBinary = filepath.Join(s.initialTree, "bin/controller")
	if opts.HelmFlags != nil {
		if s.webhookPort, err = port.Reserve(port.ReuseAddress); err != nil {
			return nil, err
		}
		s.WebhookAddress = "127.0.0.1:" + s.webhookPort.String()
	}
	plane := controlplane.Options{
		ControllerManager: true, Scheduler: opts.Scheduler, HostAliases: opts.HostAliases, Audit: opts.Audit,
		Binaries: opts.Binaries, ServiceBackend: s.WebhookAddress, ExtraAPIServerArgs: opts.APIServerArgs,
	}
	if opts.SimulatedNodes {
		plane.ExtraControllerManagerArgs = []string{"--node-monitor-grace-period=24h", "--node-startup-grace-period=24h"}
	}
	if s.ControlPlane, err = controlplane.Start(ctx, plane); err != nil {
		return nil, err
	}
	if err := s.connect(); err != nil {
		return nil, err
	}
	if err := s.Install(ctx); err != nil {
		return nil, err
	}
	if !opts.NoController {
		if err := s.StartController(); err != nil {
			return nil, err
		}
	}
	group, groupCtx := errgroup.WithContext(ctx)
	s.Nodes = make([]*Node, len(opts.Nodes))
	for i, name := range opts.Nodes {
		group.Go(func() (err error) {
			s.Nodes[i], err = s.startNode(ctx, groupCtx, NodeOptions{Name: name, AgentConfig: opts.AgentConfig, Binds: opts.Binds})
			return err
		})
	}
	return s, group.Wait()
}

// Attach returns a stack for a control plane on which the caller installs and runs Fettle. It provides the clients and the
// checks. Stop stops the control plane.
func Attach(plane *controlplane.ControlPlane) (_ *Stack, err error) {
	s := &Stack{ControlPlane: plane}
	if s.root, err = controlplane.RepoRoot(); err != nil {
		return nil, err
	}
	return s, s.connect()
}

func (s *Stack) connect() (err error) {
	if s.Client, err = NewClient(s.ControlPlane.Config()); err != nil {
		return err
	}
	if s.Kube, err = kubernetes.NewForConfig(s.ControlPlane.Config()); err != nil {
		return fmt.Errorf("create admin client: %w", err)
	}
	return nil
}

// NewClient creates a client that knows the kinds of Kubernetes and Fettle and has no client-side rate limit.
func NewClient(config *rest.Config) (client.Client, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), fettlev1alpha1.AddToScheme(scheme), nodewrightv1alpha1.AddToScheme(scheme), readinessv1alpha1.AddToScheme(scheme)); err != nil {
		return nil, fmt.Errorf("register kinds: %w", err)
	}
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("create admin client: %w", err)
	}
	return c, nil
}

// Install installs the chart, or the plain manifests without the workloads.
func (s *Stack) Install(ctx context.Context) (err error) {
	if s.opts.HelmFlags != nil {
		if s.Helm, err = helm.New(s.ControlPlane); err != nil {
			return err
		}
		s.Helm.Chart = filepath.Join(s.initialTree, "deploy/chart")
		return s.Helm.Install(ctx, s.opts.HelmFlags...)
	}
	if err := s.ControlPlane.Apply(ctx, s.Path("deploy/crds"), s.Path("deploy/nodewright")); err != nil {
		return err
	}
	return s.ControlPlane.Apply(ctx,
		s.Path("deploy/daemonset/00-namespaces.yaml"), s.Path("deploy/daemonset/10-rights.yaml"), s.Path("deploy/daemonset/15-policies.yaml"),
		s.Path("deploy/controller/10-rights.yaml"), s.Path("deploy/controller/17-medik8s.yaml"))
}

// Path returns the absolute path of a file in the repository.
func (s *Stack) Path(name string) string { return filepath.Join(s.root, name) }

// Program returns the path of a shipped binary in bin/. Start has rebuilt it if necessary.
func (s *Stack) Program(name string) string { return s.Path("bin/" + name) }

// Node returns the node of that name.
func (s *Stack) Node(name string) *Node {
	for _, n := range s.Nodes {
		if n.Name == name {
			return n
		}
	}
	panic("no node " + name)
}

// Stop stops the controller, the nodes and the control plane.
func (s *Stack) Stop() error {
	s.KillController()
	var errs []error
	for _, n := range s.Nodes {
		if n != nil {
			errs = append(errs, n.stop())
		}
	}
	if s.ControlPlane != nil {
		errs = append(errs, s.ControlPlane.Stop())
	}
	s.webhookPort.Release()
	return errors.Join(errs...)
}

// LastWords returns the last log lines of the controller and the agents.
func (s *Stack) LastWords(ctx context.Context) string {
	var text strings.Builder
	text.WriteString(s.controllerLog())
	for _, n := range s.Nodes {
		if n != nil {
			text.WriteString(n.journalTail(ctx))
		}
	}
	return text.String()
}

func (s *Stack) controllerLog() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.controller == nil {
		return ""
	}
	return "controller:\n" + s.controller.logTail() + "\n"
}
