// Package ledger holds the state that the scheduler and the executor share. A new leader rebuilds it from API objects.
//
// The scheduler writes the snapshot, waits and grants. The executor writes what it observes on each node. Readers get
// copies, so every change goes through a method of this package.
package ledger

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Ledger is the state of all work on all nodes. It is safe for concurrent use, but only one caller at a time may change
// the observed state of a given node.
type Ledger struct {
	snapshot atomic.Pointer[view.Snapshot]
	unready  atomic.Pointer[planner.Unready]
	// unreviewed is true if a pass could not revoke a grant because it was accepted.
	unreviewed atomic.Bool

	// mu guards the fields below. Work and its grant change together, so a pass always counts the slot.
	mu sync.RWMutex
	// nodes holds the entries by node name, then by NodeWright name.
	nodes map[string]map[string]*Entry
	// maintenances holds the records of each node name, from oldest to newest. versions decides which version is the latest.
	maintenances map[string][]MaintenanceRecord
	versions     writecache.Cache[*fettlev1alpha1.Maintenance]
	// harmDeleted is the result of HarmDeleted.
	harmDeleted time.Time
	// pins holds the image digests that each NodeWright is pinned to.
	pins map[types.UID]map[view.ImageVersion]string
	// reconciled records the last reconcile of each node.
	reconciled map[string]reconcileStamp
	// downtimes holds the deadline of each node's planned downtime.
	downtimes map[string]time.Time
	// planned holds the nodes that need the condition MaintenancePlanned. It is nil before the first pass.
	planned map[string]bool
	// rackCordons is by node name. It is nil before the first pass.
	rackCordons map[string]racks.Cordon
	// crashPermits is by node name.
	crashPermits map[string]repair.CrashPermits
	// interned holds the most recent distinct package states.
	interned []nodewrightv1alpha1.NodeState
}

// New returns an empty Ledger.
func New() *Ledger {
	return &Ledger{
		nodes:        map[string]map[string]*Entry{},
		maintenances: map[string][]MaintenanceRecord{},
		pins:         map[types.UID]map[view.ImageVersion]string{},
		reconciled:   map[string]reconcileStamp{},
		downtimes:    map[string]time.Time{},
	}
}

// Snapshot returns the desired state, or nil before the first pass.
func (l *Ledger) Snapshot() *view.Snapshot { return l.snapshot.Load() }

// SetSnapshot replaces the desired state, and drops the digests of deleted NodeWrights.
func (l *Ledger) SetSnapshot(s *view.Snapshot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.snapshot.Store(s)
	maps.DeleteFunc(l.pins, func(uid types.UID, _ map[view.ImageVersion]string) bool { return l.isDeleted(uid) })
}

// Unready returns the health gate objects that were not ready at the last pass.
func (l *Ledger) Unready() planner.Unready {
	if u := l.unready.Load(); u != nil {
		return *u
	}
	return nil
}

// SetUnready replaces the result of Unready.
func (l *Ledger) SetUnready(u planner.Unready) { l.unready.Store(&u) }

// Pause describes the fleet-wide pause of the current snapshot, or is empty.
func (l *Ledger) Pause() string {
	if s := l.Snapshot(); s != nil {
		return s.Pause
	}
	return ""
}
