package agent

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/stored"
)

func TestFaultOfAGPUOutlivesItsMainboard(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	saved := health.Snapshot{Faults: []health.Fault{
		{Reason: "XidFatal", Serial: "1", Remembered: true},
		{Reason: "HardwareError", Remembered: true},
	}}
	for now, want := range map[statedir.Owner]int{{MachineID: "os", Hardware: "board"}: 2, {MachineID: "os", Hardware: "new board"}: 1, {MachineID: "clone", Hardware: "new board"}: 0} {
		dir := t.TempDir()
		adoptStateDir(dir, statedir.Owner{MachineID: "os", Hardware: "board"}, log)
		if err := statefile.Write(filepath.Join(dir, healthFile), healthStoreFormat, saved); err != nil {
			t.Fatal(err)
		}
		adoptStateDir(dir, now, log)
		if got := readRemembered(dir).Faults; !slices.EqualFunc(got, saved.Faults[:want], health.Fault.Equal) {
			t.Errorf("%v remembers %+v", now, got)
		}
	}
}

func TestFaultOfAReleaseOutlivesTheRebootOfAnUpgrade(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		engine := upgradedEngine(t, commit, "next")
		engine.Observe("gpu-xid", probes.OK("fine"), upgradeTimes[commit])
		if failing := engine.Report().Failing(); !slices.ContainsFunc(failing, func(s health.CheckState) bool { return s.Reason == "XidFatal" && s.Subjects != "" }) {
			t.Errorf("got %+v", failing)
		}
	})
}
