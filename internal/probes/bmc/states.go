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

	readsState       = 0x03
	readsPrediction  = 0x04
	readsPerformance = 0x06
	// These three types have the same two states. Performance lags if it is asserted.
	deasserted = 1 << 0
	asserted   = 1 << 1

	readsSeverity    = 0x07
	severityOK       = 1 << 0
	severityCritical = 1<<2 | 1<<3 | 1<<5 | 1<<6

	readsAvailability = 0x0a
	running           = 1<<0 | 1<<3
	switchedOff       = 1<<2 | 1<<5
	offLine           = 1 << 4
	degraded          = 1 << 6

	readsPresence = 0x08
	deviceAbsent  = 1 << 0
	devicePresent = 1 << 1

	readsRedundancy = 0x0b
	fullyRedundant  = 1 << 0
	insufficient    = 1 << 5
	redundancyLost  = 1<<1 | insufficient

	readsOwnStates  = 0x6f
	supplyPresent   = 1 << 0
	supplyFailed    = 1 << 1
	supplyPredicted = 1 << 2
	supplyNoInput   = 1<<3 | 1<<4 | 1<<5
)

// IDs of entities, from table 43-13.
const (
	entitySupply = 0x0a
	entityFan    = 0x1d
)

// supplyName matches names such as PSU1_FAN and "Fan PS 2".
var supplyName = regexp.MustCompile(`(?i)psu|pws|(^|[^a-z])(p/?s|pwr|power)(fan|[^a-z]|$)`)

// observation is the meaning of one reading.
type observation struct {
	// fault is a reason, or empty.
	fault string
	// present is true if the reading proves that the part exists, or that the group is redundant.
	present bool
	// works is true if the reading proves that the part has not failed, or that the group has enough parts.
	works bool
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

func hasLostInput(s ipmi.Sensor) bool { return isSupplyStatus(s) && has(s, supplyNoInput) }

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
		return all.observeFan(s, seen)
	}
	return all.observeGenericSupply(s)
}

// observeRedundancy accepts the milder states on a host that may have been built without redundancy.
func observeRedundancy(s ipmi.Sensor, seen bool) observation {
	failure := SupplyFailed
	if s.Type == types.SensorTypeFan {
		failure = FanFailed
	}
	switch {
	case has(s, fullyRedundant):
		return observation{present: true, works: true}
	case has(s, insufficient):
		return observation{fault: failure}
	case has(s, redundancyLost), seen && has(s, ^uint8(fullyRedundant)):
		return observation{fault: withReserve[failure], works: true}
	}
	return observation{works: true}
}

// observeSupply gives a lost input precedence, because many supplies then also report a failure.
func (all scan) observeSupply(s ipmi.Sensor, seen bool) observation {
	o := observation{present: has(s, supplyPresent), works: !isAbsent(s) && !has(s, supplyFailed|supplyNoInput)}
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
		return other.Entity == s.Entity && hasLostInput(other)
	})
}

// observeGenericSupply accepts a failure only if no feed is lost and the slot is filled, because a generic state has no cause, and
// its sensor may cover all supplies. A supply that is off line may be a standby.
func (all scan) observeGenericSupply(s ipmi.Sensor) observation {
	explains := func(other ipmi.Sensor) bool {
		return hasLostInput(other) || other.Entity == s.Entity && isAbsent(other)
	}
	switch state := decodeGeneric(s); {
	case state == partWorks:
		return observation{present: true, works: true}
	case slices.ContainsFunc(all, explains):
	case state == partFailed:
		return observation{fault: SupplyFailed}
	case state == partWillFail:
		return observation{fault: FailurePredicted}
	}
	return observation{}
}

func (all scan) observeFan(s ipmi.Sensor, seen bool) observation {
	switch state := decodeGeneric(s); {
	case state == partWorks:
		return observation{present: !isSupplyFan(s), works: true} // the supply's own sensor reports its removal
	case isSupplyFan(s) && !all.suppliesWork() && !all.hasWorkingSupply(s):
	case state == partFailed, state == partOffLine && (seen || !all.mayBeUnusedBay(s)):
		return observation{fault: FanFailed}
	}
	return observation{}
}

// mayBeUnusedBay reports whether no sensor shows that a fan is installed, and the BMC reports that it misses none.
func (all scan) mayBeUnusedBay(fan ipmi.Sensor) bool {
	showsPresence := func(s ipmi.Sensor) bool {
		return s.Entity == fan.Entity && s.ReadingType == readsPresence && has(s, devicePresent)
	}
	missesNone := func(s ipmi.Sensor) bool {
		return s.Type == types.SensorTypeFan && s.ReadingType == readsRedundancy && !has(s, redundancyLost)
	}
	return !slices.ContainsFunc(all, showsPresence) && slices.ContainsFunc(all, missesNone)
}

// suppliesWork reports whether every supply is known to be powered. Otherwise the fan of one may stand still, and the
// records do not always show of which.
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
