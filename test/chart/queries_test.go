package chart

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// dashboard is what the tests read of a Grafana dashboard.
type dashboard struct {
	UID        string
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []struct {
		Title      string
		Datasource struct{ UID string }
		Targets    []struct{ Expr, LegendFormat string }
	}
}

// query is a PromQL expression of an alert or a dashboard.
type query struct {
	where, expr string
	// shown are the labels that a legend or a variable takes from the result.
	shown []string
}

var (
	labelInLegend = regexp.MustCompile(`{{(\w+)}}`)
	labelValues   = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)
)

// allQueries returns the queries of the alerts and the dashboards. It replaces the variables that a dashboard declares
// with the names of a node and a NodeWright of TestPrometheusScrapes.
func allQueries(t *testing.T) (queries []query) {
	t.Helper()
	for name, rule := range alertsOf(t, monitoringFiles(t, "prometheus")["alerts.yaml"]) {
		queries = append(queries, query{where: name, expr: rule.Expr})
	}
	for file, text := range monitoringFiles(t, "dashboards") {
		d := decode[dashboard](t, text)
		variables := []string{"$__rate_interval", "1m", "$__range", "1h"}
		for _, v := range d.Templating.List {
			if parts := labelValues.FindStringSubmatch(v.Query); parts != nil {
				queries = append(queries, query{file + ", variable " + v.Name, parts[1], parts[2:]})
				variables = append(variables, `"$`+v.Name+`"`, map[string]string{"node": `"gpu"`, "nodewright": `"hello"`}[v.Name])
			} else if v.Type != "datasource" {
				t.Errorf("%s: the variable %s does not use label_values", file, v.Name)
			}
		}
		for _, panel := range d.Panels {
			if panel.Datasource.UID != "${datasource}" || len(panel.Targets) == 0 {
				t.Errorf("%s: the panel %q needs a query on the selected data source", file, panel.Title)
			}
			for _, target := range panel.Targets {
				q := query{where: file + ", " + panel.Title, expr: strings.NewReplacer(variables...).Replace(target.Expr)}
				for _, label := range labelInLegend.FindAllStringSubmatch(target.LegendFormat, -1) {
					q.shown = append(q.shown, label[1])
				}
				if strings.Contains(q.expr, "$") {
					t.Errorf("%s uses a variable that is not declared: %s", q.where, q.expr)
				}
				queries = append(queries, q)
			}
		}
	}
	return queries
}

// selector is a metric name with its matchers, such as up{job="a"}.
type selector struct{ text, metric string }

var (
	grouping = regexp.MustCompile(`\b(?:by|without|on|ignoring|group_left|group_right) ?\(([^)]*)\)`)
	// term matches a range, or a name that is followed by matchers, by the parenthesis of a call, or by neither.
	term     = regexp.MustCompile(`\[[^\]]*\]|\b([a-zA-Z_]\w*)(\{[^}]*\}|\s*\()?`)
	matcher  = regexp.MustCompile(`(\w+)(?:=|!=|=~|!~)"([^"]*)"`)
	word     = regexp.MustCompile(`\w+`)
	keywords = []string{"and", "or", "unless", "bool", "offset"}
)

// selectors returns the selectors of the query. Any name that is not a function or a keyword counts as a metric.
func (q query) selectors() (all []selector) {
	for _, found := range term.FindAllStringSubmatch(grouping.ReplaceAllString(q.expr, ""), -1) {
		if found[1] != "" && !strings.HasSuffix(found[2], "(") && !slices.Contains(keywords, found[1]) {
			all = append(all, selector{found[0], found[1]})
		}
	}
	return all
}

// metric is a row of the reference pages, which are generated from the tables that the programs export.
type metric struct {
	labels []string
	help   string
}

func exportedMetrics(t *testing.T) map[string]metric {
	t.Helper()
	// These come from Prometheus and its client library. TestPrometheusScrapes finds them.
	all := map[string]metric{}
	for _, name := range []string{"up", "process_start_time_seconds", "process_resident_memory_bytes", "process_cpu_seconds_total"} {
		all[name] = metric{labels: []string{"job", "instance", "pod", "node"}}
	}
	all["ALERTS"] = metric{[]string{"alertname", "alertstate", "severity", "node", "ticket", "serving"}, "FettleTicket is firing only after a fault, and serving can be true."}
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (gauge|counter|histogram) \\| (.*?) \\| (.*) \\|$")
	for page, targetLabels := range map[string]string{"metrics": " job instance pod node", "controller-metrics": " job instance pod"} {
		for _, found := range row.FindAllStringSubmatch(read(t, "../../docs/reference/"+page+".md"), -1) {
			m := metric{word.FindAllString(found[3]+targetLabels, -1), found[4]}
			if found[2] != "histogram" {
				all[found[1]] = m
				continue
			}
			all[found[1]+"_sum"], all[found[1]+"_count"] = m, m
			if page != "metrics" { // monitoring.agent.dropMetrics drops the agent's buckets
				all[found[1]+"_bucket"] = metric{append(m.labels, "le"), m.help}
			}
		}
	}
	return all
}

// unknownNames returns the metrics and labels of the query that do not exist.
func (q query) unknownNames(exported map[string]metric) (unknown []string) {
	var available []string
	for _, s := range q.selectors() {
		m, exists := exported[s.metric]
		if !exists {
			return []string{s.metric}
		}
		available = append(available, m.labels...)
		for _, found := range matcher.FindAllStringSubmatch(s.text, -1) {
			if !slices.Contains(m.labels, found[1]) {
				unknown = append(unknown, found[1])
			}
		}
	}
	used := slices.Clone(q.shown)
	for _, found := range grouping.FindAllStringSubmatch(q.expr, -1) {
		used = append(used, word.FindAllString(found[1], -1)...)
	}
	return append(unknown, slices.DeleteFunc(used, func(label string) bool { return slices.Contains(available, label) })...)
}

func TestQueriesUseExistingMetricsAndLabels(t *testing.T) {
	t.Parallel()
	exported := exportedMetrics(t)
	var rules []object
	for i, q := range allQueries(t) {
		if unknown := q.unknownNames(exported); len(unknown) > 0 || len(q.selectors()) == 0 {
			t.Errorf("%s uses no metric, or names that do not exist %v: %s", q.where, unknown, q.expr)
		}
		rules = append(rules, object{"record": fmt.Sprint("query", i, "_", strings.Join(word.FindAllString(q.where, -1), "_")), "expr": q.expr})
	}
	promtool(t, "check", "rules", write(t, encode(t, object{"groups": []object{{"name": "all", "rules": rules}}})))

	for expr, want := range map[string]string{
		`max by (state) (fettle_agent) > 0`:                  "fettle_agent",
		`up unless (rate(fettle_silences[5m]) > 0)`:          "fettle_silences",
		`fettle_agents{state="Silent",node="a"}`:             "node",
		`max by (nodewright) (nodewright_status{status=""})`: "nodewright",
	} {
		if got := (query{expr: expr}).unknownNames(exported); !slices.Equal(got, []string{want}) {
			t.Errorf("the unknown names of %s are %v, want %s", expr, got, want)
		}
	}
}

func TestDashboardsLinkToEachOther(t *testing.T) {
	t.Parallel()
	files := monitoringFiles(t, "dashboards")
	var targets []string
	for file, text := range files {
		d := decode[dashboard](t, text)
		if file != d.UID+".json" {
			t.Errorf("%s has the UID %s", file, d.UID)
		}
		for _, v := range d.Templating.List {
			targets = append(targets, "/d/"+d.UID+"?var-"+v.Name)
		}
	}
	links := regexp.MustCompile(`/d/[^=]*`).FindAllString(fmt.Sprint(files), -1)
	if len(files) < 3 || len(links) == 0 {
		t.Errorf("%d dashboards with %d links", len(files), len(links))
	}
	for _, link := range links {
		if !slices.Contains(targets, link) {
			t.Errorf("no dashboard has the UID and the variable of the link %s", link)
		}
	}
}
