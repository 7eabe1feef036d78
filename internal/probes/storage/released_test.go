package storage

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	stored.DecodeState(t, stored.AgentState(t, "44fdc58c")+"/baselines.json", &arraysHistory{}, "seen", arraysBaseline)
	var p arraysProbe
	stored.DecodeState(t, stored.AgentState(t, "d2062c16")+"/baselines.json", &p.ofPods, "seen", podArraysBaseline)
}
