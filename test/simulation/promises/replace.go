package promises

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// ProviderLabel is the label of provider steps.
const ProviderLabel = "cloud.google.com/fault-behavior"

// replacements checks the limits of the steps replace and provider, which are part of promise 4.
type replacements struct {
	// requests has the Maintenances that have deleted or labeled a Node.
	requests sets.Set[Source]
	// repairs has the times at which repairs deleted a Node in the last hour.
	repairs []time.Time
}

func newReplacements() *replacements { return &replacements{requests: sets.New[Source]()} }

func (r *replacements) observe(h *history, e event, fail failFunc) {
	deleted, is := e.(replaced)
	switch {
	case !is:
	case deleted.Maintenance == "":
		fail(deleted.node, "the Node was deleted or labeled without a step that replaces it")
	case r.requests.Has(deleted.Source):
		fail(deleted.node, "%s deleted or labeled a Node again", deleted.Source)
	case deleted.policy != "":
		r.checkHourlyLimit(h.now(), deleted.work, fail)
		fallthrough
	default:
		r.requests.Insert(deleted.Source)
	}
}

// checkHourlyLimit supports one RepairPolicy, whose maxPerHour is a number.
func (r *replacements) checkHourlyLimit(s *state, w work, fail failFunc) {
	r.repairs = slices.DeleteFunc(r.repairs, func(at time.Time) bool { return time.Since(at) > time.Hour-lag })
	r.repairs = append(r.repairs, time.Now())
	if policy := s.repairPolicies[w.policy]; policy != nil && len(r.repairs) > policy.Spec.Limits.MaxPerHour.IntValue() {
		fail(w.node, "repairs deleted %d Nodes in an hour, with a limit of %s", len(r.repairs), policy.Spec.Limits.MaxPerHour)
	}
}
