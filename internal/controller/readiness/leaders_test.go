package readiness

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// liveNodes is a fake API server that lists nodes in pages.
type liveNodes struct {
	client.Reader
	nodes []metav1.ObjectMeta
	err   error
	lists int
	// largest is the size of the largest page returned.
	largest int
}

func (l *liveNodes) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	if l.lists++; l.err != nil {
		return l.err
	}
	o := (&client.ListOptions{}).ApplyOptions(options)
	from := 0
	if o.Continue != "" {
		var err error
		if from, err = strconv.Atoi(o.Continue); err != nil {
			return err
		}
	}
	to := len(l.nodes)
	if o.Limit > 0 {
		to = min(to, from+int(o.Limit))
	}
	l.largest = max(l.largest, to-from)
	page := list.(*metav1.PartialObjectMetadataList)
	for _, n := range l.nodes[from:to] {
		page.Items = append(page.Items, metav1.PartialObjectMetadata{ObjectMeta: n})
	}
	if to < len(l.nodes) {
		page.Continue = strconv.Itoa(to)
	}
	return nil
}

// A new leader must not exceed maxTainted when its cache lacks the previous leader's last writes.
func TestMaxTaintedHoldsAcrossLeaderChange(t *testing.T) {
	rule := ruleOf("A")
	rule.Spec.MaxTainted = new(intstr.FromInt32(1))
	rule.CreationTimestamp = metav1.NewTime(noon.Add(1)) // the nodes predate the rule
	before := newFakeCluster(t, rule)
	a, b := nodeNamed("a", "False"), nodeNamed("b", "False")
	before.nodes["a"], before.nodes["b"] = a, b
	before.reconcile(nil, a)
	written := before.nodes["a"]
	if len(written.Spec.Taints) != 1 {
		t.Fatal("the first leader did not taint the node")
	}

	after := newFakeCluster(t, rule)
	after.nodes["a"], after.nodes["b"] = a, b // stale cache
	live := &liveNodes{nodes: []metav1.ObjectMeta{b.ObjectMeta}}
	for i := range 2 * paging.Size {
		live.nodes = append(live.nodes, nodeNamed(fmt.Sprint("elsewhere-", i), "").ObjectMeta)
		live.nodes[i+1].Labels = nil
	}
	written.ResourceVersion = "2"
	live.nodes = append(live.nodes, written.ObjectMeta) // on the last page
	after.compiled.Live = live
	after.reconcile(nil, b)
	if live.lists != 3 || live.largest > paging.Size {
		t.Errorf("%d nodes were read in %d pages of up to %d, want 3 pages", len(live.nodes), live.lists, live.largest)
	}
	if len(after.nodes["b"].Spec.Taints) != 0 || !after.observations.Spares(rule.UID, "b") {
		t.Errorf("the new leader did not spare the second node: taints %v", after.nodes["b"].Spec.Taints)
	}
	if !taints.ReadRecord(written).HasOwner(rule.UID) {
		t.Error("the rule is missing from the ownership record")
	}
}

// An overloaded API server must not get one list request for each node that waits for the rules.
func TestFailedLiveListIsRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rule := ruleOf("A")
		rule.Spec.MaxTainted = new(intstr.FromInt32(1))
		c := newFakeCluster(t, rule)
		live := &liveNodes{err: errors.New("too many requests")}
		c.compiled.Live = live
		current := func(want error, lists int) {
			t.Helper()
			for range 5000 {
				if _, err := c.compiled.Current(t.Context()); !errors.Is(err, want) {
					t.Fatal(err)
				}
			}
			if live.lists != lists {
				t.Errorf("got %d lists, want %d", live.lists, lists)
			}
		}
		current(live.err, 1)
		time.Sleep(liveRetryInterval)
		current(live.err, 2)
		live.err = nil
		time.Sleep(liveRetryInterval)
		current(nil, 3)
	})
}

func TestLiveListKeepsNoCopyOfCurrentNodes(t *testing.T) {
	current, stale := nodeNamed("a", "False"), nodeNamed("b", "False")
	live := &liveNodes{nodes: []metav1.ObjectMeta{current.ObjectMeta, {Name: "b", ResourceVersion: "2"}}}
	nodes, err := listLive(t.Context(), live, []*corev1.Node{current, stale})
	if err != nil || nodes[0] != current {
		t.Fatalf("got a copy of the current node, or the error %v", err)
	}
	if got := nodes[1]; got.ResourceVersion != "2" || len(got.Status.Conditions) == 0 {
		t.Errorf("got %v, want the live metadata with the cached status", got)
	}
}
