package bmc

import (
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

// server is a host whose state outlasts its agents.
type server struct {
	fakeBMC
	probes.Probe
	env  probes.Env
	file string
}

func newServer(t *testing.T, sensors ...ipmi.Sensor) *server {
	s := &server{sensors: sensors, file: filepath.Join(t.TempDir(), "baselines.json")}
	s.startAgent("first")
	t.Cleanup(func() { s.env.Baselines.Close() })
	return s
}

func (s *server) startAgent(bootID string) {
	s.env.Baselines.Close()
	store := baselines.Open(s.file, bootID, slog.New(slog.DiscardHandler))
	s.env = probes.Env{BMC: &s.fakeBMC, Baselines: store, Replacements: &probes.Replacements{}, Scheduled: true}
	s.Probe = newProbe(s.env)
}

func TestFailureOutlastsPowerCycles(t *testing.T) {
	for name, c := range map[string]struct {
		failed, after, repaired ipmi.Sensor
		want                    string
	}{
		"a fan has no reading":    {fan("F", 0x07), unavailable(fan("F", 0)), fan("F", 0), FanRedundancyLost},
		"a fan is not listed":     {fan("F", 0x07), fan("G", 0), fan("F", 0), FanRedundancyLost},
		"a fan has no thresholds": {fan("F", 0x07), fan("F", 0x3f), fan("F", 0), FanRedundancyLost},
		"a fan is switched off":   {availability(0x40), availability(0x04), availability(0x01), FanRedundancyLost},
		"a supply has no reading": {supply("S", 0x03), unavailable(supply("S", 0)), supply("S", 0x01), SupplyFailed},
		"a supply is absent":      {supply("S", 0x03), supply("S", 0), supply("S", 0x01), SupplyFailed},
	} {
		for end, apply := range map[string]func(*server){
			"repaired": func(s *server) { s.sensors[0] = c.repaired },
			"released": func(s *server) { s.env.Replacements.Add(probes.Released(checkName)) },
		} {
			t.Run(name+" until it is "+end, func(t *testing.T) {
				s := newServer(t, c.failed, fan("other", 0))
				expect(t, s, c.want, c.failed.Name)
				s.sensors[0] = c.after
				for _, bootID := range []string{"second", "second", "third"} {
					s.startAgent(bootID)
					expect(t, s, c.want, c.failed.Name)
				}
				apply(s)
				expect(t, s, ok)
				s.startAgent("fourth")
				expect(t, s, ok)
			})
		}
	}
}

func TestFailureOutlastsAnAgentThatNeverRanTheCheck(t *testing.T) {
	s := newServer(t, fan("F", 0x07))
	expect(t, s, FanFailed, "F")
	s.sensors[0].Unavailable = true
	s.startAgent("second")
	s.env.Baselines.Save("another check", true)
	s.startAgent("second")
	expect(t, s, FanFailed, "F")
}

func TestReleaseKeepsWhatTheBMCStillReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, fan("F", 0x07), fan("G", 0x07))
		expect(t, s, FanFailed, "F", "G")
		s.sensors[1].Unavailable = true
		s.err = ipmi.ErrPending
		s.env.Replacements.Add(probes.Released(checkName))
		expect(t, s, FanFailed, "F", "G")
		s.err = nil
		expect(t, s, FanFailed, "F")

		s.err = syscall.EIO
		s.env.Replacements.Add(probes.Released(checkName))
		expect(t, s, Unreadable)
		s.startAgent("second")
		expect(t, s, Unreadable)
	})
}
