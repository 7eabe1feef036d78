package chart

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// These are defaults of Prometheus.
const (
	// forGracePeriod is the least `for` of an alert whose state survives a restart.
	forGracePeriod = 10 * time.Minute
	resendDelay    = time.Minute
	// alertLifetime is how long Alertmanager keeps an alert after its last message.
	alertLifetime = 4 * resendDelay
)

// TestAlertsOutlastARestart adds up the longest time without a message to Alertmanager, for the restarts that the manual allows.
func TestAlertsOutlastARestart(t *testing.T) {
	t.Parallel()
	duration := func(text string) time.Duration {
		d, err := time.ParseDuration(text)
		must.NoError(t, err)
		return d
	}
	for _, group := range decode[ruleFile](t, monitoringFiles(t, "prometheus")["alerts.yaml"]).Groups {
		interval := duration(group.Interval)
		for _, rule := range group.Rules {
			downtime := time.Minute
			if rule.Alert == "FettleTicket" {
				downtime = 2 * time.Minute
			}
			firesAgain := interval + duration(rule.For)
			if duration(rule.For) >= forGracePeriod {
				firesAgain = 3 * interval // Prometheus restores the state after the second evaluation
			}
			if silence := resendDelay + interval + downtime + firesAgain; silence > alertLifetime {
				t.Errorf("a restart of %s can resolve %s, because Alertmanager gets no message for %s", downtime, rule.Alert, silence)
			}
		}
	}
}

// lastAlertMessage returns when Alertmanager last got its only alert, or zero.
func lastAlertMessage(t *testing.T, alertmanager string) time.Time {
	t.Helper()
	response, err := http.Get("http://" + alertmanager + "/api/v2/alerts")
	must.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must.NoError(t, err)
	if alerts := decode[[]struct{ UpdatedAt time.Time }](t, string(body)); len(alerts) == 1 {
		return alerts[0].UpdatedAt
	}
	return time.Time{}
}

// TestTicketSurvivesARestartOfPrometheus uses the shipped delay. The database begins with a ticket that is an hour old, so nothing waits
// for that delay.
func TestTicketSurvivesARestartOfPrometheus(t *testing.T) {
	t.Parallel()
	rules := write(t, monitoringFiles(t, "prometheus")["alerts.yaml"])
	prometheusBinary(t)
	const ticket = `job="fettle-controller",node="gpu",reason="FanFailed"`
	database := t.TempDir()
	now := time.Now().Unix()
	history := fmt.Sprintf("fettle_ticket{%s} 1 %d\nALERTS_FOR_STATE{alertname=\"FettleTicket\",severity=\"warning\",%[1]s} %[3]d %[2]d\n# EOF\n", ticket, now-1, now-3600)
	promtool(t, "tsdb", "create-blocks-from", "openmetrics", write(t, history), database)

	controller := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "fettle_ticket{node=\"gpu\",reason=\"FanFailed\"} 1\nfettle_series_omitted{metric=\"fettle_ticket\"} 0\n")
	}))
	t.Cleanup(controller.Close)
	r := &receiver{}
	alertmanager := startAlertmanager(t, r)
	// Prometheus takes five seconds to find Alertmanager. An earlier message is lost, and the next follows only after a minute.
	const evaluation = 3 * time.Second
	run := func(flags ...string) prometheus {
		return runPrometheusWith(t, append(flags, "--storage.tsdb.path="+database), evaluation, object{
			"scrape_configs": []object{{"job_name": "fettle-controller", "static_configs": []object{{"targets": []string{controller.Listener.Addr().String()}}}}},
			"alerting":       object{"alertmanagers": []object{{"static_configs": []object{{"targets": []string{alertmanager}}}}}},
		}, rules)
	}

	first := run("--rules.alert.for-grace-period=1s") // it takes over the history whatever the delay is
	r.expect(t, "Node gpu needs a person", "firing gpu")
	first.Stop(time.Minute)
	stopped := time.Now()

	second := run()
	evaluated := fmt.Sprintf(`timestamp(ALERTS{alertname="FettleTicket"}) > %.3f`, float64(stopped.UnixMilli())/1000)
	second.awaitSeries(t, evaluated)
	if pending := second.query(t, evaluated+` and on (alertstate) ALERTS{alertname="FettleTicket",alertstate="pending"}`); len(pending) > 0 {
		t.Fatalf("the ticket's delay has started again, so Alertmanager will resolve it: %v", pending)
	}
	await.That(t, "Alertmanager gets the same alert again", func() bool { return lastAlertMessage(t, alertmanager).After(stopped) })
	r.expect(t, "")
}
