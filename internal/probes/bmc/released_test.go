package bmc

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		dir := stored.AgentState(t, commit) + "/"
		stored.DecodeState(t, dir+"baselines.json", &history{}, "seen", checkName)
	})
}

func TestFailuresOfAReleaseOutlastAPowerCycle(t *testing.T) {
	for commit, names := range map[string]struct{ goodFan, failedFan, failedSupply string }{
		"704b3b14": {"Fan1", "Fan2", "Status (04h 10.2)"},
		"44fdc58c": {"FAN1", "FAN2", "PSU2 Status"},
		"c6275df4": {"FAN1", "FAN2", "PSU2 Status"},
	} {
		t.Run(commit, func(t *testing.T) {
			file := stored.AgentState(t, commit) + "/baselines.json"
			s := newServer(t, fan(names.goodFan, 0), unavailable(fan(names.failedFan, 0)))
			s.file = file
			s.startAgent("next")
			expect(t, s, SupplyFailed, names.failedSupply)
			s.sensors = append(s.sensors, supply(names.failedSupply, 0x01))
			expect(t, s, FanRedundancyLost, names.failedFan)
		})
	}
}

func TestRedundantFailuresOfAReleaseOutlastAPowerCycle(t *testing.T) {
	file := stored.AgentState(t, "d2062c16") + "/baselines.json"
	s := newServer(t, fan("FAN1", 0), unavailable(fan("FAN2", 0)), fan("FAN3", 0), fan("FAN4", 0),
		supply("PSU1 Status", 0x01), unavailable(supply("PSU2 Status", 0)))
	s.file = file
	s.startAgent("next")
	expect(t, s, FanRedundancyLost, "FAN2")
	s.sensors[1] = fan("FAN2", 0)
	expect(t, s, PowerRedundancyLost, "PSU2 Status")
}
