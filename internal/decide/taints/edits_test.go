package taints

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"pgregory.net/rapid"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/property"
)

// A held node that meets no version of a rule stays held. The test edits the conditions, for, maxAge, maxTainted and
// the taint in any order and at any time, with restarts in between.
func TestRuleEditsNeverReleaseFailingNode(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		short := func(name string) *metav1.Duration {
			if seconds := rapid.IntRange(0, 60).Draw(t, name); seconds > 0 {
				return &metav1.Duration{Duration: time.Duration(seconds) * time.Second}
			}
			return nil
		}
		requirement := func() readinessv1alpha1.ConditionRequirement {
			r := readinessv1alpha1.ConditionRequirement{
				Type:           rapid.SampledFrom([]string{"False", "Unknown", "missing"}).Draw(t, "type"), // each type is named after its status on the node
				RequiredStatus: corev1.ConditionTrue, MaxAge: short("maxAge"),
			}
			if rapid.Bool().Draw(t, "waits") {
				r.For = &readinessv1alpha1.Hold{Adding: short("adding"), Removing: short("removing")}
			}
			return r
		}
		n := node(has("False", "False"), has("Unknown", "Unknown"))
		r := rule(uidA, "network", needs("False", "True"))
		n = applyDecision(n, Decide(n, compileAll(r), Observed{}))
		var limiter Limiter
		var history History
		now := noon
		t.Repeat(map[string]func(*rapid.T){
			"conditions": func(*rapid.T) {
				r.Spec.Conditions = []readinessv1alpha1.ConditionRequirement{requirement()}
				if second := requirement(); second.Type != r.Spec.Conditions[0].Type {
					r.Spec.Conditions = append(r.Spec.Conditions, second)
				}
			},
			"policy": func(t *rapid.T) {
				r.Spec.ConditionPolicy = rapid.SampledFrom([]readinessv1alpha1.ConditionPolicy{"", readinessv1alpha1.ConditionPolicyAnyOf}).Draw(t, "policy")
			},
			"bound": func(t *rapid.T) {
				r.Spec.MaxTainted = nil
				if limit := rapid.IntRange(-1, 1).Draw(t, "bound"); limit >= 0 {
					r.Spec.MaxTainted = new(intstr.FromInt(limit))
				}
			},
			"taint": func(t *rapid.T) {
				r.Spec.Taint.Key = rapid.SampledFrom([]string{networkKey, "readiness.example.com/other"}).Draw(t, "key")
			},
			"time": func(t *rapid.T) {
				now = now.Add(time.Duration(rapid.IntRange(0, 120).Draw(t, "seconds")) * time.Second)
			},
			"restart": func(*rapid.T) { limiter, history = Limiter{}, History{} },
			"": func(t *rapid.T) {
				rules := compileAll(r)
				limiter.Rebuild(rules, []*corev1.Node{n}, nil)
				history = history.Observe(n, rules, Agent{}, now)
				decision := Decide(n, rules, Observed{Now: now, History: history, MayHold: func(r *Rule) bool { return limiter.MayHold(r.UID, n.Name) }})
				n = applyDecision(n, decision)
				limiter.Update(n, rules, decision.Spared)
				if len(n.Spec.Taints) != 1 || n.Spec.Taints[0].Key != r.Spec.Taint.Key {
					t.Fatalf("got taints %v, want only %s", taintStrings(n.Spec.Taints), r.Spec.Taint.Key)
				}
			},
		})
	})
}
