package chart

import (
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// ruleFile is a Prometheus rule file.
type ruleFile struct {
	Groups []struct {
		Interval string      `json:"interval"`
		Rules    []alertRule `json:"rules"`
	} `json:"groups"`
}

type alertRule struct {
	Alert       string            `json:"alert"`
	Expr        string            `json:"expr"`
	For         string            `json:"for"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

// monitoringFiles renders a template of templates/monitoring that is a ConfigMap, and returns its data.
func monitoringFiles(t *testing.T, template string, flags ...string) map[string]string {
	t.Helper()
	tier.Integration(t) // it builds helm
	out, err := render(t, append(flags, "--set=monitoring.enabled=true", "--show-only=templates/monitoring/"+template+".yaml")...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return decode[struct{ Data map[string]string }](t, out).Data
}

// alertsOf returns the rules of a rule file by name.
func alertsOf(t *testing.T, text string) map[string]alertRule {
	t.Helper()
	rules := map[string]alertRule{}
	for _, group := range decode[ruleFile](t, text).Groups {
		for _, rule := range group.Rules {
			rules[rule.Alert] = rule
		}
	}
	if len(rules) == 0 {
		t.Fatalf("no rules in:\n%s", text)
	}
	return rules
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool, which tools/prepare installs: %v\n%s", err, out)
	}
}

// alertCase is an entry of testdata/alerts.yaml, which describes the fields.
type alertCase struct {
	Name    string            `yaml:"name"`
	Series  map[string]string `yaml:"series"`
	FiresAt int               `yaml:"firesAt"`
	EndsAt  int               `yaml:"endsAt"`
	Labels  map[string]string `yaml:"labels"`
}

// unitTest returns the case in the format of `promtool test rules`.
func (c alertCase) unitTest(rule alertRule) object {
	var input []object
	for series, values := range c.Series {
		input = append(input, object{"series": series, "values": values})
	}
	firing := fmt.Sprintf(`ALERTS{alertname=%q,alertstate="firing"}`, rule.Alert)
	neverUntil := func(minute int) object {
		return object{"expr": "count_over_time(" + firing + "[1d])", "eval_time": fmt.Sprint(minute, "m")}
	}
	checks := []object{neverUntil(100)}
	if c.FiresAt > 0 {
		labels := ""
		for _, set := range []map[string]string{rule.Labels, c.Labels} {
			for name, value := range set {
				labels += fmt.Sprintf(",%s=%q", name, value)
			}
		}
		sample := object{"labels": strings.TrimSuffix(firing, "}") + labels + "}", "value": 1}
		// Prometheus 3 can fire a minute earlier, because its ranges exclude their start.
		checks = []object{neverUntil(c.FiresAt - 2), {"expr": firing, "eval_time": fmt.Sprint(c.FiresAt, "m"), "exp_samples": []object{sample}}}
	}
	if c.EndsAt > 0 { // a gap shortens the count, and a change of labels adds a series
		minutes := "count_over_time(" + firing + "[1d])"
		for expr, want := range map[string]int{"sum(" + minutes + ")": c.EndsAt - c.FiresAt, "count(" + minutes + ")": 1} {
			checks = append(checks, object{"expr": expr, "eval_time": "100m", "exp_samples": []object{{"labels": "{}", "value": want}}})
		}
	}
	return object{"name": rule.Alert + ": " + c.Name, "interval": "1m", "input_series": input, "promql_expr_test": checks}
}

var labelInAnnotation = regexp.MustCompile(`\$labels\.(\w+)`)

func TestAlertsFire(t *testing.T) {
	t.Parallel()
	text := monitoringFiles(t, "prometheus")["alerts.yaml"]
	path, rules := write(t, text), alertsOf(t, text)
	promtool(t, "check", "rules", "--lint-fatal", path)

	var cases map[string][]alertCase
	decoder := yaml.NewDecoder(strings.NewReader(read(t, "testdata/alerts.yaml"))) // it keeps 0x10 as text
	decoder.KnownFields(true)
	must.NoError(t, decoder.Decode(&cases))
	command := []string{"test", "rules"}
	for name, rule := range rules {
		var tests []object
		fires := map[bool]bool{}
		for _, c := range cases[name] {
			tests = append(tests, c.unitTest(rule))
			fires[c.FiresAt > 0] = true
			for _, used := range labelInAnnotation.FindAllStringSubmatch(rule.Annotations["description"], -1) {
				if c.FiresAt > 0 && c.Labels[used[1]] == "" {
					t.Errorf("%s: the description uses the label %s, which the alert lacks in the case %q", name, used[1], c.Name)
				}
			}
		}
		if len(fires) < 2 {
			t.Errorf("testdata/alerts.yaml needs a case in which %s fires and one in which it does not", name)
		}
		delete(cases, name)
		needed := []alertRule{rule} // all rules in every case would be slow
		if name != "FettleTicket" && strings.Contains(rule.Expr, "FettleTicket") {
			needed = append(needed, rules["FettleTicket"])
		}
		file := write(t, encode(t, object{"groups": []object{{"name": name, "rules": needed}}}))
		command = append(command, write(t, encode(t, object{"rule_files": []string{file}, "evaluation_interval": "1m", "tests": tests})))
	}
	for name := range cases {
		t.Errorf("testdata/alerts.yaml has cases for %s, which is not an alert", name)
	}
	promtool(t, command...)
}

func TestAlertNamesTheNodesOfMissedRequests(t *testing.T) {
	t.Parallel()
	const name, reason = "FettleRequestsMissed", `the "big" one`
	rule := alertsOf(t, monitoringFiles(t, "prometheus")["alerts.yaml"])[name]
	rule.Annotations = map[string]string{"description": rule.Annotations["description"]}
	var input []object
	for node, cause := range map[string]string{"a": "WindowClosed", "b": "Expired"} {
		input = append(input, object{"series": fmt.Sprintf("fettle_missed_request{node=%q,request=%q,cause=%q}", node, reason, cause), "values": "1x20"})
	}
	alert := object{"exp_labels": object{"severity": "warning", "request": reason}, "exp_annotations": object{
		"description": `The request "` + reason + `" waits after its date, or has expired, on 2 node(s): a (WindowClosed), b (Expired). Run: kubectl fettle status`,
	}}
	test := object{"interval": "1m", "input_series": input, "alert_rule_test": []object{{"alertname": name, "eval_time": "15m", "exp_alerts": []object{alert}}}}
	file := write(t, encode(t, object{"groups": []object{{"name": name, "rules": []alertRule{rule}}}}))
	promtool(t, "test", "rules", write(t, encode(t, object{"rule_files": []string{file}, "tests": []object{test}})))
}

const runbooks = "docs/operations/runbooks.md"

func TestEachAlertHasARunbook(t *testing.T) {
	t.Parallel()
	rules := alertsOf(t, monitoringFiles(t, "prometheus")["alerts.yaml"])
	sections := map[string]string{}
	for _, section := range strings.Split(read(t, "../../"+runbooks), "\n### ")[1:] {
		name, body, _ := strings.Cut(section, "\n\n")
		sections[name] = body
	}
	for name, rule := range rules {
		if want := "/" + runbooks + "#" + strings.ToLower(name); !strings.HasSuffix(rule.Annotations["runbook_url"], want) {
			t.Errorf("the runbook_url of %s does not end with %s", name, want)
		}
		if rule.Annotations["summary"] == "" || rule.Annotations["description"] == "" {
			t.Errorf("%s needs a summary and a description", name)
		}
		if want := fmt.Sprintf("`%s` after %s. ", rule.Labels["severity"], rule.For); !strings.HasPrefix(sections[name], want) {
			t.Errorf("%s needs a section %q that starts with %q", runbooks, name, want)
		}
		delete(sections, name)
	}
	for name := range sections {
		t.Errorf("%s has the section %s, which is not an alert", runbooks, name)
	}
}

func TestValuesChangeAlerts(t *testing.T) {
	t.Parallel()
	want := alertsOf(t, monitoringFiles(t, "prometheus")["alerts.yaml"])
	text := monitoringFiles(t, "prometheus", "--values="+write(t, `
monitoring:
  alerts:
    labels: {team: platform}
    runbookURL: https://wiki.example.com/fettle
    overrides:
      FettleRolloutStalled: {for: 6h, severity: info}
      FettlePackageDrift: {enabled: false}
`))["alerts.yaml"]
	promtool(t, "check", "rules", write(t, text))

	delete(want, "FettlePackageDrift")
	for name, rule := range want {
		rule.Labels["team"] = "platform"
		rule.Annotations["runbook_url"] = "https://wiki.example.com/fettle#" + strings.ToLower(name)
		if name == "FettleRolloutStalled" {
			rule.For, rule.Labels["severity"] = "6h", "info"
		}
		want[name] = rule
	}
	got := alertsOf(t, text)
	if len(got) != len(want) {
		t.Errorf("the alerts are %v", slices.Sorted(maps.Keys(got)))
	}
	for name := range want {
		if got, want := encode(t, got[name]), encode(t, want[name]); got != want {
			t.Errorf("got:\n%s\nwant:\n%s", got, want)
		}
	}
}
