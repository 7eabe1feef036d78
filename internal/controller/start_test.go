package controller

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestStart starts the controller binary before any of its prerequisites exist.
func TestStart(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	binary := programs.Path(t, "controller")
	t.Run("a missing kubeconfig is named in the error", func(t *testing.T) {
		cmd := exec.CommandContext(t.Context(), binary, "--kubeconfig=/nonexistent/kubeconfig")
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), "/nonexistent/kubeconfig") {
			t.Errorf("unexpected result: error %v, output %s", err, out)
		}
	})
	t.Run("all invalid flags are reported at once", func(t *testing.T) {
		cmd := exec.CommandContext(t.Context(), binary, "--concurrency=0", "--host-lifecycle-grace-period=-1s", "--leader-elect", "--leader-election-namespace=")
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != 1 || strings.Count(string(out), "must be") != 3 {
			t.Errorf("unexpected result: error %v, output %s", err, out)
		}
	})

	c := controlplane.ForTest(t, controlplane.Options{})
	c.StopAPIServer()
	log := filepath.Join(t.TempDir(), "log")
	reserved, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reserved.Release)
	address := "127.0.0.1:" + reserved.String()
	p, err := process.Start(process.Spec{
		Command: []string{binary, "--kubeconfig=" + c.Kubeconfig(), "--health-probe-bind-address=" + address},
		Log:     log,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	w := &fixture{ControlPlane: c}
	probe := func(t *testing.T, path string, want int) {
		t.Helper()
		await.Observed(t, fmt.Sprintf("%s returns %d", path, want), func() (bool, string) {
			status, body, err := get(t.Context(), "http://"+address+path)
			if failure := p.Failure(); failure != nil {
				t.Fatal(failure)
			}
			return err == nil && status == want, fmt.Sprint(status, body, err)
		})
	}
	waitForLog := func(t *testing.T, what string) {
		t.Helper()
		await.Observed(t, "the log contains "+what, func() (bool, string) {
			content, err := os.ReadFile(log)
			return strings.Contains(string(content), what), fmt.Sprint(err, p.LogTail())
		})
	}
	t.Run("without an API server it is live but not ready, and logs why", func(t *testing.T) {
		probe(t, "/healthz", http.StatusOK)
		probe(t, "/readyz", http.StatusInternalServerError)
		waitForLog(t, "connection refused")
	})
	t.Run("without the CRDs it logs what to apply", func(t *testing.T) {
		if err := c.StartAPIServer(t.Context()); err != nil {
			t.Fatal(err)
		}
		waitForLog(t, "apply deploy/crds")
		probe(t, "/healthz", http.StatusOK)
		probe(t, "/readyz", http.StatusInternalServerError)
	})
	t.Run("with the CRDs it starts and creates its namespaces", func(t *testing.T) {
		if err := c.Apply(t.Context(), "../../deploy/crds"); err != nil {
			t.Fatal(err)
		}
		probe(t, "/readyz", http.StatusOK)
		scheme, err := newScheme()
		if err != nil {
			t.Fatal(err)
		}
		if w.WithWatch, err = client.NewWithWatch(c.Config(), client.Options{Scheme: scheme}); err != nil {
			t.Fatal(err)
		}
		if err := w.Get(t.Context(), client.ObjectKey{Name: "fettle-node-lease"}, &corev1.Namespace{}); err != nil {
			t.Error(err)
		}
		node := &corev1.Node{Name: "n", Labels: map[string]string{"pool": "start"}}
		if err := w.Create(t.Context(), node); err != nil {
			t.Fatal(err)
		}
		w.createRule(t, "start", "start")
		w.waitForTaints(t, "n", "r.example.com/start=pending:NoSchedule")
		waitForLog(t, "apply deploy/controller/16-policies.yaml")
	})
	t.Run("it catches up after a short API server outage", func(t *testing.T) {
		c.StopAPIServer()
		if err := c.StartAPIServer(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.setNodeCondition(t, "n", network, "True")
		w.waitForTaints(t, "n")
		if failure := p.Failure(); failure != nil {
			t.Error(failure)
		}
	})
	t.Run("it exits cleanly on SIGTERM", func(t *testing.T) {
		p.Signal(syscall.SIGTERM)
		if code := p.ExitCode(); code != 0 {
			t.Errorf("exit status %d\n%s", code, p.LogTail())
		}
	})
}

func get(ctx context.Context, url string) (int, string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, string(body), err
}
