package bmc

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
)

func TestMessages(t *testing.T) {
	at := func(instance uint8, s ipmi.Sensor) ipmi.Sensor {
		s.Entity = ipmi.Entity{ID: entitySupply, Instance: instance}
		return s
	}
	for name, c := range map[string]struct {
		sensors scan
		ending  string
	}{
		"supplies with one name":   {scan{at(1, supply("Status (01h 10.1)", 0x01)), at(2, supply("Status (02h 10.2)", 0x03))}, "10.2) [power supply 2]"},
		"supplies with one entity": {scan{at(1, supply("Status (01h 10.1)", 0x01)), at(1, supply("Status (02h 10.1)", 0x03))}, "(02h 10.1)"},
		"entities from zero":       {scan{at(0, supply("Status (01h 10.0)", 0x01)), at(1, supply("Status (02h 10.1)", 0x03))}, "(02h 10.1)"},
		"a name with a number":     {scan{at(2, supply("PS1 Status", 0x03))}, "PS1 Status"},
		"a name with a letter":     {scan{at(2, supply("PSU A", 0x03))}, "PSU A"},
		"no fault":                 {scan{fan("F", 0), fan("G", 0), unavailable(supply("S", 0))}, "2 of fans, 0 of power supplies"},
	} {
		if got := newProbe(probes.Env{BMC: &fakeBMC{sensors: c.sensors}}).Run(t.Context()).Message; !strings.HasSuffix(got, c.ending) {
			t.Errorf("%s: got %q, want the ending %q", name, got, c.ending)
		}
	}
}
