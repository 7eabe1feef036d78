package taints

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/property"
)

// clusterFixture simulates a controller with a few nodes and rules that use for, maxAge and maxTainted.
type clusterFixture struct {
	rules   *Rules
	limiter Limiter
	nodes   map[string]*nodeFixture
	due     map[string]time.Time // requeue times
	now     time.Time
	// alive is true for nodes whose reporter renews its heartbeat.
	alive map[string]bool
}

// nodeEvent is a change that happens to a node once.
type nodeEvent struct {
	node string
	do   func(f *clusterFixture, w *nodeFixture)
}

func newClusterFixture(rules *Rules, nodes []*corev1.Node) *clusterFixture {
	f := &clusterFixture{rules: rules, nodes: map[string]*nodeFixture{}, due: map[string]time.Time{}, alive: map[string]bool{}, now: noon.Truncate(time.Second)}
	for _, n := range nodes {
		f.nodes[n.Name] = &nodeFixture{node: n, rules: rules}
		f.alive[n.Name] = true
	}
	f.limiter.Rebuild(rules, nodes, nil)
	f.advance(time.Second)
	return f
}

// advance moves the clock forward and renews the heartbeats of live reporters.
func (f *clusterFixture) advance(d time.Duration) {
	f.now = f.now.Add(d)
	for name, w := range f.nodes {
		if f.alive[name] {
			w.report(w.node.Status.Conditions[0].Status, f.now)
		}
	}
}

// reconcile reconciles a node, and then the nodes that the limiter requeues.
func (f *clusterFixture) reconcile(name string) {
	w := f.nodes[name]
	w.history = w.history.Observe(w.node, f.rules, Agent{}, f.now)
	d := Decide(w.node, f.rules, Observed{Now: f.now, History: w.history, MayHold: func(r *Rule) bool { return f.limiter.MayHold(r.UID, name) }})
	w.node, f.due[name] = applyDecision(w.node, d), d.Due
	for _, requeue := range f.limiter.Update(w.node, f.rules, d.Spared) {
		f.reconcile(requeue)
	}
}

// converge reconciles every node once. It then reconciles only when a timer, a heartbeat or the limiter requires it,
// until all delays and ages have expired.
func (f *clusterFixture) converge() {
	for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
		f.reconcile(name)
	}
	for range 24 {
		f.advance(10 * time.Second)
		for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
			w := f.nodes[name]
			history, revived := w.history.ObserveHeartbeats(w.node, f.rules, f.now)
			w.history = history
			if due := f.due[name]; revived || !due.IsZero() && !due.After(f.now) {
				f.reconcile(name)
			}
		}
	}
}

// owners returns the unlimited rules that hold each node, and the number of nodes that each rule with maxTainted holds.
func (f *clusterFixture) owners() (byNode map[string]string, held map[string]int) {
	byNode, held = map[string]string{}, map[string]int{}
	for name, w := range f.nodes {
		for _, rule := range f.rules.All() {
			if !ReadRecord(w.node).HasOwner(rule.UID) {
				continue
			}
			if rule.MaxTainted != nil {
				held[rule.Name]++
			} else {
				byNode[name] += rule.Name + " "
			}
		}
	}
	return byNode, held
}

// Conditions, labels and reporters change in any order and at any time, with missed events and restarts. In the end,
// each node's taints match its final state, and a rule with maxTainted holds as many nodes as it may.
func TestFinalStateIsIndependentOfEventOrder(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		short := func(name string) time.Duration {
			return time.Duration(rapid.IntRange(0, 90).Draw(t, name)) * time.Second
		}
		var api []*apiRule
		for i := range rapid.IntRange(1, 4).Draw(t, "rules") {
			r := rule(ruleUID(i), fmt.Sprintf("rule-%d", i), pool(somePool.Draw(t, "pool")), taintKey(fmt.Sprintf("r.example.com/%d", i)),
				withDelays(short("adding"), short("removing")))
			r.CreationTimestamp = metav1.Time{Time: noon} // the nodes are older, so the limit applies to them
			if rapid.Bool().Draw(t, "ages") {
				withMaxAge(time.Minute)(r)
			}
			if rapid.Bool().Draw(t, "bounded") {
				atMost(fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "bound")))(r)
			}
			api = append(api, r)
		}
		var nodes []*corev1.Node
		var nodeEvents []nodeEvent
		wants := map[string]*corev1.Node{} // final state of each node
		dead := map[string]bool{}
		for i := range rapid.IntRange(1, 5).Draw(t, "nodes") {
			name := fmt.Sprintf("n%d", i)
			n := node(has("example.com/Network", someStatus.Draw(t, "status")))
			n.Name, n.UID, n.Labels["pool"] = name, ruleUID(100+i), somePool.Draw(t, "pool")
			nodes = append(nodes, n)
			last := n.DeepCopy()
			if rapid.Bool().Draw(t, "status changes") {
				status := someStatus.Draw(t, "to")
				last.Status.Conditions[0].Status = status
				nodeEvents = append(nodeEvents, nodeEvent{name, func(f *clusterFixture, w *nodeFixture) { w.report(status, f.now) }})
			}
			if rapid.Bool().Draw(t, "moves") {
				to := somePool.Draw(t, "to")
				last.Labels["pool"] = to
				nodeEvents = append(nodeEvents, nodeEvent{name, func(_ *clusterFixture, w *nodeFixture) { relabelled(to)(w) }})
			}
			if rapid.IntRange(0, 2).Draw(t, "dies") == 0 {
				dead[name] = true
				nodeEvents = append(nodeEvents, nodeEvent{name, func(f *clusterFixture, _ *nodeFixture) { f.alive[name] = false }})
			}
			wants[name] = last
		}
		rules := compileAll(api...)
		wantByNode, failing := map[string]string{}, map[string]int{}
		for name, n := range wants {
			for _, r := range rules.All() {
				met := n.Status.Conditions[0].Status == "True" && (!dead[name] || r.Requirements[0].MaxAge == nil)
				switch {
				case !r.Selects(n) || met:
				case r.MaxTainted == nil:
					wantByNode[name] += r.Name + " "
				default:
					failing[r.Name]++
				}
			}
		}
		wantHeld := map[string]int{}
		for _, r := range rules.All() {
			if r.MaxTainted != nil && min(failing[r.Name], r.MaxTainted.IntValue()) > 0 {
				wantHeld[r.Name] = min(failing[r.Name], r.MaxTainted.IntValue())
			}
		}

		for _, order := range []string{"first order", "another"} {
			f := newClusterFixture(rules, nodes)
			for _, event := range rapid.Permutation(nodeEvents).Draw(t, order) {
				event.do(f, f.nodes[event.node])
				if rapid.Bool().Draw(t, "seen") {
					f.reconcile(event.node)
				}
				f.advance(short("then"))
				if rapid.IntRange(0, 5).Draw(t, "restart") == 0 {
					f.limiter = Limiter{}
					var all []*corev1.Node
					for _, w := range f.nodes {
						w.history = History{}
						all = append(all, w.node)
					}
					f.limiter.Rebuild(rules, all, nil)
				}
			}
			f.converge()
			byNode, held := f.owners()
			if !maps.Equal(byNode, wantByNode) || !maps.Equal(held, wantHeld) {
				t.Fatalf("%s: got owners %v, want %v; rules with maxTainted hold %v, want %v", order, byNode, wantByNode, held, wantHeld)
			}
		}
	})
}
