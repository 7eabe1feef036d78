package reporter

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
)

func reportWithLongLogs(checks int) health.Report {
	var lines []health.LogLine
	for i := range 20 {
		lines = append(lines, health.LogLine{At: time.Duration(i), Text: strings.Repeat("x\n", 1000)})
	}
	r := healthyReport(now)
	for i := range checks {
		result := health.Result{Verdict: health.Fatal, Reason: "Broken", KernelLog: health.NewKernelLog(lines...)}
		r.Checks = append(r.Checks, health.CheckState{Name: fmt.Sprint("check-", i), Since: now, Result: result})
	}
	return r
}

func TestChecksShareTheSpaceForKernelLogs(t *testing.T) {
	for _, checks := range []int{1, 9} {
		total := 0
		for _, c := range hostHealth(reportWithLongLogs(checks), now).Checks {
			if len(c.KernelLog) == 0 || len(c.KernelLog) > 8 || len(c.KernelLog[0]) > 320 {
				t.Errorf("%s has %q", c.Check, c.KernelLog)
			}
			total += len(strings.Join(c.KernelLog, ""))
		}
		if total == 0 || total > maxHostKernelLog {
			t.Errorf("%d checks have %d bytes", checks, total)
		}
	}
}

func TestCRDWithoutKernelLogGetsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runHealthyReporter(t, fettlev1alpha1.HostStatus{})
		s.advance(time.Minute, func() {
			s.schema = func(status *fettlev1alpha1.HostStatus) error {
				if body, _ := hostBody("n", *status); strings.Contains(string(body), "kernelLog") || strings.Contains(string(body), "location") || strings.Contains(string(body), "gpuDriver") {
					return errors.New("field not declared in schema")
				}
				return nil
			}
		})
		s.reporter.SetHardware(&fettlev1alpha1.HostHardware{GPUDriver: "550.54.15", Location: fettlev1alpha1.HostLocation{Tray: "0"}})
		s.reporter.SetReport(reportWithLongLogs(1))
		s.advance(10*time.Second, func() {
			if s.status.Hardware == nil || len(s.status.Health.Checks) != 1 {
				t.Errorf("with the older CRD: %+v", s.status)
			}
			s.schema = nil
		})
		s.advance(maxOldCRDInterval, func() {
			if s.status.Hardware.GPUDriver == "" || s.status.Health.Checks[0].KernelLog == nil {
				t.Errorf("after its upgrade: %+v", s.status)
			}
		})
	})
}
