package fleet

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"
)

var hints = Hints{Program: "kubectl fettle"}

// healthy is a cluster with the node a, a rule that it meets, and a NodeWright that is complete.
const healthy = `
now: "2026-01-01T12:00:00Z"
namespace: fettle-system
leader: {spec: {holderIdentity: me, leaseDurationSeconds: 15, renewTime: "2026-01-01T11:59:59.000000Z"}}
nodes:
- metadata: {name: a, uid: a, labels: {pool: gpu}}
  status: {conditions: [{type: Ready, status: "True"}, {type: fettle.dev/NetworkReady, status: "True"}]}
hosts:
- metadata: {name: a}
  spec: {nodeUID: a}
  status: {conditions: [{type: Ready, status: "True"}], agent: {version: v1.0.0, mode: DaemonSet}, health: {status: Healthy}}
rules:
- metadata: {name: net, uid: net}
  spec:
    nodeSelector: {matchLabels: {pool: gpu}}
    conditions: [{type: fettle.dev/NetworkReady, requiredStatus: "True"}]
    taint: {key: example.com/net, effect: NoSchedule}
    enforcementMode: continuous
nodeWrights:
- metadata: {name: w, uid: w}
  spec: {packages: {p: {version: 1.0.0}}}
  status: {status: complete, completeNodes: 1/1, conditions: [{type: Ready, status: "True"}]}
`

// Changes of the healthy cluster.
const (
	tainted = `nodes: [{metadata: {annotations: {fettle.dev/taints: '[{"key":"example.com/net","effect":"NoSchedule","rules":["net"]}]'}},
  spec: {taints: [{key: example.com/net, effect: NoSchedule}]}}]`
	networkDown = `nodes: [{status: {conditions: [{}, {status: "False", reason: CNIConfigMissing}]}}]`
	cordoned    = `nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", nodewright.nvidia.com/cordon_w: "true"}}, spec: {unschedulable: true}}]`
	silent      = `hosts: [{status: {conditions: [{status: Unknown, reason: HostStatusUnknown}], health: {status: Unknown, checks: [{check: old}]}}}]`
	admitted    = `{nodeWrights: [{status: {status: in_progress, conditions: [{status: "False"}]}}],
  hostWorks: [{metadata: {name: a}, status: {work: [{uid: w, nodeWright: w, revision: r, admissionID: i, status: in_progress}]},
  spec: {nodeUID: a, work: [{uid: w, revision: r, admission: {id: i, compartment: c, batch: 2, picked: "2026-01-01T11:59:00Z"}}]}}]}`
	draining = `{hostWorks: [{status: {work: [{needsDrain: true}]}}], drainPods: [{metadata: {namespace: ns, name: job, labels: {app: job}}, spec: {nodeName: a}}]}`
	idle     = `nodeWrights: [{status: {status: waiting, nodeStatus: {a: waiting}, conditions: [{status: "False"}]}}]`
	halted   = `nodeWrights: [{status: {conditions: [{type: Halted, status: "True", reason: BatchesFailed}]}}]`
	erroring = `nodeWrights: [{status: {status: erroring, nodeStatus: {a: erroring}}}]`
)

// cluster returns the healthy cluster with changes, which are merged into it. Lists are merged by position.
func cluster(t *testing.T, changes ...string) *Objects {
	t.Helper()
	o := &Objects{}
	for _, change := range append([]string{healthy}, changes...) {
		if err := yaml.UnmarshalStrict([]byte(change), o); err != nil {
			t.Fatalf("%v in %s", err, change)
		}
	}
	return o
}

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

// inOrder requires the texts in order. A text after "!" must not appear at all.
func inOrder(t *testing.T, got string, texts ...string) {
	t.Helper()
	rest := got
	for _, text := range texts {
		var found bool
		if absent, negated := strings.CutPrefix(text, "!"); negated {
			found = !strings.Contains(got, absent)
		} else {
			_, rest, found = strings.Cut(rest, text)
		}
		if !found {
			t.Fatalf("%q does not hold in:\n%s", text, got)
		}
	}
}

func TestWhyNode(t *testing.T) {
	type texts = []string
	for _, test := range []struct {
		name          string
		changes, want texts
	}{
		{"healthy", nil, texts{"takes pods. State: Healthy.", "!\n"}},
		{"failed check", texts{tainted, networkDown, `agentPods: [{metadata: {name: agent-a}, spec: {nodeName: a}}]`,
			`hosts: [{status: {health: {status: Unhealthy, reason: CNIConfigMissing, checks: [{check: renamed, status: fatal, reason: CNIConfigMissing, since: "2026-01-01T11:55:00Z"}]}}}]`},
			texts{"no new pods", "check renamed CNIConfigMissing: fatal for 5m", "condition fettle.dev/NetworkReady", "rule net", "but it is False", "set by rule net",
				"the network plugin's DaemonSet", "kubectl exec -n fettle-system agent-a -- /usr/bin/nodeagent status", "kubectl fettle wait a"}},
		{"missing condition", texts{tainted, `rules: [{spec: {conditions: [{type: typo}]}}]`}, texts{"Tainted (RuleNotMet, from rule/net)", "does not have it", "spells the type"}},
		{"condition of another reporter", texts{tainted, `rules: [{spec: {conditions: [{type: X}]}}]`, `nodes: [{status: {conditions: [{}, {type: X, status: "False", message: broken}]}}]`},
			texts{"condition X : False: broken", "kubectl describe node a"}},
		{"unready object", texts{tainted, `rules: [{status: {nodeEvaluations: [{nodeName: a, objectResults: [{name: csi, ready: "False", message: no pod}]}]}}]`},
			texts{"requires csi, which is not ready: no pod"}},
		{"anyOf is met", texts{`rules: [{spec: {conditionPolicy: anyOf, conditions: [{type: X}, {type: Ready, requiredStatus: "True"}]}}]`}, texts{"!rule net"}},
		{"spared in a storm", texts{networkDown, `rules: [{spec: {limitPerFault: true}, status: {conditions: [{type: AtBound, status: "True"}]}}]`}, texts{"takes pods", "limitPerFault"}},
		{"spared", texts{networkDown, `rules: [{status: {conditions: [{type: AtBound, status: "True"}]}}]`}, texts{"takes pods", "maxTainted"}},
		{"suspended rule keeps its taint", texts{tainted, `rules: [{spec: {suspend: true}}]`}, texts{"suspended", "kubectl edit nodereadinessrule net"}},
		{"rule that the chart's values disable", texts{tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: '{"dryRun":true}'}}, spec: {dryRun: true}}]`},
			texts{"Helm values, set exampleRules.enabled=true", "!kubectl edit"}},
		{"rule of the chart that a user disabled", texts{tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {dryRun: true}}]`},
			texts{`{"dryRun":false}`, "!kubectl edit"}},
		{"suspended rule of the chart", texts{tainted, `rules: [{metadata: {annotations: {fettle.dev/chart-spec: "{}"}}, spec: {suspend: true}}]`},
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
		{"reboot by a rollout", texts{admitted, cordoned, rebooting, `nodes: [{status: {conditions: [{status: Unknown}, {}]}}]`}, texts{"Updating", "batch 2 of compartment c", "!ssh", "!uncordon"}},
		{"ignored during the work", texts{admitted, cordoned, `nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, texts{"Updating (IgnoredWhileCordoned", "node unignore a", "does not select the node"}},
		{"budget that never allows an eviction", texts{admitted, draining, `budgets: [{metadata: {namespace: ns, name: db}, spec: {selector: {}}, status: {expectedPods: 1, desiredHealthy: 1}}]`},
			texts{"pod ns/job PodDisruptionBudgetDeadlock"}},
		{"Slinky's budget", texts{admitted, draining, `drainPods: [{metadata: {labels: {nodeset.slinky.slurm.net/pod-protect: "true"}}}]`,
			`budgets: [{metadata: {namespace: ns}, spec: {selector: {matchLabels: {nodeset.slinky.slurm.net/pod-protect: "true"}}}, status: {expectedPods: 1, desiredHealthy: 1}}]`},
			texts{"pod ns/job NonInterruptPodsRunning", "Wait for the Slurm jobs", "!Deadlock", "!delete"}},
		{"second selector of the FleetPolicy", texts{admitted, draining, `policy: {spec: {protectedPods: [{matchLabels: {a: b}}, {matchLabels: {app: job}}]}}`},
			texts{"pod ns/job NonInterruptPodsRunning"}},
		{"silent unit", texts{silent, `hosts: [{status: {agent: {mode: Service}}}]`}, texts{"Silent (AgentSilent", "!check old", "kubectl fettle join a", "systemctl restart nodeagent"}},
		{"mass silence", texts{silent, `policy: {metadata: {name: default}, status: {verdict: Suspended, reason: ManyStale}}`}, texts{"fleet Suspended", "Check the network", "describe daemonset"}},
		{"Host of an earlier Node", texts{`hosts: [{spec: {nodeUID: old}}]`}, texts{"Unknown (HostNeverReported"}},
		{"no controller", texts{`now: "2026-01-01T13:00:00Z"`}, texts{"NoLeader", "kubectl describe pods"}},
		{"pod that the FleetPolicy protects", texts{admitted, cordoned, draining, `policy: {spec: {podNonInterruptLabels: {matchLabels: {app: job}}}}`}, texts{"pod ns/job NonInterruptPodsRunning", "delete pod -n ns job"}},
		{"protected pod", texts{admitted, cordoned, draining, `nodeWrights: [{spec: {podNonInterruptLabels: {matchLabels: {app: job}}}}]`}, texts{"pod ns/job NonInterruptPodsRunning"}},
		{"unmanaged pod", texts{admitted, cordoned, draining, `nodeWrights: [{spec: {drainConfig: {force: false}}}]`}, texts{"UnmanagedPod", "kubectl delete pod -n ns job"}},
		{"budget of another namespace", texts{admitted, draining, `budgets: [{metadata: {namespace: other}, spec: {selector: {}}}]`}, texts{"Draining", "!pod ns/job"}},
		{"drain refused by a webhook", texts{admitted, draining, `nodeWrights: [{status: {conditions: [{type: DrainBlocked, status: "True", reason: EvictionRefused}]}}]`}, texts{"EvictionRefused"}},
		{"drain timeout", texts{admitted, draining, erroring, `hostWorks: [{spec: {work: [{admission: {drainTook: 1h}}]}}]`}, texts{"DrainTimeout", "kubectl fettle retry w --node a"}},
		{"health gate", texts{admitted, networkDown, erroring,
			`hostWorks: [{status: {work: [{status: complete}]}, spec: {work: [{admission: {before: [{type: fettle.dev/NetworkReady, status: "True"}]}}]}}]`},
			texts{"HealthNotRestored", "fettle.dev/NetworkReady is False, and was True before", "rollback w", "!retry"}},
		{"recovery after the health gate", texts{admitted, erroring, `policy: {spec: {healthGate: {soak: 100000h}}}`, `hostWorks: [{status: {work: [{status: complete}]}}]`},
			texts{"must stay stable", "has recovered", "kubectl fettle wait a", "!Repair the node"}},
		{"failure under an earlier admission", texts{admitted, `hostWorks: [{status: {work: [{status: erroring, admissionID: old}]}}]`}, texts{"Admitted", "!retry"}},
		{"paused", texts{idle, `nodeWrights: [{metadata: {annotations: {nodewright.nvidia.com/pause: "true"}}}]`}, texts{"has not started", "kubectl fettle resume w"}},
		{"behind a paused one", texts{idle, `nodeWrights: [{}, {metadata: {name: first, annotations: {nodewright.nvidia.com/pause: "true"}}, status: {status: complete}}]`},
			texts{"first comes first, and is paused", "resume first"}},
		{"budget spent", texts{idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, texts{"BudgetSpent", "kubectl fettle status"}},
		{"unlisted node waits for a new version", texts{admitted, `hostWorks: [{spec: {work: [{admission: {outcome: Succeeded}, packages: [{name: p, spec: {version: 0.9.0}}]}]}}]`},
			texts{"has not started"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			x, _ := cluster(t, test.changes...).WhyNode("a", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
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
		"disabled":                    {texts{idle, `nodeWrights: [{metadata: {annotations: {nodewright.nvidia.com/disable: "true"}}}]`}, texts{"kubectl fettle enable w"}},
		"invalid":                     {texts{idle, `nodeWrights: [{status: {conditions: [{type: NotPossible, status: "True", reason: Invalid}]}}]`}, texts{"kubectl edit nodewright w"}},
		"halted after an edit":        {texts{idle, halted, `nodeWrights: [{metadata: {generation: 2}, status: {observedGeneration: 2}}]`}, texts{"retry w", "rollback w"}},
		"halted at its first version": {texts{idle, halted, `nodeWrights: [{metadata: {generation: 1}, status: {observedGeneration: 1}}]`}, texts{"retry w", "!rollback"}},
		"new reason":                  {texts{idle, `nodeWrights: [{status: {conditions: [{type: Future, status: "True", reason: New, message: text}]}}]`}, texts{"Future New: text"}},
		"comes later":                 {texts{idle, `nodeWrights: [{status: {conditions: [{message: "waiting for NodeWright first"}]}}, {metadata: {name: first}}]`}, texts{"why nodewright/first"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := cluster(t, test.changes...).WhyNodeWright("w", hints)
			checkedCommands(t, &x)
			inOrder(t, x.flat(), test.want...)
		})
	}
}

func TestBatchesLeaveOutNodesFromBeforeAReset(t *testing.T) {
	for began, want := range map[string][]Batch{"11:59:00": {{Number: 2, InProgress: 1}}, "11:59:01": nil} {
		r, _ := cluster(t, admitted, `nodeWrights: [{status: {compartmentStatuses: {c: {batchState: {began: "2026-01-01T`+began+`Z"}}}}}]`).Rollout("w")
		if diff := cmp.Diff(want, r.Compartments[0].Batches); diff != "" {
			t.Errorf("reset at %s: %s", began, diff)
		}
	}
}

func TestBatchesLeaveOutAnEarlierRollout(t *testing.T) {
	const edited = `{nodeWrights: [{metadata: {generation: 2}, status: {compartmentStatuses: {c: {batchState: {}}}}}],
  hostWorks: [{spec: {work: [{generation: 1, admission: {outcome: Succeeded}, packages: [{name: p, spec: {version: 1.0.0}}]}]}}]}`
	for name, test := range map[string]struct {
		change string
		want   []Batch
	}{
		"new version":       {`nodeWrights: [{spec: {packages: {p: {version: 1.1.0}}}}]`, nil},
		"new package":       {`nodeWrights: [{spec: {packages: {q: {version: 1.0.0}}}}]`, nil},
		"other new work":    {idle, nil},
		"edit without work": {`nodeWrights: [{spec: {priority: 5}}]`, []Batch{{Number: 2, Complete: 1}}},
	} {
		r, _ := cluster(t, admitted, edited, test.change).Rollout("w")
		if diff := cmp.Diff(test.want, r.Compartments[0].Batches); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestGroupByReason(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	got := GroupByReason([]Node{
		{Name: "a", Verdict: Held, Reason: "RuleNotMet", Source: "rule/one"}, {Name: "b", Verdict: Healthy},
		{Name: "c", Verdict: Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(2)}, {Name: "d", Verdict: Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(1)},
		{Name: "e", Verdict: Silent},
	})
	want := []Cause{
		{Verdict: Silent, Nodes: []string{"e"}},
		{Verdict: Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(1), Nodes: []string{"c", "d"}},
		{Verdict: Held, Reason: "RuleNotMet", Source: "rule/one", Nodes: []string{"a"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestStatusProblems(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"healthy":                        {nil, ""},
		"degraded":                       {texts{`hosts: [{status: {health: {status: Degraded}}}]`}, ""},
		"updating":                       {texts{admitted, cordoned}, ""},
		"ignored and cordoned":           {texts{admitted, cordoned, `nodes: [{metadata: {labels: {nodewright.nvidia.com/ignore: "true"}}}]`}, "node a IgnoredWhileCordoned"},
		"held":                           {texts{tainted}, "node a RuleNotMet"},
		"no agent":                       {texts{`hosts: []`}, "node a HostNeverReported"},
		"new Host":                       {texts{`hosts: [{status: {conditions: [{status: "False", reason: HostNeverReported}]}}]`}, "node a HostNeverReported"},
		"rule with silent agents":        {texts{`rules: [{status: {conditions: [{type: Ready, status: "True", reason: AgentsSilent}]}}]`}, "rule/net AgentsSilent"},
		"Stalled is not repeated":        {texts{`nodeWrights: [{status: {conditions: [{type: Stalled, status: "True", reason: Halted}]}}]`}, ""},
		"no agent by design":             {texts{`hosts: []`, `daemonSets: [{spec: {template: {spec: {nodeSelector: {pool: cpu}}}}}]`}, ""},
		"released Lease":                 {texts{`leader: {spec: {holderIdentity: ""}}`}, "controller NoLeader"},
		"no leader election":             {texts{`{leader: null, watchdog: {spec: {renewTime: "2026-01-01T12:00:00.000000Z"}}}`}, ""},
		"unready replicas":               {texts{`deployments: [{metadata: {name: controller}, spec: {replicas: 2}, status: {readyReplicas: 1}}]`}, "deployment/controller PodsNotReady"},
		"suspended verdict":              {texts{`policy: {status: {verdict: Suspended, reason: ManyStale}}`}, "fleet ManyStale"},
		"rule at its limit":              {texts{`rules: [{status: {conditions: [{type: AtBound, status: "True", reason: MaxTaintedReached}]}}]`}, "rule/net MaxTaintedReached"},
		"foreign controller":             {texts{`nodeWrights: [{status: {conditions: [{status: "False", reason: ForeignController}]}}]`}, "nodewright/w ForeignController"},
		"budget that no rollout returns": {texts{idle, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, "nodewright/w PolicyHolds"},
		"budget in use by a rollout":     {texts{admitted, `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]`}, ""},
		"waiting for a batch":            {texts{`nodeWrights: [{status: {conditions: [{type: PolicyHolds, reason: GateClosed}]}}]`}, ""},
	} {
		var got []string
		for _, p := range cluster(t, test.changes...).Status(hints).Problems {
			got = append(got, p.Subject+" "+p.Reason)
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestSkew(t *testing.T) {
	for image, want := range map[string]bool{
		"r:5000/controller:v1.3.0": true, "controller:2.2.0@sha256:00": true, "controller:v1.2.9": false, "controller:dev": false, "controller:1234567": false, "r:5000/controller": false,
	} {
		o := cluster(t, `deployments: [{spec: {template: {spec: {containers: [{image: "`+image+`"}]}}}}]`)
		if got := o.Skew("v1.2.0"); (got != "") != want {
			t.Errorf("%s: %q", image, got)
		}
	}
}

func TestHintsQuoteForTheShell(t *testing.T) {
	for _, arg := range []string{"plain", "", "a b", "it's", "$(echo x)", "a;b", "*", "~", "a\nb"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", Hints{Program: "printf '[%s]'"}.Plugin(arg)).Output()
		if err != nil || string(out) != "["+arg+"]" {
			t.Errorf("%q became %q: %v", arg, out, err)
		}
	}
}
