package maintenance

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// releaseRequests returns how often a user has released a Maintenance.
func releaseRequests(m *fettlev1alpha1.Maintenance) int32 {
	if m.Spec.Released {
		return max(m.Spec.ReleaseRequests, 1)
	}
	return m.Spec.ReleaseRequests
}

// ReleasePending reports whether a user has released a quarantine, and its verification has no result yet.
func ReleasePending(m *fettlev1alpha1.Maintenance) bool {
	return m.Quarantines() && releaseRequests(m) > m.Status.FailedReleases
}
