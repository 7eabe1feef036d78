package recording

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
)

// BMC holds the result of a scan. A nil BMC stands for a host without one.
type BMC struct {
	Readings []ipmi.Sensor `json:"sensors,omitempty"`
	Error    string        `json:"error,omitempty"`
}

// Sensors implements ipmi.Source.
func (b *BMC) Sensors(context.Context) ([]ipmi.Sensor, error) {
	switch {
	case b == nil:
		return nil, ipmi.ErrNoBMC
	case b.Error != "":
		return nil, errors.New(b.Error)
	case len(b.Readings) > ipmi.MaxSensors:
		return nil, ipmi.ErrTooManySensors
	}
	return b.Readings, nil
}

// Finished implements ipmi.Source.
func (*BMC) Finished() <-chan struct{} { return nil }

// bmcRecorder stores what a Source returns. The Source may be nil.
type bmcRecorder struct {
	ipmi.Source
	mu   sync.Mutex
	seen *BMC
}

func (r *bmcRecorder) Sensors(ctx context.Context) ([]ipmi.Sensor, error) {
	if r.Source == nil {
		return nil, ipmi.ErrNoBMC
	}
	sensors, err := r.Source.Sensors(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		r.seen = &BMC{Readings: sensors}
	case !errors.Is(err, ipmi.ErrNoBMC):
		r.seen = &BMC{Error: err.Error()}
	}
	return sensors, err
}

// recorded returns the result with change applied to its texts.
func (r *bmcRecorder) recorded(change func(string) string) *BMC {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		return nil
	}
	readings := slices.Clone(r.seen.Readings)
	for i := range readings {
		readings[i].Name = change(readings[i].Name)
	}
	return &BMC{Readings: readings, Error: change(r.seen.Error)}
}
