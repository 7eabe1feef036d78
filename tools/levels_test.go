package tools

import (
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
	selected := []string{"cluster", "e2e", "unit", "ladder", "scenarios"}
	if tier == "full" {
		selected = append(selected, "vm")
	}
	for _, level := range selected {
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
	levels := levelsOfPackages(t, "")
	for _, name := range packagesWithTests(t, "./...") {
		if len(levels[name]) > 1 || len(levels[name]) == 0 && !slices.Contains(first, name) {
			t.Errorf("%s is in the levels %v, and in make test: %t", name, levels[name], slices.Contains(first, name))
		}
	}
	for name, want := range map[string]string{
		"internal/controller/scenarios": "scenarios", // with the race detector
		"test/vm":                       "ladder",    // to report its tests as skipped
		"internal/probes/scheduler":     "unit",      // starts goroutines
		"api/fettle/v1alpha1":           "ladder",    // has tests with an API server
		"deploy/crds":                   "ladder",    // make test does not compile it
		"internal/version":              "",          // make test has run all its tests
	} {
		if got := strings.Join(levels["github.com/fettle-dev/fettle/"+name], " "); got != want {
			t.Errorf("%s is in the level %q, want %q", name, got, want)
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
