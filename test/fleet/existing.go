package fleet

import (
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Existing is what an earlier agent has left of a node.
type Existing struct {
	// UID is that of the Node.
	UID types.UID
	// Boots is how often the node has rebooted.
	Boots int
	// Work is its HostWork, which must have no work left, or nil.
	Work *fettlev1alpha1.HostWork
}

// resume takes the place of register for a node that exists.
func (a *agent) resume(e Existing) {
	a.uid = e.UID
	a.boots = e.Boots
	if a.work != nil && e.Work != nil {
		a.work.reported = e.Work.Status
		a.work.observe(e.Work)
	}
}
