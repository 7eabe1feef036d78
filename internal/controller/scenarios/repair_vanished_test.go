package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// deleteNode removes node i as a cloud provider would.
func (p *pool) deleteNode(i int) {
	p.t.Helper()
	must.NoError(p.t, p.KillNode(p.t.Context(), i))
	p.remove("node/" + p.Name(i))
}

func TestNodeVanishesDuringARepair(t *testing.T) {
	t.Parallel()
	const lost, gone = "Quarantined/NodeLost *=Failed", "Cancelled/NodeGone *=Stopped"
	const slowStep = "{runPackage: {image: example.com/reset, version: 1.0.0}}"
	for name, tc := range map[string]struct {
		step, want        string
		broken, announced bool
	}{
		"during a step":                  {step: slowStep, want: lost},
		"during a hold":                  {step: "{hold: {}}", want: "OnHold/AwaitsNode hold="},
		"announced while it was healthy": {step: slowStep, announced: true, want: gone},
		"announced after it broke":       {step: slowStep, broken: true, announced: true, want: lost},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return 10 * time.Minute }}})
				node := p.Name(0)
				p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [" + tc.step + "]}]")
				p.breakCheck(0, gpuCheck)
				p.f.settle()
				if tc.broken {
					p.breakCheck(0, diskCheck)
					p.f.settle()
				}
				if tc.announced {
					p.patch("node/"+node, "{taints: [{key: aws-node-termination-handler/spot-itn, effect: NoSchedule}]}")
					p.f.settle()
				}
				p.deleteNode(0)
				p.awaitState("the result", p.history(node, tc.want))
				p.stays(p.history(node, tc.want))
			}))
		})
	}
}
