package hardware

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// pairings decide which known part a found one continues or replaces, with the strongest evidence first. Identifiers
// precede addresses, because the firmware may renumber the bus when a card is gone. The functions of a card share a
// serial.
var pairings = []func(known, found part) bool{
	func(k, f part) bool { return agree(k.UUID, f.UUID) && k.Address == f.Address },
	func(k, f part) bool { return agree(k.UUID, f.UUID) },
	func(k, f part) bool { return agree(k.Serial, f.Serial) && k.Address == f.Address },
	func(k, f part) bool { return agree(k.Serial, f.Serial) },
	func(k, f part) bool { return takesPlaceOf(k, f) && !k.missing() },
	takesPlaceOf,
	// The replacement is in another slot, or a hypervisor has given it another address.
	func(k, f part) bool { return agree(k.PCIID, f.PCIID) && (f.identified() || !k.identified()) },
}

func takesPlaceOf(known, found part) bool {
	return known.Address == found.Address && (found.identified() || known.PCIID == found.PCIID)
}

func agree(a, b string) bool { return a != "" && a == b }

func conflict(a, b string) bool { return a != "" && b != "" && a != b }

// merge returns the found parts, completed from the known ones, and the known parts that have vanished.
func merge(known, found []part) (present, vanished []part) {
	// A part that is identified for the first time may prove to be one that has moved, or the replacement of one.
	known = slices.DeleteFunc(slices.Clone(known), func(k part) bool {
		return !k.identified() && slices.ContainsFunc(found, func(f part) bool { return f.Address == k.Address && f.identified() })
	})
	namesInUse := map[string]bool{}
	for _, f := range found {
		namesInUse[f.Name] = true
	}
	for _, pairs := range pairings {
		var unpaired []part
		for _, f := range found {
			at := slices.IndexFunc(known, func(k part) bool { return k.Kind == f.Kind && pairs(k, f) })
			if at < 0 {
				unpaired = append(unpaired, f)
				continue
			}
			if namesInUse[known[at].Name] { // names shift when the driver fails to start a card
				known[at].Name = f.Name
			}
			present = append(present, update(known[at], f))
			known = slices.Delete(known, at, at+1)
		}
		found = unpaired
	}
	for i := range known {
		known[i].State = fettlev1alpha1.DeviceMissing
	}
	return append(present, found...), known
}

// update adds to a found part what can no longer be read. A replacement inherits nothing.
func update(known, found part) part {
	if known.identified() && !found.identified() {
		if !found.awaitsSample || known.missing() {
			known.State = cmp.Or(found.State, fettlev1alpha1.DeviceUnreadable)
		}
		return known
	}
	if found.identified() && !isSamePart(known, found) {
		return found
	}
	if found.awaitsSample && known.Serial != "" && known.State == fettlev1alpha1.DeviceUnreadable {
		found.State = known.State // the driver also has the UUID of a GPU that NVML has lost
	}
	found.Name = cmp.Or(found.Name, known.Name)
	found.Serial = cmp.Or(found.Serial, known.Serial)
	found.UUID = cmp.Or(found.UUID, known.UUID)
	found.Model = cmp.Or(found.Model, known.Model)
	found.BoardID = cmp.Or(found.BoardID, known.BoardID)
	found.PartNumber = cmp.Or(found.PartNumber, known.PartNumber)
	found.Firmware = cmp.Or(found.Firmware, known.Firmware)
	found.Module = cmp.Or(found.Module, known.Module)
	return found
}

func isSamePart(a, b part) bool {
	return agree(a.Serial, b.Serial) || agree(a.UUID, b.UUID) && !conflict(a.Serial, b.Serial)
}

// replaced returns the known parts that are no longer listed, and whose address another part has.
func replaced(known, now []part) (old []fettlev1alpha1.HostDevice) {
	for _, k := range known {
		listed := slices.ContainsFunc(now, func(p part) bool { return isSamePart(k, p) })
		taken := slices.ContainsFunc(now, func(p part) bool {
			return p.Address == k.Address && (conflict(k.Serial, p.Serial) || conflict(k.UUID, p.UUID))
		})
		if taken && !listed {
			old = append(old, k.HostDevice)
		}
	}
	return old
}

// sortByAddress keeps the order of parts that have the same address.
func sortByAddress(parts []part) []part {
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(a.Address, b.Address) })
	return parts
}
