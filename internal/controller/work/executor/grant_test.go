package executor

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// nodeReader returns a fixed node for every Get.
type nodeReader struct {
	client.Reader
	node corev1.Node
}

func (n nodeReader) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	n.node.DeepCopyInto(into.(*corev1.Node))
	return nil
}

func TestVerifyGrantRevokesGrantOfRecoveredNode(t *testing.T) {
	ready := corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	for _, tc := range []struct {
		name  string
		grant bool // granted because the node was unavailable
		live  corev1.Node
		want  bool
	}{
		{"still cordoned", true, corev1.Node{Spec: corev1.NodeSpec{Unschedulable: true}, Status: ready}, true},
		{"still not ready", true, corev1.Node{}, true},
		{"recovered", true, corev1.Node{Status: ready}, false},
		{"granted within the budget", false, corev1.Node{Status: ready}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := &view.NodeWright{Object: &nodewrightv1alpha1.NodeWright{Name: "tuning"}}
			r := newReconciler(t, env.API{Live: nodeReader{node: tc.live}}, &worktest.Env{})
			g := &ledger.Grant{Compiled: w, ID: "a1", AlreadyUnavailable: tc.grant}
			grant(r, "tuning", g)
			got, err := r.verifyGrant(t.Context(), g)
			if err != nil || got != tc.want {
				t.Errorf("verifyGrant() = %v, %v; want %v", got, err, tc.want)
			}
			s, _ := r.o.Ledger.Get("n0", "tuning")
			if woken := len(r.o.Triggers.Wakes()) == 1; (s.Grant == nil) == tc.want || woken == tc.want {
				t.Errorf("got grant %v, pass scheduled = %v", s.Grant, woken)
			}
		})
	}
}

func TestFleetStopBlocksExtendingDisruptiveAdmission(t *testing.T) {
	planned := &fettlev1alpha1.PlannedWork{NodeWright: "loud", Admission: &fettlev1alpha1.Admission{ID: "a1", Drained: true}}
	for _, tc := range []struct {
		stop       string
		disruptive bool
		want       bool
	}{{"", true, true}, {"Suspended", true, false}, {"Suspended", false, true}} {
		for _, act := range []planner.Action{planner.Renew, planner.Replace} {
			r := newReconciler(t, env.API{}, &worktest.Env{Stop: tc.stop})
			next := planner.Step{Action: act}
			if err := r.execute(t.Context(), &view.NodeWright{Disruptive: tc.disruptive}, planned, &ledger.Entry{}, &admissionState{}, next); err != nil {
				t.Fatal(err)
			}
			if written := len(r.edits) > 0; written != tc.want || !written && r.requeueDelay == 0 {
				t.Errorf("%s with verdict %q, disruptive = %v: got written = %v, requeue after %s", act, tc.stop, tc.disruptive, written, r.requeueDelay)
			}
		}
	}
}

func TestRemoveStaleWorkKeepsWorkOfLiveNode(t *testing.T) {
	work := &fettlev1alpha1.HostWork{Name: "n0", Spec: fettlev1alpha1.HostWorkSpec{NodeUID: "uid-1"}}
	for _, tc := range []struct {
		name    string
		liveUID types.UID
		want    bool
	}{{"node was replaced", "uid-2", true}, {"cached node is stale", "uid-1", false}} {
		t.Run(tc.name, func(t *testing.T) {
			live := nodeReader{node: corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n0", UID: tc.liveUID}}}
			deleted := &deleteCounter{}
			c := newReconciler(t, env.API{Live: live, Client: deleted}, &worktest.Env{}).executor
			removed, err := c.removeStaleWork(t.Context(), &corev1.Node{Name: "n0", UID: "uid-2"}, work)
			if err != nil || removed != tc.want || deleted.count > 0 != tc.want {
				t.Errorf("removeStaleWork() = %v, %v; deleted %d objects", removed, err, deleted.count)
			}
		})
	}
}

// deleteCounter counts Delete calls.
type deleteCounter struct {
	client.Client
	count int
}

func (d *deleteCounter) Delete(context.Context, client.Object, ...client.DeleteOption) error {
	d.count++
	return nil
}
