package scenarios

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// scrape returns the samples of a registry by series.
func scrape(t *testing.T, registry *prometheus.Registry) map[string]string {
	t.Helper()
	families, err := registry.Gather()
	must.NoError(t, err)
	var out bytes.Buffer
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&out, family); err != nil {
			t.Fatal(err)
		}
	}
	samples := map[string]string{}
	for line := range strings.Lines(out.String()) {
		if series, value, found := strings.CutLast(line, " "); found && line[0] != '#' {
			samples[series] = strings.TrimSpace(value)
		}
	}
	return samples
}

// TestRuleMetrics checks the metrics while a node passes a continuous and a bootstrap-only rule, and after the rules are deleted.
func TestRuleMetrics(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		leader := f.startController(t)
		waitForMetrics := func(what string, want map[string]string) {
			t.Helper()
			f.waiter().Observed(t, what, func() (bool, string) {
				samples := scrape(t, leader.Metrics)
				for series, value := range want {
					if samples[series] != value {
						return false, fmt.Sprintf("%s is %q, want %q", series, samples[series], value)
					}
				}
				return true, ""
			})
		}

		f.createRule(t, "net", "m")
		f.createRule(t, "boot", "m", bootstrapOnly, func(r *rule) { r.Spec.Conditions[0].Type = "example.com/Boot" })
		f.waitForRuleObserved(t, "net")
		f.waitForRuleObserved(t, "boot")
		f.addNode(t, "n", "m")
		f.waitForTaints(t, "n", "r.example.com/net=pending:NoSchedule", "r.example.com/boot=pending:NoSchedule")
		waitForMetrics("the node is held", map[string]string{
			`fettle_controller_leading`:                                  "1",
			`fettle_rule_nodes{rule="net",state="held"}`:                 "1",
			`fettle_rule_nodes{rule="net",state="ready"}`:                "0",
			`fettle_taint_operations_total{operation="add",rule="net"}`:  "1",
			`fettle_taint_operations_total{operation="add",rule="boot"}`: "1",
			`fettle_bootstrap_completed_total{rule="boot"}`:              "0",
			`fettle_node_reaction_seconds_count{operation="add"}`:        "1",
			`fettle_agents{state="Starting"}`:                            "1",
		})

		f.setCondition(t, "n", network, "True")
		f.setCondition(t, "n", "example.com/Boot", "True")
		f.waitForTaints(t, "n")
		waitForMetrics("the node is released", map[string]string{
			`fettle_rule_nodes{rule="net",state="held"}`:                          "0",
			`fettle_rule_nodes{rule="net",state="ready"}`:                         "1",
			`fettle_rule_condition_status{rule="net",status="True",type="Ready"}`: "1",
			`fettle_rule_current{rule="net"}`:                                     "1",
			`fettle_taint_operations_total{operation="remove",rule="net"}`:        "1",
			`fettle_taint_operations_total{operation="remove",rule="boot"}`:       "1",
			`fettle_bootstrap_completed_total{rule="boot"}`:                       "1",
			`fettle_bootstrap_duration_seconds_count{rule="boot"}`:                "1",
		})
		samples := scrape(t, leader.Metrics)
		patches := 0
		if _, err := fmt.Sscan(samples[`fettle_api_requests_total{resource="nodes",result="answered",verb="patch"}`], &patches); err != nil || patches < 2 || patches > 3 {
			t.Errorf("got %d completed node patches, want 2 or 3 (error %v)", patches, err)
		}

		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource == "nodes" && r.Name == "refused" && r.Verb == "patch" {
				return apierrors.NewInvalid(schema.GroupKind{Kind: "Node"}, r.Name, nil) // as an admission policy does
			}
			return nil
		}})
		f.addNode(t, "refused", "refused")
		f.createRule(t, "refused", "refused")
		waitForMetrics("the node with failing writes is counted", map[string]string{`fettle_rule_nodes{rule="refused",state="failed"}`: "1"})
		if samples := scrape(t, leader.Metrics); samples[`fettle_rule_write_failures_total{reason="Invalid",rule="refused"}`] == "" ||
			samples[`fettle_api_requests_total{resource="nodes",result="conflict",verb="patch"}`] == "" {
			t.Errorf("no write failures in %v", samples)
		}

		for _, name := range []string{"net", "boot", "refused"} {
			must.NoError(t, f.Delete(t.Context(), f.getRule(t, name)))
		}
		f.waiter().Observed(t, "the series of deleted rules are removed", func() (bool, string) {
			for series := range scrape(t, leader.Metrics) {
				if strings.Contains(series, `rule="`) && !strings.Contains(series, `rule=""`) {
					return false, series
				}
			}
			return true, ""
		})

		leader.Stop()
		if left := scrape(t, leader.Metrics); len(left) > 0 {
			t.Errorf("a stopped controller still exports %v", left)
		}
	})
}
