package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	version = "1.1.1"
	// ran is the file in which steps record that they ran.
	ran = "/var/lib/ran"
	// witness is a service that appends a line to the file restarted at each start.
	witness     = "witness.service"
	witnessUnit = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo started >> " + restarted + "'\n"
	restarted   = "/var/lib/restarted"
)

// steps lists the steps of a package with an interrupt, in order.
var steps = []string{"apply", "apply_check", "config", "config_check", "post_interrupt", "post_interrupt_check"}

// fleet is a running stack and a registry with the package "scripts". names lists the nodes, oldest first.
type fleet struct {
	*stack.Stack
	images *stack.Registry
	image  v1.Image
	names  []string
}

func newFleet(t *testing.T, options stack.Options) *fleet {
	t.Helper()
	ctx := t.Context()
	images, err := stack.StartRegistry(ctx)
	must.NoError(t, err)
	t.Cleanup(func() {
		if err := images.Stop(); err != nil {
			t.Error(err)
		}
	})
	imageLayout, err := layout.ImageIndexFromPath(stack.ScriptsPackage(t, version, ran))
	must.NoError(t, err)
	index, err := imageLayout.IndexManifest()
	must.NoError(t, err)
	image, err := imageLayout.Image(index.Manifests[0].Digest)
	must.NoError(t, err)
	must.NoError(t, images.Push(ctx, "scripts", version, image))

	f := &fleet{Stack: stack.ForTest(t, options), images: images, image: image}
	nodes, err := f.ByAge(ctx)
	must.NoError(t, err)
	for _, n := range nodes {
		f.names = append(f.names, n.Name)
		must.NoError(t, n.Machine.WriteFile(ctx, "/etc/systemd/system/"+witness, witnessUnit, 0o644))
		f.run(t, n.Name, "systemctl daemon-reload; systemctl start "+witness)
	}
	policy := &nodewrightv1alpha1.DeploymentPolicy{
		Name: "one-by-one",
		Spec: nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
			Budget: nodewrightv1alpha1.DeploymentBudget{Count: new(int32(2))},
			Strategy: nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{
				InitialBatch: 1, BatchThreshold: 100, SafetyLimit: 50, FailureThreshold: new(int32(1))}},
		}},
	}
	// The webhook, if there is one, may still be starting.
	await.For(t, "the policy to be accepted", func(ctx context.Context) error { return f.Client.Create(ctx, policy) })
	t.Cleanup(func() {
		if t.Failed() {
			f.logWork(t)
		}
	})
	return f
}

// logWork logs the NodeWrights, HostWorks, Maintenances, nodes and events.
func (f *fleet) logWork(t *testing.T) {
	ctx := context.WithoutCancel(t.Context())
	for _, args := range [][]string{{"get", "nodewrights,hostworks,maintenances", "--output=yaml"}, {"get", "nodes", "--output=wide"}, {"get", "events", "--all-namespaces"}} {
		out, err := f.ControlPlane.Kubectl(ctx, args...)
		t.Logf("kubectl %s (error %v):\n%s", strings.Join(args, " "), err, out)
	}
}

func (f *fleet) run(t *testing.T, node, script string) string {
	t.Helper()
	out, err := f.Node(node).Machine.Exec(t.Context(), "sh", "-ec", script)
	must.NoError(t, err)
	return strings.TrimSpace(out)
}

// roll creates a NodeWright that rolls out to all workers, one at a time. scripts are keyed by file name.
func (f *fleet) roll(t *testing.T, name string, interrupt nodewrightv1alpha1.Interrupt, scripts map[string]string) {
	t.Helper()
	f.rollPackage(t, name, &interrupt, scripts)
}

// rollPackage is roll with an interrupt that may be nil.
func (f *fleet) rollPackage(t *testing.T, name string, interrupt *nodewrightv1alpha1.Interrupt, scripts map[string]string) {
	t.Helper()
	must.NoError(t, f.Client.Create(t.Context(), &nodewrightv1alpha1.NodeWright{
		Name: name,
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			NodeSelectors:    metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: stack.WorkerLabel, Operator: metav1.LabelSelectorOpExists}}},
			DeploymentPolicy: "one-by-one",
			Packages: map[string]nodewrightv1alpha1.Package{"scripts": {
				Version: version, Image: f.images.Repository("scripts"), Interrupt: interrupt, ConfigMap: scripts,
			}},
		},
	}))
}

// complete checks that all nodes of a NodeWright are complete and schedulable.
func (f *fleet) complete(name string) func(context.Context) error {
	return func(ctx context.Context) error {
		nw, err := f.nodeWright(ctx, name)
		if err != nil {
			return err
		}
		want := fmt.Sprintf("%d/%d", len(f.names), len(f.names))
		if s := nw.Status; s.Status != nodewrightv1alpha1.StatusComplete || s.ObservedGeneration != nw.Generation || s.CompleteNodes != want {
			return fmt.Errorf("NodeWright %s: generation %d of %d, %s, %s complete, nodes %v", name, s.ObservedGeneration, nw.Generation, s.Status, s.CompleteNodes, s.NodeStatus)
		}
		for _, n := range f.names {
			if err := f.TakesPods(n, true)(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

func (f *fleet) nodeWright(ctx context.Context, name string) (*nodewrightv1alpha1.NodeWright, error) {
	var nw nodewrightv1alpha1.NodeWright
	if err := f.Client.Get(ctx, client.ObjectKey{Name: name}, &nw); err != nil {
		return nil, err
	}
	return &nw, nil
}

// assertRanOnce fails the test unless each step ran once on each of the nodes, in order, since the last call.
func (f *fleet) assertRanOnce(t *testing.T, nodes ...string) {
	t.Helper()
	for _, n := range nodes {
		if got := strings.Fields(f.run(t, n, "touch "+ran+"; cat "+ran+"; rm "+ran)); !slices.Equal(got, steps) {
			t.Errorf("node %s ran the steps %q", n, got)
		}
	}
}

// nodeHistory records the cordons, taints and reboots of nodes from a watch.
type nodeHistory struct {
	cancel context.CancelFunc
	done   chan struct{}

	mu sync.Mutex
	// cordoned is the set of nodes that are cordoned, and maxCordoned its largest size. order lists the nodes by their
	// first cordon.
	cordoned    map[string]bool
	maxCordoned int
	order       []string
	uncordons   int
	// taints has the key of each taint that a node has had.
	taints map[string]bool
	// boots lists the boot IDs of each node.
	boots map[string][]string
	err   error
}

// watchNodes records the workers' history until the test ends or assertOneAtATime is called.
func (f *fleet) watchNodes(t *testing.T) *nodeHistory {
	t.Helper()
	return f.watchNodesWith(t, stack.WorkerLabel)
}

// watchNodesWith is watchNodes for the nodes of a label selector.
func (f *fleet) watchNodesWith(t *testing.T, selector string) *nodeHistory {
	t.Helper()
	list, err := f.Kube.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{LabelSelector: selector})
	must.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	s := &nodeHistory{cancel: cancel, done: make(chan struct{}), cordoned: map[string]bool{}, taints: map[string]bool{}, boots: map[string][]string{}}
	for i := range list.Items {
		s.observe(&list.Items[i])
	}
	versions, err := f.Kube.CoreV1().Nodes().Watch(ctx, metav1.ListOptions{LabelSelector: selector, ResourceVersion: list.ResourceVersion})
	must.NoError(t, err)
	go func() {
		defer close(s.done)
		defer versions.Stop()
		for event := range versions.ResultChan() {
			if node, ok := event.Object.(*corev1.Node); ok && event.Type != watch.Deleted {
				s.observe(node)
				continue
			}
			if ctx.Err() == nil {
				s.fail(fmt.Errorf("unexpected event in the watch of nodes: %s %v", event.Type, event.Object))
			}
			return
		}
		if ctx.Err() == nil {
			s.fail(errors.New("the watch of nodes ended early"))
		}
	}()
	t.Cleanup(func() { cancel(); <-s.done })
	return s
}

func (s *nodeHistory) observe(node *corev1.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if node.Spec.Unschedulable && !s.cordoned[node.Name] {
		s.cordoned[node.Name] = true
		if !slices.Contains(s.order, node.Name) {
			s.order = append(s.order, node.Name)
		}
		s.maxCordoned = max(s.maxCordoned, len(s.cordoned))
	}
	if !node.Spec.Unschedulable && s.cordoned[node.Name] {
		s.uncordons++
		delete(s.cordoned, node.Name)
	}
	for _, taint := range node.Spec.Taints {
		s.taints[taint.Key] = true
	}
	if boot := node.Status.NodeInfo.BootID; boot != "" && !slices.Contains(s.boots[node.Name], boot) {
		s.boots[node.Name] = append(s.boots[node.Name], boot)
	}
}

func (s *nodeHistory) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// assertOneAtATime fails the test unless the nodes were cordoned in the given order, one at a time, and each rebooted
// boots times.
func (s *nodeHistory) assertOneAtATime(t *testing.T, order []string, boots int) {
	t.Helper()
	s.cancel()
	<-s.done
	must.NoError(t, s.err)
	if !slices.Equal(s.order, order) || s.maxCordoned != 1 {
		t.Errorf("cordoned %v, at most %d at a time; want %v, one at a time", s.order, s.maxCordoned, order)
	}
	for _, n := range slices.Sorted(maps.Keys(s.boots)) {
		if len(s.boots[n]) != 1+boots {
			t.Errorf("node %s had the boot IDs %v, want %d reboots", n, s.boots[n], boots)
		}
	}
}

// assertNoUncordon ends the history, and fails the test if a node lost its cordon, however briefly.
func (s *nodeHistory) assertNoUncordon(t *testing.T) {
	t.Helper()
	s.cancel()
	<-s.done
	if s.err != nil || s.uncordons > 0 {
		t.Errorf("%v had %d uncordons (error %v), want none", s.order, s.uncordons, s.err)
	}
}

// assertStayedOpen ends the history, and fails the test if a node had a cordon or the taint, however briefly.
func (s *nodeHistory) assertStayedOpen(t *testing.T, taint string) {
	t.Helper()
	s.cancel()
	<-s.done
	must.NoError(t, s.err)
	if len(s.order) > 0 || s.taints[taint] {
		t.Errorf("saw cordons of %v and the taints %v, want no cordon and no %s", s.order, slices.Sorted(maps.Keys(s.taints)), taint)
	}
}

// hasCondition checks that a NodeWright's condition is True, has the reason if one is given, and has all of words in
// its message.
func (f *fleet) hasCondition(name, condition, reason string, words ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		nw, err := f.nodeWright(ctx, name)
		if err != nil {
			return err
		}
		for _, c := range nw.Status.Conditions {
			if c.Type != condition {
				continue
			}
			if c.Status != metav1.ConditionTrue || reason != "" && c.Reason != reason {
				return fmt.Errorf("NodeWright %s: condition %s is %s %s: %s", name, condition, c.Status, c.Reason, c.Message)
			}
			for _, word := range words {
				if !strings.Contains(c.Message, word) {
					return fmt.Errorf("condition %s of NodeWright %s does not contain %q: %s", condition, name, word, c.Message)
				}
			}
			return nil
		}
		return fmt.Errorf("NodeWright %s has no condition %s", name, condition)
	}
}

// untouched checks that the node has no admission for the NodeWright and is schedulable.
func (f *fleet) untouched(name, node string) func(context.Context) error {
	return func(ctx context.Context) error {
		var work fettlev1alpha1.HostWork
		if err := f.Client.Get(ctx, client.ObjectKey{Name: node}, &work); err != nil {
			return client.IgnoreNotFound(err)
		}
		for _, planned := range work.Spec.Work {
			if planned.NodeWright == name && planned.Admission != nil {
				return fmt.Errorf("node %s was admitted for NodeWright %s", node, name)
			}
		}
		return f.TakesPods(node, true)(ctx)
	}
}
