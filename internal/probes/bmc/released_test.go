package bmc

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	dir := stored.AgentState(t, "704b3b14") + "/"
	stored.DecodeState(t, dir+"baselines.json", &history{}, "seen", checkName)
}

func TestFailuresOfAReleaseOutlastAPowerCycle(t *testing.T) {
	file := stored.AgentState(t, "704b3b14") + "/baselines.json"
	s := newServer(t, fan("Fan1", 0), unavailable(fan("Fan2", 0)))
	s.file = file
	s.startAgent("next")
	expect(t, s, FanFailed, "Fan2")
	s.sensors[1].Unavailable = false
	expect(t, s, SupplyFailed, "Status (04h 10.2)")
}
