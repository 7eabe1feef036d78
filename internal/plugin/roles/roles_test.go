package roles

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/component-helpers/auth/rbac/validation"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/must"
)

// shippedRules returns the rules of a shipped role that apply in a namespace, or in the whole cluster.
func shippedRules(t *testing.T, name, namespace string) (rules []rbacv1.PolicyRule) {
	t.Helper()
	manifest, err := os.ReadFile("../../../deploy/plugin/rights.yaml")
	must.NoError(t, err)
	for document := range strings.SplitSeq(string(manifest), "\n---\n") {
		var role rbacv1.Role
		must.NoError(t, yaml.Unmarshal([]byte(document), &role))
		if role.Name == name && (role.Kind == "ClusterRole" || role.Namespace == namespace) {
			rules = append(rules, role.Rules...)
		}
	}
	if len(rules) == 0 {
		t.Fatalf("the chart has no role %s", name)
	}
	return rules
}

func TestEachNeedNamesTheLeastShippedRoleThatHasIt(t *testing.T) {
	for _, r := range slices.Concat(pluginRows, kubectlRows, []row{{need: ReleaseFaults}}) {
		if r.need == (Need{}) {
			continue
		}
		group, resource, subresource := r.need.Split()
		wanted := rbacv1.PolicyRule{APIGroups: []string{group}, Resources: []string{strings.TrimSuffix(resource+"/"+subresource, "/")}, Verbs: []string{r.need.Verb}}
		if r.need.Name != "" {
			wanted.ResourceNames = []string{r.need.Name}
		}
		least := []string{Edit, ClusterAdmin}
		for _, role := range []string{RepairAuthor, Operator, OnCall, Viewer, Technician} {
			if covers, _ := validation.Covers(shippedRules(t, role, r.need.Namespace), []rbacv1.PolicyRule{wanted}); covers {
				least = []string{role}
			}
		}
		if !slices.Contains(least, r.need.Role) {
			t.Errorf("%v: %+v, but the least role is %v", r.commands, r.need, least)
		}
	}
}

func TestEveryAdvisedCommandOfKubectlHasANeed(t *testing.T) {
	call := regexp.MustCompile(`\.Kubectl\((?:append\(\[\]string\{)?((?:"[^"]*"(?:, )?)*)`)
	calls := 0
	must.NoError(t, filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range call.FindAllStringSubmatch(string(source), -1) {
			calls++
			if _, known := OfKubectl(strings.Fields(strings.NewReplacer(`"`, "", ",", "").Replace(match[1]))...); !known {
				t.Errorf("%s: kubectlRows lacks %s", path, match[0])
			}
		}
		return err
	}))
	if calls == 0 {
		t.Error("found no advice")
	}
}

func TestWordsSelectTheRole(t *testing.T) {
	for line, want := range map[string]string{
		"pause --all": OnCall, "pause tuning": Operator, "resume maintenance/a": OnCall, "resume maintenance": Operator,
		"silence list": Technician, "silence listener FanFailed": OnCall, "silence end a": OnCall, "package rerun --help": "",
	} {
		if need, known := OfPlugin(strings.Fields(line)...); !known || need.Role != want {
			t.Errorf("%s needs %+v, want the role %q", line, need, want)
		}
	}
}

func TestNoteCanBeCutOff(t *testing.T) {
	for _, line := range []string{"kubectl uncordon a", "kubectl fettle hold a '--reason=x # needs the role y'"} {
		if command, note := CutNote(line); command != line || note != "" {
			t.Errorf("%q has the note %q", line, note)
		}
		if command, note := CutNote(AgentPod.Note(line)); command != line || note != "# needs the role fettle-operator in namespace fettle-system" {
			t.Errorf("%q became %q and %q", line, command, note)
		}
	}
}
