package main

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestSmallRollout runs a small rollout and asserts only what does not depend on timing: the number of cordoned nodes
// stays within the budget, one failed node does not block the others, and all nodes finish.
func TestSmallRollout(t *testing.T) {
	tier.Full(t)
	const (
		nodes, ceiling = 60, 12
		broken         = 7
	)
	var repaired atomic.Bool
	var out strings.Builder
	b, err := newBench(t.Context(), &out, plan{
		nodes: nodes, work: 20 * time.Millisecond, leaseInterval: 10 * time.Second,
		policy: &nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
			Budget: nodewrightv1alpha1.DeploymentBudget{Count: ptr.To[int32](ceiling)},
			Strategy: nodewrightv1alpha1.DeploymentStrategy{Exponential: &nodewrightv1alpha1.ExponentialStrategy{
				InitialBatch: 3, BatchThreshold: 50, GrowthFactor: 2,
			}},
		}},
		fails: func(i int, task stages.Task) bool {
			return i == broken && task.Stage == stages.Apply && !repaired.Load()
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Log(out.String())
		}
	})
	if err := b.startRollout(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitSnapshot := func(what string, holds func(snapshot) bool) snapshot {
		t.Helper()
		if err := b.until(t.Context(), holds); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		return b.watcher.snapshot()
	}

	seen := awaitSnapshot("all nodes but one are done", func(s snapshot) bool {
		return s.succeeded == nodes-1 && s.failed == 1 && s.cordoned == 1 && s.nodeWright.Status.CompleteNodes == "59/60"
	})
	if seen.maxCordoned > ceiling { // includes failed nodes, which stay cordoned
		t.Errorf("%d nodes were cordoned at once, want at most %d", seen.maxCordoned, ceiling)
	}
	if got := seen.nodeWright.Status.NodeStatus[b.fleet.Name(broken)]; seen.nodeWright.Status.Status != nodewrightv1alpha1.StatusErroring || got != nodewrightv1alpha1.StatusErroring {
		t.Errorf("got NodeWright status %s and failed node status %s, want both erroring", seen.nodeWright.Status.Status, got)
	}

	repaired.Store(true)
	retry := &fettlev1alpha1.Operation{
		Name: "retry",
		Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: nodeWright, Package: nodeWright},
	}
	if err := b.api.Create(t.Context(), retry); err != nil {
		t.Fatal(err)
	}
	awaitSnapshot("the failed node is done too", func(s snapshot) bool { return s.succeeded == nodes && s.cordoned == 0 && isComplete(s.nodeWright) })
}
