package health

import (
	"testing"
	"time"
)

func TestNewPartInheritsNoFault(t *testing.T) {
	fault := Result{Verdict: Fatal, Reason: "Lost", KernelLog: NewKernelLog(LogLine{Text: "lost"})}
	pass := Result{Verdict: OK, Reason: ReasonOK}
	for name, tc := range map[string]struct {
		check    Check
		subjects []string
		want     Verdict
	}{
		"a latch":                 {Check{Clearing: ClearByReboot}, []string{"old"}, OK},
		"a hold":                  {Check{MinHold: time.Hour}, []string{"old"}, OK},
		"flapping":                {Check{Flapping: Flapping{Changes: 2, Within: time.Hour}}, []string{"old"}, OK},
		"a latch of two parts":    {Check{Clearing: ClearByReboot}, []string{"old", "other"}, Fatal},
		"a latch without subject": {Check{Clearing: ClearByReboot}, nil, Fatal},
	} {
		t.Run(name, func(t *testing.T) {
			at := time.Unix(1e9, 0)
			tc.check.Name = "gpu"
			first := NewEngine([]Check{tc.check})
			for range 2 {
				first.Observe("gpu", pass, at)
				first.Observe("gpu", fault.About(tc.subjects...), at)
			}
			e := NewEngine([]Check{tc.check})
			e.Restore(first.Snapshot(), Boot{}, at)
			if got := e.Report().Checks[0]; got.KernelLog != fault.KernelLog {
				t.Errorf("a restart lost the kernel log: %+v", got)
			}
			e.ForgetReplaced(func(subject string) bool { return subject == "old" }, at)
			e.Observe("gpu", pass, at)
			if got := e.Report().Checks[0]; got.Verdict != tc.want {
				t.Errorf("got %+v, want %s", got, tc.want)
			}
		})
	}
}
