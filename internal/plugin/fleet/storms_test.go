package fleet

import (
	"slices"
	"testing"
	"time"
)

// Changes of the healthy cluster that concern waiting repairs and shared faults.
const (
	closedAt  = `maintenances: [{status: {closeTime: "2026-01-01T11:56:00Z"}}]`
	busy      = `nodes: [{status: {conditions: [{}, {}, {type: MaintenancePlanned, status: "True", reason: RequestedByFettle}]}}]`
	poolStorm = `repairPolicies: [{status: {storms: [{check: gpu, reason: GPULost, nodes: 8, limit: 3}], rules: [{name: r, storm: true}],
  conditions: [{}, {type: Storm, status: "True", message: GPULost is a storm}]}}]`
	inIncident = `maintenances: [{metadata: {annotations: {fettle.dev/shared-cause: "{}"}}, status: {reason: SharedCause, attempts: []}}]`
	keepsPods  = `{repairPolicies: [{spec: {quarantine: {drain: true}}}], maintenances: [{status: {endTime: "2026-01-01T11:56:00Z",
  conditions: [{type: SafeToSwitchOff, status: "False", reason: PodsRemain, message: ns/job remains}]}}]}`
	tenPercent = `policy: {spec: {disruption: {maxUnavailable: 10%}}}`
)

func closedFor(reason string, more ...string) []string {
	return append([]string{gpuLost, repairPolicy, requested, asRepair, withTrigger, closedAt, ownCordon, waitsWith("Waiting", reason, "ns/job")}, more...)
}

func TestRepairsThatCannotStart(t *testing.T) {
	type texts = []string
	const (
		drain    = "kubectl drain --ignore-daemonsets --delete-emptydir-data a"
		resume   = "kubectl fettle repairs resume p"
		approve  = "kubectl fettle repairs approve a"
		finishes = `maintenances: [{spec: {repair: {finishJobs: true}}}]`
	)
	for name, test := range map[string]struct{ changes, why, problems texts }{
		"jobs finish":           {closedFor("NonInterruptPodsRunning", finishes, busy), texts{"Maintenance (Waiting, from repairpolicy/p)", "!uncordon"}, texts{"[]"}},
		"down behind its jobs":  {closedFor("NonInterruptPodsRunning", finishes, kubeletSilent), texts{"NotReady (DownDuringWork"}, texts{"before repair m"}},
		"no slot":               {closedFor("MaxActive", busy), texts{"Unhealthy", "set for Maintenance m"}, texts{"[]"}},
		"job in a storm":        {closedFor("Storm", poolStorm, busy), texts{drain, "!paused"}, texts{"GPULost is a storm", "nodes:[a]", drain}},
		"job in an incident":    {closedFor("SharedCause", busy), texts{approve, "!" + drain}, texts{"end all incidents", resume}},
		"idle in an incident":   {closedFor("SharedCause"), texts{"hosts --by reason", "!" + drain}, texts{"!" + drain}},
		"job in a closed pool":  {closedFor("TooManyOutOfService", busy), texts{drain}, texts{"ns/job", drain}},
		"job in a quarantine":   {inQuarantine(inIncident, keepsPods, waitsWith("Quarantined", "SharedCause", "recorded")), texts{"several nodes at once", approve, "ticket a"}, texts{"recorded", resume}},
		"a budget keeps a pod":  {inQuarantine(keepsPods), texts{"ns/job remains", "!" + drain, "!storm"}, texts{"JobsNotEvicted", "ns/job remains", "!" + drain, "!storm", "!incident"}},
		"empty quarantine":      {inQuarantine(inIncident, emptied), texts{"ticket a", "!repairs resume"}, texts{"!" + drain}},
		"left open by a storm":  {texts{gpuLost, repairPolicy, poolStorm}, texts{"takes pods", "repair p Storm", "at most 3", drain, "!paused"}, texts{drain}},
		"storm of another pool": {texts{gpuLost, repairPolicy, poolStorm, withHardware}, texts{"repair p Pending"}, texts{"!" + drain}},
		"cordoned by others": {
			texts{gpuLost, repairPolicy, requested, asRepair, waitsWith("Waiting", "CordonedByOthers", ""), `nodes: [{spec: {unschedulable: true}}]`},
			texts{"not set by Fettle", "repairs approve a"}, texts{"CordonedByOthers", "nodes:[a]", "repairs approve a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, test.changes...)
			x, _ := o.WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.why...)
			inOrder(t, asJSON(t, o.Status(hints).Problems), test.problems...)
		})
	}
}

func TestTicketOfAnIncidentHasCommandsForOneNode(t *testing.T) {
	inOrder(t, asJSON(t, cluster(t, inQuarantine(inIncident, keepsPods)...).Ticket("a", "", hints)), "release a", "hold a", "reboot a")
}

func TestClosedNodeIsOutOfServiceAndNotSafe(t *testing.T) {
	o := cluster(t, closedFor("MaxActive")...)
	inOrder(t, asJSON(t, o.Ticket("a", "", hints).SafeToSwitchOff), "False", "Waiting (MaxActive)")
	if got := o.Now.Sub(cordonTime(&o.Maintenances[0])); got != 4*time.Minute {
		t.Errorf("out of service for %s", got)
	}
}

func TestSpentBudgetNamesSoundNodesAndTheirPool(t *testing.T) {
	const other = `{nodes: [{}, {metadata: {name: b}, spec: {unschedulable: true}, status: {capacity: {nvidia.com/gpu: 8}, conditions: [{type: Ready, status: "True"}]}}],
  nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]}`
	s := cluster(t, inQuarantine(idle, tenPercent, other)...).Status(hints)
	want := []string{"GPU nodes: 1 of at most 1 (b)"}
	if s.Budget.Unavailable != 1 || !slices.Equal(s.Budget.DescribePools(), want) {
		t.Errorf("got %+v", s.Budget)
	}
	inOrder(t, asJSON(t, s.Problems), want...)
}
