package hardware

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// locate returns the location in a sample, which may be nil. A known value stays until all GPUs that report one report another.
func locate(known fettlev1alpha1.HostLocation, sample *protocol.Sample) fettlev1alpha1.HostLocation {
	if sample == nil {
		return known
	}
	var chassis, trays, slots, cliques []string
	for _, d := range sample.Devices {
		cliques = append(cliques, cliqueOf(d.Fabric))
		// The call also succeeds outside a rack. Only the chassis distinguishes tray 0 from no tray.
		if serial := identity.CleanID(d.Platform.Chassis); serial != "" {
			chassis = append(chassis, serial)
			trays = append(trays, position(d.Platform.Tray))
			slots = append(slots, position(d.Platform.Slot))
		}
	}
	if now := latest(known.Chassis, chassis); now != known.Chassis {
		known = fettlev1alpha1.HostLocation{Chassis: now}
	}
	known.Clique = latest(known.Clique, cliques)
	known.Tray = latest(known.Tray, trays)
	known.Slot = latest(known.Slot, slots)
	return known
}

// latest returns the known value if a GPU confirms it, or if none reports any.
func latest(known string, reported []string) string {
	if known != "" && slices.Contains(reported, known) {
		return known
	}
	return cmp.Or(cmp.Or(reported...), known)
}

// cliqueOf returns "" unless the GPU has joined a partition of its fabric. f may be nil.
func cliqueOf(f *protocol.Fabric) string {
	registered := f != nil && f.State == protocol.FabricCompleted && f.Status == protocol.Success
	if !registered || f.Health.LacksPartition() || f.Health.Misconfigured() != "" {
		return ""
	}
	return identity.Clean(f.Clique)
}

// position returns "" for a byte with all bits set, because no chassis is that large.
func position(n uint8) string {
	if n == math.MaxUint8 {
		return ""
	}
	return strconv.Itoa(int(n))
}
