package ui

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// watched is a simulated cluster with one node, and the snapshots of a user.
type watched struct {
	t         *testing.T
	admin     client.Client
	user      *memapi.Conn
	snapshots *feed[*snapshot]
}

func watchSimulated(t *testing.T, test func(*watched)) {
	memapi.Run(t, 1, func(t *testing.T, api *memapi.API) {
		connect := func(conn *memapi.Conn) client.WithWatch {
			c, err := client.NewWithWatch(conn.Config(), client.Options{Scheme: memapi.NewScheme()})
			must.NoError(t, err)
			return c
		}
		w := &watched{t: t, admin: connect(api.Connect("admin")), user: api.Connect("user")}
		w.addNode("first")
		c := &cluster{
			api: connect(w.user), loader: &fleet.Loader{Kube: kubernetes.NewForConfigOrDie(w.user.Config()), Namespace: "fettle-system"},
			hints: testHints, explain: func(_ context.Context, err error) string { return err.Error() },
		}
		var err error
		w.snapshots, err = c.watchFleet(t.Context())
		must.NoError(t, err)
		test(w)
	})
}

func (w *watched) addNode(name string) {
	must.NoError(w.t, w.admin.Create(w.t.Context(), &corev1.Node{Name: name}))
}

// expect checks the latest snapshot after a time. stale is a part of its cause, or "" if it must be current.
func (w *watched) expect(after time.Duration, stale string, nodes int) *snapshot {
	w.t.Helper()
	time.Sleep(after)
	s, _ := w.snapshots.latest()
	if got := s.overview().Stale; !strings.Contains(got, stale) || stale == "" && got != "" || len(s.objects.Nodes) != nodes {
		w.t.Fatalf("got %d nodes and the cause %q, want %d and %q", len(s.objects.Nodes), got, nodes, stale)
	}
	return s
}

func (w *watched) refuse(refuses func(memapi.Request) bool) {
	w.user.SetFaults(memapi.Faults{Cut: true}) // a watch outlasts its permission
	w.user.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
		if refuses(r) {
			return apierrors.NewForbidden(schema.GroupResource{Resource: r.Resource}, "", errors.New("by the role"))
		}
		return nil
	}})
}

func TestOutageEndsWithAPromptList(t *testing.T) {
	watchSimulated(t, func(w *watched) {
		w.user.SetFaults(memapi.Faults{Cut: true})
		w.addNode("second")
		w.expect(25*time.Second, "refused", 1)
		w.user.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Verb == "list" && r.Resource == "nodes" {
				time.Sleep(2 * time.Second)
			}
			return nil
		}})
		w.expect(1900*time.Millisecond, "refused", 1)
		w.expect(2*time.Second, "", 2)
	})
}

func TestFrozenServerIsOutOfDateAndKeepsItsAlarms(t *testing.T) {
	for offset := time.Duration(0); offset < pollInterval; offset += 1300 * time.Millisecond {
		watchSimulated(t, func(w *watched) {
			before := w.expect(offset, "", 1).overview().Problems
			equal(w.t, "the first problem", before[0].Reason, "NoLeader")
			var frozen atomic.Bool
			frozen.Store(true)
			w.user.SetFaults(memapi.Faults{Hangs: func(memapi.Request) bool { return frozen.Load() }})
			w.expect(11*time.Second, "has not answered", 1)
			equal(w.t, "the first problem", w.expect(2*time.Minute, "has not answered", 1).overview().Problems[0].Reason, "NoLeader")

			frozen.Store(false) // the requests that hang are lost, as on a connection that has died
			w.addNode("second")
			w.expect(listTimeout+2*time.Second, "", 2)
		})
	}
}

func TestOnlyALastingRefusalRemovesTheMap(t *testing.T) {
	watchSimulated(t, func(w *watched) {
		ofNodes := func(r memapi.Request) bool { return r.Resource == "nodes" }
		for _, refuses := range []func(memapi.Request) bool{func(memapi.Request) bool { return true }, ofNodes} {
			w.refuse(refuses)
			equal(w.t, "omitted", len(w.expect(40*time.Second, "while it starts", 1).omitted), 0)
			w.user.SetFaults(memapi.Faults{})
			w.expect(2*time.Second, "", 1)
		}
		w.refuse(ofNodes)
		equal(w.t, "omitted", w.expect(session.RefusalTime+5*time.Second, "", 0).omitted, omissions{topicNodes})
		w.user.SetFaults(memapi.Faults{})
		w.expect(refusalInterval+time.Second, "", 1)
	})
}

func TestWatchKeepsOnlyTheSummaryOfAGPUTest(t *testing.T) {
	host := &fleettest.Cluster(t, fleettest.GPUsPassed).Hosts[0]
	trim(host)
	fleettest.InOrder(t, fleettest.AsJSON(t, host), "result:Passed", "!watts")
}
