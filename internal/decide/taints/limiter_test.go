package taints

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/property"
)

// limiterFixture simulates a controller with a set of nodes and one rule with maxTainted.
type limiterFixture struct {
	nodes   map[string]*corev1.Node
	rules   *Rules
	health  map[string]Health
	limiter Limiter
	queue   []string
	// pick returns the index of the next queue entry, given the queue's length. Nil picks the first.
	pick func(of int) int
	// onHeld, if set, is called when a previously evaluated node becomes held.
	onHeld func(name string)
}

func newLimiterFixture(limit string, names ...string) *limiterFixture {
	f := &limiterFixture{nodes: map[string]*corev1.Node{}}
	for _, name := range names {
		f.join(name, "True")
	}
	f.setLimit(limit)
	return f
}

// join adds a node that no rule has evaluated.
func (f *limiterFixture) join(name string, status corev1.ConditionStatus) {
	n := node(has("example.com/Network", status))
	n.Name = name
	f.nodes[name] = n
	f.queue = append(f.queue, name)
}

// setCondition sets the condition's status on the named nodes.
func (f *limiterFixture) setCondition(status corev1.ConditionStatus, names ...string) {
	for _, name := range names {
		n := f.nodes[name].DeepCopy()
		n.Status.Conditions[0].Status = status
		f.nodes[name] = n
		f.queue = append(f.queue, name)
	}
}

func (f *limiterFixture) deleteNode(name string) {
	delete(f.nodes, name)
	f.queue = append(f.queue, f.limiter.Forget(name)...)
}

func (f *limiterFixture) setLimit(limit string) { f.setRule(atMost(limit)) }

// setRule replaces the rule.
func (f *limiterFixture) setRule(changes ...edit[apiRule]) {
	f.rules = compileAll(rule(uidA, "network", changes...))
	f.limiter.Rebuild(f.rules, slices.Collect(maps.Values(f.nodes)), f.observe)
	f.queue = slices.Sorted(maps.Keys(f.nodes))
}

func (f *limiterFixture) observe(n *corev1.Node) Observed {
	return Observed{
		Now: noon, Health: f.health[n.Name],
		MayHold:    func(r *Rule) bool { return f.limiter.MayHold(r.UID, n.Name) },
		MayHoldFor: func(r *Rule, fault Fault) bool { return f.limiter.MayHoldFor(r.UID, n.Name, fault) },
	}
}

// drainQueue reconciles all queued nodes, including those that the limiter requeues.
func (f *limiterFixture) drainQueue() {
	for len(f.queue) > 0 {
		i := 0
		if f.pick != nil {
			i = f.pick(len(f.queue))
		}
		name := f.queue[i]
		f.queue = slices.Delete(f.queue, i, i+1)
		n := f.nodes[name]
		if n == nil {
			continue
		}
		f.limiter.ObserveFaults(n, f.rules, f.observe(n))
		d := Decide(n, f.rules, f.observe(n))
		f.nodes[name] = applyDecision(n, d)
		f.limiter.ObserveFaults(f.nodes[name], f.rules, f.observe(n))
		if more := len(f.nodes[name].Spec.Taints) > len(n.Spec.Taints); more && f.onHeld != nil && slices.Contains(readEvaluatedBy(n), uidA) {
			f.onHeld(name)
		}
		f.queue = append(f.queue, f.limiter.Update(f.nodes[name], f.rules, d.Spared)...)
	}
}

func (f *limiterFixture) held() string {
	var held []string
	for name, n := range f.nodes {
		if len(n.Spec.Taints) > 0 {
			held = append(held, name)
		}
	}
	slices.Sort(held)
	return strings.Join(held, " ")
}

// writtenAt records a write to the rule or one of its subresources. Test nodes are created one hour before noon.
func writtenAt(at time.Time, subresource string) edit[apiRule] {
	return func(r *apiRule) {
		r.ManagedFields = append(r.ManagedFields, metav1.ManagedFieldsEntry{Subresource: subresource, Time: &metav1.Time{Time: at}})
	}
}

func TestLimiter(t *testing.T) {
	early := writtenAt(noon.Add(-2*time.Hour), "")
	ten := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
	for _, tc := range []struct {
		name  string
		limit string
		do    func(*limiterFixture)
		want  string // names of the nodes held
	}{
		{name: "an absolute limit", limit: "2", do: func(f *limiterFixture) { f.setCondition("False", ten...) }, want: "a b"},
		{name: "a percentage is rounded up", limit: "15%", do: func(f *limiterFixture) { f.setCondition("False", ten...) }, want: "a b"},
		{name: "none", limit: "0", do: func(f *limiterFixture) { f.setCondition("False", ten...) }},
		{name: "all", limit: "100%", do: func(f *limiterFixture) { f.setCondition("False", ten...) }, want: strings.Join(ten, " ")},
		{name: "a new rule does not taint the whole cluster", limit: "2", do: func(f *limiterFixture) {
			for _, n := range f.nodes {
				delete(n.Annotations, EvaluatedByAnnotation)
			}
			f.limiter = Limiter{}
			f.setRule(atMost("2"), func(r *apiRule) { r.CreationTimestamp = metav1.NewTime(noon) })
			f.setCondition("False", ten...)
		}, want: "a b"},
		{name: "an edit that adds a limit and a wrong condition does not taint the whole cluster", limit: "2", do: func(f *limiterFixture) {
			f.setRule(early)
			f.drainQueue()
			f.setRule(atMost("2"), needs("example.com/Typo", "True"), early, writtenAt(noon, ""))
		}, want: "a b"},
		{name: "nodes that joined during a dry run are not new when it ends", limit: "1", do: func(f *limiterFixture) {
			f.setRule(atMost("1"), early, dryRun)
			f.join("k", "False")
			f.join("l", "False")
			f.drainQueue()
			f.setRule(atMost("1"), early, writtenAt(noon, ""))
		}, want: "k"},
		{name: "nodes that joined during a suspension are not new when it ends", limit: "1", do: func(f *limiterFixture) {
			f.setRule(atMost("1"), early, suspended)
			f.join("k", "False")
			f.join("l", "False")
			f.drainQueue()
			f.setRule(atMost("1"), early, writtenAt(noon, ""))
		}, want: "k"},
		{name: "a status write does not count as a modification of the rule", limit: "1", do: func(f *limiterFixture) {
			f.setRule(atMost("1"), early, writtenAt(noon, "status"))
			f.setCondition("False", "c", "d")
			f.drainQueue()
			f.join("k", "False")
		}, want: "c k"},
		{name: "a new node is always held", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "c", "d")
			f.drainQueue()
			f.join("k", "False")
		}, want: "c k"},
		{name: "held nodes keep their slots", limit: "2", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "j")
			f.drainQueue()
			f.setCondition("False", ten...)
		}, want: "i j"},
		{name: "a freed slot goes to the first spared node by name", limit: "2", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "j", "d", "b", "c")
			f.drainQueue()
			f.setCondition("True", "i")
		}, want: "b j"},
		{name: "a node that fails later does not overtake a spared node", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b")
			f.drainQueue()
			f.setCondition("True", "i")
			f.setCondition("False", "j")
		}, want: "b"},
		{name: "a node that fails later overtakes if its name sorts first", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b")
			f.drainQueue()
			f.setCondition("True", "i")
			f.setCondition("False", "a")
		}, want: "a"},
		{name: "a spared node that recovers does not take a free slot", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b", "c")
			f.drainQueue()
			f.setCondition("True", "b")
			f.drainQueue()
			f.setCondition("True", "i")
		}, want: "c"},
		{name: "a requeued node that recovers passes its slot on", limit: "2", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "j", "b", "c", "d")
			f.drainQueue()
			f.setCondition("True", "i", "j", "b")
		}, want: "c d"},
		{name: "deleting a spared node does not leak a slot", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b", "c")
			f.drainQueue()
			f.deleteNode("b")
			f.deleteNode("i")
		}, want: "c"},
		{name: "raising the limit holds more nodes", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b", "c")
			f.drainQueue()
			f.setLimit("2")
		}, want: "b i"},
		{name: "lowering the limit releases no node", limit: "3", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "b", "c")
			f.drainQueue()
			f.setLimit("1")
		}, want: "b c i"},
		{name: "a percentage grows with the number of nodes", limit: "10%", do: func(f *limiterFixture) {
			f.setCondition("False", "a", "b")
			f.drainQueue()
			f.join("k", "True")
		}, want: "a b"},
		{name: "removing the limit holds all failing nodes", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "a", "b", "c")
			f.drainQueue()
			f.rules = compileAll(rule(uidA, "network"))
			f.limiter.Rebuild(f.rules, nil, nil)
			f.queue = slices.Sorted(maps.Keys(f.nodes))
		}, want: "a b c"},
		{name: "unselected nodes do not count", limit: "1", do: func(f *limiterFixture) {
			f.setCondition("False", "a", "b")
			f.drainQueue()
			relabel := f.nodes["a"].DeepCopy()
			relabel.Labels["pool"] = "control"
			f.nodes["a"] = relabel
			f.queue = append(f.queue, "a")
		}, want: "b"},
		{name: "held nodes still count after a restart", limit: "2", do: func(f *limiterFixture) {
			f.setCondition("False", "i", "j", "a")
			f.drainQueue()
			f.limiter = Limiter{}
			f.setLimit("2")
		}, want: "i j"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newLimiterFixture(tc.limit, ten...)
			f.drainQueue()
			tc.do(f)
			f.drainQueue()
			if got := f.held(); got != tc.want {
				t.Errorf("got held nodes [%s], want [%s]", got, tc.want)
			}
			for name, n := range f.nodes {
				r := f.rules.All()[0]
				spared := r.MaxTainted != nil && r.Selects(n) && !r.Fulfilled(n, Observed{}) && len(n.Spec.Taints) == 0
				if got := f.limiter.Spares(uidA, name); got != spared {
					t.Errorf("node %s: got spared %v, want %v", name, got, spared)
				}
			}
		})
	}
}

func TestLimiterReleasesSlotAfterFailedWrite(t *testing.T) {
	f := newLimiterFixture("1", "a", "b")
	f.drainQueue()
	f.setCondition("False", "a", "b")
	f.queue = nil
	for range 2 {
		if !f.limiter.MayHold(uidA, "a") || f.limiter.MayHold(uidA, "b") {
			t.Fatal("want the slot reserved for node a only")
		}
	}
	if requeue := f.limiter.Update(f.nodes["b"], f.rules, []types.UID{uidA}); len(requeue) > 0 {
		t.Fatalf("requeued %v although the slot is reserved", requeue)
	}
	if requeue := f.limiter.Update(f.nodes["a"], f.rules, nil); !slices.Equal(requeue, []string{"b"}) {
		t.Fatalf("requeued %v, want [b]", requeue)
	}
	if !f.limiter.MayHold(uidA, "b") {
		t.Error("the slot is still reserved")
	}
}

// Rules can change while a node's write is in flight. Its slot must stay reserved.
func TestLimiterKeepsReservationAcrossRebuild(t *testing.T) {
	f := newLimiterFixture("1", "a", "b")
	f.drainQueue()
	f.setCondition("False", "a", "b")
	if !f.limiter.MayHold(uidA, "a") {
		t.Fatal("no free slot for node a")
	}
	f.setLimit("1")
	if f.limiter.MayHold(uidA, "b") {
		t.Error("the slot was reserved twice")
	}
	f.drainQueue()
	if f.held() != "a" {
		t.Errorf("got held nodes [%s], want only a", f.held())
	}
}

// For any events and any reconcile order: a held node stays held while it fails, only new nodes exceed the limit, and
// no node is spared while a slot is free.
func TestLimiterInvariants(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f"})
		status := rapid.SampledFrom([]corev1.ConditionStatus{"True", "False"})
		limit := rapid.IntRange(0, 4).Draw(t, "bound")
		f := newLimiterFixture(fmt.Sprint(limit), "a", "b", "c", "d")
		f.pick = func(of int) int { return rapid.IntRange(0, of-1).Draw(t, "next") }
		f.drainQueue()
		f.onHeld = func(name string) {
			if held := strings.Fields(f.held()); len(held) > limit {
				t.Fatalf("limit %d exceeded by holding %s; held nodes: %v", limit, name, held)
			}
		}
		var before []string
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			switch n := name.Draw(t, "node"); rapid.IntRange(0, 9).Draw(t, "kind") {
			case 0:
				if f.nodes[n] == nil {
					f.join(n, status.Draw(t, "status"))
				}
			case 1:
				f.deleteNode(n)
			case 2:
				limit = rapid.IntRange(0, 4).Draw(t, "bound")
				f.setLimit(fmt.Sprint(limit))
			default:
				if f.nodes[n] != nil {
					f.setCondition(status.Draw(t, "status"), n)
				}
			}
			if rapid.Bool().Draw(t, "skip reconcile") {
				continue
			}
			f.drainQueue()
			held := strings.Fields(f.held())
			for _, n := range before {
				if f.nodes[n] != nil && f.nodes[n].Status.Conditions[0].Status == "False" && !slices.Contains(held, n) {
					t.Fatalf("%s lost its slot to another node: %v -> %v", n, before, held)
				}
			}
			for n, is := range f.nodes {
				if is.Status.Conditions[0].Status == "False" && !slices.Contains(held, n) && len(held) < limit {
					t.Fatalf("limit %d: only %v are held, but %s is spared", limit, held, n)
				}
			}
			before = held
		}
	})
}

func BenchmarkLimiter5000Nodes(b *testing.B) {
	f := &limiterFixture{nodes: map[string]*corev1.Node{}}
	for i := range 5000 {
		f.join(fmt.Sprintf("n%04d", i), "False")
	}
	f.setLimit("10%")
	f.drainQueue()
	n := f.nodes["n2500"]
	b.ReportAllocs()
	for b.Loop() {
		f.limiter.Update(n, f.rules, nil)
	}
}
