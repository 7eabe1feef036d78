// Package parts follows GPUs, RDMA cards and disks by their identity: which ones a fault names, which were replaced, and where a
// failed one is now. It is pure.
package parts

import (
	"cmp"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Of returns the parts of a host. hardware may be nil.
func Of(hardware *fettlev1alpha1.HostHardware) (all []fettlev1alpha1.Part) {
	if hardware == nil {
		return nil
	}
	add := func(kind fettlev1alpha1.PartKind, groups []fettlev1alpha1.DeviceGroup) {
		for _, g := range groups {
			for _, d := range g.Devices {
				all = append(all, fettlev1alpha1.Part{Kind: kind, HostDevice: d, Model: g.Model, PartNumber: g.PartNumber, Firmware: g.Firmware})
			}
		}
	}
	add(fettlev1alpha1.PartGPU, hardware.GPUs)
	add(fettlev1alpha1.PartRDMACard, hardware.RDMACards)
	add(fettlev1alpha1.PartDisk, hardware.Disks)
	return all
}

// ID returns the serial number of a part, or else its UUID, or "".
func ID(p fettlev1alpha1.Part) string { return cmp.Or(p.Serial, p.UUID) }

// Same reports whether two parts are known to be one board.
func Same(a, b fettlev1alpha1.Part) bool {
	same, known := compare(a, b)
	return same && known
}

// Differ reports whether two parts are known to be two boards.
func Differ(a, b fettlev1alpha1.Part) bool {
	same, known := compare(a, b)
	return !same && known
}

// compare uses an identifier that both parts have, because a Host can omit either. GPUs on one board can share its serial, and the
// functions of one card have their own GUIDs.
func compare(a, b fettlev1alpha1.Part) (same, known bool) {
	serials := a.Serial != "" && b.Serial != ""
	uuids := a.UUID != "" && b.UUID != ""
	switch {
	case a.Kind != b.Kind:
		return false, true
	case serials && uuids && a.Kind == fettlev1alpha1.PartGPU:
		return a.Serial == b.Serial && a.UUID == b.UUID, true
	case serials:
		return a.Serial == b.Serial, true
	}
	return a.UUID == b.UUID, uuids
}

// Contains reports whether a list has the board of a part.
func Contains(list []fettlev1alpha1.Part, p fettlev1alpha1.Part) bool {
	return slices.ContainsFunc(list, func(other fettlev1alpha1.Part) bool { return Same(p, other) })
}

// IsNamed reports whether a subject of a check is a device or one of its ports.
func IsNamed(d fettlev1alpha1.HostDevice, subject string) bool {
	device, _, _ := strings.Cut(subject, "/")
	return device != "" && (strings.EqualFold(device, d.Address) || device == d.Name || device == d.UUID)
}

// Named returns the parts that the subjects of checks name. If another part has taken the address or the name of a missing one,
// the missing one is meant.
func Named(hardware *fettlev1alpha1.HostHardware, subjects []string) (named []fettlev1alpha1.Part) {
	all := Of(hardware)
	for _, subject := range subjects {
		var found *fettlev1alpha1.Part
		for i, p := range all {
			if p.Kind == fettlev1alpha1.PartDisk { // the next boot can give its name to any other disk
				p.Name = ""
			}
			if IsNamed(p.HostDevice, subject) && (found == nil || p.State == fettlev1alpha1.DeviceMissing) {
				found = &all[i]
			}
		}
		if found != nil && !slices.Contains(named, *found) {
			named = append(named, *found)
		}
	}
	return named
}

// Present returns the parts whose identity is current.
func Present(hardware *fettlev1alpha1.HostHardware) []fettlev1alpha1.Part {
	return slices.DeleteFunc(Of(hardware), func(p fettlev1alpha1.Part) bool { return p.State != "" || ID(p) == "" })
}

// Place returns where a part is, such as "RDMA card 0000:82:00.0, mlx5_2, slot 11".
func Place(p fettlev1alpha1.Part) string {
	place := Noun(p.Kind) + " " + p.Address
	if p.Name != "" {
		place += ", " + p.Name
	}
	if p.Slot != "" {
		place += ", slot " + p.Slot
	}
	return place
}

// Noun returns a kind as a word in a sentence.
func Noun(kind fettlev1alpha1.PartKind) string {
	switch kind {
	case fettlev1alpha1.PartRDMACard:
		return "RDMA card"
	case fettlev1alpha1.PartDisk:
		return "disk"
	case fettlev1alpha1.PartSystem:
		return "system"
	}
	return string(kind)
}

// Collect adds the parts of a host to the evidence of a fault with these subjects. hardware may be nil.
func Collect(e *fettlev1alpha1.Evidence, hardware *fettlev1alpha1.HostHardware, subjects []string) {
	if hardware == nil {
		return
	}
	e.System = hardware.System
	e.Location = hardware.Location
	e.GPUDriver = hardware.GPUDriver
	e.Truncated = hardware.Omitted > 0
	e.FaultyParts = Named(hardware, subjects)
	for _, p := range Of(hardware) {
		if !slices.Contains(e.FaultyParts, p) {
			e.OtherParts = append(e.OtherParts, fettlev1alpha1.Part{Kind: p.Kind, HostDevice: p.HostDevice})
		}
	}
}
