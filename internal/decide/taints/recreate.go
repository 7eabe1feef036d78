package taints

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// Departed is a deleted rule that may be recreated under the same name.
type Departed struct {
	Rule *Rule
	// Until is the time at which nodes lose the rule's taints and bootstrap markers.
	Until time.Time
}

// WithDeparted returns a copy of the set that keeps the taints of the given rules for a while. They are not members of the set.
func (s *Rules) WithDeparted(departed []Departed) *Rules {
	with := *s
	with.departed = departed
	return &with
}

// awaitDeparted records the departed rules that have not expired, and when to decide again.
func (s *evaluation) awaitDeparted(departed []Departed, now time.Time) {
	for _, d := range departed {
		if now.Before(d.Until) {
			s.departed = append(s.departed, d.Rule.UIDs()...)
			s.due = spread.Earliest(s.due, d.Until)
		}
	}
}

// UIDs returns the UID of the rule, followed by those of its predecessors.
func (r *Rule) UIDs() []types.UID { return append([]types.UID{r.UID}, r.Predecessors...) }

func (r *Rule) hasUID(uid types.UID) bool {
	return uid == r.UID || slices.Contains(r.Predecessors, uid)
}

// ownsAny reports whether the rule or a predecessor owns a taint in the record.
func (r *Rule) ownsAny(record Record) bool {
	return record.HasOwner(r.UID) || slices.ContainsFunc(r.Predecessors, record.HasOwner)
}
