package kernel

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

func TestMemoryErrors(t *testing.T) {
	dir := t.TempDir()
	now := time.Now()
	l := &memoryErrorsProbe{host: hostRoot(t, dir), MemoryErrorsOptions: *MemoryErrors.NewOptions().(*MemoryErrorsOptions), now: func() time.Time { return now }}
	const (
		none    = "no EDAC driver reports memory errors on this host"
		healthy = "memory errors are below the thresholds"
	)
	expect(t, l.Run(t.Context()), health.NotApplicable, health.ReasonNotApplicable, none)
	write(t, dir, "sys/devices/system/edac/mc/power/control", "auto")
	expect(t, l.Run(t.Context()), health.NotApplicable, health.ReasonNotApplicable, none)
	count := func(file, n string) {
		t.Helper()
		write(t, dir, "sys/devices/system/edac/mc/"+file, n)
	}
	for _, file := range []string{"mc0/ue_count", "mc0/ce_count", "mc1/ue_count", "mc1/ce_count"} {
		count(file, "0")
	}
	count("mc1/ce_count", "5000") // errors from before the agent started
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)

	count("mc1/ce_count", "5099")
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)
	now = now.Add(30 * time.Minute)
	count("mc1/ce_count", "5100")
	expect(t, l.Run(t.Context()), health.Degraded, MemoryCorrected, "at least 100 corrected memory errors within an hour, most on mc1")
	now = now.Add(31 * time.Minute)
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)
	count("mc1/ce_count", "3") // the driver was reloaded
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)

	count("mc1/ue_count", "2")
	expect(t, l.Run(t.Context()), health.Fatal, MemoryUncorrected, "uncorrected memory errors on mc1")
	count("mc1/dimm0/dimm_ue_count", "0")
	count("mc1/dimm3/dimm_ue_count", "2")
	expect(t, l.Run(t.Context()), health.Fatal, MemoryUncorrected, "uncorrected memory errors on mc1/dimm3")
	count("mc1/dimm3/dimm_label", "CPU_SrcID#0_Chan#1_DIMM#0")
	expect(t, l.Run(t.Context()), health.Fatal, MemoryUncorrected, "uncorrected memory errors on mc1/dimm3 (CPU_SrcID#0_Chan#1_DIMM#0)")
	count("mc1/ue_count", "0") // after a reboot
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)

	count("mc0/ue_count", "many")
	expect(t, l.Run(t.Context()), health.Unknown, MemoryErrorsUnreadable, `/sys/devices/system/edac/mc/mc0/ue_count: "many" is not a number`)
	if len(l.corrected) > 61 {
		t.Errorf("got %d samples, want at most 61", len(l.corrected))
	}
}

func TestControllerWithoutCountersDoesNotHideOthers(t *testing.T) {
	dir := t.TempDir()
	l := &memoryErrorsProbe{host: hostRoot(t, dir), Uncorrected: 1, now: time.Now}
	write(t, dir, "sys/devices/system/edac/mc/mc0/uevent", "")
	write(t, dir, "sys/devices/system/edac/mc/mc1/ue_count", "2")
	write(t, dir, "sys/devices/system/edac/mc/mc1/ce_count", "0")
	expect(t, l.Run(t.Context()), health.Fatal, MemoryUncorrected, "uncorrected memory errors on mc1")
}
