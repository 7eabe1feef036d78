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
	cmd.Dir, cmd.Env = "..", append(os.Environ(), "MAKEFLAGS=", "FETTLE_LEAVE_OUT=")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func packagesWithTests(t *testing.T, patterns ...string) []string {
	t.Helper()
	out, err := inRoot(t, append([]string{"go", "list", "-e", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}"}, patterns...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.Fields(out)
}

func TestEveryPackageIsInOneLevel(t *testing.T) {
	levels := map[string][]string{}
	for _, level := range []string{"vm", "e2e", "unit", "ladder"} {
		out, err := inRoot(t, "make", "--dry-run", "--old-file=bin/tools/gotestsum", "level-"+level)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		patterns := slices.DeleteFunc(strings.Fields(out), func(word string) bool {
			return !strings.HasPrefix(word, "./") && !strings.HasPrefix(word, "github.com/")
		})
		for _, name := range packagesWithTests(t, patterns...) {
			levels[name] = append(levels[name], level)
		}
	}
	all := packagesWithTests(t, "./...")
	if len(all) == 0 {
		t.Fatal("go list found no tests")
	}
	for _, name := range all {
		if len(levels[name]) != 1 {
			t.Errorf("%s is in the levels %v, want exactly one", name, levels[name])
		}
	}
}

func TestLeaveOutIsValidated(t *testing.T) {
	for levels, wantError := range map[string]string{
		"vm e2e":                   "",
		"vm ee2":                   `no level "ee2"`,
		"tools unit ladder e2e vm": "every level",
	} {
		out, err := inRoot(t, "make", "check-leave-out", "FETTLE_LEAVE_OUT="+levels)
		if (err != nil) != (wantError != "") || !strings.Contains(out, wantError) {
			t.Errorf("FETTLE_LEAVE_OUT=%q: error %v, output %q; want %q", levels, err, out, wantError)
		}
	}
}
