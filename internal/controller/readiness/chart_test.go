package readiness

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// chartRule returns one incarnation of a rule of the chart.
func chartRule(incarnation string) *apiRule {
	rule := ruleOf("A")
	rule.UID = ruleNamed(incarnation).UID
	rule.CreationTimestamp.Time = noon.Add(time.Hour)
	rule.Annotations = map[string]string{chartHashAnnotation: "hash"}
	return rule
}

// expectTainted replaces the rules, reconciles all nodes and checks which have a taint.
func (c *fakeCluster) expectTainted(want string, rules ...*apiRule) {
	c.Helper()
	c.rules = rules
	c.now = time.Now()
	var got []string
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		c.reconcile(nil, c.nodes[name])
		if len(c.nodes[name].Spec.Taints) > 0 {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != want {
		c.Errorf("tainted nodes: got %q, want %q", got, want)
	}
}

func TestRecreatedChartRuleTaintsTheSameNodes(t *testing.T) {
	for name, edit := range map[string]func(*apiRule){
		"the other node is spared":  func(r *apiRule) { r.Spec.MaxTainted = new(intstr.FromInt32(1)) },
		"the other node has passed": func(r *apiRule) { r.Spec.EnforcementMode = readinessv1alpha1.EnforcementModeBootstrapOnly },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rules := []*apiRule{chartRule("first"), chartRule("second"), chartRule("third")}
				for _, rule := range rules {
					edit(rule)
				}
				c := newFakeCluster(t, rules[0])
				c.reconcile(nil, nodeNamed("a", "True"), nodeNamed("b", "False"))
				c.nodes["a"].Status.Conditions[0].Status = "False"
				c.expectTainted("b", rules[0])
				c.expectTainted("b")
				time.Sleep(recreateGrace - time.Second)
				c.expectTainted("b")
				c.expectTainted("b", rules[1])
				c.expectTainted("b", rules[2])

				restarted := newFakeCluster(t)
				restarted.nodes = c.nodes
				restarted.expectTainted("b", rules[2])
			})
		})
	}
}

func TestDeletedChartRuleReleasesNodesAfterTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, chartRule("first"))
		c.reconcile(nil, nodeNamed("a", "False"))
		c.expectTainted("a")
		due := taints.Decide(c.nodes["a"], c.reload(), taints.Observed{Now: time.Now()}).Due
		if got := time.Until(due); got != recreateGrace {
			t.Errorf("the node is due in %s, want %s", got, recreateGrace)
		}
		time.Sleep(recreateGrace)
		c.expectTainted("")

		c.expectTainted("a", ruleOf("A"))
		c.expectTainted("") // a user's rule has no grace
	})
}

func TestDryRunReleasesNodesOnlyIfTheValuesSetIt(t *testing.T) {
	rule := chartRule("first")
	c := newFakeCluster(t, rule)
	c.reconcile(nil, nodeNamed("a", "False"))
	rule.Spec.DryRun = true
	rule.Generation++
	c.expectTainted("a", rule)
	rule.Annotations[fettlev1alpha1.ChartSpecAnnotation] = `{"dryRun":true}`
	c.compiled.Yield("another controller is running")
	c.expectTainted("a", rule)
	c.compiled.Yield("")
	c.expectTainted("", rule)
}
