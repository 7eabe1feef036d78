package scenarios

import (
	"testing"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

func TestEarlierNodeWrightDrainsANodeThatALaterOneHasDrained(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
		p.label(p.Name(0), "pool", "a")
		p.f.create(p.t, nodeWright("second", withInterrupt))
		p.f.settle()
		p.f.create(p.t, nodeWright("first", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.PodNonInterruptLabels.MatchLabels = map[string]string{"job": "training"}
		}))
		p.f.awaitStatus(p.t, "first", nodewrightv1alpha1.StatusComplete, "1/1")
		p.f.awaitStatus(p.t, "second", nodewrightv1alpha1.StatusComplete, "1/1")
	}))
}
