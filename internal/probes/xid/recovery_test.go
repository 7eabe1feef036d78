package xid

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
)

func request(action string) string {
	return xid(154, "GPU recovery action changed from 0x0 (None) to 0x"+action)
}

func TestReasonWithoutNVML(t *testing.T) {
	drain := request("4 (Drain and Reset)")
	imex := request("5 (Recover IMEX Domain)")
	for name, tc := range map[string]struct {
		logged []string
		want   string
	}{
		"a context switch times out":     {[]string{xid(109, "x")}, ResetAdvised},
		"a processing unit is retired":   {[]string{xid(156, "x")}, ResetAdvised},
		"a memory channel is retired":    {[]string{xid(160, "x")}, ResetAdvised},
		"no spare, beside another error": {[]string{xid(48, "x"), xid(157, "x")}, Fatal},
		"no spare, after a reset":        {[]string{xid(161, "x"), drain, request("0 (None)")}, Fatal},
		"an error and its action":        {[]string{xid(48, "x"), drain}, gpu.GPUNeedsDrainAndReset},
		"an error after the action":      {[]string{drain, xid(119, "x")}, ResetRequired},
		"an error of another GPU":        {[]string{"NVRM: Xid (PCI:0000:06:00): 48, x", drain}, ResetRequired},
		"an error and an unknown action": {[]string{xid(48, "x"), request("a (New)")}, ResetRequired},
		"the IMEX domain":                {[]string{imex}, gpu.IMEXNeedsRecovery},
		"the action changes":             {[]string{drain, imex}, gpu.IMEXNeedsRecovery},
	} {
		if got, _ := evaluateMessages(builtinPolicy(t), tc.logged...); got.Reason != tc.want {
			t.Errorf("%s: got %+v, want %s", name, got, tc.want)
		}
	}
}

func TestReasonsThatLetJobsFinish(t *testing.T) {
	for _, name := range []string{gpu.GPUNeedsDrainAndReset, LinkDetectionFailed} {
		if got := xidReasons.Find(name).Class; got != reasons.NeedsService {
			t.Errorf("%s has the class %q", name, got)
		}
	}
}

// nvmlHost has two GPUs and a fake NVML. The function xid names the first GPU.
type nvmlHost struct {
	*fakenvml.Library
	t     *testing.T
	env   probes.Env
	rules []Rule
}

func newNVMLHost(t *testing.T) *nvmlHost {
	files := fakenvml.NewHost(t)
	files.AddGPU("0000:05:00.0")
	files.AddGPU("0000:06:00.0")
	files.LoadDriver("570.133.20")
	root, err := hostfs.Open(files.Dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = root.Close() })
	h := &nvmlHost{t: t, Library: fakenvml.NewLibrary(t, 570), env: probes.Env{Host: root, NVIDIA: nvidia.New(root, func(string) string { return "" })}}
	t.Cleanup(h.env.NVIDIA.Close)
	h.Set("count 2", "0.pci 0000:05:00.0", "1.pci 0000:06:00.0", "1.field.230 0")
	h.env.NVIDIA.Configure(nvidia.Settings{Library: h.Path, Binary: programs.Path(t, "nvmlprobe")})
	return h
}

// expect runs a new instance of the check on a log.
func (h *nvmlHost) expect(ctx context.Context, want string, logged ...string) {
	h.t.Helper()
	capture := kmsg.Capture{Now: time.Minute}
	for i, text := range logged {
		capture.Records = append(capture.Records, fmt.Sprintf("4,%d,%d000000,-;%s", i, i+1, text))
	}
	log, err := capture.Replay(slog.New(slog.DiscardHandler))
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	h.env.KernelLog = log
	if got := Xid.Build(h.env, &Options{Shipped: true, Rules: h.rules}).Run(ctx); got.Reason != want {
		h.t.Errorf("got %+v, want %s", got, want)
	}
}

func TestRecoveryActionOfNVMLDecides(t *testing.T) {
	const none = "0.field.230 0"
	for name, tc := range map[string]struct{ logged, nvml, want string }{
		"nothing":                {xid(119, "x"), none, health.ReasonOK},
		"a reset after the jobs": {xid(48, "x"), "0.field.230 4", gpu.GPUNeedsDrainAndReset},
		"a reset now":            {xid(109, "x"), "0.field.230 1", ResetRequired},
		"a reboot":               {xid(119, "x"), "0.field.230 2", RebootRequired},
		"a reset that is done":   {request("1 (GPU Reset Required)"), none, health.ReasonOK},
		"an unknown action":      {xid(48, "x"), "0.field.230 99", ResetRequired},
		"no action":              {xid(48, "x"), "", ResetRequired},
		"a lost GPU":             {xid(48, "x"), none + "\n0.nvmlDeviceGetMigMode 15", ResetRequired},
		"a GPU off the bus":      {xid(79, "x"), none, RebootRequired},
		"a new part":             {xid(161, "x"), none, Fatal},
		"a pending remap":        {xid(177, "x"), none, ResetAdvised},
		"a configured rule":      {xid(120, "x"), none, ResetRequired},
	} {
		t.Run(name, func(t *testing.T) {
			h := newNVMLHost(t)
			h.rules = []Rule{{Codes: []int{43, 120}, Severity: fatal, Action: reset}}
			h.Add(tc.nvml)
			h.expect(t.Context(), tc.want, tc.logged)
		})
	}
}

func TestSampleFromBeforeTheErrorDoesNotCount(t *testing.T) {
	h := newNVMLHost(t)
	h.Add("0.field.230 0")
	h.env.NVIDIA.Sample(t.Context(), 0)
	h.Add("0.field.230 1")
	h.expect(t.Context(), ResetRequired, xid(119, "x"))
}

func TestActionOutlastsNVMLButCoversNoLaterError(t *testing.T) {
	h := newNVMLHost(t)
	h.env.Baselines = baselines.Open(filepath.Join(t.TempDir(), "baselines.json"), "boot", slog.New(slog.DiscardHandler))
	defer h.env.Baselines.Close()
	h.Add("0.field.230 4")
	h.expect(t.Context(), gpu.GPUNeedsDrainAndReset, xid(48, "x"))
	h.Add("nvmlInit_v2 999")
	h.expect(t.Context(), gpu.GPUNeedsDrainAndReset, xid(48, "x"))
	h.expect(t.Context(), ResetRequired, xid(48, "x"), xid(48, "x"))
}

// nearDeadline announces a deadline without enforcing it, so that a slow test host still reads the log.
type nearDeadline struct{ context.Context }

func (nearDeadline) Deadline() (time.Time, bool) { return time.Now().Add(200 * time.Millisecond), true }

func TestErrorIsReportedWhileNVMLHangs(t *testing.T) {
	h := newNVMLHost(t)
	h.Add("0.field.230 0", "hang nvmlInit_v2")
	started := time.Now()
	h.expect(nearDeadline{t.Context()}, ResetRequired, xid(119, "x"))
	if time.Since(started) >= nvidia.DefaultKillAfter {
		t.Error("the check waited for NVML")
	}
}
