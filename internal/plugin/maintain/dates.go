package maintain

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/moment"
	"github.com/fettle-dev/fettle/internal/text"
)

// Names of the flags for dates, and the value that removes a date.
const notBeforeFlag, evictAfterFlag, expiresFlag, noDate = "not-before", "evict-after", "expires", "none"

// dates are the flags for the times of a request.
type dates struct{ notBefore, evictAfter, expires date }

// date is the value of a flag for a time in the future.
type date struct {
	// at is nil if the flag is not given, or is noDate.
	at    *metav1.Time
	given bool
	// moves is true for a weekday or a duration, which means another time when the command is repeated.
	moves bool
}

// String implements pflag.Value.
func (d *date) String() string { return formatDate(d.at) }

// Type implements pflag.Value.
func (*date) Type() string { return "time" }

// Set implements pflag.Value.
func (d *date) Set(text string) error {
	*d = date{given: true}
	if strings.EqualFold(text, noDate) {
		return nil
	}
	at, err := moment.ParseFuture(text, time.Now())
	later, _ := moment.ParseFuture(text, at) // an error has the same time
	d.at, d.moves = &metav1.Time{Time: at}, !later.Equal(at)
	return err
}

// formatDate returns a date in the local zone, or "" for nil.
func formatDate(at *metav1.Time) string {
	if at == nil {
		return ""
	}
	return moment.Format(at.Local())
}

func (d *dates) addDateFlags(cmd *cobra.Command) {
	add := func(value *date, name, usage string) {
		cmd.Flags().Var(value, name, usage)
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions) // the flag exists
	}
	add(&d.notBefore, notBeforeFlag, "Do not cordon or drain the nodes before this time")
	add(&d.evictAfter, evictAfterFlag, "Wait for jobs until this time, and then evict them")
	add(&d.expires, expiresFlag, "Cancel the request if it has not started by this time (default: after 7d of waiting, counted from --not-before or --evict-after if given; time during a freeze, a pause, a hold or a quarantine does not count toward the 7d)")
}

// dateField joins a flag and its field in a spec.
type dateField struct {
	flag  string
	value date
	field **metav1.Time
}

func (d *dates) fieldsOf(spec *fettlev1alpha1.MaintenanceSpec) []dateField {
	return []dateField{{notBeforeFlag, d.notBefore, &spec.NotBefore}, {evictAfterFlag, d.evictAfter, &spec.EvictAfter}, {expiresFlag, d.expires, &spec.Expires}}
}

// validateDates rejects the dates with which a request cannot do what they state.
func validateDates(spec *fettlev1alpha1.MaintenanceSpec) error {
	switch {
	case spec.NotBefore == nil:
	case spec.Expires != nil && !spec.NotBefore.Before(spec.Expires):
		return fmt.Errorf("--expires (%s) must be later than --not-before (%s), or the request can never start", formatDate(spec.Expires), formatDate(spec.NotBefore))
	case spec.EvictAfter.Before(spec.NotBefore):
		return fmt.Errorf("--evict-after (%s) must not be earlier than --not-before (%s)", formatDate(spec.EvictAfter), formatDate(spec.NotBefore))
	}
	return nil
}

// describePlan returns when a request starts, evicts and expires, or "" if it has no dates.
func describePlan(spec *fettlev1alpha1.MaintenanceSpec) string {
	var facts []string
	for _, s := range dateSettings(spec) {
		facts = append(facts, s.fact)
	}
	return text.Join("; ", facts...)
}

// ownDatesAnnotation on a Maintenance lists the flags whose dates were set or removed for its node alone. Without it, a request for one
// node owns all of its dates, and one for several nodes none.
const ownDatesAnnotation = "fettle.dev/own-dates"

// ownDateRule explains to the user why a date is kept.
const ownDateRule = "A command for several nodes does not overwrite a time that was set for a single node. " +
	"To change that time, repeat the command for the single node"

// ownDates returns the flags whose dates a command for several nodes leaves as they are.
func ownDates(m *fettlev1alpha1.Maintenance) sets.Set[string] {
	if flags, stored := m.Annotations[ownDatesAnnotation]; stored {
		return sets.New(strings.Fields(flags)...)
	}
	own := sets.New[string]()
	for _, d := range new(dates).fieldsOf(&m.Spec) {
		if !m.Spec.Bulk && *d.field != nil {
			own.Insert(d.flag)
		}
	}
	return own
}
