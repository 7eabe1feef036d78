package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/test/manual"
)

const rule = `apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: net}
spec:
  nodeSelector: {matchLabels: {pool: a}}
  conditions:
  - {type: Net, requiredStatus: "True"}
  taint: {key: example.com/net, effect: NoSchedule}
  enforcementMode: continuous
  maxTainted: 3
`

func check(t *testing.T, contents ...string) Result {
	var files []cli.File
	for i, content := range contents {
		files = append(files, cli.File{Name: string(rune('a' + i)), Content: []byte(content)})
	}
	return Check(t.Context(), files)
}

func TestErrorsNameTheLine(t *testing.T) {
	for _, tc := range []struct{ name, old, new, want string }{
		{"unknown key", "maxTainted", "maxTaintd", `a:10: spec.maxTaintd: unknown key "maxTaintd"; did you mean "maxTainted"?`},
		{"unquoted True", `"True"`, "True", "a:7: spec.conditions[0].requiredStatus: must be a string"},
		{"enum", "NoSchedule", "NoShedule", `a:8: spec.taint.effect: Unsupported value: "NoShedule"`},
		{"required key", "  enforcementMode: continuous\n", "", "a:5: spec.enforcementMode: Required value"},
		{"CEL rule of a field", "example.com/net", "net", "a:8: spec.taint.key: Invalid value"},
		{"CEL rule of the spec", "{matchLabels: {pool: a}}", "{}", "a:5: spec: Invalid value: nodeSelector must not be empty"},
		{"number in quotes", "maxTainted: 3", `maxTainted: "3"`, "a:10: spec.maxTainted: Invalid value"},
		{"duplicate condition", "  taint:", "  - {type: Net, requiredStatus: \"False\"}\n  taint:", "a:8: spec.conditions[1]: Duplicate value"},
		{"duration", `"True"}`, `"True", maxAge: 5}`, "a:7: spec.conditions[0].maxAge: cannot be parsed"},
		{"status hint", "  taint:", "  objects: [{name: o, object: {apiVersion: v1, kind: Pod, name: p, statusHint: nope}}]\n  taint:", "a:8: spec.objects[0].object.statusHint:"},
		{"name", "name: net", "name: Net", "a:3: metadata.name: Invalid value"},
		{"version", "v1alpha1", "v1", "a:1: has apiVersion"},
		{"no spec", rule[max(strings.Index(rule, "spec:"), 0):], "", "a:1: spec: Required value"},
		{"twice", "  maxTainted: 3\n", "---\n" + rule, "a:11: metadata.name: NodeReadinessRule net is already defined at a:1"},
		{"FleetPolicy", rule, "apiVersion: fettle.dev/v1alpha1\nkind: FleetPolicy\nmetadata: {name: other}\nspec: {}\n", "a:3: metadata: Invalid value: the FleetPolicy must be named default"},
		{"NodeWright", rule, "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: a}\nspec: {priority: 0}\n", "a:4: spec.priority: is 0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if errs := check(t, strings.Replace(rule, tc.old, tc.new, 1)).Errors; len(errs) != 1 || !strings.HasPrefix(errs[0], tc.want) {
				t.Errorf("got %q, want one error that starts with %q", errs, tc.want)
			}
		})
	}
}

func TestFormsOfAFileAreEquivalent(t *testing.T) {
	want := check(t, rule).Rules
	if len(want) != 1 || want[0].Spec.MaxTainted.IntVal != 3 {
		t.Fatalf("got %+v", want)
	}
	asJSON, _ := yaml.YAMLToJSON([]byte(rule))
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(rule)
	item := "- " + strings.ReplaceAll(strings.TrimSpace(rule), "\n", "\n  ") + "\n"
	for name, content := range map[string]string{
		"CRLF":          strings.ReplaceAll(rule, "\n", "\r\n"),
		"BOM":           "\ufeff" + rule,
		"UTF-16":        utf16,
		"separators":    "---\n# comment\n---\n" + rule + "---\n",
		"JSON":          string(asJSON),
		"List":          "apiVersion: v1\nkind: List\nitems:\n" + item,
		"typed list":    "apiVersion: readiness.node.x-k8s.io/v1alpha1\nkind: NodeReadinessRuleList\nitems:\n" + item,
		"anchors":       strings.NewReplacer("{name: net}", "{name: net, labels: &l {pool: a}}", "{matchLabels: {pool: a}}", "{matchLabels: {<<: *l}}").Replace(rule),
		"empty keys":    rule + "  objects:\n  suspend: ~\n",
		"from a server": strings.Replace(rule, "{name: net}", `{name: net, uid: u, creationTimestamp: "2030-01-01T00:00:00Z"}`, 1) + "status: {taintedNodes: 1}\n",
		"other kinds":   "apiVersion: v1\nkind: ConfigMap\n---\napiVersion: example.com/v1\nkind: FleetPolicy\n---\n" + rule,
	} {
		got := check(t, content)
		if diff := cmp.Diff(want, got.Rules); diff != "" || len(got.Errors) > 0 {
			t.Errorf("%s: %q\n%s", name, got.Errors, diff)
		}
	}
}

func TestWarnings(t *testing.T) {
	evicting := strings.Replace(rule, "NoSchedule", "NoExecute", 1)
	for want, files := range map[string][]string{
		"a:8: spec.taint.effect is NoExecute, but NoSchedule is used":                {evicting},
		"a:8: spec.taint.effect is NoExecute without maxTainted":                     {strings.Replace(evicting, "maxTainted: 3", "allowEviction: true", 1)},
		"b:1: rule other shares the taint example.com/net:NoSchedule with rule net:": {rule, strings.Replace(rule, "name: net", "name: other", 1)},
	} {
		if r := check(t, files...); len(r.Errors) > 0 || len(r.Warnings) != 1 || !strings.HasPrefix(r.Warnings[0], want) {
			t.Errorf("got %q and %q, want %q", r.Errors, r.Warnings, want)
		}
	}
}

func TestShippedManifestsAreValid(t *testing.T) {
	paths, _ := filepath.Glob("../../../deploy/examples/*.yaml")
	for _, path := range append(paths, "../../../deploy/rollouts/fleetpolicy.yaml", "../../../examples/hello/nodewright.yaml") {
		content, err := os.ReadFile(path)
		if r := check(t, string(content)); err != nil || len(r.Errors) > 0 || r.Objects() == 0 {
			t.Errorf("%s: %v, %q, %d objects", path, err, r.Errors, r.Objects())
		}
	}
}

func TestRecipesForSchedulersAreValid(t *testing.T) {
	for _, heading := range []string{"Kueue", "Slinky"} {
		if r := check(t, manual.YAML(t, "docs/guides/schedulers.md", heading)); len(r.Errors)+len(r.Warnings) > 0 || r.Objects() != 1 {
			t.Errorf("%s: %q, %q, %d objects", heading, r.Errors, r.Warnings, r.Objects())
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add(rule)
	f.Add(strings.Replace(rule, "maxTainted: 3", "objects: [{name: a, allocatable: {resource: r, atLeast: 1e999999999}}, ~]", 1))
	f.Fuzz(func(t *testing.T, content string) {
		for _, problem := range check(t, content).Errors {
			if !strings.HasPrefix(problem, "a:") {
				t.Errorf("%q does not name the file", problem)
			}
		}
	})
}
