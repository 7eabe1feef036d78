package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/realnodes"
)

func TestMain(m *testing.M) { realnodes.Main(m) }

const (
	namespace = "fettle-system"
	// waitLimit only stops a test that hangs. The longest wait with the default settings is 15 minutes.
	waitLimit = 20 * time.Minute
)

type check = func(context.Context) error

// cluster is a cluster of real nodes, for one test or subtest.
type cluster struct {
	*realnodes.Cluster
	t *testing.T
}

func newCluster(t *testing.T, opts realnodes.Options) cluster {
	return cluster{realnodes.ForTest(t, opts), t}
}

// part runs a subtest, and ends the test if it fails, because later parts depend on it.
func (c cluster) part(name string, test func(cluster)) {
	if !c.t.Run(name, func(t *testing.T) { test(cluster{c.Cluster, t}) }) {
		c.t.FailNow()
	}
}

// only returns a view of the cluster with some of its nodes, for a test that runs beside others.
func (c cluster) only(nodes ...*realnodes.Node) cluster {
	view := *c.Cluster
	view.Nodes = nodes
	return cluster{&view, c.t}
}

func (c cluster) logAndAwait(what string, checks ...check) {
	c.t.Helper()
	c.t.Log(time.Now().Format(time.TimeOnly), "waiting for", what)
	await.Within(waitLimit).For(c.t, what, checks...)
}

// expect runs a check once. The test continues if it fails.
func (c cluster) expect(holds check) {
	c.t.Helper()
	if err := holds(c.t.Context()); err != nil {
		c.t.Error(err)
	}
}

// try runs a command line in the root of the checkout, as a user with kubectl, the plugin and helm would. It returns the
// standard output. The error includes all output.
func (c cluster) try(ctx context.Context, command string) (string, error) {
	path := []string{c.ControlPlane.BinDir(), c.Path("bin"), c.Path("bin/tools"), os.Getenv("PATH")}
	cmd := exec.CommandContext(ctx, "bash", "-euc", command)
	cmd.Dir = c.Path(".")
	cmd.Env = append(programs.WithoutMake(os.Environ()),
		"KUBECONFIG="+c.ControlPlane.Kubeconfig(),
		"KUBECACHEDIR="+filepath.Join(c.ControlPlane.Dir(), "kubectl-cache"),
		"PATH="+strings.Join(path, ":"))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", command, err, out, stderr.String())
	}
	return string(out), err
}

func (c cluster) run(command string) string {
	c.t.Helper()
	out, err := c.try(c.t.Context(), command)
	must.NoError(c.t, err)
	return out
}

// prints checks that the output of a command has all texts. It ignores the exit status, with which the plugin reports problems.
func (c cluster) prints(command string, texts ...string) check {
	return func(ctx context.Context) error {
		out, _ := c.try(ctx, command+" 2>&1")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return fmt.Errorf("%s does not print %q:\n%s", command, text, out)
			}
		}
		return nil
	}
}

// manifest writes a file and returns its path.
func (c cluster) manifest(text string) string {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "manifest.yaml")
	must.NoError(c.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// on runs a shell script on a node.
func (c cluster) on(n *realnodes.Node, script string) string {
	c.t.Helper()
	out, err := n.Machine.Exec(c.t.Context(), "sh", "-ec", script)
	must.NoError(c.t, err)
	return out
}

// boots returns the number of times that a node has started.
func (c cluster) boots(n *realnodes.Node) int {
	c.t.Helper()
	return strings.Count(c.on(n, "journalctl --quiet --no-pager --list-boots"), "\n")
}

func (c cluster) assertBoots(n *realnodes.Node, want int) {
	c.t.Helper()
	if got := c.boots(n); got != want {
		c.t.Errorf("node %s has booted %d times, want %d", n.Name, got, want)
	}
}

// makePush returns `make push` for the host's architecture. STAGE keeps the build apart from the one that tests `make dist`.
func (c cluster) makePush() string {
	return "make push ARCHES=$(go env GOHOSTARCH) STAGE=" + c.t.TempDir()
}

// install pushes the images, runs the Helm command that make prints, and waits until Fettle is ready.
func (c cluster) install() {
	c.t.Helper()
	out := c.run(c.makePush() + " REGISTRY=" + realnodes.Registry + "/team")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	printed := lines[len(lines)-1]
	readme, err := os.ReadFile(c.Path("README.md"))
	must.NoError(c.t, err)
	expand := strings.NewReplacer("$REGISTRY", realnodes.Registry+"/team", "$(packaging/version)", strings.TrimSpace(c.run("packaging/version")))
	if !strings.Contains(expand.Replace(string(readme)), "$ "+printed+"\n") {
		c.t.Errorf("make push prints another command than the README shows: %s", printed)
	}
	c.run(printed)
	c.run("kubectl fettle status --wait")
	c.logAndAwait("a replica to lead", c.replicaLeads)
}

// upgrade changes values of the release.
func (c cluster) upgrade(flags string) {
	c.t.Helper()
	c.run("helm upgrade fettle deploy/chart --namespace kube-system --reuse-values " + flags)
}

// status returns what `kubectl fettle status` reports. The command exits with 2 if something needs a person.
func (c cluster) status(ctx context.Context) (status status.Status, err error) {
	out, err := c.try(ctx, "kubectl fettle status --output=json")
	if json.Unmarshal([]byte(out), &status) != nil {
		return status, fmt.Errorf("status printed %q: %w", out, err)
	}
	return status, nil
}

// needsNoPerson checks that status reports no problem.
func (c cluster) needsNoPerson(ctx context.Context) error {
	status, err := c.status(ctx)
	if err == nil && len(status.Problems) > 0 {
		err = fmt.Errorf("status reports the problems %+v", status.Problems)
	}
	return err
}

// inService checks that every node is Ready, healthy, schedulable and without taints.
func (c cluster) inService(ctx context.Context) error {
	for _, n := range c.Nodes {
		node, err := c.GetNode(ctx, n.Name)
		if err != nil {
			return err
		}
		if node.Spec.Unschedulable || len(node.Spec.Taints) > 0 {
			return fmt.Errorf("node %s has the spec %+v", n.Name, node.Spec)
		}
		if err := await.All(c.Ready(n), c.Says(n.Name, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, ""))(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c cluster) notReady(n *realnodes.Node, status corev1.ConditionStatus) check {
	return c.Says(n.Name, string(corev1.NodeReady), status, "")
}

func (c cluster) pods(ctx context.Context, namespace string, labels client.MatchingLabels) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := c.Client.List(ctx, &list, client.InNamespace(namespace), labels)
	return list.Items, err
}

// leader returns the identity of the leading controller, which starts with the name of its pod or with "standby/".
func (c cluster) leader(ctx context.Context) (string, error) {
	var lease coordinationv1.Lease
	err := c.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "fettle-controller"}, &lease)
	return ptr.Deref(lease.Spec.HolderIdentity, ""), err
}

// replicaLeads checks that a replica of the Deployment leads, and not the standby.
func (c cluster) replicaLeads(ctx context.Context) error {
	leader, err := c.leader(ctx)
	if err == nil && !strings.HasPrefix(leader, "controller-") {
		err = fmt.Errorf("the leader is %q", leader)
	}
	return err
}

func (c cluster) standbyNode() *realnodes.Node {
	c.t.Helper()
	pods, err := c.pods(c.t.Context(), namespace, client.MatchingLabels{"app.kubernetes.io/component": "standby"})
	must.NoError(c.t, err)
	if len(pods) != 1 {
		c.t.Fatalf("got %d standby pods, want 1", len(pods))
	}
	return c.Node(pods[0].Spec.NodeName)
}

// maintenanceOf returns the only Maintenance of a node.
func (c cluster) maintenanceOf(ctx context.Context, n *realnodes.Node) (*fettlev1alpha1.Maintenance, error) {
	var list fettlev1alpha1.MaintenanceList
	if err := c.Client.List(ctx, &list); err != nil {
		return nil, err
	}
	var found []*fettlev1alpha1.Maintenance
	for i := range list.Items {
		if list.Items[i].Spec.NodeName == n.Name {
			found = append(found, &list.Items[i])
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("node %s has %d Maintenances, want 1", n.Name, len(found))
	}
	return found[0], nil
}
