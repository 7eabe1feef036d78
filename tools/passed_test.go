package tools

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSecondTierLeavesOutOnlyWhatHasPassed(t *testing.T) {
	const module = "github.com/fettle-dev/fettle/"
	var events []byte
	for _, event := range [][3]string{
		{"pass", "packaging", "TestWhole/a"},
		{"pass", "packaging", "TestWhole"},
		{"pass", "packaging", "TestPlain"},
		{"skip", "packaging", "TestPartly/a/b"},
		{"pass", "packaging", "TestPartly"},
		{"skip", "packaging", "TestSkipped"},
		{"fail", "packaging", "TestFailed"},
		{"pass", "packaging", "TestInterrupted/a"},
		{"pass", "packaging/systemd", "TestOfAnotherPackage"},
	} {
		events = fmt.Appendf(events, `{"Action":%q,"Package":%q,"Test":%q,"Elapsed":0}`+"\n", event[0], module+event[1], event[2])
	}
	file := filepath.Join(t.TempDir(), "short.json")
	if err := os.WriteFile(file, events, 0o600); err != nil {
		t.Fatal(err)
	}

	for dir, want := range map[string]string{"packaging": "-test.skip=^(TestWhole|TestPlain)$\n", "tools": "-test.skip=^()$\n"} {
		if got, err := inRoot(t, "env", "--chdir="+dir, "../tools/skip-passed", file, "echo"); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", dir, got, err, want)
		}
	}

	ladder := packagesOf(t, "level-ladder", "FETTLE_TEST_TIER=", "PASSED="+file)
	for name, want := range map[string]bool{"packaging": true, "deploy/crds": true, "packaging/systemd": false} {
		if got := slices.Contains(ladder, module+name); got != want {
			t.Errorf("the level runs %s: %t, want %t", name, got, want)
		}
	}
}
