package manifest_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

const head = "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\n"

const named = head + "metadata: {name: a}\n"

// tuning returns a manifest with one package, followed by the given lines.
func tuning(lines ...string) string {
	return named + "spec:\n  packages:\n    tuning:\n      version: 1.2.3\n      image: ghcr.io/org/tuning\n" + strings.Join(lines, "\n") + "\n"
}

func TestDecode(t *testing.T) {
	for _, tc := range []struct {
		name, content string
		want          []string // names
		warns         string
	}{
		{name: "nothing", content: ""},
		{name: "comments", content: "# nothing\n---\n# nothing either\n"},
		{name: "minimal manifest", content: named, want: []string{"a"}},
		{name: "many documents", content: named + "---\n---\n" + head + "metadata: {name: b}\n", want: []string{"a", "b"}},
		{name: "a list", content: "apiVersion: v1\nkind: List\nmetadata: {resourceVersion: ''}\nitems:\n- {apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: a}}\n- {apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: b}}\n", want: []string{"a", "b"}},
		{name: "legacy group", content: "apiVersion: skyhook.nvidia.com/v1alpha1\nkind: Skyhook\nmetadata: {name: a}\n", want: []string{"a"}},
		{name: "a policy", content: "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: DeploymentPolicy\nmetadata: {name: a}\nspec: {anything: 1}\n", warns: "f.yaml:1: DeploymentPolicy is skipped: it has no effect on a host without a cluster"},
		{name: "another kind", content: "apiVersion: v1\nkind: ConfigMap\n---\n" + named, want: []string{"a"}, warns: "f.yaml:1: ConfigMap of v1 is skipped"},
		{name: "items without a kind", content: "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWrightList\nitems: [{metadata: {name: a}}]\n", want: []string{"a"}},
		{name: "fields added by an API server", content: named + "  \nstatus: {status: complete, nodeState: {n: {}}}\n", want: []string{"a"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := manifest.Decode("f.yaml", []byte(tc.content))
			if err != nil {
				t.Fatal(err)
			}
			var names []string
			for _, nw := range got.Objects {
				names = append(names, nw.Name)
			}
			if strings.Join(names, " ") != strings.Join(tc.want, " ") || strings.Join(got.Warnings, "\n") != tc.warns {
				t.Errorf("%q, warnings %q", names, got.Warnings)
			}
		})
	}
}

// Each error is one line with the location, the key, the problem and the allowed values.
func TestDecodeRejects(t *testing.T) {
	for _, tc := range []struct {
		name, content string
		wantText      []string
	}{
		{name: "a mistyped key", content: tuning("      stageTimout: 30m"), wantText: []string{`f.yaml:9: spec.packages[tuning].stageTimout: unknown key "stageTimout"; did you mean "stageTimeout"? (allowed: name, version,`}},
		{name: "a mistyped key at the top", content: named + "specs: {}\n", wantText: []string{`f.yaml:4: specs: unknown key "specs"; did you mean "spec"?`}},
		{name: "duplicate key", content: tuning("      version: 1.2.4"), wantText: []string{"f.yaml:9: spec.packages[tuning].version: duplicate key; first set on line 7"}},
		{name: "duplicate package", content: tuning("    tuning: {}"), wantText: []string{"f.yaml:9: spec.packages[tuning]: duplicate key; first set on line 6"}},
		{name: "version that YAML parses as a number", content: named + "spec:\n  packages:\n    tuning:\n      version: 1.2\n      image: x\n", wantText: []string{`f.yaml:7: spec.packages[tuning].version: must be a string; write "1.2" in quotes`}},
		{name: "a duration without a unit", content: tuning("      stageTimeout: 30"), wantText: []string{`f.yaml:9: spec.packages[tuning].stageTimeout: cannot be parsed as a duration (allowed: a duration with a unit, e.g. 500ms, 30s or 2m; a day is 24h)`}},
		{name: "quantities", content: tuning("      resources:", "        cpuRequest: lots"), wantText: []string{"f.yaml:10: spec.packages[tuning].resources.cpuRequest: cannot be parsed as a quantity"}},
		{name: "list instead of a mapping", content: named + "spec: {packages: []}\n", wantText: []string{"f.yaml:4: spec.packages: got a list (allowed: a mapping of keys to values)"}},
		{name: "mapping instead of a list", content: tuning("      env: {A: b}"), wantText: []string{"f.yaml:9: spec.packages[tuning].env: got a mapping (allowed: a list)"}},
		{name: "string instead of a boolean", content: named + "spec: {serial: \"yes\"}\n", wantText: []string{`f.yaml:4: spec.serial: got the string "yes" (allowed: true or false)`}},
		{name: "number out of range", content: named + "spec: {priority: 99999999999}\n", wantText: []string{`f.yaml:4: spec.priority: "99999999999" is not an integer`}},
		{name: "priority 0", content: named + "spec: {priority: 0}\n", wantText: []string{"f.yaml:4: spec.priority: is 0 (allowed: at least 1; the default is 200)"}},
		{name: "no name", content: head, wantText: []string{"f.yaml:1: metadata.name: Required value"}},
		{name: "invalid name", content: head + "metadata: {name: A_b}\n", wantText: []string{`f.yaml:3: metadata.name: Invalid value: "A_b"`}},
		{name: "a name that is too long", content: head + "metadata: {name: " + strings.Repeat("a", 129) + "}\n", wantText: []string{"f.yaml:3: metadata.name: Too long: may not be more than 128 bytes"}},
		{name: "names that are too long together", content: head + "metadata: {name: " + strings.Repeat("a", 100) + "}\nspec: {packages: {tuning: {version: 1.0.0-" + strings.Repeat("a", 122) + ", image: x}}}\n",
			wantText: []string{"f.yaml:4: spec.packages[tuning]: Invalid value: \"tuning\": the NodeWright name, package name and version form a directory name that is too long by "}},
		{name: "no version", content: named + "spec:\n  packages:\n    tuning:\n      image: x\n", wantText: []string{"f.yaml:7: spec.packages[tuning].version: Required value"}},
		{name: "an image with a tag", content: named + "spec: {packages: {tuning: {version: 1.0.0, image: 'x:1'}}}\n", wantText: []string{"f.yaml:4: spec.packages[tuning].image: Invalid value"}},
		{name: "value from a Secret", content: tuning("      env:", "      - name: TOKEN", "        valueFrom: {secretKeyRef: {name: s, key: k}}"),
			wantText: []string{"f.yaml:11: spec.packages[tuning].env[0].valueFrom: Forbidden: Secrets and ConfigMaps are not available without a cluster"}},
		{name: "image file for an unknown package", content: head + "metadata:\n  name: a\n  annotations:\n    fettle.dev/image-file.tuned: x.tar\n",
			wantText: []string{`f.yaml:6: metadata.annotations[fettle.dev/image-file.tuned]: Invalid value: "tuned": no such package in spec.packages`, `Invalid value: "x.tar": must be an absolute path`}},
		{name: "inhibit annotation that is not a boolean", content: head + "metadata:\n  name: a\n  annotations:\n    fettle.dev/inhibit-shutdown.tuning: \"yes\"\nspec: {packages: {tuning: {version: 1.0.0, image: x}}}\n",
			wantText: []string{`f.yaml:6: metadata.annotations[fettle.dev/inhibit-shutdown.tuning]: Unsupported value: "yes": supported values: "true", "false"`}},
		{name: "interrupt for a missing key", content: tuning("      configMap:", "        a.conf: x", "      configInterrupts:", "        \"*.cnf\": {type: reboot}"), wantText: []string{"f.yaml:12: spec.packages[tuning].configInterrupts[*.cnf]: Invalid value: \"*.cnf\": matches no key of configMap"}},
		{name: "a cycle", content: tuning("      dependsOn: {tuning: 1.2.3}"), wantText: []string{`f.yaml:9: spec.packages[tuning].dependsOn: Invalid value: "tuning → tuning"`}},
		{name: "a mistyped kind", content: "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWrite\n", wantText: []string{`f.yaml:1: has apiVersion "nodewright.nvidia.com/v1alpha1" and kind "NodeWrite" (allowed: apiVersion nodewright.nvidia.com/v1alpha1 and kind NodeWright)`}},
		{name: "no kind", content: "a: b\n", wantText: []string{"f.yaml:1: has no apiVersion and no kind"}},
		{name: "another version", content: "apiVersion: nodewright.nvidia.com/v1\nkind: NodeWright\n", wantText: []string{`f.yaml:1: has apiVersion "nodewright.nvidia.com/v1"`}},
		{name: "decode error in a list", content: "apiVersion: v1\nkind: List\nitems:\n- apiVersion: nodewright.nvidia.com/v1alpha1\n  kind: NodeWright\n  metadata: {name: a}\n  spec: {seriel: true}\n", wantText: []string{`f.yaml:7: items[0].spec.seriel: unknown key "seriel"; did you mean "serial"?`}},
		{name: "validation error in a list", content: "apiVersion: v1\nkind: List\nitems:\n- apiVersion: nodewright.nvidia.com/v1alpha1\n  kind: NodeWright\n  metadata: {name: a}\n  spec: {interruptionBudget: {percent: 101}}\n", wantText: []string{"f.yaml:7: items[0].spec.interruptionBudget.percent: Invalid value: 101"}},
		{name: "not a mapping", content: "- a\n", wantText: []string{"f.yaml:1: the file contains a list (allowed: a mapping of keys to values)"}},
		{name: "duplicate NodeWright", content: named + "---\n" + named, wantText: []string{"f.yaml:7: metadata.name: NodeWright a is already defined at line 3"}},
		{name: "invalid YAML", content: named + "spec: {\n", wantText: []string{"f.yaml:4: not valid YAML: did not find expected node content"}},
		{name: "invalid YAML in a later document", content: named + "---\na: [\n", wantText: []string{"not valid YAML"}},
		{name: "file too large", content: "#" + strings.Repeat("x", manifest.MaxFile), wantText: []string{"f.yaml: is too large; split it into several files (allowed: at most 1048576 bytes)"}},
		{name: "several errors", content: named + "spec:\n  seriel: true\n  priority: x\n", wantText: []string{"f.yaml:5: spec.seriel: unknown key", "f.yaml:6: spec.priority: got the string"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := manifest.Decode("f.yaml", []byte(tc.content))
			errs, ok := errors.AsType[strictyaml.Errors](err)
			if !ok || len(got.Objects) > 0 {
				t.Fatalf("%+v, %v", got, err)
			}
			for _, want := range tc.wantText {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error does not contain %q:\n%v", want, err)
				}
			}
			if len(errs) != len(tc.wantText) {
				t.Errorf("got %d errors:\n%v", len(errs), err)
			}
		})
	}
}

func TestJSON(t *testing.T) {
	got, err := manifest.Decode("f.json", []byte("{\n\t\"apiVersion\": \"nodewright.nvidia.com\\/v1alpha1\",\n\t\"kind\": \"NodeWright\",\n\t\"metadata\": {\"name\": \"a\"}\n}\n"))
	if err != nil || len(got.Objects) != 1 || got.Objects[0].Name != "a" {
		t.Errorf("%+v, %v", got, err)
	}
	for content, want := range map[string]string{
		"{\n\"kind\": }": "f.json: not valid JSON: line 2: ",
		"{\"apiVersion\": \"nodewright.nvidia.com/v1alpha1\", \"kind\": \"NodeWright\",\n\"metadata\": {\"names\": \"a\"}}": `f.json:2: metadata.names: unknown key "names"; did you mean "name"?`,
	} {
		if _, err := manifest.Decode("f.json", []byte(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant an error with %s", err, want)
		}
	}
}

// Errors appear in the log and in a world-readable file.
func TestErrorsHideEnvValues(t *testing.T) {
	for _, value := range []string{"31415", "true", "[31415]", "{a: 31415}", "\"31415\\0\"", "!!binary 31415"} {
		_, err := manifest.Decode("f.yaml", []byte(tuning("      env:", "      - name: TOKEN", "        value: "+value)))
		if err == nil || !strings.Contains(err.Error(), "f.yaml:11: ") || strings.Contains(err.Error(), "31415") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

// testdata/every-field.yaml sets every field.
func TestEveryFieldIsDecoded(t *testing.T) {
	content, err := os.ReadFile(filepath.Join("testdata", "every-field.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := manifest.Decode("every-field.yaml", content)
	if err != nil {
		t.Fatal(err)
	}
	var want v1alpha1.NodeWright
	if err := yaml.UnmarshalStrict(content, &want); err != nil {
		t.Fatal(err)
	}
	assertSameSpec(t, got.Objects[0], &want)
}

// assertSameSpec compares the decoded spec with the result of the API machinery.
func assertSameSpec(t testing.TB, got, want *v1alpha1.NodeWright) {
	t.Helper()
	if !equality.Semantic.DeepEqual(got.Spec, want.Spec) {
		t.Error(cmp.Diff(want.Spec, got.Spec))
	}
}

func TestLegacyAnnotationsAreRenamed(t *testing.T) {
	got, err := manifest.Decode("f.yaml", []byte("apiVersion: skyhook.nvidia.com/v1alpha1\nkind: Skyhook\nmetadata: {name: a, uid: x, annotations: {skyhook.nvidia.com/pause: \"true\", b: c}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	nw := got.Objects[0]
	if nw.Annotations[v1alpha1.PauseAnnotation] != "true" || nw.Annotations["b"] != "c" || len(nw.Annotations) != 2 || nw.UID != "" {
		t.Errorf("%+v", nw.ObjectMeta)
	}
}

func TestEitherPauseAnnotationPauses(t *testing.T) {
	for _, values := range [][2]string{{"true", "false"}, {"false", "true"}} {
		content := head + "metadata: {name: a, annotations: {skyhook.nvidia.com/pause: '" + values[0] + "', nodewright.nvidia.com/pause: '" + values[1] + "'}}\n"
		for range 20 { // the order of a map is random
			if got, err := manifest.Decode("f.yaml", []byte(content)); err != nil || got.Objects[0].Annotations[v1alpha1.PauseAnnotation] != "true" {
				t.Fatalf("%q: %+v, %v", values, got.Objects, err)
			}
		}
	}
}

// Any input is either decoded or rejected. Decoded objects are valid and match the result of the API machinery, and
// each error has a location and a single-line key.
func FuzzDecode(f *testing.F) {
	seeds, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(seeds) == 0 {
		f.Fatal(err)
	}
	for _, seed := range seeds {
		content, err := os.ReadFile(seed)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	for _, seed := range []string{"", named, tuning("      configMap: &c {a: !!str 1}", "    other: {<<: {image: x, version: 1.0.0}, configMap: *c}"), tuning("      env: [{name: A, value: b}]"), "{\"apiVersion\": \"nodewright.nvidia.com/v1alpha1\",\n\t\"kind\": \"NodeWright\", \"metadata\": {\"name\": \"a\"}}",
		named + "spec: {packages: {tuning: {version: \"1\", image: x, stageTimeout: 1s, resources: {cpuLimit: 1e3, cpuRequest: 1, memoryLimit: 1Gi, memoryRequest: 1M}}}}\n"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		got, err := manifest.Decode("f.yaml", content)
		if err != nil {
			errs, ok := errors.AsType[strictyaml.Errors](err)
			if !ok || len(got.Objects) > 0 {
				t.Fatalf("%+v: %v", got, err)
			}
			for _, msg := range errs {
				if !strings.HasPrefix(msg.Where, "f.yaml") || strings.Contains(msg.Key, "\n") {
					t.Errorf("%q", msg)
				}
			}
			return
		}
		for _, nw := range got.Objects {
			if errs := nodewright.ValidateStandalone(nw); len(errs) > 0 {
				t.Errorf("%v", errs)
			}
		}
		var want v1alpha1.NodeWright
		converted, err := yaml.YAMLToJSON(append(bytes.TrimSuffix(slices.Clip(content), []byte("\n")), '\n')) // kubectl ends the last line
		if len(got.Objects) == 1 && len(got.Warnings) == 0 && err == nil && json.Unmarshal(converted, &want) == nil && want.Kind == "NodeWright" {
			assertSameSpec(t, got.Objects[0], &want)
		}
	})
}
