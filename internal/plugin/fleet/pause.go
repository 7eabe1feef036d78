package fleet

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// ReasonFleetPaused is the reason of the fleet-wide pause.
const ReasonFleetPaused = string(planner.FleetPaused)

// Pause is the fleet-wide pause.
type Pause struct {
	fettlev1alpha1.FleetPause
	// Message is the reason, with the user and the time if they are known.
	Message string `json:"message"`
}

// Pause returns the fleet-wide pause, or nil. It uses the Policy.
func (o *Objects) Pause() *Pause {
	if o.Policy == nil || o.Policy.Spec.Pause == nil {
		return nil
	}
	return &Pause{FleetPause: *o.Policy.Spec.Pause, Message: view.DescribePause(o.Policy.Spec.Pause)}
}
