package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Changes of the healthy cluster as Kubernetes and the controller make them while the node a is down. The node b stays up.
const (
	workloads = `{nodes: [{}, {metadata: {name: b, uid: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  hosts: [{}, {metadata: {name: b}, spec: {nodeUID: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  deployments: [{metadata: {name: standby}, spec: {selector: {matchLabels: {app: standby}}}, status: {readyReplicas: 1}}],
  daemonSets: [{metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}}, status: {desiredNumberScheduled: 2, numberReady: 2}}],
  pods: [{metadata: {labels: {app: standby, app.kubernetes.io/name: controller}}, spec: {nodeName: a}, status: {conditions: [{type: Ready, status: "True"}]}},
    {metadata: {labels: {app: agent}}, spec: {nodeName: a}, status: {conditions: [{type: Ready, status: "True"}]}},
    {metadata: {labels: {app: agent}}, spec: {nodeName: b}, status: {conditions: [{type: Ready, status: "True"}]}}]}`
	podsUnready = `{deployments: [{status: {readyReplicas: 0}}], daemonSets: [{status: {numberReady: 1}}],
  pods: [{status: {conditions: [{status: "False"}]}}, {status: {conditions: [{status: "False"}]}}, {}]}`
	standbyUnready = `{deployments: [{status: {readyReplicas: 0}}], pods: [{status: {conditions: [{status: "False"}]}}, {}, {}]}`
	standbyNew     = `pods: [{status: {conditions: [{lastTransitionTime: "2026-01-01T11:59:50Z"}]}}, {}, {}]`
	unreachable    = `nodes: [{spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute}]},
  status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:59:30Z"}, {}]}}, {}]`
	returned = `nodes: [{status: {conditions: [{lastTransitionTime: "2026-01-01T11:59:50Z"}, {}]}}, {}]`
	marked   = `{hosts: [{status: {conditions: [{status: Unknown, reason: HostStatusUnknown}]}}, {}],
  nodes: [{status: {conditions: [{}, {status: Unknown, reason: AgentSilent}]}}, {}],
  rules: [{status: {nodes: {spared: 1}, conditions: [{type: AtBound, status: "True", reason: MaxTaintedReached}]}}]}`
	workWaits = `nodeWrights: [{status: {conditions: [{}, {type: AgentsSilent, status: "True", reason: AgentSilent},
  {type: Blocked, status: "True", reason: AgentSilent}]}}]`
	applying = `{nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", nodewright.nvidia.com/cordon_w: "true"}}, spec: {unschedulable: true}}, {}],
  hostWorks: [{spec: {work: [{admission: {drained: true}}]}, status: {work: [{packages: [{name: p, stage: apply, state: in_progress, since: "2026-01-01T11:59:10Z"}]}]}}]}`
	rebooting     = `hostWorks: [{status: {work: [{interrupt: {admissionID: i, type: reboot, state: in_progress}, packages: [{stage: interrupt}]}]}}]`
	restarting    = `hostWorks: [{status: {work: [{interrupt: {admissionID: i, type: service, state: in_progress}, packages: [{stage: interrupt}]}]}}]`
	restarted     = `hostWorks: [{status: {work: [{packages: [{stage: post-interrupt}]}]}}]`
	acted         = `maintenances: [{status: {attempts: [{actionTime: "2026-01-01T11:59:00Z"}]}}]`
	drained       = `maintenances: [{status: {admission: {drained: true}}}]`
	blockedOnNode = `nodeWrights: [{status: {status: blocked, nodeStatus: {a: blocked}}}]`
	onePackage    = `hostWorks: [{spec: {work: [{packages: [{name: p}]}]}}]`
	muchLater     = `{now: "2026-01-01T12:40:00Z", leader: {spec: {renewTime: "2026-01-01T12:39:59.000000Z"}}}`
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
	off := texts{unreachable, podsUnready}
	longOff := texts{unreachable, podsUnready, marked, workWaits}
	reboot := texts{admitted, applying, rebooting}
	request := texts{requested, started, acted}
	timedOut := texts{ended, `maintenances: [{status: {phase: Quarantined, reason: StepsFailed}}]`}
	stuckHold := texts{requested, started, asHold, waitsWith("Draining", "StuckTerminating", ""), `maintenances: [{status: {waitingFor: {message: ns/job}}}]`}
	with := slices.Concat[texts]
	for name, test := range map[string]struct {
		changes            texts
		problems, expected string
	}{
		"reboot, still Ready": {reboot, "", plannedReboot},
		"reboot, unreachable": {with(reboot, off), "", plannedReboot},
		"reboot, returning": {with(reboot, texts{returned, podsUnready, `hosts: [{status: {health: {status: Unhealthy, reason: CNIConfigMissing}}}, {}]`}), "",
			rebooted + "2026-01-01T12:14:10Z; NodeWright w, package p"},
		"reboot, inhibited": {with(reboot, texts{`hostWorks: [{status: {work: [{interrupt: {message: a backup blocks shutdowns}}]}}]`}), "",
			strings.Replace(plannedReboot, "Rebooting", "RebootPending", 1)},
		"reboot, Ready long after the request": {with(reboot, texts{`{now: "2026-01-01T12:05:00Z", leader: {spec: {renewTime: "2026-01-01T12:04:59.000000Z"}}}`}), "",
			strings.Replace(plannedReboot, "Rebooting", "RebootPending", 1)},
		"restart, not reported yet": {texts{admitted, applying, `hostWorks: [{status: {work: [{packages: [{stage: interrupt}]}]}}]`}, "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, done": {texts{admitted, applying, restarted}, "",
			"node a (ServicesRestarted): running, and must pass its checks by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"reboot, overdue": {with(reboot, longOff, texts{muchLater}),
			"node a (RebootOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z (in the ticket list: 1 dead node)", ""},
		"reboot, failed by the controller": {with(reboot, longOff, texts{muchLater, erroring, `nodeWrights: [{status: {conditions: [{}, {}, {type: NodesFailed}]}}]`}),
			"node a (RebootOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z (in the ticket list: 1 dead node)", ""},
		"reboot, long over when the node dies": {with(reboot, off, texts{muchLater, `nodes: [{status: {conditions: [{lastTransitionTime: "2026-01-01T12:30:00Z"}, {}]}}, {}]`}),
			"node a (DownDuringWork): NotReady since 2026-01-01T12:30:00Z, after NodeWright w, package p", ""},
		"reboot of an earlier admission": {with(reboot, off, texts{`hostWorks: [{status: {work: [{admissionID: old}]}}]`}),
			"node a (DownDuringWork): " + since + ", after NodeWright w", ""},
		"a package kills the node": {with(texts{admitted, applying}, longOff), "node a (DownDuringWork): " + since + ", after NodeWright w, package p", ""},
		"restart of the kubelet": {with(texts{admitted, applying, restarting}, off), "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, done before the kubelet reports": {with(texts{admitted, applying, restarted}, off), "",
			"node a (RestartingServices): due back by 2026-01-01T12:14:10Z; NodeWright w, package p"},
		"restart, overdue": {with(texts{admitted, applying, restarted, muchLater}, off),
			"node a (ReturnOverdue): " + since + ", after NodeWright w, package p; was due back by 2026-01-01T12:14:10Z", ""},

		"requested reboot": {with(request, longOff), "", "node a (Rebooting): due back by 2026-01-01T12:29:00Z; Maintenance m, step reboot"},
		"requested reboot, verifying": {with(request, texts{`maintenances: [{status: {attempts: [{verifyTime: "2026-01-01T11:59:55Z"}]}}]`}), "",
			rebooted + "2026-01-01T12:09:55Z; Maintenance m, step reboot"},
		"requested reboot, over":           {with(request, texts{`maintenances: [{status: {attempts: [{endTime: "2026-01-01T11:59:55Z"}]}}]`}), "", ""},
		"requested reboot, dead before it": {with(texts{requested, started}, longOff), "node a (DownDuringWork): " + since + ", after Maintenance m", ""},
		"repair, overdue": {with(request, longOff, texts{asRepair, muchLater}),
			"node a (RebootOverdue): " + since + ", after repair m, step reboot; was due back by 2026-01-01T12:29:00Z (in the ticket list: 1 dead node)", ""},
		"repair, quarantined": {with(request, longOff, timedOut, texts{asRepair, muchLater}),
			"node a (StepsFailed): Quarantined, from repairpolicy/p: " + since + ", after repair m, step reboot; was due back by 2026-01-01T12:29:00Z; firmware", ""},
		"repair of a dead node":  {with(texts{requested, started, asRepair}, longOff), "", "node a (DownForMaintenance): repair m"},
		"on hold and running":    {texts{requested, started, asHold, drained}, "", ""},
		"on hold and turned off": {with(texts{requested, started, asHold, drained, muchLater}, longOff), "", "node a (DownForMaintenance): Maintenance m, step hold"},

		"hold, stuck because the kubelet had stopped": {with(stuckHold, off, texts{`maintenances: [{status: {startTime: "2026-01-01T11:59:40Z"}}]`}),
			"maintenance/m (StuckTerminating): ns/job", ""},
		"hold, stuck because the kubelet stops": {with(stuckHold, off), "node a (DownDuringWork): " + since + ", after Maintenance m", ""},
		"hold, stuck on a Ready node":           {stuckHold, "maintenance/m (StuckTerminating): ns/job", ""},

		"a package kills the node before the agent reports it": {with(texts{admitted, blockedOnNode, onePackage}, longOff),
			"node a (DownDuringWork): " + since + ", after NodeWright w, package p", ""},
		"a package kills the node, marked before the kubelet": {texts{admitted, blockedOnNode, marked, workWaits}, "node a (AgentSilent): Silent, from agent", ""},

		"dead, marked before the kubelet": {texts{marked}, "node a (AgentSilent): Silent, from agent", ""},
		"dead, not yet marked":            {off, dead, ""},
		"dead":                            {longOff, dead, ""},
		"dead, with a replacement that cannot be scheduled": {with(longOff, texts{`pods: [{spec: {nodeName: ""}}, {}, {}]`}), dead, ""},
		"dead, and it spends the budget": {with(off, texts{idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}),
			dead, ""},
		"dead, returning": {texts{marked, returned, podsUnready}, "node a (AgentSilent): Silent, from agent", newPods},
		"dead rack": {with(longOff, texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`, `rules: [{status: {conditions: [{}, {type: Ready, reason: AgentsSilent}]}}]`,
			`nodes: [{}, {status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:59:35Z"}]}}]`}),
			"2 nodes (NodeStatusUnknown): " + since + ", from kubelet", ""},
		"dead, and the controller is blind": {with(off, texts{`policy: {status: {verdict: Blind, reason: WatchStalled}}`}), "fleet (WatchStalled): the fleet state is Blind\n" + dead, ""},
		"dead, and a live node is spared":   {with(longOff, texts{`rules: [{status: {nodes: {spared: 2}}}]`}), dead + "\nrule/net (MaxTaintedReached): ", ""},
		"dead, and a pod fails elsewhere":   {with(longOff, texts{`pods: [{spec: {nodeName: b}}, {}, {}]`}), faultyStandby + "\n" + dead, ""},

		"a pod stays unready":  {texts{standbyUnready}, faultyStandby, ""},
		"a pod starts":         {texts{standbyUnready, standbyNew}, "", newStandby},
		"a new pod is failing": {texts{standbyUnready, standbyNew, `pods: [{status: {containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}}, {}, {}]`}, faultyStandby, ""},
		"a pod is not created": {texts{standbyUnready, `pods: []`}, faultyStandby, ""},
		"a pod on a drained node": {texts{standbyUnready, `nodes: [{spec: {unschedulable: true}, status: {conditions: [{}, {}, {type: Drained, status: "True"}]}}, {}]`},
			"", ""},
		"handover": {texts{`leader: {spec: {holderIdentity: ""}}`}, "", "controller (Starting): a leader is being elected"},
		"installation": {texts{`{leader: null, hosts: [], pods: [], deployments: [{metadata: {creationTimestamp: "2026-01-01T11:59:58Z"}, status: {readyReplicas: 0}}]}`}, "",
			"controller (Starting): a leader is being elected\n" + newStandby + "\n2 nodes (Starting): the agent has not reported all checks yet"},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(t, append(texts{workloads}, test.changes...)...).Status(hints)
			if got := flatEntries(s.Problems); got != test.problems {
				t.Errorf("problems:\n%s\nwant:\n%s", got, test.problems)
			}
			if got := flatEntries(s.Expected); got != test.expected {
				t.Errorf("expected:\n%s\nwant:\n%s", got, test.expected)
			}
		})
	}
}

func TestWorkIsReadForANodeThatIsDown(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		want    bool
	}{
		"an uncordoned node that a package has killed": {texts{admitted, blockedOnNode, unreachable}, true},
		"a dead node without a rollout":                {texts{unreachable}, false},
		"a node that waits for its turn":               {texts{idle}, false},
	} {
		o := cluster(t, append(texts{workloads}, test.changes...)...)
		if got := o.anyNode(o.mayHaveWork); got != test.want {
			t.Errorf("%s: the HostWorks are read: %t, want %t", name, got, test.want)
		}
	}
}

func TestWhyNodeIsDown(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"planned": {texts{admitted, applying, rebooting}, texts{"State: Updating", "downtime  Rebooting: planned; due back by 2026-01-01T12:14:10Z", "!ssh", "!Restart the agent"}},
		"overdue": {texts{admitted, applying, rebooting, muchLater}, texts{"State: NotReady (RebootOverdue, from nodewright/w)", "package p", "systemctl status kubelet"}},
		"dead":    {nil, texts{"State: NotReady (NodeStatusUnknown", "not Ready for 30s", "systemctl status kubelet", "!downtime", "!agent pod"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := cluster(t, append(texts{workloads, unreachable, marked}, test.changes...)...).WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
		})
	}
}
