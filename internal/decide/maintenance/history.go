package maintenance

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// History is bounded per node name. MaxHistory exceeds the largest limits.perNode.count, and MaxAge the longest period of a limit.
const (
	MaxHistory = 20
	MaxAge     = 31 * 24 * time.Hour
)

// Outdated returns the finished Maintenances of one node that are no longer kept. Those that never started go first, because no
// limit counts them. history is sorted from oldest to newest.
func Outdated(history []*fettlev1alpha1.Maintenance, now time.Time) []*fettlev1alpha1.Maintenance {
	var outdated, kept []*fettlev1alpha1.Maintenance
	for i, m := range history {
		switch {
		case !isOver(m), isDeleted(m), IsNamedByUser(m):
		case now.Sub(cmp.Or(m.Status.ReleaseTime, m.Status.EndTime).Time) > MaxAge:
			outdated = append(outdated, m)
		case i < len(history)-1: // the newest one can suppress another repair
			kept = append(kept, m)
		}
	}
	if len(kept) < MaxHistory {
		return outdated
	}
	slices.SortStableFunc(kept, func(a, b *fettlev1alpha1.Maintenance) int {
		return cmp.Compare(min(len(a.Status.Attempts), 1), min(len(b.Status.Attempts), 1))
	})
	return append(outdated, kept[:len(kept)-MaxHistory+1]...)
}

// IsNamedByUser reports whether a Maintenance may be in Git. Deleting it would then run it again.
func IsNamedByUser(m *fettlev1alpha1.Maintenance) bool {
	return m.GenerateName == "" && m.Annotations[fettlev1alpha1.RepairSettingsAnnotation] == ""
}
