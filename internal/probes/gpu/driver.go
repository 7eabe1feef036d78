package gpu

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-driver check.
const (
	GPUNotDriven        = "GPUNotDriven"
	GPURejected         = "GPURejected"
	DeviceNodeMissing   = "DeviceNodeMissing"
	DriverModuleMissing = "DriverModuleMissing"
	DriverUnreadable    = "DriverUnreadable"
)

// driverReasons are part of the public API.
var driverReasons = reasons.Table{
	driverNotLoaded,
	gpuNotDriven,
	{Name: DeviceNodeMissing, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverAbsent, Description: "one of the driver's device nodes is missing, so applications cannot use the GPU", Action: "create the device nodes by running nvidia-modprobe -c0 -u or nvidia-smi as root, and make sure that nvidia-persistenced is enabled"},
	gpuRejected,
	{Name: DriverModuleMissing, Severity: reasons.Degraded, Description: "a kernel module that the configuration requires is not loaded", Action: "load the module named in the message, and configure it to load at boot"},
	{Name: DriverUnreadable, Severity: reasons.Unknown, Description: "the driver's state could not be read", Action: "see the message; the agent needs the host's /sys, /proc and /dev"},
	pciUnreadable,
}

// DriverOptions configures the gpu-driver check.
type DriverOptions struct {
	Modules []string `key:"modules" doc:"additional kernel modules that must be loaded, e.g. nvidia_peermem, gdrdrv"`
}

// Validate reports invalid module names.
func (o DriverOptions) Validate(report func(what, allowed string, keys ...string)) {
	for i, name := range o.Modules {
		if name == "" || name != path.Base(name) || name == "." || name == ".." {
			report(fmt.Sprintf("%q is not a valid kernel module name", name), "a name as shown by lsmod, e.g. nvidia_peermem", fmt.Sprintf("modules[%d]", i))
		}
	}
}

// Driver is the "gpu-driver" check. It verifies that the NVIDIA driver is loaded, manages every GPU and has its device
// nodes.
//
// It reads the state of the nvidia module in /sys/module and checks that /proc/driver/nvidia/version exists. For each
// GPU on the PCI bus, it reads the bound kernel driver and /proc/driver/nvidia/gpus/ADDRESS/information, which
// identifies the device node. It requires the device nodes nvidiactl and nvidiaN, and nvidia-uvm if that module is
// loaded. They may be in /dev or, for a containerized driver, in /run/nvidia/driver/dev.
var Driver = probes.Define(probes.Kind{
	Name:        "gpu-driver",
	Condition:   condition,
	Description: "Checks that the NVIDIA kernel driver is loaded, manages every GPU on the PCI bus and has its device nodes, and that AMD Instinct GPUs have a driver.",
	Reads:       "/sys/module, /proc/driver/nvidia and the driver's device nodes",
	Needs:       "the host's /sys, /proc and /dev",
	Costs:       "a few small file reads per GPU",
	Reasons:     driverReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() DriverOptions { return DriverOptions{} }, func(env probes.Env, o DriverOptions) probes.Probe {
	return driverProbe{machine: env.NVIDIA, DriverOptions: o}
})

type driverProbe struct {
	machine *nvidia.System
	DriverOptions
}

func (p driverProbe) Run(context.Context) health.Result {
	found, earlyResult := findGPUs(p.machine)
	switch {
	case earlyResult == nil:
		return health.Worst(p.checkNVIDIA(found), p.checkAMD(found))
	case earlyResult.Verdict == health.NotApplicable:
		return health.First(p.checkAMD(found), *earlyResult)
	}
	return *earlyResult
}

// checkAMD verifies that a driver is bound to each AMD Instinct GPU. It returns the zero Result if there are none.
func (p driverProbe) checkAMD(found nvidia.Inventory) health.Result {
	if len(found.AMD) == 0 {
		return health.Result{}
	}
	unbound := addresses(slices.DeleteFunc(slices.Clone(found.AMD), func(d nvidia.PCIDevice) bool { return d.Driver != "" }))
	if len(unbound) == 0 {
		return probes.OK("a driver manages %s", joinSorted(addresses(found.AMD)))
	}
	switch state, err := p.machine.Module("amdgpu"); {
	case err != nil:
		return *driverResult(DriverUnreadable, "%v", err)
	case state != nvidia.ModuleLive:
		return *driverResult(DriverNotLoaded, "the kernel module amdgpu is %s", cmp.Or(state, "not loaded"))
	}
	if rejected := rejectedGPUs(p.machine, found.AMD); len(rejected) == len(unbound) {
		return rejection(rejected)
	}
	return *driverResult(GPUNotDriven, "the driver amdgpu does not manage GPU %s", joinSorted(unbound))
}

// rejectedGPUs returns the GPUs without a driver whose model the vendor's driver has accepted at another address. The
// driver probes all GPUs before its module is live.
func rejectedGPUs(machine *nvidia.System, gpus []nvidia.PCIDevice) []string {
	accepted := addresses(slices.DeleteFunc(slices.Clone(gpus), func(d nvidia.PCIDevice) bool { return d.Driver != "nvidia" && d.Driver != "amdgpu" }))
	return addresses(slices.DeleteFunc(slices.Clone(gpus), func(d nvidia.PCIDevice) bool {
		return d.Driver != "" || d.Unresponsive || !machine.SharesModel(d.Address, accepted)
	}))
}

// rejection is not fatal, so that the checks of the other GPUs go on. It is the zero Result for no GPUs.
func rejection(rejected []string) health.Result {
	return deviceFault(reasons.Table{gpuRejected}, GPURejected, "the driver works with others of its model, but rejects GPU ", rejected)
}

func (p driverProbe) checkNVIDIA(found nvidia.Inventory) health.Result {
	var faults health.Result
	for _, check := range []func(nvidia.Inventory) (*health.Result, error){p.checkModule, p.checkBinding, p.checkDeviceNodes, p.checkRejections, p.checkRequiredModules} {
		r, err := check(found)
		switch {
		case err != nil:
			return health.First(faults, probes.ResultFor(driverReasons, DriverUnreadable, "%v", err))
		case r == nil:
		case r.Reason == DriverNotLoaded: // the others follow from it
			return *r
		default:
			faults = health.First(faults, *r)
		}
	}
	return health.First(faults, probes.OK("the driver is loaded and manages %s", joinSorted(addresses(found.GPUs))))
}

// checkModule verifies that the nvidia kernel module is loaded and initialised.
func (p driverProbe) checkModule(nvidia.Inventory) (*health.Result, error) {
	state, err := p.machine.Module("nvidia")
	switch {
	case err != nil:
		return nil, err
	case state == "":
		return driverResult(DriverNotLoaded, "the kernel module nvidia is not loaded"), nil
	case state != nvidia.ModuleLive:
		return driverResult(DriverNotLoaded, "the kernel module nvidia is %s", state), nil
	}
	listening, err := p.machine.DriverInitialized()
	if err == nil && !listening {
		return driverResult(DriverNotLoaded, "the kernel module nvidia is loaded but failed to initialise: /proc/driver/nvidia/version does not exist"), nil
	}
	return nil, err
}

// checkBinding reports GPUs that the driver does not manage. It skips GPUs that fell off the bus, which gpu-pci
// reports.
func (p driverProbe) checkBinding(found nvidia.Inventory) (*health.Result, error) {
	var unmanaged []string
	rejected := rejectedGPUs(p.machine, found.GPUs)
	for _, d := range found.GPUs {
		if d.Unresponsive || slices.Contains(rejected, d.Address) {
			continue
		}
		known, err := p.machine.DriverGPUInfo(d.Address)
		switch {
		case err != nil:
			return nil, err
		case d.Driver == "":
			unmanaged = append(unmanaged, d.Address+" (bound to no driver)")
		case known == nil && d.Driver != "nvidia":
			unmanaged = append(unmanaged, d.Address+" (bound to "+d.Driver+")")
		case known == nil:
			unmanaged = append(unmanaged, d.Address)
		}
	}
	if len(unmanaged) > 0 {
		return driverResult(GPUNotDriven, "the driver does not manage GPU %s", joinSorted(unmanaged)), nil
	}
	return nil, nil
}

func (p driverProbe) checkRejections(found nvidia.Inventory) (*health.Result, error) {
	return new(rejection(rejectedGPUs(p.machine, found.GPUs))), nil
}

// checkDeviceNodes verifies that the driver's device nodes exist.
func (p driverProbe) checkDeviceNodes(found nvidia.Inventory) (*health.Result, error) {
	wanted := []string{"nvidiactl"}
	for _, d := range found.GPUs {
		known, err := p.machine.DriverGPUInfo(d.Address)
		if err != nil {
			return nil, err
		}
		if known != nil && !known.Excluded {
			wanted = append(wanted, fmt.Sprintf("nvidia%d", known.Minor))
		}
	}
	uvm, err := p.machine.Module("nvidia_uvm")
	if err != nil {
		return nil, err
	}
	if uvm == nvidia.ModuleLive {
		wanted = append(wanted, "nvidia-uvm")
	}
	var missing []string
	for _, name := range wanted {
		has, err := p.machine.HasDeviceNode(name)
		if err != nil {
			return nil, err
		}
		if !has {
			missing = append(missing, "/dev/"+name)
		}
	}
	if len(missing) > 0 {
		return driverResult(DeviceNodeMissing, "missing device nodes: %s", joinSorted(missing)), nil
	}
	return nil, nil
}

// checkRequiredModules verifies that the configured modules are loaded.
func (p driverProbe) checkRequiredModules(nvidia.Inventory) (*health.Result, error) {
	var missing []string
	for _, name := range p.Modules {
		state, err := p.machine.Module(name)
		if err != nil {
			return nil, err
		}
		if state != nvidia.ModuleLive {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return driverResult(DriverModuleMissing, "kernel modules not loaded: %s", joinSorted(missing)), nil
	}
	return nil, nil
}

func driverResult(reason, format string, args ...any) *health.Result {
	r := probes.ResultFor(driverReasons, reason, format, args...)
	return &r
}
