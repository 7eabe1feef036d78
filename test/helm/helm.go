// Package helm runs the real helm against a test control plane.
package helm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/conda"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// Client runs helm as the administrator of a control plane.
type Client struct {
	plane  *controlplane.ControlPlane
	binary string
	// Chart is the path of deploy/chart.
	Chart string
	// V3 is true for Helm 3, which comes with controlplane.OldestBinaries or UseV3. Otherwise the client is the pinned Helm 4.
	V3 bool
}

// New returns a client with the helm that belongs to the control plane's binaries.
func New(plane *controlplane.ControlPlane) (*Client, error) {
	root, err := programs.RepoRoot()
	if err != nil {
		return nil, err
	}
	c := &Client{plane: plane, binary: filepath.Join(plane.BinDir(), "helm"), Chart: filepath.Join(root, "deploy", "chart"), V3: true}
	if _, err := os.Stat(c.binary); err == nil {
		return c, nil
	}
	c.V3 = false
	c.binary, err = programs.Find("tools/helm")
	return c, err
}

// UseV3 switches to the oldest supported Helm. The test is skipped if micromamba is not installed.
func (c *Client) UseV3(t testing.TB) {
	t.Helper()
	c.binary = filepath.Join(conda.ForTest(t, "kubernetes-helm="+controlplane.OldestHelm), "helm")
	c.V3 = true
}

// Run runs helm, by default in the namespace kube-system as the README does. It returns all output, also in the error.
func (c *Client) Run(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, c.binary, args...)
	cmd.Env = append(os.Environ(), "GOGC=400", "KUBECONFIG="+c.plane.Kubeconfig(), "HELM_NAMESPACE=kube-system", "HOME="+filepath.Join(c.plane.Dir(), "helm"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("helm %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// Install installs or upgrades the release fettle.
func (c *Client) Install(ctx context.Context, flags ...string) error {
	_, err := c.Run(ctx, append([]string{"upgrade", "--install", "fettle", c.Chart}, flags...)...)
	return err
}

// UninstallWithoutKubelet uninstalls the release on a cluster that cannot run pods, and returns the output of the cleanup Job.
func (c *Client) UninstallWithoutKubelet(t testing.TB, flags ...string) string {
	t.Helper()
	return c.RunJobDuring(t, "cleanup", func() error {
		_, err := c.Run(t.Context(), append([]string{"uninstall", "fettle"}, flags...)...)
		return err
	})
}

// RunJobDuring calls an operation that waits for a Job of the chart, which has the given label app.kubernetes.io/name. It runs
// the Job's pod as a local process with the pod's arguments and ServiceAccount, and returns its output.
func (c *Client) RunJobDuring(t testing.TB, job string, operation func() error) string {
	t.Helper()
	ctx := t.Context()
	done := make(chan error, 1)
	go func() { done <- operation() }()
	clients, err := kubernetes.NewForConfig(c.plane.Config())
	must.NoError(t, err)
	pods := clients.CoreV1().Pods("fettle-system")
	var pod corev1.Pod
	await.That(t, "the Job has a pod", func() bool {
		if len(done) > 0 {
			must.NoError(t, errors.Join(errors.New("helm did not wait for the Job"), <-done))
		}
		list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + job, FieldSelector: "status.phase=Pending"})
		must.NoError(t, err)
		if len(list.Items) > 0 {
			pod = list.Items[0]
		}
		return pod.Name != ""
	})
	kubeconfig, err := c.plane.ServiceAccountKubeconfig(ctx, pod.Namespace, pod.Spec.ServiceAccountName, nil)
	must.NoError(t, err)
	out, err := exec.CommandContext(ctx, programs.Path(t, "controller"), append(pod.Spec.Containers[0].Args, "--kubeconfig="+kubeconfig)...).CombinedOutput()
	if err != nil {
		t.Fatalf("the Job failed: %v\n%s", err, out)
	}
	_, err = c.plane.Kubectl(ctx, "patch", "pod", pod.Name, "--namespace="+pod.Namespace, "--subresource=status", `--patch={"status":{"phase":"Succeeded"}}`)
	must.NoError(t, err)
	must.NoError(t, <-done)
	return string(out)
}
