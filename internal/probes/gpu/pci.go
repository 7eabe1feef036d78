package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-pci check.
const (
	GPUFellOffTheBus = "GPUFellOffTheBus"
	GPUCountLow      = "GPUCountLow"
	NVSwitchCountLow = "NVSwitchCountLow"
	PCIeLinkNarrow   = "PCIeLinkNarrow"
)

var gpuCountLow = reasons.Reason{Name: GPUCountLow, Severity: reasons.Degraded, Class: reasons.NeedsService, Shortage: true, Description: "the host has fewer GPUs than its board is built for, or than it had in an earlier boot", Remedy: reasons.Reboot("power-cycle the host"), Action: "inspect the board, and reseat or replace the missing GPU", Command: inventory.AcceptCommand}

var pcieLinkNarrow = reasons.Reason{Name: PCIeLinkNarrow, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "the PCIe link of a card, or of a PCIe switch above it, uses fewer lanes than both of its ends support", Action: "switch the host off, and reseat the card and its riser, or the board and cables of the switch if the message names an uplink", Command: inventory.AcceptCommand}

// pciReasons are part of the public API.
var pciReasons = reasons.Table{
	gpuMissing,
	{Name: GPUFellOffTheBus, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "a GPU or NVSwitch has stopped responding on the PCI bus: its configuration space reads all ones", Remedy: reasons.Reboot("drain the node and power-cycle it, because a reboot may not recover the device"), Action: "reseat or replace the device, and inspect its slot and power cables"},
	gpuCountLow,
	{Name: NVSwitchCountLow, Severity: reasons.Degraded, Class: reasons.NeedsService, Shortage: true, Description: "the host has fewer NVSwitches than its board is built for, or than it had in an earlier boot", Remedy: reasons.Reboot("power-cycle the host"), Action: "inspect the board of the missing NVSwitch", Command: inventory.AcceptCommand},
	pcieLinkNarrow,
	pciUnreadable,
}

// PCIOptions configures the gpu-pci check.
type PCIOptions struct {
	GPUs      int      `key:"gpus" doc:"expected number of GPUs, including those passed through to virtual machines; 0: all GPUs seen since boot" min:"0" max:"64"`
	Addresses []string `key:"addresses" doc:"PCI addresses that must have a GPU, e.g. 0000:17:00.0"`
}

// Validate reports invalid PCI addresses.
func (o PCIOptions) Validate(report func(what, allowed string, keys ...string)) {
	validateAddresses(o.Addresses, "addresses", report)
}

// PCI is the "gpu-pci" check. It verifies that the host's GPUs are present on the PCI bus and respond. It needs no
// driver.
//
// Under /sys/bus/pci/devices it reads each device's vendor (0x10de) and class (0x0300 and 0x0302 are GPUs, 0x0680 is an
// NVSwitch), and the first four bytes of each NVIDIA device's configuration space. A device bound to vfio-pci or a
// similar driver is passed through to a virtual machine: it counts as present and is not checked further. Suspended
// devices are not woken. AMD Instinct GPUs are counted, and their link width is read.
//
// A GPU that was seen since boot and then disappears is reported until it returns or the host reboots. The
// expected count or addresses, if configured, take precedence over the GPUs seen. Otherwise a GPU that is missing since
// boot is inferred from the board and from earlier boots, and is only degraded.
var PCI = probes.Define(probes.Kind{
	Name:        pciCheck,
	Condition:   condition,
	Description: "Checks that the host's NVIDIA GPUs, NVSwitches and AMD Instinct GPUs are on the PCI bus, that the GPUs have all their lanes, and that the NVIDIA devices respond. It needs no driver.",
	Reads:       "vendor, class, device, the link width and the first bytes of config under /sys/bus/pci/devices",
	Needs:       "the host's /sys",
	Costs:       "a directory listing and a few small file reads per GPU",
	Reasons:     pciReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 2},
}, func() PCIOptions { return PCIOptions{} }, func(env probes.Env, o PCIOptions) probes.Probe {
	l := &pciProbe{machine: env.NVIDIA, baselines: env.Baselines, inventory: env.Inventory, lanes: newLaneChecker(env), PCIOptions: o, seen: map[string]bool{}}
	l.baselines.Load(pciBaseline, &l.seen)
	l.baselines.Load(switchesBaseline, &l.switchesSeen)
	return l
})

const (
	pciCheck = "gpu-pci"
	// pciBaseline is the baseline key for the GPU addresses seen, and switchesBaseline for the number of NVSwitches.
	pciBaseline      = "gpu-pci"
	switchesBaseline = "gpu-pci/switches"
	// gpusKind and switchesKind are keys of the inventory.
	gpusKind     = "GPUs"
	switchesKind = "NVSwitches"
)

type pciProbe struct {
	machine   *nvidia.System
	baselines *baselines.Store
	inventory *inventory.Store
	lanes     laneChecker
	PCIOptions
	// seen holds the addresses of all GPUs seen since boot.
	seen map[string]bool
	// switchesSeen is the highest number of NVSwitches since boot.
	switchesSeen int
}

func (p *pciProbe) Run(context.Context) health.Result {
	found, err := p.machine.Inventory()
	if err != nil {
		return probes.ResultFor(pciReasons, PCIUnreadable, "%v", err)
	}
	present := addresses(slices.Concat(found.GPUs, found.PassedThrough, found.AMD))
	for _, address := range present {
		p.seen[address] = true
	}
	p.baselines.Save(pciBaseline, p.seen)
	inferred := p.inferFault(found, present)
	p.countDevices(len(present), len(found.Switches))
	if len(p.seen) == 0 && p.GPUs == 0 && len(p.Addresses) == 0 && inferred.Verdict == "" {
		return probes.NotApplicable("there is no NVIDIA GPU or AMD Instinct GPU on the PCI bus")
	}
	missing := p.missingGPUs(present)
	var tooFew health.Result
	if len(present)+len(missing) < p.GPUs {
		tooFew = probes.ResultFor(pciReasons, GPUMissing, "%d of %d GPUs are on the PCI bus: %s", len(present), p.GPUs, orNone(joinSorted(present)))
	}
	return health.First(
		deviceFault(pciReasons, GPUMissing, "not on the PCI bus: GPU ", missing),
		tooFew,
		deviceFault(pciReasons, GPUFellOffTheBus, "PCI configuration space reads all ones: ", unresponsiveDevices(found)),
		inferred,
		probes.OK("on the PCI bus: %s", joinSorted(present)),
	)
}

// countDevices records the numbers that the health gate compares.
func (p *pciProbe) countDevices(gpus, switches int) {
	if switches > p.switchesSeen {
		p.switchesSeen = switches
		p.baselines.Save(switchesBaseline, switches)
	}
	p.inventory.Count(gpusKind, inventory.Devices{Name: gpusKind, Check: pciCheck, Present: gpus, SeenSinceBoot: len(p.seen)})
	p.inventory.Count(switchesKind, inventory.Devices{Name: switchesKind, Check: pciCheck, Present: switches, SeenSinceBoot: p.switchesSeen})
}

// gpusBySwitches maps the number of NVSwitches on the PCI bus to the GPUs of such a system: HGX H100 and H200, HGX
// A100, and two boards of HGX-2 or HGX A100.
var gpusBySwitches = map[int]int{4: 8, 6: 8, 12: 16}

// inferFault compares the GPUs and their links with what the board and earlier boots imply. It returns the zero Result
// if they match.
func (p *pciProbe) inferFault(found nvidia.Inventory, present []string) health.Result {
	usedAMD := slices.DeleteFunc(slices.Clone(found.AMD), nvidia.PCIDevice.PassedThrough)
	narrow := p.lanes.narrowLinks("GPU", addresses(slices.Concat(found.GPUs, usedAMD)))
	switches, lostSwitches := p.inventory.ExpectNamed(switchesKind, addresses(found.Switches), switchesByDesign(len(found.Switches), len(present)))
	byDesign := gpusBySwitches[len(found.Switches)]
	if len(present) == 0 { // the fabric manager's own virtual machine has only the switches
		byDesign = 0
	}
	if empty := p.machine.EmptyAMDSockets(found); empty > 0 {
		byDesign = len(present) + empty
	}
	want, lost := p.inventory.ExpectNamed(gpusKind, present, byDesign)
	// Until its driver is loaded, a GPU with a display output may look like a console adapter.
	undriven := slices.DeleteFunc(addresses(found.Display), func(address string) bool { return !slices.Contains(lost, address) })
	lost = slices.DeleteFunc(lost, func(address string) bool { return slices.Contains(undriven, address) })
	var faults []health.Result
	short := want - len(present) - len(undriven)
	if short > len(p.missingGPUs(present)) && p.GPUs == 0 && len(p.Addresses) == 0 {
		faults = append(faults, probes.ResultFor(pciReasons, GPUCountLow, "%d of %d GPUs are on the PCI bus: %s; %s", len(present), want, orNone(joinSorted(present)), inventory.AcceptHint).About(lost...).Counting(short))
	}
	if len(found.Switches) < switches {
		faults = append(faults, probes.ResultFor(pciReasons, NVSwitchCountLow, "%d of %d NVSwitches are on the PCI bus; %s", len(found.Switches), switches, inventory.AcceptHint).About(lostSwitches...).Counting(switches-len(found.Switches)))
	}
	if len(narrow) > 0 {
		faults = append(faults, probes.ResultFor(pciReasons, PCIeLinkNarrow, "narrow PCIe link: GPU %s; %s", joinSorted(narrow), inventory.AcceptHint).About(addressesIn(narrow)...))
	}
	return health.First(faults...)
}

// switchesByDesign returns the NVSwitches of the board that lacks one of them, or 0. A virtual machine with part of a
// board's GPUs may have any number.
func switchesByDesign(switches, gpus int) int {
	if full := gpusBySwitches[switches+1]; full > 0 && gpus > full/2 && gpus <= full {
		return switches + 1
	}
	return 0
}

// missingGPUs returns the expected GPUs that are not present. Unless addresses are configured or the configured count
// is met, all GPUs seen since boot are expected.
func (p *pciProbe) missingGPUs(present []string) []string {
	var missing []string
	if configured := len(p.Addresses) > 0 || p.GPUs > 0 && len(present) >= p.GPUs; !configured {
		for address := range p.seen {
			if !slices.Contains(present, address) {
				missing = append(missing, address)
			}
		}
	}
	for _, text := range p.Addresses {
		if address, err := nvidia.ParseAddress(text); err == nil && !slices.Contains(present, address) {
			missing = append(missing, address)
		}
	}
	return missing
}

func unresponsiveDevices(found nvidia.Inventory) []string {
	var unresponsive []string
	for _, d := range found.GPUs {
		if d.Unresponsive {
			unresponsive = append(unresponsive, "GPU "+d.Address)
		}
	}
	for _, d := range found.Switches {
		if d.Unresponsive {
			unresponsive = append(unresponsive, "NVSwitch "+d.Address)
		}
	}
	return unresponsive
}

func orNone(list string) string {
	if list == "" {
		return "none"
	}
	return list
}
