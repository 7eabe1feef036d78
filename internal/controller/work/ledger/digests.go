package ledger

import (
	"maps"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// RecordAllDigests loads the image digests that are already in use, first from all plans and then from status reports.
// It must run before any further node is admitted.
func (l *Ledger) RecordAllDigests(hostWorks []fettlev1alpha1.HostWork) {
	each := func(do func(*fettlev1alpha1.HostWork, *fettlev1alpha1.PlannedWork)) {
		for i := range hostWorks {
			for j := range hostWorks[i].Spec.Work {
				do(&hostWorks[i], &hostWorks[i].Spec.Work[j])
			}
		}
	}
	each(func(_ *fettlev1alpha1.HostWork, planned *fettlev1alpha1.PlannedWork) { l.RecordDigests(planned, nil) })
	each(func(of *fettlev1alpha1.HostWork, planned *fettlev1alpha1.PlannedWork) {
		l.RecordDigests(planned, view.ProgressOf(of, planned.NodeWright))
	})
}

// RecordDigests pins the images of a NodeWright to the first digest seen. Plans take precedence over status reports,
// because a plan with a digest is bound to it.
func (l *Ledger) RecordDigests(planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) {
	if planned == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isDeleted(planned.UID) {
		return
	}
	pins := l.pins[planned.UID]
	if pins == nil {
		pins = map[view.ImageVersion]string{}
		l.pins[planned.UID] = pins
	}
	note := func(p view.ImageVersion, digest string) {
		if digest != "" && pins[p] == "" {
			pins[p] = digest
		}
	}
	for i := range planned.Packages {
		p := &planned.Packages[i]
		note(view.ImageVersion{Image: p.Spec.Image, Version: p.Spec.Version}, p.Digest)
	}
	if progress == nil || progress.UID != planned.UID {
		return
	}
	for i := range progress.Packages {
		p := &progress.Packages[i]
		tag := view.ImageVersion{Image: p.Image, Version: p.Version}
		if pins[tag] == "" && mayPin(view.PackageOf(planned, p.Name), p) {
			pins[tag] = p.Digest
		}
	}
}

// digestPattern is that of PlannedPackage.Digest. With another value, the API server would reject the plans of other nodes.
var digestPattern = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// mayPin reports whether a node's report has a digest for the tag that was planned for that node. planned may be nil.
func mayPin(planned *fettlev1alpha1.PlannedPackage, reported *fettlev1alpha1.PackageProgress) bool {
	asPlanned := planned != nil && planned.Spec.Image == reported.Image && planned.Spec.Version == reported.Version
	return asPlanned && reported.ContainerSHA == "" && digestPattern.MatchString(reported.Digest)
}

// PinnedDigests returns a copy of the digests that a NodeWright is pinned to.
func (l *Ledger) PinnedDigests(uid types.UID) map[view.ImageVersion]string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	pins := make(map[view.ImageVersion]string, len(l.pins[uid]))
	maps.Copy(pins, l.pins[uid])
	return pins
}

// isDeleted reports whether a NodeWright is known to be gone. While rollouts are off, the snapshot does not show that.
func (l *Ledger) isDeleted(uid types.UID) bool {
	s := l.Snapshot()
	return s != nil && s.Rollouts && !slices.ContainsFunc(s.NodeWrights, func(w *view.NodeWright) bool { return w.Object.UID == uid })
}
