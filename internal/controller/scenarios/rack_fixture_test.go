package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	cliqueLabel  = "nvidia.com/gpu.clique"
	rackSize     = 18
	rackBootTime = 10 * time.Minute
)

// rackFleet describes racks of NVL72 under disruption.wholeRacks.
func rackFleet(count int) fleetSetup {
	return fleetSetup{gpuNodes: count * rackSize, nodesPerRack: rackSize, bootTime: rackBootTime}
}

// onRacks runs a subtest with 2 and 4 racks, and in the full tier with 21.
func onRacks(t *testing.T, scenario func(*gpuFleet)) {
	for _, count := range []int{2, 4, 21} {
		t.Run(fmt.Sprint(count, " racks"), func(t *testing.T) {
			if count > 4 {
				tier.Full(t)
			}
			rackFleet(count).run(t, scenario)
		})
	}
}

func rackName(rack int) string { return fmt.Sprintf("7f3c1a52-9be4-4d06-8a71-%012d.2", rack+1) }

// rack returns the nodes of the racks.
func (g *gpuFleet) rack(numbers ...int) (nodes []int) {
	for _, r := range numbers {
		nodes = append(nodes, span(r*g.setup.nodesPerRack, (r+1)*g.setup.nodesPerRack)...)
	}
	return nodes
}

// setClique acts like GPU Feature Discovery. An empty value removes the label.
func (g *gpuFleet) setClique(value string, nodes ...int) {
	encoded := "null"
	if value != "" {
		encoded = fmt.Sprintf("%q", value)
	}
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, cliqueLabel, encoded))
	for _, i := range nodes {
		must.NoError(g.t, g.Client.Patch(g.t.Context(), named("node/"+g.Name(i)), patch))
	}
}

func (g *gpuFleet) inRack(name string) nodeSet {
	return g.where("in the rack "+name, func(_ int, n *corev1.Node) bool { return racks.Of(n) == name })
}
