package fleet_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/test/must"
)

func TestSafeToSwitchOffNeedsAnActiveController(t *testing.T) {
	const (
		watchdog = `watchdog: {spec: {leaseDurationSeconds: 25, renewTime: "2026-01-01T11:59:56.000000Z"}}`
		released = `leader: {spec: {holderIdentity: "", leaseDurationSeconds: 1}}`
		podsLeft = `maintenances: [{status: {conditions: [{status: "False", message: ns/job remains}]}}]`
	)
	for name, test := range map[string]struct {
		change     string
		err        error
		word, text string
	}{
		"an active leader":                {`{}`, nil, "yes", "yes, safe to switch off"},
		"no leader election":              {`leader: null`, nil, "yes", ""},
		"no leader election any more":     {`leader: {spec: {renewTime: "2026-01-01T11:00:00.000000Z"}}`, nil, "yes", ""},
		"a user whose clock is ahead":     {`{now: "2026-01-01T13:00:00Z", leasesRead: "2026-01-01T12:00:00Z"}`, nil, "yes", ""},
		"a user whose clock is behind":    {`leasesRead: "2026-01-01T13:00:00Z"`, nil, "unknown", "no controller is active"},
		"a leader that has just stopped":  {released, nil, "unknown", "no controller is active"},
		"a leader that was killed":        {`now: "2026-01-01T12:00:15Z"`, nil, "unknown", "no controller is active"},
		"a controller that has never run": {`{leader: null, watchdog: null}`, nil, "unknown", "no controller is active"},
		"a leader without its watchdog":   {`watchdog: {spec: {renewTime: "2026-01-01T11:59:00.000000Z"}}`, nil, "unknown", "does not renew"},
		"a leader that hangs":             {`now: "2026-01-01T12:00:07Z"`, nil, "unknown", "does not renew"},
		"a leader that has just begun":    {`leader: {spec: {acquireTime: "2026-01-01T11:59:58.000000Z"}}`, nil, "unknown", "just started"},
		"a leader that has checked none":  {`watchdog: {metadata: {annotations: {fettle.dev/unconfirmed: "*"}}}`, nil, "unknown", "just started"},
		"a leader that has checked it":    {`watchdog: {metadata: {annotations: {fettle.dev/unconfirmed: "other,another"}}}`, nil, "yes", ""},
		"a role without the Leases":       {`{}`, apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no")), "unknown", "may not get"},
		"a failed read":                   {`{}`, errors.New("etcd is down"), "unknown", "etcd is down"},
		"a no stays":                      {podsLeft, errors.New("etcd is down"), "no", "ns/job remains"},
	} {
		o := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.Emptied, watchdog, test.change)...)
		o.WatchdogError = test.err
		shared := *o
		before := fleettest.AsJSON(t, shared.Maintenances)
		o.DoubtSafety("")
		for _, got := range []fleet.Safety{o.Summarize()[0].SafeToSwitchOff, o.ListMaintenances(false)[0].SafeToSwitchOff} {
			if got.Word() != test.word || !strings.Contains(got.Message, test.text) {
				t.Errorf("%s: got %+v, want %s with %q", name, got, test.word, test.text)
			}
		}
		if fleettest.AsJSON(t, shared.Maintenances) != before {
			t.Errorf("%s: the original objects have changed", name)
		}
	}
}

func TestServerClockFollowsTheResponses(t *testing.T) {
	date := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Date", date.Format(http.TimeFormat)) }))
	defer server.Close()
	var clock fleet.ServerClock
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	must.NoError(t, err)
	response, err := clock.Wrap(server.Client().Transport).RoundTrip(request)
	must.NoError(t, err)
	must.NoError(t, response.Body.Close())
	if got := clock.Now().UTC().Format(time.DateOnly); got != "2001-01-01" {
		t.Errorf("got the day %s", got)
	}
}

// The fixture has the message that earlier controllers have stored, which reads as a no.
func TestSafeNodeHasAMessageThatStartsWithYes(t *testing.T) {
	message := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.Emptied)...).Summarize()[0].SafeToSwitchOff.Message
	if detail := maintenance.SwitchOffCause(message); !strings.HasPrefix(message, "yes") || strings.HasPrefix(detail, "no") {
		t.Errorf("got the message %q with the detail %q", message, detail)
	}
}
