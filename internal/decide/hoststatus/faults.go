package hoststatus

import (
	"encoding/json"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Faults returns a copy of the selected faults of a Host, which may be nil.
func Faults(host *fettlev1alpha1.Host, selected func(fettlev1alpha1.HostFault) bool) (faults []fettlev1alpha1.HostFault) {
	if host == nil {
		return nil
	}
	for _, f := range host.Status.Faults {
		if selected(f) {
			faults = append(faults, f)
		}
	}
	return faults
}

// Releasable returns the faults that a release ends. host may be nil.
func Releasable(host *fettlev1alpha1.Host) []fettlev1alpha1.HostFault {
	return Faults(host, func(f fettlev1alpha1.HostFault) bool { return f.ReleaseID != "" })
}

// ReleasePatch returns the merge patch that releases the faults of a Host, or nil if it needs none. host may be nil.
func ReleasePatch(host *fettlev1alpha1.Host) []byte {
	var ids []string
	listed := true
	for _, f := range Releasable(host) {
		ids = append(ids, f.ReleaseID)
		listed = listed && host.Releases(f)
	}
	if listed {
		return nil
	}
	annotations := map[string]string{fettlev1alpha1.ReleasedFaultsAnnotation: strings.Join(ids, ",")}
	patch, _ := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": annotations}}) // strings always encode
	return patch
}
