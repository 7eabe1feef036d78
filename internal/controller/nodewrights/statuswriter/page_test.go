package statuswriter

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/helm"
)

// readGuide returns the text of docs/guides/rollouts.md.
func readGuide(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/guides/rollouts.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// applyExamples applies the guide's YAML examples, and compares the guide's kubectl columns with the real ones.
func (f *fixture) applyExamples(t *testing.T) {
	if err := f.ControlPlane.Apply(t.Context(), "../../../../deploy/nodewright", "../../../../deploy/crds"); err != nil {
		t.Fatal(err)
	}
	page := readGuide(t)
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(page, -1)
	for _, block := range blocks {
		path := filepath.Join(t.TempDir(), "example.yaml")
		if err := os.WriteFile(path, []byte(helm.AsManifest(block[1])), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.ControlPlane.Apply(t.Context(), path); err != nil {
			t.Errorf("%v in\n%s", err, block[1])
		}
	}
	shown := regexp.MustCompile(`(?m)^    NAME  +STATUS.*$`).FindString(page)
	out, err := f.Kubectl(t.Context(), "get", "nodewright", "gpu-tuning")
	if err != nil || strings.Join(strings.Fields(shown), " ") != strings.Join(strings.Fields(strings.SplitN(out, "\n", 2)[0]), " ") {
		t.Errorf("the guide shows %q, but kubectl prints\n%s(error: %v)", shown, out, err)
	}
}

func TestGuideListsAllPhases(t *testing.T) {
	for _, phase := range []planner.Phase{planner.PhaseIdle, planner.PhaseAdmitted, planner.PhaseProtecting, planner.PhaseDraining,
		planner.PhaseWorking, planner.PhaseSettling, planner.PhaseFailed, planner.PhaseComplete} {
		if !strings.Contains(readGuide(t), "\n| "+string(phase)+" | ") {
			t.Errorf("the guide does not list phase %s", phase)
		}
	}
}
