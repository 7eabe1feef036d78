package executor

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// A plan that does not fit into the HostWork is logged once, whichever component rejects it.
func TestOversizedPlanDoesNotBlockOtherEdits(t *testing.T) {
	plane := controlplane.ForTest(t, controlplane.Options{})
	if err := plane.Apply(t.Context(), "../../../../deploy/crds"); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, plane.Config())
	node := f.node(t, "n0")
	const capacity = 3 // how many plans of this size fit
	value := strings.Repeat("x", 450<<10)
	for _, tc := range []struct {
		name  string
		plans int
	}{
		{"rejected by etcd", 4},
		{"rejected by the etcd client", 5},
		{"rejected by the API server", 8},
	} {
		t.Run(tc.name, func(t *testing.T) {
			work := &fettlev1alpha1.HostWork{Name: "n0", Spec: fettlev1alpha1.HostWorkSpec{
				NodeUID: node.UID, FormatVersion: fettlev1alpha1.HostWorkFormat, Work: []fettlev1alpha1.PlannedWork{{NodeWright: "zeal", UID: "uid-z", Revision: "r"}}}}
			f.create(t, work)
			t.Cleanup(func() {
				if err := f.Delete(context.Background(), work); err != nil {
					t.Error(err)
				}
			})
			var logged atomic.Int32
			log := funcr.New(func(_, args string) {
				if strings.Contains(args, "cannot write plan") {
					logged.Add(1)
				}
			}, funcr.Options{})
			c := newReconciler(t, env.API{Live: f, Client: f, Events: events.NewQueue(f, "test", func() bool { return true }, log)}, &worktest.Env{}).executor
			c.o.Log = log
			snap := &view.Snapshot{ByName: map[string]*view.NodeWright{}}
			var puts []planEdit
			for i := range tc.plans {
				name := fmt.Sprintf("w%d", i)
				snap.ByName[name] = &view.NodeWright{Object: worktest.NodeWright(name)}
				puts = append(puts, planEdit{nodeWright: name, index: i, put: &fettlev1alpha1.PlannedWork{NodeWright: name, UID: "uid-w", Revision: "r", Sealed: map[string]string{"tuning/TOKEN": value}}})
			}
			for _, edits := range [][]planEdit{append([]planEdit{{nodeWright: "zeal", hold: new("Paused")}}, puts...), puts[capacity:]} {
				r := &nodeReconciler{o: &c.o, executor: c, snapshot: snap, node: node, work: f.work(t, "n0"), edits: edits}
				if err := r.write(t.Context()); err != nil {
					t.Fatal(err)
				}
				if written := f.work(t, "n0"); len(written.Spec.Work) != capacity+1 || view.PlannedOf(written, "zeal").Hold != "Paused" {
					t.Errorf("got %d plans, want all that fit and the hold", len(written.Spec.Work))
				}
				if r.requeueDelay != env.WriteRetry {
					t.Errorf("requeue delay = %s, want env.WriteRetry", r.requeueDelay)
				}
			}
			for i := range puts {
				entry, _ := c.o.Ledger.Get("n0", puts[i].nodeWright)
				if rejected := entry.Obstacle.Reason == status.TooLarge; rejected != (i >= capacity) {
					t.Errorf("plan %d has unexpected obstacle %+v", i, entry.Obstacle)
				}
			}
			if times := int(logged.Load()); times != tc.plans-capacity {
				t.Errorf("%d plans do not fit, but %d were logged", tc.plans-capacity, times)
			}
		})
	}
}

func TestIsTooLarge(t *testing.T) {
	for _, tc := range []struct {
		name string
		err  error
		want bool
	}{
		{"no error", nil, false},
		{"API server size limit", apierrors.NewRequestEntityTooLargeError("limit is 3145728"), true},
		{"etcd size limit", storageError("etcdserver: request is too large"), true},
		{"etcd client size limit", storageError("rpc error: code = ResourceExhausted desc = trying to send message larger than max (2304000 vs. 2097152)"), true},
		{"etcd timeout", storageError("etcdserver: request timed out"), false},
		{"concurrent modification", errPlansChanged, false},
	} {
		if got := isTooLarge(tc.err); got != tc.want {
			t.Errorf("%s: isTooLarge() = %v, want the opposite", tc.name, got)
		}
	}
}

// storageError returns a storage error as the API server reports it.
func storageError(message string) error {
	return fmt.Errorf("write HostWork n0: %w", &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusInternalServerError, Message: message}})
}
