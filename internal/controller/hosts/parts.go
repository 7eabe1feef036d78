package hosts

import (
	"hash/crc32"
	"slices"
	"strconv"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// partsDigest is an annotation that only cached Hosts have. The API server would reject its key.
const partsDigest = "/parts"

// trimParts replaces the hardware of a Host with a digest and the devices that its checks name.
func trimParts(host *fettlev1alpha1.Host) {
	hardware := host.Status.Hardware
	if hardware == nil || host.Annotations[partsDigest] != "" {
		return
	}
	ids := []byte(hardware.System.Serial)
	for _, p := range parts.Present(hardware) {
		ids = append(ids, parts.ID(p)...)
	}
	host.Annotations = map[string]string{partsDigest: strconv.FormatUint(uint64(crc32.ChecksumIEEE(ids)), 36)}
	var subjects []string
	for _, c := range hoststatus.Checks(host) {
		subjects = append(subjects, c.Subjects...)
	}
	host.Status.Hardware = nil
	named := &fettlev1alpha1.HostHardware{
		GPUs: namedIn(hardware.GPUs, subjects), RDMACards: namedIn(hardware.RDMACards, subjects), Disks: namedIn(hardware.Disks, subjects),
	}
	if len(parts.Of(named)) > 0 {
		host.Status.Hardware = named
	}
}

func namedIn(groups []fettlev1alpha1.DeviceGroup, subjects []string) (named []fettlev1alpha1.DeviceGroup) {
	for _, d := range fettlev1alpha1.DevicesIn(groups) {
		if slices.ContainsFunc(subjects, func(subject string) bool { return parts.IsNamed(*d, subject) }) {
			named = append(named, fettlev1alpha1.DeviceGroup{Devices: []fettlev1alpha1.HostDevice{*d}})
		}
	}
	return named
}

// SameParts reports whether two cached versions of a Host have the same parts.
func SameParts(a, b *fettlev1alpha1.Host) bool {
	return a.Annotations[partsDigest] == b.Annotations[partsDigest]
}
