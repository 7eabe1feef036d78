package gpu

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-nvml check.
const (
	NVMLLibraryMissing    = "NVMLLibraryMissing"
	DriverLibraryMismatch = "DriverLibraryMismatch"
	NVMLHung              = "NVMLHung"
	NVMLCrashed           = "NVMLCrashed"
	GPUInterruptFault     = "GPUInterruptFault"
	NVMLFailed            = "NVMLFailed"
	PersistenceModeOff    = "PersistenceModeOff"
	NVMLOutOfReach        = "NVMLOutOfReach"
	NVMLNotAsked          = "NVMLNotAsked"
	NVMLReleased          = "NVMLReleased"
)

// nvmlReasons are part of the public API.
var nvmlReasons = reasons.Table{
	driverNotLoaded,
	{Name: NVMLLibraryMissing, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverAbsent, Description: "the driver library libnvidia-ml.so.1 is missing or cannot be loaded", Action: "install the user-space driver in the same version as the kernel module; for a non-standard location, set the check's library option"},
	{Name: DriverLibraryMismatch, Severity: reasons.Fatal, Class: reasons.NotHardware, Reach: reasons.NoJobs, Driver: reasons.DriverAbsent, Description: "the driver's kernel module and library have different versions, for example after an upgrade without a reboot, so applications cannot use the GPUs", Remedy: reasons.Reboot("reboot, or stop all GPU workloads and reload the module: rmmod nvidia_uvm nvidia_drm nvidia_modeset nvidia, then modprobe nvidia"), Action: "install the same version of the kernel module and the library"},
	{Name: NVMLHung, Severity: reasons.Fatal, Class: reasons.Broken, Reach: reasons.AllJobs, Driver: reasons.DriverFaulty, Description: "the driver is not responding: an NVML call hangs", Diagnosis: "search dmesg for NVRM and Xid, and check /proc/PID/stack of the processes that use the GPUs", Remedy: reasons.Reboot("reboot the node"), Action: "test the GPUs, and enable nvidia-persistenced if they are slow to initialise"},
	{Name: NVMLCrashed, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: reasons.PodMayFix, Description: "an NVML call crashes the calling process", Diagnosis: "search dmesg for a segfault in libnvidia-ml.so, and check that the library is intact and the driver is supported", Action: "reinstall the driver"},
	gpuLost, gpuNeedsReset,
	{Name: GPUInterruptFault, Severity: reasons.Fatal, Class: reasons.Broken, Description: "the driver gets no interrupts from a GPU", Diagnosis: "search dmesg for NVRM, and check the firmware's interrupt settings", Action: "inspect the GPU and its slot"},
	{Name: NVMLFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Reach: reasons.AllJobs, Driver: reasons.DriverStarting, Description: "NVML cannot be initialised", Action: "see the message for the failed call, and search dmesg for NVRM"},
	{Name: PersistenceModeOff, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "persistence mode is off, but the configuration requires it", Action: "enable nvidia-persistenced: systemctl enable --no-reload --now nvidia-persistenced"},
	{Name: NVMLOutOfReach, Severity: reasons.Unknown, Description: "the agent lacks the permissions or device nodes to access the driver", Action: "run the agent as root; in a container it needs the driver's device nodes and permission to use them (see the GPU documentation)"},
	{Name: NVMLNotAsked, Severity: reasons.Unknown, Description: "the nvmlprobe binary, which queries NVML, could not be run", Action: "install nvmlprobe next to nodeagent, or set the check's program option; nvmlprobe needs glibc"},
	{Name: NVMLReleased, External: true, Severity: reasons.Unknown, Description: "NVML has been released temporarily on request, so that the driver can be replaced", Action: "wait for the release to expire"},
	pciUnreadable,
}

// NVMLOptions configures the gpu-nvml check and the sampling for all checks that use NVML.
type NVMLOptions struct {
	Library            string        `key:"library" doc:"path of libnvidia-ml.so.1 in the agent's file system; empty: search the standard locations"`
	Program            string        `key:"program" doc:"path of nvmlprobe in the agent's file system; empty: next to the agent's binary"`
	KillAfter          time.Duration `key:"killAfter" doc:"how long a sample may take before nvmlprobe is killed; a run that waits for the sample fails at its own timeout" min:"1s" max:"10m"`
	RequirePersistence bool          `key:"requirePersistence" doc:"report degraded if persistence mode is off"`
}

// Validate reports paths that are not absolute.
func (o NVMLOptions) Validate(report func(what, allowed string, keys ...string)) {
	for key, p := range map[string]string{"library": o.Library, "program": o.Program} {
		if p != "" && !path.IsAbs(p) {
			report(fmt.Sprintf("%q is not an absolute path", p), "an absolute path, or empty", key)
		}
	}
}

// NVML is the "gpu-nvml" check. It verifies that the driver responds through its NVML library.
//
// Only the child process nvmlprobe calls the library, never the agent. The library is searched for in these places:
//   - usr/lib64, usr/lib/ARCH-linux-gnu, lib64 and lib/ARCH-linux-gnu under each driver root: NVIDIA_DRIVER_ROOT,
//     /run/nvidia/driver (GPU Operator), /home/kubernetes/bin/nvidia (GKE) and the host root
//   - the directories of Talos, usr/local/lib and those in usr/local/glibc, under the same roots
//   - the directories in the host's ld.so.conf
//   - in a container, under CONTAINER_DRIVER_ROOT, DRIVER_ROOT_CTR_PATH and /driver-root
//   - finally, the dynamic linker's search path
//
// If there are several, the one that matches the kernel module's version is used.
//
// With persistence mode on, the child exits after each sample. With it off, the child keeps running, because GPUs lose
// their state when no process has them open. It still exits if it could block the GPU Operator, a reset or a MIG
// change. The child announces each call before making it, so that a hang or crash can be
// attributed. No new child is started while an unkillable one exists.
var NVML = probes.Define(probes.Kind{
	Name:        checkNVML,
	Condition:   condition,
	Description: "Queries the driver for all GPUs, using its NVML library in a child process.",
	Reads:       "the results of nvmlprobe's calls to libnvidia-ml.so.1",
	Needs:       "nvmlprobe, root and the driver's device nodes, which a privileged container has",
	Costs:       "one child process per sample, or a long-lived one if persistence mode is off; none on a host without GPUs",
	Reasons:     nvmlReasons,
	Interval:    30 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	DependsOn:   []string{"gpu-driver"},
}, func() NVMLOptions { return NVMLOptions{KillAfter: nvidia.DefaultKillAfter} }, func(env probes.Env, o NVMLOptions) probes.Probe {
	if env.NVIDIA != nil {
		env.NVIDIA.Configure(nvidia.Settings{Library: o.Library, Binary: o.Program, KillAfter: o.KillAfter})
	}
	return nvmlProbe{sampler: &sampler{machine: env.NVIDIA}, baselines: env.Baselines, NVMLOptions: o}
})

type nvmlProbe struct {
	*sampler
	baselines *baselines.Store
	NVMLOptions
}

// nvmlMaxAge is the maximum age of a sample for this check. It allows reuse of a sample that another check has just
// taken.
const nvmlMaxAge = 15 * time.Second

func (p nvmlProbe) Run(ctx context.Context) health.Result {
	if _, earlyResult := findGPUs(p.machine); earlyResult != nil {
		return *earlyResult
	}
	r := p.next(ctx, nvmlMaxAge)
	switch {
	case r.Problem != nil:
		return classifyTrouble(*r.Problem)
	case r.Sample.Failed != nil:
		return p.classifyFailure(r)
	}
	rememberMIGDevices(p.baselines, r.Sample.Devices)
	if off := withoutPersistence(r.Sample.Devices); p.RequirePersistence && len(off) > 0 {
		return probes.ResultFor(nvmlReasons, PersistenceModeOff, "persistence mode is off on %s", joinSorted(off)).About(off...)
	}
	return probes.OK("NVML of driver %s is responding", r.Sample.Driver)
}

func withoutPersistence(devices []protocol.Device) []string {
	var off []string
	for _, d := range devices {
		if d.Persistence != nil && !*d.Persistence {
			off = append(off, d.PCI)
		}
	}
	return off
}

func classifyTrouble(t nvidia.Problem) health.Result {
	result := func(reason, format string, args ...any) health.Result {
		return probes.ResultFor(nvmlReasons, reason, format, args...)
	}
	switch t.Kind {
	case nvidia.Hung, nvidia.InProgress:
		return result(NVMLHung, "%s does not return", stepOrStarting(t.Step)).About(pciAddress.FindString(t.Step))
	case nvidia.Exited:
		// An exit before the first call is a problem of nvmlprobe itself. SIGKILL usually comes from the OOM killer.
		if t.Step == nvidia.Starting || strings.HasPrefix(t.Detail, "SIGKILL") {
			return result(NVMLNotAsked, "nvmlprobe exited during %s: %s", t.Step, t.Detail)
		}
		return result(NVMLCrashed, "%s crashed nvmlprobe: %s", t.Step, t.Detail)
	case nvidia.Released:
		return result(NVMLReleased, "NVML is temporarily closed by nodeagent release-gpus")
	default:
		return result(NVMLNotAsked, "%s", t.Detail)
	}
}

func stepOrStarting(step string) string {
	if step == "" {
		return nvidia.Starting
	}
	return step
}

// reasonByCode maps the NVML codes whose meaning does not depend on the call.
var reasonByCode = map[protocol.Code]string{
	protocol.NoPermission: NVMLOutOfReach, protocol.OperatingSystem: NVMLOutOfReach, protocol.IRQIssue: GPUInterruptFault,
	protocol.GPUIsLost: GPULost, protocol.ResetRequired: GPUNeedsReset,
}

// classifyFailure returns the result for a sample that is missing because an NVML call failed.
func (p nvmlProbe) classifyFailure(r nvidia.Reading) health.Result {
	f := *r.Sample.Failed
	result := func(reason, format string, args ...any) health.Result {
		return probes.ResultFor(nvmlReasons, reason, format, args...)
	}
	switch f.Code {
	case protocol.LibraryNotFound:
		if r.Library.Path == "" {
			return result(NVMLLibraryMissing, "libnvidia-ml.so.1 not found in the standard locations: %s", f.Text)
		}
		return result(NVMLLibraryMissing, "%s cannot be loaded: %s", r.Library.Path, f.Text)
	case protocol.LibRMVersionMismatch:
		return result(DriverLibraryMismatch, "the kernel module has version %s, but the library has version %s", orUnknown(r.Driver), orUnknown(r.Library.Version))
	case protocol.DriverNotLoaded:
		if err := p.controlError(); err != nil {
			return result(NVMLOutOfReach, "%s", cannotOpen(err))
		}
		return result(DriverNotLoaded, "%s failed: %s", f.Call, f.Code)
	}
	if reason, known := reasonByCode[f.Code]; known {
		return result(reason, "%s failed: %s", f.Call, f.Code)
	}
	// NVML returns "unknown error" when the device cgroup denies the control node.
	if err := p.controlError(); errors.Is(err, fs.ErrPermission) {
		return result(NVMLOutOfReach, "%s", cannotOpen(err))
	}
	return result(NVMLFailed, "%s failed: %s", f.Call, f.Code)
}

// controlNode is the device through which NVML accesses the driver, in the calling process's file system.
const controlNode = "/dev/nvidiactl"

// openControlNode is a variable so that tests can simulate a device cgroup.
var openControlNode = func() (*os.File, error) { return os.Open(controlNode) }

// controlError returns the error of opening the control node while the kernel module is loaded.
func (p nvmlProbe) controlError() error {
	if state, _ := p.machine.Module("nvidia"); state != nvidia.ModuleLive { // gpu-driver reports why
		return nil
	}
	return p.machine.TryControlNode(openControlNode)
}

func cannotOpen(err error) string {
	return fmt.Sprintf("the kernel module is loaded, but the agent cannot open %s: %v", controlNode, unwrapPathError(err))
}

func orUnknown(version string) string {
	if version == "" {
		return "(unknown)"
	}
	return version
}
