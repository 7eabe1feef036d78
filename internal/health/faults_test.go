package health_test

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/reasons"
)

func TestNarrowConditionShowsOnlySelectedFaults(t *testing.T) {
	const narrow = fettlev1alpha1.ConditionGPUHardwareHealthy
	for _, tc := range []struct {
		name, script string
		clearing     health.Clearing
		want         health.Status
	}{
		{name: "no check applies", script: "driver=n card=n"},
		{name: "a check is pending", script: "driver=o"},
		{name: "a selected fault", script: "driver=o card=f", want: health.StatusFalse},
		{name: "another fault", script: "driver=f", want: health.StatusTrue},
		{name: "no result", script: "driver=o card=u", want: health.StatusTrue},
		{name: "the driver goes away after a fault", script: "driver=o card=f driver=f", want: health.StatusTrue},
		{name: "the driver hangs after a fault", script: "driver=o card=f card=t driver=h restart", want: health.StatusFalse},
		{name: "the hung driver goes away", script: "driver=o card=f driver=h driver=f", want: health.StatusTrue},
		{name: "no result after a reboot", script: "driver=o card=f driver=u reboot driver=u", want: health.StatusTrue},
		{name: "the fault is gone when results return", script: "driver=o card=f driver=u driver=o card=o", want: health.StatusTrue},
		{name: "a selected fault flaps", script: "driver=o " + flap("card"), want: health.StatusFalse},
		{name: "another fault flaps", script: flap("driver"), want: health.StatusTrue},
		{name: "a latch of this boot", script: "driver=o card=f card=o", clearing: health.ClearByReboot, want: health.StatusFalse},
		{name: "a latch that waits for the driver", script: "driver=o card=f reboot driver=f", clearing: health.ClearByReboot, want: health.StatusTrue},
	} {
		t.Run(tc.name, func(t *testing.T) {
			driver := flappingCheck("driver", "x/GPU")
			driver.DefaultCondition = fettlev1alpha1.ConditionGPUReady
			driver.Reasons = reasons.Table{{Name: "Broken", Severity: reasons.Fatal, Driver: reasons.DriverAbsent}}
			card := cardCheck()
			card.DependsOn = []string{"driver"}
			card.Clearing = tc.clearing
			s := newScenario(t, driver, card)
			s.play(tc.script)
			if got := statusIn(s.engine.Report(), narrow); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestNarrowConditionForDegradedFaults(t *testing.T) {
	const narrow = fettlev1alpha1.ConditionNoServiceNeeded
	for _, tc := range []struct {
		name, script string
		severity     health.Severity
		want         health.Status
	}{
		{name: "a selected fault", script: "driver=o card=d", want: health.StatusFalse},
		{name: "it ends", script: "driver=o card=d card=o", want: health.StatusTrue},
		{name: "the check is only informational", script: "driver=o card=d", severity: health.SeverityInfo, want: health.StatusTrue},
		{name: "another fault", script: "driver=o card=f", want: health.StatusTrue},
		{name: "a worse fault hides it", script: "driver=o card=d card=f", want: health.StatusFalse},
		{name: "no result after a restart", script: "driver=o card=d restart driver=o card=u", want: health.StatusFalse},
		{name: "no result at all", script: "driver=o card=u", want: health.StatusTrue},
		{name: "it flaps", script: "driver=o card=o card=d card=o card=d card=o card=d card=o", want: health.StatusFalse},
	} {
		t.Run(tc.name, func(t *testing.T) {
			card := cardCheck()
			card.Severity = tc.severity
			s := newScenario(t, flappingCheck("driver", "x/GPU"), card)
			s.play(tc.script)
			if got := statusIn(s.engine.Report(), narrow); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// cardCheck returns a GPU check whose fatal result is broken, and whose degraded one needs service.
func cardCheck() health.Check {
	card := flappingCheck("card", "x/GPU")
	card.DefaultCondition = fettlev1alpha1.ConditionGPUReady
	card.Reasons = reasons.Table{{Name: "Broken", Severity: reasons.Fatal, Class: reasons.Broken}, {Name: "Low", Severity: reasons.Degraded, Class: reasons.NeedsService}}
	return card
}

func statusIn(report health.Report, condition string) health.Status {
	for _, c := range report.Conditions {
		if c.Type == condition {
			return c.Status
		}
	}
	return ""
}
