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
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/test/property"
)

// faultFixture has nodes whose names are letters, and a rule with limitPerFault. Its helpers take several names as one string.
type faultFixture struct {
	*limiterFixture
	condition string
	clock     time.Time
}

func newFaultFixture(condition string, names ...string) *faultFixture {
	f := &faultFixture{limiterFixture: &limiterFixture{nodes: map[string]*corev1.Node{}, health: map[string]Health{}}, condition: condition, clock: noon}
	for _, name := range names {
		f.add(name)
	}
	f.edit()
	f.drainQueue()
	return f
}

func (f *faultFixture) add(name string) {
	f.join(name, "True")
	f.nodes[name].Status.Conditions[0].Type = corev1.NodeConditionType(f.condition)
}

func (f *faultFixture) perFault(r *apiRule) {
	r.Spec.LimitPerFault = true
	r.Spec.Conditions[0].Type = f.condition
}

func (f *faultFixture) edit(changes ...edit[apiRule]) { f.setRule(append(changes, f.perFault)...) }

func (f *faultFixture) restart() {
	f.limiter = Limiter{}
	f.limiter.Rebuild(f.rules, slices.Collect(maps.Values(f.nodes)), f.observe)
	f.queue = slices.Sorted(maps.Keys(f.nodes))
}

func (f *faultFixture) change(names string, change func(*corev1.NodeCondition, *Health)) {
	for name := range strings.SplitSeq(names, "") {
		f.clock = f.clock.Add(time.Second)
		health := f.health[name]
		change(&f.nodes[name].Status.Conditions[0], &health)
		f.health[name] = health
		f.queue = append(f.queue, name)
		f.drainQueue()
	}
}

func (f *faultFixture) onNode(names string, status corev1.ConditionStatus, reason string) {
	f.change(names, func(c *corev1.NodeCondition, _ *Health) {
		*c = corev1.NodeCondition{Type: c.Type, Status: status, Reason: reason, LastTransitionTime: metav1.NewTime(f.clock)}
	})
}

// onHost takes faults as CHECK/REASON.
func (f *faultFixture) onHost(names string, faults ...string) {
	f.change(names, func(_ *corev1.NodeCondition, h *Health) {
		h.Checks = nil
		for _, fault := range faults {
			check, reason, _ := strings.Cut(fault, "/")
			h.Checks = append(h.Checks, fettlev1alpha1.HostCheck{Check: check, Reason: reason, Status: "fatal", Condition: f.condition, Since: metav1.NewTime(f.clock)})
		}
	})
}

// report writes each Node before its Host, as agents do.
func (f *faultFixture) report(names string, faults ...string) {
	for name := range strings.SplitSeq(names, "") {
		if len(faults) == 0 {
			f.onNode(name, "True", "OK")
		} else {
			_, reason, _ := strings.Cut(faults[0], "/")
			f.onNode(name, "False", reason)
		}
		f.onHost(name, faults...)
	}
}

func (f *faultFixture) silence(names string) { f.onNode(names, "Unknown", agentSilent.Reason) }

func (f *faultFixture) repair(names string) {
	status := fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWorking, Trigger: &fettlev1alpha1.Trigger{Check: "link", Reason: "Down"}}
	f.change(names, func(_ *corev1.NodeCondition, h *Health) { h.Repairs = []*fettlev1alpha1.Maintenance{{Status: status}} })
}

func (f *faultFixture) putInRack(names string) {
	for name := range strings.SplitSeq(names, "") {
		metav1.SetMetaDataAnnotation(&f.nodes[name].ObjectMeta, racks.Annotation, "rack=one")
		f.queue = append(f.queue, name)
	}
}

const linkDown, routeLost = "link/Down", "route/Lost"

// Each case starts with a fault on the nodes j, i, h, g and f, in that order.
var stormCases = map[string]struct {
	do   func(*faultFixture)
	want string
}{
	"the fault stops at its limit":               {func(*faultFixture) {}, "h i j"},
	"the Host can change first":                  {func(f *faultFixture) { f.onHost("a", linkDown); f.onNode("a", "False", "Down") }, "h i j"},
	"a Host that lags gives no further slots":    {func(f *faultFixture) { f.onNode("abc", "False", "Down") }, "h i j"},
	"a Host that recovers first frees no slot":   {func(f *faultFixture) { f.onHost("j") }, "h i j"},
	"another fault has its own limit":            {func(f *faultFixture) { f.report("abcd", routeLost) }, "a b c h i j"},
	"so has another check with that reason":      {func(f *faultFixture) { f.report("a", "bond/Down") }, "a h i j"},
	"a second fault taints a spared node":        {func(f *faultFixture) { f.report("f", linkDown, routeLost) }, "f h i j"},
	"the taint ends with the second fault":       {func(f *faultFixture) { f.report("f", linkDown, routeLost); f.restart(); f.report("f", linkDown) }, "h i j"},
	"but not with the loss of the Host":          {func(f *faultFixture) { f.report("f", linkDown, routeLost); f.onHost("f") }, "f h i j"},
	"a free slot goes to the oldest fault":       {func(f *faultFixture) { f.report("j") }, "g h i"},
	"a deleted node frees its slot":              {func(f *faultFixture) { f.deleteNode("j") }, "g h i"},
	"a node in repair goes first":                {func(f *faultFixture) { f.repair("f"); f.report("j") }, "f h i"},
	"a repair takes no slot from a tainted node": {func(f *faultFixture) { f.repair("f") }, "h i j"},
	"a repair counts until it ends":              {func(f *faultFixture) { f.repair("j"); f.report("j"); f.restart() }, "h i"},
	"silence has its own limit":                  {func(f *faultFixture) { f.silence("hijabcd") }, "a b c h i j"},
	"a silent node keeps its slot":               {func(f *faultFixture) { f.silence("j"); f.onHost("j"); f.restart() }, "h i j"},
	"a reboot gives no slot":                     {func(f *faultFixture) { f.silence("f"); f.report("f", linkDown) }, "h i j"},
	"a new node is exempt until it has passed":   {func(f *faultFixture) { f.add("k"); f.silence("k"); f.report("k", linkDown) }, "h i j k"},
	"a rack closes with two strays":              {func(f *faultFixture) { f.putInRack("hij") }, "f g h i j"},
	"but not with three":                         {func(f *faultFixture) { f.report("ae", linkDown); f.putInRack("efgh") }, "h i j"},
	"until one of them recovers":                 {func(f *faultFixture) { f.report("ae", linkDown); f.putInRack("efgh"); f.report("a") }, "e f g h i j"},
	"the GPU nodes are a pool": {func(f *faultFixture) {
		f.change("abcd", func(_ *corev1.NodeCondition, h *Health) { h.GPUPool = true })
		f.report("abcd", linkDown)
	}, "a b h i j"},
	"the limit grows with the pool": {func(f *faultFixture) {
		for name := range strings.SplitSeq("klmnopqrst", "") {
			f.add(name)
		}
	}, "g h i j"},
	"maxTainted applies too": {func(f *faultFixture) { f.edit(atMost("4")); f.report("a", linkDown); f.report("bc", routeLost) }, "b h i j"},
	"a suspension exempts no node": {func(f *faultFixture) {
		f.silence("f")
		f.edit(suspended)
		f.report("f", linkDown)
		f.edit()
	}, "h i j"},
	"taints from before the limit stay and count": {func(f *faultFixture) {
		f.setRule(f.perFault, atMost("5"), func(r *apiRule) { r.Spec.LimitPerFault = false })
		f.drainQueue()
		f.edit()
		f.report("a", linkDown)
	}, "f g h i j"},
}

func TestLimitPerFault(t *testing.T) {
	for _, condition := range []string{fettlev1alpha1.ConditionNetworkReady, "example.com/Network"} {
		for name, tc := range stormCases {
			t.Run(condition+"/"+name, func(t *testing.T) {
				f := newFaultFixture(condition, strings.Split("abcdefghij", "")...)
				f.report("jihgf", linkDown)
				tc.do(f)
				f.drainQueue()
				if got := f.held(); got != tc.want {
					t.Errorf("got held nodes [%s], want [%s]", got, tc.want)
				}
			})
		}
	}
}

func TestConcurrentDecisionsGiveTheLastSlotToOneNode(t *testing.T) {
	f := newFaultFixture(fettlev1alpha1.ConditionNetworkReady, "a", "b")
	f.rules = compileAll(rule(uidA, "network", f.perFault), rule(uidB, "other", f.perFault, taintKey("example.com/other")))
	f.restart()
	fail := func(name string) {
		f.nodes[name].Status.Conditions[0].Status = "Unknown"
		f.nodes[name].Status.Conditions[0].Reason = agentSilent.Reason
		f.limiter.ObserveFaults(f.nodes[name], f.rules, Observed{})
	}
	fail("b")
	if !f.limiter.MayHoldFor(uidA, "b", agentSilent) {
		t.Fatal("the first node got no slot")
	}
	fail("a")
	f.limiter.Rebuild(f.rules, slices.Collect(maps.Values(f.nodes)), f.observe)
	if f.limiter.MayHoldFor(uidB, "a", agentSilent) || !f.limiter.MayHoldFor(uidB, "b", agentSilent) {
		t.Error("the second rule chose another node")
	}
}

// For any events and any reconcile order: no fault alone closes more than three nodes, and a node is spared only if each of its
// faults is on three closed nodes.
func TestLimitPerFaultInvariants(t *testing.T) {
	names := strings.Split("abcdefgh", "")
	property.Check(t, func(t *rapid.T) {
		f := newFaultFixture(fettlev1alpha1.ConditionNetworkReady, names...)
		f.pick = func(of int) int { return rapid.IntRange(0, of-1).Draw(t, "next") }
		faults := map[string][]string{}
		for range 40 {
			name := rapid.SampledFrom(names).Draw(t, "node")
			faults[name] = rapid.SliceOfNDistinct(rapid.SampledFrom([]string{linkDown, routeLost, "bond/Down"}), 0, 2, rapid.ID).Draw(t, "faults")
			switch rapid.IntRange(0, 4).Draw(t, "before") {
			case 0:
				f.silence(name)
			case 1:
				f.restart()
			case 2:
				f.onHost(name, faults[name]...)
			}
			f.report(name, faults[name]...)
			checkFaultLimits(t, faults, strings.Fields(f.held()))
		}
	})
}

func checkFaultLimits(t *rapid.T, faults map[string][]string, held []string) {
	closed := map[string]int{}
	alone := map[string]int{}
	for _, name := range held {
		alone[strings.Join(faults[name], ",")]++
		for _, fault := range faults[name] {
			closed[fault]++
		}
	}
	for name, own := range faults {
		for _, fault := range own {
			if alone[fault] > 3 || closed[fault] < 3 && !slices.Contains(held, name) {
				t.Fatalf("%s closes too many or too few nodes: %v of %v", fault, held, faults)
			}
		}
	}
}

func BenchmarkFaultOn5000Nodes(b *testing.B) {
	var names []string
	for i := range 5000 {
		names = append(names, fmt.Sprintf("n%04d", i))
	}
	f := newFaultFixture(fettlev1alpha1.ConditionNetworkReady, names...)
	for b.Loop() {
		for _, status := range []corev1.ConditionStatus{"False", "True"} {
			f.setCondition(status, names...)
			f.drainQueue()
		}
	}
}
