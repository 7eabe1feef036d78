package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cri-streaming/pkg/streaming/remotecommand"
	utilexec "k8s.io/utils/exec"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// agentPod stands in for a kubelet with the agent's pod. An exec runs the real nodeagent with a directory as its host, and
// without journalctl, as in the image.
type agentPod struct {
	binary, hostRoot string
	// log is the log of the container.
	log string
}

// addAgentPod creates a running agent pod on the node, and serves its exec and log requests until the test ends.
func (c *cluster) addAgentPod(t *testing.T, node, log string) *agentPod {
	t.Helper()
	a := &agentPod{binary: programs.Path(t, "nodeagent"), hostRoot: t.TempDir(), log: log}
	server := httptest.NewTLSServer(a)
	t.Cleanup(server.Close)
	status := fmt.Sprintf(`{"status":{"addresses":[{"type":"InternalIP","address":"127.0.0.1"}],"daemonEndpoints":{"kubeletEndpoint":{"Port":%d}}}}`,
		server.Listener.Addr().(*net.TCPAddr).Port)
	must.NoError(t, c.Client.Status().Patch(t.Context(), &corev1.Node{Name: node}, client.RawPatch(types.MergePatchType, []byte(status))))
	pod := &corev1.Pod{
		Namespace: "fettle-system", Name: "nodeagent-" + node, Labels: map[string]string{"app.kubernetes.io/name": "nodeagent-gpu"},
		Spec: corev1.PodSpec{NodeName: node, ServiceAccountName: "nodeagent", Containers: []corev1.Container{{Name: "nodeagent", Image: "none"}}},
	}
	c.createRunning(t, pod)
	return a
}

// createRunning creates a pod in the phase Running, and deletes it after the test.
func (c *cluster) createRunning(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	must.NoError(t, c.Client.Create(t.Context(), pod))
	t.Cleanup(func() { _ = c.Client.Delete(context.Background(), pod, client.GracePeriodSeconds(0)) })
	pod.Status.Phase = corev1.PodRunning
	must.NoError(t, c.Client.Status().Update(t.Context(), pod))
}

func (a *agentPod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/exec/") {
		_, _ = io.WriteString(w, a.log)
		return
	}
	remotecommand.ServeExec(w, r, a, "", "", "", r.URL.Query()["command"], &remotecommand.Options{Stdout: true, Stderr: true},
		time.Minute, time.Minute, []string{"v4.channel.k8s.io"})
}

func (a *agentPod) ExecInContainer(ctx context.Context, _, _, _ string, command []string, _ io.Reader, out, errOut io.WriteCloser, _ bool, _ <-chan remotecommand.TerminalSize, _ time.Duration) error {
	if command[0] != "/usr/bin/nodeagent" || command[1] != "logs" {
		return fmt.Errorf("unexpected command %q", command)
	}
	cmd := exec.CommandContext(ctx, a.binary, command[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"PATH=", "TZ=UTC", "FETTLE_HOST_ROOT=" + a.hostRoot, "FETTLE_STATE_DIR=" + a.hostRoot}, out, errOut
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return utilexec.CodeExitError{Err: err, Code: exit.ExitCode()}
	}
	return err
}
