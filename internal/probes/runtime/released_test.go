package runtime

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	var p sandboxProbe
	stored.DecodeState(t, stored.AgentState(t, "c6275df4")+"/baselines.json", &p.excusedUntil, "seen", sandboxBaseline)
	stored.DecodeState(t, stored.AgentState(t, "d2062c16")+"/baselines.json", &p.gpuSetupUntil, "seen", gpuSetupBaseline)
}
