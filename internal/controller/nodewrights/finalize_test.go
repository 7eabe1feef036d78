package nodewrights

import (
	"context"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// conflictingClient stores one NodeWright and fails the given number of patches with a conflict.
type conflictingClient struct {
	client.Client
	stored    nodewrightv1alpha1.NodeWright
	conflicts int
}

func (c *conflictingClient) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	c.stored.DeepCopyInto(into.(*nodewrightv1alpha1.NodeWright))
	return nil
}

func (c *conflictingClient) Patch(_ context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	if c.conflicts > 0 {
		c.conflicts--
		c.stored.Annotations = map[string]string{"other-client": "wrote this"}
		return apierrors.NewConflict(schema.GroupResource{Resource: "nodewrights"}, o.GetName(), nil)
	}
	o.(*nodewrightv1alpha1.NodeWright).DeepCopyInto(&c.stored)
	return nil
}

func newManager(t *testing.T, c client.Client, authority env.Authority) *Manager {
	return NewManager(Options{Live: c, Client: c, Leadership: authority, Triggers: worktest.Triggers(t)})
}

func TestFinalizerPatchRetriesOnConflict(t *testing.T) {
	nw := nodewrightv1alpha1.NodeWright{Name: "tuning", UID: "uid-1"}
	b := &conflictingClient{stored: nw, conflicts: 2}
	p := newManager(t, b, &worktest.Env{})
	if err := p.patchFinalizer(t.Context(), &view.NodeWright{Object: &nw}, true); err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(b.stored.Finalizers, nodewrightv1alpha1.Finalizer) || b.stored.Annotations["other-client"] == "" {
		t.Errorf("got metadata %+v, want the finalizer and the other client's annotation", b.stored.ObjectMeta)
	}
}

func TestFinalizerIsAddedOnlyByLeader(t *testing.T) {
	nw := nodewrightv1alpha1.NodeWright{Name: "tuning", UID: "uid-1"}
	b := &conflictingClient{stored: nw}
	fake := &worktest.Env{}
	p := newManager(t, b, fake)
	for _, leads := range []bool{false, true} {
		fake.NotLeader.Store(!leads)
		if _, err := p.reconcileFinalizer(t.Context(), &view.NodeWright{Object: &nw}, nil); err != nil {
			t.Fatal(err)
		}
		if has := len(b.stored.Finalizers) > 0; has != leads {
			t.Errorf("leader = %v, but finalizer present = %v", leads, has)
		}
	}
}

func TestMalformedNodeStateBlocksDeletion(t *testing.T) {
	packages := []fettlev1alpha1.PlannedPackage{{Name: "tuning"}}
	for _, tc := range []struct {
		name      string
		malformed bool
		undoes    []fettlev1alpha1.PlannedPackage
		want      string
	}{
		{"valid state", false, packages, ""},
		{"malformed state", true, packages, status.MalformedNodeState},
		{"malformed state with nothing to uninstall", true, nil, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			nw := nodewrightv1alpha1.NodeWright{Name: "tuning", UID: "uid-1", Finalizers: []string{nodewrightv1alpha1.Finalizer}}
			b := &conflictingClient{stored: nw}
			p := newManager(t, b, &worktest.Env{})
			w := &view.NodeWright{Object: &nw, Deleting: true, Base: fettlev1alpha1.PlannedWork{Packages: tc.undoes}}
			notes, err := p.reconcileFinalizer(t.Context(), w, []ledger.Row{{Node: &corev1.Node{}, Entry: ledger.Entry{Observation: ledger.Observation{Malformed: tc.malformed, Observed: planner.NodeSummary{State: planner.Complete}}}}})
			if err != nil {
				t.Fatal(err)
			}
			reason := ""
			for _, n := range notes {
				reason = n.Reason
			}
			if gone := len(b.stored.Finalizers) == 0; reason != tc.want || gone != (tc.want == "") {
				t.Errorf("got blocking reason %q, finalizer removed = %v", reason, gone)
			}
		})
	}
}

// Whenever a leader stops, the next one must find an object that explains a remaining cordon.
func TestFinalizerOutlivesCordon(t *testing.T) {
	for _, cordoned := range []bool{true, false} {
		node := &corev1.Node{Spec: corev1.NodeSpec{Unschedulable: cordoned}}
		if cordoned {
			node.Annotations = map[string]string{nodewrightv1alpha1.CordonAnnotation("loud"): "true", nodemeta.CordonRecord: "true"}
		}
		nw := worktest.NodeWright("loud")
		nw.Finalizers = []string{nodewrightv1alpha1.Finalizer}
		b := &conflictingClient{stored: *nw}
		c := newManager(t, b, &worktest.Env{})

		rows := []ledger.Row{{Node: node, Entry: ledger.Entry{Observation: ledger.Observation{Observed: planner.NodeSummary{State: planner.Complete}}}}}
		if _, err := c.reconcileFinalizer(t.Context(), &view.NodeWright{Object: nw, Deleting: true}, rows); err != nil {
			t.Fatal(err)
		}
		if kept := len(b.stored.Finalizers) > 0; kept != cordoned {
			t.Errorf("cordoned = %v, but finalizer kept = %v", cordoned, kept)
		}
	}
}
