package bmc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
)

// fans returns a fan for each name. One that ends in "!" has failed, and one that ends in "?" has no reading.
func fans(names ...string) (all scan) {
	for _, name := range names {
		s := fan(strings.TrimRight(name, "!?"), 0)
		if strings.HasSuffix(name, "!") {
			s.States = 0x07
		}
		s.Unavailable = strings.HasSuffix(name, "?")
		all = append(all, s)
	}
	return all
}

// supplies returns numbered supplies with these states.
func supplies(states ...uint8) (all scan) {
	for i, s := range states {
		all = append(all, supply("PSU"+string(rune('1'+i))+" Status", s))
	}
	return all
}

// proLiant returns the three sensors that HPE's iLO has for each bay. A fan is "ok", "degraded" or "absent".
func proLiant(bays ...string) (all scan) {
	for i, bay := range bays {
		name := "Fan " + string(rune('1'+i))
		state, duty, presence := sensor(name, 0x04, 0x0a, 0xff, 0x01), sensor(name+" DutyCycle", 0x04, 0x01, 0, 0), sensor(name+" Presence", 0x04, 0x08, 0x03, 0x02)
		switch bay {
		case "degraded":
			state.States = 0x40
		case "absent":
			state, duty = unavailable(state), unavailable(duty)
			presence.States = 0x01
		}
		for _, s := range []ipmi.Sensor{state, duty, presence} {
			s.Entity = ipmi.Entity{ID: 29, Instance: uint8(i + 1)}
			all = append(all, s)
		}
	}
	return all
}

func with(all scan, more ...ipmi.Sensor) scan { return append(all, more...) }

func fanRedundancy(states uint8) ipmi.Sensor { return sensor("Fans", 0x04, 0x0b, 0xff, states) }

// reboot stands for a power cycle between two scans.
var reboot scan

func TestReserve(t *testing.T) {
	const good, failed, predicted, unpowered, empty = 0x01, 0x03, 0x05, 0x09, 0x00
	const information = " (information)"
	for name, c := range map[string]struct {
		scans []scan
		// want has the reason and the subjects.
		want string
	}{
		"one fan":                             {[]scan{fans("FAN1", "FAN2!")}, "FanRedundancyLost FAN2"},
		"one fan and the BMC's report":        {[]scan{with(fans("FAN1", "FAN2"), fanRedundancy(0x01)), with(fans("FAN1", "FAN2!"), fanRedundancy(0x02))}, "FanRedundancyLost FAN2"},
		"two fans":                            {[]scan{fans("FAN1", "FAN2!", "FAN3!")}, "FanFailed FAN2,FAN3"},
		"one of two is replaced":              {[]scan{fans("FAN1", "FAN2!", "FAN3!"), fans("FAN1", "FAN2", "FAN3!")}, "FanRedundancyLost FAN3"},
		"the only fan":                        {[]scan{fans("FAN1!", "FAN2?")}, "FanFailed FAN1"},
		"the only fan with two rotors":        {[]scan{fans("Fan1A!", "Fan1B")}, "FanFailed Fan1A"},
		"both rotors with letters":            {[]scan{fans("Fan1A!", "Fan1B!", "Fan2A", "Fan2B")}, "FanRedundancyLost Fan1A,Fan1B"},
		"both rotors with numbers":            {[]scan{fans("Fan_SYS0_0!", "Fan_SYS0_1!", "Fan_SYS1_0")}, "FanRedundancyLost Fan_SYS0_0,Fan_SYS0_1"},
		"both rotors with words":              {[]scan{fans("FAN2 Front!", "FAN2 Rear!", "FAN3 Rear")}, "FanRedundancyLost FAN2 Front,FAN2 Rear"},
		"both tachometers":                    {[]scan{fans("FAN1_TACH1!", "FAN1_TACH2!", "FAN2_TACH1")}, "FanRedundancyLost FAN1_TACH1,FAN1_TACH2"},
		"a fan stops reporting":               {[]scan{with(fans("FAN1", "FAN2"), fanRedundancy(0x01)), with(fans("FAN1", "FAN2?"), fanRedundancy(0x02))}, "FanRedundancyLost Fans"},
		"rotors of two fans":                  {[]scan{fans("Fan1A!", "Fan1B", "Fan2A!", "Fan2B", "Fan3A")}, "FanFailed Fan1A,Fan2A"},
		"fans with letters":                   {[]scan{fans("FANA!", "FANB!", "FAN1")}, "FanFailed FANA,FANB"},
		"fans with two digits":                {[]scan{fans("FAN_10!", "FAN_11!", "FAN_1")}, "FanFailed FAN_10,FAN_11"},
		"fans of one zone":                    {[]scan{fans("Zone1_1!", "Zone1_2!", "Zone1_3", "Zone2_1")}, "FanFailed Zone1_1,Zone1_2"},
		"a fan beside an unused header":       {[]scan{fans("FAN1", "FAN2!", "FAN3?")}, "FanRedundancyLost FAN2"},
		"a fan beside a pulled one":           {[]scan{fans("FAN1", "FAN2", "FAN3"), fans("FAN1", "FAN2!", "FAN3?")}, "FanFailed FAN2"},
		"that lasts after a power cycle":      {[]scan{fans("FAN1", "FAN2", "FAN3"), fans("FAN1", "FAN2!", "FAN3?"), reboot, fans("FAN1", "FAN2?", "FAN3?")}, "FanFailed FAN2"},
		"the failed fan is pulled":            {[]scan{fans("Fan1A", "Fan1B", "Fan2A"), fans("Fan1A!", "Fan1B", "Fan2A"), fans("Fan1A?", "Fan1B?", "Fan2A")}, "FanRedundancyLost Fan1A"},
		"another fails while it is pulled":    {[]scan{fans("FAN1", "FAN2!", "FAN3"), reboot, fans("FAN1", "FAN3!")}, "FanFailed FAN2,FAN3"},
		"no fan has a reading after the boot": {[]scan{fans("FAN1", "FAN2!"), reboot, fans("FAN1?", "FAN2?")}, "FanRedundancyLost FAN2"},
		"HPE's failed fan is pulled":          {[]scan{proLiant("absent", "ok", "ok"), proLiant("absent", "degraded", "ok"), proLiant("absent", "absent", "ok")}, "FanRedundancyLost Fan 2"},
		"HPE's sound fan is pulled":           {[]scan{proLiant("ok", "ok", "ok"), proLiant("ok", "degraded", "ok"), proLiant("absent", "degraded", "ok")}, "FanFailed Fan 2"},
		"HPE's only fan":                      {[]scan{proLiant("absent", "ok"), proLiant("absent", "degraded")}, "FanFailed Fan 2"},
		"insufficient fans":                   {[]scan{with(fans("FAN1", "FAN2!"), fanRedundancy(0x20))}, "FanFailed FAN2,Fans"},
		"fans are sufficient again":           {[]scan{with(fans("FAN1"), fanRedundancy(0x20)), with(fans("FAN1"), fanRedundancy(0x01))}, "OK "},

		"one supply":                            {[]scan{supplies(good, failed)}, "PowerRedundancyLost PSU2 Status"},
		"one supply with its fan":               {[]scan{with(supplies(good, good), fans("PSU2 Fan!")...), with(supplies(good, failed), fans("PSU2 Fan!")...)}, "FanRedundancyLost PSU2 Fan"},
		"a supply and the fan of another":       {[]scan{with(supplies(good, good, good), fans("PSU1 Fan!")...), with(supplies(good, failed, good), fans("PSU1 Fan!")...)}, "FanFailed PSU1 Fan"},
		"two supplies":                          {[]scan{supplies(good, failed, failed)}, "PowerSupplyFailed PSU2 Status,PSU3 Status"},
		"the only supply":                       {[]scan{supplies(failed, empty)}, "PowerSupplyFailed PSU1 Status"},
		"a supply beside an empty slot":         {[]scan{supplies(good, failed, empty)}, "PowerRedundancyLost PSU2 Status"},
		"a supply beside an unpowered one":      {[]scan{supplies(good, failed, unpowered)}, "PowerSupplyFailed PSU2 Status"},
		"a supply beside a pulled one":          {[]scan{supplies(good, good, good), supplies(good, failed, empty)}, "PowerSupplyFailed PSU2 Status"},
		"the failed supply is unplugged":        {[]scan{supplies(good, failed), supplies(good, unpowered)}, "PowerRedundancyLost PSU2 Status"},
		"insufficient power":                    {[]scan{with(supplies(good, unpowered), redundancy(0x20))}, "PowerSupplyFailed R"},
		"a prediction":                          {[]scan{supplies(good, predicted)}, "PowerSupplyFailurePredicted PSU2 Status"},
		"a feed that never worked":              {[]scan{with(supplies(good, unpowered), redundancy(0x02))}, "PowerInputLost PSU2 Status" + information},
		"a lost feed":                           {[]scan{supplies(good, good), supplies(good, unpowered)}, "PowerInputLost PSU2 Status"},
		"a feed that was lost while off":        {[]scan{supplies(good, good), reboot, supplies(good, unpowered), reboot, supplies(good, unpowered)}, "PowerInputLost PSU2 Status"},
		"a lost feed beside an unused one":      {[]scan{supplies(good, good, unpowered), supplies(good, unpowered, unpowered)}, "PowerInputLost PSU2 Status"},
		"a supply vanishes":                     {[]scan{with(supplies(good, good), redundancy(0x01)), with(supplies(good, empty), redundancy(0x02))}, "PowerRedundancyLost R"},
		"a slot that was always empty":          {[]scan{with(supplies(good, empty), redundancy(0x02))}, "PowerRedundancyLost R" + information},
		"supplies of two shelves":               {[]scan{{supply("GPU PSU1", failed), supply("CPU PSU1", failed), supply("CPU PSU2", good)}}, "PowerSupplyFailed CPU PSU1,GPU PSU1"},
		"the only supply and a summary":         {[]scan{with(supplies(failed), supply("PS Status", good))}, "PowerSupplyFailed PSU1 Status"},
		"a supply, and then the fan of another": {[]scan{supplies(good, failed, good), with(supplies(good, failed, good), fans("PSU1 Fan!")...)}, "FanFailed PSU1 Fan"},
		"redundancy that was never reported":    {[]scan{{redundancy(0x02)}}, "PowerRedundancyLost R" + information},
		"redundancy without a known cause":      {[]scan{{redundancy(0x01)}, {redundancy(0x08)}, reboot, {redundancy(0x08)}}, "PowerRedundancyLost R"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				for i, sensors := range c.scans {
					if sensors == nil {
						s.startAgent(string(rune('a' + i)))
						continue
					}
					s.sensors = sensors
					s.Run(t.Context())
					time.Sleep(30 * time.Second)
					s.Run(t.Context())
				}
				r := s.Run(t.Context())
				got := r.Reason + " " + strings.Join(r.Subjects.List(), ",")
				if r.NoVisit {
					got += information
				}
				if got != c.want {
					t.Errorf("got %q, want %q: %s", got, c.want, r.Message)
				}
			})
		})
	}
}

func TestIgnoredSensorIsNoFirstFailure(t *testing.T) {
	env := probes.Env{BMC: &fakeBMC{sensors: fans("F1!", "F2!", "F3")}}
	expect(t, Check.Build(env, &Options{Ignore: []string{"F1"}}), FanRedundancyLost, "F2")
}
