package chart

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

type policyKind struct {
	schema.GroupVersionResource
	name string
	// namespace is empty for a cluster-scoped kind.
	namespace string
}

var (
	nodeWrights = policyKind{schema.GroupVersionResource{Group: "nodewright.nvidia.com", Version: "v1alpha1", Resource: "nodewrights"}, "NodeWright", ""}
	skyhooks    = policyKind{schema.GroupVersionResource{Group: "skyhook.nvidia.com", Version: "v1alpha1", Resource: "skyhooks"}, "Skyhook", ""}
	nodes       = policyKind{schema.GroupVersionResource{Version: "v1", Resource: "nodes"}, "Node", ""}

	dryRun = []string{metav1.DryRunAll}
)

// requester writes objects of one kind as a user.
type requester struct {
	t        *testing.T
	kind     policyKind
	api      dynamic.ResourceInterface
	warnings string
}

// as returns a requester whom RBAC allows everything.
func (c *cluster) as(t *testing.T, kind policyKind, user string, groups ...string) *requester {
	t.Helper()
	return c.impersonate(t, kind, user, append(groups, "system:masters")...)
}

func (c *cluster) impersonate(t *testing.T, kind policyKind, user string, groups ...string) *requester {
	t.Helper()
	r := &requester{t: t, kind: kind}
	config := rest.CopyConfig(c.Config())
	config.QPS, config.WarningHandler, config.WarningHandlerWithContext = -1, r, nil
	config.Impersonate = rest.ImpersonationConfig{UserName: user, Groups: groups}
	client, err := dynamic.NewForConfig(config)
	must.NoError(t, err)
	r.api = client.Resource(kind.GroupVersionResource).Namespace(kind.namespace)
	return r
}

func (r *requester) HandleWarningHeader(_ int, _, text string) { r.warnings += text + "\n" }

func (r *requester) create(name, spec string, dryRun []string) error {
	object := &unstructured.Unstructured{}
	must.NoError(r.t, yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {%s}}", r.kind.GroupVersion(), r.kind.name, name, spec), object))
	_, err := r.api.Create(r.t.Context(), object, metav1.CreateOptions{DryRun: dryRun})
	return err
}

// supply tries to create an object with one package, whose version is 1.0.0 unless fields has one.
func (r *requester) supply(fields string) error {
	if !strings.Contains(fields, "version:") {
		fields += ", version: 1.0.0"
	}
	return r.create("new", "packages: {pkg: {"+fields+"}}", dryRun)
}

// patch sends a merge patch in YAML.
func (r *requester) patch(name, patch string, dryRun []string) error {
	body, err := yaml.YAMLToJSON([]byte(patch))
	must.NoError(r.t, err)
	_, err = r.api.Patch(r.t.Context(), name, types.MergePatchType, body, metav1.PatchOptions{DryRun: dryRun})
	return err
}

// expectRejection checks that the policy rejected a write with a message that contains want, or allowed it if want is empty.
func expectRejection(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), "packages.fettle.dev") || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s: got %v, want %q", what, err, want)
	}
}

// applyTemplate renders one template with the given values and applies it.
func (c *cluster) applyTemplate(t *testing.T, template, values string) {
	t.Helper()
	out, err := c.helm.Run(t.Context(), "template", "fettle", c.helm.Chart, "--kube-version=1.32.0", "--show-only=templates/"+template, "--values="+write(t, values))
	must.NoError(t, err)
	must.NoError(t, c.Apply(t.Context(), write(t, out)))
}

func TestAdmissionPolicies(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, binaries string) {
		plane := controlplane.ForTest(t, controlplane.Options{Binaries: binaries})
		client, err := helm.New(plane)
		must.NoError(t, err)
		c := &cluster{plane, client}
		must.NoError(t, c.Apply(t.Context(), "../../deploy/crds", "../../deploy/nodewright", "../../deploy/skyhook", "../../deploy/controller/00-namespaces.yaml",
			"../../deploy/controller/10-rights.yaml", "../../deploy/controller/16-policies.yaml", "../../deploy/controller/17-medik8s.yaml", "../../deploy/plugin"))
		t.Run("steps", func(t *testing.T) { testStepPermissions(t, c) })
		t.Run("pauses", func(t *testing.T) { testPausePermissions(t, c) })
		t.Run("technicians", func(t *testing.T) { testTechnicianPermissions(t, c) })
		t.Run("records", func(t *testing.T) { testRecordPermissions(t, c) })
		t.Run("silences", func(t *testing.T) { testSilencePermissions(t, c) })
		t.Run("the controller's Leases", func(t *testing.T) { testControllerLeases(t, c) })
		t.Run("mistyped values", func(t *testing.T) { testMistypedValues(t, c) })
		t.Run("packages", func(t *testing.T) { testPackagePolicy(t, c) })
	}
	t.Run("current", func(t *testing.T) { t.Parallel(); test(t, "") })
	t.Run("oldest", func(t *testing.T) {
		tier.Full(t)
		t.Parallel()
		test(t, controlplane.OldestBinaries(t))
	})
}

func testMistypedValues(t *testing.T, c *cluster) {
	for kind, keys := range map[policyKind][]string{nodes: {"ignore"}, nodeWrights: {"pause", "disable"}, skyhooks: {"pause", "disable"}} {
		r, field := c.as(t, kind, "ann"), "annotations"
		if kind == nodes {
			field = "labels"
		}
		must.NoError(t, r.create("values", "", nil))
		warns := func(key, value string, dryRun []string) bool {
			r.warnings = ""
			must.NoError(t, r.patch("values", fmt.Sprintf("metadata: {%s: {%s: %q}}", field, key, value), dryRun))
			return strings.Contains(r.warnings, "has no effect")
		}
		for _, name := range keys {
			for _, key := range []string{"nodewright.nvidia.com/" + name, "skyhook.nvidia.com/" + name} {
				await.That(t, "a warning for "+key, func() bool { return warns(key, "True", dryRun) && strings.Contains(r.warnings, key) })
				if warns(key, "true", dryRun) || warns(key, "false", dryRun) || !warns(key, "", nil) || warns("other", "True", dryRun) {
					t.Errorf("%s of a %s: unexpected last warnings %q", key, kind.name, r.warnings)
				}
			}
		}
	}
}

// documentedPolicy returns the values in docs/operations/security.md.
func documentedPolicy(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/operations/security.md")
	must.NoError(t, err)
	found := regexp.MustCompile("(?s)```yaml\n(packagePolicy:.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatal("the page has no example of packagePolicy")
	}
	return string(found[1])
}

func testPackagePolicy(t *testing.T, c *cluster) {
	const (
		template  = "optional/package-policy.yaml"
		tuning    = "image: ghcr.io/nvidia/skyhook-packages/tuning"
		notListed = "may not supply"
		denied    = "packagePolicy.deny"
		malformed = "must be a repository name"
	)
	digest := "sha256:" + strings.Repeat("a", 64)
	kinds := []policyKind{nodeWrights, skyhooks}
	for _, kind := range kinds {
		must.NoError(t, c.as(t, kind, "ann").create("earlier", "packages: {old: {version: 1.0.0, image: example.com/old, configMap: {a: b}}, tuning: {version: 1.0.0, "+tuning+"}}", nil))
	}
	c.applyTemplate(t, template, documentedPolicy(t))
	await.That(t, "the policy is enforced", func() bool { return c.as(t, nodeWrights, "ann").supply(tuning) != nil })

	for _, kind := range kinds {
		ann, admin := c.as(t, kind, "ann"), c.as(t, kind, "bo", "platform-admins")
		ci, controller := c.as(t, kind, "system:serviceaccount:ci:deployer"), c.as(t, kind, "system:serviceaccount:fettle-system:controller")
		for _, tc := range []struct {
			by           *requester
			fields, want string
		}{
			{admin, tuning, ""},
			{admin, "image: GHCR.io:443/nvidia/skyhook-packages/tuning", ""},
			{ann, tuning, "package pkg: ann may not supply ghcr.io/nvidia/skyhook-packages/tuning:1.0.0"},
			{admin, "image: ghcr.io/other/tuning", notListed},
			{admin, "image: ghcr.io.example.com/nvidia/skyhook-packages/tuning", notListed},
			{admin, "image: example.com/ghcr.io/nvidia/skyhook-packages/tuning", notListed},
			{admin, "image: ghcr.io/nvidia/skyhook-packages/../../other/tuning", malformed},
			{admin, "image: ghcr.io/nvidia/skyhook-packages/shellscript", denied},
			{ci, "image: registry.example.com/a, containerSHA: " + digest, ""},
			{ci, "image: registry.example.com/a", notListed},
			{ci, tuning, notListed},
			{controller, tuning, ""},
			{controller, "image: ghcr.io/other/tuning", notListed},
		} {
			expectRejection(t, kind.name+" with "+tc.fields, tc.by.supply(tc.fields), tc.want)
		}
		for _, tc := range []struct {
			by          *requester
			patch, want string
		}{
			{ann, `metadata: {annotations: {nodewright.nvidia.com/pause: "true"}, finalizers: [example.com/a]}`, ""},
			{ann, "spec: {packages: {old: null}}", ""},
			{ann, "spec: {packages: {tuning: {version: 2.0.0}}}", notListed},
			{admin, "spec: {packages: {tuning: {version: 2.0.0}}}", ""},
			{admin, "spec: {packages: {old: {configMap: {a: c}}}}", "package old"},
			{admin, "spec: {packages: {old: {configMap: null}}}", "package old"},
			{admin, "spec: {nodeSelectors: {matchLabels: {a: b}}}", "package old"},
		} {
			expectRejection(t, kind.name+" patched with "+tc.patch, tc.by.patch("earlier", tc.patch, dryRun), tc.want)
		}
		if kind == skyhooks {
			expectRejection(t, "the version as a tag", admin.supply(tuning+":1.0.0"), "")
			expectRejection(t, "a denied image with a tag", admin.supply("image: ghcr.io/nvidia/skyhook-packages/shellscript:1.0.0"), denied)
			expectRejection(t, "another tag", admin.supply(tuning+":latest"), malformed)
			expectRejection(t, "spec.pause", ann.patch("earlier", "spec: {pause: true}", dryRun), "")
		}
		expectRejection(t, "an uninstall", ann.patch("earlier", "spec: {packages: {old: {uninstall: {enabled: true, apply: true}}}}", nil), "")
		expectRejection(t, "a reverted uninstall", ann.patch("earlier", "spec: {packages: {old: {uninstall: null}}}", dryRun), notListed)
		must.NoError(t, ann.api.Delete(t.Context(), "earlier", metav1.DeleteOptions{}))
	}

	t.Run("steps", func(t *testing.T) { testRepairPackages(t, c) })

	ann := c.as(t, nodeWrights, "ann")
	t.Run("a deny list alone", func(t *testing.T) {
		c.applyTemplate(t, template, `packagePolicy: {enabled: true, deny: [{registries: ['docker\.io']}, {images: ['a\.io/b'], versions: ['1\..*', "'\"&"]}, {shas: [`+digest+`]}]}`)
		await.That(t, "the new policy is enforced", func() bool { return ann.supply(tuning) == nil })
		for fields, want := range map[string]string{
			"image: ubuntu": "docker.io/library/ubuntu", "image: org/a": denied, "image: index.docker.io/org/a": denied, "image: Docker.IO:443/org/a": denied,
			"image: docker.io./org/a": malformed, "image: localhost/a": "", "image: '[::1]:5000/a'": "",
			"image: a.io/b": denied, "image: a.io/b, version: 2.0.0": "", "image: a.io/c, containerSHA: " + digest: denied,
		} {
			expectRejection(t, fields, ann.supply(fields), want)
		}
	})
	t.Run("warnings with 50 rules and 64 packages", func(t *testing.T) {
		var rules, packages []string
		for i := range 50 {
			rules = append(rules, fmt.Sprintf(`r%d: {anyone: true, images: ['ghcr\.io/nvidia/skyhook-packages/p%[1]d']}`, i))
		}
		for i := range 64 {
			packages = append(packages, fmt.Sprintf("p%dp: {version: 1.0.0, image: ghcr.io/nvidia/skyhook-packages/p9}", i))
		}
		c.applyTemplate(t, template, "packagePolicy: {enabled: true, mode: Warn, allow: {"+strings.Join(rules, ", ")+"}}")
		await.That(t, "the policy warns", func() bool {
			ann.warnings = ""
			return ann.supply("image: ubuntu") == nil && strings.Contains(ann.warnings, notListed)
		})
		ann.warnings = ""
		if err := ann.create("large", "packages: {"+strings.Join(packages, ", ")+"}", dryRun); err != nil || ann.warnings != "" {
			t.Errorf("error %v, warnings %q", err, ann.warnings)
		}
	})
}
