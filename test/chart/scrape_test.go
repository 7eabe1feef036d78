package chart

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// TestPrometheusScrapes installs the chart with monitoring, runs the real programs with the arguments of its pods, and lets a
// real Prometheus discover them through the API server. Each pod has its own loopback address.
func TestPrometheusScrapes(t *testing.T) {
	t.Parallel()
	prometheusBinary(t)
	c := newCluster(t, "")
	c.addNode(t, "plain", "", "")
	c.addNode(t, "gpu", `nvidia.com/gpu.present: "true"`, "")
	c.helm.Chart = editedChart(t, c, "templates/controller/deployment.yaml", "8080", reservePort(t))
	agentPort := reservePort(t)
	must.NoError(t, c.helm.Install(t.Context(), "--set=controller.replicas=1,webhook.enabled=false",
		"--set=monitoring.enabled=true,monitoring.interval=1s,monitoring.agent.port="+agentPort+",monitoring.standbyPort="+reservePort(t)))
	c.kubectl(t, "create", "--filename=../../examples/hello/nodewright.yaml")
	rules := write(t, c.get(t, "configmap/fettle-prometheus", `{.data.alerts\.yaml}`))
	scrapeConfigs := c.get(t, "configmap/fettle-prometheus", `{.data.scrape\.yaml}`)

	// The chart changes to the operator's objects once the cluster has their CRDs.
	must.NoError(t, c.Apply(t.Context(), operatorCRDs(t)...))
	must.NoError(t, c.helm.Install(t.Context(), "--reuse-values", "--set=monitoring.labels.release=stack"))
	c.expect(t, "podmonitors,prometheusrules", "{.items[*].metadata.labels.release}", "stack stack stack")
	if c.exists(t, "configmap/fettle-prometheus") {
		t.Error("the ConfigMap for a plain Prometheus still exists")
	}
	if got, want := alertsOf(t, c.get(t, "prometheusrule/fettle", "{.spec}")), alertsOf(t, read(t, rules)); encode(t, got) != encode(t, want) {
		t.Errorf("the PrometheusRule differs from the rule file:\n%s", encode(t, got))
	}

	standbyPod, replicaPod := c.runningPod(t, standby, "127.0.0.2"), c.runningPod(t, replicas, "127.0.0.3")
	c.startController(t, standbyPod)
	c.startAgent(t, c.runningPod(t, "app.kubernetes.io/name=nodeagent", "127.0.0.4"), "absent")
	c.startAgent(t, c.runningPod(t, "app.kubernetes.io/name=nodeagent-gpu", "127.0.0.5"), "exists")
	_, forUnits, _ := strings.Cut(read(t, "../../docs/operations/monitoring.md"), "```yaml\nscrape_configs:")
	forUnits, _, _ = strings.Cut(forUnits, "```")
	plain := c.startPrometheus(t, scrapeConfigs, rules)
	operator := c.startPrometheus(t, scrapeConfigsOf(t, c.kubectl(t, "get", "podmonitors", "--all-namespaces", "--output=json")), rules)
	units := c.startPrometheus(t, "scrape_configs:"+strings.ReplaceAll(forUnits, "9190", agentPort), rules)

	t.Run("a standby that leads is scraped", func(t *testing.T) {
		for _, p := range []prometheus{plain, operator} {
			p.awaitSeries(t, fmt.Sprintf(`fettle_controller_leading{pod=%q} == 1`, standbyPod.Name), `absent(ALERTS{alertname="FettleNoLeader"})`)
		}
	})
	c.startController(t, replicaPod)
	t.Run("every target is up after the standby has handed over", func(t *testing.T) {
		for _, p := range []prometheus{plain, operator} {
			p.awaitSeries(t, fmt.Sprintf(`fettle_controller_leading{pod=%q} == 1`, replicaPod.Name), fmt.Sprintf(`fettle_controller_leading{pod=%q} == 0`, standbyPod.Name),
				`count(up{job="fettle-controller"} == 1) == 2`, `count(up{job="fettle-agent"} == 1) == 2`, `count(up) == 4`)
		}
	})
	t.Run("the alert names the unhealthy node", func(t *testing.T) {
		for _, p := range []prometheus{plain, operator, units} {
			p.awaitSeries(t, `fettle_condition_status{node="plain",type="fettle.dev/Healthy",status="True"} == 1`, `ALERTS{alertname="FettleNodeUnhealthy",node="gpu"}`,
				`absent(ALERTS{alertname="FettleNodeUnhealthy",node!="gpu"})`, `absent(fettle_check_duration_seconds_bucket)`)
		}
	})
	t.Run("the queries match the scraped series", func(t *testing.T) {
		plain.awaitSeries(t, `nodewright_status{nodewright_name="hello"}`, `nodewright_rollout_should_stop`, `fettle_repair_nodes{repair_policy="default"}`, `fettle_rule_nodes`, `fettle_rule_condition_status`, `fettle_api_calls_total{node="gpu"}`)
		exported := exportedMetrics(t)
		for _, q := range allQueries(t) {
			plain.query(t, q.expr)
			for _, s := range q.selectors() {
				checkLabelValues(t, plain, q.where, s, exported[s.metric].help)
			}
		}
	})
}

// checkLabelValues checks that each value in the matchers of a selector was scraped. Values that only a fault produces must be
// in the description of the metric instead.
func checkLabelValues(t *testing.T, p prometheus, where string, s selector, help string) {
	t.Helper()
	series := p.query(t, s.metric)
	if len(series) == 0 && help == "" {
		t.Errorf("%s: %s was not scraped", where, s.metric)
	}
	for _, found := range matcher.FindAllStringSubmatch(s.text, -1) {
		for value := range strings.SplitSeq(found[2], "|") {
			scraped := slices.ContainsFunc(series, func(labels map[string]string) bool { return labels[found[1]] == value })
			isVariable := value == "gpu" || value == "hello"
			isAbsent := value == ""
			if !scraped && !isVariable && !isAbsent && !slices.Contains(word.FindAllString(help, -1), value) {
				t.Errorf("%s: %s has no series with %s=%q", where, s.metric, found[1], value)
			}
		}
	}
}

// runningPod waits for the only pod of a selector and reports it as running at an address, as a kubelet would.
func (c *cluster) runningPod(t *testing.T, selector, ip string) corev1.Pod {
	t.Helper()
	node := c.nodesOf(t, selector, 1)
	pod := decode[corev1.PodList](t, c.kubectl(t, "get", "pods", "--namespace=fettle-system", "--selector="+selector, "--output=json")).Items[0]
	c.kubectl(t, "patch", "pod", pod.Name, "--namespace=fettle-system", "--subresource=status", fmt.Sprintf(`--patch={"status":{"phase":"Running","podIP":%q}}`, ip))
	if pod.OwnerReferences[0].Kind == "DaemonSet" {
		c.kubectl(t, "patch", "node", node, "--subresource=status", fmt.Sprintf(`--patch={"status":{"addresses":[{"type":"InternalIP","address":%q}]}}`, ip))
	}
	pod.Status.PodIP = ip
	return pod
}

// argsOf returns the arguments of a pod, with its address in place of the wildcard address.
func argsOf(pod corev1.Pod) (args []string) {
	wildcard := regexp.MustCompile(`=(0\.0\.0\.0)?:`)
	for _, arg := range pod.Spec.Containers[0].Args {
		args = append(args, wildcard.ReplaceAllString(arg, "="+pod.Status.PodIP+":"))
	}
	return args
}

func (c *cluster) startController(t *testing.T, pod corev1.Pod) {
	t.Helper()
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), pod.Namespace, pod.Spec.ServiceAccountName, nil)
	must.NoError(t, err)
	start(t, slices.Concat([]string{programs.Path(t, "controller")}, argsOf(pod),
		[]string{"--kubeconfig=" + kubeconfig, "--health-probe-bind-address=0", "--webhook-bind-address=0"})...)
}

// startAgent runs the agent of a pod on an empty directory as its host. Its only check requires a file to have the given state.
func (c *cluster) startAgent(t *testing.T, pod corev1.Pod, state string) {
	t.Helper()
	node := decode[corev1.Node](t, c.kubectl(t, "get", "node", pod.Spec.NodeName, "--output=json"))
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), pod.Namespace, pod.Spec.ServiceAccountName, &node)
	must.NoError(t, err)
	checks := []object{{"name": "marker", "kind": "file", "path": "/marker", "state": state, "failureThreshold": 1}}
	for _, kind := range catalogue.Kinds() {
		if !kind.Template {
			checks = append(checks, object{"name": kind.Name, "disabled": true})
		}
	}
	config := "--config=" + write(t, encode(t, object{
		"nodeName": node.Name, "kubeconfig": kubeconfig, "hostRoot": t.TempDir(), "stateDir": t.TempDir(), "checks": checks,
		"endpoints": object{"socket": "", "statusFile": ""}, "work": object{"disabled": true},
	}))
	agent := programs.Path(t, "nodeagent")
	// The agent must also accept the wildcard address.
	if out, err := exec.CommandContext(t.Context(), agent, slices.Concat([]string{"config", "print"}, pod.Spec.Containers[0].Args[1:], []string{config})...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	start(t, slices.Concat([]string{agent}, argsOf(pod), []string{config})...)
}
