package reporter

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
