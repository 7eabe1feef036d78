package server

import (
	"bytes"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
)

// scrape requests and parses the metrics.
func scrape(t *testing.T, agent api.Agent, store *HealthStore, source Source) map[string]*dto.MetricFamily {
	t.Helper()
	worker := newFakeWorker()
	worker.status.NodeWrights[0].Packages[0].Desired, worker.status.NodeWrights[0].Packages[0].CheckedAt = "Applied", noon
	response := httptest.NewRecorder()
	server := New(Options{Agent: agent, Store: store, Source: source, Work: worker, Log: slog.New(slog.DiscardHandler)})
	server.metricsHandler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	parser := expfmt.NewTextParser(model.UTF8Validation)
	found, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestExposedMetricsMatchTable(t *testing.T) {
	agent, store, source := newFixture()
	found := scrape(t, agent, store, source)
	var families []*dto.MetricFamily
	for _, m := range metrics {
		f := found[m.name]
		if f == nil {
			t.Errorf("%s is in the table and was not exposed", m.name)
			continue
		}
		families = append(families, f)
		delete(found, m.name)
		if got := strings.ToLower(f.GetType().String()); got != string(m.kind) || !strings.HasPrefix(m.help, strings.TrimSuffix(f.GetHelp(), ".")) {
			t.Errorf("%s has type %s and help %q", m.name, got, f.GetHelp())
		}
		for _, each := range f.GetMetric() {
			var labels []string
			for _, l := range each.GetLabel() {
				labels = append(labels, l.GetName())
			}
			if !slices.Equal(labels, slices.Sorted(slices.Values(m.labels))) {
				t.Errorf("%s has labels %q, want %q", m.name, labels, m.labels)
			}
		}
	}
	for _, name := range []string{
		"go_goroutines", "go_threads", "process_cpu_seconds_total", "process_resident_memory_bytes", "process_open_fds", "process_start_time_seconds",
	} {
		if found[name] == nil {
			t.Errorf("%s is missing", name)
		}
	}
	maps.DeleteFunc(found, func(name string, _ *dto.MetricFamily) bool {
		return strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_")
	})
	if len(found) > 0 {
		t.Errorf("exposed and not in the table: %q", slices.Sorted(maps.Keys(found)))
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

// values returns the samples of a metric by their label values, in the order of the labels in the table.
func values(f *dto.MetricFamily) map[string]float64 {
	found := map[string]float64{}
	for _, m := range f.GetMetric() {
		names := metrics[slices.IndexFunc(metrics, func(m metric) bool { return m.name == f.GetName() })].labels
		labels := make([]string, len(names))
		for _, l := range m.GetLabel() {
			labels[slices.Index(names, l.GetName())] = l.GetValue()
		}
		found[strings.Join(labels, " ")] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
	}
	return found
}

func TestMetricValues(t *testing.T) {
	agent, store, source := newFixture()
	source.change(func(s *fakeSource) {
		s.counters.RenewalsStored = Histogram{Bounds: []float64{0.1, 1}, Cumulative: []uint64{2, 3}, Count: 4, Sum: 5 * time.Second}
	})
	found := scrape(t, agent, store, source)
	for _, tc := range []struct {
		metric, labels string
		want           float64
	}{
		{"fettle_agent_info", "v1.2.3 gpu-17 Service b", 1},
		{"fettle_check_status", "cni-config fettle.dev/NetworkReady fatal", 1},
		{"fettle_check_status", "cni-config fettle.dev/NetworkReady ok", 0},
		{"fettle_check_dry_run", "root-filesystem", 1},
		{"fettle_check_last_look_timestamp_seconds", "root-filesystem", float64(noon.Unix())},
		{"fettle_check_looks_total", "cni-config fatal", 1},
		{"fettle_condition_status", "fettle.dev/NetworkReady False", 1},
		{"fettle_condition_status", "fettle.dev/NetworkReady True", 0},
		{"fettle_config_valid", "", 1},
		{"fettle_config_restart_needed", "", 0},
		{"fettle_lease_held", "", 1},
		{"fettle_lease_failures_total", "", 1},
		{"fettle_api_calls_total", "report refused", 5},
		{"fettle_lease_renewed_timestamp_seconds", "", float64(noon.Unix() + 3)},
		{"fettle_work_state", "Running", 1},
		{"fettle_work_state", "StateLost", 0},
		{"fettle_work_plan_faults", "", 0},
		{"fettle_work_nodewright_status", "gpu erroring", 1},
		{"fettle_work_nodewright_status", "gpu complete", 0},
		{"fettle_work_package_done", "gpu tuning 1.2.3", 0},
		{"fettle_work_package_failed", "gpu tuning 1.2.3", 1},
		{"fettle_work_package_drifted", "gpu tuning 1.2.3", 1},
		{"fettle_work_stages_total", "gpu tuning config failed", 4},
		{"fettle_credential_expiry_timestamp_seconds", "", float64(noon.Add(24 * time.Hour).Unix())},
	} {
		got, ok := values(found[tc.metric])[tc.labels]
		if !ok || got != tc.want {
			t.Errorf("%s{%s} is %v, want %v, of %v", tc.metric, tc.labels, got, tc.want, values(found[tc.metric]))
		}
	}
	for _, m := range found["fettle_check_duration_seconds"].GetMetric() {
		if h := m.GetHistogram(); m.GetLabel()[0].GetValue() == "root-filesystem" &&
			(h.GetSampleCount() != 1 || h.GetSampleSum() != 0.25 || h.GetBucket()[2].GetCumulativeCount() != 0 || h.GetBucket()[3].GetCumulativeCount() != 1) {
			t.Errorf("%v", h)
		}
	}
	for _, m := range found["fettle_lease_renewal_duration_seconds"].GetMetric() {
		if h := m.GetHistogram(); m.GetLabel()[0].GetValue() == "stored" &&
			(h.GetSampleCount() != 4 || h.GetSampleSum() != 5 || h.GetBucket()[0].GetCumulativeCount() != 2 || h.GetBucket()[2].GetCumulativeCount() != 4) {
			t.Errorf("%v", h)
		}
	}
}

func TestConfigurationMetrics(t *testing.T) {
	for name, tc := range map[string]struct {
		now    api.Configuration
		metric string
		want   float64
	}{
		"rejected":                  {api.Configuration{Error: "interval is wrong"}, "fettle_config_valid", 0},
		"rejected needs no restart": {api.Configuration{Error: "interval is wrong"}, "fettle_config_restart_needed", 0},
		"pending restart is valid":  {api.Configuration{RestartNeeded: []string{"nodeName"}}, "fettle_config_valid", 1},
		"restart needed":            {api.Configuration{RestartNeeded: []string{"nodeName"}}, "fettle_config_restart_needed", 1},
	} {
		agent, store, source := newFixture()
		source.change(func(s *fakeSource) { s.config = tc.now })
		if got := values(scrape(t, agent, store, source)[tc.metric])[""]; got != tc.want {
			t.Errorf("%s: %s is %v", name, tc.metric, got)
		}
	}
}

func TestNoClusterMetricsWithoutCluster(t *testing.T) {
	agent, store, source := newFixture()
	source.cluster, source.credential = nil, nil
	for name := range scrape(t, agent, store, source) {
		for _, prefix := range []string{"fettle_lease", "fettle_publish", "fettle_cluster", "fettle_credential", "fettle_events", "fettle_api"} {
			if strings.HasPrefix(name, prefix) {
				t.Errorf("%s is exposed", name)
			}
		}
	}
}

func TestLabelValuesAreEscaped(t *testing.T) {
	for text, want := range map[string]string{`a "b" \n\`: `a "b" \n\`, "a\nb": "a\nb", "\xff": "�", "": ""} {
		agent, store, source := newFixture()
		agent.Node = text
		for _, label := range scrape(t, agent, store, source)["fettle_agent_info"].GetMetric()[0].GetLabel() {
			if label.GetName() == "node" && label.GetValue() != want {
				t.Errorf("%q is read as %q", text, label.GetValue())
			}
		}
	}
}

func TestHealthStoreCountsTransitions(t *testing.T) {
	b := NewHealthStore()
	b.SetChecks([]health.Check{{Name: "a", Condition: "X"}, {Name: "b", Condition: "Y"}})
	report := func(v health.Verdict) {
		b.SetReport(health.Report{Checks: []health.CheckState{{Name: "a", Verdict: v}}})
	}
	report(health.Unknown)
	report(health.Unknown)
	report(health.OK)
	report(health.Fatal)
	b.RecordRun("gone", health.Result{}, noon, 0)
	b.RecordRun("b", health.Result{Verdict: health.OK}, noon, time.Minute)
	transitions := map[string]uint64{}
	count := func(check string, t *checkStats) { transitions[check] = t.transitions }
	b.forEachCheck(count)
	if want := map[string]uint64{"a": 2, "b": 0}; !maps.Equal(transitions, want) {
		t.Errorf("got %v, want %v", transitions, want)
	}
	b.SetChecks([]health.Check{{Name: "a", Condition: "X"}, {Name: "c", Condition: "Y"}})
	transitions = map[string]uint64{}
	b.forEachCheck(count)
	if want := map[string]uint64{"a": 2, "c": 0}; !maps.Equal(transitions, want) {
		t.Errorf("after a reload: got %v, want %v", transitions, want)
	}
}

func TestDescribeMetrics(t *testing.T) {
	var out bytes.Buffer
	if err := DescribeMetrics(&out); err != nil {
		t.Fatal(err)
	}
	if rows := strings.Count(out.String(), "|\n"); rows != len(metrics)+2 {
		t.Errorf("%d rows", rows)
	}
	if want := "| `fettle_check_looks_total` | counter | `check`, `result` |"; !strings.Contains(out.String(), want) {
		t.Errorf("no %s in\n%s", want, out.String())
	}
}
