package monitor

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLateAgentsAreVisitedEachSecond(t *testing.T) {
	const agents, heartbeats = 200, 12
	synctest.Test(t, func(t *testing.T) {
		var visits atomic.Int64
		runLeader(t, newFakeAPIServer(), func(r *fixture) {
			r.populate(agents)
			r.runAgents(20*time.Second, agentRange(0, agents)...)
			visits.Store(0)
			r.runAgents(heartbeats*10*time.Second, agentRange(1, agents)...)
			if report := r.Fleet(); report.Agents != agents-1 || report.Silent != 1 {
				t.Errorf("got %d expected and %d silent agents, want %d and 1", report.Agents, report.Silent, agents-1)
			}
			if got := visits.Load(); got > agents*(heartbeats+2) {
				t.Errorf("got %d visits for %d heartbeats", got, agents*heartbeats)
			}
		}, func(o *Options) {
			o.PlannedDowntime = func(string) time.Time {
				visits.Add(1)
				return time.Time{}
			}
		})
	})
}
