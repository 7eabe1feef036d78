package fleet_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestBatchesLeaveOutNodesFromBeforeAReset(t *testing.T) {
	for began, want := range map[string][]fleet.Batch{"11:59:00": {{Number: 2, InProgress: 1}}, "11:59:01": nil} {
		r, _ := fleettest.Cluster(t, fleettest.Admitted, `nodeWrights: [{status: {compartmentStatuses: {c: {batchState: {began: "2026-01-01T`+began+`Z"}}}}}]`).Rollout("w")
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
		want   []fleet.Batch
	}{
		"new version":       {`nodeWrights: [{spec: {packages: {p: {version: 1.1.0}}}}]`, nil},
		"new package":       {`nodeWrights: [{spec: {packages: {q: {version: 1.0.0}}}}]`, nil},
		"other new work":    {fleettest.Idle, nil},
		"edit without work": {`nodeWrights: [{spec: {priority: 5}}]`, []fleet.Batch{{Number: 2, Complete: 1}}},
	} {
		r, _ := fleettest.Cluster(t, fleettest.Admitted, edited, test.change).Rollout("w")
		if diff := cmp.Diff(test.want, r.Compartments[0].Batches); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestGroupByReason(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	got := fleet.GroupByReason([]fleet.Node{
		{Name: "a", Verdict: fleet.Held, Reason: "RuleNotMet", Source: "rule/one"}, {Name: "b", Verdict: fleet.Healthy},
		{Name: "c", Verdict: fleet.Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(2)}, {Name: "d", Verdict: fleet.Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(1)},
		{Name: "e", Verdict: fleet.Silent},
	})
	want := []fleet.Cause{
		{Verdict: fleet.Silent, Nodes: []string{"e"}},
		{Verdict: fleet.Held, Reason: "RuleNotMet", Source: "rule/two", Since: at(1), Nodes: []string{"c", "d"}},
		{Verdict: fleet.Held, Reason: "RuleNotMet", Source: "rule/one", Nodes: []string{"a"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSkew(t *testing.T) {
	for image, want := range map[string]bool{
		"r:5000/controller:v1.3.0": true, "controller:2.2.0@sha256:00": true, "controller:v1.2.9": false, "controller:dev": false, "controller:1234567": false, "r:5000/controller": false,
	} {
		o := fleettest.Cluster(t, `deployments: [{spec: {template: {spec: {containers: [{image: "`+image+`"}]}}}}]`)
		if got := o.Skew("v1.2.0"); (got != "") != want {
			t.Errorf("%s: %q", image, got)
		}
	}
}
