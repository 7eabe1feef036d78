package taints

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Rules is an immutable set of compiled rules, ordered by name. It excludes rules that are deleted or being deleted, so
// their taints are removed.
type Rules struct {
	byName []*Rule
	byUID  map[types.UID]*Rule
	index  index
	// deleting lists the rules that are being deleted and may have unrecorded taints. See WithDeleting.
	deleting []*Rule
	// departed lists the deleted rules that may be recreated. See WithDeparted.
	departed []Departed
	// tracked maps each condition type whose reporter must be tracked to its shortest maxAge, or to 0 if it has none.
	tracked  map[string]time.Duration
	perFault bool
}

// NewRules returns a set of the given rules.
func NewRules(rules ...*Rule) *Rules {
	set := &Rules{byName: slices.Clone(rules), byUID: make(map[types.UID]*Rule, len(rules)), tracked: map[string]time.Duration{}}
	slices.SortFunc(set.byName, func(a, b *Rule) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.UID, b.UID))
	})
	for _, r := range set.byName {
		set.byUID[r.UID] = r
		set.track(r)
		set.perFault = set.perFault || r.PerFault
	}
	set.index = newIndex(set.byName)
	return set
}

// track adds the condition types whose reporters the rule needs tracked.
func (s *Rules) track(r *Rule) {
	for _, required := range r.Requirements {
		if required.MaxAge == nil && !r.Regate {
			continue
		}
		shortest := s.tracked[required.Type]
		if required.MaxAge != nil && (shortest == 0 || required.MaxAge.Duration < shortest) {
			shortest = required.MaxAge.Duration
		}
		s.tracked[required.Type] = shortest
	}
}

// All returns the rules ordered by name. The caller must not modify the slice.
func (s *Rules) All() []*Rule { return s.byName }

// NeedsHealth reports whether any rule reads Observed.Health.
func (s *Rules) NeedsHealth() bool { return s.perFault }

// Get returns the rule with that UID, or nil.
func (s *Rules) Get(uid types.UID) *Rule { return s.byUID[uid] }

// Selecting returns the rules that select the node, ordered by name. Its cost depends on the candidate rules, not on
// the total number.
func (s *Rules) Selecting(node *corev1.Node) []*Rule {
	candidates := s.index.candidates(node.Labels)
	out := make([]*Rule, 0, len(candidates))
	for _, i := range candidates {
		if r := s.byName[i]; r.Selects(node) {
			out = append(out, r)
		}
	}
	return out
}

// Enforcing returns a copy of the set in which one rule is enforced regardless of dryRun. It is used to simulate a dry
// run.
func (s *Rules) Enforcing(uid types.UID) *Rules {
	rules := slices.Clone(s.byName)
	for i, r := range rules {
		if r.UID == uid {
			live := *r
			live.Frozen, live.modifiedAt = false, nil
			rules[i] = &live
		}
	}
	return NewRules(rules...).WithDeleting(s.deleting).WithDeparted(s.departed)
}

// WithDeleting returns a copy of the set that also cleans up after the given rules. They are being deleted and were
// enforced by the upstream node readiness controller, which keeps no ownership record. They are not members of the set.
// Their taints are removed from the nodes that they select, as the upstream controller would do.
func (s *Rules) WithDeleting(rules []*Rule) *Rules {
	with := *s
	with.deleting = rules
	return &with
}
