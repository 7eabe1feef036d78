package logs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/client-go/util/exec"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const (
	agentContainer = "nodeagent"
	agentBinary    = "/usr/bin/nodeagent"
	// statusNoLogs is the exit status of "nodeagent logs" for a package without output.
	statusNoLogs = 1
)

var errNoLogs, errNoPod = errors.New("no output"), errors.New("no running agent pod")

// exec runs "nodeagent logs" in the node's agent pod, and calls each for the last count lines, or for all if count is -1.
func (r *reader) exec(ctx context.Context, count int, each func(line)) error {
	command := []string{agentBinary, "logs", "--output=json", fmt.Sprintf("--lines=%d", count), "--nodewright=" + r.o.NodeWright}
	executor, pod, err := r.executor(ctx, command)
	if err != nil {
		return err
	}
	output, stdout := io.Pipe()
	var stderr bytes.Buffer
	go func() {
		_ = stdout.CloseWithError(executor.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: stdout, Stderr: &stderr})) // it returns nil
	}()
	defer func() { _ = output.Close() }() // closing a pipe cannot fail
	for decoder := json.NewDecoder(output); err == nil; {
		var l line
		if err = decoder.Decode(&l); err == nil {
			l.Node = r.node
			each(l)
		}
	}
	var exit utilexec.CodeExitError
	switch {
	case err == io.EOF: //nolint:errorlint // a wrapped EOF is a broken connection
		return nil
	case errors.As(err, &exit) && exit.Code == statusNoLogs:
		return errNoLogs
	case errors.As(err, &exit):
		return fmt.Errorf("nodeagent logs failed in pod %s: %s", pod, strings.TrimSpace(stderr.String()))
	case strings.Contains(err.Error(), " is forbidden: "): // a failed upgrade keeps only the text of the status
		return apierrors.NewForbidden(corev1.Resource("pods/exec"), pod, err)
	}
	return fmt.Errorf("run nodeagent logs in pod %s: %w; if the kubelet is down, run it on the host", pod, err)
}

// executor returns an executor for a command in the node's agent pod, and the name of that pod. It adds the agent's
// configuration and the package to the command.
func (r *reader) executor(ctx context.Context, command []string) (remotecommand.Executor, string, error) {
	config, err := r.s.RESTConfig()
	if err != nil {
		return nil, "", err
	}
	kube, err := r.s.Kube()
	if err != nil {
		return nil, "", err
	}
	pods, err := kube.CoreV1().Pods(r.s.Namespace()).List(ctx, metav1.ListOptions{
		LabelSelector: fleet.AgentSelector, FieldSelector: fields.OneTermEqualSelector("spec.nodeName", r.node).String(),
	})
	if err != nil {
		return nil, "", fmt.Errorf("find the agent's pod: %w", err)
	}
	at := slices.IndexFunc(pods.Items, func(p corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil })
	if at < 0 {
		return nil, "", fmt.Errorf("node %s has %w in namespace %s; run: %s", r.node, errNoPod, r.s.Namespace(), r.s.Hints().Plugin("why", r.node))
	}
	pod := &pods.Items[at]
	for _, container := range pod.Spec.Containers {
		if i := slices.IndexFunc(container.Args, func(arg string) bool { return strings.HasPrefix(arg, "--config=") }); i >= 0 && container.Name == agentContainer {
			command = append(command, container.Args[i]) // it can move the log files
		}
	}
	address := kube.CoreV1().RESTClient().Post().Namespace(pod.Namespace).Resource("pods").Name(pod.Name).SubResource("exec").VersionedParams(
		&corev1.PodExecOptions{Container: agentContainer, Command: append(command, "--", r.o.Package), Stdout: true, Stderr: true}, scheme.ParameterCodec).URL()
	// As in kubectl, SPDY is the fallback for servers and proxies without WebSockets.
	webSocket, err := remotecommand.NewWebSocketExecutor(config, http.MethodGet, address.String())
	if err != nil {
		return nil, "", fmt.Errorf("use the kubeconfig: %w", err)
	}
	spdy, err := remotecommand.NewSPDYExecutor(config, http.MethodPost, address)
	if err != nil {
		return nil, "", fmt.Errorf("use the kubeconfig: %w", err)
	}
	executor, err := remotecommand.NewFallbackExecutor(webSocket, spdy, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
	return executor, pod.Name, err
}
