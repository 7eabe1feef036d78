package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp/kb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/browser"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/relay"
)

// viewer returns the kubeconfig of a user with the verbs on what docs/guides/fleet-view.md requires, and on the extra resources.
func (c *cluster) viewer(t *testing.T, user, verbs, extra string) string {
	t.Helper()
	c.apply(t, fmt.Sprintf(`apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: %[1]s}
rules:
- apiGroups: ["", fettle.dev, readiness.node.x-k8s.io, nodewright.nvidia.com]
  resources: [nodes, hosts, hostworks, fleetpolicies, nodereadinessrules, nodewrights, %[3]s]
  verbs: [%[2]s]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %[1]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %[1]s}]`, user, verbs, extra))
	await.For(t, "the role of "+user+" applies", func(ctx context.Context) error {
		_, err := c.Kubectl(ctx, "auth", "can-i", "list", "nodes", "--as="+user)
		return err
	})
	kubeconfig, err := c.KubeconfigFor(user)
	if err != nil {
		t.Fatal(err)
	}
	return kubeconfig
}

// startUI runs the command until the test ends, and returns its link. The command must then exit cleanly on Ctrl-C.
func startUI(t *testing.T, kubeconfig string, args ...string) *url.URL {
	t.Helper()
	link, _ := startUIProcess(t, kubeconfig, args...)
	return link
}

func startUIProcess(t *testing.T, kubeconfig string, args ...string) (*url.URL, *os.Process) {
	t.Helper()
	cmd := command(t, kubeconfig, append([]string{"ui", "-o", "json"}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // it would outlive a test that is killed
	cmd.Cancel = func() error {
		return errors.Join(cmd.Process.Signal(syscall.SIGCONT), cmd.Process.Signal(os.Interrupt))
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 0 {
			t.Errorf("ui: %s\n%s", cmd.ProcessState, &stderr)
		}
	})
	var printed struct{ URL string }
	if err := json.NewDecoder(stdout).Decode(&printed); err != nil {
		t.Fatal(err)
	}
	link, err := url.Parse(printed.URL)
	if err != nil || link.Hostname() != "127.0.0.1" || len(link.Fragment) < len("token=")+26 {
		t.Fatalf("the link is %q: %v", printed.URL, err)
	}
	return link, cmd.Process
}

func TestUIFollowsTheCluster(t *testing.T) {
	t.Parallel()
	c := shared(t)
	nodes := c.addNodes(t, "web", fleet.Options{Nodes: 3, Work: &fleet.Work{Fails: func(i int, _ stages.Task) bool { return i == 2 }}})
	kubeconfig := c.viewer(t, "web-viewer", "list, watch", "events")
	link := startUI(t, kubeconfig, "--group-by", poolLabel)
	p := browser.Open(t, link.String())
	p.AwaitCount(`[aria-label^="web:"] .Healthy`, 3)
	p.Press("/", "web-00000", kb.Enter)
	p.AwaitText("#node", "Node web-00000 takes pods", "Agent started")
	mark, err := c.Mark()
	if err != nil {
		t.Fatal(err)
	}

	c.apply(t, `apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: web}
spec:
  conditions: [{type: fettle.dev/NetworkReady, requiredStatus: "True"}]
  taint: {key: readiness.k8s.io/web, effect: NoSchedule}
  enforcementMode: continuous
  nodeSelector: {matchLabels: {pool: web}}`)
	broken := fleet.Condition{Type: "fettle.dev/NetworkReady", Status: corev1.ConditionFalse, Reason: "InterfaceDown", Message: "<img src=x> is down"}
	if err := nodes.SetCondition(t.Context(), 0, broken); err != nil {
		t.Fatal(err)
	}
	p.AwaitCount(`[data-name=web-00000].Unhealthy`, 1)
	p.AwaitText("[data-key=Checks]", broken.Message)
	p.AwaitText("[data-key=Why]", "readiness.k8s.io/web")
	p.AwaitText("[data-key=Timeline]", "readiness.k8s.io/web") // from the controller's event
	broken.Status, broken.Reason = corev1.ConditionTrue, ""
	if err := nodes.SetCondition(t.Context(), 0, broken); err != nil {
		t.Fatal(err)
	}
	p.AwaitText("#node", "Node web-00000 takes pods")

	p.Press(kb.Escape, kb.Escape)
	c.apply(t, `apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: web}
spec:
  default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, failureThreshold: 1}}}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: web}
spec:
  deploymentPolicy: web
  nodeSelectors: {matchLabels: {pool: web}}
  packages: {tuning: {version: 1.0.0, image: registry.example/tuning}}`)
	t.Cleanup(func() {
		_, _ = c.Kubectl(context.Background(), "delete", "--wait=false", "nodewright/web", "nodereadinessrule/web")
	})
	p.AwaitText("#rollouts [data-key=web]", "Halted", "web-00002", "kubectl fettle retry web --context=")
	p.AwaitCount(`#rollouts [data-key=web] [aria-label$="1 failed"]`, 1)
	p.AwaitCount(`[data-name=web-00002].Failed`, 1)
	if err := c.Kube.CoreV1().Nodes().Delete(t.Context(), "web-00001", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	p.AwaitCount(`[aria-label^="web:"] [role=option]`, 2)

	requests, err := c.RequestsSince(mark)
	if err != nil {
		t.Fatal(err)
	}
	if again := requests.By("web-viewer").Where(func(r controlplane.Request) bool {
		return r.Verb != "watch" && r.Name == "" && slices.Contains([]string{"nodes", "hosts", "hostworks", "nodewrights"}, r.Resource)
	}); len(again) > 0 {
		t.Errorf("the page's updates did not come from watches:\n%s", again)
	}
	if all, err := c.Requests(); err != nil || len(all.By("web-viewer").Writes()) > 0 {
		t.Errorf("the command wrote: %v\n%s", err, all.By("web-viewer").Writes())
	}

	// Each command on the page is one that the plugin accepts.
	for line := range strings.Lines(p.Text("#rollouts [data-key=web] code")) {
		if args, ours := strings.CutPrefix(line, "kubectl fettle "); ours {
			if r := c.run(t, append(strings.Fields(args), "--dry-run")...); r.Code == session.ExitUsage {
				t.Errorf("%s: %s", line, r)
			}
		}
	}
}

func TestUIReportsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	c := shared(t)
	c.addNodes(t, "outage", fleet.Options{Nodes: 1})
	path := relay.ForTest(t, strings.TrimPrefix(c.Config().Host, "https://"))
	link := startUI(t, c.viewer(t, "no-events", "list, watch", ""), "--server", "https://"+path.Address())
	p := browser.Open(t, link.String()+"&node=outage-00000")
	p.AwaitText("[data-key=Timeline]", "may not list events", "Node created")

	path.Cut(true)
	p.AwaitText("#notices", "out of date: cannot reach the cluster")
	if err := c.Kube.CoreV1().Nodes().Delete(t.Context(), "outage-00000", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	path.Cut(false)
	p.AwaitText("#connection", "Live")
	p.AwaitText("#node", "This node does not exist")

	for _, tc := range []struct {
		kubeconfig string
		args       []string
		code       int
		want       string
	}{
		{c.viewer(t, "no-watch", "list", ""), nil, session.ExitError, "user no-watch may not watch hosts.fettle.dev"},
		{c.Kubeconfig(), []string{"--port", link.Port()}, session.ExitError, "choose another --port"},
		{c.Kubeconfig(), []string{"--port", "70000"}, session.ExitUsage, "--port"},
		{c.Kubeconfig(), []string{"--group-by", "zone=a"}, session.ExitUsage, "is not the key of a label"},
	} {
		r := finish(t, command(t, tc.kubeconfig, append([]string{"ui"}, tc.args...)...))
		if r.Code != tc.code || r.Stdout != "" || strings.Count(r.Stderr, "\n") != 1 || !strings.Contains(r.Stderr, tc.want) {
			t.Errorf("ui %v: want exit code %d and one line with %q, got %s", tc.args, tc.code, tc.want, r)
		}
	}
}
