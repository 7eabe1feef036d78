package command

import (
	"cmp"
	"fmt"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// systemLine returns a line such as "Dell Inc. PowerEdge XE9680, serial J7QX4Z3, BIOS 2.2.7".
func systemLine(s fettlev1alpha1.HostSystem, fromFile bool) string {
	model := cmp.Or(strings.TrimSpace(s.Vendor+" "+s.Model), "model unknown")
	serial := choose(fromFile, "serials are not in the status file", "serial "+cmp.Or(s.Serial, "unknown"))
	return model + ", " + serial + ", BIOS " + cmp.Or(s.BIOSVersion, "unknown")
}

// hardwareTable returns a table of the GPUs, RDMA cards and disks, or "" if there are none.
func hardwareTable(h *fettlev1alpha1.HostHardware) string {
	if h == nil || len(h.GPUs)+len(h.RDMACards)+len(h.Disks) == 0 {
		return ""
	}
	return "\nDEVICE\tADDRESS\tSTATE\tSLOT\tSERIAL\tUUID\tFIRMWARE\tMODEL\n" + deviceRows("GPU", h.GPUs) + deviceRows("RDMA", h.RDMACards) +
		deviceRows("disk", h.Disks)
}

func deviceRows(kind string, groups []fettlev1alpha1.DeviceGroup) string {
	var b strings.Builder
	for _, g := range groups {
		model := g.Model + choose(g.PartNumber == "", "", " ("+g.PartNumber+")")
		for _, d := range g.Devices {
			b.WriteString(cmp.Or(d.Name, kind))
			for _, cell := range []string{d.Address, cmp.Or(string(d.State), "Present"), d.Slot, d.Serial, d.UUID, g.Firmware, model} {
				fmt.Fprintf(&b, "\t%s", cmp.Or(cell, "-"))
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}
