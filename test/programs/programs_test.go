package programs_test

import (
	"debug/buildinfo"
	"path/filepath"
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
