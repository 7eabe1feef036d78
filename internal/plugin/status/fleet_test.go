package status

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStatusProblems(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"healthy":                        {nil, ""},
		"degraded":                       {texts{`hosts: [{status: {health: {status: Degraded}}}]`}, ""},
		"updating":                       {texts{fleettest.Admitted, fleettest.Cordoned}, ""},
		"ignored and cordoned":           {texts{fleettest.Admitted, fleettest.Cordoned, `nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, "node a IgnoredWhileCordoned"},
		"held":                           {texts{fleettest.Tainted}, "node a RuleNotMet"},
		"no agent":                       {texts{`hosts: []`}, "node a HostNeverReported"},
		"new Host":                       {texts{`hosts: [{status: {conditions: [{status: "False", reason: HostNeverReported}]}}]`}, "node a HostNeverReported"},
		"rule with silent agents":        {texts{`rules: [{status: {conditions: [{type: Ready, status: "True", reason: AgentsSilent}]}}]`}, "rule/net AgentsSilent"},
		"Stalled is not repeated":        {texts{`nodeWrights: [{status: {conditions: [{type: Stalled, status: "True", reason: Halted}]}}]`}, ""},
		"no agent by design":             {texts{`hosts: []`, `daemonSets: [{spec: {template: {spec: {nodeSelector: {pool: cpu}}}}}]`}, ""},
		"released Lease":                 {texts{`leader: {spec: {holderIdentity: ""}}`}, "controller NoLeader"},
		"no leader election":             {texts{`{leader: null, watchdog: {spec: {leaseDurationSeconds: 25, renewTime: "2026-01-01T12:00:00.000000Z"}}}`}, ""},
		"unready replicas":               {texts{`deployments: [{metadata: {name: controller}, spec: {replicas: 2}, status: {readyReplicas: 1}}]`}, "deployment/controller PodsNotReady"},
		"suspended verdict":              {texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`}, "fleet ManyStale"},
		"rule at its limit":              {texts{`rules: [{status: {conditions: [{type: AtBound, status: "True", reason: MaxTaintedReached}]}}]`}, "rule/net MaxTaintedReached"},
		"foreign controller":             {texts{`nodeWrights: [{status: {conditions: [{status: "False", reason: ForeignController}]}}]`}, "nodewright/w ForeignController"},
		"budget that no rollout returns": {texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, "nodewright/w PolicyHolds"},
		"budget in use by a rollout":     {texts{fleettest.Admitted, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, ""},
		"waiting for a batch":            {texts{`nodeWrights: [{status: {conditions: [{type: PolicyHolds, reason: GateClosed}]}}]`}, ""},
	} {
		var got []string
		for _, p := range Of(fleettest.Cluster(t, test.changes...), fleettest.Hints).Problems {
			got = append(got, p.Subject+" "+p.Reason)
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
