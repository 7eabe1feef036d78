// Package daemonset holds the node agent's manifests. The tests apply them to a real API server. test/e2e/daemonset
// runs the pod in a VM.
package daemonset

import (
	"os"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/test/controlplane"
)

func TestManifests(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	if err := c.Apply(t.Context(), "../crds"); err != nil {
		t.Fatal(err)
	}
	kubectl := func(t *testing.T, args ...string) string {
		t.Helper()
		out, err := c.Kubectl(t.Context(), args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, mode := range []struct {
		name string
		args []string
	}{
		{"client-side", nil},
		{"server-side", []string{"--server-side"}},
	} {
		t.Run("apply "+mode.name, func(t *testing.T) {
			kubectl(t, append([]string{"apply", "--filename=."}, mode.args...)...)
			kubectl(t, append([]string{"diff", "--filename=."}, mode.args...)...) // fails when anything would change
			if mode.args == nil {                                                 // the diff shows that both modes create the same roles
				t.Run("rights", func(t *testing.T) { testRBAC(t, c) })
			}
			t.Run("the documented liveness probe", func(t *testing.T) {
				container := "spec: {template: {spec: {containers: [{name: nodeagent, " + documentedProbe(t) + "}]}}}"
				probe := kubectl(t, "patch", "daemonset", "nodeagent", "--namespace=fettle-system", "--dry-run=server", "--patch="+container,
					"--output=jsonpath={.spec.template.spec.hostNetwork} {.spec.template.spec.containers[0].livenessProbe.httpGet}")
				if want := `true {"host":"127.0.0.1","path":"/healthz","port":9190,"scheme":"HTTP"}`; probe != want {
					t.Errorf("got probe %s, want %s", probe, want)
				}
			})
			kubectl(t, "delete", "--filename=.", "--wait")
		})
	}
}

// documentedProbe returns the liveness probe from docs/operations/security.md, and checks that the documented configuration makes
// the agent listen on its address.
func documentedProbe(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/operations/security.md")
	if err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile("set `endpoints.metricsAddress: (\\S+)` and add this to the container:\n\n    (livenessProbe: .*)\n").FindStringSubmatch(string(page))
	if shown == nil {
		t.Fatal("the page shows no probe")
	}
	c, err := config.Parse("nodeagent.yaml", []byte("endpoints: {metricsAddress: \""+shown[1]+"\"}"), catalogue.Kinds())
	if err != nil || c.Endpoints.MetricsAddress != "127.0.0.1:9190" {
		t.Errorf("the agent listens on %s, error %v", c.Endpoints.MetricsAddress, err)
	}
	return shown[2]
}

func testRBAC(t *testing.T, c *controlplane.ControlPlane) {
	for _, tc := range []struct {
		what string // verb resource[.group][[/name]/subresource] [namespace]
		want bool
	}{
		{"get nodes", true},
		{"list nodes", false},
		{"watch nodes", false},
		{"patch nodes", false},
		{"delete nodes", false},
		{"patch nodes/status", true},
		{"update nodes/status", false},
		{"get hosts.fettle.dev", true},
		{"list hosts.fettle.dev", true},
		{"watch hosts.fettle.dev", true},
		{"create hosts.fettle.dev", false},
		{"patch hosts.fettle.dev", false},
		{"delete hosts.fettle.dev", false},
		{"patch hosts.fettle.dev/status", true},
		{"watch hostworks.fettle.dev", true},
		{"create hostworks.fettle.dev", false},
		{"patch hostworks.fettle.dev", false},
		{"update hostworks.fettle.dev/status", false},
		{"patch hostworks.fettle.dev/status", true},
		{"get leases.coordination.k8s.io fettle-node-lease", true},
		{"create leases.coordination.k8s.io fettle-node-lease", true},
		{"update leases.coordination.k8s.io fettle-node-lease", true},
		{"patch leases.coordination.k8s.io fettle-node-lease", false},
		{"list leases.coordination.k8s.io fettle-node-lease", false},
		{"delete leases.coordination.k8s.io fettle-node-lease", true},
		{"deletecollection leases.coordination.k8s.io fettle-node-lease", false},
		{"update leases.coordination.k8s.io kube-node-lease", false},
		{"update leases.coordination.k8s.io kube-system", false},
		{"create events.events.k8s.io default", true},
		{"patch events.events.k8s.io default", true},
		{"list events.events.k8s.io default", false},
		{"create events default", false},
		{"create events.events.k8s.io kube-system", false},
		{"get secrets fettle-system", false},
		{"get configmaps fettle-system", true},
		{"list configmaps fettle-system", false},
		{"get configmaps kube-system", false},
		{"list pods fettle-system", false},
		{"create serviceaccounts/token fettle-system", false},
		{"create serviceaccounts/controller/token fettle-system", false},
		{"create serviceaccounts/nodeagent/token fettle-system", true},
		{"create serviceaccounts/nodeagent/token kube-system", false},
	} {
		words := strings.Fields(tc.what)
		resource, subresource, _ := strings.CutLast(words[1], "/")
		args := []string{"auth", "can-i", words[0], resource, "--subresource=" + subresource, "--as=system:serviceaccount:fettle-system:nodeagent"}
		if len(words) > 2 {
			args = append(args, "--namespace="+words[2])
		}
		response, err := c.Kubectl(t.Context(), args...)
		switch strings.TrimSpace(response) {
		case "yes":
			if !tc.want {
				t.Errorf("the agent can %s, want it denied", tc.what)
			}
		case "no": // with exit status 1
			if tc.want {
				t.Errorf("the agent cannot %s, want it allowed", tc.what)
			}
		default:
			t.Errorf("%s: output %q, error %v", tc.what, response, err)
		}
	}
}

func TestShippedConfigAndItsExamplesAreValid(t *testing.T) {
	manifest, err := os.ReadFile("20-config.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var shipped corev1.ConfigMap
	if err := yaml.UnmarshalStrict(manifest, &shipped); err != nil {
		t.Fatal(err)
	}
	text := shipped.Data["nodeagent.yaml"]
	examples := regexp.MustCompile(`(?m)^# ?`).ReplaceAllString(text, "")
	if examples == text {
		t.Fatalf("no examples in %q", text)
	}
	for _, content := range []string{text, examples} {
		if _, err := config.Parse("nodeagent.yaml", []byte(content), catalogue.Kinds()); err != nil {
			t.Error(err)
		}
	}
}
