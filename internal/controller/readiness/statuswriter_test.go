package readiness

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/events"
)

// statusClient is a fake cluster with one rule that accepts status updates.
type statusClient struct{ *fakeCluster }

func (c statusClient) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	c.nodes[key.Name].DeepCopyInto(into.(*corev1.Node))
	return nil
}

func (c statusClient) Status() client.SubResourceWriter { return fakeStatusWriter{rule: c.rules[0]} }

type fakeStatusWriter struct {
	client.SubResourceWriter
	rule *apiRule
}

func (s fakeStatusWriter) Update(_ context.Context, updated client.Object, _ ...client.SubResourceUpdateOption) error {
	s.rule.Status = updated.(*apiRule).Status
	return nil
}

func TestStatusWritesAreRateLimitedByNodeCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rule := ruleOf("A")
		c := statusClient{newFakeCluster(t, rule)}
		all := make([]*corev1.Node, 2000)
		for i := range all {
			all[i] = nodeNamed(strconv.Itoa(i), "True")
		}
		s := NewStatusWriter(c, c, c.tracker, events.NewQueue(c, "test", nil, logr.Discard()), logr.Discard())
		expect := func(when, want string) {
			t.Helper()
			s.nextPass = time.Time{}
			if err := s.syncRules(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintf("generation %d, %d held", rule.Status.ObservedGeneration, rule.Status.Nodes.Held); got != want {
				t.Fatalf("%s: got %s, want %s", when, got, want)
			}
		}
		c.reconcile(nil, all...)
		expect("initially", "generation 3, 0 held")

		c.reconcile(nil, nodeNamed("0", "False"))
		expect("right after a write", "generation 3, 0 held")
		if wait := time.Until(s.nextPass); wait != 6*time.Second {
			t.Fatalf("got the next pass in %s, want 6s", wait)
		}
		time.Sleep(time.Until(s.nextPass))
		expect("after the interval", "generation 3, 1 held")

		rule.Generation++
		rule.Spec.Conditions[0].RequiredStatus = "False"
		c.reload()
		c.nodeLists = 0
		expect("right after an edit", "generation 4, 1 held")
		if c.nodeLists > 0 {
			t.Error("all nodes were listed although some are known to wait for the edit")
		}
		c.reconcile(nil, all...)
		expect("after all nodes are reconciled with the edit", "generation 4, 2000 held")

		s.Busy = func() bool { return true }
		c.reconcile(nil, nodeNamed("0", "False"))
		time.Sleep(6 * time.Second)
		expect("while taints are being written", "generation 4, 2000 held")
		if s.nextPass.IsZero() {
			t.Fatal("no further pass is scheduled")
		}
		time.Sleep(maxBusyDelay)
		expect("after the maximum busy delay", "generation 4, 1999 held")
	})
}

// A rule is applied once every node was reconciled with it. In a large cluster, the last nodes are reconciled after the
// first status write, and they may not change the rule's state.
func TestRuleBecomesReadyWhenLastNodeIsIrrelevant(t *testing.T) {
	for name, last := range map[string]func(*fakeCluster){
		"the last node is not selected":  func(c *fakeCluster) { c.reconcile(nil, c.nodes["last"]) },
		"the last node is deleted first": func(c *fakeCluster) { delete(c.nodes, "last"); c.tracker.Forget("last") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t, ruleOf("A"))
				c.nodes["last"] = nodeNamed("last", "True")
				c.nodes["last"].Labels["pool"] = "b"
				c.reconcile(nil, nodeNamed("first", "True"))
				s := NewStatusWriter(c, statusClient{c}, c.tracker, events.NewQueue(c, "test", func() bool { return false }, logr.Discard()), logr.Discard())
				pass := func(want string, again bool) {
					t.Helper()
					s.nextPass = time.Time{}
					if err := s.syncRules(t.Context()); err != nil {
						t.Fatal(err)
					}
					if ready := apimeta.FindStatusCondition(c.rules[0].Status.Conditions, ConditionReady); ready == nil || ready.Reason != want {
						t.Errorf("got Ready condition %+v, want reason %s", ready, want)
					}
					if s.nextPass.IsZero() == again {
						t.Errorf("%s: got another pass scheduled %v, want the opposite", want, !again)
					}
				}
				pass(ReasonApplying, true)
				pass(ReasonApplying, true)
				last(c)
				pass(ReasonEnforced, false)
			})
		})
	}
}
