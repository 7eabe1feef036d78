// Package layout_test checks which packages may depend on which. A linter sees only direct imports.
package layout_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

const module = "github.com/fettle-dev/fettle/"

// within reports whether pkg is one of the trees or is below one.
func within(pkg string, trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return strings.HasPrefix(pkg+"/", tree+"/") })
}

// below returns packages in a directory of internal, or the directory itself if there are no names.
func below(directory string, names ...string) (trees []string) {
	for _, name := range names {
		trees = append(trees, "internal/"+directory+"/"+name)
	}
	if len(trees) == 0 {
		return []string{"internal/" + directory}
	}
	return trees
}

// dependencies returns the transitive imports of every package, without the module prefix.
func dependencies(t *testing.T) map[string][]string {
	t.Helper()
	programs.TrackSources(t)
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f", `{{.ImportPath}} {{join .Deps " "}}`, module+"cmd/...", module+"internal/...", module+"test/simulation/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(out), module, "")) {
		fields := strings.Fields(line)
		all[fields[0]] = fields[1:]
	}
	return all
}

func TestDependencyBoundaries(t *testing.T) {
	agent, controller := []string{"cmd/nodeagent", "internal/agent"}, []string{"cmd/controller", "internal/controller"}
	plugin := []string{"cmd/kubectl-fettle", "internal/plugin"}
	scheduler := []string{"internal/controller/work/scheduler"}
	executor := []string{"internal/controller/work/executor"}
	programs := slices.Concat(agent, controller, plugin)
	all := dependencies(t)
	for _, rule := range []struct {
		name                    string
		from, except, forbidden []string
	}{
		{name: "the plugin does not link the controller", from: plugin, forbidden: controller},
		{name: "the agent does not link the controller", from: agent, forbidden: controller},
		{
			name: "the controller links no host code", from: controller,
			forbidden: []string{"internal/agent", "internal/host", "internal/probes", "internal/health", "internal/packages/runner", "internal/packages/execute"},
		},
		{name: "the agent and the controller do not link the plugin", from: slices.Concat(agent, controller), forbidden: plugin},
		{
			// The plugin also runs on macOS and Windows.
			name: "the plugin links no host code", from: plugin,
			forbidden: []string{"internal/agent", "internal/host", "internal/probes", "internal/health", "internal/packages/runner", "internal/packages/execute"},
		},
		{
			name: "decisions link no API client", from: []string{"internal/decide"},
			forbidden: []string{"k8s.io/client-go/rest", "sigs.k8s.io/controller-runtime/pkg/client"},
		},
		{
			name: "the facts about faults know no decision", from: below("decide", "faults", "hoststatus", "spread"),
			forbidden: below("decide", "taints", "planner", "maintenance"),
		},
		{name: "storms are found without harm, repairs or tickets", from: below("decide", "storms"), forbidden: below("decide", "harm", "repair", "ticket")},
		{name: "no decision imports the view that builds its input", from: below("decide"), except: below("decide", "view"), forbidden: below("decide", "view")},
		{
			name: "the fleet is loaded without its reports", from: below("plugin", "fleet"), except: below("plugin", "fleet/fleettest"),
			forbidden: below("plugin", "advice", "history", "tickets", "status", "why"),
		},
		{name: "advice imports no report", from: below("plugin", "advice"), forbidden: below("plugin", "history", "tickets", "status", "why")},
		{name: "the scheduler does not link the executor", from: scheduler, forbidden: executor},
		{name: "the executor does not link the scheduler", from: executor, forbidden: scheduler},
		{
			name: "the simulation's checker shares no decisions with Fettle", from: []string{"test/simulation/promises"},
			forbidden: slices.Concat(programs, []string{"internal/decide", "internal/packages"}),
		},
		{name: "shared packages import no program", from: []string{"internal"}, except: programs, forbidden: programs},
		{
			// One type of core/v1 links all of them, because the package registers its types.
			name: "the agent links no large Kubernetes clients", from: agent,
			forbidden: []string{
				"k8s.io/client-go/kubernetes", "k8s.io/client-go/informers", "k8s.io/client-go/tools/cache", "k8s.io/client-go/dynamic",
				"sigs.k8s.io/controller-runtime", "k8s.io/api/core/v1",
			},
		},
	} {
		t.Run(rule.name, func(t *testing.T) {
			checked := 0
			for pkg, deps := range all {
				if !within(pkg, rule.from) || within(pkg, rule.except) {
					continue
				}
				checked++
				if i := slices.IndexFunc(deps, func(dep string) bool { return within(dep, rule.forbidden) }); i >= 0 {
					t.Errorf("%s depends on %s", pkg, deps[i])
				}
			}
			if checked == 0 {
				t.Errorf("no package matches %v", rule.from)
			}
		})
	}
}

// Package statefile compiles only for Linux.
func TestPluginNeedsNoStateFilesOnOtherSystems(t *testing.T) {
	programs.TrackSources(t)
	for _, system := range []string{"darwin", "windows"} {
		cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", module+"cmd/kubectl-fettle")
		cmd.Env = append(cmd.Environ(), "GOOS="+system)
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), module+"internal/statefile") {
			t.Errorf("on %s, the plugin depends on internal/statefile, or go list failed: %v", system, err)
		}
	}
}

// A labels.Set of a cached Node, or an index with a user's key, would compile and miss the packed labels. A key counts as a
// constant if its name ends in Label or LabelKey.
func TestControllerSelectsNodesThroughNodeLabels(t *testing.T) {
	read := regexp.MustCompile(`\blabels\.Set\([^()]*\)|\w+\.Labels\[[^]]*]`)
	ofPodOrByConstant := regexp.MustCompile(`\bpod\.Labels|\[(\w+\.)?\w+Label(Key)?]`)
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, found := range read.FindAllString(string(source), -1) {
			if !ofPodOrByConstant.MatchString(found) {
				t.Errorf("%s has %s; use nodelabels.Set for a Node", path, found)
			}
		}
		return err
	}
	for _, tree := range []string{"controller", "decide", "gates"} {
		if err := filepath.WalkDir(filepath.Join("../../internal", tree), check); err != nil {
			t.Fatal(err)
		}
	}
}

// pflag's own durations reject days. Only the flags of another program's command line may use them.
func TestDurationFlagsAcceptDays(t *testing.T) {
	withoutDays := regexp.MustCompile(`(?i)(flags(\(\))?|set)\.Duration\w*\(`)
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/npd/") {
			return err
		}
		source, err := os.ReadFile(path)
		if found := withoutDays.Find(source); found != nil {
			t.Errorf("%s has %s; use cli.DurationVar", path, found)
		}
		return err
	}
	if err := filepath.WalkDir("../../internal", check); err != nil {
		t.Fatal(err)
	}
}
