package scenarios

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func (f *fixture) awaitEventThat(t *testing.T, what string, matches func(eventsv1.Event) bool) {
	t.Helper()
	f.waiter().Observed(t, "an event "+what, func() (bool, string) {
		var list eventsv1.EventList
		must.NoError(t, f.List(t.Context(), &list, client.InNamespace(metav1.NamespaceDefault)))
		var seen []string
		for _, e := range list.Items {
			seen = append(seen, fmt.Sprintf("%s about %s: %s", e.Reason, e.Regarding.Name, e.Note))
		}
		return slices.ContainsFunc(list.Items, matches), strings.Join(seen, "; ")
	})
}

func (f *fixture) waitForEvent(t *testing.T, about, reason, action, note string) {
	t.Helper()
	f.awaitEventThat(t, fmt.Sprintf("%s about %s containing %q", reason, about, note), func(e eventsv1.Event) bool {
		regards := e.Regarding.Name == about && e.Regarding.UID != ""
		says := e.Reason == reason && e.Action == action && strings.Contains(e.Note, note)
		return regards && says
	})
}

// gauges returns the values of all series of a metric.
func gauges(t *testing.T, c *simcluster.Controller, name string) (values []float64) {
	t.Helper()
	families, err := c.Metrics.Gather()
	must.NoError(t, err)
	for _, family := range families {
		if family.GetName() == name {
			for _, series := range family.GetMetric() {
				values = append(values, series.GetGauge().GetValue())
			}
		}
	}
	return values
}

// mark returns a position for writesSince.
func (f *fixture) mark() int { return len(f.sim.WriteRequests()) }

// writesSince returns the controller's requests to write, except those to its watchdog Lease.
func (f *fixture) writesSince(mark int) controlplane.Requests {
	return f.sim.WriteRequests()[mark:].By(simcluster.ControllerUser).Where(func(r memapi.Request) bool { return r.Name != fettlev1alpha1.CanaryLease })
}

// writesDuring lets the controller settle, and returns its writes during the following d.
func (f *fixture) writesDuring(d time.Duration) controlplane.Requests {
	f.settle()
	mark := f.mark()
	time.Sleep(d)
	return f.writesSince(mark)
}

// denyWrites rejects the writes to a resource, as a quota or an admission policy would.
func denyWrites(resource string) memapi.Faults {
	return memapi.Faults{Intercept: func(r memapi.Request) error {
		if r.Resource == resource && slices.Contains([]string{"create", "update", "patch"}, r.Verb) {
			return apierrors.NewForbidden(schema.GroupResource{Resource: resource}, r.Name, errors.New("a change freeze"))
		}
		return nil
	}}
}

// observedConfig returns a connection for a controller that passes each response to observe first.
func (f *fixture) observedConfig(observe func(*http.Request, *http.Response)) *rest.Config {
	config := rest.CopyConfig(f.config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return observedTransport{next, observe} })
	return config
}

type observedTransport struct {
	next    http.RoundTripper
	observe func(*http.Request, *http.Response)
}

func (o observedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := o.next.RoundTrip(r)
	if err == nil {
		o.observe(r, response)
	}
	return response, err
}
