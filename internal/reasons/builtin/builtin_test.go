//go:build linux

package builtin

import (
	"encoding/json"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/manual"
)

func TestTablePageIsCurrent(t *testing.T) {
	var want strings.Builder
	encoder := json.NewEncoder(&want)
	encoder.SetEscapeHTML(false)
	write := func(r row) {
		if err := encoder.Encode(r); err != nil {
			t.Fatal(err)
		}
	}
	for _, k := range append([]probes.Kind{{Reasons: probes.Common}}, catalogue.Kinds()...) {
		write(row{Kind: &Kind{Name: k.Name, Condition: k.Condition, Template: k.Template, Replaceable: k.Replaceable}})
		for _, r := range k.Reasons {
			write(row{Reason: r})
		}
	}
	manual.CheckGenerated(t, "table.jsonl", want.String())
}

func TestReasonMeansTheSameInEveryCheck(t *testing.T) {
	for _, k := range Kinds() {
		for _, r := range k.Reasons {
			first := Reason(r.Name)
			first.Closes = r.Closes
			if r != first {
				t.Errorf("check %s declares %+v, and another %+v", k.Name, r, first)
			}
		}
	}
}

func TestSharedReasonClosesOnlyInTheCheckThatDeclaresIt(t *testing.T) {
	for check, want := range map[string]string{"root-filesystem": fettlev1alpha1.ConditionNoServiceNeeded, "filesystems": "", "my-mount": ""} {
		if got := ClosingCondition(fettlev1alpha1.HostCheck{Check: check, Status: "fatal", Reason: "FilesystemReadOnly"}); got != want {
			t.Errorf("%s: got %q, want %q", check, got, want)
		}
	}
}

func TestMeaningOfACheck(t *testing.T) {
	type check = fettlev1alpha1.HostCheck
	for name, tc := range map[string]struct {
		check          check
		class          reasons.Class
		stops, lowered bool
	}{
		"a lost GPU":                 {check{Status: "fatal", Reason: "GPULost"}, reasons.Broken, true, false},
		"a fan":                      {check{Status: "degraded", Reason: "FanFailed"}, reasons.NeedsService, true, false},
		"a missing driver":           {check{Status: "fatal", Reason: "DriverNotLoaded"}, reasons.NotHardware, true, false},
		"an application's error":     {check{Status: "degraded", Reason: "XidApplicationFault"}, reasons.ForInformation, false, false},
		"a lowered link":             {check{Status: "degraded", Reason: "NVLinkDown"}, reasons.ForInformation, false, true},
		"a lowered runtime":          {check{Status: "degraded", Reason: "RuntimeFailing"}, reasons.ForInformation, false, true},
		"a lowered need for service": {check{Status: "degraded", Reason: "InfiniBandPortLost"}, reasons.NeedsService, true, false},
		"a user's own signal":        {check{Status: "degraded", Reason: "FilePresent"}, reasons.ForInformation, false, false},
		"a user's own fault":         {check{Status: "fatal", Reason: "Leak"}, reasons.NotHardware, true, false},
		"a reason of a newer agent":  {check{Status: "degraded", Reason: "Leak", Class: reasons.NeedsService}, reasons.NeedsService, true, false},
		"the agent's class wins":     {check{Status: "degraded", Reason: "FanFailed", Class: reasons.ForInformation}, reasons.ForInformation, false, false},
		"no result":                  {check{Status: "unknown", Reason: "Pending"}, "", false, false},
	} {
		if c := tc.check; ClassOf(c) != tc.class || StopsJobs(c) != tc.stops || IsLowered(c) != tc.lowered {
			t.Errorf("%s: class %q, stops jobs: %t, lowered: %t", name, ClassOf(c), StopsJobs(c), IsLowered(c))
		}
	}
}
