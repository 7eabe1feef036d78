package ipmi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bougou/go-ipmi/pkg/open"
	"github.com/bougou/go-ipmi/pkg/types"
)

// Offsets that full and compact sensor records share.
const (
	atRecordType    = 3
	atLength        = 4
	atOwner         = 5
	atLUN           = 6
	atNumber        = 7
	atEntity        = 8
	atSensorType    = 12
	atReadingType   = 13
	atAssertionMask = 14
	atReadingMask   = 18
)

// record is a sensor without its reading, and the address from which to read it.
type record struct {
	Sensor
	lun, number uint8
}

// isWanted reports from the start of a record whether it describes a fan or power sensor of the BMC itself. The same
// sensor number has another meaning on each further controller.
func isWanted(head []byte) bool {
	if len(head) <= atReadingType || head[atOwner] != open.BMCAddr {
		return false
	}
	readable := []types.SDRRecordType{types.SDRRecordTypeFullSensor, types.SDRRecordTypeCompactSensor}
	if !slices.Contains(readable, types.SDRRecordType(head[atRecordType])) {
		return false
	}
	switch types.SensorType(head[atSensorType]) {
	case types.SensorTypeFan:
		return true
	case types.SensorTypePowerSupply, types.SensorTypePowerUnit:
		return types.EventReadingType(head[atReadingType]) != types.EventReadingTypeThreshold
	default:
		return false
	}
}

// parseRecord returns the wanted sensors of a record. A malformed record has none.
func parseRecord(data []byte) []record {
	if !isWanted(data) {
		return nil
	}
	parsed, err := types.ParseSDR(data, 0)
	if err != nil {
		return nil
	}
	name, _, _ := strings.Cut(parsed.SensorName(), "\x00")
	first := record{
		lun: data[atLUN] & 0x03, number: data[atNumber],
		Name:        strings.ToValidUTF8(name, "?"),
		Type:        types.SensorType(data[atSensorType]),
		ReadingType: types.EventReadingType(data[atReadingType]),
		Entity:      Entity{ID: data[atEntity], Instance: data[atEntity+1] & 0x7f},
		Defined:     definedStates(data),
	}
	if parsed.Compact == nil || parsed.Compact.ShareCount < 2 {
		return []record{first}
	}
	return expandShared(first, parsed.Compact)
}

// definedStates returns the states that a sensor can report, as a mask. types.SDR has only a field for each bit.
func definedStates(data []byte) uint8 {
	if types.EventReadingType(data[atReadingType]) != types.EventReadingTypeThreshold {
		return data[atReadingMask] | data[atAssertionMask]
	}
	lower := data[atAssertionMask+1] >> 4 & 0x07
	upper := data[atAssertionMask+3] >> 4 & 0x07
	return data[atReadingMask]&0x3f | upper<<3 | lower
}

// expandShared returns the sensors with consecutive numbers that share one record.
func expandShared(first record, shared *types.SDRCompact) (all []record) {
	for i := range shared.ShareCount {
		r := first
		r.number += i
		suffix := int(shared.IDStringInstanceModifierOffset) + int(i)
		if isLetter := shared.IDStringInstanceModifierType == 1; isLetter {
			r.Name += string(rune('A' + suffix%26))
		} else {
			r.Name += strconv.Itoa(suffix)
		}
		if shared.EntityInstanceSharing {
			r.Entity.Instance += i
		}
		all = append(all, r)
	}
	return all
}

// nameUniquely adds the number and the entity, as `ipmitool sdr elist` shows them, to names that several sensors have.
func nameUniquely(records []record) {
	uses := map[string]int{}
	for i, r := range records {
		records[i].Name = cmp.Or(strings.TrimSpace(r.Name), "unnamed sensor")
		uses[records[i].Name]++
	}
	for i, r := range records {
		if uses[r.Name] > 1 {
			records[i].Name = fmt.Sprintf("%s (%02Xh %d.%d)", r.Name, int(r.lun)<<8|int(r.number), r.Entity.ID, r.Entity.Instance)
		}
	}
}
