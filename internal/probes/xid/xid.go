package xid

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-xid check.
const (
	RebootRequired      = "XidRebootRequired"
	ResetRequired       = "XidResetRequired"
	Fatal               = "XidFatal"
	ResetAdvised        = "XidResetAdvised"
	ReplaceAdvised      = "XidReplaceAdvised"
	ContactSupport      = "XidContactSupport"
	ApplicationFault    = "XidApplicationFault"
	NotJudged           = "XidNotJudged"
	InitFailed          = "GPUInitFailed"
	LinkDetectionFailed = "NVLinkDetectionFailed"
)

// xidReasons are part of the public API. They are ordered by priority, worst first. XidFatal leads, because the reboot
// for another reason would erase its message.
var xidReasons = reasons.Table{
	{Name: Fatal, Severity: reasons.Fatal, Class: reasons.Broken, OutlivesReboot: true, Description: "the driver logged a GPU or NVSwitch error that a reset or reboot does not fix", Diagnosis: "look up the code in NVIDIA's Xid catalog", Action: "test or replace the device"},
	{Name: RebootRequired, Severity: reasons.Fatal, Class: reasons.Broken, AllGPUs: true, Lasts: reasons.UntilReboot, Description: "the driver logged a GPU or NVSwitch error that requires a reboot", Remedy: reasons.Reboot("drain the node and power-cycle it"), Action: "if the fault names a device, reseat or replace the device, and inspect its slot and power cables"},
	{Name: ResetRequired, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "the driver logged a GPU or NVSwitch error that requires a reset", Remedy: reasons.Reset("drain the node, then reboot or reset the GPU (nvidia-smi --gpu-reset -i ADDRESS; for an NVSwitch, reset all GPUs together); " + recordResetAdvice), Action: "test or replace the device"},
	gpu.Recovery.Reasons.Find(gpu.GPUNeedsDrainAndReset),
	{Name: ReplaceAdvised, Severity: reasons.Degraded, Class: reasons.NeedsService, OutlivesReboot: true, Description: "a GPU still works, but has a faulty unit that no reset repairs", Diagnosis: "look up the code in NVIDIA's Xid catalog", Action: "test or replace the GPU"},
	gpu.Memory.Reasons.Find(gpu.RowRemapPending),
	{Name: ResetAdvised, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a GPU or NVSwitch still works but should be reset, or a GPU has had repeated errors", Remedy: reasons.Reset("schedule a drain of the node, then reboot or reset the GPU; " + recordResetAdvice), Action: "test or replace the device"},
	{Name: LinkDetectionFailed, Severity: reasons.Degraded, Class: reasons.NeedsService, HangsJobs: true, Driver: reasons.DriverStarting, Description: "the driver repeatedly failed to detect the peers of a GPU's NVLinks, so multi-GPU workloads may hang", Diagnosis: "check the fabric manager's log", Remedy: reasons.Reboot("drain the node and reset all GPUs or reboot"), Action: "inspect the GPU's NVLinks and the NVSwitches"},
	gpu.Recovery.Reasons.Find(gpu.IMEXNeedsRecovery),
	{Name: InitFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the driver could not start a GPU or NVSwitch, or repeatedly failed to initialise a GPU", Remedy: reasons.Reboot("if the fault names a device, drain the node and power-cycle it"), Action: "test or replace the device that the fault names; if it names none, correct the driver as the message states"},
	gpu.Recovery.Reasons.Find(gpu.GPUNeedsSomething),
	{Name: ContactSupport, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a GPU or NVSwitch reported an internal error, or one after which the driver requests no recovery", Action: "see the message; if this happens again, report it to NVIDIA with the output of nvidia-bug-report.sh"},
	{Name: ApplicationFault, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "applications hit GPU errors, caused by their own bugs or by a contained memory error", Action: "check the pods that use the GPU; if other workloads fail too, test the GPU with dcgmi diag -r 3"},
	{Name: NotJudged, Severity: reasons.Unknown, Description: "the agent could not determine whether the host has GPUs", Action: "see the message; the agent needs the host's /sys"},
	kernellog.UnreadableReason,
}

// Options configures the gpu-xid check.
type Options struct {
	Shipped bool   `key:"shipped" doc:"apply the built-in policy to codes that rules does not list; if false, those codes are ignored"`
	Rules   []Rule `key:"rules" doc:"rules that replace the built-in policy for the codes that they list; the driver's recovery action does not overrule them"`
	kernellog.ProcessesOption
}

// Xid is the "gpu-xid" check. It reports GPU and NVSwitch errors that the NVIDIA driver writes to the kernel log.
//
// It follows the log in the same way as kernel-log, and counts messages per PCI address. A fault clears when its rule's
// time window passes, the host reboots, the driver is reloaded, the device is enumerated again, or Xid 154 reports that
// no recovery action is needed. A fault that requires a reset also clears when the reset is recorded; see resetRecord.
//
// Where the built-in policy calls for a reset, the recovery action that the driver reports after the error decides instead.
// It does not excuse repeats; see repeatRules.
var Xid = probes.Define(probes.Kind{
	Name:        checkName,
	Condition:   "fettle.dev/GPUReady",
	Description: "Watches the kernel log for GPU (Xid) and NVSwitch (SXid) errors from the NVIDIA driver.",
	Reads:       "/dev/kmsg, or syslog(2) if that is not accessible; after an error that may need a reset, the recovery action from NVML, if that is available",
	Needs:       "CAP_SYSLOG",
	Costs:       "one search per log record, in a reader that all checks share",
	Reasons:     xidReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Replayable:  true,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() Options { return Options{Shipped: true} }, func(env probes.Env, o Options) probes.Probe {
	l := &xidProbe{env: env, Options: o, nvml: newActionSampler(env), present: make(chan struct{})}
	env.Baselines.Load(baselineKey, &l.sawDevice)
	return l
})

const checkName = reasons.XidCheck

// baselineKey is the baseline that records whether the host has had an NVIDIA device since boot.
const baselineKey = "gpu-xid"

type xidProbe struct {
	env probes.Env
	Options
	sawDevice bool // a device was seen before the agent restarted
	// present is closed once a device has been seen. Until then, the log is not followed and the policy is not loaded.
	present chan struct{}
	once    sync.Once
	log     *kernellog.Log
	policy  policy
	nvml    *actionSampler
}

// version must be incremented when the counting logic changes.
const version = 2

func (p *xidProbe) follow() {
	p.once.Do(func() {
		if p.Shipped {
			p.policy, _ = loadBuiltinPolicy() // a test verifies that it parses
		}
		if !p.env.KernelLog.IsReplay() {
			p.policy = p.policy.countingRemaps()
		}
		p.policy = p.policy.withOverrides(p.Rules).split()
		rules := p.policy.rules()
		if p.Shipped {
			rules = slices.Concat(rules, driverRules, p.policy.repeatRules(p.configured()))
		}
		p.log = kernellog.NewLog(p.env.KernelLog, checkName, rules, p.FromProcesses)
		close(p.present)
	})
}

// Watch triggers a run when the driver logs a relevant message.
func (p *xidProbe) Watch(ctx context.Context, trigger func()) {
	select {
	case <-ctx.Done():
	case <-p.present:
		p.log.Watch(ctx, trigger)
	}
}

func (p *xidProbe) Run(ctx context.Context) health.Result {
	var found nvidia.Inventory
	if !p.env.KernelLog.IsReplay() {
		var err error
		if found, err = p.env.NVIDIA.Inventory(); err != nil {
			return probes.ResultFor(xidReasons, NotJudged, "%v", err)
		}
		if !p.sawDevice && !p.isFollowing() && len(found.GPUs)+len(found.Switches) == 0 {
			return probes.NotApplicable("there is no NVIDIA GPU on the PCI bus")
		}
	}
	p.env.Baselines.Save(baselineKey, true)
	p.follow()
	faults, _, now, earlyResult := p.log.ActiveFaults(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	if !p.env.KernelLog.IsReplay() {
		faults = p.dropHarmlessLoadFailures(faults, found, now)
	}
	findings := p.policy.interpret(faults, p.configured())
	if !p.env.KernelLog.IsReplay() {
		findings = p.nvml.revise(ctx, findings)
		reportExcused(findings, now)
		p.env.NVIDIA.ExpectReset(checkName, slices.ContainsFunc(findings, finding.needsReset))
	}
	result := evaluate(findings)
	if result.Verdict == health.OK {
		result.Message += p.log.DescribeExpired()
	}
	return result
}

// configured returns the number of rules at the start of the policy that come from the configuration.
func (p *xidProbe) configured() int { return len(policy(p.Rules).split()) }

// isFollowing reports whether a device was seen earlier. A device that fell off the bus may no longer be listed.
func (p *xidProbe) isFollowing() bool {
	select {
	case <-p.present:
		return true
	default:
		return false
	}
}

// rules converts the policy to log counting rules, one per policy rule and in the same order.
func (p policy) rules() []tally.Rule {
	rules := make([]tally.Rule, len(p))
	for i, r := range p {
		rules[i] = tally.Rule{
			Reason: r.reason(), Texts: r.texts(), Count: r.Count, Within: r.Within, Key: p.key(i), Repaired: r.clearedByReset(), Burst: r.burst(), Startup: driverLoad,
			Match: func(text string) (string, bool) {
				e, ok := parse(text)
				if !ok {
					return "", false
				}
				return e.address, r.Severity != info && p.matches(i, e)
			},
			Ends: &tally.Rule{Match: func(text string) (string, bool) {
				e, ok := parse(text)
				if !ok {
					return parseReinit(text)
				}
				return e.address, e.code == codeRecoveryAction && p.endsWithAction(i, e)
			}, Texts: endTexts},
		}
		if len(r.Codes) != 1 {
			rules[i].Code = codeOf
		}
		if slices.Contains(r.Codes, codeRecoveryAction) {
			rules[i].KeepRecent = 1 // each action replaces the one before
		}
	}
	return rules
}

// endsWithAction reports whether an Xid 154 message ends the fault of a rule.
func (p policy) endsWithAction(rule int, e event) bool {
	if slices.Contains(p[rule].Codes, codeRecoveryAction) {
		return e.needsNoRecovery() || !p.matches(rule, e)
	}
	return e.needsNoRecovery() && !xidReasons.Find(p[rule].reason()).OutlivesReboot
}

// crashBurst is how long the driver takes to log one application crash, which has a message for each processing unit.
const crashBurst = 5 * time.Second

// burst returns the time within which messages count as one.
func (r Rule) burst() time.Duration {
	if r.Action == application && r.Severity == degraded && r.Count > 1 {
		return crashBurst
	}
	return 0
}

// key identifies a rule by its content and, for a rule without codes, by the codes that other rules list.
func (p policy) key(rule int) string {
	key := fmt.Sprintf("%d %+v", version, p[rule])
	if len(p[rule].Codes) > 0 {
		return key
	}
	var others []int
	for _, r := range p {
		if r.Switch == p[rule].Switch {
			others = append(others, r.Codes...)
		}
	}
	slices.Sort(others)
	return fmt.Sprint(key, slices.Compact(others))
}

func (r Rule) reason() string {
	switch {
	case r.Severity == fatal && r.Action == reboot:
		return RebootRequired
	case r.Severity == fatal && r.Action == reset:
		return ResetRequired
	case r.Severity == fatal:
		return Fatal
	case r.Action == replace:
		return ReplaceAdvised
	case r.Action == application:
		return ApplicationFault
	case r.Action == contact:
		return ContactSupport
	default:
		return ResetAdvised
	}
}
