package maintain

import (
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// dates are the times of a request.
type dates struct{ notBefore, evictAfter, expires moment }

func (d *dates) addDateFlags(cmd *cobra.Command) {
	add := func(value *moment, name, usage string) {
		cmd.Flags().Var(value, name, usage)
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions) // the flag exists
	}
	add(&d.notBefore, "not-before", "Leave the nodes in service until this time")
	add(&d.evictAfter, "evict-after", "Wait for protected pods until this time, and then evict them")
	add(&d.expires, "expires", "Cancel the request if it has not started by this time (default: 7d after the other times, not counting freezes and pauses)")
}

// validateDates rejects the dates with which a request cannot do what they state.
func (d *dates) validateDates() error {
	switch {
	case !d.expires.IsZero() && !d.expires.After(d.notBefore.Time):
		return session.Usagef("--expires (%s) must be later than --not-before (%s), or the request can never start", &d.expires, &d.notBefore)
	case !d.evictAfter.IsZero() && d.evictAfter.Before(d.notBefore.Time):
		return session.Usagef("--evict-after (%s) must not be earlier than --not-before (%s)", &d.evictAfter, &d.notBefore)
	}
	return nil
}

// describeDates returns how the flags were understood, or "" if none is given.
func (d *dates) describeDates() string {
	return text.Join(", ",
		text.Prefixed("does not start before ", d.notBefore.String()),
		text.Prefixed("evicts protected pods after ", d.evictAfter.String()),
		text.Prefixed("expires on ", d.expires.String()))
}

// field returns the value for the spec, which is nil if the flag is not given.
func (m *moment) field() *metav1.Time {
	if m.IsZero() {
		return nil
	}
	return new(metav1.NewTime(m.Time))
}

// changeDates adds the dates that a repeated request changes to spec, and returns a phrase for each. Like the other flags, those
// that are left out no longer apply, except for --expires.
func (r *request) changeDates(spec map[string]any, earlier *fettlev1alpha1.Maintenance, now time.Time) (results []string) {
	if maintenance.Acted(earlier) {
		return nil
	}
	was := &earlier.Spec
	switch at := r.evictAfter.field(); {
	case at.Equal(was.EvictAfter):
	case at != nil && maintenance.IsEvictionDue(earlier, now): // the same weekday or duration now means a later time
		r.overdue = append(r.overdue, earlier.Spec.NodeName)
	case at != nil:
		spec["evictAfter"] = at
		results = append(results, "now evicts protected pods after "+r.evictAfter.String())
	case r.urgent && !r.whenIdle:
		spec["evictAfter"] = nil
		results = append(results, "now evicts protected pods without a wait")
	case r.urgent || !maintenance.IsUrgent(earlier): // a command without --urgent must not end the protection of pods
		spec["evictAfter"] = nil
		results = append(results, "no longer evicts protected pods")
	}
	_, changesEviction := spec["evictAfter"]
	// The default expiry counts from the dates. Without any, it would count from the creation, and may be over.
	restart := metav1.NewTime(now.Truncate(time.Second))
	switch at := r.notBefore.field(); {
	case at != nil && !at.Equal(was.NotBefore):
		spec["notBefore"] = at
		results = append(results, "now does not start before "+r.notBefore.String())
	case at != nil:
	case maintenance.IsScheduled(earlier, now):
		spec["notBefore"] = restart
		results = append(results, "no longer waits for its date")
	case changesEviction && r.evictAfter.IsZero() && !earlier.Active():
		spec["notBefore"] = restart
	}
	if at := r.expires.field(); at != nil && !at.Equal(was.Expires) {
		spec["expires"] = at
		results = append(results, "now expires on "+r.expires.String())
	}
	return results
}
