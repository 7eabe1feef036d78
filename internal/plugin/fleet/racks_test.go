package fleet_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestRacks(t *testing.T) {
	type texts = []string
	const (
		zones    = `policy: {spec: {disruption: {topologyKey: row}}}`
		optIn    = `policy: {spec: {disruption: {topologyKey: row, wholeRacks: true}}}`
		labelled = `nodes: [{metadata: {labels: {row: r, nvidia.com/gpu.clique: u.2}}}]`
		located  = `hosts: [{status: {hardware: {location: {clique: u.3}}}}]`
	)
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"opt-in":                 {texts{optIn, labelled}, "name:r,total:1,takePods:1,nodes:[a],outOfService:[]"},
		"tainted":                {texts{optIn, labelled, fleettest.Tainted}, "takePods:0,nodes:[a],outOfService:[a]"},
		"the label has vanished": {texts{optIn, `nodes: [{metadata: {annotations: {fettle.dev/rack: row=r}}}]`}, "name:r,"},
		"never labelled":         {texts{optIn, located}, "racks:[],withoutRack:[a"},
		"a zone is no rack":      {texts{zones, labelled, located}, "name:u.2,"},
		"only the agent's value": {texts{located}, "name:u.3,"},
	} {
		t.Run(name, func(t *testing.T) {
			fleettest.InOrder(t, fleettest.AsJSON(t, fleettest.Cluster(t, test.changes...).Racks()), test.want)
		})
	}
}
