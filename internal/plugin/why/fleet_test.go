package why

import (
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func (x *Explanation) flat() string {
	text := x.Summary
	for _, l := range x.Chain {
		text += fmt.Sprintf("\n%s %s %s: %s", l.Kind, l.Name, l.Reason, l.Text)
	}
	for _, a := range x.Actions {
		text += fmt.Sprintf("\n%s: %s", a.Purpose, a.Command)
	}
	return text
}

func TestWhyNode(t *testing.T) {
	type texts = []string
	for _, test := range []struct {
		name          string
		changes, want texts
	}{
		{"healthy", nil, texts{"takes pods. State: Healthy.", "!\n"}},
		{"failed check", texts{fleettest.Tainted, fleettest.NetworkDown, `agentPods: [{metadata: {name: agent-a}, spec: {nodeName: a}}]`,
			`hosts: [{status: {health: {status: Unhealthy, reason: CNIConfigMissing, checks: [{check: renamed, status: fatal, reason: CNIConfigMissing, since: "2026-01-01T11:55:00Z"}]}}}]`},
			texts{"no new pods", "check renamed CNIConfigMissing: fatal for 5m", "condition fettle.dev/NetworkReady", "rule net", "but it is False", "set by rule net",
				"the network plugin's DaemonSet", "kubectl exec -n fettle-system agent-a -- /usr/bin/nodeagent status", "kubectl fettle wait a"}},
		{"missing condition", texts{fleettest.Tainted, `rules: [{spec: {conditions: [{type: typo}]}}]`}, texts{"Tainted (RuleNotMet, from rule/net)", "does not have it", "spells the type"}},
		{"condition of another reporter", texts{fleettest.Tainted, `rules: [{spec: {conditions: [{type: X}]}}]`, `nodes: [{status: {conditions: [{}, {type: X, status: "False", message: broken}]}}]`},
			texts{"condition X : False: broken", "kubectl describe node a"}},
		{"unready object", texts{fleettest.Tainted, `rules: [{status: {nodeEvaluations: [{nodeName: a, objectResults: [{name: csi, ready: "False", message: no pod}]}]}}]`},
			texts{"requires csi, which is not ready: no pod"}},
		{"anyOf is met", texts{`rules: [{spec: {conditionPolicy: anyOf, conditions: [{type: X}, {type: Ready, requiredStatus: "True"}]}}]`}, texts{"!rule net"}},
		{"spared in a storm", texts{fleettest.NetworkDown, `rules: [{spec: {limitPerFault: true}, status: {conditions: [{type: AtBound, status: "True"}]}}]`}, texts{"takes pods", "limitPerFault"}},
		{"spared", texts{fleettest.NetworkDown, `rules: [{status: {conditions: [{type: AtBound, status: "True"}]}}]`}, texts{"takes pods", "maxTainted"}},
		{"suspended rule keeps its taint", texts{fleettest.Tainted, `rules: [{spec: {suspend: true}}]`}, texts{"suspended", "kubectl edit nodereadinessrule net"}},
		{"rule that the chart's values disable", texts{fleettest.Tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: '{"dryRun":true}'}}, spec: {dryRun: true}}]`},
			texts{"Helm values, set exampleRules.enabled=true", "!kubectl edit"}},
		{"rule of the chart that a user disabled", texts{fleettest.Tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {dryRun: true}}]`},
			texts{`{"dryRun":false}`, "!kubectl edit"}},
		{"suspended rule of the chart", texts{fleettest.Tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {suspend: true}}]`},
			texts{`{"suspend":null}`, "!kubectl edit"}},
		{"invalid selector", texts{`rules: [{spec: {nodeSelector: {matchExpressions: [{key: a, operator: Bad}]}}}]`}, texts{"Healthy"}},
		{"reserving taint", texts{`nodes: [{spec: {taints: [{key: gpu, effect: NoSchedule}]}}]`}, texts{"only pods that tolerate its taints. State: Healthy", "not set by Fettle", "!kubectl"}},
		{"runtime taint without a NodeWright", texts{`nodes: [{spec: {taints: [{key: k, value: runtime-required, effect: NoSchedule}]}}]`},
			texts{"Tainted (RuntimeRequired", "no NodeWright with runtimeRequired", "kubectl taint node a k:NoSchedule-"}},
		{"leftover of a bootstrap", texts{`rules: [{spec: {enforcementMode: bootstrap-only}}]`,
			`nodes: [{metadata: {annotations: {readiness.k8s.io/bootstrap-completed-net: "{}"}}, spec: {taints: [{key: example.com/net, effect: NoSchedule}]}}]`},
			texts{"no new pods. State: Tainted (LeftoverTaint, from rule/net)", "kubectl taint node a example.com/net:NoSchedule-"}},
		{"fresh foreign cordon", texts{`nodes: [{metadata: {annotations: {fettle.dev/foreign-cordon-time: "2026-01-01T11:30:00Z"}}, spec: {unschedulable: true}}]`},
			texts{"counts as work until 2026-01-01T12:30:00Z"}},
		{"old foreign cordon", texts{`nodes: [{metadata: {annotations: {fettle.dev/foreign-cordon-time: "2026-01-01T10:30:00Z"}}, spec: {unschedulable: true}}]`},
			texts{"not set by Fettle", "!counts as work"}},
		{"foreign cordon", texts{`nodes: [{spec: {unschedulable: true}}]`}, texts{"Cordoned", "not set by Fettle", "kubectl uncordon a"}},
		{"dead kubelet", texts{`nodes: [{status: {conditions: [{status: Unknown, reason: NodeStatusUnknown}, {}]}}]`}, texts{"NotReady", "ssh a sudo systemctl status kubelet"}},
		{"reboot by a rollout", texts{fleettest.Admitted, fleettest.Cordoned, fleettest.Rebooting, `nodes: [{status: {conditions: [{status: Unknown}, {}]}}]`}, texts{"Updating", "batch 2 of compartment c", "!ssh", "!uncordon"}},
		{"ignored during the work", texts{fleettest.Admitted, fleettest.Cordoned, `nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, texts{"Updating (IgnoredWhileCordoned", "node unignore a", "does not select the node"}},
		{"budget that never allows an eviction", texts{fleettest.Admitted, fleettest.Draining, `budgets: [{metadata: {namespace: ns, name: db}, spec: {selector: {}}, status: {expectedPods: 1, desiredHealthy: 1}}]`},
			texts{"pod ns/job PodDisruptionBudgetDeadlock"}},
		{"Slinky's budget", texts{fleettest.Admitted, fleettest.Draining, `drainPods: [{metadata: {labels: {nodeset.slinky.slurm.net/pod-protect: "true"}}}]`,
			`budgets: [{metadata: {namespace: ns}, spec: {selector: {matchLabels: {nodeset.slinky.slurm.net/pod-protect: "true"}}}, status: {expectedPods: 1, desiredHealthy: 1}}]`},
			texts{"pod ns/job NonInterruptPodsRunning", "Wait for the Slurm jobs", "!Deadlock", "!delete"}},
		{"second selector of the FleetPolicy", texts{fleettest.Admitted, fleettest.Draining, `policy: {spec: {protectedPods: [{matchLabels: {a: b}}, {matchLabels: {app: job}}]}}`},
			texts{"pod ns/job NonInterruptPodsRunning"}},
		{"silent unit", texts{fleettest.Silent, `hosts: [{status: {agent: {mode: Service}}}]`}, texts{"Silent (AgentSilent", "!check old", "kubectl fettle join a", "systemctl restart nodeagent"}},
		{"mass silence", texts{fleettest.Silent, `policy: {metadata: {name: default}, status: {verdict: Suspended, reason: ManyStale}}`}, texts{"fleet Suspended", "Check the network", "describe daemonset"}},
		{"Host of an earlier Node", texts{`hosts: [{spec: {nodeUID: old}}]`}, texts{"Unknown (HostNeverReported"}},
		{"no controller", texts{`now: "2026-01-01T13:00:00Z"`}, texts{"NoLeader", "kubectl describe pods"}},
		{"pod that the FleetPolicy protects", texts{fleettest.Admitted, fleettest.Cordoned, fleettest.Draining, `policy: {spec: {podNonInterruptLabels: {matchLabels: {app: job}}}}`}, texts{"pod ns/job NonInterruptPodsRunning", "/namespaces/ns/pods/job/eviction"}},
		{"protected pod that cannot terminate", texts{fleettest.Admitted, fleettest.Cordoned, fleettest.Draining, `nodeWrights: [{spec: {podNonInterruptLabels: {matchLabels: {app: job}}}}]`, `drainPods: [{metadata: {deletionTimestamp: "2020-01-01T00:00:00Z"}}]`}, texts{"fettle reboot a", "--urgent", "!/eviction"}},
		{"protected pod", texts{fleettest.Admitted, fleettest.Cordoned, fleettest.Draining, `nodeWrights: [{spec: {podNonInterruptLabels: {matchLabels: {app: job}}}}]`}, texts{"pod ns/job NonInterruptPodsRunning"}},
		{"unmanaged pod", texts{fleettest.Admitted, fleettest.Cordoned, fleettest.Draining, `nodeWrights: [{spec: {drainConfig: {force: false}}}]`}, texts{"UnmanagedPod", "/namespaces/ns/pods/job/eviction"}},
		{"budget of another namespace", texts{fleettest.Admitted, fleettest.Draining, `budgets: [{metadata: {namespace: other}, spec: {selector: {}}}]`}, texts{"Draining", "!pod ns/job"}},
		{"drain refused by a webhook", texts{fleettest.Admitted, fleettest.Draining, `nodeWrights: [{status: {conditions: [{type: DrainBlocked, status: "True", reason: EvictionRefused}]}}]`}, texts{"EvictionRefused"}},
		{"drain timeout", texts{fleettest.Admitted, fleettest.Draining, fleettest.Erroring, `hostWorks: [{spec: {work: [{admission: {drainTook: 1h}}]}}]`}, texts{"DrainTimeout", "kubectl fettle retry w --node a"}},
		{"health gate", texts{fleettest.Admitted, fleettest.NetworkDown, fleettest.Erroring,
			`hostWorks: [{status: {work: [{status: complete}]}, spec: {work: [{admission: {before: [{type: fettle.dev/NetworkReady, status: "True"}]}}]}}]`},
			texts{"HealthNotRestored", "fettle.dev/NetworkReady is False, and was True before", "rollback w", "!retry"}},
		{"recovery after the health gate", texts{fleettest.Admitted, fleettest.Erroring, `policy: {spec: {healthGate: {soak: 100000h}}}`, `hostWorks: [{status: {work: [{status: complete}]}}]`},
			texts{"must stay stable", "has recovered", "kubectl fettle wait a", "!Repair the node"}},
		{"failure under an earlier admission", texts{fleettest.Admitted, `hostWorks: [{status: {work: [{status: erroring, admissionID: old}]}}]`}, texts{"Admitted", "!retry"}},
		{"paused", texts{fleettest.Idle, `nodeWrights: [{metadata: {annotations: {nodewright.nvidia.com/pause: "true"}}}]`}, texts{"has not started", "kubectl fettle resume w"}},
		{"behind a paused one", texts{fleettest.Idle, `nodeWrights: [{}, {metadata: {name: first, annotations: {nodewright.nvidia.com/pause: "true"}}, status: {status: complete}}]`},
			texts{"first comes first, and is paused", "resume first"}},
		{"budget spent", texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, texts{"BudgetSpent", "kubectl fettle status"}},
		{"unlisted node waits for a new version", texts{fleettest.Admitted, `hostWorks: [{spec: {work: [{admission: {outcome: Succeeded}, packages: [{name: p, spec: {version: 0.9.0}}]}]}}]`},
			texts{"has not started"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}

func TestWhyNodeWright(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"complete":                    {nil, texts{"is complete: 1 of 1 node complete", "!kubectl"}},
		"not seen":                    {texts{`nodeWrights: [{metadata: {generation: 2}}]`}, texts{"has not processed yet", "--watch"}},
		"no nodes":                    {texts{`nodeWrights: [{status: {completeNodes: 0/0}}]`}, texts{"selects no node"}},
		"operation":                   {texts{`operations: [{metadata: {name: o}, spec: {nodeWright: w, action: Rerun}}]`}, texts{"operation/o", "--watch"}},
		"disabled":                    {texts{fleettest.Idle, `nodeWrights: [{metadata: {annotations: {nodewright.nvidia.com/disable: "true"}}}]`}, texts{"kubectl fettle enable w"}},
		"invalid":                     {texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{type: NotPossible, status: "True", reason: Invalid}]}}]`}, texts{"kubectl edit nodewright w"}},
		"halted after an edit":        {texts{fleettest.Idle, fleettest.Halted, `nodeWrights: [{metadata: {generation: 2}, status: {observedGeneration: 2}}]`}, texts{"retry w", "rollback w"}},
		"halted at its first version": {texts{fleettest.Idle, fleettest.Halted, `nodeWrights: [{metadata: {generation: 1}, status: {observedGeneration: 1}}]`}, texts{"retry w", "!rollback"}},
		"new reason":                  {texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{type: Future, status: "True", reason: New, message: text}]}}]`}, texts{"Future New: text"}},
		"comes later":                 {texts{fleettest.Idle, `nodeWrights: [{status: {conditions: [{message: "waiting for NodeWright first"}]}}, {metadata: {name: first}}]`}, texts{"why nodewright/first"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := NodeWright(fleettest.Cluster(t, test.changes...), "w", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}
