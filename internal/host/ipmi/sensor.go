// Package ipmi reads the fan and power sensors of the host's BMC through the kernel's IPMI driver. It sends only
// commands that read, and needs no credentials. It does not evaluate the readings, and must not import checks.
//
// go-ipmi provides the messages, the record parser and the driver's structures. Its client is not used, because that opens
// only this process's own /dev, and abandons a request that the driver still has in its queue.
package ipmi

import (
	"context"
	"errors"

	"github.com/bougou/go-ipmi/pkg/types"
)

// DevicePath is the host path of the first BMC.
const DevicePath = "/dev/ipmi0"

// MaxSensors is the number of sensors that a BMC can address.
const MaxSensors = 1024

// Errors of Source.Sensors.
var (
	ErrNoBMC          = errors.New("this host has no " + DevicePath)
	ErrTooManySensors = errors.New("the BMC lists more sensors than it can address")
	// ErrPending means that the scan continues, and that a later call returns its result.
	ErrPending = errors.New("the BMC has not returned all readings yet")
)

// Source is a BMC, or a recording of one.
type Source interface {
	// Sensors returns the fan and power sensors. It returns when ctx is done at the latest.
	Sensors(ctx context.Context) ([]Sensor, error)
	// Finished receives a value when a scan ends for which Sensors did not wait.
	Finished() <-chan struct{}
}

// Sensor is one sensor and its reading. Recordings store it. The numbers are those of IPMI 2.0, sections 42 and 43.
type Sensor struct {
	// Name is unique among the sensors of a BMC.
	Name        string                 `json:"name"`
	Type        types.SensorType       `json:"type"`
	ReadingType types.EventReadingType `json:"readingType"`
	Entity      Entity                 `json:"entity"`
	// Defined has the bits of States that the sensor's record declares. Some records declare none.
	Defined uint8 `json:"defined"`
	// States has the first eight states of a discrete sensor, or the thresholds that an analog sensor has crossed.
	States uint8 `json:"states"`
	// Unavailable is true if the sensor has no reading.
	Unavailable bool `json:"unavailable,omitempty"`
}

// Entity is the part that a sensor monitors. Some BMCs give several parts the same entity.
type Entity struct {
	ID       uint8 `json:"id"`
	Instance uint8 `json:"instance"`
}
