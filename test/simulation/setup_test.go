package simulation

import (
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

const (
	router      = "{apiVersion: apps/v1, kind: Deployment, namespace: default, name: router}"
	earlyWindow = `{name: early, start: "00:00", duration: 8m}`
	lateWindow  = `{name: late, start: "00:10", duration: 20m}`

	jobSelector     = "{matchLabels: {app: " + promises.ProtectedApp + "}}"
	oneRepairPerDay = "{count: 1, within: 24h}"
)

// setup is the cluster and the policies at the start. Its strings are YAML.
type setup struct {
	// The first members of the nodes are in the control plane.
	size, members int
	// gpuNodes is positive in a cluster with the shipped manifests, which replace the policies below. Those nodes come first.
	gpuNodes int
	// testsGPUs adds the load test to the shipped rules, as the Helm value repairPolicy.testGPUs does.
	testsGPUs bool
	// rackSize is positive if the GPU nodes are in whole racks.
	rackSize int
	// checkTime is the least time that the checks take to run again after a task.
	checkTime time.Duration

	// These are of the FleetPolicy.
	disruption, windows, protected, soak, gateObjects string

	// These are of the RepairPolicy.
	maxPerHour              int
	maxActive, perNode      string
	verifyTimeout, gpuSteps string
	// leavesDeadNodes omits the rule for dead nodes.
	leavesDeadNodes bool
	// technicians adds the rules and the settings for hardware that needs service. Only the FleetPolicy then selects jobs.
	technicians bool
}

func randomSetup(d dice) setup {
	size := 3 + d.IntN(6)
	if d.oneIn(12) {
		size = pick(d, 1, 1, 30)
	}
	return setup{
		size:            size,
		members:         min(pick(d, 0, 0, 1, 3), size),
		disruption:      pick(d, "null", "{maxUnavailable: 10%}", "{maxUnavailable: 10%}", "{maxUnavailable: 2}", "{maxUnavailable: 50%, topologyKey: rack}"),
		windows:         pick(d, "", "", "", earlyWindow, lateWindow),
		protected:       protection(d),
		soak:            pick(d, "0s", "1m"),
		gateObjects:     pick(d, "", router),
		maxPerHour:      pick(d, 1, 3, 3, 10),
		leavesDeadNodes: d.oneIn(4),
		maxActive:       pick(d, "2%", "2"),
		perNode:         pick(d, "null", "null", oneRepairPerDay),
		verifyTimeout:   pick(d, "null", "5m"),
		gpuSteps:        steps(d),
	}
}

// permissiveSetup returns a small cluster whose guards and limits stop no work.
func permissiveSetup(d dice) setup {
	return setup{
		size:          4 + d.IntN(2),
		disruption:    "{maxUnavailable: 100%}",
		protected:     protection(d),
		soak:          "2m",
		gateObjects:   pick(d, "", router),
		maxPerHour:    10,
		maxActive:     "3",
		perNode:       "{count: 10, within: 24h}",
		verifyTimeout: "5m",
		gpuSteps:      pick(d, rebootStep, packageStep+","+rebootStep),
	}
}
