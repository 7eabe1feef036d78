package reporter

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
)

func TestTransitionTimesFollowAStepOfTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const inThisBoot, fromEarlierBoot = "fettle.dev/A", "fettle.dev/B"
		now, allowed := time.Now(), []string{"fettle.dev/"}
		ahead := now.Add(8 * time.Hour)
		s := &strictServer{nodePrefixes: allowed, hostPrefixes: allowed, node: kubeclient.Node{
			Name: "n", UID: "u", Owned: []string{inThisBoot, fromEarlierBoot}, Conditions: []kubeclient.NodeCondition{
				nodeCondition(inThisBoot, "False", "Because", ahead.Add(-time.Minute)),
				nodeCondition(fromEarlierBoot, "False", "Because", now.Add(-time.Hour)),
			},
		}}
		r, _ := runReporter(t, s)
		report := uniformReport(health.StatusFalse, inThisBoot, fromEarlierBoot)
		r.SetReport(report)
		s.advance(2*messageInterval, func() { s.writes = 0 })
		report.ClockStep = &health.ClockStep{From: ahead.Add(-5 * time.Minute), To: ahead, By: -8 * time.Hour}
		for range 2 {
			r.SetReport(report)
			s.advance(time.Minute, func() {
				for name, want := range map[string]time.Time{inThisBoot: now.Add(-time.Minute), fromEarlierBoot: now.Add(-time.Hour)} {
					if c, _ := find(s.node.Conditions, name); !c.LastTransitionTime.Time.Equal(want) {
						t.Errorf("%s has changed at %s, want %s", name, c.LastTransitionTime, want)
					}
				}
				if s.writes != 1 {
					t.Errorf("got %d writes, want 1", s.writes)
				}
			})
		}
	})
}
