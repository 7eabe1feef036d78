package kernel

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Any file content is either parsed or rejected, and parsed values produce the expected verdict.
func FuzzCounters(f *testing.F) {
	f.Add("0.10 0.20 0.30 1/234 5678")
	f.Add("1984\t0\t9223372036854775807")
	f.Add("131071")
	f.Fuzz(func(t *testing.T, text string) {
		if threads, err := parseThreadCount(text); err == nil {
			l := &processIDsProbe{DegradedPercent: 80, FatalPercent: 95, levels: map[string]level{}}
			if r := l.evaluate([]pidUsage{{usage: usage{threads, 100}, name: "a limit"}}); (r.Verdict == health.OK) != (threads < 80) {
				t.Errorf("%d of 100 threads: %+v", threads, r)
			}
		}
		if open, err := parseFileNr(text); err == nil {
			l := &fileHandlesProbe{DegradedPercent: 80, FatalPercent: 95}
			if r := l.evaluate(open); FileHandles.ValidateResult(r) != nil {
				t.Errorf("%+v: %+v", open, r)
			}
		}
		if mask, err := parseUint("a file", text); err == nil {
			o := Taints.NewOptions().(*TaintsOptions)
			if r := o.evaluate(mask); Taints.ValidateResult(r) != nil || (r.Verdict == health.Fatal) != (mask&(1<<7) != 0) {
				t.Errorf("%b: %+v", mask, r)
			}
		}
	})
}

// The checks return only declared reasons for any EDAC and cgroup content in sysfs.
func FuzzControllersAndGroups(f *testing.F) {
	f.Add("0", "3", "CPU_SrcID#0_Ha#0_Chan#1_DIMM#0", "max")
	f.Add("18446744073709551615", "-1", "", "100")
	f.Fuzz(func(t *testing.T, uncorrected, corrected, label, highest string) {
		dir := t.TempDir()
		for file, text := range map[string]string{
			"sys/devices/system/edac/mc/mc0/ue_count": uncorrected, "sys/devices/system/edac/mc/mc0/ce_count": corrected,
			"sys/devices/system/edac/mc/mc0/dimm0/dimm_ue_count": uncorrected, "sys/devices/system/edac/mc/mc0/dimm0/dimm_ce_count": corrected,
			"sys/devices/system/edac/mc/mc0/dimm0/dimm_label": label,
			"sys/fs/cgroup/kubepods/pids.max":                 highest, "sys/fs/cgroup/kubepods/pids.current": corrected,
			"proc/loadavg": "0 0 0 1/234 1", "proc/sys/kernel/pid_max": highest, "proc/sys/kernel/threads-max": uncorrected,
		} {
			file = filepath.Join(dir, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		host := hostRoot(t, dir)
		for _, kind := range []probes.Kind{MemoryErrors, ProcessIDs} {
			r := kind.Build(probes.Env{Host: host}, kind.NewOptions()).Run(t.Context())
			if r.Reason == probes.ReasonUndeclared || r.Verdict == health.NotApplicable || strings.TrimSpace(r.Message) == "" {
				t.Errorf("%s: %+v", kind.Name, r)
			}
		}
	})
}
