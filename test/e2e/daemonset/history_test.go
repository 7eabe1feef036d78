package daemonset

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// history records every version of the Node, its Host and its Lease, so that a test sees states that polling would
// miss.
type history struct {
	mu          sync.Mutex
	versions    []version
	watchErrors []string
}

// version is one stored version of a Node, Host or Lease. Revisions order all three kinds, because they come from the
// same etcd.
type version struct {
	revision int64
	at       time.Time // when the test received it, by the test host's clock
	node     *corev1.Node
	host     *fettlev1alpha1.Host
	lease    *coordinationv1.Lease
}

// record starts a history with the current objects. It records until the test ends.
func (w *fixture) record(t *testing.T) *history {
	t.Helper()
	c, err := client.NewWithWatch(w.ControlPlane.Config(), client.Options{Scheme: w.Client.Scheme()})
	must.NoError(t, err)
	h := &history{}
	named := client.MatchingFields{"metadata.name": nodeName}
	for list, options := range map[client.ObjectList][]client.ListOption{
		&corev1.NodeList{}:          {named},
		&fettlev1alpha1.HostList{}:  {named},
		&coordinationv1.LeaseList{}: {named, client.InNamespace(fettlev1alpha1.LeaseNamespace)},
	} {
		events, err := c.Watch(t.Context(), list, options...)
		must.NoError(t, err)
		t.Cleanup(events.Stop)
		go h.listen(t.Context(), events)
	}
	h.catchUp(t, w)
	return h
}

func (h *history) listen(ctx context.Context, events watch.Interface) {
	for event := range events.ResultChan() {
		h.add(event)
	}
	if ctx.Err() == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.watchErrors = append(h.watchErrors, "a watch ended early")
	}
}

func (h *history) add(event watch.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	v := version{at: time.Now()}
	object, ok := event.Object.(client.Object)
	if !ok {
		h.watchErrors = append(h.watchErrors, fmt.Sprintf("unexpected watch event %+v", event.Object))
		return
	}
	v.revision, _ = strconv.ParseInt(object.GetResourceVersion(), 10, 64)
	switch o := event.Object.(type) {
	case *corev1.Node:
		v.node = o
	case *fettlev1alpha1.Host:
		v.host = o
	case *coordinationv1.Lease:
		v.lease = o
	}
	h.versions = append(h.versions, v)
}

// read waits until the history has the current objects, and returns all versions in the order in which they were
// stored.
func (h *history) read(t *testing.T, w *fixture) []version {
	t.Helper()
	h.catchUp(t, w)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.watchErrors) > 0 {
		t.Fatal(h.watchErrors)
	}
	all := slices.Clone(h.versions)
	slices.SortFunc(all, func(a, b version) int { return int(a.revision - b.revision) })
	return all
}

func (h *history) catchUp(t *testing.T, w *fixture) {
	t.Helper()
	node := w.node(t)
	host, err := w.GetHost(t.Context(), nodeName)
	must.NoError(t, err)
	lease, err := w.lease(t.Context())
	must.NoError(t, err)
	for _, object := range []client.Object{node, host, lease} {
		await.For(t, "the history to catch up", func(context.Context) error {
			h.mu.Lock()
			defer h.mu.Unlock()
			for _, v := range h.versions {
				if fmt.Sprint(v.revision) == object.GetResourceVersion() {
					return nil
				}
			}
			return fmt.Errorf("%T at revision %s is not in the history (watch errors: %v)", object, object.GetResourceVersion(), h.watchErrors)
		})
	}
}

// countHeartbeats returns the number of distinct renewal times of the Lease.
func countHeartbeats(versions []version) int {
	seen := map[string]bool{}
	for _, v := range versions {
		if v.lease != nil && v.lease.Spec.RenewTime != nil {
			seen[v.lease.Spec.RenewTime.String()] = true
		}
	}
	return len(seen)
}

// assertNeverSilent fails the test if any version shows the agent as silent.
func assertNeverSilent(t *testing.T, versions []version) {
	t.Helper()
	for _, v := range versions {
		if v.node != nil {
			for _, name := range conditionTypes {
				if c := stack.FindCondition(v.node, name); c == nil || c.Status == corev1.ConditionUnknown {
					t.Errorf("at %s condition %s was %+v", v.at.Format(time.TimeOnly), name, c)
				}
			}
		}
		if v.host != nil {
			for _, c := range v.host.Status.Conditions {
				if c.Type == fettlev1alpha1.HostReady && c.Status != "True" {
					t.Errorf("at %s the Host had the condition %+v", v.at.Format(time.TimeOnly), c)
				}
			}
		}
	}
}
