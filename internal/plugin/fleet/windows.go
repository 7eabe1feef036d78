package fleet

import (
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/calendar"
)

// Window is the state of the windows and freezes for the nodes that share it.
type Window struct {
	// Open is true if planned work may start.
	Open bool `json:"open"`
	// Message is why it is closed.
	Message string `json:"message,omitempty"`
	// Until is when it opens, or the earliest time at which it closes. It is absent if that never happens.
	Until time.Time `json:"until,omitzero"`
	// Nodes is the number of nodes.
	Nodes int `json:"nodes"`
}

// String describes the state in one clause.
func (w Window) String() string {
	switch {
	case !w.Open:
		return fmt.Sprintf("closed for %s: %s", Count(w.Nodes, "node"), w.Message)
	case w.Until.IsZero():
		return "open for " + Count(w.Nodes, "node")
	}
	return fmt.Sprintf("open for %s, at least until %s", Count(w.Nodes, "node"), w.Until.UTC().Format(time.RFC3339))
}

// Calendar returns the windows and freezes.
func (o *Objects) Calendar() calendar.Calendar {
	if o.Policy == nil {
		return calendar.Calendar{}
	}
	return calendar.New(o.Policy.Spec.Windows, o.Policy.Spec.Freezes)
}
