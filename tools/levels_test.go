package tools

import (
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// inRoot runs a command in the root of the repository, without the options of a calling make.
func inRoot(t *testing.T, command ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = "..", append(os.Environ(), "MAKEFLAGS=", "FETTLE_LEAVE_OUT=", "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func packagesWithTests(t *testing.T, patterns ...string) []string {
	t.Helper()
	out, err := inRoot(t, append([]string{"go", "list", "-e", "-find", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}"}, patterns...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if strings.TrimSpace(out) == "" {
		t.Fatalf("no package with tests matches %v", patterns)
	}
	return strings.Fields(out)
}

// packagesOf returns the packages that a make target tests.
func packagesOf(t *testing.T, target string, variables ...string) []string {
	t.Helper()
	out, err := inRoot(t, append([]string{"make", "--dry-run", "--old-file=bin/tools/gotestsum", target}, variables...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	patterns := slices.DeleteFunc(strings.Fields(out), func(word string) bool {
		return !strings.HasPrefix(word, "./") && !strings.HasPrefix(word, "github.com/")
	})
	return packagesWithTests(t, patterns...)
}

// levelsOfPackages returns the levels that run each package in a tier.
func levelsOfPackages(t *testing.T, tier string) map[string][]string {
	t.Helper()
	levels := map[string][]string{}
	selected, err := inRoot(t, "make", "--silent", "--eval=selected: ; @echo $(filter-out tools,$(SELECTED))", "selected", "FETTLE_TEST_TIER="+tier)
	if err != nil {
		t.Fatalf("%v\n%s", err, selected)
	}
	for level := range strings.FieldsSeq(selected) {
		for _, name := range packagesOf(t, "level-"+level, "FETTLE_TEST_TIER="+tier) {
			levels[name] = append(levels[name], level)
		}
	}
	return levels
}

func TestFullTierRunsEveryPackageOnce(t *testing.T) {
	levels := levelsOfPackages(t, "full")
	for _, name := range packagesWithTests(t, "./...") {
		want := 1
		if strings.HasSuffix(name, "/controller/scenarios") {
			want = 2 // the race detector runs only some of its tests
		}
		if len(levels[name]) != want {
			t.Errorf("%s is in the levels %v, want %d", name, levels[name], want)
		}
	}
}

func TestFirstTwoTiersRunEveryPackage(t *testing.T) {
	first := packagesOf(t, "test")
	for tier, differences := range map[string]map[string]string{
		"": {
			"internal/controller/scenarios": "ladder scenarios", // some of them again with the race detector
			"internal/probes/scheduler":     "unit",             // starts goroutines
		},
		"ci": {"internal/controller/scenarios": "ladder"},
	} {
		want := map[string]string{
			"test/vm":             "ladder", // to report its tests as skipped
			"internal/controller": "unit",   // starts goroutines, and has tests with an API server
			"api/fettle/v1alpha1": "ladder", // has tests with an API server
			"deploy/crds":         "ladder", // make test does not compile it
			"test/bench/year":     "ladder", // nor that
			"internal/version":    "",       // make test has run all its tests
		}
		maps.Copy(want, differences)
		levels := levelsOfPackages(t, tier)
		for _, name := range packagesWithTests(t, "./...") {
			got := levels[name]
			expected, isListed := want[strings.TrimPrefix(name, "github.com/fettle-dev/fettle/")]
			switch {
			case isListed && strings.Join(got, " ") != expected:
				t.Errorf("tier %q: %s is in the levels %v, want %q", tier, name, got, expected)
			case !isListed && len(got) > 1, len(got) == 0 && !slices.Contains(first, name):
				t.Errorf("tier %q: %s is in the levels %v, and in make test: %t", tier, name, got, slices.Contains(first, name))
			}
		}
	}
}

func TestOnlyCILeavesOutTheRaceDetector(t *testing.T) {
	for tier, want := range map[string]bool{"ci": false, "": true, "full": true} {
		out, err := inRoot(t, "make", "--dry-run", "--old-file=bin/tools/gotestsum", "level-unit", "FETTLE_TEST_TIER="+tier)
		if got := strings.Contains(out, " -race "); err != nil || got != want {
			t.Errorf("tier %q: got %v and\n%s\nwant the race detector: %t", tier, err, out, want)
		}
	}
}

func TestLeaveOutIsValidated(t *testing.T) {
	for levels, wantError := range map[string]string{
		"vm e2e": "",
		"vm ee2": `no level "ee2"`,
		"tools unit ladder scenarios e2e cluster vm": "every level",
	} {
		out, err := inRoot(t, "make", "check-leave-out", "FETTLE_LEAVE_OUT="+levels)
		if (err != nil) != (wantError != "") || !strings.Contains(out, wantError) {
			t.Errorf("FETTLE_LEAVE_OUT=%q: error %v, output %q; want %q", levels, err, out, wantError)
		}
	}
}
