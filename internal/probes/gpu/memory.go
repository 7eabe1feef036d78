package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-memory check.
const (
	RowRemapFailed        = "RowRemapFailed"
	SRAMThresholdExceeded = "SRAMThresholdExceeded"
	GPUMemoryUnrepairable = "GPUMemoryUnrepairable"
	GPURepairPending      = "GPURepairPending"
	RowRemapPending       = "RowRemapPending"
	PageRetirementPending = "PageRetirementPending"
	ECCErrors             = "ECCErrors"
	ECCErrorsOverLife     = "ECCErrorsOverLife"
	TooManyRowsRemapped   = "TooManyRowsRemapped"
	CorrectedECCStorm     = "CorrectedECCStorm"
)

// The counts at which a GPU's memory needs service.
const (
	// remappedRowsLimit is DCGM's limit for rows that were remapped after uncorrectable errors.
	remappedRowsLimit = 512
	// retiredPagesLimit is DCGM's limit for GPUs that retire pages instead.
	retiredPagesLimit = 63
	// correctedErrorsLimit is the limit of Azure's node health checks.
	correctedErrorsLimit = 20_000_000
)

// memoryReasons are part of the public API. They are ordered by priority, worst first.
var memoryReasons = reasons.Table{
	{Name: RowRemapFailed, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.ForLife, Description: "a faulty GPU memory row could not be remapped to a spare row", Action: "replace the GPU; this error qualifies for a return to NVIDIA"},
	{Name: SRAMThresholdExceeded, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.ForLife, Description: "a GPU has had more uncorrectable SRAM errors than NVIDIA's threshold allows", Diagnosis: "confirm with nvidia-smi -q -d ECC", Action: "test or replace the GPU"},
	{Name: GPUMemoryUnrepairable, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.ForLife, Description: "a GPU has faulty memory that it cannot replace with a spare", Diagnosis: "confirm with nvidia-smi -q", Action: "test or replace the GPU"},
	{Name: RowRemapPending, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a faulty GPU memory row will be remapped at the next reset", Remedy: reasons.Reset("schedule a drain of the node and reset the GPU: nvidia-smi --gpu-reset -i ADDRESS"), Action: "test or replace the GPU"},
	{Name: PageRetirementPending, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a faulty GPU memory page will be retired at the next reset", Remedy: reasons.Reset("schedule a drain of the node, then reset the GPU or reboot"), Action: "test or replace the GPU"},
	{Name: GPURepairPending, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a spare will replace a GPU's faulty memory channel or processing unit at the next reset", Remedy: reasons.Reboot("schedule a drain of the node and reboot it"), Action: "test or replace the GPU"},
	{Name: TooManyRowsRemapped, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.ForLife, Description: "a GPU has remapped at least 512 memory rows after uncorrectable errors, or has retired at least 63 pages", Action: "replace the GPU; a reset does not help"},
	{Name: ECCErrors, Severity: reasons.Degraded, Class: reasons.NeedsService, HangsJobs: true, Lasts: reasons.UntilReboot, Description: "a GPU has had uncorrectable (double-bit) memory errors since its last reset", Diagnosis: "check whether workloads on the GPU have failed", Remedy: reasons.Reset("schedule a drain of the node, then reset the GPU or reboot"), Action: "replace the GPU"},
	{Name: ECCErrorsOverLife, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.ForLife, Description: "a GPU's lifetime count of uncorrectable memory errors has reached the configured limit", Action: "replace the GPU"},
	{Name: CorrectedECCStorm, Severity: reasons.Degraded, Class: reasons.NeedsService, Lasts: reasons.UntilReboot, Description: "a GPU has corrected at least 20 million memory errors since its last reset", Remedy: reasons.Reboot("schedule a drain of the node and reboot it"), Action: "replace the GPU"},
	gpuNotSampled, pciUnreadable,
}

// MemoryOptions configures the gpu-memory check.
type MemoryOptions struct {
	ECCWindow time.Duration `key:"eccWindow" doc:"minimum time for which the check stays degraded after an uncorrectable error if persistence mode is off, because an idle GPU then loses its count; 0s: ignore these errors" min:"0s" max:"24h"`
	ECCLife   int           `key:"eccLife" doc:"report degraded when a GPU has had this many uncorrectable errors in its lifetime; 0: off" min:"0"`
}

// Memory is the "gpu-memory" check. It detects GPU memory errors.
//
// It reads from NVML pending and failed row remappings (Ampere and newer), pending page retirements (older GPUs), and
// the counts of uncorrectable errors since the driver was loaded and over the GPU's lifetime. Uncorrectable errors and a
// storm of corrected ones are reported until the GPU is reset. Each of the permanentFaults is
// reported until the GPU reports otherwise or the host reboots, even if the GPU stops responding.
var Memory = probes.Define(probes.Kind{
	Name:        "gpu-memory",
	Condition:   condition,
	Description: "Checks GPU memory for pending, failed or too many row remappings and page retirements, pending repairs, unrepairable memory, uncorrectable errors, and storms of corrected errors.",
	Reads:       "remapped rows, retired pages, the repair status, ECC error counts and the SRAM error status from NVML",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     memoryReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	DependsOn:   []string{checkNVML},
}, func() MemoryOptions { return MemoryOptions{ECCWindow: time.Hour} }, func(env probes.Env, o MemoryOptions) probes.Probe {
	l := &memoryProbe{sampler: &sampler{machine: env.NVIDIA}, baselines: env.Baselines, MemoryOptions: o, errors: map[string]eccErrors{}}
	l.replacements = env.Replacements
	l.baselines.Load(memoryBaseline, &l.errors)
	for i, f := range permanentFaults {
		l.baselines.Load(f.baseline, &l.faulty[i])
	}
	return l
})

// memoryBaseline is the baseline key for the error counts.
const memoryBaseline = "gpu-memory"

// permanentFaults are the faults that no reset cures. reports is true if a sample shows whether the GPU has the fault.
var permanentFaults = [...]struct {
	reason, baseline string
	reports          func(protocol.Device) bool
}{
	{RowRemapFailed, "gpu-memory/rows", func(d protocol.Device) bool { return d.RemappedRows != nil }},
	{SRAMThresholdExceeded, "gpu-memory/sram", func(d protocol.Device) bool { return d.SRAMThresholdExceeded != nil }},
	{GPUMemoryUnrepairable, "gpu-memory/unrepairable", func(d protocol.Device) bool { return d.MemoryUnrepairable != nil }},
}

type memoryProbe struct {
	*sampler
	baselines    *baselines.Store
	replacements *probes.Replacements
	memoryEvaluator
}

func (p *memoryProbe) Run(ctx context.Context) health.Result {
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	for _, address := range p.replacements.Take(memoryBaseline) {
		p.forget(address)
	}
	r := p.evaluate(sample.Devices, time.Now())
	p.baselines.Save(memoryBaseline, p.errors)
	for i, f := range permanentFaults {
		p.baselines.Save(f.baseline, p.faulty[i])
	}
	return unknownIfCallsFailed(memoryReasons, r, sample.Devices, "nvmlDeviceGetRemappedRows", "nvmlDeviceGetRetiredPages", "nvmlDeviceGetEccMode", "nvmlDeviceGetTotalEccErrors", "nvmlDeviceGetSramEccErrorStatus", callFields)
}

// memoryEvaluator tracks the error counts of each GPU.
type memoryEvaluator struct {
	MemoryOptions
	errors map[string]eccErrors // keyed by PCI address
	// faulty lists, for each of the permanentFaults, the GPUs whose last report had it.
	faulty [len(permanentFaults)][]string
}

type eccErrors struct {
	Count uint64 `json:"count"`
	// LastIncrease is when Count last increased, or zero if it never did.
	LastIncrease time.Time `json:"grew"`
}

func (e *memoryEvaluator) forget(address string) {
	matches := func(other string) bool { return other == address }
	delete(e.errors, address)
	for i := range e.faulty {
		e.faulty[i] = slices.DeleteFunc(e.faulty[i], matches)
	}
}

func (e *memoryEvaluator) evaluate(devices []protocol.Device, now time.Time) health.Result {
	broken := map[string][]string{}
	for _, d := range devices {
		for _, reason := range e.findProblems(d, now) {
			broken[reason] = append(broken[reason], d.PCI)
		}
	}
	for i, f := range permanentFaults {
		e.faulty[i] = slices.Concat(broken[f.reason], notReporting(e.faulty[i], devices, f.reports))
		broken[f.reason] = e.faulty[i]
	}
	var faults []health.Result
	for _, r := range memoryReasons {
		if list := broken[r.Name]; len(list) > 0 {
			faults = append(faults, probes.ResultFor(memoryReasons, r.Name, "GPU %s: %s", joinSorted(list), r.Description).About(addressesIn(list)...))
		}
	}
	if fault, found := firstFault(memoryReasons, faults); found {
		return fault
	}
	var unread []string
	for _, d := range devices {
		if hides, _ := HidesRows(d); hides {
			unread = append(unread, d.PCI)
		}
	}
	if len(unread) > 0 {
		return probes.OK("no GPU reports a memory fault; the remapped rows of GPU %s were not read, as under MIG, so gpu-xid reports them", joinSorted(unread))
	}
	return probes.OK("no GPU has a memory fault")
}

// HidesRows reports whether NVML has neither the remapped rows nor the retired pages of a GPU, as under MIG. known is false if a call
// has failed.
func HidesRows(d protocol.Device) (hides, known bool) {
	known = findFailure(d, "nvmlDeviceGetRemappedRows", "nvmlDeviceGetRetiredPages") == nil
	return known && d.RemappedRows == nil && d.RetirementPending == nil, known
}

// notReporting returns the addresses whose GPU is not among devices, or does not report a value.
func notReporting(addresses []string, devices []protocol.Device, reports func(protocol.Device) bool) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
		return slices.ContainsFunc(devices, func(d protocol.Device) bool { return d.PCI == address && reports(d) })
	})
}

// findProblems returns the reasons that apply to one GPU's memory.
func (e *memoryEvaluator) findProblems(d protocol.Device, now time.Time) []string {
	var problems []string
	if d.RemappedRows != nil && d.RemappedRows.Failed {
		problems = append(problems, RowRemapFailed)
	}
	if d.SRAMThresholdExceeded != nil && *d.SRAMThresholdExceeded {
		problems = append(problems, SRAMThresholdExceeded)
	}
	if d.MemoryUnrepairable != nil && *d.MemoryUnrepairable {
		problems = append(problems, GPUMemoryUnrepairable)
	}
	if d.RepairPending {
		problems = append(problems, GPURepairPending)
	}
	if d.RemappedRows != nil && d.RemappedRows.Pending {
		problems = append(problems, RowRemapPending)
	}
	if d.RetirementPending != nil && *d.RetirementPending {
		problems = append(problems, PageRetirementPending)
	}
	if d.RemappedRows != nil && d.RemappedRows.Uncorrectable >= remappedRowsLimit || d.RetiredPages >= retiredPagesLimit {
		problems = append(problems, TooManyRowsRemapped)
	}
	if d.ECC != nil {
		problems = append(problems, e.findECCProblems(d, now)...)
	}
	return problems
}

func (e *memoryEvaluator) findECCProblems(d protocol.Device, now time.Time) (problems []string) {
	if d.ECC.Corrected >= correctedErrorsLimit {
		problems = append(problems, CorrectedECCStorm)
	}
	if d.ECC.Volatile != nil && e.hasUncorrectedErrors(d, now) {
		problems = append(problems, ECCErrors)
	}
	if d.ECC.Aggregate != nil && e.ECCLife > 0 && *d.ECC.Aggregate >= uint64(e.ECCLife) {
		problems = append(problems, ECCErrorsOverLife)
	}
	return problems
}

// hasUncorrectedErrors records a GPU's volatile count and reports whether it has had errors since its last reset.
// Without persistence mode, a count of zero does not show a reset, so the errors last for at least the window.
func (e *memoryEvaluator) hasUncorrectedErrors(d protocol.Device, now time.Time) bool {
	seen := e.errors[d.PCI]
	if *d.ECC.Volatile > seen.Count {
		seen.LastIncrease = now
	}
	seen.Count = *d.ECC.Volatile
	e.errors[d.PCI] = seen
	mayHaveLostCount := d.Persistence != nil && !*d.Persistence && now.Sub(seen.LastIncrease) < e.ECCWindow
	return e.ECCWindow > 0 && (seen.Count > 0 || mayHaveLostCount)
}
