package plugin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// readingCommands all need a cluster with Fettle.
var readingCommands = [][]string{
	{"status"}, {"status", "--wait"}, {"hosts"}, {"ui"}, {"why", "a"}, {"why", "nodewright/a"}, {"wait", "a"}, {"wait", "nodewright/a"},
	{"rollout", "status"}, {"rollout", "status", "a"}, {"rollout", "status", "a", "--watch"}, {"repairs", "list"}, {"history", "a"}, {"faults"},
}

// failsInOneLine requires exit code 1, no output, and one line of error with all the texts.
func failsInOneLine(t *testing.T, kubeconfig string, args []string, texts ...string) {
	t.Helper()
	r := finish(t, command(t, kubeconfig, args...))
	if r.Code != 1 || r.Stdout != "" || strings.Count(r.Stderr, "\n") != 1 || !strings.HasPrefix(r.Stderr, "error: ") {
		t.Errorf("%v: want one line of error, got %s", args, r)
	}
	contains(t, r.Stderr, texts...)
}

func TestErrorsOfClustersWithoutThisFettle(t *testing.T) {
	t.Parallel()
	plane := controlplane.ForTest(t, controlplane.Options{})
	all := func(texts ...string) {
		t.Helper()
		for _, args := range readingCommands {
			failsInOneLine(t, plane.Kubeconfig(), args, texts...)
		}
	}
	all("Fettle is not installed", "Helm chart")

	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	crd := filepath.Join(root, "deploy/crds/fettle.dev_hosts.yaml")
	content, err := os.ReadFile(crd)
	if err != nil {
		t.Fatal(err)
	}
	newer := filepath.Join(t.TempDir(), "newer.yaml")
	if err := os.WriteFile(newer, []byte(strings.ReplaceAll(string(content), "name: v1alpha1", "name: v1")), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := plane.Apply(t.Context(), newer); err != nil {
		t.Fatal(err)
	}
	c := &cluster{ControlPlane: plane}
	eventuallyFails(t, c, "the cluster serves fettle.dev/v1,")
	all("version skew", "install the plugin of")

	if err := plane.Apply(t.Context(), filepath.Join(root, "deploy/crds/fettle.dev_fleetpolicies.yaml")); err != nil {
		t.Fatal(err)
	}
	eventuallyFails(t, c, "lacks a CRD")
	failsInOneLine(t, plane.Kubeconfig(), []string{"status"}, "version skew", "hosts", "apply the CRDs")

	failsWithoutTheRepairKinds(t, c, filepath.Join(root, "deploy/crds"))

	plane.StopAPIServer()
	all("cannot reach the cluster at https://127.0.0.1:", "kubectl config current-context")
}

// failsWithoutTheRepairKinds checks that a missing kind is an error, so that no quarantine goes unnoticed.
func failsWithoutTheRepairKinds(t *testing.T, c *cluster, crds string) {
	t.Helper()
	must.NoError(t, c.DeleteCRDs(t.Context(), "crd/hosts.fettle.dev"))
	for _, kind := range []string{"hosts", "hostworks", "operations"} {
		must.NoError(t, c.Apply(t.Context(), filepath.Join(crds, "fettle.dev_"+kind+".yaml")))
	}
	eventuallyFails(t, c, "maintenances")
	failsInOneLine(t, c.Kubeconfig(), []string{"status"}, "version skew", "maintenances", "apply the CRDs")
}

// eventuallyFails waits until discovery shows a new CRD, and with it the error of "status".
func eventuallyFails(t *testing.T, c *cluster, text string) {
	t.Helper()
	await.That(t, "the error "+text, func() bool { return strings.Contains(c.run(t, "status").Stderr, text) })
}

func TestErrorsOfUnknownNames(t *testing.T) {
	t.Parallel()
	c := shared(t)
	c.apply(t, tuningOn("errors-none", ""))
	for _, verb := range []string{"why", "wait"} {
		failsInOneLine(t, c.Kubeconfig(), []string{verb, "no,such=node"}, `node "no,such=node" does not exist`, "kubectl fettle hosts")
		failsInOneLine(t, c.Kubeconfig(), []string{verb, "errors-none"}, "kubectl fettle "+verb+" nodewright/errors-none")
		failsInOneLine(t, c.Kubeconfig(), []string{verb, "nodewright/nope"}, `NodeWright "nope" does not exist`, "kubectl fettle rollout status")
	}
	failsInOneLine(t, c.Kubeconfig(), []string{"rollout", "status", "nope", "-w"}, `NodeWright "nope" does not exist`)
	failsInOneLine(t, c.Kubeconfig(), []string{"status", "--context", "nope"}, `"nope"`, "--context")
}

func TestErrorsOfMissingPermissions(t *testing.T) {
	t.Parallel()
	c := shared(t)
	kubeconfig, err := c.KubeconfigFor("errors-viewer")
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range readingCommands {
		failsInOneLine(t, kubeconfig, args, "user errors-viewer may not list ", "ask an administrator")
	}
	failsInOneLine(t, kubeconfig, []string{"hosts"}, "may not list hosts.fettle.dev;")

	// The role of the guide suffices, and only the components need more.
	c.addNodes(t, "errors-view", fleet.Options{Nodes: 1})
	c.apply(t, roleOfGuide(t)+`---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: errors-viewer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fettle-minimal}
subjects: [{kind: User, name: errors-viewer}]`)
	await.That(t, "the role is active", func() bool { return finish(t, command(t, kubeconfig, "hosts")).Code == 0 })
	r := finish(t, command(t, kubeconfig, "why", "errors-view-00000"))
	contains(t, r.Stdout, "takes pods")
	contains(t, r.Stderr, "warning: the answer is incomplete: user errors-viewer may not ")
	if r = finish(t, command(t, kubeconfig, "status")); r.Code == 1 || strings.Contains(r.Stdout, "NoLeader") {
		t.Errorf("status without access to the Leases: %s", r)
	}
}

// roleOfGuide returns the ClusterRole that the guide recommends for reading.
func roleOfGuide(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/guides/kubectl-plugin.md")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(string(page), "```") {
		if manifest, found := strings.CutPrefix(block, "yaml\n"); found && strings.Contains(manifest, "name: fettle-minimal") {
			return manifest
		}
	}
	t.Fatal("the guide has no ClusterRole fettle-minimal")
	return ""
}
