package plugin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// cluster is an API server with Fettle's CRDs and the controller. It has no controller manager, scheduler or kubelet.
type cluster struct {
	*controlplane.ControlPlane
	// Client and Kube have admin permissions.
	Client client.Client
	Kube   kubernetes.Interface

	controller      *process.Process
	controllerFlags []string
}

// poolLabel has the name that a test gave to addNodes.
const poolLabel = "pool"

var (
	sharedMu sync.Mutex
	started  *cluster
	// sharers are the tests that have used started, by name.
	sharers = map[string]*testing.T{}
)

func TestMain(m *testing.M) {
	code := m.Run()
	if started != nil {
		started.stop()
	}
	os.Exit(code)
}

// shared returns the cluster that tests share. They run in parallel, so each names its objects after its own pool of nodes,
// selects only those nodes, and changes nothing in the FleetPolicy that affects other nodes.
func shared(t *testing.T) *cluster {
	t.Helper()
	tier.Integration(t)
	sharedMu.Lock()
	defer sharedMu.Unlock()
	if earlier := sharers[t.Name()]; earlier != nil && earlier != t { // -count repeats the tests, whose objects still exist
		started.stop()
		started = nil
		clear(sharers)
	}
	if started == nil {
		var err error
		if started, err = startCluster(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	sharers[t.Name()] = t
	started.logOnFailure(t)
	return started
}

// exclusive starts a cluster for a test that depends on the whole fleet. That costs about five CPU seconds.
func exclusive(t *testing.T, controllerFlags ...string) *cluster {
	t.Helper()
	tier.Integration(t)
	c, err := startCluster(t.Context(), controllerFlags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	c.logOnFailure(t)
	return c
}

func startCluster(ctx context.Context, controllerFlags ...string) (*cluster, error) {
	plane, err := controlplane.Start(ctx, controlplane.Options{Audit: true})
	if err != nil {
		return nil, err
	}
	c := &cluster{ControlPlane: plane, controllerFlags: controllerFlags}
	if err := c.install(ctx); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// install applies the manifests without the workloads, and starts the controller.
func (c *cluster) install(ctx context.Context) error {
	root, err := programs.RepoRoot()
	if err != nil {
		return err
	}
	for _, step := range [][]string{
		{"crds", "nodewright", "daemonset/00-namespaces.yaml"},
		{"daemonset/10-rights.yaml", "controller/10-rights.yaml", "rollouts/fleetpolicy.yaml"},
	} {
		for i := range step {
			step[i] = filepath.Join(root, "deploy", step[i])
		}
		if err := c.Apply(ctx, step...); err != nil {
			return err
		}
	}
	// With the shipped limit, the cordons of one test would hold the rollouts of the others.
	if _, err := c.Kubectl(ctx, "patch", "fleetpolicy", "default", "--type=merge", "-p", `{"spec":{"disruption":{"maxUnavailable":1000}}}`); err != nil {
		return err
	}
	if c.Client, err = stack.NewClient(c.Config()); err != nil {
		return err
	}
	if c.Kube, err = kubernetes.NewForConfig(c.Config()); err != nil {
		return err
	}
	return c.startController()
}

func (c *cluster) startController() error {
	binary, err := programs.Find("controller")
	if err != nil {
		return err
	}
	kubeconfig, err := c.KubeconfigFor("system:serviceaccount:fettle-system:controller", "system:serviceaccounts")
	if err != nil {
		return err
	}
	c.controller, err = process.Start(process.Spec{
		Command: append([]string{binary, "--kubeconfig=" + kubeconfig, "--leader-elect", "--metrics-bind-address=0", "--health-probe-bind-address=0"}, c.controllerFlags...),
		Log:     filepath.Join(c.Dir(), "fettle-controller.log"),
	})
	return err
}

func (c *cluster) stop() {
	if c.controller != nil {
		c.controller.Kill()
	}
	_ = c.Stop()
}

func (c *cluster) logOnFailure(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() && c.controller != nil {
			t.Log("controller:\n" + c.controller.LogTail())
		}
	})
}

// addNodes adds Ready nodes with simulated agents, and waits until they have reported. They are named <pool>-00000 and so on,
// have the label pool=<pool>, and are deleted after the test. Their agents run packages, by default without delay or failure.
func (c *cluster) addNodes(t *testing.T, pool string, opts fleet.Options) *fleet.Fleet {
	t.Helper()
	opts.Prefix = pool + "-"
	if opts.Labels == nil {
		opts.Labels = map[string]string{}
	}
	opts.Labels[poolLabel] = pool
	if opts.Work == nil {
		opts.Work = &fleet.Work{}
	}
	var f *fleet.Fleet
	t.Cleanup(func() { c.deletePool(pool, f) }) // after the agents have stopped
	f = fleet.ForTest(t, c.ControlPlane, opts)
	s := &stack.Stack{Client: c.Client}
	for i := range f.Size() {
		// Admission taints a new node as not ready, and there is no controller manager to remove that taint.
		node := &corev1.Node{}
		node.Name = f.Name(i)
		if err := c.Client.Patch(t.Context(), node, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"taints":null}}`))); err != nil {
			t.Fatal(err)
		}
		await.For(t, "the agent of "+node.Name+" reports", s.HostReady(node.Name, "True", "HeartbeatReceived"))
	}
	return f
}

// deletePool does the garbage collector's work. The Hosts of finished tests would count as silent agents, and suspend the
// rollouts of all other tests.
func (c *cluster) deletePool(pool string, f *fleet.Fleet) {
	ctx := context.Background()
	_ = c.Client.DeleteAllOf(ctx, &corev1.Node{}, client.MatchingLabels{poolLabel: pool})
	for i := 0; f != nil && i < f.Size(); i++ {
		name := metav1.ObjectMeta{Name: f.Name(i)}
		_ = c.Client.Delete(ctx, &fettlev1alpha1.Host{ObjectMeta: name})
		_ = c.Client.Delete(ctx, &fettlev1alpha1.HostWork{ObjectMeta: name})
	}
}

// apply applies YAML documents as the admin.
func (c *cluster) apply(t *testing.T, manifests string) {
	t.Helper()
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(document), object); err != nil {
			t.Fatal(err)
		}
		if err := c.Client.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(object), client.FieldOwner("test"), client.ForceOwnership); err != nil {
			t.Fatal(err)
		}
	}
}

// result is the outcome of one run of the plugin.
type result struct {
	Stdout, Stderr string
	Code           int
}

func (r result) String() string {
	return fmt.Sprintf("exit code %d\n%s%s", r.Code, r.Stdout, r.Stderr)
}

// command returns the plugin's command for a kubeconfig. Its environment has no other cluster.
func command(t *testing.T, kubeconfig string, args ...string) *exec.Cmd {
	t.Helper()
	binary := programs.Path(t, "kubectl-fettle")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "HOME=" + filepath.Dir(kubeconfig), "PATH=" + os.Getenv("PATH")}
	return cmd
}

// finish runs a command to its end.
func finish(t *testing.T, cmd *exec.Cmd) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err, exit := cmd.Run(), new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// run runs the plugin as the admin, without input.
func (c *cluster) run(t *testing.T, args ...string) result {
	t.Helper()
	return finish(t, command(t, c.Kubeconfig(), args...))
}

// outputOf runs the plugin, requires exit code 0, and returns its standard output.
func (c *cluster) outputOf(t *testing.T, args ...string) string {
	t.Helper()
	r := c.run(t, args...)
	if r.Code != 0 {
		t.Fatalf("kubectl fettle %s: %s", strings.Join(args, " "), r)
	}
	return r.Stdout
}

// awaitOutput runs the plugin until its standard output has all the texts, and returns that run.
func (c *cluster) awaitOutput(t *testing.T, args []string, texts ...string) (r result) {
	t.Helper()
	await.For(t, "the output of "+strings.Join(args, " "), func(context.Context) error {
		r = c.run(t, args...)
		for _, text := range texts {
			if !strings.Contains(r.Stdout, text) {
				return fmt.Errorf("no %q in: %s", text, r)
			}
		}
		return nil
	})
	return r
}

// contains fails the test unless output has all the texts.
func contains(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("no %q in:\n%s", text, output)
		}
	}
}
