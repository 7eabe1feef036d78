package scheduler

import (
	"context"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// operationFixture holds Operations and the plans of two nodes. Only n0 is ever admitted, so no Operation finishes.
type operationFixture struct {
	cache.Cache
	ops   []fettlev1alpha1.Operation
	plans map[string]fettlev1alpha1.PlannedWork
	p     *pass
}

func (d *operationFixture) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	into.(*fettlev1alpha1.OperationList).Items = d.ops
	return nil
}

func (d *operationFixture) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	into.(*fettlev1alpha1.HostWork).Spec.Work = []fettlev1alpha1.PlannedWork{d.plans[key.Name]}
	return nil
}

// ignoredPatches accepts the records of Operations.
type ignoredPatches struct{ client.Client }

func (ignoredPatches) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return nil
}

func newOperationFixture(t *testing.T) *operationFixture {
	w := &view.NodeWright{Object: worktest.NodeWright("calm"), NodeSelector: labels.Everything()}
	d := &operationFixture{plans: map[string]fettlev1alpha1.PlannedWork{}}
	d.p = newPass(t, d, &worktest.Env{}, w)
	d.p.o.Client = ignoredPatches{}
	for _, name := range []string{"n0", "n1"} {
		plan := worktest.BasePlan(w.Object)
		plan.Admission = &fettlev1alpha1.Admission{}
		d.plans[name] = plan
		d.p.cluster.Nodes = append(d.p.cluster.Nodes, &corev1.Node{Name: name})
		d.observe(name, planner.NodeSummary{})
	}
	return d
}

// observe records the state of a node as its reconcile would.
func (d *operationFixture) observe(node string, summary planner.NodeSummary) {
	d.p.o.Ledger.Observe(node, "calm", ledger.Observation{Compiled: d.p.snapshot.ByName["calm"], Observed: summary}, new(d.plans[node]))
}

// rerunAt returns a Rerun Operation that was created at the given Unix time.
func rerunAt(name string, second int64, stage nodewrightv1alpha1.Stage) fettlev1alpha1.Operation {
	return fettlev1alpha1.Operation{
		Name: name, UID: types.UID(name), CreationTimestamp: metav1.Unix(second, 0),
		Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRerun, NodeWright: "calm", Package: "tuning", Stage: stage},
	}
}

// runRounds runs several passes and writes the plan of n0 after each. It returns the reruns that were added to the
// plan.
func (d *operationFixture) runRounds(t *testing.T) (reruns []string) {
	t.Helper()
	for range 4 {
		if _, err := d.p.processOperations(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		s, _ := d.p.o.Ledger.Get("n0", "calm")
		previous := d.plans["n0"]
		current := view.NodePlan(previous, &previous, nil, s.Requests)
		if r, before := current.Packages[0].Rerun, previous.Packages[0].Rerun; r != nil && (before == nil || *r != *before) {
			reruns = append(reruns, r.ID+" "+string(r.Stage))
		}
		d.plans["n0"] = current
		d.observe("n0", s.Observed)
	}
	return reruns
}

func TestOperationsDoNotAlternateOnPackage(t *testing.T) {
	type ops = []fettlev1alpha1.Operation
	current := rerunAt("b", 1, "apply")
	current.Spec.CurrentConfig = true
	for _, tc := range []struct {
		name        string
		first, then ops
		want        []string
	}{
		{"two waiting reruns merge at the earlier stage", ops{rerunAt("a", 2, "config"), rerunAt("b", 1, "apply")}, nil, []string{"a apply"}},
		{"the earlier stage wins in either order", ops{rerunAt("a", 1, "post-interrupt"), rerunAt("b", 2, "interrupt")}, nil, []string{"b interrupt"}},
		{"a later rerun follows one that waits for other nodes", ops{rerunAt("a", 1, "apply")}, ops{rerunAt("b", 2, "config")}, []string{"a apply", "b config"}},
		{"a rerun from the same second applies if its stage is earlier", ops{rerunAt("b", 1, "config")}, ops{rerunAt("a", 1, "apply")}, []string{"b config", "a apply"}},
		{"a rerun from the same second applies if it has the current config", ops{rerunAt("a", 1, "apply")}, ops{current}, []string{"a apply", "b apply"}},
		{"a rerun from the same second is skipped if its stage is later", ops{rerunAt("a", 1, "apply")}, ops{rerunAt("b", 1, "config")}, []string{"a apply"}},
	} {
		d := newOperationFixture(t)
		d.ops = tc.first
		got := d.runRounds(t)
		d.ops = append(d.ops, tc.then...)
		if got = append(got, d.runRounds(t)...); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got reruns %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestDeletedOperationDropsItsRequests(t *testing.T) {
	d := newOperationFixture(t)
	for _, d.ops = range [][]fettlev1alpha1.Operation{{rerunAt("a", 1, "apply")}, nil} {
		d.runRounds(t)
		if s, _ := d.p.o.Ledger.Get("n1", "calm"); len(s.Requests) != len(d.ops) {
			t.Errorf("with %d Operations, the waiting node has requests %v", len(d.ops), s.Requests)
		}
	}
}

func TestRetryWaitsUntilNodeStateIsKnown(t *testing.T) {
	d := newOperationFixture(t)
	d.p.o.Ledger = ledger.New()
	op := rerunAt("a", 1, "")
	op.Spec.Action = fettlev1alpha1.ActionRetry
	d.ops = append(d.ops, op)
	if waits, err := d.p.processOperations(t.Context(), nil); !waits || err != nil {
		t.Errorf("processOperations() = %v, %v; want true, nil", waits, err)
	}
}

// The retry of one package makes a failed node count as working again, while its other packages still need theirs.
func TestRetryReachesAFailedPackageOnAWorkingNode(t *testing.T) {
	d := newOperationFixture(t)
	d.observe("n0", planner.NodeSummary{State: planner.Working, Packages: nodewrightv1alpha1.NodeState{"tuning|1.0.0": {Name: "tuning", State: "erroring"}}})
	d.observe("n1", planner.NodeSummary{State: planner.Failed})
	retry := rerunAt("retry", 1, "")
	retry.Spec.Action = fettlev1alpha1.ActionRetry
	d.ops = append(d.ops, retry)
	if d.runRounds(t); d.plans["n0"].Packages[0].Retry != "retry" {
		t.Errorf("got the plan %+v, want the retry in it", d.plans["n0"].Packages[0])
	}
}

// A node stops counting as failed as soon as its retry is queued, which is before the plan is written.
func TestRetrySurvivesAPassBeforeThePlanIsWritten(t *testing.T) {
	d := newOperationFixture(t)
	for _, node := range []string{"n0", "n1"} {
		d.observe(node, planner.NodeSummary{State: planner.Failed})
	}
	retry := rerunAt("retry", 1, "")
	retry.Spec.Action = fettlev1alpha1.ActionRetry
	d.ops = append(d.ops, retry)
	if _, err := d.p.processOperations(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	d.observe("n0", planner.NodeSummary{State: planner.Working})
	if d.runRounds(t); d.plans["n0"].Packages[0].Retry != "retry" {
		t.Errorf("got the plan %+v, want the retry in it", d.plans["n0"].Packages[0])
	}
}
