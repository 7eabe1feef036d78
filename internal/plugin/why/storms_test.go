package why

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/status"
)

func TestRepairsThatCannotStart(t *testing.T) {
	type texts = []string
	const (
		drain    = "kubectl drain --ignore-daemonsets --delete-emptydir-data --force a"
		resume   = "kubectl fettle repairs resume p"
		approve  = "kubectl fettle repairs approve a"
		finishes = `maintenances: [{spec: {repair: {finishJobs: true}}}]`
	)
	for name, test := range map[string]struct{ changes, why, problems texts }{
		"jobs finish":           {fleettest.ClosedFor("NonInterruptPodsRunning", finishes, fleettest.Busy), texts{"Maintenance (Waiting, from repairpolicy/p)", "!uncordon"}, texts{"[]"}},
		"down behind its jobs":  {fleettest.ClosedFor("NonInterruptPodsRunning", finishes, fleettest.KubeletSilent), texts{"NotReady (DownDuringWork"}, texts{"before repair m"}},
		"no slot":               {fleettest.ClosedFor("MaxActive", fleettest.Busy), texts{"Unhealthy", "set for Maintenance m"}, texts{"[]"}},
		"job in a storm":        {fleettest.ClosedFor("Storm", fleettest.PoolStorm, fleettest.Busy), texts{drain, "!paused"}, texts{"GPULost is a storm", "nodes:[a]", drain}},
		"job in an incident":    {fleettest.ClosedFor("SharedCause", fleettest.Busy), texts{approve, "!" + drain}, texts{"end all incidents", resume}},
		"idle in an incident":   {fleettest.ClosedFor("SharedCause"), texts{"hosts --by reason", "!" + drain}, texts{"!" + drain}},
		"job in a closed pool":  {fleettest.ClosedFor("TooManyOutOfService", fleettest.Busy), texts{drain}, texts{"ns/job", drain}},
		"job in a quarantine":   {fleettest.InQuarantine(fleettest.InIncident, fleettest.KeepsPods, fleettest.WaitsWith("Quarantined", "SharedCause", "recorded")), texts{"several nodes at once", approve, "ticket a"}, texts{"recorded", resume}},
		"a budget keeps a pod":  {fleettest.InQuarantine(fleettest.KeepsPods), texts{"ns/job remains", "!" + drain, "!storm"}, texts{"JobsNotEvicted", "ns/job remains", "!" + drain, "!storm", "!incident"}},
		"empty quarantine":      {fleettest.InQuarantine(fleettest.InIncident, fleettest.Emptied), texts{"ticket a", "!repairs resume"}, texts{"!" + drain}},
		"left open by a storm":  {texts{fleettest.GPULost, fleettest.RepairPolicy, fleettest.PoolStorm}, texts{"takes pods", "repair p Storm", "at most 3", drain, "!paused"}, texts{drain}},
		"storm of another pool": {texts{fleettest.GPULost, fleettest.RepairPolicy, fleettest.PoolStorm, fleettest.WithHardware}, texts{"repair p Pending"}, texts{"!" + drain}},
		"cordoned by others": {
			texts{fleettest.GPULost, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, fleettest.WaitsWith("Waiting", "CordonedByOthers", ""), `nodes: [{spec: {unschedulable: true}}]`},
			texts{"not set by Fettle", "repairs approve a"}, texts{"CordonedByOthers", "nodes:[a]", "repairs approve a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, test.changes...)
			x, _ := Node(o, "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.why...)
			fleettest.InOrder(t, fleettest.AsJSON(t, status.Of(o, fleettest.Hints).Problems), test.problems...)
		})
	}
}
