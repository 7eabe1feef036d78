package chart

import (
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// gitOpsManifest has the fields of a HelmRelease and of an Application that refer to the chart.
type gitOpsManifest struct {
	Spec struct {
		TargetNamespace   string
		Values            object
		Destination       struct{ Namespace string }
		Source            struct{ Helm struct{ Values string } }
		IgnoreDifferences []struct{ Name string }
	}
}

func TestGitOpsManifests(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	plane := controlplane.ForTest(t, controlplane.Options{})
	client, err := helm.New(plane)
	must.NoError(t, err)
	c := &cluster{plane, client}
	page := read(t, "../../docs/install/gitops.md")
	manifestOf := func(kind string) gitOpsManifest {
		return decode[gitOpsManifest](t, regexp.MustCompile("\nkind: "+kind+"\n[^`]*").FindString(page))
	}
	renderWith := func(namespace, values string) string {
		out, err := render(t, "--no-hooks", "--namespace="+namespace, "--values="+write(t, values))
		if err != nil || !strings.Contains(out, "registry.example.com/fettle/controller:TAG") {
			t.Fatalf("the values %q do not select the image: %v\n%.500s", values, err, out)
		}
		return out
	}
	flux := manifestOf("HelmRelease").Spec
	renderWith(flux.TargetNamespace, encode(t, flux.Values))

	argo := manifestOf("Application").Spec
	rendered := write(t, renderWith(argo.Destination.Namespace, argo.Source.Helm.Values))
	sync := []string{"apply", "--server-side", "--force-conflicts", "--field-manager=argocd-controller", "--filename=" + rendered}
	_, _ = c.Kubectl(t.Context(), sync...) // the custom resources fail until their CRDs are served
	await.That(t, "the CRDs are served", func() bool {
		_, err := c.Kubectl(t.Context(), "get", "fleetpolicies,repairpolicies,nodereadinessrules")
		return err == nil
	})
	c.kubectl(t, sync...)

	const webhook = "validatingwebhookconfiguration/nodewrights.fettle.dev"
	c.kubectl(t, "patch", "repairpolicy/default", "--type=merge", `--patch={"spec":{"paused":true,"mode":"Approve"}}`)
	c.kubectl(t, "patch", webhook, "--type=json", `--patch=[{"op":"add","path":"/webhooks/0/clientConfig/caBundle","value":"Y2E="}]`)
	for _, role := range argo.IgnoreDifferences {
		c.kubectl(t, "patch", "clusterrole/"+role.Name, "--type=merge", `--patch={"rules":[{"apiGroups":[""],"resources":["pods"],"verbs":["get"]}]}`)
	}
	c.kubectl(t, sync...)
	c.expect(t, "repairpolicy/default", "{.spec.paused} {.spec.mode}", "true DryRun")
	c.expect(t, webhook, "{.webhooks[0].clientConfig.caBundle}", "Y2E=")
	for _, role := range argo.IgnoreDifferences {
		c.expect(t, "clusterrole/"+role.Name, "{.rules[0].resources[0]}", "pods")
	}
	if aggregated := strings.Count(read(t, rendered), "\naggregationRule:"); aggregated != len(argo.IgnoreDifferences) {
		t.Errorf("the chart has %d aggregated roles, and the page ignores %v", aggregated, argo.IgnoreDifferences)
	}

	syncWith := func(t *testing.T, flags ...string) {
		out, err := render(t, append(flags, "--show-only=templates/optional/*")...)
		must.NoError(t, err)
		c.kubectl(t, "apply", "--server-side", "--force-conflicts", "--field-manager=argocd-controller", "--filename="+write(t, out))
	}
	t.Run("the values for a GPU fleet", func(t *testing.T) {
		c.editSpec(t, repairPolicy, "paused: null")
		file := regexp.MustCompile(`valueFiles: \[(.*?)]`).FindStringSubmatch(page)[1]
		syncWith(t, "--values=../../deploy/chart/"+file)
		c.expectGPUFleet(t)
	})
	t.Run("rule overrides", func(t *testing.T) { testRuleOverrides(t, c, syncWith) })
}

// Argo CD skips a post-delete hook that exists. It obeys the delete policies of both tools.
func TestArgoCDKeepsNoCleanupHook(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	out, err := render(t, openShift, "--show-only=templates/cleanup.yaml")
	must.NoError(t, err)
	for text := range strings.SplitSeq(out, "\n---\n") {
		hook := decode[metav1.PartialObjectMetadata](t, text)
		byHelm := strings.Contains(hook.Annotations["helm.sh/hook-delete-policy"], "hook-succeeded")
		if !byHelm && hook.Annotations["argocd.argoproj.io/hook-delete-policy"] != "HookSucceeded" {
			t.Errorf("%s %s stays after the cleanup", hook.Kind, hook.Name)
		}
	}
}
