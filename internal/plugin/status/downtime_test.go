package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func flatEntries(entries []Problem) string {
	var lines []string
	for _, p := range entries {
		lines = append(lines, fmt.Sprintf("%s (%s): %s", p.Subject, p.Reason, p.Message))
	}
	return strings.Join(lines, "\n")
}

func TestStatusHasOneEntryForOneCause(t *testing.T) {
	type texts = []string
	const (
		since         = "NotReady since 2026-01-01T11:59:30Z"
		dead          = "node a (NodeStatusUnknown): " + since + ", from kubelet"
		rebooted      = "node a (Rebooted): running, and must pass its checks by "
		plannedReboot = "node a (Rebooting): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"
		faultyStandby = "deployment/standby (PodsNotReady): 0 of 1 pod ready"
		newStandby    = "deployment/standby (Starting): 0 of 1 pod ready"
		newPods       = "daemonset/agent (Starting): 1 of 2 pods ready\n" + newStandby
	)
	off := texts{fleettest.Unreachable, fleettest.PodsUnready}
	longOff := texts{fleettest.Unreachable, fleettest.PodsUnready, fleettest.Marked, fleettest.WorkWaits}
	reboot := texts{fleettest.Admitted, fleettest.Applying, fleettest.Rebooting}
	request := texts{fleettest.Requested, fleettest.Started, fleettest.Acted}
	timedOut := texts{fleettest.Ended, `maintenances: [{status: {phase: Quarantined, reason: StepsFailed}}]`}
	stuckHold := texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.WaitsWith("Draining", "StuckTerminating", ""), `maintenances: [{status: {waitingFor: {message: ns/job}}}]`}
	with := slices.Concat[texts]
	for name, test := range map[string]struct {
		changes            texts
		problems, expected string
	}{
		"reboot, still Ready": {reboot, "", plannedReboot},
		"reboot, unreachable": {with(reboot, off), "", plannedReboot},
		"reboot, returning": {with(reboot, texts{fleettest.Returned, fleettest.PodsUnready, `hosts: [{status: {health: {status: Unhealthy, reason: CNIConfigMissing}}}, {}]`}), "",
			rebooted + "2026-01-01T12:14:10Z; NodeWright w, package p"},
		"reboot, inhibited": {with(reboot, texts{`hostWorks: [{status: {work: [{interrupt: {message: a backup blocks shutdowns}}]}}]`}), "",
			strings.Replace(plannedReboot, "Rebooting", "RebootPending", 1)},
		"reboot, Ready long after the request": {with(reboot, texts{`{now: "2026-01-01T12:05:00Z", leader: {spec: {renewTime: "2026-01-01T12:04:59.000000Z"}}}`}), "",
			strings.Replace(plannedReboot, "Rebooting", "RebootPending", 1)},
		"restart, not reported yet": {texts{fleettest.Admitted, fleettest.Applying, `hostWorks: [{status: {work: [{packages: [{stage: interrupt}]}]}}]`}, "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, done": {texts{fleettest.Admitted, fleettest.Applying, fleettest.Restarted}, "",
			"node a (ServicesRestarted): running, and must pass its checks by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"reboot, overdue": {with(reboot, longOff, texts{fleettest.MuchLater}),
			"node a (RebootOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z (in the ticket list: 1 dead node)", ""},
		"reboot, failed by the controller": {with(reboot, longOff, texts{fleettest.MuchLater, fleettest.Erroring, `nodeWrights: [{status: {conditions: [{}, {}, {type: NodesFailed}]}}]`}),
			"node a (RebootOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z (in the ticket list: 1 dead node)", ""},
		"reboot, long over when the node dies": {with(reboot, off, texts{fleettest.MuchLater, `nodes: [{status: {conditions: [{lastTransitionTime: "2026-01-01T12:30:00Z"}, {}]}}, {}]`}),
			"node a (DownDuringWork): NotReady since 2026-01-01T12:30:00Z, after NodeWright w, package p", ""},
		"reboot of an earlier admission": {with(reboot, off, texts{`hostWorks: [{status: {work: [{admissionID: old}]}}]`}),
			"node a (DownDuringWork): " + since + ", after NodeWright w", ""},
		"a package kills the node": {with(texts{fleettest.Admitted, fleettest.Applying}, longOff), "node a (DownDuringWork): " + since + ", after NodeWright w, package p", ""},
		"restart of the kubelet": {with(texts{fleettest.Admitted, fleettest.Applying, fleettest.Restarting}, off), "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, done before the kubelet reports": {with(texts{fleettest.Admitted, fleettest.Applying, fleettest.Restarted}, off), "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, overdue": {with(texts{fleettest.Admitted, fleettest.Applying, fleettest.Restarted, fleettest.MuchLater}, off),
			"node a (ReturnOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z", ""},

		"requested reboot": {with(request, longOff), "", "node a (Rebooting): due back by 2026-01-01T12:29:00Z; Maintenance m, step reboot"},
		"requested reboot, verifying": {with(request, texts{`maintenances: [{status: {attempts: [{verifyTime: "2026-01-01T11:59:55Z"}]}}]`}), "",
			rebooted + "2026-01-01T12:09:55Z; Maintenance m, step reboot"},
		"requested reboot, over":           {with(request, texts{`maintenances: [{status: {attempts: [{endTime: "2026-01-01T11:59:55Z"}]}}]`}), "", ""},
		"requested reboot, dead before it": {with(texts{fleettest.Requested, fleettest.Started}, longOff), "node a (DownDuringWork): " + since + ", after Maintenance m", ""},
		"repair, overdue": {with(request, longOff, texts{fleettest.AsRepair, fleettest.MuchLater}),
			"node a (RebootOverdue): " + since + ", after repair m, step reboot; was due back by 2026-01-01T12:29:00Z (in the ticket list: 1 dead node)", ""},
		"repair, quarantined": {with(request, longOff, timedOut, texts{fleettest.AsRepair, fleettest.MuchLater}),
			"node a (StepsFailed): Quarantined, from repairpolicy/p: " + since + ", after repair m, step reboot; was due back by 2026-01-01T12:29:00Z; firmware", ""},
		"repair of a dead node": {with(texts{fleettest.Requested, fleettest.Started, fleettest.AsRepair}, longOff), "", "node a (DownForMaintenance): repair m"},
		"on hold and running":   {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.Drained}, "", ""},
		"on hold and turned off": {with(texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.Drained, fleettest.MuchLater}, longOff,
			texts{`maintenances: [{status: {attempts: [{actionTime: "2026-01-01T11:51:00Z"}]}}]`}), "", "node a (DownForMaintenance): Maintenance m, step hold"},

		"hold, stuck because the kubelet had stopped": {with(stuckHold, off, texts{`maintenances: [{status: {startTime: "2026-01-01T11:59:40Z"}}]`}),
			"maintenance/m (StuckTerminating): ns/job", ""},
		"hold, stuck because the kubelet stops": {with(stuckHold, off), "node a (DownDuringWork): " + since + ", after Maintenance m", ""},
		"hold, stuck on a Ready node":           {stuckHold, "maintenance/m (StuckTerminating): ns/job", ""},

		"a package kills the node before the agent reports it": {with(texts{fleettest.Admitted, fleettest.BlockedOnNode, fleettest.OnePackage}, longOff),
			"node a (DownDuringWork): " + since + ", after NodeWright w, package p", ""},
		"a package kills the node, marked before the kubelet": {texts{fleettest.Admitted, fleettest.BlockedOnNode, fleettest.Marked, fleettest.WorkWaits}, "node a (AgentSilent): Silent, from agent", ""},

		"dead, marked before the kubelet": {texts{fleettest.Marked}, "node a (AgentSilent): Silent, from agent", ""},
		"dead, not yet marked":            {off, dead, ""},
		"dead":                            {longOff, dead, ""},
		"dead, with a replacement that cannot be scheduled": {with(longOff, texts{`pods: [{spec: {nodeName: ""}}, {}, {}]`}), dead, ""},
		"dead, and it spends the budget": {with(off, texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}),
			dead, ""},
		"dead, returning": {texts{fleettest.Marked, fleettest.Returned, fleettest.PodsUnready}, "node a (AgentSilent): Silent, from agent", newPods},
		"dead rack": {with(longOff, texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`, `rules: [{status: {conditions: [{}, {type: Ready, reason: AgentsSilent}]}}]`,
			`nodes: [{}, {status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:59:35Z"}]}}]`}),
			"2 nodes (NodeStatusUnknown): " + since + ", from kubelet", ""},
		"dead, and the controller is blind": {with(off, texts{`policy: {status: {verdict: Blind, reason: WatchStalled}}`}), "fleet (WatchStalled): the fleet state is Blind\n" + dead, ""},
		"dead, and a live node is spared":   {with(longOff, texts{`rules: [{status: {nodes: {spared: 2}}}]`}), dead + "\nrule/net (MaxTaintedReached): ", ""},
		"dead, and a pod fails elsewhere":   {with(longOff, texts{`pods: [{spec: {nodeName: b}}, {}, {}]`}), faultyStandby + "\n" + dead, ""},

		"a pod stays unready":  {texts{fleettest.StandbyUnready}, faultyStandby, ""},
		"a pod starts":         {texts{fleettest.StandbyUnready, fleettest.StandbyNew}, "", newStandby},
		"a new pod is failing": {texts{fleettest.StandbyUnready, fleettest.StandbyNew, `pods: [{status: {containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}}, {}, {}]`}, faultyStandby, ""},
		"a pod is not created": {texts{fleettest.StandbyUnready, `pods: []`}, faultyStandby, ""},
		"a pod on a drained node": {texts{fleettest.StandbyUnready, `nodes: [{spec: {unschedulable: true}, status: {conditions: [{}, {}, {type: Drained, status: "True"}]}}, {}]`},
			"", ""},
		"handover": {texts{`leader: {spec: {holderIdentity: ""}}`}, "", "controller (Starting): a leader is being elected"},
		"installation": {texts{`{leader: null, hosts: [], pods: [], deployments: [{metadata: {creationTimestamp: "2026-01-01T11:59:58Z"}, status: {readyReplicas: 0}}]}`}, "",
			"controller (Starting): a leader is being elected\n" + newStandby + "\n2 nodes (Starting): the agent has not reported all checks yet"},
	} {
		t.Run(name, func(t *testing.T) {
			s := Of(fleettest.Cluster(t, append(texts{fleettest.Workloads}, test.changes...)...), fleettest.Hints)
			if got := flatEntries(s.Problems); got != test.problems {
				t.Errorf("problems:\n%s\nwant:\n%s", got, test.problems)
			}
			if got := flatEntries(s.Expected); got != test.expected {
				t.Errorf("expected:\n%s\nwant:\n%s", got, test.expected)
			}
		})
	}
}
