package hardware

import (
	"cmp"
	"encoding/json"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Limits of the hardware in a Host. The size of its JSON form is limited by the larger of maxSize and maxSizePerGPU for
// each GPU. The CRD enforces maxDevices too.
const (
	maxSize       = 4 << 10
	maxSizePerGPU = 512
	maxDevices    = 256
	// maxDisks is a limit of its own, so that disks do not displace other parts.
	maxDisks = 32
)

// Fit returns a copy that meets the limits of a Host. If necessary, it leaves out the GUIDs of cards that have a serial,
// and then devices.
func Fit(full *fettlev1alpha1.HostHardware) *fettlev1alpha1.HostHardware {
	h := full.DeepCopy()
	for len(fettlev1alpha1.DevicesIn(h.Disks)) > maxDisks {
		h.Disks = omitOne(h.Disks)
	}
	limit := max(maxSize, maxSizePerGPU*len(fettlev1alpha1.DevicesIn(h.GPUs)))
	if fits(h, limit) {
		return h
	}
	for _, d := range fettlev1alpha1.DevicesIn(h.RDMACards) {
		if d.Serial != "" {
			d.UUID = ""
		}
	}
	for _, groups := range []*[]fettlev1alpha1.DeviceGroup{&h.RDMACards, &h.GPUs} {
		for len(*groups) > 0 && !fits(h, limit) {
			*groups = omitOne(*groups)
			h.Omitted++
		}
	}
	return h
}

func fits(h *fettlev1alpha1.HostHardware, limit int) bool {
	withoutDisks := *h
	withoutDisks.Disks = nil
	encoded, _ := json.Marshal(withoutDisks) // it has only strings and numbers
	return len(encoded) <= limit && len(fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards)) <= maxDevices
}

// omitOne removes a function of the card that has the most. A part that may need replacing is the last to go.
func omitOne(groups []fettlev1alpha1.DeviceGroup) []fettlev1alpha1.DeviceGroup {
	devices := fettlev1alpha1.DevicesIn(groups)
	functions := map[string]int{}
	for _, d := range devices {
		functions[cmp.Or(d.Serial, d.Address)]++
	}
	redundancy := func(d *fettlev1alpha1.HostDevice) int {
		if d.State != "" {
			return 0
		}
		return functions[cmp.Or(d.Serial, d.Address)]
	}
	omitted := *slices.MaxFunc(devices, func(a, b *fettlev1alpha1.HostDevice) int {
		return cmp.Or(cmp.Compare(redundancy(a), redundancy(b)), cmp.Compare(a.Address, b.Address))
	})
	for i, g := range groups {
		if at := slices.Index(g.Devices, omitted); at >= 0 {
			groups[i].Devices = slices.Delete(g.Devices, at, at+1)
			break
		}
	}
	return slices.DeleteFunc(groups, func(g fettlev1alpha1.DeviceGroup) bool { return len(g.Devices) == 0 })
}
