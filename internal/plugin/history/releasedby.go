package history

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// addReleasers names the users who have released this occurrence of a fault, and the last one before it.
func (f *Fault) addReleasers(host *fettlev1alpha1.Host, entry fettlev1alpha1.HostFault) {
	if entry.EndedBy == fettlev1alpha1.FaultReleased {
		f.ReleasedBy = host.Annotations[fleet.FaultKey(entry)]
	}
	if earlier := fleet.EarlierFaultKeys(host, entry); len(earlier) > 0 {
		f.EarlierReleasedBy = host.Annotations[earlier[len(earlier)-1]]
	}
}
