package taints

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// BenchmarkNodeEvent measures the decision for one node event. Three rules select the node: one with `for`, one with
// maxAge and one with maxTainted. The other rules do not select it.
func BenchmarkNodeEvent(b *testing.B) {
	for _, others := range []int{0, 20, 500} {
		rules := []*apiRule{
			rule(ruleUID(0), "waits", taintKey("r.example.com/waits"), withDelays(time.Minute, time.Minute)),
			rule(ruleUID(1), "ages", taintKey("r.example.com/ages"), withMaxAge(time.Minute)),
			rule(ruleUID(2), "bounded", taintKey("r.example.com/bounded"), atMost("10%")),
		}
		for i := range others {
			rules = append(rules, rule(ruleUID(i+3), fmt.Sprintf("other-%d", i), taintKey(fmt.Sprintf("r.example.com/%d", i)), pool(fmt.Sprintf("pool-%d", i))))
		}
		set := compileAll(rules...)
		b.Run(fmt.Sprintf("%d unrelated rules", others), func(b *testing.B) {
			n := applyDecision(node(has("example.com/Network", "True")), Decide(node(has("example.com/Network", "True")), set, Observed{Now: noon}))
			var limiter Limiter
			limiter.Rebuild(set, []*corev1.Node{n}, nil)
			var history History
			b.ReportAllocs()
			for b.Loop() {
				history = history.Observe(n, set, Agent{}, noon)
				d := Decide(n, set, Observed{Now: noon, History: history, MayHold: func(r *Rule) bool { return limiter.MayHold(r.UID, n.Name) }})
				if !d.Empty() {
					b.Fatalf("a healthy node was changed: %+v", d)
				}
				limiter.Update(n, set, d.Spared)
			}
		})
	}
}
