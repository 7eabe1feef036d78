package command

import (
	"os"
	"strings"
	"testing"
)

func TestMemoryLimitFollowsContainer(t *testing.T) {
	for name, tc := range map[string]struct {
		container  string
		live, want int64
	}{
		"no container":               {"", 10 << 20, 960 << 20},
		"a lower limit in bytes":     {"134217728", 10 << 20, 96 << 20},
		"a higher limit":             {"2Gi", 300 << 20, 1536 << 20},
		"live data above the target": {"256Mi", 210 << 20, 280 << 20},
	} {
		target, err := memoryTarget(tc.container)
		if got := memoryLimit(target, tc.live); err != nil || got != tc.want {
			t.Errorf("%s: limit %d and error %v, want %d", name, got, err, tc.want)
		}
	}
}

func TestLargeHeapsGrowByASmallerShare(t *testing.T) {
	for live, want := range map[int64]int{0: 150, 10 << 20: 150, 80 << 20: 50, 300 << 20: 35} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d MiB of live data: got %d%%, want %d%%", live>>20, got, want)
		}
	}
}

func TestMemoryTargetRejectsInvalidLimit(t *testing.T) {
	for _, limit := range []string{"0", "-1Gi", "much"} {
		if _, err := memoryTarget(limit); err == nil || !strings.Contains(err.Error(), containerLimitVariable) {
			t.Errorf("%s: got error %v, want one that names the variable", limit, err)
		}
	}
}

func TestDefaultLimitIsThatOfTheManifests(t *testing.T) {
	manifest, err := os.ReadFile("../../../deploy/controller/20-deployment.yaml")
	if err != nil || !strings.Contains(string(manifest), "memory: "+defaultContainerLimit+"\n") {
		t.Errorf("the Deployment lacks the limit %s, error %v", defaultContainerLimit, err)
	}
}
