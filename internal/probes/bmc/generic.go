package bmc

import (
	"regexp"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
)

// partState is the meaning of a reading whose type is not specific to one kind of part.
type partState uint8

const (
	// notDecoded is for the types whose meaning depends on the vendor.
	notDecoded partState = iota
	partWorks
	partUnused
	partOffLine
	partWillFail
	partFailed
)

// failureName matches the sensors whose asserted state is a failure. Others assert that a part is present or good.
var failureName = regexp.MustCompile(`(?i)(fail(ed|ure)?|[^e]fault)$`)

// decodeGeneric interprets a readable sensor without regard to the others.
func decodeGeneric(s ipmi.Sensor) partState {
	isFan := s.Type == types.SensorTypeFan
	switch {
	case !isFan && s.Type != types.SensorTypePowerSupply:
	case s.ReadingType == readsAvailability:
		return decodeAvailability(s)
	case s.ReadingType == readsSeverity:
		return decodeOpposites(s, severityCritical, severityOK, partFailed)
	case !isFan && s.ReadingType == readsPrediction:
		return decodeOpposites(s, asserted, deasserted, partWillFail)
	case !isFan: // the remaining types may describe the load or the input of a supply
	case s.ReadingType == readsThresholds:
		return decodeOpposites(s, criticallyLow, tooHigh, partFailed)
	case s.ReadingType == readsPerformance, s.ReadingType == readsState && failureName.MatchString(s.Name):
		return decodeOpposites(s, asserted, deasserted, partFailed)
	}
	return notDecoded
}

func decodeOpposites(s ipmi.Sensor, bad, opposite uint8, ifBad partState) partState {
	switch {
	case !has(s, bad):
		return partWorks
	case has(s, opposite): // as for a fan header whose speed and thresholds are all zero
		return partUnused
	}
	return ifBad
}

func decodeAvailability(s ipmi.Sensor) partState {
	switch {
	case has(s, degraded): // such a part may still run
		return partFailed
	case has(s, running):
	case has(s, offLine):
		return partOffLine
	case has(s, switchedOff):
		return partUnused
	}
	return partWorks
}
