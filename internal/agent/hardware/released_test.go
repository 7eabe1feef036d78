package hardware

import (
	"path/filepath"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		dir := stored.AgentState(t, commit) + "/"
		stored.DecodeState(t, dir+StateFile, &state{})
	})
}

func TestPartsOfAReleaseStayKnown(t *testing.T) {
	locations := map[string]fettlev1alpha1.HostLocation{
		"44fdc58c": {Clique: "7f3c1a52-9be4-4d06-8a71-0c5d2e9f4b13.7", Chassis: "1821325191344", Tray: "3", Slot: "10"},
	}
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		testTracker(t, func(h *trackedHost) {
			h.stateDir = stored.AgentState(h.t, commit)
			h.SetSystem("GPU Server", "S1234567")
			h.Write("/sys/class/dmi/id/product_uuid", "4c4c4544-0042-3010-8051-b4c04f4e3233")
			h.restart()
			if gpus := fettlev1alpha1.DevicesIn(h.tracker.Current().GPUs); len(gpus) != 4 || gpus[1].Serial != "1654923000001" {
				h.t.Errorf("got %+v, want the four GPUs that have vanished", gpus)
			}
			if got := h.tracker.Current().Location; got != locations[commit] {
				h.t.Errorf("got the location %+v, want %+v", got, locations[commit])
			}
		})
	})
}

func TestStateWithoutHostAppliesToItsModel(t *testing.T) {
	for model, want := range map[string]int{"GPU Server": 1, "Other Server": 0} {
		testTracker(t, func(h *trackedHost) {
			h.stateDir = h.t.TempDir()
			file := filepath.Join(h.stateDir, StateFile)
			gpu := part{Kind: kindGPU, Address: "0000:10:00.0"}
			must.NoError(h.t, statefile.Write(file, stateFormat, state{Model: "GPU Server", Parts: []part{gpu}}))
			h.SetSystem(model, "S1234567")
			h.restart()
			if gpus := fettlev1alpha1.DevicesIn(h.tracker.Current().GPUs); len(gpus) != want {
				h.t.Errorf("%s: got %+v, want %d GPUs", model, gpus, want)
			}
			var saved state
			must.NoError(h.t, statefile.Read(file, stateFormat, &saved))
			if saved.Host == nil || saved.Model != "" {
				h.t.Errorf("%s: got %+v, want a Host and no Model", model, saved)
			}
		})
	}
}
