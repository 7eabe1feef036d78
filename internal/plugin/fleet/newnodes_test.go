package fleet

import (
	"fmt"
	"testing"
)

func TestFailedNewNode(t *testing.T) {
	const (
		failed = `nodes: [{metadata: {labels: {karpenter.sh/nodepool: gpus},
  annotations: {fettle.dev/startup-failure: '{"since":"2026-01-01T11:%d:00Z","rule":"net","reason":"CNIConfigMissing"}'}}}]`
		replaced = `nodes: [{spec: {taints: [{}, {key: fettle.dev/startup-failed, effect: NoSchedule}]}}]`
	)
	for name, c := range map[string]struct {
		minute      int
		change      string
		why, status []string
	}{
		"for five minutes": {55, "", []string{"lasts until 2026-01-01T12:05:00Z", "!delete node"}, []string{"!cost money"}},
		"replaced":         {40, replaced, []string{"set by Fettle while rule net", "launches another", "costs money", "kubectl delete node a"}, []string{"NodePool gpus cost money"}},
		"not replaced":     {40, "", []string{"pods still wait", "kubectl delete node a"}, []string{"cost money", "controller.deleteNodes"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, tainted, networkDown, fmt.Sprintf(failed, c.minute), c.change)
			x, _ := o.WhyNode("a", hints)
			inOrder(t, x.flat(), c.why...)
			inOrder(t, fmt.Sprint(o.Status(hints).Problems), c.status...)
		})
	}
}

func TestStatusShowsMissingStartupTaintBesideHalt(t *testing.T) {
	o := cluster(t, halted, `nodeWrights: [{status: {conditions: [{}, {type: SpecWarning, status: "True", reason: StartupTaintMissing, message: the fix}]}}]`)
	inOrder(t, fmt.Sprint(o.Status(hints).Problems), "StartupTaintMissing the fix", "Halted")
}
