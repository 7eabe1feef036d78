package why

import (
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/status"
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
			o := fleettest.Cluster(t, fleettest.Tainted, fleettest.NetworkDown, fmt.Sprintf(failed, c.minute), c.change)
			x, _ := Node(o, "a", fleettest.Hints)
			fleettest.InOrder(t, x.flat(), c.why...)
			fleettest.InOrder(t, fmt.Sprint(status.Of(o, fleettest.Hints).Problems), c.status...)
		})
	}
}
