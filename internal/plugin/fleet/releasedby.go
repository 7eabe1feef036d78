package fleet

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// releasedByPrefix starts the annotations of a Maintenance or a Host that name the user of a release. The admission policy
// released-by.fettle.dev accepts only the requester's own name. Each release has its own key, so that one without a name is not
// attributed to the user of an earlier one.
const releasedByPrefix = "released-by.fettle.dev/"

// ReleaseKey returns the annotation for the latest release in a spec, or "" if there is none.
func ReleaseKey(spec *fettlev1alpha1.MaintenanceSpec) string {
	switch {
	case spec.Released && spec.Cancelled:
		return releasedByPrefix + "forced"
	case spec.Released, spec.ReleaseRequests > 0:
		return fmt.Sprintf("%s%d", releasedByPrefix, max(spec.ReleaseRequests, 1))
	}
	return ""
}

// releaser returns the user of the latest release, unless the quarantine has ended in another way.
func releaser(m *fettlev1alpha1.Maintenance) string {
	if end := m.Status.ReleaseReason; end != "" && end != fettlev1alpha1.ReleasedByUser {
		return ""
	}
	return m.Annotations[ReleaseKey(&m.Spec)]
}

// faultKeyPrefix starts the annotations for all occurrences of a fault. It leaves out the part, whose address can change.
func faultKeyPrefix(f fettlev1alpha1.HostFault) string {
	sum := sha256.Sum256([]byte(f.Check + "/" + f.Reason))
	return fmt.Sprintf("%s%x-", releasedByPrefix, sum[:4])
}

// FaultKey identifies one occurrence of a fault.
func FaultKey(f fettlev1alpha1.HostFault) string {
	return faultKeyPrefix(f) + strconv.FormatInt(f.Start.Unix(), 10)
}

// EarlierFaultKeys returns the Host's annotations for the earlier occurrences of a fault, oldest first.
func EarlierFaultKeys(host *fettlev1alpha1.Host, f fettlev1alpha1.HostFault) (keys []string) {
	if f.FirstStart == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(host.Annotations)) {
		start, err := strconv.ParseInt(strings.TrimPrefix(key, faultKeyPrefix(f)), 10, 64)
		if err == nil && start >= f.FirstStart.Unix() && start < f.Start.Unix() {
			keys = append(keys, key)
		}
	}
	return keys
}

// FaultReleaseNames returns the annotations of a merge patch that name the user who releases the faults of a Host. user may be
// empty. It removes the names for faults that have left the record.
func FaultReleaseNames(host *fettlev1alpha1.Host, user string) map[string]any {
	names := map[string]any{}
	for key := range host.Annotations {
		if strings.HasPrefix(key, releasedByPrefix) {
			names[key] = nil
		}
	}
	for _, f := range host.Status.Faults {
		for _, key := range append(EarlierFaultKeys(host, f), FaultKey(f)) {
			delete(names, key)
		}
	}
	for _, f := range hoststatus.Releasable(host) {
		switch {
		case host.Releases(f): // another user was first
		case user == "":
			names[FaultKey(f)] = nil
		default:
			names[FaultKey(f)] = user
		}
	}
	return names
}
