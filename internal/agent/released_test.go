package agent

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/probes/xid"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/stored"
)

// upgradeTimes has a time a few minutes after the agent of each commit wrote its state.
var upgradeTimes = map[string]time.Time{
	"704b3b14": time.Date(2027, 1, 1, 14, 5, 0, 0, time.UTC),
	"44fdc58c": time.Date(2027, 1, 3, 14, 50, 0, 0, time.UTC),
	"c6275df4": time.Date(2027, 1, 5, 22, 10, 0, 0, time.UTC),
	"d2062c16": time.Date(2027, 1, 9, 18, 0, 0, 0, time.UTC),
}

// upgradedEngine returns an engine with the default checks that has restored the state of a commit.
func upgradedEngine(t *testing.T, commit, bootID string) *health.Engine {
	t.Helper()
	c, err := config.Parse("nodeagent.yaml", []byte("profile: auto"), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	_, checks := catalogue.Build(c.Checks, probes.Env{Getenv: os.Getenv})
	engine := health.NewEngine(checks)
	engine.Restore(openReleasedHealth(t, commit), health.Boot{ID: bootID}, upgradeTimes[commit])
	return engine
}

func TestFaultsOfAReleaseAreReportedBeforeTheFirstRun(t *testing.T) {
	stored.ForEachGPUServer(t, reportsReleasedFaults)
}

func reportsReleasedFaults(t *testing.T, commit string) {
	report := upgradedEngine(t, commit, stored.BootID).Report()
	for _, condition := range []string{"fettle.dev/GPUHardwareHealthy", "fettle.dev/NoServiceNeeded"} {
		if !slices.ContainsFunc(report.Conditions, func(c health.Condition) bool { return c.Type == condition && c.Status == health.StatusFalse }) {
			t.Errorf("%s is not False in %+v", condition, report.Conditions)
		}
	}
	hasEvidence := func(c health.CheckState) bool {
		return c.Reason == xid.Fatal && slices.Contains(c.Subjects.List(), "0000:11:00.0") && c.KernelLog != ""
	}
	if !slices.ContainsFunc(report.Checks, hasEvidence) {
		t.Errorf("got %+v, want XidFatal with its GPU and its line", report.Failing())
	}
}

func TestRecordOfAReleaseContinues(t *testing.T) {
	for _, commit := range []string{"44fdc58c", "c6275df4", "d2062c16"} {
		t.Run(commit, func(t *testing.T) { recordContinues(t, commit) })
	}
}

func recordContinues(t *testing.T, commit string) {
	var want []fettlev1alpha1.HostFault
	for _, f := range openReleasedHealth(t, commit).Faults {
		want = append(want, f.HostFault)
	}
	got := upgradedEngine(t, commit, stored.BootID).Report().Faults
	for _, f := range want {
		if !slices.ContainsFunc(got, f.Equal) {
			t.Errorf("%+v is not in %+v", f, got)
		}
	}
}

func TestReleaseIDOfAReleaseEndsItsFault(t *testing.T) {
	engine := upgradedEngine(t, "44fdc58c", stored.BootID)
	ended := engine.Release(func(fettlev1alpha1.HostFault) bool { return true }, upgradeTimes["44fdc58c"])
	if len(ended) != 1 || ended[0].Describe() != "XidFatal on 0000:13:00.0" {
		t.Errorf("got %+v, want only the fault of the earlier boot", ended)
	}
}

// The agent has not reached the API server yet.
func TestSilenceOfAReleaseAppliesAfterAReboot(t *testing.T) {
	for part, silenced := range map[string]bool{"0000:10:00.0": true, "0000:12:00.0": false} {
		engine := upgradedEngine(t, "44fdc58c", "next")
		engine.Observe("gpu-xid", health.Result{Verdict: health.Fatal, Reason: xid.Fatal}.About(part), upgradeTimes["44fdc58c"])
		counts := func(c health.CheckState) bool {
			return c.Reason == xid.Fatal && slices.Contains(c.Subjects.List(), part)
		}
		if failing := engine.Report().Failing(); slices.ContainsFunc(failing, counts) == silenced {
			t.Errorf("got %+v, want silenced=%t for %s", failing, silenced, part)
		}
	}
}

func TestSilenceOfAReleaseKeepsItsCodeAndSerial(t *testing.T) {
	for _, commit := range []string{"c6275df4", "d2062c16"} {
		t.Run(commit, func(t *testing.T) { silenceKeepsItsCodeAndSerial(t, commit) })
	}
}

func silenceKeepsItsCodeAndSerial(t *testing.T, commit string) {
	const address = "0000:10:00.0"
	for name, tc := range map[string]struct {
		code, serial string
		silenced     bool
	}{
		"the same fault": {"Xid54", "1654923000000", true},
		"another code":   {"Xid99", "1654923000000", false},
		"another GPU":    {"Xid54", "1654923000009", false},
	} {
		t.Run(name, func(t *testing.T) {
			engine := upgradedEngine(t, commit, "next")
			engine.SetHardware(&fettlev1alpha1.HostHardware{
				GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: address, Serial: tc.serial}}}},
			}, upgradeTimes[commit])
			found := health.Result{Verdict: health.Fatal, Reason: xid.Fatal, Codes: health.NewCodes(map[string]fettlev1alpha1.FaultCodes{address: {tc.code}})}
			engine.Observe("gpu-xid", found.About(address), upgradeTimes[commit])
			counts := func(c health.CheckState) bool { return slices.Contains(c.Subjects.List(), address) }
			if failing := engine.Report().Failing(); slices.ContainsFunc(failing, counts) == tc.silenced {
				t.Errorf("got %+v, want silenced=%t", failing, tc.silenced)
			}
		})
	}
}

func TestStateOfAReleaseBelongsToItsHost(t *testing.T) {
	for _, commit := range []string{"44fdc58c", "c6275df4", "d2062c16"} {
		env := upgradedEnv(t, commit)
		if _, owner := statedir.IsCopied(stored.AgentState(t, commit), statedir.Owner{}); owner != statedir.ReadOwner(env.Host) {
			t.Errorf("%s: got the owner %+v, want %+v", commit, owner, statedir.ReadOwner(env.Host))
		}
	}
}

func TestInventoryOfAReleaseKeepsItsDisksAndDrivers(t *testing.T) {
	known := upgradedEnv(t, "c6275df4").Inventory
	if disks := known.Disks(); len(disks) != 2 || disks[1].Serial != "S64HNE0T500001" || disks[1].Failure != inventory.Vanished {
		t.Errorf("got %+v, want a second disk that has vanished", disks)
	}
	if !known.HasRun("gpu.nvidia.com", false) {
		t.Error("the DRA driver is forgotten")
	}
}

func TestConfigurationOfAReleaseStaysValid(t *testing.T) {
	dir := stored.AgentState(t, "44fdc58c")
	var content string
	stored.DecodeState(t, filepath.Join(dir, "last-good-nodeagent.json"), &content, "content")
	if c, err := config.Parse("nodeagent.yaml", []byte(content), catalogue.Kinds()); err != nil || len(c.Silences) != 1 {
		t.Errorf("got the silences %+v and error %v, want one silence", c.Silences, err)
	}
	if labels, _ := config.LoadLabels(dir); labels["pool"] != "gpus" {
		t.Errorf("got the labels %v, want pool=gpus", labels)
	}
}

// The key was generated for this test.
func TestSealingKeyOfAReleaseStays(t *testing.T) {
	const publicKey = "hpke-x25519:uttB1uQiY8YPbY1TipNlR1oZGrhRpgbQUs5kkmen9Bk="
	dir := stored.AgentState(t, "44fdc58c")
	must.NoError(t, os.Chmod(filepath.Join(dir, "sealing.key"), 0o600)) // Git does not store this mode
	key, err := sealing.Load(dir)
	must.NoError(t, err)
	if key.PublicKey() != publicKey {
		t.Errorf("got the public key %s, want %s", key.PublicKey(), publicKey)
	}
}

// Only the history shows these faults: the ports are up, the GPUs are gone, and the log has lost the error.
func TestChecksContinueTheHistoryOfARelease(t *testing.T) {
	stored.ForEachGPUServer(t, checksContinueTheHistory)
}

func checksContinueTheHistory(t *testing.T, commit string) {
	for reason, kind := range map[string]probes.Kind{gpu.InfiniBandFlapping: gpu.InfiniBand, xid.Fatal: xid.Xid} {
		t.Run(kind.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(upgradeTimes[commit]))
				if got := kind.Build(upgradedEnv(t, commit), kind.NewOptions()).Run(t.Context()); got.Reason != reason {
					t.Errorf("got %+v, want %s", got, reason)
				}
			})
		})
	}
}

func TestAcceptedInventoryOfAReleaseApplies(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		if got := upgradedEnv(t, commit).Inventory.Expect("GPUs", 3, 8); got != 4 {
			t.Errorf("%d GPUs are expected, want 4", got)
		}
	})
}

func upgradedEnv(t *testing.T, commit string) probes.Env {
	t.Helper()
	h := fakenvml.NewHost(t)
	h.SetSystem("GPU Server", "S1234567")
	h.Write("/sys/class/dmi/id/product_uuid", "4c4c4544-0042-3010-8051-b4c04f4e3233")
	h.Write("/etc/machine-id", "0123456789abcdef0123456789abcdef")
	for i := range 4 {
		for file, value := range map[string]string{"state": "4: ACTIVE", "phys_state": "5: LinkUp", "rate": "400 Gb/sec (4X NDR)"} {
			h.Write(fmt.Sprintf("/sys/class/infiniband/mlx5_%d/ports/1/%s", i, file), value)
		}
	}
	host, err := hostfs.Open(h.Dir)
	if err != nil {
		t.Fatal(err)
	}
	lines, err := kmsg.ReadSaved(strings.NewReader("[9000000.000000] eth0: link up\n"))
	if err != nil {
		t.Fatal(err)
	}
	dir := stored.AgentState(t, commit)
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

func TestFaultThatAReleaseHasSilencedStaysEnded(t *testing.T) {
	const commit = "c6275df4"
	saved := openReleasedHealth(t, commit).Faults
	f := saved[slices.IndexFunc(saved, func(f health.Fault) bool { return f.Occurrence != "" })]
	at, err := strconv.ParseUint(f.Occurrence, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	found := health.Result{
		Verdict: health.Fatal, Reason: f.Reason, Codes: health.NewCodes(map[string]fettlev1alpha1.FaultCodes{f.Part: f.Codes}),
		Occurrences: health.NewOccurrences(map[string]uint64{f.Part: at}),
	}.About(f.Part)
	engine := upgradedEngine(t, commit, stored.BootID)
	engine.Observe(f.Check, found, upgradeTimes[commit])
	engine.SetSilences(nil, upgradeTimes[commit])
	engine.Observe(f.Check, found, upgradeTimes[commit])
	counts := func(other fettlev1alpha1.HostFault) bool {
		return other.Part == f.Part && other.Reason == f.Reason && other.IsOpen() && (other.Remembered || !other.Silenced)
	}
	if faults := engine.Report().Faults; slices.ContainsFunc(faults, counts) {
		t.Errorf("%s is back in %+v", f.Describe(), faults)
	}
}

func TestFaultOfAReleaseKeepsItsOnsetAndPods(t *testing.T) {
	faults := upgradedEngine(t, "d2062c16", stored.BootID).Report().Faults
	withReason := func(reason string) fettlev1alpha1.HostFault {
		i := slices.IndexFunc(faults, func(f fettlev1alpha1.HostFault) bool { return f.Reason == reason })
		if i < 0 {
			t.Fatalf("%s is not in %+v", reason, faults)
		}
		return faults[i]
	}
	pending, failed := withReason(gpu.RowRemapPending), withReason(gpu.RowRemapFailed)
	if !failed.Onset().Time.Equal(pending.Start.Time) {
		t.Errorf("got the onset %v, want %v", failed.Onset(), pending.Start)
	}
	if failed.PodList != fettlev1alpha1.PodsComplete || !slices.Equal(failed.Pods, []string{"team/2"}) {
		t.Errorf("got %+v, want team/2 as the only pod", failed)
	}
}

func TestRememberedFaultOfAReleaseCountsAfterItsSilence(t *testing.T) {
	const commit = "d2062c16"
	engine := upgradedEngine(t, commit, "next")
	counts := func(f fettlev1alpha1.HostFault) bool { return f.Part == "0000:10:00.0" && f.IsOpen() && !f.Silenced }
	emptyLog := health.Result{Verdict: health.OK, Reason: health.ReasonOK}
	engine.Observe("gpu-xid", emptyLog, upgradeTimes[commit])
	if faults := engine.Report().Faults; slices.ContainsFunc(faults, counts) {
		t.Errorf("the fault counts during its silence: %+v", faults)
	}
	engine.SetSilences(nil, upgradeTimes[commit])
	engine.Observe("gpu-xid", emptyLog, upgradeTimes[commit])
	if faults := engine.Report().Faults; !slices.ContainsFunc(faults, counts) {
		t.Errorf("the fault does not count after its silence: %+v", faults)
	}
}
