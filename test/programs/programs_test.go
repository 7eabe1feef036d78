package programs_test

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/test/programs"
)

// If the flags differed, a test run would compile every dependency once more.
func TestGoUsesTheFlagsOfTheMakefile(t *testing.T) {
	own := filepath.Join(t.TempDir(), "fettle-step")
	if err := programs.Go(t.Context(), "", "build", "-o", own, "../../cmd/fettle-step"); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(compileSettings(t, programs.Path(t, "fettle-step")), compileSettings(t, own)); diff != "" {
		t.Errorf("build settings (-Makefile +programs.Go):\n%s", diff)
	}
}

func compileSettings(t *testing.T, binary string) map[string]string {
	t.Helper()
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		if s.Key != "-ldflags" && !strings.HasPrefix(s.Key, "vcs") {
			settings[s.Key] = s.Value
		}
	}
	return settings
}

func TestFindNamesAnUnknownProgram(t *testing.T) {
	if _, err := programs.Find("no-such-program"); err == nil || !strings.Contains(err.Error(), "bin/no-such-program") {
		t.Errorf("error %v, want one that names the program", err)
	}
}

// The go command decides from the test log whether a cached result is still valid.
func TestFindRecordsTheSourcesInTheTestLog(t *testing.T) {
	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(t.TempDir(), "testlog.txt")
	if out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFindNamesAnUnknownProgram$", "-test.testlogfile="+log).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"cmd/fettle-step", "internal/packages/step", "go.mod", "Makefile"} {
		if want := "open " + filepath.Join(root, name); !slices.Contains(strings.Split(string(text), "\n"), want) {
			t.Errorf("the test log has no line %q", want)
		}
	}
}
