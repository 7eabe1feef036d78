package kernellog

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the kernel-log check.
const (
	DriverStuck      = "GPUDriverStuck"
	Oops             = "KernelOops"
	Panic            = "KernelPanic"
	HostCrashed      = "HostCrashed"
	CriticalTaskHung = "CriticalTaskHung"
	TaskHung         = "TaskHung"
	Lockup           = "ProcessorLockup"
	RCUStall         = "RCUStall"
	OutOfMemory      = "SystemOutOfMemory"
	HardwareError    = "HardwareError"
	PagesBad         = "KernelMemoryBad"
	Overheated       = "ProcessorOverheated"
	Overrun          = "KernelLogOverrun"
	WorkqueueStuck   = "WorkqueueLockup"
	PCIeError        = "PCIeUncorrectableError"
	AMDGPUError      = "AMDGPUUncorrectableError"
	AMDGPUInitFailed = "AMDGPUInitFailed"

	HardwareErrorRecoverable = "HardwareErrorRecoverable"
)

// kernelReasons is part of the public API.
var kernelReasons = reasons.Table{
	{Name: DriverStuck, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Lasts: reasons.UntilReboot, Description: "the kernel has reported a hung task or a locked CPU in NVIDIA's driver, and it is still stuck five minutes later; the task cannot be killed", Diagnosis: "save the task's stack trace from the kernel log for NVIDIA, and search the log for NVRM and Xid", Remedy: reasons.Reboot("reboot the host")},
	{Name: Oops, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Lasts: reasons.UntilReboot, Description: "the kernel hit an internal error and killed the running task; locks and resources held by that task are never released", Diagnosis: "save the kernel log for the maintainers of the kernel or of the module named in it", Remedy: reasons.Reboot("reboot the host")},
	{Name: Panic, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: "a running host cannot have it", Description: "the kernel stopped the host; only a saved log can show this", Action: "read the messages before the panic for its cause, and check the BMC's event log"},
	{Name: HostCrashed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the host has started within the last hour, after a panic, a reset or a loss of power", Diagnosis: "read the end of the previous boot's log (journalctl --boot=-1 --dmesg), /sys/fs/pstore and the BMC's event log", Action: "have the host inspected if this happens again"},
	{Name: CriticalTaskHung, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "a task that the node needs to run pods is blocked in the kernel; it is the GPU driver's or runs outside the pods, and nothing points to a storage server as the cause", Diagnosis: "check in the kernel log what the task is waiting for, usually an unresponsive mount or disk", Remedy: reasons.Reboot("a reboot may be required")},
	{Name: TaskHung, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a task is or recently was blocked in the kernel", Action: "check in the kernel log what the task is waiting for, usually an unresponsive mount or disk"},
	{Name: Lockup, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a CPU was stuck in the kernel for longer than the watchdog threshold", Action: "check whether the kernel log names a driver; in a VM, check whether the hypervisor starves it of CPU time"},
	{Name: RCUStall, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a CPU delayed an RCU grace period for too long", Action: "check whether the kernel log names a driver; in a VM, check whether the hypervisor starves it of CPU time"},
	{Name: OutOfMemory, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "the host ran out of memory several times, and the kernel killed processes without a cgroup limit being the cause", Action: "check in the kernel log what was killed and what used the memory; reserve memory for the system (the kubelet's systemReserved), or set pod memory limits"},
	{Name: HardwareError, Severity: reasons.Degraded, Class: reasons.NeedsService, OutlivesReboot: true, Description: "the hardware reported an uncorrectable error", Diagnosis: "review the machine check in the kernel log and the BMC's event log", Action: "replace the part that the machine check names"},
	{Name: HardwareErrorRecoverable, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the firmware reported an error from which the host can recover", Action: "read the record in the kernel log, and have the part that it names inspected if this happens again"},
	{Name: PCIeError, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a PCIe device or link had an uncorrectable error, or a port cut it off to contain one", Action: "identify the device with lspci -s ADDRESS and check whether it still works; reseat or replace it or its riser if this happens again"},
	{Name: AMDGPUError, Severity: reasons.Degraded, Class: reasons.NeedsService, HangsJobs: true, Lasts: reasons.UntilReboot, Description: "an AMD GPU reported an uncorrectable error, or could not be reset", Diagnosis: "read the GPU's error counts with amd-smi metric --ecc", Remedy: reasons.Reboot("drain the node and reboot it"), Action: "test or replace the GPU"},
	{Name: AMDGPUInitFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the driver could not start an AMD compute GPU", Diagnosis: amdInitDiagnosis, Remedy: reasons.Reboot("otherwise power-cycle the host"), Action: "test or replace the GPU"},
	{Name: WorkqueueStuck, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "the kernel's workers on a CPU made no progress for longer than the watchdog threshold", Action: "check in the kernel log which work items are pending; a driver or a real-time task that occupies the CPU is the usual cause"},
	{Name: PagesBad, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "the kernel found corrupted page state or page tables", Action: "run a memory test; a driver that corrupts memory is an equally likely cause"},
	{Name: Overheated, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a CPU is throttled because it is too hot", Action: "check the host's fans and air filters, and the data center's cooling"},
	{Name: Overrun, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "kernel messages were overwritten before they were read, so faults may have been missed", Action: "find what floods the kernel log, and check that log_buf_len= is large enough"},
	UnreadableReason,
}

// criticalHung matches hung tasks that a node needs to run pods. The names are truncated as in the kernel.
var criticalHung = tally.NewPattern(`^INFO: task (?P<object>kubelet|kubelite|k3s|k3s-agent|k3s-server|rke2|k0s|containerd|containerd-shim|dockerd|cri-dockerd|crio|conmon|runc|crun|systemd|nvidia-[^:]*|nv_queue):\d+ blocked .*for more than`)

// hung matches any hung task. For a name such as kworker/u8:3, the object is the part before the slash.
var hung = tally.NewPattern(`^INFO: task (?P<object>[^/:]+)(?:[/:].*)?:\d+ blocked .*for more than`)

// hungWithin spans several of the two-minute periods at which the kernel reports hung tasks. The kernel stops after ten
// reports in total (kernel.hung_task_warnings). After that, stillHungTasks keeps the fault active.
const hungWithin = 10 * time.Minute

// hungWarnings is the default of kernel.hung_task_warnings. Tasks with the same name share one fault, and any of them
// may be the one that is still blocked, so this many messages are kept.
const hungWarnings = 10

// oops matches the kernel's reports of internal errors. It is anchored at the start, because messages about processes
// start with the process name, which any user can choose. A name that imitates an oops is distinguished by what follows
// it. A real oops is followed by nothing, or by kernel features in capitals after an architecture-dependent number of
// spaces.
var oops = tally.NewPattern(`^(?:` +
	`BUG: [Uu]nable to handle |BUG: [Kk]ernel NULL pointer dereference|Unable to handle kernel |kernel BUG at .*(?::\d+!|info unavailable\])$|` +
	// In order: x86 (prefixed with "Oops" since 6.10) and s390, POWER, ARM.
	`(?:Oops|(?:Oops: )?(?:general protection fault|invalid opcode|divide error|double fault|stack segment|segment not present|invalid TSS|int3|control protection fault|kernel stack overflow|Oops)\b.*): [0-9a-f]{4}(?: ilc:\d)? ` + dieCount + `|` +
	`Oops: .*, sig: \d+ ` + dieCount + `|` +
	`Internal error: .*: [0-9a-f]+ ` + dieCount + `)`)

const recoverableEvent = "event severity: recoverable"

// dieCount matches the sequence number of the oops since boot.
const dieCount = `\[#\d+\](?:$| *[A-Z])`

// kernelRules matches the messages of Linux 4.19 to 6.18. Patterns are anchored at the start of the message; see oops
// for the reason.
var kernelRules = []tally.Rule{
	{
		Reason: Oops,
		Texts: []string{
			"BUG: unable to handle", "BUG: Unable to handle", "BUG: kernel NULL pointer", "BUG: Kernel NULL pointer", "kernel BUG at ", "Oops", "Internal error: ", "Unable to handle kernel",
			"general protection fault", "invalid opcode: ", "divide error: ", "double fault: ", "stack segment: ", "segment not present: ", "invalid TSS: ", "int3: ", "control protection fault: ", "kernel stack overflow",
		},
		Pattern: oops,
	},
	{Reason: CriticalTaskHung, Texts: []string{"INFO: task "}, Pattern: criticalHung, Within: hungWithin, KeepRecent: hungWarnings},
	{Reason: TaskHung, Texts: []string{"INFO: task "}, Pattern: hung, Except: criticalHung, Within: hungWithin, KeepRecent: hungWarnings},
	{
		Reason: Lockup, Texts: []string{"BUG: soft lockup - CPU#", "detected hard LOCKUP on cpu"},
		Pattern: tally.NewPattern(`^(?:(?:NMI )?watchdog: )?(?:CPU\d+: )?(?:BUG: soft lockup - CPU#\d|Watchdog detected hard LOCKUP on cpu \d)`),
		Within:  30 * time.Minute,
	},
	{
		Reason: RCUStall, Texts: []string{"self-detected stall on CPU", "detected stalls on CPUs", "detected expedited stalls on CPUs"},
		Pattern: tally.NewPattern(`^(?:rcu: )?INFO: \w+ (?:self-detected stall on CPU|detected (?:expedited )?stalls on CPUs)`),
		Within:  30 * time.Minute,
	},
	// Kills caused by a cgroup limit are logged as "Memory cgroup out of memory" and do not match.
	{
		Reason: OutOfMemory, Texts: []string{"Out of memory: Kill", "Out of memory (oom_kill_allocating_task): Kill"},
		Pattern: tally.NewPattern(`^Out of memory(?: \(oom_kill_allocating_task\))?: Kill(?:ed)? process \d`),
		Count:   3, Within: 10 * time.Minute,
	},
	{
		Reason: HardwareError, Texts: []string{"Machine Check Exception", "Uncorrected hardware memory error", "event severity: fatal", recoverableEvent, "Memory failure: "},
		Unless:  recoverableEvent,
		Pattern: tally.NewPattern(`^(?:(?:mce: )?(?:\{\d+\})?\[Hardware Error\]: |mce: Uncorrected|Uncorrected|Memory failure: 0x)`),
		Within:  24 * time.Hour,
	},
	{Reason: PagesBad, Texts: []string{"BUG: Bad page state", "BUG: Bad page map"}, Pattern: tally.NewPattern(`^BUG: Bad page (?:state|map) in process `)},
	{
		Reason: Overheated, Texts: []string{"temperature above threshold", "temperature is above threshold"}, Pattern: tally.NewPattern(`^(?:mce: )?CPU\d+: (?:Core|Package) temperature (?:is )?above`), Within: 10 * time.Minute,
		Ends: &tally.Rule{Texts: []string{"temperature/speed normal"}, Pattern: tally.NewPattern(`^(?:mce: )?CPU\d+: (?:Core|Package) temperature/speed`)},
	},
	// One report can follow the pause of a virtual machine. The watchdog repeats it every 30 seconds while the stall lasts.
	{Reason: WorkqueueStuck, Texts: []string{"BUG: workqueue lockup"}, Pattern: tally.NewPattern(`^BUG: workqueue lockup - pool`), Count: 2, Within: 30 * time.Minute},
	{
		// The kernel writes "Uncorrected" before 6.8 and "Uncorrectable" since. A root port names the source of the error.
		Reason: PCIeError, Texts: []string{"(Fatal)", "DPC: containment event", "DPC containment event", "device recovery failed", "device recovery not successful"},
		Pattern: tally.NewPattern(`^[\w-]+ ` + pciAddress + `: AER: (?:Multiple )?Uncorrect\w+ \(Fatal\) error (?:message )?received(?::| from) (?P<object>` + pciAddress + `)|` +
			`^[\w-]+ (?P<object>` + pciAddress + `):(?:pcie\d+:)? (?:AER: )?(?:(?:Multiple )?Uncorrect\w+ \(Fatal\)|PCIe Bus Error: severity=Uncorrect\w+ \(Fatal\)|DPC:? containment event|[Dd]evice recovery (?:failed|not successful))`),
		Within: 24 * time.Hour,
	},
	{
		// Single errors that are not fatal, such as an unsupported request, also occur on healthy hosts.
		Reason: PCIeError, Texts: []string{"(Non-Fatal)"},
		Pattern: tally.NewPattern(`^[\w-]+ (?P<object>` + pciAddress + `): (?:AER: )?PCIe Bus Error: severity=Uncorrect\w+ \(Non-Fatal\)`),
		Count:   3, Within: time.Hour,
	},
	{
		Reason: AMDGPUError, Texts: []string{"uncorrectable hardware error", "ASIC reset failed", "GPU Recovery Failed", "RAS poison consumption", "device lost from bus"},
		Pattern: tally.NewPattern(`^amdgpu (?P<object>` + pciAddress + `): (?:amdgpu: )?(?:\{\d+\} ?)?(?:socket: \d+, die: \d+,? )?(?:uncorrectable hardware error|[1-9]\d* (?:new )?uncorrectable hardware errors|ASIC reset failed|GPU Recovery Failed|RAS poison consumption|device lost from bus)`),
		Within:  24 * time.Hour,
	},
	{Reason: Panic, Texts: []string{"Kernel panic - not syncing"}, Pattern: tally.NewPattern(`^(?:---\[ end )?Kernel panic - not syncing`)},
	{Reason: HardwareError, Texts: []string{" UE "}, Pattern: tally.NewPattern(`^EDAC (?P<object>MC\d+): [1-9]\d* UE `), Within: 24 * time.Hour},
	amdInitRule(AMDGPUInitFailed),
	{Reason: AMDGPUError, Texts: []string{"GPU Recovery Failed"}, Pattern: amdUnnamedFailure, Within: 24 * time.Hour},
	// Firmware also reports harmless PCIe errors in this way. If memory was lost, "Memory failure" follows.
	{Reason: HardwareErrorRecoverable, Texts: []string{recoverableEvent}, Pattern: tally.NewPattern(`^(?:\{\d+\})?\[Hardware Error\]: `), Within: 24 * time.Hour},
	{
		// A fatal machine check stops the host, and the next boot finds it in a bank of the CPU. The second form is AMD's.
		Reason: HardwareError, Texts: []string{"Machine Check: ", "_STATUS["},
		Pattern: tally.NewPattern(`^(?:mce: )?\[Hardware Error\]: CPU(?: \d+: Machine Check: [0-9a-f]+ Bank \d+: |:\d+ .*_STATUS\[.*\]: 0x)` + uncorrectedStatus),
		Within:  24 * time.Hour,
	},
}

// uncorrectedStatus matches the status of a machine check with the bits valid (63), uncorrected (61) and enabled (60), whatever the
// overflow bit (62). The harmless records that firmware leaves are not enabled.
const uncorrectedStatus = `[bf][0-9a-f]{15}\b`

// pciAddress matches the address with which the kernel names a PCI device.
const pciAddress = `[0-9a-f]{4,}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]`

// ProcessesOption is the option shared by all kernel log checks.
type ProcessesOption struct {
	FromProcesses bool `key:"fromProcesses" doc:"also match messages that processes write to /dev/kmsg, for testing the check; kernel messages that they quote then match too"`
}

// Kernel is the "kernel-log" check. It detects kernel and hardware faults in the kernel log.
//
// It reads the log from boot, or from the oldest record that is still buffered; see package kmsg. A fault stays active
// until its messages have stopped for the period set in its rule. A hung task stays active while it is blocked, and an
// oops until the host reboots. The counts persist across agent restarts.
var Kernel = probes.Define(probes.Kind{
	Name:        "kernel-log",
	Condition:   "fettle.dev/KernelReady",
	Description: "Watches the kernel log for oopses, lockups, hung tasks, a stuck GPU driver, out-of-memory kills and hardware errors. Reports a crash after the next boot.",
	Reads:       "/dev/kmsg, or syslog(2) if that is not accessible; the state and the cgroup in /proc of tasks reported as hung or locked",
	Needs:       "CAP_SYSLOG",
	Costs:       "one search per log record, in a reader shared by all checks",
	Reasons:     kernelReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Replayable:  true,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() ProcessesOption { return ProcessesOption{} }, newKernelProbe)

func newKernelProbe(env probes.Env, o ProcessesOption) probes.Probe {
	log := NewLog(env.KernelLog, "kernel-log", kernelRules, o.FromProcesses)
	causes := NewLog(env.KernelLog, "kernel-log", hangCauseRules, o.FromProcesses)
	hangs := &criticalHangs{host: env.Host, servers: fileServers{log: causes, host: env.Host}, finished: map[string]time.Duration{}}
	return kernelProbe{
		causes: causes, driver: newDriverHangs(env, o.FromProcesses, hangs.isServerDown), baselines: env.Baselines,
		Log: log, table: kernelReasons, rules: kernelRules, overrunReason: Overrun,
		review: func(faults []tally.Fault, now time.Duration) []tally.Fault {
			faults = append(faults, stillHungTasks(log, env.Host, now)...)
			hangs.downgrade(faults, now)
			return dropHarmlessAMDFaults(log, env.Host, faults, now)
		},
	}
}

// kernelProbe also follows the messages that explain a hung task.
type kernelProbe struct {
	builtInProbe
	causes    *Log
	driver    *driverHangs
	baselines *baselines.Store
}

// Watch follows both sets of rules. A cause alone is not a fault, so it triggers no run.
func (p kernelProbe) Watch(ctx context.Context, trigger func()) {
	var wg sync.WaitGroup
	wg.Go(func() { p.causes.Watch(ctx, nil) })
	wg.Go(func() { p.driver.Watch(ctx) })
	p.Log.Watch(ctx, trigger)
	wg.Wait()
}

func (p kernelProbe) Run(ctx context.Context) health.Result {
	if p.log != nil {
		p.follow() // so that one pass over the log serves all followers
		p.driver.follow()
	}
	if _, _, _, failure := p.causes.ActiveFaults(ctx); failure != nil {
		return *failure
	}
	others := p.builtInProbe.Run(ctx) // it reads the state of the servers
	return health.Worst(p.driver.Run(ctx), others, recentCrash(p.baselines, time.Now()))
}

// builtInProbe is a kernel log probe whose rules are compiled into the agent.
type builtInProbe struct {
	*Log
	table         reasons.Table
	rules         []tally.Rule
	overrunReason string // reason for lost records; empty if another check reports them
	// review compares the active faults with the host's state. It drops those that are over, adds expired ones that
	// persist, and may change the rule that a fault is reported under.
	review func(faults []tally.Fault, now time.Duration) []tally.Fault
}

// overrunReportPeriod is how long lost records are reported.
const overrunReportPeriod = 10 * time.Minute

func (b builtInProbe) Run(ctx context.Context) health.Result {
	faults, lost, now, failure := b.ActiveFaults(ctx)
	if failure != nil {
		return *failure
	}
	if !b.log.IsReplay() { // the state of this host is unrelated to a saved log
		faults = b.review(faults, now)
		// Sort, so that the message does not change when a fault expires and becomes an ongoing one.
		slices.SortFunc(faults, func(a, b tally.Fault) int {
			return cmp.Or(cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Object, b.Object))
		})
	}
	if r, bad := evaluate(b.table, b.rules, faults); bad {
		return r
	}
	if b.overrunReason != "" && lost > 0 && now-lost < overrunReportPeriod {
		return probes.ResultFor(b.table, b.overrunReason, "kernel messages were overwritten before they were read")
	}
	return probes.OK("no faults in the kernel log%s", b.DescribeExpired())
}
