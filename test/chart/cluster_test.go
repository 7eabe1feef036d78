package chart

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/tier"
)

// strictAdmission limits the critical priority classes as GKE does, and enforces Pod Security by default as Talos does.
const strictAdmission = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: ResourceQuota
    configuration:
      apiVersion: apiserver.config.k8s.io/v1
      kind: ResourceQuotaConfiguration
      limitedResources:
        - resource: pods
          matchScopes:
            - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
  - name: PodSecurity
    configuration:
      apiVersion: pod-security.admission.config.k8s.io/v1
      kind: PodSecurityConfiguration
      defaults: {enforce: baseline}
`

type cluster struct {
	*controlplane.ControlPlane
	helm *helm.Client
}

// onEachHelm runs a test with Helm 4 and, in the full tier, with Helm 3. Each gets a new cluster.
func onEachHelm(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	t.Run("helm4", func(t *testing.T) { t.Parallel(); test(t, newCluster(t, "")) })
	t.Run("helm3", func(t *testing.T) {
		tier.Full(t)
		t.Parallel()
		c := newCluster(t, "")
		c.helm.UseV3(t)
		test(t, c)
	})
}

// onEachVersion is onEachHelm that also runs the test with the oldest Kubernetes and Helm 3, in the full tier.
func onEachVersion(t *testing.T, test func(*testing.T, *cluster)) {
	onEachHelm(t, test)
	t.Run("oldest", func(t *testing.T) {
		tier.Full(t)
		t.Parallel()
		test(t, newCluster(t, controlplane.OldestBinaries(t)))
	})
}

func newCluster(t *testing.T, binaries string) *cluster {
	t.Helper()
	unserved, err := port.Reserve(port.ReuseAddress)
	must.NoError(t, err)
	t.Cleanup(unserved.Release)
	plane := controlplane.ForTest(t, controlplane.Options{
		ControllerManager: true, Scheduler: true, Binaries: binaries, ServiceBackend: "127.0.0.1:" + unserved.String(),
		ExtraAPIServerArgs:         []string{"--admission-control-config-file=" + write(t, strictAdmission), "--disable-admission-plugins=TaintNodesByCondition"},
		ExtraControllerManagerArgs: []string{"--controllers=*,-node-lifecycle-controller"}, // there are no kubelets
	})
	client, err := helm.New(plane)
	must.NoError(t, err)
	return &cluster{plane, client}
}

func (c *cluster) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.Kubectl(t.Context(), args...)
	must.NoError(t, err)
	return strings.TrimSpace(out)
}

// get evaluates a JSONPath template on one object or on all of a kind. Namespaced objects are those of fettle-system.
func (c *cluster) get(t *testing.T, what, template string) string {
	t.Helper()
	return c.kubectl(t, "get", what, "--namespace=fettle-system", "--output=jsonpath="+template)
}

func (c *cluster) expect(t *testing.T, what, template, want string) {
	t.Helper()
	if got := c.get(t, what, template); got != want {
		t.Errorf("%s of %s = %q, want %q", template, what, got, want)
	}
}

func (c *cluster) exists(t *testing.T, what string) bool {
	t.Helper()
	return c.kubectl(t, "get", what, "--namespace=fettle-system", "--ignore-not-found", "--output=name") != ""
}

func (c *cluster) create(t *testing.T, manifest string) {
	t.Helper()
	c.kubectl(t, "create", "--filename="+write(t, manifest))
}

// addNode creates a Node. The arguments are YAML: more labels and the spec.
func (c *cluster) addNode(t *testing.T, name, labels, spec string) {
	t.Helper()
	c.create(t, fmt.Sprintf(`apiVersion: v1
kind: Node
metadata:
  name: %[1]s
  labels: {kubernetes.io/os: linux, kubernetes.io/hostname: %[1]s, %[2]s}
spec: {%[3]s}
status:
  allocatable: {cpu: "8", memory: 32Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
`, name, labels, spec))
}

// nodesOf waits until count pods of a selector are scheduled, and returns their nodes in order.
func (c *cluster) nodesOf(t *testing.T, selector string, count int) string {
	t.Helper()
	var nodes []string
	await.That(t, fmt.Sprintf("%d pods with %s are scheduled", count, selector), func() bool {
		nodes = strings.Fields(c.kubectl(t, "get", "pods", "--namespace=fettle-system", "--selector="+selector, "--output=jsonpath={.items[*].spec.nodeName}"))
		return len(nodes) >= count
	})
	slices.Sort(nodes)
	return strings.Join(nodes, " ")
}

func write(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yaml")
	must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// editedChart copies the chart and replaces a text in one of its files.
func editedChart(t *testing.T, c *cluster, file, old, replacement string) string {
	t.Helper()
	dir := t.TempDir()
	must.NoError(t, os.CopyFS(dir, os.DirFS(c.helm.Chart)))
	path := filepath.Join(dir, file)
	must.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(read(t, path), old, replacement)), 0o600))
	return dir
}

// object is a YAML or JSON mapping.
type object = map[string]any

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	must.NoError(t, yaml.Unmarshal([]byte(text), &value))
	return value
}

func encode(t *testing.T, value any) string {
	t.Helper()
	text, err := yaml.Marshal(value)
	must.NoError(t, err)
	return string(text)
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must.NoError(t, err)
	return string(text)
}
