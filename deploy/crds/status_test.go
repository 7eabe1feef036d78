package crds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/gitops"
	"github.com/fettle-dev/fettle/test/must"
)

func TestNewObjectsAreInProgress(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{})
	must.NoError(t, c.Apply(t.Context(), ".", "../nodewright", "../skyhook"))
	apply := func(manifest []byte, flags ...string) *unstructured.Unstructured {
		t.Helper()
		file := filepath.Join(t.TempDir(), "object.yaml")
		must.NoError(t, os.WriteFile(file, manifest, 0o600))
		out, err := c.Kubectl(t.Context(), append([]string{"apply", "--server-side", "--output=json", "--filename=" + file}, flags...)...)
		must.NoError(t, err)
		object := &unstructured.Unstructured{}
		_, fields, _ := strings.Cut(out, "{") // a warning precedes a Skyhook
		must.NoError(t, object.UnmarshalJSON([]byte("{"+fields)))
		return object
	}
	manifests := [][]byte{[]byte("apiVersion: skyhook.nvidia.com/v1alpha1\nkind: Skyhook\nmetadata: {name: new}")}
	for kind, examples := range readExamples(t) {
		if kind != "DeploymentPolicy" && kind != "Silence" { // they have no status
			delete(examples[0], "status")
			manifests = append(manifests, marshal(t, examples[0]))
		}
	}
	for _, manifest := range manifests {
		created := apply(manifest)
		must.NoError(t, gitops.Check(created, gitops.InProgress))
		again := apply(manifest)
		must.NoError(t, gitops.Check(again, gitops.InProgress))
		if again.GetGeneration() != 1 {
			t.Errorf("applying the %s again changed its generation", again.GetKind())
		}
	}

	// Agents of every release apply this, which must leave nothing of the default.
	must.NoError(t, gitops.Check(apply([]byte(`apiVersion: fettle.dev/v1alpha1
kind: Host
metadata: {name: full}
status:
  conditions: [{type: Ready, status: "True", reason: HeartbeatReceived, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"}]
`), "--subresource=status", "--field-manager=agent", "--force-conflicts"), gitops.Current))

	const key = "resource.customizations.health.fettle.dev_RepairPolicy"
	apply([]byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: argocd-cm}\ndata: {url: kept}"))
	out, err := c.Kubectl(t.Context(), "patch", "configmap", "argocd-cm", "--type=merge", "--patch-file=../gitops/argocd-health.yaml", "--output=yaml")
	must.NoError(t, err)
	if !strings.Contains(out, key+": |") || !strings.Contains(out, "url: kept") {
		t.Errorf("the patch must add %s and keep other settings:\n%s", key, out)
	}
}
