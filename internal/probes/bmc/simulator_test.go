package bmc

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/must"
)

func envAt(t *testing.T, root string) probes.Env {
	t.Helper()
	host, err := hostfs.Open(root)
	must.NoError(t, err)
	source := ipmi.New(host, nil)
	t.Cleanup(func() {
		source.Close()
		must.NoError(t, host.Close())
	})
	return probes.Env{Host: host, BMC: source}
}

func newProbe(env probes.Env) probes.Probe { return Check.Build(env, Check.NewOptions()) }

func expect(t *testing.T, p probes.Probe, reason string, subjects ...string) {
	t.Helper()
	if r := p.Run(t.Context()); r.Reason != reason || r.Subjects != health.NewSubjects(subjects...) {
		t.Fatalf("got %+v, want %s about %q", r, reason, subjects)
	}
}

func TestFaultsOfTheSimulator(t *testing.T) {
	for name, c := range map[string]struct {
		sensor  bmcsim.Sensor
		reading bmcsim.Reading
		want    string
	}{
		"a stopped fan":         {bmcsim.Fan(1), bmcsim.FanStopped, FanRedundancyLost},
		"a slow fan":            {bmcsim.Fan(12), bmcsim.FanTooSlow, FanRedundancyLost},
		"a failed supply":       {bmcsim.Supply(2), bmcsim.SupplyFailed, PowerRedundancyLost},
		"a lost feed":           {bmcsim.Supply(2), bmcsim.SupplyFailed | bmcsim.SupplyInputLost, InputLost},
		"a predicted failure":   {bmcsim.Supply(6), bmcsim.SupplyPredicted, FailurePredicted},
		"lost fan redundancy":   {bmcsim.FanRedundancy, bmcsim.RedundancyLost, FanRedundancyLost},
		"lost power redundancy": {bmcsim.PowerRedundancy, bmcsim.RedundancyLost, PowerRedundancyLost},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			env := envAt(t, root)
			expect(t, newProbe(env), health.ReasonNotApplicable)
			sim := bmcsim.ForTest(t, root)
			expect(t, newProbe(env), health.ReasonOK)
			must.NoError(t, sim.Set(c.sensor, c.reading))
			before := sim.Requests()
			expect(t, newProbe(env), c.want, c.sensor.Name)
			if got := sim.Requests() - before; got != 23 {
				t.Errorf("the second scan made %d requests, want one for the repository and one for each of 22 sensors", got)
			}
		})
	}
}

func TestHungSimulatorGetsOneRequest(t *testing.T) {
	root := t.TempDir()
	sim := bmcsim.ForTest(t, root)
	must.NoError(t, sim.Set(bmcsim.Fan(2), bmcsim.FanStopped))
	env := envAt(t, root)
	env.Scheduled = true
	sim.Hang()
	for range 4 { // each new probe stands for a reload of the configuration
		expect(t, newProbe(env), Unreadable)
	}
	if got := sim.Requests(); got > 1 {
		t.Errorf("got %d requests", got)
	}
	sim.Resume()
	<-env.BMC.Finished()
	expect(t, newProbe(env), FanRedundancyLost, "FAN2")
}
