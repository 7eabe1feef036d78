package protocol

// RequestSample is the line that requests a sample.
const RequestSample = "sample"

// Message is one line of nvmlprobe's output: a step, or a sample.
type Message struct {
	// Step is the call that is about to be made, e.g. "nvmlInit_v2" or "nvmlDeviceGetRemappedRows of 0000:17:00.0".
	Step   string  `json:"step,omitempty"`
	Sample *Sample `json:"sample,omitempty"`
}

// Failure describes a failed call.
type Failure struct {
	// Call is the function's name, or "dlopen".
	Call string `json:"call"`
	Code Code   `json:"code"`
	// Text is the dynamic linker's error message, for dlopen.
	Text string `json:"text,omitempty"`
}

// Sample is the state of all GPUs at one time, as reported by NVML. Fields that a GPU or its driver does not support
// are nil.
type Sample struct {
	// Failed is set if the library could not be loaded or initialized, or could not count its devices. The sample then
	// has no devices.
	Failed *Failure `json:"failed,omitempty"`
	// Driver and Library are the versions that NVML reports.
	Driver  string   `json:"driver,omitempty"`
	Library string   `json:"library,omitempty"`
	Devices []Device `json:"devices,omitempty"`
	// Unreached lists the devices that NVML counts but cannot access.
	Unreached []Unreached `json:"unreached,omitempty"`
}

// Unreached is a device that NVML counts, but whose PCI address it cannot report.
type Unreached struct {
	Index int `json:"index"`
	Failure
}

// Device is one GPU.
type Device struct {
	Index int `json:"index"`
	// PCI is the address in sysfs format.
	PCI  string `json:"pci"`
	UUID string `json:"uuid,omitempty"`
	Name string `json:"name,omitempty"`
	// Serial is the serial number that is printed on the board.
	Serial string `json:"serial,omitempty"`
	// ModuleID is the GPU's position on its baseboard, for example that of an SXM module. It is 0 if it is unknown. A
	// PCIe card reports 1, or 0 with older drivers.
	ModuleID int `json:"moduleID,omitempty"`
	// Platform is zero if the GPU or its driver does not report it.
	Platform Platform `json:"platform,omitzero"`
	// VBIOS is the firmware version, for example 96.00.74.00.0D.
	VBIOS string `json:"vbios,omitempty"`
	// Failures lists the calls that failed, at most once per function. Unsupported calls are not failures.
	Failures []Failure `json:"failures,omitempty"`

	Persistence *bool `json:"persistence,omitempty"`
	// RecoveryAction is NVML field 230. See Recovery.
	RecoveryAction *Recovery `json:"recoveryAction,omitempty"`

	ECC          *ECC          `json:"ecc,omitempty"`
	RemappedRows *RemappedRows `json:"remappedRows,omitempty"`
	// RetirementPending is true if memory pages are pending retirement. It applies to GPUs older than Ampere.
	RetirementPending *bool `json:"retirementPending,omitempty"`
	// RetiredPages is the number of memory pages that such a GPU has retired in its lifetime.
	RetiredPages int `json:"retiredPages,omitempty"`
	// SRAMThresholdExceeded is true if the GPU has had more uncorrectable SRAM errors than NVIDIA allows. It applies to
	// Ampere and newer.
	SRAMThresholdExceeded *bool `json:"sramThresholdExceeded,omitempty"`
	// RepairPending is true if a spare replaces a memory channel or a processing unit (TPC) at the next reset.
	RepairPending bool `json:"repairPending,omitempty"`
	// MemoryUnrepairable is true if the GPU has faulty memory that it cannot replace. It applies to Hopper and newer.
	MemoryUnrepairable *bool `json:"memoryUnrepairable,omitempty"`

	// Links has an entry for each NVLink, which is true if the link is active. It is empty if the GPU has no links.
	Links []bool `json:"links,omitempty"`
	// LinksUnsupported is the number of false entries in Links for links that the driver does not support, although it
	// supports a later one.
	LinksUnsupported int `json:"linksUntold,omitempty"`
	// LinkErrors are the totals of all links since the driver was loaded.
	LinkErrors *LinkErrors `json:"linkErrors,omitempty"`
	Fabric     *Fabric     `json:"fabric,omitempty"`

	// ClockReasons is a bit mask of the reasons for the current clock speeds. See ClockReason.
	ClockReasons *ClockReason `json:"clockReasons,omitempty"`
	// Unlicensed is true if the GPU uses a feature of NVIDIA's vGPU software without a licence.
	Unlicensed  bool         `json:"unlicensed,omitempty"`
	Temperature *Temperature `json:"temperature,omitempty"`
	MIG         *MIG         `json:"mig,omitempty"`
	// Processes are the PIDs of the compute processes on the GPU, in the host's PID namespace.
	Processes []int `json:"processes,omitempty"`
}

// Platform is a GPU's place in a rack (nvmlPlatformInfo_t).
type Platform struct {
	Chassis string `json:"chassis,omitempty"`
	Tray    uint8  `json:"tray"`
	Slot    uint8  `json:"slot"`
}

// Recovery is the action that a GPU needs in order to work again (nvmlDeviceGpuRecoveryAction_t).
type Recovery int

// Recovery actions.
const (
	RecoverNothing       Recovery = 0
	RecoverReset         Recovery = 1
	RecoverReboot        Recovery = 2
	RecoverDrainP2P      Recovery = 3
	RecoverDrainAndReset Recovery = 4
	RecoverIMEX          Recovery = 5
	RecoverBusReset      Recovery = 6
	RecoverSystemReboot  Recovery = 7
)

// ECC holds the counts of a GPU's memory errors.
type ECC struct {
	Enabled bool `json:"enabled"`
	// ChangePending is true if Enabled changes at the next reset.
	ChangePending bool `json:"changePending,omitempty"`
	// Volatile counts uncorrected errors since the last driver load or GPU reset. Aggregate counts them over the GPU's lifetime.
	Volatile  *uint64 `json:"volatile,omitempty"`
	Aggregate *uint64 `json:"aggregate,omitempty"`
	// Corrected counts corrected errors since the last driver load or GPU reset.
	Corrected uint64 `json:"corrected,omitempty"`
}

// RemappedRows describes the memory rows that were replaced by spare rows.
type RemappedRows struct {
	Correctable   int `json:"correctable"`
	Uncorrectable int `json:"uncorrectable"`
	// Pending is true if a row will be remapped at the next reset.
	Pending bool `json:"pending"`
	// Failed is true if a row could not be remapped.
	Failed bool `json:"failed"`
}

// LinkErrors are counters of NVLink errors.
type LinkErrors struct {
	Replay   uint64 `json:"replay"`
	Recovery uint64 `json:"recovery"`
	CRC      uint64 `json:"crc"`
}

// FabricState is the progress of a GPU's registration with the fabric.
type FabricState int

// States of the registration.
const (
	FabricNotSupported FabricState = 0
	FabricNotStarted   FabricState = 1
	FabricInProgress   FabricState = 2
	FabricCompleted    FabricState = 3
)

// Fabric is a GPU's status in the NVLink fabric.
type Fabric struct {
	State FabricState `json:"state"`
	// Status is the result of the registration, once it has completed.
	Status Code `json:"status"`
	// Health is a set of bit fields. See FabricHealth.
	Health FabricHealth `json:"health"`
	// Clique is CLUSTER_UUID.CLIQUE_ID. It is empty if the UUID is zero.
	Clique string `json:"clique,omitempty"`
}

// FabricHealth is nvmlGpuFabricInfo_v2_t's healthMask.
type FabricHealth uint32

func (h FabricHealth) field(shift, width uint32) uint32 { return uint32(h) >> shift & width }

// DegradedBandwidth reports whether the fabric's bandwidth is reduced.
func (h FabricHealth) DegradedBandwidth() bool { return h.field(0, 3) == 1 }

// RouteRecovery reports whether route recovery is in progress.
func (h FabricHealth) RouteRecovery() bool { return h.field(2, 3) == 1 }

// RouteUnhealthy reports whether a route has failed.
func (h FabricHealth) RouteUnhealthy() bool { return h.field(4, 3) == 1 }

// AccessTimeoutRecovery reports whether recovery from an access timeout is in progress.
func (h FabricHealth) AccessTimeoutRecovery() bool { return h.field(6, 3) == 1 }

// LacksPartition reports whether the GPU has no partition. This field is the only one that is false for a fault.
func (h FabricHealth) LacksPartition() bool { return h.field(12, 3) == 2 }

// misconfigurations describes the configuration values of the health mask. 0 means not supported, and 1 means no error.
var misconfigurations = map[uint32]string{
	2: "incorrect system GUID", 3: "incorrect chassis serial number", 4: "no partition", 5: "insufficient NVLinks",
	6: "incompatible GPU firmware", 7: "invalid location", 8: "invalid GPU state",
}

// Misconfigured describes the configuration error, or returns "" if there is none.
func (h FabricHealth) Misconfigured() string {
	switch n := h.field(8, 0xf); {
	case n < 2:
		return ""
	case misconfigurations[n] == "":
		return "unknown configuration error"
	default:
		return misconfigurations[n]
	}
}

// ClockReason is a bit mask of nvmlClocksEventReasons.
type ClockReason uint64

// Reasons for reduced clock speeds.
const (
	ClockIdle         ClockReason = 0x01
	ClockHWSlowdown   ClockReason = 0x08
	ClockSWThermal    ClockReason = 0x20
	ClockHWThermal    ClockReason = 0x40
	ClockHWPowerBrake ClockReason = 0x80
)

// Slowdowns returns descriptions of the reasons that indicate insufficient cooling or power.
func (r ClockReason) Slowdowns() []string {
	var list []string
	for _, s := range []struct {
		bit  ClockReason
		word string
	}{{ClockHWThermal, "hardware thermal slowdown"}, {ClockHWPowerBrake, "hardware power brake"}, {ClockSWThermal, "software thermal slowdown"}} {
		if r&s.bit != 0 {
			list = append(list, s.word)
		}
	}
	if r&ClockHWSlowdown != 0 && r&(ClockHWThermal|ClockHWPowerBrake) == 0 {
		list = append(list, "hardware slowdown")
	}
	return list
}

// Temperature holds a GPU's temperatures and limits, in degrees Celsius. Newer GPUs report a margin, which is the
// distance to the limit, and express their limits as margins too.
type Temperature struct {
	GPU    *int `json:"gpu,omitempty"`
	Memory *int `json:"memory,omitempty"`
	Margin *int `json:"margin,omitempty"`
	// Slowdown and Shutdown are the thresholds at which the hardware intervenes. MemoryMax is the limit for the memory.
	Slowdown  *int `json:"slowdown,omitempty"`
	Shutdown  *int `json:"shutdown,omitempty"`
	MemoryMax *int `json:"memoryMax,omitempty"`
	// SlowdownMargin is the margin at which the hardware slows the GPU down. It is usually negative.
	SlowdownMargin *int `json:"slowdownMargin,omitempty"`
}

// MIG describes how a GPU is partitioned.
type MIG struct {
	Enabled bool `json:"enabled"`
	// Pending is the value of Enabled after the next reset.
	Pending bool `json:"pending"`
	// Profiles lists the profiles of the GPU's MIG devices, for example 1g.10gb.
	Profiles []string `json:"profiles,omitempty"`
	// UUIDs lists the IDs under which a device plugin offers them.
	UUIDs []string `json:"uuids,omitempty"`
}
