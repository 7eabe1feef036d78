package status

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStormOffersASilenceOfItsNodes(t *testing.T) {
	type texts = []string
	const coolingDown = `repairPolicies: [{status: {storms: [{ends: "2999-01-01T00:00:00Z"}]}}]`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"open node":          {texts{fleettest.GPULost, fleettest.NamesGPU, fleettest.RepairPolicy, fleettest.PoolStorm}, "silence a GPULost --part 0000:10:00.0 --for"},
		"too few nodes left": {texts{fleettest.GPULost, fleettest.NamesGPU, fleettest.RepairPolicy, fleettest.PoolStorm, coolingDown}, "!fettle silence"},
	} {
		t.Run(name, func(t *testing.T) {
			fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, test.changes...), fleettest.Hints).Problems), test.want)
		})
	}
}

func TestRuleAtItsLimitOffersASilence(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.NetworkDown, fleettest.Recording(`{reason: CNIConfigMissing, class: NotHardware}`), `rules: [{status: {conditions: [{type: AtBound, status: "True"}]}}]`)
	fleettest.InOrder(t, fleettest.AsJSON(t, Of(o, fleettest.Hints).Problems), "rule/net", "silence a CNIConfigMissing --for")
}

func TestRepairThatWaitsForItsTurnNeedsNoPerson(t *testing.T) {
	for _, wait := range []string{"MaxActive", "MaxPerHour", "OtherDomain"} {
		fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, fleettest.ClosedFor(wait)...), fleettest.Hints)), "problems:[],expected:[{subject:node a,reason:GPULost")
	}
	for _, changes := range [][]string{fleettest.ClosedFor("PolicyPaused"), fleettest.ClosedFor("BudgetSpent"), fleettest.ClosedFor("MaxActive", fleettest.Silent, fleettest.LongDead)} {
		fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, changes...), fleettest.Hints)), "!problems:[]")
	}
}
