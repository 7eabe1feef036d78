package bmc

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
)

var entityNames = map[uint8]string{entitySupply: "power supply", entityFan: "fan"}

// hasPosition matches names such as "PS2 Status", "PSU B" and FANA. Their entities may be numbered in another order.
var hasPosition = regexp.MustCompile(`(?i)\d|(fan|psu|supply|[ _])[a-z]([ _]|$)`)

// firstRelativeInstance is the first instance of an entity that is not numbered within the whole system.
const firstRelativeInstance = 0x60

// describe returns the name of a faulty sensor, with notes for a technician.
func (all scan) describe(name string) string {
	s, isListed := all.find(name)
	if part := all.partOf(s); part != "" {
		name += " [" + part + "]"
	}
	switch {
	case len(all) == 0:
	case !isListed || !isReadable(s):
		name += " [no reading]"
	case isAbsent(s):
		name += " [absent]"
	}
	return name
}

func (all scan) find(name string) (ipmi.Sensor, bool) {
	i := slices.IndexFunc(all, func(s ipmi.Sensor) bool { return s.Name == name })
	if i < 0 {
		return ipmi.Sensor{}, false
	}
	return all[i], true
}

// partOf returns the part of a sensor with a name such as "Status". It is empty if the name is enough, or the entity is unreliable.
func (all scan) partOf(s ipmi.Sensor) string {
	kind := entityNames[s.Entity.ID]
	isOnePart := kind != "" && s.Entity.Instance < firstRelativeInstance && s.ReadingType != readsRedundancy
	makesAmbiguous := func(other ipmi.Sensor) bool {
		countsFromZero := other.Entity == ipmi.Entity{ID: s.Entity.ID}
		sharesEntity := other.Entity == s.Entity && other.Name != s.Name && other.ReadingType == s.ReadingType
		return other.Type == s.Type && (countsFromZero || sharesEntity)
	}
	ownName, _, _ := strings.Cut(s.Name, " (") // package ipmi appends numbers to a name that is not unique
	if !isOnePart || hasPosition.MatchString(ownName) || slices.ContainsFunc(all, makesAmbiguous) {
		return ""
	}
	return fmt.Sprintf("%s %d", kind, s.Entity.Instance)
}

// countEvaluated counts the sensors that could show a fault. The records do not reliably show which of them belong to one part.
func (all scan) countEvaluated() (fans, supplies int) {
	for _, s := range all {
		isDecoded := isSupplyStatus(s) || s.ReadingType == readsRedundancy || decodeGeneric(s) != notDecoded
		switch {
		case !isReadable(s) || !isDecoded:
		case s.Type == types.SensorTypeFan:
			fans++
		default:
			supplies++
		}
	}
	return fans, supplies
}
