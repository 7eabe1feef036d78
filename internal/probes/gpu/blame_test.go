package gpu_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
)

// onGPUs returns a line of the scenario for each GPU from first on.
func onGPUs(first int, line string) (lines []string) {
	for i := first; i < len(fakenvml.EightGPUs); i++ {
		lines = append(lines, fmt.Sprintf("%d.%s", i, line))
	}
	return lines
}

func TestRequestForARebootNamesAGPUOnlyIfItIsAlone(t *testing.T) {
	const none, reboot = "field.230 0", "field.230 2"
	a := newNVMLFixture(t, 570)
	for name, tc := range map[string]struct {
		scenario []string
		want     string
	}{
		"one of eight":             {append(onGPUs(0, none), "3."+reboot), fakenvml.EightGPUs[3]},
		"all":                      {onGPUs(0, reboot), ""},
		"all but a lost one":       {append(onGPUs(1, reboot), "0.* 15"), ""},
		"the last that responds":   {[]string{"count 2", "0.* 15", "1." + reboot}, ""},
		"the last that NVML lists": {[]string{"count 1", "0." + reboot}, ""},
	} {
		a.setScenario(tc.scenario...)
		if got := gpu.Recovery.Build(a.env, gpu.Recovery.NewOptions()).Run(t.Context()); got.Reason != gpu.GPUNeedsReboot || string(got.Subjects) != tc.want {
			t.Errorf("%s: got %+v, want the subjects %q", name, got, tc.want)
		}
	}
	for _, address := range fakenvml.EightGPUs[1:] {
		a.RemovePCI(address)
	}
	a.setScenario("count 1", "0."+reboot)
	build[gpu.PCIOptions](a.fixture, gpu.PCI, nil).Run(t.Context()) // it scans the bus
	build[gpu.NoOptions](a.fixture, gpu.Recovery, nil).expect("the only GPU", gpu.GPUNeedsReboot, fakenvml.EightGPUs[0])
}

func TestUnsuitableDriverIsNoMissingGPU(t *testing.T) {
	last, other := fakenvml.EightGPUs[7], fakenvml.EightGPUs[0]
	needsOpen := func(address string) string {
		return "NVRM: The NVIDIA GPU " + address + ` (PCI ID: 10de:2c3a)\x0aNVRM: installed in this system requires use of the NVIDIA open kernel modules.`
	}
	noFile := func(file string) string {
		return "nvidia " + last + ": Direct firmware load for nvidia/550.76/" + file + " failed with error -2"
	}
	a := newNVMLFixture(t, 570)
	for name, tc := range map[string]struct {
		logged          []string
		scenario        string
		reason, message string
	}{
		"the closed module":         {[]string{needsOpen(last)}, "count 7", gpu.GPUNotDriven, "open kernel module"},
		"in two records":            {strings.Split(needsOpen(last), `\x0a`), "count 7", gpu.GPUNotDriven, last},
		"the open module":           {[]string{"NVRM: Open nvidia.ko is only ready for use on Data Center GPUs."}, "count 0", gpu.GPUNotDriven, "closed kernel module"},
		"no firmware":               {[]string{noFile("gsp_ga10x.bin")}, "count 7", gpu.GPUNotDriven, "firmware file"},
		"no firmware on Debian":     {[]string{"nvidia " + last + ": firmware: failed to load nvidia/550.76/gsp_ga10x.bin (-2)"}, "count 7", gpu.GPUNotDriven, "firmware file"},
		"NVML cannot open it":       {[]string{noFile("gsp_ga10x.bin")}, "7.* 999", gpu.GPUNotDriven, "firmware file"},
		"it works without":          {[]string{noFile("gsp_ga10x.bin")}, "count 8", health.ReasonOK, ""},
		"it is lost later":          {[]string{noFile("gsp_ga10x.bin")}, "7.* 15", gpu.GPULost, last},
		"an optional file":          {[]string{noFile("gsp_log_ga10x.bin")}, "count 7", gpu.GPUMissing, last},
		"another GPU":               {[]string{needsOpen(other)}, "count 7", gpu.GPUMissing, last},
		"before another module":     {[]string{needsOpen(last), "NVRM: loading NVIDIA UNIX Open Kernel Module for x86_64  570.133.20"}, "count 7", gpu.GPUMissing, last},
		"a GPU that fails to start": {[]string{"NVRM: GPU " + last + ": RmInitAdapter failed! (0x62:0x65:1792)"}, "count 7", gpu.GPUMissing, last},
	} {
		capture := kmsg.Capture{Now: time.Minute}
		for i, text := range tc.logged {
			capture.Records = append(capture.Records, fmt.Sprintf("4,%d,%d000000,-;%s", i, i+1, text))
		}
		log, err := capture.Replay(slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		a.env.KernelLog = log
		a.setScenario(tc.scenario)
		got := gpu.Devices.Build(a.env, gpu.Devices.NewOptions()).Run(t.Context())
		blamesPart := got.Reason == gpu.GPUNotDriven && (got.Subjects != "" || got.Hidden != nil)
		if got.Reason != tc.reason || !strings.Contains(got.Message, tc.message) || blamesPart {
			t.Errorf("%s: got %+v, want %s with %q", name, got, tc.reason, tc.message)
		}
		log.Close()
	}
}

func TestOneRejectedGPUNeedsService(t *testing.T) {
	a := newNVMLFixture(t, 570)
	last := fakenvml.EightGPUs[7]
	set := func(address, file, value string) { a.Write("/sys/devices/pci0000:00/"+address+"/"+file, value+"\n") }
	for _, address := range fakenvml.EightGPUs {
		set(address, "device", "0x2330")
	}
	a.setScenario("count 7")
	driver := build[gpu.DriverOptions](a.fixture, gpu.Driver, nil)
	devices := func() health.Result { return gpu.Devices.Build(a.env, gpu.Devices.NewOptions()).Run(t.Context()) }

	capture := kmsg.Capture{Now: time.Minute, Records: []string{"4,0,1000000,-;nvidia " + last + ": Direct firmware load for nvidia/550.76/gsp_ga10x.bin failed with error -2"}}
	log, err := capture.Replay(slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	defer log.Close()
	a.env.KernelLog = log
	if got := devices(); got.Reason != gpu.GPURejected || string(got.Subjects) != last {
		t.Errorf("bound, but declined: got %+v, want %s", got, gpu.GPURejected)
	}

	a.Bind(last, "")
	a.Remove("/proc/driver/nvidia/gpus/" + last)
	driver.expect("its probe has failed", gpu.GPURejected, last)
	if got := devices(); got.Verdict != health.OK {
		t.Errorf("got %+v, want no second fault of that GPU", got)
	}
	a.Write("/sys/module/nvidia/initstate", "coming\n")
	driver.expect("the driver is loading", gpu.DriverNotLoaded, "")
	a.Write("/sys/module/nvidia/initstate", "live\n")
	set(last, "device", "0x2901")
	driver.expect("it is of another model", gpu.GPUNotDriven, last)
	set(last, "driver_override", "vfio-pci")
	driver.expect("it is reserved for passthrough", health.ReasonOK, "")
}

func TestVirtualGPUNeedsALicence(t *testing.T) {
	a := newNVMLFixture(t, 570)
	c := build[gpu.ClocksOptions](a.fixture, gpu.Clocks, nil)
	a.Write("/proc/uptime", "60.00 50.00\n")
	a.setScenario("0.license unlicensed")
	c.expect("just after the boot", health.ReasonOK, "")
	a.Write("/proc/uptime", "7200.00 7000.00\n")
	c.expect("later", gpu.GPUUnlicensed, fakenvml.EightGPUs[0])
	a.setScenario("0.license licensed")
	c.expect("with a licence", health.ReasonOK, "")
}

func TestAMDGPUsNeedADriver(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	c := build[gpu.DriverOptions](w, gpu.Driver, nil)
	for i := range 2 {
		w.AddPCI(gpuAt(i), "0x1002", "0x120000", "")
	}
	c.expect("no module", gpu.DriverNotLoaded, "amdgpu is not loaded")
	w.Write("/sys/module/amdgpu/initstate", "live\n")
	w.Bind(gpuAt(0), "amdgpu")
	c.expect("one is not bound", gpu.GPUNotDriven, gpuAt(1))
	for i := range 2 {
		w.Write("/sys/devices/pci0000:00/"+gpuAt(i)+"/device", "0x74a1\n")
	}
	c.expect("its model works", gpu.GPURejected, gpuAt(1))
	w.Bind(gpuAt(1), "vfio-pci")
	c.expect("it is passed through", health.ReasonOK, "")
}
