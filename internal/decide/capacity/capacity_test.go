package capacity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// parse merges YAML documents. Lists are merged by position.
func parse[T any](t *testing.T, documents ...string) *T {
	t.Helper()
	value := new(T)
	for _, d := range documents {
		if err := yaml.UnmarshalStrict([]byte(d), value); err != nil {
			t.Fatal(err)
		}
	}
	return value
}

func TestWhy(t *testing.T) {
	type texts = []string
	const (
		healthy  = `status: {conditions: [{type: Ready, status: "True"}, {type: fettle.dev/GPUReady, status: "True"}]}`
		taint    = `{metadata: {annotations: {fettle.dev/taints: '[{"key":"a.io/gpu","effect":"NoSchedule","rules":["r"]}]'}}, spec: {taints: [{key: a.io/gpu, effect: NoSchedule}]}}`
		broken   = `status: {conditions: [{}, {status: "False", reason: GPULost}]}`
		silent   = `status: {conditions: [{}, {status: Unknown, reason: AgentSilent}]}`
		down     = `status: {conditions: [{status: Unknown}, {}]}`
		cordon   = `spec: {unschedulable: true}`
		rollout  = `metadata: {annotations: {nodewright.nvidia.com/cordon_w: "true"}}`
		named    = `metadata: {annotations: {fettle.dev/maintenance: m}}`
		hold     = `maintenances: [{metadata: {name: m}, spec: {steps: [{hold: {}}]}}]`
		repair   = `maintenances: [{metadata: {name: m}, status: {trigger: {reason: XidFatal}}}]`
		unloaded = `status: {conditions: [{}, {status: "False", reason: DriverNotLoaded}]}`
		working  = `metadata: {labels: {nodewright.nvidia.com/status: in_progress}}`
		failed   = `status: {conditions: [{}, {}, {type: nodewright.nvidia.com/w/Erroring, status: "True", lastTransitionTime: "2026-01-01T11:58:00Z"}]}`
		longAgo  = `status: {conditions: [{}, {}, {lastTransitionTime: "2026-01-01T08:00:00Z"}]}`
		young    = `metadata: {creationTimestamp: "2026-01-01T11:50:00Z"}`
	)
	rule, err := taints.Compile(parse[readinessv1alpha1.NodeReadinessRule](t,
		`{metadata: {uid: r}, spec: {conditions: [{type: fettle.dev/GPUReady, requiredStatus: "True"}], taint: {key: a.io/gpu, effect: NoSchedule}}}`))
	if err != nil {
		t.Fatal(err)
	}
	lost := Why{Fault, "GPULost"}
	for name, test := range map[string]struct {
		changes        texts
		previous, want Why
	}{
		"fault without a taint":          {changes: texts{broken, repair}},
		"reserved node":                  {changes: texts{`spec: {taints: [{key: nvidia.com/gpu, effect: NoSchedule}]}`}},
		"soft taint":                     {changes: texts{`spec: {taints: [{key: readiness.k8s.io/a, effect: PreferNoSchedule}]}`}},
		"taint":                          {changes: texts{broken, taint}, want: lost},
		"malformed reason":               {changes: texts{broken, taint, `status: {conditions: [{}, {reason: "a b"}]}`}, want: Why{Fault, "fettle.dev/GPUReady"}},
		"faulty node is switched off":    {texts{silent, down, taint}, lost, lost},
		"faulty node is held":            {texts{broken, taint, cordon, named, hold}, lost, lost},
		"hold outlasts the fault":        {texts{cordon, named, hold}, lost, Why{Request, "hold"}},
		"reboot by a rollout":            {texts{cordon, rollout, down, silent, taint}, Updating, Updating},
		"taint outlasts a rollout":       {texts{taint}, Updating, Updating},
		"fault outlasts a rollout":       {texts{taint, broken}, Updating, lost},
		"failed rollout":                 {texts{cordon, rollout, taint, unloaded, failed}, Updating, RolloutFailed},
		"rollout fails on a faulty node": {texts{cordon, rollout, taint, broken, failed}, lost, lost},
		"work without a cordon":          {changes: texts{working, taint, unloaded}, want: Updating},
		"that work fails":                {texts{taint, unloaded, failed, longAgo}, Updating, RolloutFailed},
		"taint follows failed work":      {changes: texts{taint, unloaded, failed}, want: RolloutFailed},
		"fault long after failed work":   {changes: texts{taint, unloaded, failed, longAgo}, want: Why{Fault, "DriverNotLoaded"}},
		"GPU breaks during work":         {changes: texts{working, taint, broken}, want: lost},
		"repair during a rollout":        {texts{cordon, rollout, named, repair}, Updating, Why{Fault, "XidFatal"}},
		"repair of a condition":          {changes: texts{cordon, named, repair, `maintenances: [{status: {trigger: {condition: Deadlock}}}]`}, want: Why{Fault, "Deadlock"}},
		"Maintenance is not read yet":    {texts{cordon, named}, lost, lost},
		"silent node is down":            {texts{silent, taint, down}, agentSilent, NotReady},
		"cordon by a person":             {changes: texts{cordon}, want: cordoned},
		"new node":                       {changes: texts{young, down}, want: joining},
		"new node that has served":       {changes: texts{young, down, `served: true`}, want: NotReady},
	} {
		n := parse[Node](t, append(texts{healthy}, test.changes...)...)
		n.Rules = taints.NewRules(rule)
		if test.previous != (Why{}) {
			n.Log.Entries = []Entry{{From: 1, Why: test.previous}}
		}
		if got := n.Why(now); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestGPUs(t *testing.T) {
	const two = `hardware: {gpus: [{devices: [{address: a}, {address: b, state: Missing}]}]}`
	for name, test := range map[string]struct {
		node, host  string
		known, want int
	}{
		"lost GPU":               {host: two, want: 2},
		"lost before the boot":   {host: `health: {shortages: [{kind: GPUs, present: 7, expected: 8}]}`, want: 8},
		"time slicing":           {node: `status: {allocatable: {nvidia.com/gpu: 20}}`, host: two, known: 20, want: 2},
		"fewer during an outage": {node: `log: {entries: [{cause: fault}]}`, host: two, known: 8, want: 8},
		"unhealthy GPU":          {node: `status: {allocatable: {amd.com/gpu: 7}, capacity: {amd.com/gpu: 8}}`, want: 8},
		"device plugin is down":  {known: 8, want: 8},
		"new leader":             {node: `log: {gpus: 8}`, want: 8},
		"absurd number":          {node: `metadata: {labels: {nvidia.com/gpu.count: "99999"}}`, want: MaxGPUs},
	} {
		installed := InstalledGPUs(parse[fettlev1alpha1.HostStatus](t, test.host))
		if got := parse[Node](t, "metadata: {}", test.node).GPUs(installed, test.known); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

func readValue(value string) Log {
	return ReadLog(&corev1.Node{Annotations: map[string]string{LogAnnotation: value}}, now)
}

func TestLogDropsItsOldestEntries(t *testing.T) {
	var l Log
	for i := range 100 {
		l = readValue(l.Record(Why{Fault, fmt.Sprint("CNIConfigInvalid", i)}, "", 8, now.Add(time.Duration(i)*time.Minute)))
	}
	if len(l.Entries) < 20 || l.LostUntil != l.Entries[0].From {
		t.Fatalf("got %+v", l)
	}
	if l = readValue(l.Record(Why{}, "", 8, now.Add(2*MaxAge))); len(l.Entries) != 1 {
		t.Errorf("old entries were kept: %+v", l)
	}
}

func TestDeadNodeIsOneOutage(t *testing.T) {
	l := readValue(`{"entries":[{"from":5,"cause":"fault","reason":"AgentSilent"}]}`)
	if got := readValue(l.Record(NotReady, "", 0, now)).Entries; !slices.Equal(got, []Entry{{From: 5, Why: NotReady}}) {
		t.Errorf("got %v", got)
	}
}

func FuzzLogRecordsAfterAnyValue(f *testing.F) {
	for _, seed := range []string{"", "null", "[", strings.Repeat(" ", 2*MaxLog), `{"entries":[{"from":9999999999,"cause":"fault","reason":"A"}]}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, why := range []Why{NotReady, {}, Updating} {
			if next := readValue(value).Record(why, "", 8, now); next != "" {
				value = next
			}
			if got := readValue(value).Current(); got != why {
				t.Fatalf("got %v, want %v in %s", got, why, value)
			}
		}
	})
}
