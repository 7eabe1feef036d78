package gpu

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		dir := stored.AgentState(t, commit) + "/"
		stored.DecodeState(t, dir+"baselines.json", &map[string]portState{}, "seen", infinibandBaseline)
		stored.DecodeState(t, dir+"baselines.json", &portsOutcome{}, "seen", outcomeBaseline)
		stored.DecodeState(t, dir+"baselines.json", &nvlinkState{}, "seen", nvlinkBaseline)
	})
}
