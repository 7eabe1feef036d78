package controller

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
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

// TestModel makes bursts of random changes to rules, nodes, conditions, taints and an object. It also reboots nodes,
// creates nodes with taints, and kills the controller or fails over to another replica. After each burst, every node
// must be in a state that the oracle allows, and the writes must stop.
//
// FETTLE_MODEL_SEED repeats a run, apart from timing. FETTLE_MODEL_BURSTS sets the number of bursts.
func TestModel(t *testing.T) {
	t.Parallel()
	seed, bursts := fromEnvironment(t, "FETTLE_MODEL_SEED", 1), fromEnvironment(t, "FETTLE_MODEL_BURSTS", 6)
	t.Logf("FETTLE_MODEL_SEED=%d", seed)
	w := newFixture(t)
	m := &model{fixture: w, t: t, rand: rand.New(rand.NewPCG(seed, seed)), binary: programs.Path(t, "controller"), nodes: map[string]*nodeOracle{}, names: map[string]string{}, gates: map[bool]bool{false: true}}
	m.prepare()
	m.running = m.startReplica()
	for i := range bursts {
		m.burst(int(i))
		if t.Failed() {
			return
		}
	}
	t.Logf("compared %d nodes (%d with several allowed states): %d owned taints (%d shared by rules, %d due to an object), %d foreign taints, %d markers (%d with a boot ID), %d taints of frozen rules, %d rules that spared a node, %d nodes created with taints",
		m.covered.nodes, m.covered.ambiguous, m.covered.owned, m.covered.shared, m.covered.gated, m.covered.foreign, m.covered.passed, m.covered.booted, m.covered.frozen, m.covered.spared, m.covered.taintedAtCreation)
}

func fromEnvironment(t *testing.T, name string, fallback uint64) uint64 {
	value := os.Getenv(name)
	if value == "" {
		return fallback
	}
	n, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// model combines the test cluster with the oracle's state.
type model struct {
	*fixture
	t       *testing.T
	rand    *rand.Rand
	binary  string
	running *process.Process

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

// step is a random action. do returns false if the action was not possible.
type step struct {
	weight int
	do     func(*model) bool
}

var steps = []step{
	{8, (*model).setCondition},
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

// prepare installs the policy that taints new nodes, and the RBAC permissions to read the object.
func (m *model) prepare() {
	m.must(m.ControlPlane.Apply(m.t.Context(), "../../deploy/controller/15-objects.yaml", "../../deploy/new-nodes/policy.yaml"))
	m.applyManifest(m.t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-gates, labels: {fettle.dev/aggregate-to-controller: "true"}}
rules: [{apiGroups: [""], resources: [configmaps], verbs: [list, watch]}]
`)
	await.That(m.t, "the controller may read the object", func() bool {
		out, _ := m.Kubectl(m.t.Context(), "auth", "can-i", "--as="+controllerUser, "watch", "configmaps", "--namespace=default")
		return strings.TrimSpace(out) == "yes"
	})
	probe := m.createRule(m.t, "probe", "probe", taintNewNodes)
	m.waitForNewNodeTaint(m.t, "probe")
	m.must(m.Delete(m.t.Context(), probe))
}

func (m *model) burst(number int) {
	m.history, m.seen, m.gates = nil, []ruleSet{m.rules}, map[bool]bool{m.gate: true}
	for _, b := range m.nodes {
		b.resetHistory()
	}
	total := 0
	for _, s := range steps {
		total += s.weight
	}
	for done := 0; done < modelBurst; {
		at := m.rand.IntN(total)
		i := 0
		for ; at >= steps[i].weight; i++ {
			at -= steps[i].weight
		}
		if steps[i].do(m) {
			done++
		}
		if m.rand.IntN(4) == 0 {
			time.Sleep(time.Duration(m.rand.IntN(60)) * time.Millisecond) // lets the controller observe some intermediate states
		}
	}
	if m.running.Failure() != nil {
		m.t.Fatalf("burst %d: %v", number, m.running.Failure())
	}
	for _, b := range m.nodes {
		b.expandStates(m.seen, m.gates)
		b.settle(m.rules, m.gate)
	}
	diff := ""
	check := func() bool { diff = m.compare(); return diff == "" }
	await.That(m.t, fmt.Sprintf("burst %d converges", number), func() bool {
		if check() {
			return true
		}
		time.Sleep(50 * time.Millisecond)
		if m.stuck() {
			m.t.Fatalf("burst %d: writes have stopped, but\n%s\nafter\n%s", number, diff, strings.Join(m.history, "\n"))
		}
		return false
	})
	m.waitForIdle(m.t)
	if !check() {
		m.t.Fatalf("burst %d: converged and then diverged:\n%s\nafter\n%s", number, diff, strings.Join(m.history, "\n"))
	}
	for name, b := range m.nodes {
		state, err := stateOf(m.getNode(m.t, name))
		m.must(err)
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

// stuck reports whether the controller has written nothing for a minute, which is longer than any reaction in this
// model.
func (m *model) stuck() bool {
	mark, err := m.Mark()
	if err != nil {
		m.t.Fatal(err)
	}
	for range 12 {
		time.Sleep(5 * time.Second)
		since, err := m.RequestsSince(mark)
		if err != nil {
			m.t.Fatal(err)
		}
		if len(writesOf(since)) > 0 || m.compare() == "" {
			return false
		}
	}
	return true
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
func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%v\nafter\n%s", err, strings.Join(m.history, "\n"))
	}
}

func pick[T any](m *model, of []T) T { return of[m.rand.IntN(len(of))] }

func (m *model) chance(percent int) bool { return m.rand.IntN(100) < percent }

// kill kills the controller and starts a new one.
func (m *model) kill() bool {
	m.assertRunning()
	m.running.Kill()
	m.expireLeaderLease()
	m.running = m.startReplica()
	return m.logStep("the controller is killed and restarted")
}

// handOver starts a second replica and then terminates or kills the leader.
func (m *model) handOver() bool {
	m.assertRunning()
	next := m.startReplica()
	time.Sleep(time.Duration(m.rand.IntN(1500)) * time.Millisecond) // it may or may not have joined the election yet
	how := "is terminated"
	if m.chance(50) {
		// A replica that has just started has no signal handler yet. It logs only after it has installed one.
		await.That(m.t, "the leader has started", func() bool { return m.running.LogTail() != "" })
		m.running.Signal(syscall.SIGTERM)
		if code := m.running.ExitCode(); code != 0 {
			m.must(fmt.Errorf("the leader exited with status %d: %s", code, m.running.LogTail()))
		}
	} else {
		how = "is killed"
		m.running.Kill()
		m.expireLeaderLease()
	}
	m.running = next
	return m.logStep("the leader %s, and the second replica takes over", how)
}

func (m *model) assertRunning() {
	if failure := m.running.Failure(); failure != nil {
		m.must(errors.Join(errors.New("the controller exited unexpectedly"), failure))
	}
}

// expireLeaderLease deletes the Lease of a killed leader, to avoid waiting for it to expire.
func (m *model) expireLeaderLease() {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: LeaderLease}}
	m.must(client.IgnoreNotFound(m.Delete(m.t.Context(), lease)))
}

func (m *model) startReplica() *process.Process {
	return m.startBinary(m.t, m.binary, "--leader-elect")
}
