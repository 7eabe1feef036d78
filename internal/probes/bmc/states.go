package bmc

import (
	"regexp"
	"slices"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
)

// Reading types and their states, from IPMI 2.0, tables 35-15, 42-2 and 42-3.
const (
	readsThresholds = 0x01
	criticallyLow   = 1<<1 | 1<<2
	tooHigh         = 1<<3 | 1<<4 | 1<<5

	readsSeverity    = 0x07
	severityOK       = 1 << 0
	severityCritical = 1<<2 | 1<<3 | 1<<5 | 1<<6

	readsPresence = 0x08
	deviceAbsent  = 1 << 0
	devicePresent = 1 << 1

	readsRedundancy = 0x0b
	fullyRedundant  = 1 << 0
	redundancyLost  = 1<<1 | 1<<5

	readsOwnStates  = 0x6f
	supplyPresent   = 1 << 0
	supplyFailed    = 1 << 1
	supplyPredicted = 1 << 2
	supplyNoInput   = 1<<3 | 1<<4 | 1<<5
)

// entitySupply is the ID of the entity "power supply".
const entitySupply = 0x0a

// supplyName matches names such as PSU1_FAN and "Fan PS 2".
var supplyName = regexp.MustCompile(`(?i)psu|pws|(^|[^a-z])(p/?s|pwr|power)(fan|[^a-z]|$)`)

// observation is the meaning of one reading.
type observation struct {
	// fault is a reason, or empty.
	fault string
	// present is true if the reading proves that the part exists, or that the group is redundant.
	present bool
}

// scan holds the readings of all sensors at one time.
type scan []ipmi.Sensor

// isReadable is false if all bits are set, as after a failed read of a bus.
func isReadable(s ipmi.Sensor) bool { return !s.Unavailable && s.States != 0xff }

// has reports whether one of the states is set. It ignores those that the sensor does not define.
func has(s ipmi.Sensor, states uint8) bool {
	if s.Defined != 0 {
		states &= s.Defined
	}
	return isReadable(s) && s.States&states != 0
}

func isSupplyStatus(s ipmi.Sensor) bool {
	return s.Type == types.SensorTypePowerSupply && s.ReadingType == readsOwnStates
}

func isSupplyFan(s ipmi.Sensor) bool {
	return s.Type == types.SensorTypeFan && (s.Entity.ID == entitySupply || supplyName.MatchString(s.Name))
}

// isAbsent reports whether a sensor states that its slot is empty.
func isAbsent(s ipmi.Sensor) bool {
	if isSupplyStatus(s) {
		return isReadable(s) && s.Defined&supplyPresent != 0 && !has(s, supplyPresent)
	}
	return s.ReadingType == readsPresence && has(s, deviceAbsent) && !has(s, devicePresent)
}

// observe interprets a readable sensor. seen is true if an earlier observation in this boot was present.
func (all scan) observe(s ipmi.Sensor, seen bool) observation {
	switch {
	case s.ReadingType == readsRedundancy:
		return observeRedundancy(s, seen)
	case s.ReadingType == readsPresence:
		return observation{present: has(s, devicePresent)}
	case !seen && all.isEmptySlot(s.Entity):
		return observation{}
	case isSupplyStatus(s):
		return all.observeSupply(s, seen)
	case s.Type == types.SensorTypeFan:
		return all.observeFan(s)
	}
	return observation{}
}

// observeRedundancy accepts the milder states on a host that may have been built without redundancy.
func observeRedundancy(s ipmi.Sensor, seen bool) observation {
	lost := has(s, redundancyLost) || seen && has(s, ^uint8(fullyRedundant))
	switch {
	case has(s, fullyRedundant):
		return observation{present: true}
	case !lost:
		return observation{}
	case s.Type == types.SensorTypeFan:
		return observation{fault: FanRedundancyLost}
	}
	return observation{fault: PowerRedundancyLost}
}

// observeSupply gives a lost input precedence, because many supplies then also report a failure.
func (all scan) observeSupply(s ipmi.Sensor, seen bool) observation {
	o := observation{present: has(s, supplyPresent)}
	switch {
	case has(s, supplyNoInput) && isAbsent(s) && !seen: // an empty slot has no input
	case has(s, supplyNoInput):
		o.fault = InputLost
	case all.otherSensorLostInput(s):
	case has(s, supplyFailed):
		o.fault = SupplyFailed
	case has(s, supplyPredicted):
		o.fault = FailurePredicted
	}
	return o
}

// otherSensorLostInput is for BMCs that have one sensor for a supply's failure, and another for its input.
func (all scan) otherSensorLostInput(s ipmi.Sensor) bool {
	return s.Defined&supplyNoInput == 0 && slices.ContainsFunc(all, func(other ipmi.Sensor) bool {
		return other.Entity == s.Entity && isSupplyStatus(other) && has(other, supplyNoInput)
	})
}

func (all scan) observeFan(s ipmi.Sensor) observation {
	var failed bool
	switch s.ReadingType {
	case readsThresholds:
		failed = has(s, criticallyLow) && !has(s, tooHigh) // both are set if the speed and all thresholds are zero
	case readsSeverity:
		failed = has(s, severityCritical) && !has(s, severityOK)
	default:
		return observation{}
	}
	switch {
	case isSupplyFan(s) && !all.suppliesWork():
		return observation{}
	case failed:
		return observation{fault: FanFailed}
	}
	return observation{present: !isSupplyFan(s)} // the supply's own sensor reports its removal
}

// suppliesWork reports whether every supply is known to be powered. Otherwise the fan of one may stand still, and the
// records do not reliably show of which.
func (all scan) suppliesWork() bool {
	mayBeOff := func(s ipmi.Sensor) bool {
		if s.Type != types.SensorTypeFan && s.ReadingType == readsRedundancy {
			return !has(s, fullyRedundant)
		}
		isOff := !isReadable(s) || isAbsent(s) || has(s, supplyFailed|supplyNoInput)
		return isSupplyStatus(s) && isOff
	}
	return slices.ContainsFunc(all, isSupplyStatus) && !slices.ContainsFunc(all, mayBeOff)
}

// isEmptySlot reports whether an entity has presence sensors, and all of them report it absent.
func (all scan) isEmptySlot(entity ipmi.Entity) (empty bool) {
	for _, s := range all {
		if s.Entity != entity || s.ReadingType != readsPresence {
			continue
		}
		if !isAbsent(s) {
			return false
		}
		empty = true
	}
	return empty
}

// isGone reports whether a part may have been pulled. Many BMCs then only stop its readings. If they stop those of all
// parts of the kind, the cause is the BMC.
func (all scan) isGone(s ipmi.Sensor) bool {
	if isReadable(s) || s.ReadingType == readsRedundancy {
		return isAbsent(s)
	}
	return slices.ContainsFunc(all, func(other ipmi.Sensor) bool {
		return other.Type == s.Type && other.ReadingType == s.ReadingType && isReadable(other)
	})
}
