package gpu

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	dir := stored.AgentState(t, "704b3b14") + "/"
	stored.DecodeState(t, dir+"baselines.json", &map[string]portState{}, "seen", infinibandBaseline)
	stored.DecodeState(t, dir+"baselines.json", &portsOutcome{}, "seen", outcomeBaseline)
	stored.DecodeState(t, dir+"baselines.json", &nvlinkState{}, "seen", nvlinkBaseline)
}
