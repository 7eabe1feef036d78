package agent

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/probes/xid"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/stored"
)

// upgradeTime is a few minutes after the agent of 704b3b14 wrote its state.
var upgradeTime = time.Date(2027, 1, 1, 14, 5, 0, 0, time.UTC)

func TestFaultsOfAReleaseAreReportedBeforeTheFirstRun(t *testing.T) {
	c, err := config.Parse("nodeagent.yaml", []byte("profile: auto"), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	_, checks := catalogue.Build(c.Checks, probes.Env{Getenv: os.Getenv})
	engine := health.NewEngine(checks)
	engine.Restore(openReleasedHealth(t, "704b3b14"), health.Boot{ID: stored.BootID}, upgradeTime)
	report := engine.Report()
	for _, condition := range []string{"fettle.dev/GPUHardwareHealthy", "fettle.dev/NoServiceNeeded"} {
		if !slices.ContainsFunc(report.Conditions, func(c health.Condition) bool { return c.Type == condition && c.Status == health.StatusFalse }) {
			t.Errorf("%s is not False in %+v", condition, report.Conditions)
		}
	}
	hasEvidence := func(c health.CheckState) bool {
		return c.Reason == xid.Fatal && c.Subjects == "0000:11:00.0" && c.KernelLog != ""
	}
	if !slices.ContainsFunc(report.Checks, hasEvidence) {
		t.Errorf("got %+v, want XidFatal with its GPU and its line", report.Failing())
	}
}

// Only the history shows these faults: the ports are up, the GPUs are gone, and the log has lost the error.
func TestChecksContinueTheHistoryOfARelease(t *testing.T) {
	for reason, kind := range map[string]probes.Kind{gpu.InfiniBandFlapping: gpu.InfiniBand, xid.Fatal: xid.Xid} {
		t.Run(kind.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(upgradeTime))
				if got := kind.Build(upgradedEnv(t), kind.NewOptions()).Run(t.Context()); got.Reason != reason {
					t.Errorf("got %+v, want %s", got, reason)
				}
			})
		})
	}
}

func TestAcceptedInventoryOfAReleaseApplies(t *testing.T) {
	if got := upgradedEnv(t).Inventory.Expect("GPUs", 3, 8); got != 4 {
		t.Errorf("%d GPUs are expected, want 4", got)
	}
}

func upgradedEnv(t *testing.T) probes.Env {
	t.Helper()
	h := fakenvml.NewHost(t)
	h.SetSystem("GPU Server", "S1234567")
	h.Write("/sys/class/dmi/id/product_uuid", "4c4c4544-0042-3010-8051-b4c04f4e3233")
	for i := range 4 {
		for file, value := range map[string]string{"state": "4: ACTIVE", "phys_state": "5: LinkUp", "rate": "400 Gb/sec (4X NDR)"} {
			h.Write(fmt.Sprintf("/sys/class/infiniband/mlx5_%d/ports/1/%s", i, file), value)
		}
	}
	host, err := hostfs.Open(h.Dir)
	if err != nil {
		t.Fatal(err)
	}
	lines, err := kmsg.ReadSaved(strings.NewReader("[900000.000000] eth0: link up\n"))
	if err != nil {
		t.Fatal(err)
	}
	dir := stored.AgentState(t, "704b3b14")
	log := slog.New(slog.DiscardHandler)
	env := probes.Env{
		Host: host, NVIDIA: nvidia.New(host, os.Getenv), KernelLog: kmsg.Replay(lines, log), Inventory: inventory.Open(dir, host, log),
		Baselines: baselines.Open(filepath.Join(dir, "baselines.json"), stored.BootID, log),
	}
	env.KernelLog.PersistTo(filepath.Join(dir, "kernel-log.json"), stored.BootID)
	t.Cleanup(func() {
		env.KernelLog.Close()
		env.Baselines.Close()
		env.NVIDIA.Close()
		lines.Close()
		host.Close()
	})
	return env
}
