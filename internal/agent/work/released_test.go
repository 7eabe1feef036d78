package work

import (
	"log/slog"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/test/stored"
)

// The files are from a node that has completed a rollout, and fails the health gate after a requested reboot.
func TestReleasedPlansAndReportsOpenWhole(t *testing.T) {
	const dir = "testdata/05541c18/"
	stored.Decode(t, dir+"host.json", &fettlev1alpha1.Host{})
	stored.Decode(t, dir+"hostwork.json", &fettlev1alpha1.HostWork{})
}

// Each file has a requested reboot and a rollout.
func TestReleasedSpecCachesOpenWhole(t *testing.T) {
	for _, release := range []string{"05541c18", "85d8112f", "704b3b14", "44fdc58c"} {
		cache := &specCache{dir: "testdata/" + release + "/"}
		if err := cache.load(); err != nil {
			t.Fatal(err)
		}
		stored.EqualState(t, cache.dir+SpecCacheFile, cache.current())
	}
}

func TestReleasedPlanStoreOpensWhole(t *testing.T) {
	const dir = "testdata/44fdc58c/"
	store, err := plandir.ReadStore(dir)
	if err != nil {
		t.Fatal(err)
	}
	stored.EqualState(t, dir+plandir.StoreFile, store)
}

func TestHealthGateOfAReleaseKeepsWaiting(t *testing.T) {
	gate := newHealthGate("testdata/44fdc58c/"+baselineFile, func() {}, func([]string) {}, slog.New(slog.DiscardHandler))
	gate.load()
	stored.EqualState(t, gate.file, gate.baselines)
	if gate.waits["tuning"].since.IsZero() {
		t.Errorf("got the waits %+v, want one for tuning", gate.waits)
	}
}
