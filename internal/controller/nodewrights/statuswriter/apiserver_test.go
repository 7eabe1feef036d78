package statuswriter

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// staleCache returns a fixed, possibly outdated NodeWright.
type staleCache struct {
	cached *nodewrightv1alpha1.NodeWright
}

func (c *staleCache) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	c.cached.DeepCopyInto(into.(*nodewrightv1alpha1.NodeWright))
	return nil
}

func (c *staleCache) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

// fixture is a real API server with one NodeWright, a Queue and the inputs for its status.
type fixture struct {
	*controlplane.ControlPlane
	client.Client
	cache   *staleCache
	counter *status.NodeCounter
	summary status.RolloutInfo
	queue   *Queue
	// emitted holds the events, formatted as "type reason object".
	emitted []string
}

func newFixture(t *testing.T) *fixture {
	cp := controlplane.ForTest(t, controlplane.Options{})
	if err := cp.Apply(t.Context(), "../../../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml"); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := nodewrightv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	api, err := client.New(cp.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	fixed := &planner.Strategy{Growth: planner.Fixed, Initial: 1}
	return &fixture{ControlPlane: cp, Client: api, cache: &staleCache{}, counter: status.NewNodeCounter(),
		summary: status.RolloutInfo{Compartments: []planner.Compartment{{Name: nodewrightv1alpha1.DefaultCompartment, Strategy: fixed}}}}
}

// reset recreates the NodeWright and the Queue.
func (f *fixture) reset(t *testing.T) *nodewrightv1alpha1.NodeWright {
	t.Helper()
	if err := client.IgnoreNotFound(f.Delete(t.Context(), &nodewrightv1alpha1.NodeWright{Name: "nw"})); err != nil {
		t.Fatal(err)
	}
	nw := &nodewrightv1alpha1.NodeWright{Name: "nw", Spec: nodewrightv1alpha1.NodeWrightSpec{Packages: map[string]nodewrightv1alpha1.Package{}}}
	for i := range 8 {
		nw.Spec.Packages[fmt.Sprintf("package-%c", 'a'+i)] = nodewrightv1alpha1.Package{Version: "1.2.3", Image: "registry.example.com/package"}
	}
	if err := f.Create(t.Context(), nw); err != nil {
		t.Fatal(err)
	}
	f.cache.cached = nw.DeepCopy()
	f.queue = NewQueue(f.Client, f.cache, f.Client, func(nw *nodewrightv1alpha1.NodeWright) (nodewrightv1alpha1.NodeWrightStatus, bool) {
		return status.Status(nw, f.counter, f.summary, time.Now()), true
	}, logr.Discard())
	f.emitted = nil
	f.queue.Emit = func(e events.Event) {
		f.emitted = append(f.emitted, fmt.Sprintf("%s %s %s", e.Type, e.Reason, e.Regarding.Name))
	}
	return nw
}

func (f *fixture) read(t *testing.T) *nodewrightv1alpha1.NodeWright {
	t.Helper()
	nw := &nodewrightv1alpha1.NodeWright{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: "nw"}, nw); err != nil {
		t.Fatal(err)
	}
	return nw
}

// write makes the queue write the status, bypassing the rate limit.
func (f *fixture) write(t *testing.T) {
	t.Helper()
	f.queue.stateOf("nw").nextWrite = time.Time{}
	if err := f.queue.write(t.Context(), "nw"); err != nil {
		t.Fatal(err)
	}
}

// addNodes counts the given number of nodes, each with a state for every package.
func (f *fixture) addNodes(nodes int) {
	for i := range nodes {
		n := status.Node{Compartment: nodewrightv1alpha1.DefaultCompartment, Summary: planner.NodeSummary{
			Node: fmt.Sprintf("node-%d.rack.example.com", i), State: planner.State(i % 4), Status: nodewrightv1alpha1.StatusInProgress,
			Message: strings.Repeat("m", 200), Blocked: []string{"UnmanagedPod"}, Packages: nodewrightv1alpha1.NodeState{}}}
		for p := range 8 {
			name := fmt.Sprintf("package-%c", 'a'+p)
			n.Summary.Packages[name+"|1.2.3"] = nodewrightv1alpha1.PackageStatus{Name: name, Version: "1.2.3", Image: "registry.example.com/package", Stage: "config", State: "in_progress"}
		}
		f.counter.Set(n)
	}
}

// TestStatusWritesAgainstAPIServer writes statuses to a real API server while other clients also write.
func TestStatusWritesAgainstAPIServer(t *testing.T) {
	f := newFixture(t)

	t.Run("examples from the guide", f.applyExamples)

	t.Run("status for 5,000 nodes and 8 packages fits, including managed fields", func(t *testing.T) {
		f.reset(t)
		f.addNodes(5000)
		f.write(t)
		nw := f.read(t)
		text, err := json.Marshal(nw)
		if err != nil || len(text) > 64<<10 || len(nw.ManagedFields) == 0 {
			t.Errorf("%d bytes, %d managed fields (%v)", len(text), len(nw.ManagedFields), err)
		}
		if nw.Status.CompleteNodes != "1250/5000" || len(nw.Status.NodeStatus) != 100 || !apimeta.IsStatusConditionFalse(nw.Status.Conditions, status.Ready) {
			t.Errorf("%s, %d nodes, %v", nw.Status.CompleteNodes, len(nw.Status.NodeStatus), nw.Status.Conditions)
		}
		out, err := f.Kubectl(t.Context(), "get", "nodewright", "nw", "--no-headers")
		if err != nil || strings.Join(strings.Fields(out)[:2], " ") != "nw in_progress" || !strings.Contains(out, "1250/5000") {
			t.Errorf("%s (%v)", out, err)
		}
	})
	t.Run("an unchanged status is not rewritten, even with a stale cache", func(t *testing.T) {
		f.reset(t)
		f.write(t)
		before := f.read(t).ResourceVersion
		f.write(t)
		f.cache.cached = f.read(t)
		f.write(t)
		if after := f.read(t).ResourceVersion; after != before {
			t.Errorf("resourceVersion changed from %s to %s", before, after)
		}
	})
	t.Run("removed nodes are dropped and new nodes are added", func(t *testing.T) {
		f.reset(t)
		f.write(t)
		for _, name := range f.counter.Names() {
			f.counter.Remove(name)
		}
		f.addNodes(1)
		f.write(t)
		if s := f.read(t).Status; len(s.NodeStatus) != 1 || len(s.NodeState) != 1 || s.CompleteNodes != "0/1" {
			t.Errorf("%+v", s)
		}
	})
	t.Run("a concurrent edit is preserved and the write is retried", func(t *testing.T) {
		nw := f.reset(t)
		edited := nw.DeepCopy()
		edited.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		if err := f.Patch(t.Context(), edited, client.MergeFrom(nw)); err != nil {
			t.Fatal(err)
		}
		f.write(t)
		if s := f.read(t).Status; s.Status != "" {
			t.Errorf("status %s was written from a stale cache", s.Status)
		}
		if due, _ := f.queue.popDue(time.Now().Add(time.Minute)); len(due) != 1 {
			t.Errorf("got due %v, want one retry", due)
		}
		f.cache.cached = f.read(t)
		f.write(t)
		if s := f.read(t).Status; s.Status != nodewrightv1alpha1.StatusPaused {
			t.Errorf("got status %s, want paused", s.Status)
		}
	})
	t.Run("a halt emits one event", func(t *testing.T) {
		nw := f.reset(t)
		if err := f.queue.RecordBatches(t.Context(), "nw", nw.UID, map[string]planner.Batches{nodewrightv1alpha1.DefaultCompartment: {Number: 1, Size: 1, FailuresInARow: 1, Failed: true, Stopped: true}}); err != nil {
			t.Fatal(err)
		}
		f.write(t)
		f.addNodes(2)
		f.write(t)
		if got := fmt.Sprint(f.emitted); got != "[Warning Halted nw]" || !apimeta.IsStatusConditionTrue(f.read(t).Status.Conditions, status.Halted) {
			t.Errorf("%s, %+v", got, f.read(t).Status.Conditions)
		}
	})
	t.Run("batches are recorded immediately and survive other writes", func(t *testing.T) {
		nw := f.reset(t)
		want := planner.Batches{Number: 2, Size: 3, Failed: true, FailuresInARow: 1, Began: time.Now().Truncate(time.Second)}
		record := map[string]planner.Batches{nodewrightv1alpha1.DefaultCompartment: want}
		if err := f.queue.RecordBatches(t.Context(), "nw", nw.UID, record); err != nil {
			t.Fatal(err)
		}
		recorded := f.read(t)
		f.write(t) // from the cache, which does not have the batches yet
		got := status.BatchesOf(f.read(t), nodewrightv1alpha1.DefaultCompartment)
		if !got.Began.Equal(want.Began) {
			t.Errorf("got start time %s, want %s", got.Began, want.Began)
		}
		if got.Began = want.Began; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		before := f.read(t).ResourceVersion
		if before == recorded.ResourceVersion {
			t.Error("the status was not written")
		}
		if err := f.queue.RecordBatches(t.Context(), "nw", nw.UID, record); err != nil || f.read(t).ResourceVersion != before {
			t.Errorf("unchanged batches were written again (error: %v)", err)
		}
		if err := f.queue.RecordBatches(t.Context(), "nw", "11111111-0000-4000-8000-000000000000", record); err == nil || !strings.Contains(err.Error(), "another") {
			t.Errorf("got error %v for a different UID, want a rejection", err)
		}
		if err := f.queue.RecordBatches(t.Context(), "gone", nw.UID, record); err == nil {
			t.Error("RecordBatches succeeded for a missing NodeWright")
		}
	})
	t.Run("a late write by the former leader does not undo the new leader's batches", func(t *testing.T) {
		nw := f.reset(t)
		former := f.queue
		f.queue = NewQueue(f.Client, f.Client, f.Client, former.compute, logr.Discard())
		if err := f.queue.RecordBatches(t.Context(), "nw", nw.UID, map[string]planner.Batches{nodewrightv1alpha1.DefaultCompartment: {Number: 7, Size: 1}}); err != nil {
			t.Fatal(err)
		}
		if err := former.write(t.Context(), "nw"); err != nil {
			t.Fatal(err)
		}
		if got := status.BatchesOf(f.read(t), nodewrightv1alpha1.DefaultCompartment); got.Number != 7 {
			t.Errorf("%+v", got)
		}
	})
}
