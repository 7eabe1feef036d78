package gpu

import (
	"cmp"
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-recovery check.
const (
	GPUNeedsReboot        = "GPUNeedsReboot"
	GPUNeedsDrainAndReset = "GPUNeedsDrainAndReset"
	IMEXNeedsRecovery     = "IMEXNeedsRecovery"
	GPUNeedsPeersDrained  = "GPUNeedsPeersDrained"
	GPUNeedsSomething     = "GPUNeedsSomething"
)

// recoveryReasons are part of the public API. They are ordered by priority, worst first.
var recoveryReasons = reasons.Table{
	{Name: GPUNeedsReboot, Severity: reasons.Fatal, Class: reasons.Broken, AllGPUs: true, Lasts: reasons.UntilReboot, Description: "the driver requests a reboot of the node; the fault names a GPU only if no other makes the request", Remedy: reasons.Reboot("drain the node and reboot it"), Action: "if a fault names a GPU, test or replace only that one; otherwise search dmesg for the first Xid"},
	gpuNeedsReset,
	{Name: GPUNeedsDrainAndReset, Severity: reasons.Fatal, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a GPU reports that it should get no new work, and needs a reset when its present work has finished", Remedy: reasons.Reset("let the jobs on this node finish, then reboot it or reset the GPU: nvidia-smi --gpu-reset -i ADDRESS"), Action: "test or replace the GPU"},
	{Name: IMEXNeedsRecovery, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: reasons.PodMayFix, Description: "a GPU reports that its IMEX domain needs recovery", Action: "restart nvidia-imex on all nodes in the domain: systemctl restart nvidia-imex"},
	{Name: GPUNeedsPeersDrained, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a GPU reports that workloads with peer-to-peer traffic must stop before it can recover", Remedy: reasons.Reset("let the multi-GPU workloads on this node finish, then check whether the GPU needs a reset"), Action: "test or replace the GPU"},
	{Name: GPUNeedsSomething, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a GPU requests a recovery action that this version does not recognise", Action: "see GPU Recovery Action in the output of nvidia-smi -q"},
	gpuNotSampled, pciUnreadable,
}

// Recovery is the "gpu-recovery" check. It reports the recovery actions that GPUs request.
//
// It reads NVML field 230 (GPU recovery action), which is available from about driver 560.
var Recovery = probes.Define(probes.Kind{
	Name:        "gpu-recovery",
	Condition:   condition,
	Description: "Checks whether a GPU requests a reset, a reboot or another recovery action.",
	Reads:       "NVML field 230, the recovery action",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     recoveryReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 2},
	DependsOn:   []string{checkNVML},
}, func() NoOptions { return NoOptions{} }, func(env probes.Env, _ NoOptions) probes.Probe {
	return recoveryProbe{&sampler{machine: env.NVIDIA}, env}
})

type recoveryProbe struct {
	*sampler
	env probes.Env
}

func (p recoveryProbe) Run(ctx context.Context) health.Result {
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	ofHost := HostRequestsReboot(sample, p.env)
	return unknownIfCallsFailed(recoveryReasons, evaluateRecovery(sample.Devices, ofHost), sample.Devices, callFields)
}

var recoveryActions = map[protocol.Recovery]string{
	protocol.RecoverNothing:       health.ReasonOK,
	protocol.RecoverReset:         GPUNeedsReset,
	protocol.RecoverReboot:        GPUNeedsReboot,
	protocol.RecoverDrainP2P:      GPUNeedsPeersDrained,
	protocol.RecoverDrainAndReset: GPUNeedsDrainAndReset,
	protocol.RecoverIMEX:          IMEXNeedsRecovery,
	protocol.RecoverBusReset:      GPUNeedsReset,
	protocol.RecoverSystemReboot:  GPUNeedsReboot,
}

// ReasonOfRecovery returns what a recovery action means, whether NVML or the kernel log reports it.
func ReasonOfRecovery(action protocol.Recovery) string {
	return cmp.Or(recoveryActions[action], GPUNeedsSomething)
}

// HostRequestsReboot reports whether a request for a reboot belongs to the host. After a fatal error of one GPU, all that still
// respond make the request. So it belongs to a GPU only if the others show that it is alone, or if there are no others.
func HostRequestsReboot(sample protocol.Sample, env probes.Env) bool {
	var requesting, others int
	for _, d := range sample.Devices {
		switch {
		case d.RecoveryAction == nil:
		case ReasonOfRecovery(*d.RecoveryAction) == GPUNeedsReboot:
			requesting++
		default:
			others++
		}
	}
	if requesting != 1 || others > 0 {
		return requesting > 1
	}
	onBus, _ := env.NVIDIA.RecentInventory(maxSampleAge) // gpu-pci reports an unreadable bus
	return max(len(sample.Devices)+len(sample.Unreached), len(onBus.GPUs), len(env.Inventory.Names(gpusKind))) > 1
}

func evaluateRecovery(devices []protocol.Device, rebootIsOfHost bool) health.Result {
	byReason, reported := map[string][]string{}, false
	for _, d := range devices {
		if d.RecoveryAction == nil {
			continue
		}
		reported = true
		reason := ReasonOfRecovery(*d.RecoveryAction)
		byReason[reason] = append(byReason[reason], d.PCI)
	}
	if !reported {
		return probes.NotApplicable("the GPUs or their driver do not report recovery actions")
	}
	var ofHost health.Result
	if rebootIsOfHost {
		ofHost = probes.ResultFor(recoveryReasons, GPUNeedsReboot, "the driver requests a reboot of the host, through %d of its GPUs", len(byReason[GPUNeedsReboot]))
		delete(byReason, GPUNeedsReboot)
	}
	return health.First(ofHost, gpuFaults(recoveryReasons, byReason), probes.OK("no GPU needs a recovery action"))
}
