package work

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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
	for _, release := range []string{"05541c18", "85d8112f", "704b3b14"} {
		cache := &specCache{dir: "testdata/" + release + "/"}
		if err := cache.load(); err != nil {
			t.Fatal(err)
		}
		stored.EqualState(t, cache.dir+SpecCacheFile, cache.current())
	}
}
