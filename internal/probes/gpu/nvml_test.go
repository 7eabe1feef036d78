package gpu_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// nvmlFixture is a fixture with a fake NVML library.
type nvmlFixture struct {
	*fixture
	*fakenvml.Library
}

func newNVMLFixture(t *testing.T, branch int) *nvmlFixture {
	t.Helper()
	a := &nvmlFixture{fixture: newFixture(t, fakenvml.NewDGX(t, "550.54.15")), Library: fakenvml.NewLibrary(t, branch)}
	a.configure(time.Minute)
	a.setScenario()
	return a
}

func (a *nvmlFixture) setScenario(more ...string) {
	a.t.Helper()
	a.Set(append(fakenvml.Healthy(fakenvml.EightGPUs...), more...)...)
	a.sample()
}

func (a *nvmlFixture) configure(killAfter time.Duration) {
	a.env.NVIDIA.Configure(nvidia.Settings{Library: a.Path, Binary: programs.Path(a.t, "nvmlprobe"), KillAfter: killAfter})
}

// sample takes a new sample for the checks to share.
func (a *nvmlFixture) sample() { a.env.NVIDIA.Sample(a.t.Context(), 0) }

// nvmlCheck builds the gpu-nvml check.
func (a *nvmlFixture) nvmlCheck(killAfter time.Duration) *check {
	program := programs.Path(a.t, "nvmlprobe")
	return build(a.fixture, gpu.NVML, func(o *gpu.NVMLOptions) { o.Library, o.Program, o.KillAfter = a.Path, program, killAfter })
}

// Every NVML-based check fails and recovers, using the real loader, bindings and child process.
func TestNVMLChecksFailAndRecover(t *testing.T) {
	tier.Integration(t)
	a := newNVMLFixture(t, 565)
	noSwitches := func() {
		for _, address := range fakenvml.FourSwitches {
			a.RemovePCI(address)
		}
	}
	for _, tc := range []struct {
		name            string
		kind            probes.Kind
		set             func(any)
		breaks          []string
		reason, message string
		healthyReason   string // reason when healthy; empty means OK
		before          func()
	}{
		{name: "persistence mode is off", kind: gpu.NVML, set: func(o any) { o.(*gpu.NVMLOptions).RequirePersistence = true },
			breaks: []string{"1.persistence 0"}, reason: gpu.PersistenceModeOff, message: "0000:43:00.0"},
		{name: "a GPU is lost before it is listed", kind: gpu.Devices, breaks: []string{"2.* 15"}, reason: gpu.GPULost, message: "lost: GPU 0000:52:00.0"},
		{name: "a GPU is lost during the sample", kind: gpu.Devices, breaks: []string{"3.nvmlDeviceGetRemappedRows 15"}, reason: gpu.GPULost, message: "lost: GPU 0000:61:00.0"},
		{name: "a GPU must be reset", kind: gpu.Devices, breaks: []string{"3.nvmlDeviceGetMigMode 16"}, reason: gpu.GPUNeedsReset, message: "must be reset: GPU 0000:61:00.0"},
		{name: "a GPU is not listed", kind: gpu.Devices, breaks: []string{"count 7"}, reason: gpu.GPUMissing, message: "on the PCI bus but not listed by NVML: GPU 0000:df:00.0"},
		{name: "the infoROM is corrupted", kind: gpu.Devices, breaks: []string{"0.nvmlDeviceGetUUID 14"}, reason: gpu.InfoROMCorrupted, message: "0000:1b:00.0"},
		{name: "a call fails", kind: gpu.Devices, breaks: []string{"0.nvmlDeviceGetMigMode 999"}, reason: gpu.GPUCallFailing, message: "0000:1b:00.0 (nvmlDeviceGetMigMode failed: unknown error (999))"},
		{name: "a reset is requested", kind: gpu.Recovery, breaks: []string{"4.field.230 1"}, reason: gpu.GPUNeedsReset, message: "GPU 0000:9d:00.0"},
		{name: "a reboot is requested", kind: gpu.Recovery, breaks: []string{"4.field.230 1", "5.field.230 2"}, reason: gpu.GPUNeedsReboot, message: "GPU 0000:c3:00.0"},
		{name: "a reset after the jobs is requested", kind: gpu.Recovery, breaks: []string{"4.field.230 4"}, reason: gpu.GPUNeedsDrainAndReset, message: "GPU 0000:9d:00.0"},
		{name: "peers must be drained", kind: gpu.Recovery, breaks: []string{"4.field.230 3"}, reason: gpu.GPUNeedsPeersDrained, message: "GPU 0000:9d:00.0"},
		{name: "IMEX must be recovered", kind: gpu.Recovery, breaks: []string{"4.field.230 5"}, reason: gpu.IMEXNeedsRecovery, message: "GPU 0000:9d:00.0"},
		{name: "an unknown action is requested", kind: gpu.Recovery, breaks: []string{"4.field.230 99"}, reason: gpu.GPUNeedsSomething, message: "GPU 0000:9d:00.0"},
		{name: "row remapping is pending", kind: gpu.Memory, breaks: []string{"6.remap.pending 1"}, reason: gpu.RowRemapPending, message: "GPU 0000:d1:00.0"},
		{name: "row remapping failed", kind: gpu.Memory, breaks: []string{"6.remap.pending 1", "7.remap.failed 1"}, reason: gpu.RowRemapFailed, message: "GPU 0000:df:00.0"},
		{name: "page retirement is pending", kind: gpu.Memory, breaks: []string{"6.retired.pending 1"}, reason: gpu.PageRetirementPending, message: "GPU 0000:d1:00.0"},
		{name: "lifetime error limit is reached", kind: gpu.Memory, set: func(o any) { o.(*gpu.MemoryOptions).ECCLife = 10 },
			breaks: []string{"6.ecc.aggregate 10"}, reason: gpu.ECCErrorsOverLife, message: "GPU 0000:d1:00.0"},
		{name: "a link is down", kind: gpu.NVLink, breaks: []string{"0.link.17 0"}, reason: gpu.NVLinkDown, message: "0000:1b:00.0 has 17 of 18 (inactive: 17)"},
		{name: "fabric registration is in progress", kind: gpu.Fabric, breaks: []string{"0.fabric 2"}, reason: gpu.FabricNotReady, message: "0000:1b:00.0 (in progress)"},
		{name: "fabric registration has not started", kind: gpu.Fabric, breaks: []string{"0.fabric 1"}, reason: gpu.FabricNotReady, message: "0000:1b:00.0 (not started)"},
		{name: "fabric registration failed", kind: gpu.Fabric, breaks: []string{"0.fabric.status 999"}, reason: gpu.FabricFailed, message: "0000:1b:00.0 (unknown error (999))"},
		{name: "the fabric is misconfigured", kind: gpu.Fabric, breaks: []string{"0.fabric.health 0x15aa"}, reason: gpu.FabricMisconfigured, message: "0000:1b:00.0 (insufficient NVLinks)"},
		{name: "the fabric lost bandwidth", kind: gpu.Fabric, breaks: []string{"0.fabric.health 0x11a9"}, reason: gpu.FabricDegraded, message: "0000:1b:00.0 (reduced bandwidth)"},
		{name: "a GPU has no partition", kind: gpu.Fabric, breaks: []string{"0.fabric.health 0x21aa"}, reason: gpu.FabricDegraded, message: "no partition"},
		{name: "a GPU is hot", kind: gpu.Temperature, breaks: []string{"1.temperature 89"}, reason: gpu.GPUTooHot, message: "GPU 0000:43:00.0"},
		{name: "GPU memory is hot", kind: gpu.Temperature, breaks: []string{"1.field.82 96"}, reason: gpu.GPUTooHot, message: "memory of GPU 0000:43:00.0"},
		{name: "a newer GPU is hot", kind: gpu.Temperature, breaks: []string{"1.margin -2", "1.field.194 -2"}, reason: gpu.GPUTooHot, message: "GPU 0000:43:00.0"},
		{name: "MIG mode waits for a reset", kind: gpu.MIG, breaks: []string{"1.mig.pending 1"}, reason: gpu.MIGModePending, message: "GPU 0000:43:00.0"},
		{name: "MIG mode is wrong", kind: gpu.MIG, set: func(o any) { o.(*gpu.MIGOptions).Mode = "disabled" },
			breaks: []string{"1.mig 1"}, reason: gpu.MIGModeWrong, message: "not disabled: GPU 0000:43:00.0"},
		{name: "a link is down without NVSwitches", kind: gpu.NVLink, before: noSwitches,
			breaks: withoutFabric("0.link.3 0"), reason: gpu.NVLinkReduced, message: "0000:1b:00.0 has 17 of 18 (inactive: 3)"},
		{name: "a required link is down without NVSwitches", kind: gpu.NVLink, set: func(o any) { o.(*gpu.NVLinkOptions).Required = true },
			breaks: withoutFabric("0.link.3 0"), reason: gpu.NVLinkDown, message: "0000:1b:00.0 has 17 of 18 (inactive: 3)"},
	} {
		if tc.before != nil {
			tc.before()
		}
		o := tc.kind.NewOptions()
		if nvmlOptions, ok := o.(*gpu.NVMLOptions); ok {
			nvmlOptions.Library = a.Path
			nvmlOptions.Program = programs.Path(t, "nvmlprobe")
		}
		if tc.set != nil {
			tc.set(o)
		}
		c := &check{t: t, Probe: tc.kind.Build(a.env, o)}
		a.setScenario()
		c.expect("before: "+tc.name, "OK", "")
		a.setScenario(tc.breaks...)
		c.expect(tc.name, tc.reason, tc.message)
		a.setScenario()
		c.expect("after recovery: "+tc.name, "OK", "")
	}
}

func TestFailedCallIsNotHealthy(t *testing.T) {
	a := newNVMLFixture(t, 565)
	a.Write("/proc/1/stat", "1 (systemd) S 0 1 1 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 4 1 1\n")
	for _, tc := range []struct {
		kind   probes.Kind
		breaks []string
		reason string
	}{
		{gpu.Memory, []string{"7.nvmlDeviceGetRemappedRows 999"}, gpu.GPUNotSampled},
		{gpu.Memory, []string{"7.nvmlDeviceGetRemappedRows 999", "0.ecc.volatile 1"}, gpu.ECCErrors},
		{gpu.Recovery, []string{"4.field.230 3", "5.nvmlDeviceGetFieldValues 10"}, gpu.GPUNeedsPeersDrained},
		{gpu.Memory, []string{"7.nvmlDeviceGetRemappedRows 3"}, "OK"},
		{gpu.Memory, []string{"7.nvmlDeviceGetMigMode 999"}, "OK"},
		{gpu.Recovery, []string{"4.field.230 2", "4.nvmlDeviceGetFieldValues 10"}, gpu.GPUNotSampled},
		{gpu.Recovery, []string{"4.field.230 2", "4.nvmlDeviceGetUUID 15"}, gpu.GPUNotSampled},
		{gpu.Recovery, []string{"4.field.230 2", "5.nvmlDeviceGetFieldValues 10"}, gpu.GPUNeedsReboot},
		{gpu.Fabric, []string{"0.nvmlDeviceGetGpuFabricInfoV 999"}, gpu.GPUNotSampled},
		{gpu.NVLink, []string{"0.nvmlDeviceGetNvLinkState 999"}, gpu.GPUNotSampled},
		{gpu.Clocks, []string{"0.nvmlDeviceGetCurrentClocksEventReasons 999"}, gpu.GPUNotSampled},
		{gpu.Temperature, []string{"0.nvmlDeviceGetTemperature 999"}, gpu.GPUNotSampled},
		{gpu.Temperature, []string{"0.nvmlDeviceGetMarginTemperature 999"}, "OK"},
		{gpu.MIG, []string{"0.nvmlDeviceGetMigMode 999"}, gpu.GPUNotSampled},
		{gpu.Processes, []string{"0.nvmlDeviceGetComputeRunningProcesses_v3 999"}, gpu.GPUNotSampled},
	} {
		a.setScenario(tc.breaks...)
		c := &check{t: t, Probe: tc.kind.Build(a.env, tc.kind.NewOptions())}
		c.expect(fmt.Sprint(tc.kind.Name, tc.breaks), tc.reason, "")
	}
}

// Thresholds count runs, so one bad sample must not be counted several times.
func TestSampleIsEvaluatedOncePerCheck(t *testing.T) {
	a := newNVMLFixture(t, 550)
	nvml, devices := a.nvmlCheck(time.Minute), build[gpu.NoOptions](a.fixture, gpu.Devices, nil)
	a.setScenario("nvmlInit_v2 999")
	a.Set(fakenvml.Healthy(fakenvml.EightGPUs...)...)
	nvml.expect("the bad sample", gpu.NVMLFailed, "")
	devices.expect("another check shares the bad sample", gpu.GPUNotSampled, "")
	devices.expect("the next run takes a new sample", "OK", "")
	a.Set("nvmlInit_v2 999")
	nvml.expect("the new sample is shared too", "OK", "")
	nvml.expect("once", gpu.NVMLFailed, "")
}

func TestNVMLFailureReasons(t *testing.T) {
	a := newNVMLFixture(t, 550)
	c := a.nvmlCheck(time.Minute)
	devices := build[gpu.NoOptions](a.fixture, gpu.Devices, nil)
	for _, tc := range []struct{ name, line, reason, message string }{
		{name: "driver and library differ", line: "nvmlInit_v2 18", reason: gpu.DriverLibraryMismatch, message: "the kernel module has version 550.54.15"},
		{name: "permission denied", line: "nvmlInit_v2 4", reason: gpu.NVMLOutOfReach, message: "nvmlInit_v2 failed: no permission (4)"},
		{name: "the driver gets no interrupts", line: "nvmlInit_v2 11", reason: gpu.GPUInterruptFault, message: "interrupt"},
		{name: "a GPU is lost at the start", line: "nvmlInit_v2 15", reason: gpu.GPULost, message: "GPU is lost (15)"},
		{name: "a GPU must be reset at the start", line: "nvmlInit_v2 16", reason: gpu.GPUNeedsReset, message: "GPU requires reset (16)"},
		{name: "unknown error", line: "nvmlInit_v2 999", reason: gpu.NVMLFailed, message: "nvmlInit_v2 failed: unknown error (999)"},
		{name: "counting devices fails", line: "nvmlDeviceGetCount_v2 999", reason: gpu.NVMLFailed, message: "nvmlDeviceGetCount_v2 failed: unknown error (999)"},
		// The fixture's kernel module is loaded, but the real test host has no driver.
		{name: "the container has no device nodes", line: "nvmlInit_v2 9", reason: gpu.NVMLOutOfReach, message: "the agent cannot open /dev/nvidiactl: no such file"},
		{name: "a crash", line: "crash nvmlDeviceGetCount_v2", reason: gpu.NVMLCrashed, message: "nvmlDeviceGetCount_v2 crashed nvmlprobe: exit status 2"},
	} {
		a.setScenario(tc.line)
		c.expect(tc.name, tc.reason, tc.message)
		devices.expect(tc.name, gpu.GPUNotSampled, "no NVML sample")
		a.setScenario()
		c.expect("after recovery: "+tc.name, "OK", "NVML of driver 550.54.15 is responding")
		devices.expect("after recovery: "+tc.name, "OK", "NVML reaches 0000:1b:00.0")
	}
	a.Remove("/sys/module/nvidia")
	a.setScenario("nvmlInit_v2 9")
	c.expect("the driver is not loaded", gpu.DriverNotLoaded, "nvmlInit_v2 failed: driver not loaded (9)")
	a.LoadDriver("550.54.15")
	if err := a.env.NVIDIA.Release(t.Context(), time.Hour); err != nil {
		t.Fatal(err)
	}
	c.expect("released", gpu.NVMLReleased, "closed by nodeagent release-gpus")
	devices.expect("released", gpu.GPUNotSampled, "")
	if err := a.env.NVIDIA.Release(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	a.setScenario()
	c.expect("no longer released", "OK", "")
}

func TestDeniedControlNodeIsNotGPUFault(t *testing.T) {
	gpu.DenyControlNode(t)
	a := newNVMLFixture(t, 550)
	c := a.nvmlCheck(time.Minute)
	a.setScenario("nvmlInit_v2 999")
	c.expect("denied", gpu.NVMLOutOfReach, "operation not permitted")
}

func TestHungDriver(t *testing.T) {
	tier.Integration(t)
	a := newNVMLFixture(t, 550)
	c := a.nvmlCheck(10 * time.Second)
	a.setScenario("hang 5.nvmlDeviceGetPersistenceMode")
	c.expect("a call does not return", gpu.NVMLHung, "nvmlDeviceGetPersistenceMode of 0000:c3:00.0 does not return")
	a.setScenario()
	c.expect("calls return again", "OK", "")
}

// The library is found in the locations used by GKE, the GPU Operator and distribution packages. The version that
// matches the kernel module is preferred.
func TestLibraryDiscovery(t *testing.T) {
	for _, at := range []string{
		"/usr/lib64", "/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/lib64", "/home/kubernetes/bin/nvidia/lib64",
		"/run/nvidia/driver/usr/lib/x86_64-linux-gnu", "/run/nvidia/driver/usr/lib64", "/usr/lib/nvidia/tesla",
	} {
		host := fakenvml.NewDGX(t, "550.54.15")
		host.Write("/etc/ld.so.conf", "/usr/lib/nvidia/tesla\n")
		w := newFixture(t, host)
		for _, other := range []string{"/usr/lib64", "/run/nvidia/driver/usr/lib/x86_64-linux-gnu"} {
			if other != at { // a different driver version
				host.Write(other+"/libnvidia-ml.so.535.161.08", "not a library")
				host.Link(other+"/libnvidia-ml.so.1", "libnvidia-ml.so.535.161.08")
			}
		}
		host.Write(at+"/libnvidia-ml.so.550.54.15", "")
		fakenvml.Compile(t, 550, filepath.Join(host.Dir, at, "libnvidia-ml.so.550.54.15"))
		host.Link(at+"/libnvidia-ml.so.1", "libnvidia-ml.so.550.54.15")
		host.Write(at+"/scenario", "count 0\n")
		c := build(w, gpu.NVML, func(o *gpu.NVMLOptions) { o.Program = programs.Path(t, "nvmlprobe") })
		c.expect(at, "OK", "NVML of driver 550.54.15 is responding")
		host.Remove(at)
		w.env.NVIDIA.Sample(t.Context(), 0)
		c.expect("gone from "+at, gpu.NVMLLibraryMissing, "cannot be loaded")
	}
}

func TestMissingNVMLProbeBinary(t *testing.T) {
	a := newNVMLFixture(t, 550)
	c := build(a.fixture, gpu.NVML, func(o *gpu.NVMLOptions) { o.Program = "/no/such/nvmlprobe" })
	a.sample()
	c.expect("missing", gpu.NVMLNotAsked, "/no/such/nvmlprobe: no such file or directory")
}

func TestNVMLOptionsAreStrict(t *testing.T) {
	var errs []string
	gpu.NVMLOptions{Library: "libnvidia-ml.so.1", Program: "/usr/bin/nvmlprobe"}.Validate(func(what, _ string, keys ...string) { errs = append(errs, keys[0]+": "+what) })
	if !slices.Equal(errs, []string{`library: "libnvidia-ml.so.1" is not an absolute path`}) {
		t.Errorf("%q", errs)
	}
	var p gpu.MIGProfile
	for _, good := range []string{"7x1g.10gb", "1x1g.10gb+me", "2x1c.2g.20gb", "4x1g.24gb-me", "1x1g.24gb+me.all", "2x2g.48gb+gfx", "1x1g.24gb+me,gfx"} {
		if err := p.UnmarshalText([]byte(good)); err != nil {
			t.Errorf("%s: %v", good, err)
		}
	}
	for _, bad := range []string{"", "1g.10gb", "0x1g.10gb", "7 x 1g.10gb", "x1g.10gb", "7x1g", "7x1g.10gb-", "7x1g.10gb,me"} {
		if p.UnmarshalText([]byte(bad)) == nil {
			t.Errorf("%q was accepted, want an error", bad)
		}
	}
}

// The fabric manager runs as a unit under real systemd.
func TestFabricManager(t *testing.T) {
	a := newNVMLFixture(t, 550)
	dir := t.TempDir()
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: dir, Target: "/bus", Writable: true}},
		Files: []machines.File{
			{Path: "/etc/systemd/system/dbus.socket.d/listen.conf", Text: "[Socket]\nListenStream=/bus/system_bus_socket\n"},
			{Path: "/etc/systemd/system/nvidia-imex.service", Text: "[Service]\nExecStart=/bin/sleep infinity\n"},
		},
	})
	bus := systemd.NewBus(filepath.Join(dir, "system_bus_socket"))
	t.Cleanup(bus.Close)
	a.env.Systemd = bus
	run := func(args ...string) {
		t.Helper()
		if out, err := m.Exec(t.Context(), args...); err != nil {
			t.Fatal(err, out)
		}
	}
	c := build[gpu.NoOptions](a.fixture, gpu.Fabric, nil)
	await.That(t, "the system bus socket exists", func() bool {
		_, err := os.Stat(filepath.Join(dir, "system_bus_socket"))
		return err == nil
	})
	c.expect("not installed", "OK", "")
	if err := m.WriteFile(t.Context(), "/etc/systemd/system/nvidia-fabricmanager.service", "[Service]\nExecStart=/bin/sleep infinity\n", 0o644); err != nil {
		t.Fatal(err)
	}
	run("systemctl", "daemon-reload")
	c.expect("installed and not started", gpu.FabricManagerDown, "nvidia-fabricmanager.service is inactive (loaded)")
	run("systemctl", "start", "nvidia-fabricmanager", "nvidia-imex")
	c.expect("started", "OK", "")
	run("systemctl", "kill", "--signal=KILL", "nvidia-imex")
	await.That(t, "nvidia-imex has failed", func() bool {
		_, err := m.Exec(t.Context(), "systemctl", "is-failed", "--quiet", "nvidia-imex")
		return err == nil
	})
	c.expect("IMEX failed", gpu.IMEXDown, "nvidia-imex.service has failed")
	run("systemctl", "start", "nvidia-imex")
	c.expect("IMEX runs again", "OK", "")
	bus.Close()
	run("systemctl", "stop", "dbus.socket", "dbus.service")
	c.expect("systemd is unreachable", gpu.FabricUnitsUnasked, "")
}

func TestFabricOnHostWithoutDBus(t *testing.T) {
	a := newNVMLFixture(t, 550)
	a.env.Systemd = systemd.NewBus(filepath.Join(a.Dir, "run/dbus/system_bus_socket"))
	c := build[gpu.NoOptions](a.fixture, gpu.Fabric, nil)
	c.expect("D-Bus is not installed", "OK", "")
	a.Write("/usr/lib/systemd/system/dbus.socket", "")
	c.expect("D-Bus is installed and down", gpu.FabricUnitsUnasked, "")
}

// The NVSwitches of B200 and GB200 systems are not PCI devices.
func TestFabricWithoutSwitchesOnTheBus(t *testing.T) {
	a := newNVMLFixture(t, 570)
	found, err := a.env.NVIDIA.Inventory()
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range found.Switches {
		a.RemovePCI(d.Address)
	}
	a.setScenario("2.link.5 0")
	build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil).expect("a link was down from the start", gpu.NVLinkDown, fakenvml.EightGPUs[2])
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("a complete board", "OK", "")
	a.RemovePCI(fakenvml.EightGPUs[7])
	a.Set(fakenvml.Healthy(fakenvml.EightGPUs[:7]...)...)
	a.sample()
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("a GPU is missing", gpu.GPUCountLow, "7 of 8 GPUs")
	a.Add("0.fabric.health 0x11a9")
	a.sample()
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("the fabric is degraded too", gpu.GPUCountLow, "")
	a.env.Systemd = systemd.NewBus(filepath.Join(a.Dir, "run/dbus/system_bus_socket"))
	a.Write("/usr/lib/systemd/system/dbus.socket", "")
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("D-Bus is down too", gpu.GPUCountLow, "")
}

func TestFabricWithDriver535(t *testing.T) {
	a := newNVMLFixture(t, 535)
	a.setScenario("1.fabric 2")
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("registration hangs", gpu.FabricNotReady, fakenvml.EightGPUs[1])
}

// withoutFabric returns the scenario lines of GPUs that are connected by bridges, followed by more.
func withoutFabric(more ...string) (lines []string) {
	for i := range fakenvml.EightGPUs {
		lines = append(lines, fmt.Sprintf("%d.fabric 0", i))
	}
	return append(lines, more...)
}
