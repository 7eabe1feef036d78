package plugin

import (
	"encoding/json"
	"fmt"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	pluginfleet "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestRackHasOneTicketWithTheLocations(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	const clique = "7f3c1a52-9be4-4d06-8a71-0c5d2e9f4b13.2"
	c.addNodes(t, "other", fleet.Options{Nodes: 2, GPUs: 2})
	expectCode(t, c.run(t, "hosts", "--by", "rack"), 0, "No node has a rack", "wholeRacks")
	f := c.addNodes(t, "gpu", fleet.Options{Nodes: 4, GPUs: 2, Labels: map[string]string{"nvidia.com/gpu.clique": clique}})
	expectCode(t, c.run(t, "hosts", "--by", "rack"), 0, clique, "In no rack: other", "wholeRacks: true")

	_, err := c.Kubectl(t.Context(), "patch", "fleetpolicy", "default", "--type=merge", "-p", `{"spec":{"disruption":{"wholeRacks":true,"topologyKey":"nvidia.com/gpu.clique"}}}`)
	must.NoError(t, err)
	for i := range 3 {
		must.NoError(t, f.ChangeHardware(t.Context(), i, func(h *fettlev1alpha1.HostHardware) {
			h.Location = fettlev1alpha1.HostLocation{Clique: clique, Chassis: "1821325191344", Tray: fmt.Sprint(i), Slot: fmt.Sprint(i + 10)}
		}))
		must.NoError(t, f.SetCheck(t.Context(), i, fleet.Failure("gpu-nvlink", "NVLinkDown", fleet.GPUAddress(1))))
	}
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: racks}, spec: {nodeSelector: {},
  mode: Automatic, rules: [{name: links, when: [{reasons: [NVLinkDown]}], steps: [{quarantine: {}}]}]}}`)
	c.awaitOutput(t, []string{"ticket"}, "and 2 more", "3 of 3", "NVLinkDown", "rack "+clique)
	for i := range 3 {
		inOrder(t, c.outputOf(t, "ticket", f.Name(i)), "Rack "+clique, "can run jobs", f.Name(3), f.Name(0), f.Name(1), f.Name(2),
			"Node "+f.Name(i), fmt.Sprintf("chassis 1821325191344, tray %d, slot %d", i, i+10), clique)
	}
	contains(t, c.run(t, "status").Stdout, "rack "+clique)
	if saved := c.maintenancesOf(t, f.Name(0))[0].Status.Evidence.Location; saved.Tray != "0" {
		t.Errorf("the evidence has the location %+v", saved)
	}

	_, err = c.Kubectl(t.Context(), "label", "node", f.Name(0), "nvidia.com/gpu.clique-")
	must.NoError(t, err)
	var list pluginfleet.RackList
	must.NoError(t, json.Unmarshal([]byte(c.outputOf(t, "hosts", "--by", "rack", "-o", "json")), &list))
	if len(list.Racks) != 1 || list.Racks[0].Total != 4 || list.Racks[0].TakePods != 1 {
		t.Errorf("got %+v, want one rack in which 1 of 4 nodes takes pods", list)
	}
}
