package metrics

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

type rule = readinessv1alpha1.NodeReadinessRule

func ruleNamed(name string) rule {
	return rule{
		Name: name, UID: types.UID(name), Generation: 2,
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{EnforcementMode: readinessv1alpha1.EnforcementModeBootstrapOnly},
		Status: readinessv1alpha1.NodeReadinessRuleStatus{
			ObservedGeneration: 2, UnseenConditionTypes: []string{"example.com/Typo"},
			Nodes:      &readinessv1alpha1.NodeCounts{Selected: 9, Unknown: 5, Ready: 4, Held: 3, Spared: 2, Failed: 1},
			Conditions: []metav1.Condition{{Type: "Ready", Status: metav1.ConditionTrue}},
		},
	}
}

// fixture is a registered Metrics with the cluster state that it reads.
type fixture struct {
	*Metrics
	registry *prometheus.Registry
	leading  bool
	rules    []rule
	rollouts []status.Report
	repairs  Repairs
	fleet    *ticket.Fleet
}

func newFixture(t *testing.T) *fixture {
	r := &fixture{Metrics: New(), registry: prometheus.NewPedanticRegistry(), leading: true}
	if err := r.registry.Register(r.Metrics); err != nil {
		t.Fatal(err)
	}
	r.SetCluster(Cluster{
		Capacity: NewCapacityMeter(func() bool { return true }),
		Leading:  func() bool { return r.leading },
		Rules:    func() []rule { return r.rules },
		Agents:   func() map[liveness.State]int { return map[liveness.State]int{liveness.Alive: 7} },
		Fleet: func() breaker.Report {
			return breaker.Report{Verdict: breaker.Partial, Agents: 8, Stale: 4, Waiting: 2, PlannedDowntime: 1, WatchdogAge: 1500 * time.Millisecond}
		},
		Rollouts: func() []status.Report { return r.rollouts },
		Repairs:  func() Repairs { return r.repairs },
		Tickets:  func() *ticket.Fleet { return r.fleet },
		Liveness: func() monitor.Stats {
			return monitor.Stats{Silences: 3, Recoveries: 1, Refuted: 5, WatchdogFailures: 6}
		},
	})
	return r
}

func (r *fixture) gather(t *testing.T) []*dto.MetricFamily {
	families, err := r.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// scrape returns the samples in text format, without comments.
func (r *fixture) scrape(t *testing.T) []string {
	var out bytes.Buffer
	for _, family := range r.gather(t) {
		if _, err := expfmt.MetricFamilyToText(&out, family); err != nil {
			t.Fatal(err)
		}
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "#") })
}

// populateAll gives every metric in the table a value.
func (r *fixture) populateAll() {
	r.rules = []rule{ruleNamed("a")}
	r.ObserveReaction(Add, time.Second)
	r.CountTaintOperation("a", Add)
	r.CountWriteFailure("a", "Forbidden")
	r.ObserveBootstrap("a", time.Minute)
	sendRequest(r.Metrics, http.MethodGet, "/api/v1/nodes/n", http.StatusOK)
	r.rollouts = []status.Report{rolloutNamed("nw")}
	r.repairs = someRepairs()
	r.fleet = incidentOn(1)
	r.repairs.Requests = missedOn(r.fleet, 1)
	r.observeEscalation()
	r.ObserveTransition(planner.NodeSummary{Phase: planner.PhaseDraining, State: planner.Working}, planner.NodeSummary{Phase: planner.PhaseWorking, State: planner.Working}, epoch, epoch.Add(time.Minute))
}

func TestEveryMetricInTableIsExported(t *testing.T) {
	r := newFixture(t)
	r.populateAll()
	var exported []string
	for _, family := range r.gather(t) {
		exported = append(exported, family.GetName())
		i := slices.IndexFunc(table, func(m *metric) bool { return m.name == family.GetName() })
		if i < 0 {
			t.Errorf("%s is not in the table", family.GetName())
			continue
		}
		if want := strings.ToUpper(string(table[i].kind)); family.GetType().String() != want {
			t.Errorf("%s is a %s, want %s", family.GetName(), family.GetType(), want)
		}
	}
	for _, m := range table {
		if !slices.Contains(exported, m.name) {
			t.Errorf("%s is not exported", m.name)
		}
	}
	problems, err := promlint.NewWithMetricFamilies(r.gather(t)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if strings.HasPrefix(p.Metric, "nodewright_") { // these names match NVIDIA's operator
			continue
		}
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

func TestValues(t *testing.T) {
	r := newFixture(t)
	r.populateAll()
	r.CountTaintOperation("", Remove)
	r.ObserveBootstrap("a", -1)
	samples := r.scrape(t)
	for _, want := range []string{
		`fettle_controller_leading 1`,
		`fettle_rule_info{dry_run="false",enforcement_mode="bootstrap-only",rule="a",suspended="false"} 1`,
		`fettle_rule_current{rule="a"} 1`,
		`fettle_rule_nodes{rule="a",state="ready"} 4`,
		`fettle_rule_nodes{rule="a",state="held"} 3`,
		`fettle_rule_nodes{rule="a",state="spared"} 2`,
		`fettle_rule_nodes{rule="a",state="unknown"} 5`,
		`fettle_rule_nodes{rule="a",state="failed"} 1`,
		`fettle_rule_condition_status{rule="a",status="True",type="Ready"} 1`,
		`fettle_rule_condition_status{rule="a",status="False",type="Ready"} 0`,
		`fettle_rule_unseen_condition_types{rule="a"} 1`,
		`fettle_rule_write_failures_total{reason="Forbidden",rule="a"} 1`,
		`fettle_taint_operations_total{operation="add",rule="a"} 1`,
		`fettle_taint_operations_total{operation="remove",rule="a"} 0`, // initialized to 0
		`fettle_taint_operations_total{operation="remove",rule=""} 1`,
		`fettle_bootstrap_completed_total{rule="a"} 2`,
		`fettle_bootstrap_duration_seconds_count{rule="a"} 1`,
		`fettle_bootstrap_duration_seconds_sum{rule="a"} 60`,
		`fettle_node_reaction_seconds_count{operation="add"} 1`,
		`fettle_agents{state="Alive"} 7`,
		`fettle_agents{state="Silent"} 0`,
		`fettle_fleet_verdict{verdict="Partial"} 1`,
		`fettle_fleet_verdict{verdict="Blind"} 0`,
		`fettle_fleet_overridden 0`,
		`fettle_fleet_agents{state="expected"} 8`,
		`fettle_fleet_agents{state="stale"} 4`,
		`fettle_fleet_agents{state="waiting"} 2`,
		`fettle_fleet_agents{state="away"} 1`,
		`fettle_silences_total 3`,
		`fettle_recoveries_total 1`,
		`fettle_silence_confirmations_total{result="refuted"} 5`,
		`fettle_canary_age_seconds 1.5`,
		`fettle_canary_renewals_total{result="failed"} 6`,
		`fettle_api_requests_total{resource="nodes",result="answered",verb="get"} 1`,
	} {
		if !slices.Contains(samples, want) {
			t.Errorf("missing sample %s in\n%s", want, strings.Join(samples, "\n"))
		}
	}
}

func TestRuleSeriesAreDeletedWithRule(t *testing.T) {
	r := newFixture(t)
	r.populateAll()
	r.CountTaintOperation("gone-before-the-first-scrape", Add)
	r.scrape(t)
	r.rules = []rule{ruleNamed("b")}
	for _, sample := range r.scrape(t) {
		if strings.Contains(sample, `rule="a"`) || strings.Contains(sample, "gone-before") {
			t.Errorf("sample still exported: %s", sample)
		}
	}
	r.rules = nil
	r.scrape(t)
	if left := r.trackedRuleNames(); len(left) > 0 {
		t.Errorf("rules still tracked: %v", left)
	}
}

func TestNonLeaderExportsNoClusterState(t *testing.T) {
	r := newFixture(t)
	r.rules, r.rollouts, r.repairs = []rule{ruleNamed("a")}, []status.Report{rolloutNamed("nw")}, someRepairs()
	r.leading = false
	for _, sample := range r.scrape(t) {
		if !strings.HasPrefix(sample, "fettle_controller_") {
			t.Errorf("unexpected sample: %s", sample)
		}
	}
}

func TestNoPerNodeSeries(t *testing.T) {
	for _, m := range table {
		if m.name == ticketMetric || m.name == faultMetric || m == missedRequests { // other tests check their limits
			continue
		}
		for _, label := range m.labels {
			if label == "node" || label == "message" {
				t.Errorf("%s has the forbidden label %s", m.name, label)
			}
		}
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (a roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return a(r) }

func sendRequest(m *Metrics, method, url string, status int) {
	request := httptest.NewRequest(method, url, nil)
	next := roundTripFunc(func(*http.Request) (*http.Response, error) {
		if status == 0 {
			return nil, errors.New("refused")
		}
		return &http.Response{StatusCode: status, Body: http.NoBody}, nil
	})
	_, _ = m.Transport(next).RoundTrip(request) //nolint:bodyclose // it has none
}

func TestRequests(t *testing.T) {
	for _, tc := range []struct {
		method, url string
		status      int
		verb        string
		resource    string
		result      string
	}{
		{"GET", "/api/v1/nodes?limit=500", 200, "list", "nodes", "answered"},
		{"GET", "/api/v1/nodes?allowWatchBookmarks=true&watch=true", 200, "watch", "nodes", "answered"},
		{"GET", "/api/v1/nodes/a", 404, "get", "nodes", "refused"},
		{"PATCH", "/api/v1/nodes/a", 422, "patch", "nodes", "conflict"},
		{"PATCH", "/api/v1/nodes/a/status", 409, "patch", "nodes/status", "conflict"},
		{"POST", "/apis/events.k8s.io/v1/namespaces/default/events", 422, "create", "events", "refused"},
		{"POST", "/apis/events.k8s.io/v1/namespaces/default/events", 429, "create", "events", "throttled"},
		{"PUT", "/apis/coordination.k8s.io/v1/namespaces/fettle-system/leases/fettle-controller", 500, "update", "leases", "failed"},
		{"PUT", "/apis/readiness.node.x-k8s.io/v1alpha1/nodereadinessrules/a/status", 0, "update", "nodereadinessrules/status", "unanswered"},
		{"GET", "/api/v1/namespaces/fettle-system", 200, "get", "namespaces", "answered"},
		{"DELETE", "/api/v1/nodes/a", 200, "delete", "nodes", "answered"},
		{"DELETE", "/api/v1/nodes", 200, "deletecollection", "nodes", "answered"},
		{"GET", "/apis/fettle.dev/v1alpha1", 200, "get", "discovery", "answered"},
		{"GET", "/", 200, "get", "discovery", "answered"},
	} {
		t.Run(tc.method+" "+tc.url, func(t *testing.T) {
			r := newFixture(t)
			sendRequest(r.Metrics, tc.method, tc.url, tc.status)
			want := fmt.Sprintf(`fettle_api_requests_total{resource=%q,result=%q,verb=%q} 1`, tc.resource, tc.result, tc.verb)
			if samples := r.scrape(t); !slices.Contains(samples, want) {
				t.Errorf("missing sample %s in\n%s", want, strings.Join(samples, "\n"))
			}
		})
	}
}

var update = flag.Bool("update", false, "regenerate the reference page")

func TestPageIsCurrent(t *testing.T) {
	const path = "../../../docs/reference/controller-metrics.md"
	if *update {
		if err := os.WriteFile(path, []byte(page()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != page() {
		t.Errorf("%s is out of date; run make generate", path)
	}
}

func TestEquivalentsReferToExistingMetrics(t *testing.T) {
	name := regexp.MustCompile(`fettle_[a-z_]+`)
	for _, e := range equivalents {
		for _, ours := range name.FindAllString(e.ours+" "+e.note, -1) {
			if !slices.ContainsFunc(table, func(m *metric) bool { return m.name == ours }) {
				t.Errorf("%s maps to %s, which is not in the table", e.theirs, ours)
			}
		}
	}
}

// BenchmarkScrape shows that the cost of a scrape grows with the number of rules.
func BenchmarkScrape(b *testing.B) {
	for _, rules := range []int{1, 20, 200} {
		b.Run(fmt.Sprintf("rules=%d", rules), func(b *testing.B) {
			m, registry := New(), prometheus.NewRegistry()
			registry.MustRegister(m)
			var all []rule
			for i := range rules {
				all = append(all, ruleNamed(fmt.Sprintf("rule-%03d", i)))
			}
			m.SetCluster(Cluster{
				Leading: func() bool { return true }, Rules: func() []rule { return all },
				Agents: func() map[liveness.State]int { return nil }, Fleet: func() breaker.Report { return breaker.Report{} },
				Liveness: func() monitor.Stats { return monitor.Stats{} },
			})
			for b.Loop() {
				if _, err := registry.Gather(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
