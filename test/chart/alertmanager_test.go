package chart

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
)

// receiver is the webhook and the chat of the manual's route.
type receiver struct {
	mu sync.Mutex
	// notifications has the state and the node of each alert of each call of the webhook.
	notifications []string
	chat          string
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var body struct {
		Alerts []struct {
			Status string
			Labels map[string]string
		}
		Attachments []struct{ Text string }
	}
	if err := json.NewDecoder(request.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var alerts []string
	for _, a := range body.Alerts {
		alerts = append(alerts, a.Status+" "+a.Labels["node"])
	}
	if len(alerts) > 0 {
		slices.Sort(alerts)
		r.notifications = append(r.notifications, strings.Join(alerts, ", "))
	}
	for _, a := range body.Attachments {
		r.chat += a.Text
	}
	fmt.Fprint(w, "ok")
}

// expect waits for a text in the chat, and checks the notifications since its last call.
func (r *receiver) expect(t *testing.T, inChat string, want ...string) {
	t.Helper()
	await.That(t, fmt.Sprintf("the webhook has %q and the chat %q", want, inChat), func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.notifications) >= len(want) && strings.Contains(r.chat, inChat)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.Sort(r.notifications)
	if !slices.Equal(r.notifications, want) {
		t.Fatalf("the notifications are %q, want %q", r.notifications, want)
	}
	r.notifications = nil
}

// startAlertmanager runs the manual's configuration with short delays, and returns its address.
func startAlertmanager(t *testing.T, r *receiver) string {
	t.Helper()
	binary, err := exec.LookPath("prometheus-alertmanager")
	if err != nil {
		t.Fatalf("run tools/prepare: %v", err)
	}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	config := manual.YAML(t, "docs/operations/monitoring.md", "Tickets")
	config = regexp.MustCompile(`https?://[^/]+`).ReplaceAllString(config, server.URL)
	config = regexp.MustCompile(`(group_wait|group_interval): .*`).ReplaceAllString(config, "$1: 2s")
	address := "127.0.0.1:" + reservePort(t)
	awaitReady(t, address, start(t, binary, "--config.file="+write(t, config), "--web.listen-address="+address, "--cluster.listen-address=", "--storage.path="+t.TempDir()))
	return address
}

// TestTicketsReachTheReceiver runs the real controller, Prometheus and Alertmanager with simulated agents. TestAlertsFire tests the delays.
func TestTicketsReachTheReceiver(t *testing.T) {
	t.Parallel()
	prometheusBinary(t)
	c := newCluster(t, "")
	must.NoError(t, c.helm.Install(t.Context(), "--set=webhook.enabled=false,repairPolicy.spec.mode=Automatic,monitoring.enabled=true,monitoring.alerts.labels.team=gpus",
		"--set=monitoring.alerts.overrides.FettleTicket.for=0s"))
	targets := []string{"127.0.0.1:" + reservePort(t), "127.0.0.1:" + reservePort(t)}
	first := c.runController(t, targets[0])
	nodes := fleet.ForTest(t, c.ControlPlane, fleet.Options{Nodes: 6, GPUs: 2, Prefix: "gpu-", Labels: map[string]string{"kubernetes.io/os": "linux"}})
	firing := func(i int) string { return "firing " + nodes.Name(i) }

	c.create(t, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "dead"},
  "status": {"conditions": [{"type": "Ready", "status": "Unknown", "lastTransitionTime": "2020-01-01T00:00:00Z"}]}}`)
	for i := range 3 {
		must.NoError(t, nodes.SetCheck(t.Context(), i, fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1))))
	}
	await.That(t, "the nodes of the incident are quarantined", func() bool { // in place of the alert's delay
		out, _ := metricsAt(targets[0])
		return strings.Count(out, `ticket_group="XidFatal@`) == 3
	})
	r := &receiver{}
	p := runPrometheus(t, object{
		"scrape_configs": []object{{"job_name": "fettle-controller", "static_configs": []object{{"targets": targets}}}},
		"alerting":       object{"alertmanagers": []object{{"static_configs": []object{{"targets": []string{startAlertmanager(t, r)}}}}}},
	}, write(t, c.get(t, "configmap/fettle-prometheus", `{.data.alerts\.yaml}`)))
	r.expect(t, "Node dead needs a person: NotReady. Action: "+ticket.DeadAction+". Ticket ", "firing dead", firing(0)+", "+firing(1)+", "+firing(2))

	for _, i := range []int{3, 4} { // two nodes with one fault are no incident
		must.NoError(t, nodes.SetCheck(t.Context(), i, fleet.Failure("gpu-memory", "RowRemapFailed", fleet.GPUAddress(1))))
		r.expect(t, "RowRemapFailed on "+fleet.GPUAddress(1)+". Action: replace the GPU", firing(i))
	}

	first.Stop(time.Minute)
	p.awaitSeries(t, `absent_over_time(fettle_ticket[5s]) and on () count(ALERTS{alertname="FettleTicket"}) == 6`)
	c.runController(t, targets[1])
	c.create(t, fmt.Sprintf(`{"apiVersion": "fettle.dev/v1alpha1", "kind": "Maintenance", "metadata": {"name": "request"},
  "spec": {"nodeName": %q, "reason": "<!channel>", "urgency": "Urgent", "steps": [{"quarantine": {}}]}}`, nodes.Name(5)))
	r.expect(t, "needs a person: &lt;!channel>", firing(5))

	c.kubectl(t, "patch", "maintenance/request", "--type=merge", `--patch={"spec":{"released":true,"cancelled":true}}`)
	r.expect(t, "[resolved] Node "+nodes.Name(5), "resolved "+nodes.Name(5))
}

// runController runs a controller that has the chart's service account, but no pod.
func (c *cluster) runController(t *testing.T, metricsAddress string) *process.Process {
	t.Helper()
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "controller", nil)
	must.NoError(t, err)
	return start(t, programs.Path(t, "controller"), "--kubeconfig="+kubeconfig, "--metrics-bind-address="+metricsAddress, "--health-probe-bind-address=0", "--webhook-bind-address=0")
}

// metricsAt returns the metrics of a controller.
func metricsAt(address string) (string, error) {
	response, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}
