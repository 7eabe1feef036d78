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

// Reasons of kernel-taints.
const (
	KernelUnreliable       = "KernelUnreliable"
	KernelTainted          = "KernelTainted"
	KernelTaintsUnreadable = "KernelTaintsUnreadable"
)

// taintsReasons are API.
var taintsReasons = reasons.Table{
	{Name: KernelUnreliable, Severity: reasons.Fatal, Says: "the kernel marked itself with a taint after which it is not to be relied on; the mark stays until a reboot", Do: "see the kernel's log for what happened, and reboot"},
	{Name: KernelTainted, Severity: reasons.Degraded, Says: "the kernel marked itself with a taint that points to a fault; the mark stays until a reboot", Do: "see the kernel's log for what happened; reboot when it suits, or take the taint off the check's lists"},
	{Name: KernelTaintsUnreadable, Severity: reasons.Unknown, Says: "it could not be read how the kernel marked itself", Do: "see the message; the agent needs the machine's /proc"},
}

// taints are the kernel's marks by their bits; see Documentation/admin-guide/tainted-kernels.rst.
var taints = []string{
	"proprietary-module", "forced-load", "cpu-out-of-spec", "forced-unload", "machine-check", "bad-page", "userspace-request", "died",
	"acpi-overridden", "warning", "staging-driver", "firmware-workaround", "out-of-tree-module", "unsigned-module", "soft-lockup",
	"live-patched", "auxiliary", "randomised-structs", "test", "firmware-misused",
}

// TaintsOptions configure kernel-taints.
type TaintsOptions struct {
	Fatal    []string `key:"fatal" doc:"taints after which the kernel is not to be relied on" oneof:"proprietary-module,forced-load,cpu-out-of-spec,forced-unload,machine-check,bad-page,userspace-request,died,acpi-overridden,warning,staging-driver,firmware-workaround,out-of-tree-module,unsigned-module,soft-lockup,live-patched,auxiliary,randomised-structs,test,firmware-misused"`
	Degraded []string `key:"degraded" doc:"taints that are to be looked into" oneof:"proprietary-module,forced-load,cpu-out-of-spec,forced-unload,machine-check,bad-page,userspace-request,died,acpi-overridden,warning,staging-driver,firmware-workaround,out-of-tree-module,unsigned-module,soft-lockup,live-patched,auxiliary,randomised-structs,test,firmware-misused"`
}

// Taints is the check "kernel-taints": did the kernel mark itself as damaged?
//
// It reads /proc/sys/kernel/tainted. By default "died" (D: there was an oops) is fatal, and machine checks (M), bad pages
// (B) and soft lockups (L) are to be looked into; modules of others, warnings and the like are left alone.
var Taints = probes.Define(probes.Kind{
	Name:        "kernel-taints",
	Condition:   "fettle.dev/KernelReady",
	Description: "Looks how the kernel marked itself: whether there was an oops, a machine check, a bad page or a soft lockup since it was booted.",
	Reads:       "/proc/sys/kernel/tainted",
	Needs:       "the machine's /proc",
	Costs:       "one small file",
	Reasons:     taintsReasons,
	Interval:    5 * time.Minute,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() TaintsOptions {
	return TaintsOptions{Fatal: []string{"died"}, Degraded: []string{"machine-check", "bad-page", "soft-lockup"}}
}, func(env probes.Env, o TaintsOptions) probes.Probe {
	return taintsLook{proc: proc{env.Host}, TaintsOptions: o}
})

type taintsLook struct {
	proc proc
	TaintsOptions
}

func (l taintsLook) Run(context.Context) health.Result {
	marks, err := l.proc.number("sys/kernel/tainted")
	if err != nil {
		return probes.Because(taintsReasons, KernelTaintsUnreadable, "%v", err)
	}
	return l.judge(marks)
}

func (o TaintsOptions) judge(marks uint64) health.Result {
	var fatal, degraded []string
	for bit, name := range taints {
		switch {
		case marks&(1<<bit) == 0:
		case slices.Contains(o.Fatal, name):
			fatal = append(fatal, name)
		case slices.Contains(o.Degraded, name):
			degraded = append(degraded, name)
		}
	}
	switch {
	case len(fatal) > 0:
		return probes.Because(taintsReasons, KernelUnreliable, "the kernel is tainted: %s", strings.Join(append(fatal, degraded...), ", "))
	case len(degraded) > 0:
		return probes.Because(taintsReasons, KernelTainted, "the kernel is tainted: %s", strings.Join(degraded, ", "))
	}
	return probes.OK("the kernel has no mark of a fault")
}
