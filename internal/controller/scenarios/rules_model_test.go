package scenarios

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// The model uses few values, so that rules collide.
var (
	modelTypes = []string{"example.com/A", "example.com/B", "example.com/C"}
	modelKeys  = []string{"m.example.com/a", "m.example.com/b"}
	modelPools = []string{"p", "q"}
	// A value that is listed twice is drawn twice as often.
	effects  = []corev1.TaintEffect{"NoSchedule", "NoSchedule", "PreferNoSchedule", "NoExecute"}
	statuses = []corev1.ConditionStatus{"True", "True", "False", "Unknown"}
)

const (
	modelNodes, modelRules, modelBurst = 6, 6, 30
	// modelGate is the name of the only object that the model's rules require.
	modelGate = "gate"
	// modelAge and modelHold are the maxAge and for durations of the model's rules. They are short, so that the cluster
	// settles quickly.
	modelAge, modelHold = time.Second, 300 * time.Millisecond
)

// TestRuleModel makes bursts of random changes to rules, nodes, conditions, taints and an object. It also reboots nodes,
// creates nodes with taints, and kills the controller or fails over to another replica. After each burst, every node
// must be in a state that the oracle allows, and the writes must stop.
//
// FETTLE_MODEL_SEED repeats a run, apart from timing. FETTLE_MODEL_BURSTS sets the number of bursts.
func TestRuleModel(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	seed, bursts := uint64(tier.Rounds(t, "FETTLE_MODEL_SEED", 1, 1)), tier.Rounds(t, "FETTLE_MODEL_BURSTS", 6, 12)
	t.Logf("FETTLE_MODEL_SEED=%d", seed)
	simulateAllTimers(t, func(t *testing.T, f *fixture) { runModel(t, f, seed, bursts) })
}

func runModel(t *testing.T, f *fixture, seed uint64, bursts int) {
	m := &model{fixture: f, t: t, rand: rand.New(rand.NewPCG(seed, seed)), nodes: map[string]*nodeOracle{}, names: map[string]string{}, gates: map[bool]bool{false: true}}
	m.running = m.startReplica()
	for i := range bursts {
		m.burst(i)
		if t.Failed() {
			return
		}
	}
	t.Logf("compared %d nodes (%d with several allowed states): %d owned taints (%d shared by rules, %d due to an object), %d foreign taints, %d markers (%d with a boot ID), %d taints of frozen rules, %d rules that spared a node, %d nodes created with taints",
		m.covered.nodes, m.covered.ambiguous, m.covered.owned, m.covered.shared, m.covered.gated, m.covered.foreign, m.covered.passed, m.covered.booted, m.covered.frozen, m.covered.spared, m.covered.taintedAtCreation)
}

// model combines the test cluster with the oracle's state.
type model struct {
	*fixture
	t       *testing.T
	rand    *rand.Rand
	running *replica

	rules   ruleSet
	seen    []ruleSet // every rule set since the cluster last settled; the current one is last
	nodes   map[string]*nodeOracle
	names   map[string]string // rule names by UID, for messages
	boots   int
	gate    bool          // whether the object exists
	gates   map[bool]bool // every value of gate since the cluster last settled
	history []string
	// covered counts what the comparisons after all bursts have covered.
	covered coverage
}

type coverage struct{ nodes, ambiguous, owned, shared, gated, foreign, passed, booted, frozen, spared, taintedAtCreation int }

// modelStep is a random action. do returns false if the action was not possible.
type modelStep struct {
	weight int
	do     func(*model) bool
}

var modelSteps = []modelStep{
	{8, (*model).changeCondition},
	{2, (*model).dropCondition},
	{6, (*model).addRule},
	{4, (*model).editRule},
	{1, (*model).deleteRule},
	{6, (*model).createNode},
	{2, (*model).deleteNode},
	{2, (*model).relabel},
	{2, (*model).addTaint},
	{2, (*model).dropTaint},
	{4, (*model).raceTaintEdit},
	{2, (*model).reboot},
	{2, (*model).toggleGate},
	{1, (*model).kill},
	{1, (*model).handOver},
}

func (m *model) burst(number int) {
	m.history, m.seen, m.gates = nil, []ruleSet{m.rules}, map[bool]bool{m.gate: true}
	for _, b := range m.nodes {
		b.resetHistory()
	}
	total := 0
	for _, s := range modelSteps {
		total += s.weight
	}
	for done := 0; done < modelBurst; {
		at := m.rand.IntN(total)
		i := 0
		for ; at >= modelSteps[i].weight; i++ {
			at -= modelSteps[i].weight
		}
		if modelSteps[i].do(m) {
			done++
		}
		if m.rand.IntN(4) == 0 {
			time.Sleep(time.Duration(m.rand.IntN(60)) * time.Millisecond) // lets the controller observe some intermediate states
		}
	}
	for _, b := range m.nodes {
		b.expandStates(m.seen, m.gates)
		b.settle(m.rules, m.gate)
	}
	m.settle()
	if diff := m.compare(); diff != "" {
		m.t.Fatalf("burst %d: %s\nafter\n%s", number, diff, strings.Join(m.history, "\n"))
	}
	mark := m.mark()
	m.settle()
	toRules := func(r memapi.Request) bool { return r.Resource == "nodes" || r.Resource == "nodereadinessrules" }
	if writes := m.writesSince(mark).Where(toRules); len(writes) > 0 {
		m.t.Fatalf("burst %d: the writes do not stop:\n%s\nafter\n%s", number, writes, strings.Join(m.history, "\n"))
	}
	for name, b := range m.nodes {
		state, err := stateOf(m.node(m.t, name))
		m.failWithHistory(err)
		m.addCoverage(b, state)
		b.setState(state)
	}
}

// addCoverage counts the features that the comparison of a node covered.
func (m *model) addCoverage(b *nodeOracle, s nodeState) {
	m.covered.nodes++
	if len(b.states) > 1 {
		m.covered.ambiguous++
	}
	m.covered.passed += len(s.marked)
	for _, boot := range s.marked {
		if boot != "" {
			m.covered.booted++
		}
	}
	m.covered.foreign += len(s.taints) - len(s.owners)
	for _, owners := range s.owners {
		m.covered.owned++
		if len(owners) > 1 {
			m.covered.shared++
		}
		for uid := range owners {
			r := m.rules.byUID(uid)
			if r != nil && frozen(r) {
				m.covered.frozen++
			}
			if r != nil && len(r.Spec.Objects) > 0 {
				m.covered.gated++
			}
		}
	}
	for _, r := range m.rules {
		holds := slices.ContainsFunc(slices.Collect(maps.Values(s.owners)), func(owners map[string]bool) bool { return owners[string(r.UID)] })
		v := b.settledView(m.gate)
		if r.Spec.MaxTainted != nil && !frozen(r) && selects(r, v) && !meets(r, v) && !s.completed(r, v.boot) && !holds {
			m.covered.spared++
		}
	}
}

// compare describes how the cluster differs from what the oracle allows. It returns "" if there is no difference.
func (m *model) compare() string {
	var list corev1.NodeList
	if err := m.List(m.t.Context(), &list); err != nil {
		m.t.Fatal(err)
	}
	held := map[string]int{}
	for i := range list.Items {
		n := &list.Items[i]
		state, err := stateOf(n)
		if err != nil {
			return err.Error()
		}
		b := m.nodes[n.Name]
		if _, allowed := b.states[state.String()]; !allowed {
			return m.withRuleNames(fmt.Sprintf("node %s in pool %s with %v has state\n  %s\nwant one of\n  %s\nwith the rules\n%s",
				n.Name, b.now.pool, b.now, state, strings.Join(slices.Sorted(maps.Keys(b.states)), "\n  "), m.describeRules()))
		}
		for _, owners := range state.owners {
			for uid := range owners {
				held[uid+" "+n.Name] = 1
			}
		}
	}
	return m.compareLimits(held)
}

// compareLimits checks that a rule with maxTainted spares nodes only when it has reached that limit.
func (m *model) compareLimits(held map[string]int) string {
	for _, r := range m.rules {
		if r.Spec.MaxTainted == nil || frozen(r) {
			continue
		}
		selected, failing, holds := 0, 0, 0
		for name, b := range m.nodes {
			v := b.settledView(m.gate)
			if !selects(r, v) {
				continue
			}
			selected++
			passed := false
			for _, s := range b.states {
				passed = passed || s.completed(r, v.boot)
			}
			if meets(r, v) || passed {
				continue
			}
			failing++
			holds += held[string(r.UID)+" "+name]
		}
		limit, err := intstr.GetScaledValueFromIntOrPercent(r.Spec.MaxTainted, selected, true)
		if err != nil {
			return err.Error()
		}
		if holds < min(limit, failing) {
			return fmt.Sprintf("rule %s holds only %d of %d failing nodes, with a limit of %d", r.Name, holds, failing, limit)
		}
	}
	return ""
}

func (m *model) describeRules() string {
	var out strings.Builder
	for _, r := range m.rules {
		fmt.Fprintf(&out, "  %s %s\n", r.Name, specJSON(r.Spec))
	}
	return out.String()
}

func specJSON(spec readinessv1alpha1.NodeReadinessRuleSpec) string {
	text, err := json.Marshal(spec)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// withRuleNames replaces rule UIDs in text with rule names.
func (m *model) withRuleNames(text string) string {
	for uid, name := range m.names {
		text = strings.ReplaceAll(text, uid, name)
	}
	return text
}

func (m *model) logStep(format string, args ...any) bool {
	m.history = append(m.history, fmt.Sprintf(format, args...))
	return true
}

// must fails the test if one of its own requests failed.
func (m *model) failWithHistory(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%v\nafter\n%s", err, strings.Join(m.history, "\n"))
	}
}

func pick[T any](m *model, of []T) T { return of[m.rand.IntN(len(of))] }

func (m *model) chance(percent int) bool { return m.rand.IntN(100) < percent }

// kill kills the controller and starts a new one.
func (m *model) kill() bool {
	m.killLeader()
	m.running = m.startReplica()
	return m.logStep("the controller is killed and restarted")
}

// handOver starts a second replica and then terminates or kills the leader.
func (m *model) handOver() bool {
	next := m.startReplica()
	time.Sleep(time.Duration(m.rand.IntN(1500)) * time.Millisecond)
	how := "is terminated"
	if m.chance(50) {
		m.running.Stop()
	} else {
		how = "is killed"
		m.killLeader()
	}
	m.running = next
	return m.logStep("the leader %s, and the second replica takes over", how)
}

// killLeader also deletes the leader Lease, so that the next controller works during the same burst.
func (m *model) killLeader() {
	m.running.kill()
	lease := &coordinationv1.Lease{Namespace: namespace, Name: controller.LeaderLease}
	m.failWithHistory(client.IgnoreNotFound(m.Delete(m.t.Context(), lease)))
}

// startReplica starts a controller whose watches lag, so that it acts on outdated objects.
func (m *model) startReplica() *replica {
	r := m.fixture.startReplica(m.t)
	r.conn.SetFaults(memapi.Faults{MaxWatchDelay: 30 * time.Millisecond})
	return r
}
