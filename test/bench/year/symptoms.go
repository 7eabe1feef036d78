package year

import (
	"cmp"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/fleet"
)

// part is what a technician replaces.
type part int

const (
	// internalPart has no serial number, and the host must be off to replace it.
	internalPart part = iota
	// fanPart and supplyPart are redundant, and are replaced while the host runs.
	fanPart
	supplyPart
	// cable has no serial number, and its fault names the card.
	cable
	gpu
	card
	// mainboard stops the host when it fails.
	mainboard
)

func (p part) hasSerial() bool { return p == gpu || p == card || p == mainboard }

func (p part) isRedundant() bool { return p == fanPart || p == supplyPart }

func (p part) needsBoot() bool { return !p.isRedundant() && p != cable }

// address returns the PCI address or the sensor of the part in a slot, or "".
func (p part) address(slot int) string {
	switch p {
	case gpu:
		return fleet.GPUAddress(slot)
	case card, cable:
		return fleet.CardAddress(slot)
	case fanPart:
		return fmt.Sprintf("FAN%d", slot)
	case supplyPart:
		return fmt.Sprintf("PSU%d", slot)
	default:
		return ""
	}
}

// symptom is how a type of fault appears to the agent. No check sees the zero value.
type symptom struct {
	part part
	// halts is true for a broken GPU or a dead link, on which a job makes no progress. It does not depend on Fettle's classes.
	halts bool
	// slows is true for a slow link or a hot GPU, on which a job loses the share slowdown.
	slows bool
	// row is the fault type in the table of docs/guides/hardware.md, each row of which has a test with the real check.
	row, check, reason string
	// lasting replaces the reason after lastingTime in one boot.
	lasting string
	// hiddenFor is not 0 if a boot hides the fault. It returns this long after the start of the next job.
	hiddenFor time.Duration
	// unnamed is true if the check cannot name the part.
	unnamed bool
	// missing is the kind of device of which the host has one less.
	missing string
}

const (
	lastingTime = 5 * time.Minute
	xidCheck    = "gpu-xid"
	fatalXid    = "XidFatal"
)

func hardware(class, desc string) faultType { return faultType{hardwareLevel, class, desc} }

// symptoms is model-labelled, because the trace has no logs.
var symptoms = map[faultType]symptom{
	hardware("CPU", "Machine Check Exception ( Uncorrectable )"): {part: internalPart, halts: true, row: "CPU | Uncorrectable machine check", check: "kernel-log", reason: "HardwareError", hiddenFor: errorTime},

	hardware("Fan", "Speed Critical (Sensor)"): {part: fanPart, row: "Fan | Critical speed", check: "bmc", reason: "FanRedundancyLost"},
	hardware("Fan", "Redundancy Lost"):         {part: fanPart, row: "Fan | Redundancy lost", check: "bmc", reason: "FanRedundancyLost"},

	hardware("GPU", "GPU DBE(Double Bit ECC) > Threshold"): {part: gpu, halts: true, row: "GPU | Double-bit errors", check: "gpu-memory", reason: "ECCErrors", hiddenFor: errorTime},
	hardware("GPU", "GPU SBE(Single Bit ECC) > Threshold"): {part: gpu, row: "GPU | Single-bit errors", check: "gpu-memory", reason: "CorrectedECCStorm", hiddenFor: errorTime},
	hardware("GPU", "GPU Lost"):                            {part: gpu, halts: true, row: "GPU | Lost", check: "gpu-devices", reason: "GPULost"},
	hardware("GPU", "GPU device not found"):                {part: gpu, halts: true, row: "GPU | Device not found", check: "gpu-pci", reason: "GPUCountLow", missing: "GPUs"},
	hardware("GPU", "GPU device unknow error"):             {part: gpu, halts: true, row: "GPU | Unknown error", check: "gpu-devices", reason: "GPUUnknownError"},
	hardware("GPU", "GPU xid Error"):                       {part: gpu, halts: true, row: "GPU | Xid error", check: xidCheck, reason: "XidRebootRequired", hiddenFor: errorTime},
	hardware("GPU", "nvidia-smi Timeout"):                  {part: gpu, halts: true, row: "GPU | `nvidia-smi` timeout", check: "gpu-nvml", reason: "NVMLHung", unnamed: true},
	hardware("GPU", "GPU PCI link width low"):              {part: gpu, slows: true, row: "GPU | PCI link width low", check: "gpu-pci", reason: "PCIeLinkNarrow"},
	hardware("GPU", "GPU Temperature High"):                {part: gpu, slows: true, row: "GPU | Temperature high", check: "gpu-temperature", reason: "GPUTooHot", lasting: "GPUOverheating", hiddenFor: heatTime},

	hardware("NIC", "NIC Lost"):               {part: card, halts: true, row: "NIC | Lost", check: "infiniband", reason: "InfiniBandPortLost", missing: "InfiniBand ports"},
	hardware("NIC", "NIC Link Speed low"):     {part: card, slows: true, row: "NIC | Link speed low", check: "infiniband", reason: "InfiniBandPortSlow"},
	hardware("NIC", "NIC PCI link Width low"): {part: card, slows: true, row: "NIC | PCI link width low", check: "infiniband", reason: "PCIeLinkNarrow"},
	hardware("NIC", "Rnic Gid Error"):         {part: card, halts: true, row: "NIC | GID error", check: "infiniband", reason: "RoCEGIDMissing"},

	hardware("Parameter Plane Cable", "Link Down"): {part: cable, halts: true, row: "Cable of the GPUs' network | Link down", check: "infiniband", reason: "InfiniBandPortLost"},

	hardware("Power Supply", "Power Supply Failure detected"): {part: supplyPart, row: "Power supply | Failure", check: "bmc", reason: "PowerRedundancyLost"},
	hardware("Power Supply", "Redundancy Lost"):               {part: supplyPart, row: "Power supply | Redundancy lost", check: "bmc", reason: "PowerRedundancyLost"},

	hardware("CPU", "Configuration Error"):         {},
	hardware("GPU", "GPU P2P Bandwidth Low"):       {part: gpu, slows: true},
	hardware("GPU", "Silent Data Corruption"):      {part: gpu, halts: true},
	hardware("Motherboard", "Motherboard Failed"):  {part: mainboard},
	hardware("Motherboard Battery", "Low"):         {},
	hardware("Other Failures", "Unknown Error"):    {},
	hardware("RAID Card", "Bus Correctable error"): {},
	hardware("Riser Card", "RiserCard Fault"):      {},
}

func (s symptom) isSeen() bool { return s.check != "" }

func (s symptom) finalReason() string { return cmp.Or(s.lasting, s.reason) }

// stopsJobs reports whether a check sees the fault, and its node should take no new job.
func (s symptom) stopsJobs() bool {
	return s.isSeen() && declared(s.check, s.finalReason()).Class.StopsJobs()
}

// needsRepair reports whether the fault lasts until Fettle or a person ends it. The trace ends all others.
func (s symptom) needsRepair() bool { return s.stopsJobs() || s.part.isRedundant() }

func (s symptom) isRemembered() bool { return declared(s.check, s.reason).OutlivesReboot }

// delay returns how long the check takes to confirm a new fault.
func (s symptom) delay() time.Duration {
	kind := fleet.CheckKind(s.check)
	return kind.Interval * time.Duration(max(kind.Thresholds.Failure, 2))
}

func declared(check, reason string) reasons.Reason {
	return fleet.CheckKind(check).Reasons.Find(reason)
}
