package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// hostLog records the tasks that simulated hosts finish, and makes some of them fail.
type hostLog struct {
	mu     sync.Mutex
	ran    []string
	broken string
	// spared is the number of broken tasks that still succeed.
	spared int
}

// work returns the options for hosts that use the log. A task is described as "NODE STAGE PACKAGE VERSION".
func (h *hostLog) work() *fleet.Work {
	return &fleet.Work{Fails: func(i int, task stages.Task) bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.ran = append(h.ran, fmt.Sprint(i, " ", task))
		if h.broken == "" || !strings.Contains(h.ran[len(h.ran)-1], h.broken) {
			return false
		}
		h.spared--
		return h.spared < 0
	}}
}

// breakTasks makes the tasks fail whose description contains the text, or none. The first spared of them succeed.
func (h *hostLog) breakTasks(text string, spared int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.broken = text
	h.spared = spared
}

// expect waits until exactly these tasks have run since the last call, in any order.
func (h *hostLog) expect(t *testing.T, want ...string) {
	t.Helper()
	slices.Sort(want)
	await.For(t, "the tasks run", func(context.Context) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		if got := slices.Sorted(slices.Values(h.ran)); !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		h.ran = nil
		return nil
	})
}

// packagesOn returns a NodeWright that is named after its pool. extra is a line of its spec, and each package is "NAME: {...".
func packagesOn(pool, extra string, packages ...string) string {
	text := fmt.Sprintf("apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: %s}\nspec:\n  nodeSelectors: {matchLabels: {pool: %[1]s}}\n  %s\n  packages:\n", pool, extra)
	for _, p := range packages {
		text += "    " + p + ", image: registry.example.com/p}\n"
	}
	return text
}

func (c *cluster) nodeWright(t *testing.T, name string) *nodewrightv1alpha1.NodeWright {
	t.Helper()
	nw := &nodewrightv1alpha1.NodeWright{}
	must.NoError(t, c.Client.Get(t.Context(), client.ObjectKey{Name: name}, nw))
	return nw
}

// awaitStatus waits until the current spec of a NodeWright has the status.
func (c *cluster) awaitStatus(t *testing.T, name string, want nodewrightv1alpha1.Status) {
	t.Helper()
	await.For(t, "NodeWright "+name+" is "+string(want), func(context.Context) error {
		if nw := c.nodeWright(t, name); nw.Status.ObservedGeneration != nw.Generation || nw.Status.Status != want {
			return fmt.Errorf("status is %+v", nw.Status)
		}
		return nil
	})
}

func (c *cluster) operationsOf(t *testing.T, nodeWright string) int {
	t.Helper()
	var all fettlev1alpha1.OperationList
	must.NoError(t, c.Client.List(t.Context(), &all))
	return len(slices.DeleteFunc(all.Items, func(op fettlev1alpha1.Operation) bool { return op.Spec.NodeWright != nodeWright }))
}

// viewerWith returns the kubeconfig of a user with the guide's role fettle-minimal and further rules.
func (c *cluster) viewerWith(t *testing.T, user string, rules ...string) string {
	t.Helper()
	role := strings.Replace(roleOfGuide(t), "fettle-minimal", user, 1)
	for _, rule := range rules {
		role += "  - " + rule + "\n"
	}
	c.apply(t, role+fmt.Sprintf(`---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}
subjects: [{kind: User, name: %[1]s}]`, user))
	kubeconfig, err := c.KubeconfigFor(user)
	must.NoError(t, err)
	await.For(t, "the role applies", func(ctx context.Context) error {
		_, err := c.Kubectl(ctx, "auth", "can-i", "list", "nodes", "--as", user)
		return err
	})
	return kubeconfig
}

// mustAs is must for another user.
func mustAs(t *testing.T, kubeconfig string, args ...string) result {
	t.Helper()
	r := finish(t, command(t, kubeconfig, args...))
	if r.Code != 0 {
		t.Fatalf("%v: %s", args, r)
	}
	return r
}

const createOperations = "{apiGroups: [fettle.dev], resources: [operations], verbs: [create]}"

func TestRetryResumesAHaltedRollout(t *testing.T) {
	t.Parallel()
	c, hosts := shared(t), &hostLog{broken: "apply"}
	f := c.addNodes(t, "retry", fleet.Options{Nodes: 2, Work: hosts.work()})
	nodes, err := c.Kube.CoreV1().Nodes().List(t.Context(), listPool("retry"))
	must.NoError(t, err)
	first := 0
	if nodes.Items[1].CreationTimestamp.Before(&nodes.Items[0].CreationTimestamp) {
		first = 1
	}
	on := func(node int, tasks ...string) (all []string) {
		for _, task := range tasks {
			all = append(all, fmt.Sprint(node, " ", task, " 1.0.0"))
		}
		return all
	}
	c.apply(t, `apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: retry}
spec: {default: {budget: {count: 1}, strategy: {fixed: {failureThreshold: 1}}}}
---
`+packagesOn("retry", "deploymentPolicy: retry", "one: {version: 1.0.0", "two: {version: 1.0.0"))
	hosts.expect(t, on(first, "apply one", "apply two")...)
	c.awaitOutput(t, []string{"retry", "retry", "--dry-run"}, "retry package one on node "+f.Name(first), "package two", "resume the halted rollout")
	contains(t, c.outputOf(t, "logs", f.Name(first), "one"), "apply of one 1.0.0", "state erroring", "simulated failure")
	contains(t, c.outputOf(t, "retry", "retry", "--node", f.Name(1-first)), "Nothing to retry")

	viewer := c.viewerWith(t, "retry-viewer")
	failsInOneLine(t, viewer, []string{"retry", "retry", "-y"}, "may not create operations.fettle.dev")
	failsInOneLine(t, viewer, []string{"retry", "retry", "--package", "onne"}, `did you mean "one"`)
	failsInOneLine(t, viewer, []string{"retry", "retry", "--node", "nope"}, `node "nope" does not exist`)
	failsInOneLine(t, viewer, []string{"retry", "nope"}, `NodeWright "nope" does not exist`)
	if r := c.run(t, "retry", "retry"); r.Code != 1 || !strings.Contains(r.Stderr, "add -y") || c.operationsOf(t, "retry") != 0 {
		t.Fatalf("without confirmation: %s", r)
	}

	hosts.breakTasks("", 0)
	operator := c.viewerWith(t, "retry-operator", createOperations)
	contains(t, mustAs(t, operator, "retry", "retry", "--node", f.Name(first), "-y", "--wait").Stderr, "stays halted")
	hosts.expect(t, on(first, "apply one", "apply two", "config one", "config two")...)
	contains(t, mustAs(t, operator, "retry", "nodewright/retry", "-y").Stdout, "operation/resetbatches-retry-")
	hosts.expect(t, on(1-first, "apply one", "apply two", "config one", "config two")...)
	c.awaitStatus(t, "retry", nodewrightv1alpha1.StatusComplete)
	inOrder(t, c.outputOf(t, "reset", "retry", "--dry-run", "-o", "yaml"), "action: ResetBatches", "action: Reset\n")
}

// testRetryOfDrains needs a cluster whose limit has room for two nodes.
func testRetryOfDrains(t *testing.T, c *cluster) {
	pods := map[string]*corev1.Pod{}
	for pool, onTimeout := range map[string]string{"wait": "Wait", "abort": "Abort"} {
		pods[pool] = c.addGuardedPod(t, pool, c.addNodes(t, pool, fleet.Options{Nodes: 1}).Name(0))
		c.apply(t, packagesOn(pool, "drainConfig: {timeout: 1s, onTimeout: "+onTimeout+"}", "drain: {version: 1.0.0, interrupt: {type: noop}"))
	}
	for pool, pod := range pods {
		c.awaitStatus(t, pool, nodewrightv1alpha1.StatusErroring)
		must.NoError(t, c.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
		contains(t, c.outputOf(t, "retry", pool, "-y", "--wait"), "delivered to 1 of 1 nodes")
		c.awaitStatus(t, pool, nodewrightv1alpha1.StatusComplete)
	}
}

func TestRollback(t *testing.T) {
	t.Parallel()
	c, hosts := shared(t), &hostLog{}
	c.addNodes(t, "rollback", fleet.Options{Nodes: 1, Work: hosts.work()})
	roll := func(pkg string, tasks ...string) {
		c.apply(t, packagesOn("rollback", "", pkg))
		hosts.expect(t, tasks...)
		c.awaitStatus(t, "rollback", nodewrightv1alpha1.StatusComplete)
	}
	roll("undo: {version: 1.0.0", "0 apply undo 1.0.0", "0 config undo 1.0.0")
	failsInOneLine(t, c.Kubeconfig(), []string{"rollback", "rollback", "-y"}, "no earlier revision")
	roll("undo: {version: 2.0.0", "0 upgrade undo 2.0.0", "0 config undo 2.0.0")
	inOrder(t, c.outputOf(t, "rollout", "history", "rollback"), "REVISION", "1", "undo:1.0.0", "2 (current)", "packages.undo.version: 1.0.0 -> 2.0.0")
	contains(t, c.outputOf(t, "rollout", "history", "rollback", "--revision", "1"), "version: 1.0.0")
	failsInOneLine(t, c.Kubeconfig(), []string{"rollback", "rollback", "--to-revision", "7"}, "no revision 7, only 1, 2")
	contains(t, c.outputOf(t, "rollback", "rollback", "--to-revision", "2"), "already has the spec")

	inOrder(t, c.outputOf(t, "rollback", "rollback", "--dry-run"), "2.0.0 -> 1.0.0", "undo 1.0.0: apply, config", "a lower version does not undo 2.0.0", "(dry run)")
	refused := command(t, c.Kubeconfig(), "rollback", "rollback")
	refused.Stdin = strings.NewReader("n\n")
	if r := finish(t, refused); r.Code != 1 || c.nodeWright(t, "rollback").Generation != 2 {
		t.Fatalf("the dry run or the refusal changed the NodeWright: %s", r)
	}
	failsInOneLine(t, c.viewerWith(t, "rollback-viewer"), []string{"rollback", "rollback", "-y"}, "may not list controllerrevisions.apps")
	operator := c.viewerWith(t, "rollback-operator",
		"{apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}", "{apiGroups: [nodewright.nvidia.com], resources: [nodewrights], verbs: [patch]}")
	contains(t, mustAs(t, operator, "rollout", "undo", "rollback", "-y").Stdout, "rolled back to revision 1")
	hosts.expect(t, "0 apply undo 1.0.0", "0 config undo 1.0.0")

	c.awaitStatus(t, "rollback", nodewrightv1alpha1.StatusComplete)
	roll("undo: {version: 3.0.0, uninstall: {enabled: true}", "0 upgrade undo 3.0.0", "0 config undo 3.0.0")
	c.outputOf(t, "pause", "rollback", "-y")
	contains(t, mustAs(t, operator, "rollback", "rollback", "-y").Stderr, "is paused")
	c.awaitStatus(t, "rollback", nodewrightv1alpha1.StatusPaused)
	c.outputOf(t, "resume", "rollback", "-y")
	hosts.expect(t, "0 apply undo 1.0.0", "0 config undo 1.0.0")
	contains(t, c.outputOf(t, "rollback", "rollback", "--dry-run"), "to revision 4") // 5 only prepared the downgrade
}

func TestCommandsOfNodeWright(t *testing.T) {
	t.Parallel()
	c, hosts := shared(t), &hostLog{}
	f := c.addNodes(t, "verbs", fleet.Options{Nodes: 2, Work: hosts.work()})
	ignored := func() bool {
		node := &corev1.Node{}
		must.NoError(t, c.Client.Get(t.Context(), client.ObjectKey{Name: f.Name(1)}, node))
		return node.Labels[nodewrightv1alpha1.IgnoreLabel] == "true"
	}
	if c.outputOf(t, "node", "ignore", "verbs-.*", "--dry-run"); ignored() || c.run(t, "node", "ignore", "verbs-.*").Code != 1 || ignored() {
		t.Fatal("a dry run or an unconfirmed pattern has set the label")
	}
	failsInOneLine(t, c.viewerWith(t, "verbs-viewer"), []string{"node", "ignore", f.Name(1)}, "may not patch nodes")
	if c.outputOf(t, "node", "ignore", f.Name(1)); !ignored() {
		t.Fatal("the label is not set")
	}
	c.apply(t, strings.Replace(packagesOn("verbs", "", "verb: {version: 1.0.0"), "{name: verbs}", `{name: verbs, annotations: {skyhook.nvidia.com/pause: "true"}}`, 1))
	c.awaitStatus(t, "verbs", nodewrightv1alpha1.StatusPaused)
	contains(t, c.outputOf(t, "resume", "verbs", "-y"), `NodeWright "verbs" resumed`)
	hosts.expect(t, "0 apply verb 1.0.0", "0 config verb 1.0.0")
	c.awaitOutput(t, []string{"node", "list", "--skyhook", "verbs"}, "2 nodes, 1 blocked, 1 complete")
	inOrder(t, c.outputOf(t, "package", "status", "verb", "-o", "wide"), "RESTARTS", f.Name(0), "1.0.0", "config", "complete", "registry.example.com/p", f.Name(1))
	c.outputOf(t, "node", "unignore", f.Name(1))
	hosts.expect(t, "1 apply verb 1.0.0", "1 config verb 1.0.0")
	c.awaitStatus(t, "verbs", nodewrightv1alpha1.StatusComplete)
	inOrder(t, c.outputOf(t, "node", "status", "verbs-0+", "-o", "wide"), "CORDONED", "RUNTIME-REQUIRED-CORDON", "NODE-STATUS", "BOOTSTRAPPED-AT", f.Name(0), "complete", "1/1", "verb ")

	for _, tc := range []struct {
		line, annotation string
		want             string
	}{
		{"lifecycle pause --dry-run", nodewrightv1alpha1.PauseAnnotation, ""},
		{"lifecycle pause", nodewrightv1alpha1.PauseAnnotation, "true"},
		{"rollout resume", nodewrightv1alpha1.PauseAnnotation, ""},
		{"disable", nodewrightv1alpha1.DisableAnnotation, "true"},
		{"lifecycle enable", nodewrightv1alpha1.DisableAnnotation, ""},
	} {
		c.outputOf(t, append(strings.Fields(tc.line), "verbs", "--confirm")...)
		if got := c.nodeWright(t, "verbs").Annotations[tc.annotation]; got != tc.want {
			t.Fatalf("after %s, %s is %q", tc.line, tc.annotation, got)
		}
	}

	operator := c.viewerWith(t, "verbs-operator", createOperations)
	for _, tc := range []struct {
		line  string
		tasks []string
	}{
		{"package rerun verb --nodewright verbs --stage config --node " + f.Name(0), []string{"0 config verb 1.0.0"}},
		{"node reset --nodewright verbs " + f.Name(1), []string{"1 apply verb 1.0.0", "1 config verb 1.0.0"}},
		{"reset verbs --package verb:1.0.0 --skip-batch-reset", []string{"0 apply verb 1.0.0", "0 config verb 1.0.0", "1 apply verb 1.0.0", "1 config verb 1.0.0"}},
		{"reset verbs", []string{"0 apply verb 1.0.0", "0 config verb 1.0.0", "1 apply verb 1.0.0", "1 config verb 1.0.0"}},
		{"dp reset verbs", nil},
	} {
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // equal Operations of one second count as one
		contains(t, mustAs(t, operator, append(strings.Fields(tc.line), "-y", "--wait")...).Stdout, " done: ")
		hosts.expect(t, tc.tasks...)
		c.awaitStatus(t, "verbs", nodewrightv1alpha1.StatusComplete)
	}
	for line, want := range map[string]string{
		"reset verbs --package verb:2.0.0":                          "has version 1.0.0",
		"package rerun verb --stage interrupt --node verbs-.*":      "has no interrupt",
		"package status nope":                                       `no NodeWright has a package "nope"`,
		"update-state verbs verb 1.0.0 config complete --node n -y": "kubectl fettle package rerun verb --nodewright verbs --node n --stage config",
	} {
		failsInOneLine(t, operator, strings.Fields(line), want)
	}
}
