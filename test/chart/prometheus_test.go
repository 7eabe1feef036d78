package chart

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/conda"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
)

const (
	// prometheusVersion is the newest in conda-forge. Debian's build cannot discover Kubernetes objects.
	prometheusVersion = "2.34"
	// The tests take the CRDs of the Prometheus Operator from this module, and compile nothing of it.
	operatorModule = "github.com/prometheus-operator/prometheus-operator@v0.85.0"
	operatorSum    = "h1:M5xLCLEoaW2IJfnuCwFzzpL+jSVQu3KGT84Pye+fW8s="
)

// prometheusBinary returns the path of a Prometheus server. The test is skipped if micromamba is not installed.
func prometheusBinary(t *testing.T) string {
	t.Helper()
	return filepath.Join(conda.ForTest(t, "prometheus="+prometheusVersion), "prometheus")
}

// operatorCRDs returns the paths of the CRDs of PodMonitor and PrometheusRule.
func operatorCRDs(t *testing.T) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", operatorModule)
	cmd.Dir = t.TempDir() // outside the checkout, whose go.sum must not change
	out, err := cmd.Output()
	module := decode[struct{ Dir, Sum string }](t, string(out))
	if err != nil || module.Sum != operatorSum {
		t.Fatalf("go mod download: error %v, or a checksum other than %s:\n%s", err, operatorSum, out)
	}
	prefix := filepath.Join(module.Dir, "example/prometheus-operator-crd/monitoring.coreos.com_")
	return []string{prefix + "podmonitors.yaml", prefix + "prometheusrules.yaml"}
}

func reservePort(t *testing.T) string {
	t.Helper()
	reserved, err := port.Reserve(port.ReuseAddress)
	must.NoError(t, err)
	t.Cleanup(reserved.Release)
	return reserved.String()
}

// start runs a process until the end of the test, and prints its log if the test fails.
func start(t *testing.T, command ...string) *process.Process {
	t.Helper()
	p, err := process.Start(process.Spec{Command: command, Env: []string{}, Log: filepath.Join(t.TempDir(), "log")})
	must.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%v:\n%s", command, p.LogTail())
		}
	})
	return p
}

// prometheus is a running Prometheus server.
type prometheus struct {
	*process.Process
	address string
}

// startPrometheus runs a configuration that has only scrape_configs. It adds the cluster's kubeconfig, which a pod would not
// need, and the rule files.
func (c *cluster) startPrometheus(t *testing.T, scrapeConfigs string, ruleFiles ...string) prometheus {
	t.Helper()
	config := decode[object](t, scrapeConfigs)
	for _, job := range config["scrape_configs"].([]any) {
		for _, discovery := range job.(object)["kubernetes_sd_configs"].([]any) {
			discovery.(object)["kubeconfig_file"] = c.Kubeconfig()
		}
	}
	return runPrometheus(t, config, ruleFiles...)
}

// runPrometheus runs a configuration that scrapes and evaluates every second, with an empty database.
func runPrometheus(t *testing.T, config object, ruleFiles ...string) prometheus {
	t.Helper()
	return runPrometheusWith(t, []string{"--storage.tsdb.path=" + t.TempDir()}, time.Second, config, ruleFiles...)
}

var groupInterval = regexp.MustCompile(`(?m)^([ -]+interval:) .*`)

// runPrometheusWith is like runPrometheus, but its flags must name the database, and all groups of rules get this interval.
func runPrometheusWith(t *testing.T, flags []string, evaluation time.Duration, config object, ruleFiles ...string) prometheus {
	t.Helper()
	var quickRules []string
	for _, path := range ruleFiles {
		quickRules = append(quickRules, write(t, groupInterval.ReplaceAllString(read(t, path), "$1 "+evaluation.String())))
	}
	config["rule_files"] = quickRules
	config["global"] = object{"scrape_interval": "1s", "evaluation_interval": "1s"}
	address := "127.0.0.1:" + reservePort(t)
	command := append([]string{prometheusBinary(t), "--config.file=" + write(t, encode(t, config)), "--web.listen-address=" + address}, flags...)
	p := prometheus{start(t, command...), address}
	awaitReady(t, address, p.Process)
	return p
}

// awaitReady waits for a Prometheus or an Alertmanager.
func awaitReady(t *testing.T, address string, p *process.Process) {
	t.Helper()
	await.That(t, address+" is ready", func() bool {
		must.NoError(t, p.Failure())
		response, err := http.Get("http://" + address + "/-/ready")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
}

// query returns the label sets of the result of an instant query.
func (p prometheus) query(t *testing.T, expr string) (series []map[string]string) {
	t.Helper()
	response, err := http.PostForm("http://"+p.address+"/api/v1/query", url.Values{"query": {expr}})
	must.NoError(t, err)
	defer response.Body.Close()
	var body struct {
		Error string
		Data  struct {
			Result []struct{ Metric map[string]string }
		}
	}
	must.NoError(t, json.NewDecoder(response.Body).Decode(&body))
	if body.Error != "" {
		t.Fatalf("%s: %s", expr, body.Error)
	}
	for _, result := range body.Data.Result {
		series = append(series, result.Metric)
	}
	return series
}

// awaitSeries waits until each query has a result.
func (p prometheus) awaitSeries(t *testing.T, exprs ...string) {
	t.Helper()
	for _, expr := range exprs {
		await.That(t, expr, func() bool { return len(p.query(t, expr)) > 0 })
	}
}

// scrapeConfigsOf converts a list of PodMonitors as the Prometheus Operator does, for the fields that the chart sets.
func scrapeConfigsOf(t *testing.T, list string) string {
	t.Helper()
	type podMonitor struct {
		Metadata struct{ Name, Namespace string }
		Spec     struct {
			Selector struct {
				MatchExpressions []struct {
					Key, Operator string
					Values        []string
				}
			}
			PodMetricsEndpoints []struct {
				Port, Interval                 string
				Relabelings, MetricRelabelings []object
			}
		}
	}
	const meta = "__meta_kubernetes_"
	step := func(action, source, regex string) object {
		return object{"action": action, "source_labels": []string{meta + source}, "regex": regex}
	}
	var jobs []object
	for _, m := range decode[struct{ Items []podMonitor }](t, list).Items {
		for _, endpoint := range m.Spec.PodMetricsEndpoints {
			steps := []object{step("drop", "pod_phase", "Failed|Succeeded"), step("keep", "pod_container_port_name", endpoint.Port)}
			for _, e := range m.Spec.Selector.MatchExpressions {
				label := strings.Join(word.FindAllString(e.Key, -1), "_")
				steps = append(steps, step(map[string]string{"In": "keep", "NotIn": "drop"}[e.Operator], "pod_label_"+label, strings.Join(e.Values, "|")))
			}
			for source, target := range map[string]string{"namespace": "namespace", "pod_name": "pod", "pod_container_name": "container"} {
				steps = append(steps, object{"source_labels": []string{meta + source}, "target_label": target})
			}
			jobs = append(jobs, object{
				"job_name": m.Metadata.Namespace + "/" + m.Metadata.Name, "scrape_interval": endpoint.Interval,
				"kubernetes_sd_configs": []object{{"role": "pod", "namespaces": object{"names": []string{m.Metadata.Namespace}}}},
				"relabel_configs":       append(steps, endpoint.Relabelings...), "metric_relabel_configs": endpoint.MetricRelabelings,
			})
		}
	}
	return strings.NewReplacer("sourceLabels", "source_labels", "targetLabel", "target_label").Replace(encode(t, object{"scrape_configs": jobs}))
}
