package fleet

import (
	"cmp"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// RackParts are the parts that Racks uses.
const RackParts = Nodes | Hosts | Rules | Policy

// cliqueLabel is set by NVIDIA's GPU Feature Discovery.
const cliqueLabel = "nvidia.com/gpu.clique"

// RackList shows how many nodes of each rack take pods.
type RackList struct {
	// Label names the racks. Without WholeRacks it is that of the NVLink clique, because topologyKey can be a zone.
	Label      string `json:"label"`
	WholeRacks bool   `json:"wholeRacks"`
	// Racks start with the one that has the most nodes out of service.
	Racks       []Rack   `json:"racks"`
	WithoutRack []string `json:"withoutRack"`
}

// Rack counts the nodes of one rack.
type Rack struct {
	Name         string   `json:"name"`
	Total        int      `json:"total"`
	TakePods     int      `json:"takePods"`
	Nodes        []string `json:"nodes"`
	OutOfService []string `json:"outOfService"`
}

// RackKey is racks.Key for the FleetPolicy.
func (o *Objects) RackKey() string {
	if o.Policy == nil {
		return ""
	}
	return racks.Key(o.Policy.Spec.Disruption)
}

// Racks groups the nodes by rack.
func (o *Objects) Racks() RackList {
	list := RackList{Label: cmp.Or(o.RackKey(), cliqueLabel), WholeRacks: o.RackKey() != "", Racks: []Rack{}, WithoutRack: []string{}}
	hosts := Index(o.Hosts)
	for i := range o.Nodes {
		node := &o.Nodes[i]
		name := racks.ByKey(node, list.Label)
		if h := HostOf(node, hosts[node.Name]).Status.Hardware; h != nil && !list.WholeRacks { // the Node then has no record of a lost label
			name = cmp.Or(name, h.Location.Clique)
		}
		if name == "" {
			list.WithoutRack = append(list.WithoutRack, node.Name)
			continue
		}
		at := slices.IndexFunc(list.Racks, func(r Rack) bool { return r.Name == name })
		if at < 0 {
			at = len(list.Racks)
			list.Racks = append(list.Racks, Rack{Name: name, OutOfService: []string{}})
		}
		r := &list.Racks[at]
		r.Total++
		r.Nodes = append(r.Nodes, node.Name)
		if capacity.TakesPods(node, o.ProblemTaints(node)) {
			r.TakePods++
		} else {
			r.OutOfService = append(r.OutOfService, node.Name)
		}
	}
	slices.SortFunc(list.Racks, func(a, b Rack) int {
		return cmp.Or(len(b.OutOfService)-len(a.OutOfService), cmp.Compare(a.Name, b.Name))
	})
	return list
}
