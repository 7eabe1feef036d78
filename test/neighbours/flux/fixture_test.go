package flux

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	release = "helmrelease/fettle"
	source  = "helmchart/flux-system-fettle"

	sourceCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.source.toolkit.fluxcd.io}
spec:
  group: source.toolkit.fluxcd.io
  scope: Namespaced
  names: {plural: %[1]s, kind: %[2]s}
  versions:
    - {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`
)

var helmController = programs.Pinned{Name: "helm-controller", Dir: "test/neighbours/flux/pinned", Module: "github.com/fluxcd/helm-controller"}

type cluster struct {
	t     *testing.T
	plane *controlplane.ControlPlane
	helm  *helm.Client
}

// newCluster starts helm-controller, and creates the HelmRelease of the manual. It has no chart yet.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	tier.Full(t)
	t.Parallel()
	c := &cluster{t: t}
	binaries, err := helmController.Compile(t.Context(), os.Stderr, helmController.Module)
	must.NoError(c.t, err)
	module, err := helmController.Source(t.Context())
	must.NoError(c.t, err)
	c.plane = controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	c.helm, err = helm.New(c.plane)
	must.NoError(c.t, err)
	must.NoError(c.t, c.plane.Apply(t.Context(), filepath.Join(module, "config/crd/bases")))
	c.apply(fmt.Sprintf(sourceCRD, "helmcharts", "HelmChart"))
	c.apply(fmt.Sprintf(sourceCRD, "ocirepositories", "OCIRepository"))
	c.kubectl("create", "namespace", "flux-system")

	log := filepath.Join(t.TempDir(), "log")
	controller, err := process.Start(process.Spec{
		Command: []string{filepath.Join(binaries, "helm-controller"), "--metrics-addr=0", "--health-addr=0"},
		Env:     []string{"KUBECONFIG=" + c.plane.Kubeconfig(), "HOME=" + t.TempDir()}, Log: log,
	})
	must.NoError(c.t, err)
	t.Cleanup(func() {
		controller.Kill()
		if text := c.read(log); t.Failed() || strings.Contains(text, "panic") {
			t.Errorf("log of helm-controller:\n%s", text)
		}
	})
	c.apply(regexp.MustCompile("apiVersion: helm.toolkit[^`]*").FindString(c.read("../../../docs/install/gitops.md")))
	return c
}

func (c *cluster) read(path string) string {
	c.t.Helper()
	text, err := os.ReadFile(path)
	must.NoError(c.t, err)
	return string(text)
}

func (c *cluster) apply(manifest string) {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "manifest.yaml")
	must.NoError(c.t, os.WriteFile(path, []byte(manifest), 0o600))
	must.NoError(c.t, c.plane.Apply(c.t.Context(), path))
}

func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.plane.Kubectl(c.t.Context(), append([]string{"--namespace=flux-system"}, args...)...)
	must.NoError(c.t, err)
	return strings.TrimSpace(out)
}

func (c *cluster) get(what, template string) string {
	c.t.Helper()
	return c.kubectl("get", what, "--ignore-not-found", "--output=jsonpath="+template)
}

func (c *cluster) awaitField(what, template, want string) {
	c.t.Helper()
	await.That(c.t, fmt.Sprintf("%s of %s is %q", template, what, want), func() bool { return c.get(what, template) == want })
}

func (c *cluster) editSpec(what, spec string) {
	c.t.Helper()
	c.kubectl("patch", what, "--type=merge", "--patch=spec: {"+spec+"}")
}

// currentChart returns the path of an archive with the chart of the checkout.
func (c *cluster) currentChart() string {
	c.t.Helper()
	dir := c.t.TempDir()
	_, err := c.helm.Run(c.t.Context(), "package", c.helm.Chart, "--version=1.0.0", "--destination="+dir)
	must.NoError(c.t, err)
	return filepath.Join(dir, "fettle-1.0.0.tgz")
}

// publish serves a chart's archive to the HelmRelease, as source-controller does.
func (c *cluster) publish(archive string) {
	c.t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, archive) }))
	c.t.Cleanup(server.Close)
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(c.read(archive))))
	artifact, err := json.Marshal(map[string]string{"url": server.URL, "digest": digest, "revision": digest})
	must.NoError(c.t, err)
	c.awaitField(source, "{.metadata.generation}", "1")
	c.kubectl("patch", source, "--subresource=status", "--type=merge", fmt.Sprintf("--patch=status: {observedGeneration: 1, artifact: %s}", artifact))
}

// reconcile ends the HelmRelease's interval, and waits until it is ready at a revision.
func (c *cluster) reconcile(revision string) {
	c.t.Helper()
	now := time.Now().Format(time.RFC3339Nano)
	c.kubectl("annotate", release, "--overwrite", "reconcile.fluxcd.io/requestedAt="+now)
	c.awaitField(release, "{.status.lastHandledReconcileAt} {.status.history[0].version} {.status.conditions[?(@.type=='Ready')].status}", now+" "+revision+" True")
}
