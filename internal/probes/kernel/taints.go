package kernel

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the kernel-taints check.
const (
	KernelUnreliable       = "KernelUnreliable"
	KernelTainted          = "KernelTainted"
	KernelTaintsUnreadable = "KernelTaintsUnreadable"
)

// taintsReasons is part of the public API.
var taintsReasons = reasons.Table{
	{Name: KernelUnreliable, Severity: reasons.Fatal, Closes: true, Lasts: reasons.UntilReboot, Description: "the kernel has a taint flag that makes it unreliable; the flag stays set until a reboot", Diagnosis: "find the cause in the kernel log", Remedy: reasons.Reboot("reboot the host")},
	{Name: KernelTainted, Severity: reasons.Degraded, Description: "the kernel has a taint flag that indicates a fault; the flag stays set until a reboot", Diagnosis: "find the cause in the kernel log", Remedy: reasons.Reboot("reboot when convenient")},
	{Name: KernelTaintsUnreadable, Severity: reasons.Unknown, Description: "the kernel's taint flags could not be read", Action: "see the message; the agent needs the host's /proc"},
}

// taints lists the kernel's taint flags by bit position. See Documentation/admin-guide/tainted-kernels.rst in the Linux
// source.
var taints = []string{
	"proprietary-module", "forced-load", "cpu-out-of-spec", "forced-unload", "machine-check", "bad-page", "userspace-request", "died",
	"acpi-overridden", "warning", "staging-driver", "firmware-workaround", "out-of-tree-module", "unsigned-module", "soft-lockup",
	"live-patched", "auxiliary", "randomised-structs", "test", "firmware-misused",
}

// TaintsOptions configures the kernel-taints check.
type TaintsOptions struct {
	Fatal    []string `key:"fatal" doc:"kernel taints that make the check fatal" oneof:"proprietary-module,forced-load,cpu-out-of-spec,forced-unload,machine-check,bad-page,userspace-request,died,acpi-overridden,warning,staging-driver,firmware-workaround,out-of-tree-module,unsigned-module,soft-lockup,live-patched,auxiliary,randomised-structs,test,firmware-misused"`
	Degraded []string `key:"degraded" doc:"kernel taints that make the check degraded" oneof:"proprietary-module,forced-load,cpu-out-of-spec,forced-unload,machine-check,bad-page,userspace-request,died,acpi-overridden,warning,staging-driver,firmware-workaround,out-of-tree-module,unsigned-module,soft-lockup,live-patched,auxiliary,randomised-structs,test,firmware-misused"`
}

// Taints is the "kernel-taints" check. It detects kernel taint flags that indicate a fault.
//
// It reads /proc/sys/kernel/tainted. By default, "died" (D, an oops) is fatal, and machine checks (M), bad pages (B)
// and soft lockups (L) are degraded. Other flags, such as third-party modules and warnings, are ignored.
var Taints = probes.Define(probes.Kind{
	Name:        "kernel-taints",
	Condition:   "fettle.dev/KernelReady",
	Description: "Reads the kernel's taint flags to detect an oops, machine check, bad page or soft lockup since boot.",
	Reads:       "/proc/sys/kernel/tainted",
	Needs:       "the host's /proc",
	Costs:       "one small file",
	Reasons:     taintsReasons,
	Interval:    5 * time.Minute,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() TaintsOptions {
	return TaintsOptions{Fatal: []string{"died"}, Degraded: []string{"machine-check", "bad-page", "soft-lockup"}}
}, func(env probes.Env, o TaintsOptions) probes.Probe {
	return taintsProbe{proc: proc{env.Host}, TaintsOptions: o}
})

type taintsProbe struct {
	proc proc
	TaintsOptions
}

func (p taintsProbe) Run(context.Context) health.Result {
	mask, err := p.proc.readUint("sys/kernel/tainted")
	if err != nil {
		return probes.ResultFor(taintsReasons, KernelTaintsUnreadable, "%v", err)
	}
	return p.evaluate(mask)
}

func (o TaintsOptions) evaluate(mask uint64) health.Result {
	var fatal, degraded []string
	for bit, name := range taints {
		switch {
		case mask&(1<<bit) == 0:
		case slices.Contains(o.Fatal, name):
			fatal = append(fatal, name)
		case slices.Contains(o.Degraded, name):
			degraded = append(degraded, name)
		}
	}
	var unreliable, tainted health.Result
	if len(fatal) > 0 {
		unreliable = probes.ResultFor(taintsReasons, KernelUnreliable, "the kernel is tainted: %s", strings.Join(append(fatal, degraded...), ", "))
	}
	if len(degraded) > 0 {
		tainted = probes.ResultFor(taintsReasons, KernelTainted, "the kernel is tainted: %s", strings.Join(degraded, ", "))
	}
	return health.First(unreliable, tainted, probes.OK("no kernel taint indicates a fault"))
}
