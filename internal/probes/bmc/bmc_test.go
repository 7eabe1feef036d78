package bmc

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
	"github.com/fettle-dev/fettle/test/must"
)

const ok = health.ReasonOK

// fakeBMC hangs if its error is ErrPending.
type fakeBMC struct {
	sensors  scan
	err      error
	finished chan struct{}
}

func (f *fakeBMC) Finished() <-chan struct{} { return f.finished }

func (f *fakeBMC) Sensors(ctx context.Context) ([]ipmi.Sensor, error) {
	if errors.Is(f.err, ipmi.ErrPending) {
		<-ctx.Done()
	}
	return f.sensors, f.err
}

func fan(name string, states uint8) ipmi.Sensor { return sensor(name, 0x04, 0x01, 0x3f, states) }

func supply(name string, states uint8) ipmi.Sensor { return sensor(name, 0x08, 0x6f, 0x3f, states) }

func availability(states uint8) ipmi.Sensor { return sensor("F", 0x04, 0x0a, 0xff, states) }

func redundancy(states uint8) ipmi.Sensor { return sensor("R", 0x09, 0x0b, 0xff, states) }

func sensor(name string, kind types.SensorType, reads types.EventReadingType, defined, states uint8) ipmi.Sensor {
	return ipmi.Sensor{Name: name, Type: kind, ReadingType: reads, Defined: defined, States: states}
}

func unavailable(s ipmi.Sensor) ipmi.Sensor {
	s.Unavailable = true
	return s
}

func onSupply(s ipmi.Sensor) ipmi.Sensor {
	s.Entity.ID = entitySupply
	return s
}

// In each case, the first sensor is the subject of a fault.
func TestOneScan(t *testing.T) {
	for name, c := range map[string]struct {
		sensors scan
		want    string
	}{
		"a critically slow fan":                     {scan{fan("F", 0xc3)}, FanFailed},
		"a slightly slow fan":                       {scan{fan("F", 0xc1)}, ok},
		"a fan at full speed":                       {scan{fan("F", 0x18)}, ok},
		"a header without a reading":                {scan{unavailable(fan("F", 0x07)), fan("G", 0)}, ok},
		"a header whose thresholds are zero":        {scan{fan("F", 0x3f)}, ok},
		"a header whose fan is absent":              {scan{fan("F", 0x07), sensor("P", 0x04, 0x08, 0x03, 0x01)}, ok},
		"a stopped fan that is present":             {scan{fan("F", 0x07), sensor("P", 0x04, 0x08, 0x03, 0x02)}, FanFailed},
		"a threshold that the fan lacks":            {scan{sensor("F", 0x04, 0x01, 0x02, 0x04)}, ok},
		"a fan with a critical severity":            {scan{sensor("F", 0x04, 0x07, 0xff, 0x04)}, FanFailed},
		"a fan with a non-critical severity":        {scan{sensor("F", 0x04, 0x07, 0xff, 0x02)}, ok},
		"a fan with states of its vendor":           {scan{sensor("F", 0x04, 0x70, 0xff, 0x06)}, Unreadable},
		"a failed supply":                           {scan{supply("S", 0x03)}, SupplyFailed},
		"a record that declares no states":          {scan{sensor("S", 0x08, 0x6f, 0, 0x03)}, SupplyFailed},
		"an undefined failure bit":                  {scan{sensor("S", 0x08, 0x6f, 0x01, 0x83)}, ok},
		"all bits set":                              {scan{supply("S", 0xff)}, Unreadable},
		"an empty slot":                             {scan{supply("S", 0)}, ok},
		"an empty slot without input":               {scan{supply("S", 0x08)}, ok},
		"a failure with lost input":                 {scan{supply("S", 0x0b), redundancy(0x02)}, InputLost},
		"a failure with input out of range":         {scan{supply("S", 0x23)}, InputLost},
		"input and failure on separate sensors":     {scan{sensor("AC", 0x08, 0x6f, 0x08, 0x08), sensor("S", 0x08, 0x6f, 0x03, 0x03)}, InputLost},
		"one supply failed and another lost input":  {scan{supply("S1", 0x03), supply("S2", 0x0b)}, SupplyFailed},
		"the fans of a supply without input":        {scan{supply("S", 0x09), fan("SPD_FAN_PSU2", 0x07), fan("PS2 Fan", 0x07), onSupply(fan("F", 0x07))}, InputLost},
		"the fan of an empty supply slot":           {scan{supply("S", 0), fan("PSU2 Fan", 0x07)}, ok},
		"the fan of a supply of unknown state":      {scan{fan("PSU2 Fan", 0x07)}, ok},
		"the fan of a failed supply":                {scan{supply("S", 0x03), fan("PSU2 Fan", 0x07)}, SupplyFailed},
		"the fan of a powered supply":               {scan{fan("PSU2 Fan", 0x07), supply("PSU2", 0x01)}, FanFailed},
		"a chassis fan while a feed is lost":        {scan{fan("Chipset Fan", 0x07), supply("S", 0x09)}, FanFailed},
		"lost redundancy":                           {scan{redundancy(0x02)}, PowerRedundancyLost},
		"a host that was built without redundancy":  {scan{redundancy(0x08)}, ok},
		"a power unit, whose states mean otherwise": {scan{sensor("U", 0x09, 0x6f, 0xff, 0x02)}, Unreadable},
		"no readings":                               {scan{unavailable(fan("F", 0)), unavailable(supply("S", 0))}, Unreadable},
		"a running fan":                             {scan{availability(0x01)}, ok},
		"a degraded fan":                            {scan{availability(0x40)}, FanFailed},
		"a degraded fan that runs":                  {scan{availability(0x41)}, FanFailed},
		"a fan that is switched off":                {scan{availability(0x04)}, ok},
		"a fan that is off line":                    {scan{availability(0x10)}, FanFailed},
		"an empty bay that is off line":             {scan{availability(0x10), sensor("P", 0x04, 0x08, 0x03, 0x01)}, ok},
		"a bay that redundant fans do not need":     {scan{availability(0x10), sensor("R", 0x04, 0x0b, 0x0b, 0x01)}, ok},
		"a fan that lags":                           {scan{sensor("F", 0x04, 0x06, 0x03, 0x02)}, FanFailed},
		"a fan that asserts its failure":            {scan{sensor("Fan1 Fault", 0x04, 0x03, 0x02, 0x02)}, FanFailed},
		"a fan that asserts something else":         {scan{sensor("Fan1 Good", 0x04, 0x03, 0x02, 0x02), fan("G", 0)}, ok},
		"a non-recoverable supply":                  {scan{sensor("S", 0x08, 0x07, 0xff, 0x40)}, SupplyFailed},
		"a critical supply without input":           {scan{supply("S", 0x09), sensor("C", 0x08, 0x07, 0xff, 0x04)}, InputLost},
		"a critical slot that is empty":             {scan{supply("S", 0), sensor("C", 0x08, 0x07, 0xff, 0x04)}, ok},
		"a degraded supply":                         {scan{sensor("S", 0x08, 0x0a, 0xff, 0x40)}, SupplyFailed},
		"a supply on standby":                       {scan{sensor("S", 0x08, 0x0a, 0xff, 0x10)}, ok},
		"a supply that asserts a prediction":        {scan{sensor("S", 0x08, 0x04, 0x03, 0x02)}, FailurePredicted},
		"no sensors":                                {nil, health.ReasonNotApplicable},
	} {
		t.Run(name, func(t *testing.T) {
			var subject string
			if table.Has(c.want) && c.want != Unreadable {
				subject = c.sensors[0].Name
			}
			expect(t, newProbe(probes.Env{BMC: &fakeBMC{sensors: c.sensors}}), c.want, subject)
		})
	}
}

func TestIgnoredSensor(t *testing.T) {
	env := probes.Env{BMC: &fakeBMC{sensors: scan{fan("F1", 0x07), fan("F2", 0x07)}}}
	expect(t, Check.Build(env, &Options{Ignore: []string{"F1"}}), FanFailed, "F2")
	if r := Check.Build(env, &Options{Ignore: []string{"F1", "f 2"}}).Run(t.Context()); !strings.HasSuffix(r.Message, "match nothing: f 2") {
		t.Errorf("got %q", r.Message)
	}
}

func TestScansOverTime(t *testing.T) {
	type step struct {
		sensor ipmi.Sensor
		want   string
	}
	good := supply("S", 0x01)
	failed := supply("S", 0x03)
	absent := supply("S", 0)
	silent := unavailable(good)
	for name, steps := range map[string][]step{
		"a failure is confirmed and repaired": {{good, ok}, {failed, ok}, {failed, PowerRedundancyLost}, {good, ok}},
		"a feed fails and returns":            {{good, ok}, {failed, ok}, {supply("S", 0x0b), InputLost}, {failed, InputLost}, {good, ok}},
		"a supply is pulled":                  {{good, ok}, {absent, ok}, {absent, ok}, {absent, PartRemoved}, {good, ok}},
		"a pulled supply has no reading":      {{good, ok}, {silent, ok}, {silent, ok}, {silent, PartRemoved}},
		"a supply is swapped":                 {{good, ok}, {absent, ok}, {absent, ok}, {good, ok}, {absent, ok}},
		"a slot stays empty":                  {{silent, ok}, {absent, ok}, {absent, ok}, {absent, ok}},
		"a failed supply is pulled":           {{failed, PowerRedundancyLost}, {silent, PowerRedundancyLost}, {absent, PowerRedundancyLost}, {absent, PowerRedundancyLost}, {absent, PowerRedundancyLost}, {good, ok}},
		"a failed supply is unplugged":        {{failed, PowerRedundancyLost}, {supply("S", 0x0b), PowerRedundancyLost}, {good, ok}},
		"no fan has a reading":                {{fan("F", 0), ok}, {unavailable(fan("F", 0)), ok}, {unavailable(fan("F", 0)), ok}, {unavailable(fan("F", 0)), ok}},
		"redundancy is reduced":               {{redundancy(0x01), ok}, {redundancy(0x08), PowerRedundancyLost}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				bmc := &fakeBMC{}
				p := newProbe(probes.Env{BMC: bmc})
				for i, s := range steps {
					bmc.sensors = scan{s.sensor, supply("other", 0x01)}
					if got := p.Run(t.Context()); got.Reason != s.want {
						t.Fatalf("scan %d: got %+v, want %s", i, got, s.want)
					}
					time.Sleep(3 * time.Minute)
				}
			})
		})
	}
}

func TestOnlyAReadingClearsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "baselines.json")
		runAgent := func(bootID string, bmc fakeBMC, reason string, subjects ...string) {
			t.Helper()
			store := baselines.Open(file, bootID, slog.New(slog.DiscardHandler))
			defer store.Close()
			expect(t, newProbe(probes.Env{BMC: &bmc, Baselines: store, Scheduled: true}), reason, subjects...)
		}
		runAgent("first", fakeBMC{sensors: scan{fan("F", 0x07)}}, FanFailed, "F")
		for _, err := range []error{ipmi.ErrPending, ipmi.ErrNoBMC, syscall.EPERM, nil} {
			runAgent("first", fakeBMC{err: err}, FanFailed, "F")
		}
		runAgent("second", fakeBMC{err: ipmi.ErrNoBMC}, FanFailed, "F")
		runAgent("second", fakeBMC{err: ipmi.ErrPending}, FanFailed, "F")
		runAgent("third", fakeBMC{err: ipmi.ErrPending}, FanFailed, "F")
		runAgent("third", fakeBMC{sensors: scan{fan("F", 0)}}, ok)
		runAgent("fourth", fakeBMC{err: ipmi.ErrNoBMC}, health.ReasonNotApplicable)
	})
}

// The health gate rejects any verdict that is worse than ok.
func TestUnreadableBMCKeepsTheConditionsTrue(t *testing.T) {
	for _, err := range []error{ipmi.ErrPending, syscall.EPERM} {
		synctest.Test(t, func(t *testing.T) {
			engine := health.NewEngine([]health.Check{{Name: Check.Name, Condition: Check.Condition, Thresholds: Check.Thresholds, StaleAfter: 2 * Check.Interval, SlowFor: probes.HangLimit}})
			p := newProbe(probes.Env{BMC: &fakeBMC{err: err}, Scheduled: true})
			start := time.Now()
			var first time.Duration
			observe := func(name string, r health.Result, at time.Time) bool {
				if first == 0 {
					first = at.Sub(start)
				}
				engine.Observe(name, r, at)
				if report := engine.Report(); !report.Decided || report.Summary.Verdict != health.OK || r.Reason != Unreadable || !r.Conclusive() {
					t.Fatalf("after %s: %+v gives %+v", at.Sub(start), r, report)
				}
				return false
			}
			ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
			defer cancel()
			checks := []scheduler.Check{{Name: Check.Name, Probe: p, Interval: Check.Interval, Timeout: Check.Timeout}}
			must.NoError(t, scheduler.New(checks, "seed", observe, slog.New(slog.DiscardHandler)).Run(ctx))
			if first == 0 || first > time.Second {
				t.Errorf("the first result took %s", first)
			}
		})
	}
}

func TestSlowScanKeepsTheResultAndTriggersARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bmc := &fakeBMC{sensors: scan{fan("F", 0)}, finished: make(chan struct{})}
		p := newProbe(probes.Env{BMC: bmc, Scheduled: true})
		expect(t, p, ok)
		bmc.err = ipmi.ErrPending
		expect(t, p, ok)
		triggered := make(chan struct{})
		go p.(probes.Watcher).Watch(t.Context(), func() { close(triggered) })
		bmc.finished <- struct{}{}
		<-triggered
	})
}
