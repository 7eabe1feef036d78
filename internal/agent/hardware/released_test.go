package hardware

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	dir := stored.AgentState(t, "704b3b14") + "/"
	stored.DecodeState(t, dir+StateFile, &state{})
}

func TestPartsOfAReleaseStayKnown(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		h.stateDir = stored.AgentState(h.t, "704b3b14")
		h.SetSystem("GPU Server", "S1234567")
		h.Write("/sys/class/dmi/id/product_uuid", "4c4c4544-0042-3010-8051-b4c04f4e3233")
		h.restart()
		if gpus := fettlev1alpha1.DevicesIn(h.tracker.Current().GPUs); len(gpus) != 4 || gpus[1].Serial != "1654923000001" {
			h.t.Errorf("got %+v, want the four GPUs that have vanished", gpus)
		}
	})
}
