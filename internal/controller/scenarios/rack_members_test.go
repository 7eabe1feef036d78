package scenarios

import (
	"testing"
	"time"
)

func TestNodeStaysInItsRackWithoutTheLabel(t *testing.T) {
	t.Parallel()
	const zeros = "00000000-0000-0000-0000-000000000000.0"
	fleetSetup{gpuNodes: 6, nodesPerRack: 3, beforeInstall: func(g *gpuFleet) { g.setClique(zeros, 5) }}.run(t, func(g *gpuFleet) {
		g.after(time.Minute, g.inRack(rackName(0)).are(0, 1, 2), g.inRack("").are(5))

		g.setClique("", 0)
		g.setClique(zeros, 1)
		g.setClique(rackName(1), 2)
		g.after(time.Minute, g.inRack(rackName(0)).are(0, 1), g.inRack(rackName(1)).are(2, 3, 4))

		g.patch("fleetpolicy/default", "{disruption: {topologyKey: example.com/row}}")
		g.after(time.Minute, g.inRack("").are(g.all()...))
		g.patch("fleetpolicy/default", "{disruption: {topologyKey: pool}}")
		g.after(time.Minute, g.inRack(g.name).are(g.all()...))
		g.patch("fleetpolicy/default", "{disruption: {wholeRacks: false}}")
		g.after(time.Minute, g.inRack("").are(g.all()...))
	})
}
