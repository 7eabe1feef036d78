package main

import (
	"fmt"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/probes/bmc"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fleet"
)

// fault is a kind of hardware fault that the user can cause.
type fault struct {
	name, description string
	symptom           fettlev1alpha1.HostCheck
	rebootCures       bool
	// part is the PCI address of what the technician replaces. It is empty for a part that is swapped while the host runs.
	part string
	// age dates the fault back, so that its ticket needs no wait.
	age time.Duration
}

// linkCard is the only part with an address that is no GPU.
var linkCard = fleet.CardAddress(2)

var faults = []fault{
	{
		name: "gpu", description: "a GPU falls off the bus; a reboot cures it", rebootCures: true, part: fleet.GPUAddress(3),
		symptom: symptom("gpu-pci", gpu.GPUFellOffTheBus, "PCI configuration space reads all ones: %s", fleet.GPUAddress(3)),
	},
	{
		name: "memory", description: "a GPU's memory fails; it needs a new GPU", part: fleet.GPUAddress(6),
		symptom: symptom("gpu-memory", gpu.RowRemapFailed, "GPU %s: a faulty GPU memory row could not be remapped to a spare row", fleet.GPUAddress(6)),
	},
	{
		name: "link", description: "an InfiniBand port loses its link; it needs a new card", part: linkCard,
		symptom: symptom("infiniband", gpu.InfiniBandPortLost, "the GPUs have lost ports: %s at "+linkCard+" (Polling)", "mlx5_2/1"),
	},
	{
		name: "fan", description: "a fan stopped half an hour ago; the node keeps working", age: ticket.After,
		symptom: symptom("bmc", bmc.FanRedundancyLost, "one fan has failed, or the fans are not fully redundant: %s", "FAN3"),
	},
	{
		name: "fans", description: "two fans stop; it needs new fans",
		symptom: symptom("bmc", bmc.FanFailed, "a fan has failed or is critically slow, and there is no reserve: %s", "FAN7", "FAN8"),
	},
}

// brokenDriver is the symptom of a node that has booted with badDriverVersion.
var brokenDriver = symptom("gpu-driver", gpu.DriverNotLoaded, "the kernel module %s is not loaded", "nvidia")

func symptom(check, reason, format string, subjects ...string) fettlev1alpha1.HostCheck {
	failure := fleet.Failure(check, reason, subjects...)
	failure.Message = fmt.Sprintf(format, strings.Join(subjects, ", "))
	return failure
}

func faultList() string {
	var lines []string
	for _, f := range faults {
		lines = append(lines, fmt.Sprintf("  %-8s%s", f.name, f.description))
	}
	return strings.Join(lines, "\n")
}
