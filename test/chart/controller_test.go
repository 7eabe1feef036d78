package chart

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
)

// replica is a controller process with the arguments and the ServiceAccount of its pod.
type replica struct {
	*process.Process
	log, health, webhook string
}

func (c *cluster) startReplica(t *testing.T, deployment, node string) *replica {
	t.Helper()
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "controller", nil)
	must.NoError(t, err)
	address := func() string {
		reserved, err := port.Reserve(port.ReuseAddress)
		must.NoError(t, err)
		t.Cleanup(reserved.Release)
		return "127.0.0.1:" + reserved.String()
	}
	r := &replica{log: filepath.Join(t.TempDir(), "log"), health: address(), webhook: address()}
	command := append([]string{programs.Path(t, "controller")}, strings.Fields(c.get(t, deployment, "{..args[*]}"))...)
	command = append(command, "--kubeconfig="+kubeconfig, "--metrics-bind-address=0", "--health-probe-bind-address="+r.health, "--webhook-bind-address="+r.webhook)
	variable := c.get(t, deployment, "{..env[?(@.valueFrom.fieldRef.fieldPath=='spec.nodeName')].name}")
	r.Process, err = process.Start(process.Spec{Command: command, Env: []string{variable + "=" + node}, Log: r.log})
	must.NoError(t, err)
	t.Cleanup(r.Kill)
	r.awaitProbe(t, http.StatusOK)
	return r
}

func (r *replica) awaitProbe(t *testing.T, want int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.health+"/readyz", nil)
	must.NoError(t, err)
	await.That(t, "the readiness probe gets "+http.StatusText(want), func() bool {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == want
	})
}

// watchPorts connects to the ports of the probes and the webhook until stop is called, which returns the first error.
func (r *replica) watchPorts(t *testing.T) (stop func() error) {
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		defer close(result)
		for backoff.Sleep(ctx, 10*time.Millisecond) {
			for _, address := range []string{r.health, r.webhook} {
				conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
				if err != nil {
					result <- err
					return
				}
				_ = conn.Close()
			}
		}
	}()
	return func() error {
		cancel()
		return <-result
	}
}

// stopQuietly requires that the replica exits with 0 and has logged no error.
func (r *replica) stopQuietly(t *testing.T) {
	t.Helper()
	r.Stop(time.Minute)
	log, err := os.ReadFile(r.log)
	must.NoError(t, err)
	if r.ExitCode() != 0 || strings.Contains(string(log), `"level":"ERROR"`) {
		t.Errorf("exit status %d, log:\n%s", r.ExitCode(), log)
	}
}

func TestStandbyHandsOverQuietlyAndLeavesTheWebhook(t *testing.T) {
	t.Parallel()
	c := &cluster{ControlPlane: controlplane.ForTest(t, controlplane.Options{})}
	must.NoError(t, c.Apply(t.Context(), "../../deploy/crds"))
	c.kubectl(t, "apply", "--server-side", "--kustomize=../../deploy")
	c.addNode(t, "a", "", "unschedulable: true")
	c.addNode(t, "b", "", "")
	setTrue := func(object, condition string) {
		c.kubectl(t, "patch", object, "--namespace=fettle-system", "--subresource=status", `--patch={"status":{"conditions":[{"type":"`+condition+`","status":"True"}]}}`)
	}
	setTrue("node/a", "Drained")
	setTrue("node/b", "Ready")

	standby := c.startReplica(t, "deployment/controller-standby", "a") // ready on a drained node, because it is alone
	stopWatching := standby.watchPorts(t)
	regular := c.startReplica(t, "deployment/controller", "b")
	await.That(t, "the standby hands over", func() bool {
		holder := c.get(t, "lease/fettle-controller", "{.spec.holderIdentity}")
		return holder != "" && !strings.HasPrefix(holder, "standby/")
	})
	standby.awaitProbe(t, http.StatusOK)
	if err := stopWatching(); err != nil {
		t.Errorf("a port was closed during the handover: %v", err)
	}

	c.kubectl(t, "run", "replica", "--namespace=fettle-system", "--image=controller", "--labels=app.kubernetes.io/name=controller",
		`--overrides={"spec":{"nodeName":"b","serviceAccountName":"controller"}}`)
	setTrue("pod/replica", "Ready")
	standby.awaitProbe(t, http.StatusInternalServerError)
	regular.awaitProbe(t, http.StatusOK)
	c.kubectl(t, "uncordon", "a")
	standby.awaitProbe(t, http.StatusOK)

	regular.stopQuietly(t)
	standby.stopQuietly(t)
}
