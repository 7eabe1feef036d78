package xid

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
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
		"no spare, beside another error": {[]string{xid(156, "x"), xid(157, "x")}, ReplaceAdvised},
		"no spare, after a reset":        {[]string{xid(161, "x"), drain, request("0 (None)")}, ReplaceAdvised},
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
	for _, name := range []string{gpu.GPUNeedsDrainAndReset, LinkDetectionFailed, ReplaceAdvised} {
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
	// spacing is the time between messages, and quiet the time since the last.
	spacing, quiet time.Duration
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
	h := &nvmlHost{t: t, spacing: time.Second, quiet: time.Minute, Library: fakenvml.NewLibrary(t, 570), env: probes.Env{Host: root, NVIDIA: nvidia.New(root, func(string) string { return "" })}}
	t.Cleanup(h.env.NVIDIA.Close)
	h.Set("count 2", "0.pci 0000:05:00.0", "1.pci 0000:06:00.0", "1.field.230 0")
	h.env.NVIDIA.Configure(nvidia.Settings{Library: h.Path, Binary: programs.Path(t, "nvmlprobe")})
	return h
}

// expect runs a new instance of the check on a log.
func (h *nvmlHost) expect(ctx context.Context, want string, logged ...string) health.Result {
	h.t.Helper()
	capture := kmsg.Capture{Now: time.Duration(len(logged))*h.spacing + h.quiet}
	for i, text := range logged {
		capture.Records = append(capture.Records, fmt.Sprintf("4,%d,%d,-;%s", i, (time.Duration(i+1)*h.spacing).Microseconds(), text))
	}
	log, err := capture.Replay(slog.New(slog.DiscardHandler))
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	h.env.KernelLog = log
	got := Xid.Build(h.env, &Options{Shipped: true, Rules: h.rules}).Run(ctx)
	if got.Reason != want {
		h.t.Errorf("got %+v, want %s", got, want)
	}
	return got
}

func TestRecoveryActionOfNVMLDecides(t *testing.T) {
	const none = "0.field.230 0"
	for name, tc := range map[string]struct{ logged, nvml, want string }{
		"nothing":                {xid(119, "x"), none, ContactSupport},
		"a reset after the jobs": {xid(48, "x"), "0.field.230 4", gpu.GPUNeedsDrainAndReset},
		"a reset now":            {xid(109, "x"), "0.field.230 1", ResetRequired},
		"a reboot":               {xid(119, "x"), "0.field.230 2", RebootRequired},
		"a reset that is done":   {request("1 (GPU Reset Required)"), none, health.ReasonOK},
		"an unknown action":      {xid(48, "x"), "0.field.230 99", ResetRequired},
		"no action":              {xid(48, "x"), "", ResetRequired},
		"a lost GPU":             {xid(48, "x"), none + "\n0.nvmlDeviceGetMigMode 15", ResetRequired},
		"a GPU off the bus":      {xid(79, "x"), none, RebootRequired},
		"a new part":             {xid(161, "x"), none, ReplaceAdvised},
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

func onSecondGPU(text string) string { return strings.Replace(text, ":05:", ":06:", 1) }

func TestNoneExcusesOnlyOneError(t *testing.T) {
	timeout := xid(119, "x")
	for name, tc := range map[string]struct {
		logged         []string
		spacing, quiet time.Duration
		want           string
	}{
		"one, an hour ago":          {[]string{timeout}, time.Second, time.Hour, health.ReasonOK},
		"one with several messages": {[]string{timeout, xid(120, "x"), timeout}, time.Second, 0, ContactSupport},
		"one on each GPU":           {[]string{timeout, onSecondGPU(timeout)}, time.Minute, 0, ContactSupport},
		"one a week":                {[]string{timeout, timeout}, 7 * 24 * time.Hour, 0, ContactSupport},
		"thirty in 50 minutes":      {slices.Repeat([]string{timeout}, 30), 100 * time.Second, 0, ResetAdvised},
		"thirty at once":            {slices.Repeat([]string{xid(109, "x")}, 30), time.Millisecond, 0, ResetAdvised},
		"two codes, hours apart":    {[]string{xid(109, "x"), timeout}, 5 * time.Hour, time.Hour, ResetAdvised},
		"None in the log":           {[]string{timeout, request("0 (None)"), timeout, request("0 (None)")}, time.Minute, 0, ResetAdvised},
		"a reload of the driver":    {[]string{timeout, timeout, "NVRM: loading NVIDIA UNIX"}, time.Minute, 0, health.ReasonOK},
		"a configured code":         {[]string{xid(46, "x"), xid(46, "x")}, time.Minute, 0, health.ReasonOK},
		"errors of applications":    {[]string{xid(31, "x"), xid(31, "x"), xid(43, "x")}, time.Minute, 0, health.ReasonOK},
	} {
		t.Run(name, func(t *testing.T) {
			h := newNVMLHost(t)
			h.spacing, h.quiet = tc.spacing, tc.quiet
			h.rules = []Rule{{Codes: []int{46}, Severity: info}}
			h.Add("0.field.230 0")
			h.expect(t.Context(), tc.want, tc.logged...)
		})
	}
}

func TestRequestForARebootBlamesNoBystander(t *testing.T) {
	const first, second = "0000:05:00.0", "0000:06:00.0"
	reboot := request("2 (Node Reboot Required)")
	for name, tc := range map[string]struct {
		logged []string
		want   health.Subjects
	}{
		"one GPU alone":                 {[]string{onSecondGPU(reboot)}, second},
		"all GPUs":                      {[]string{reboot, onSecondGPU(reboot)}, ""},
		"all, after one fell off":       {[]string{xid(79, "x"), reboot, onSecondGPU(reboot)}, first},
		"the other, after one fell off": {[]string{xid(79, "x"), onSecondGPU(reboot)}, first},
		"all, after a memory error":     {[]string{xid(48, "x"), reboot, onSecondGPU(reboot)}, first},
		"the other, after one has hung": {[]string{xid(120, "x"), onSecondGPU(reboot)}, first},
		"all, after a page fault":       {[]string{xid(31, "x"), reboot, onSecondGPU(reboot)}, ""},
		"both fell off":                 {[]string{xid(79, "x"), onSecondGPU(xid(79, "x")), reboot}, health.NewSubjects(first, second)},
	} {
		got, _ := evaluateMessages(builtinPolicy(t), tc.logged...)
		if got.Reason != RebootRequired || got.Subjects != tc.want || strings.Contains(got.Message, second) != strings.Contains(string(tc.want), second) {
			t.Errorf("%s: got %+v, want the subjects %q", name, got, tc.want)
		}
	}
}

func TestRebootOfTheHostRevivesNoExcusedError(t *testing.T) {
	h := newNVMLHost(t)
	h.env.Baselines = baselines.Open(filepath.Join(t.TempDir(), "baselines.json"), "boot", slog.New(slog.DiscardHandler))
	defer h.env.Baselines.Close()
	h.spacing = 10 * time.Minute
	h.Add("0.field.230 0")
	h.expect(t.Context(), ContactSupport, xid(109, "x"))
	h.Add("0.field.230 2", "1.field.230 2")
	reboot := request("2 (Node Reboot Required)")
	if got := h.expect(t.Context(), RebootRequired, xid(109, "x"), reboot, onSecondGPU(reboot)); got.Subjects != "" {
		t.Errorf("got %+v, want no subjects", got)
	}
}

func TestLastGPUThatRespondsIsNotAlone(t *testing.T) {
	h := newNVMLHost(t)
	h.Add("0.field.230 2", "1.* 15")
	if got := h.expect(t.Context(), RebootRequired, request("2 (Node Reboot Required)")); got.Subjects != "" {
		t.Errorf("got %+v, want no subjects", got)
	}
}

func TestUnsuitableDriverNamesNoGPU(t *testing.T) {
	h := newNVMLHost(t)
	const noFirmware = "nvidia 0000:05:00.0: Direct firmware load for nvidia/550.76/gsp_ga10x.bin failed with error -2"
	h.expect(t.Context(), health.ReasonOK, noFirmware)
	failures := slices.Repeat([]string{"NVRM: GPU 0000:05:00.0: RmInitAdapter failed! (0x61:0x56:1770)"}, 3)
	if got := h.expect(t.Context(), InitFailed, append(failures, noFirmware)...); got.Subjects != "" || !strings.Contains(got.Message, "firmware file") {
		t.Errorf("got %+v, want the cause and no subjects", got)
	}
}
