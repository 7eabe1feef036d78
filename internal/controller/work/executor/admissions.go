package executor

import (
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// admissionState is kept between reconciles for one admission and revision. Losing it only causes a delay.
type admissionState struct {
	admission, revision string
	// settlingSince is when the work of a NodeWright was first seen to be complete.
	settlingSince time.Time
	// recoveredSince is since when the verification of a Maintenance has found no fault.
	recoveredSince time.Time
	// drain and protected are the results of the last drain step, which ran at lastDrainStep.
	drain, protected *planner.DrainProgress
	lastDrainStep    time.Time
	// detachingSince is when the drain started to wait only for volumes.
	detachingSince time.Time
	// evictionsStarted is eviction.State.Started for a rollout. It is not stored, so a new leader evicts a replacement once more.
	evictionsStarted time.Time
	// blockedSince is since when the work has waited for its drain, its agent or another controller, or zero.
	blockedSince time.Time
	// delayed is true once pods have delayed the drain, and evicted once it has evicted any.
	delayed, evicted bool
	// drainRunning is true while a goroutine checks for protected pods or drains the node.
	drainRunning bool
	// notEvicted is the result of the last evictions from a quarantined node or a faulty GPU.
	notEvicted []eviction.Remaining
	// host is from the last live read for a quarantine.
	host hostDigest
	// quarantine is the latest drain of a quarantine. Other work on the node reports what it does to the jobs.
	quarantine drains.Quarantine
	gpuWatch   gpuWatch
	// partsRead is the cached Host whose parts have ruled out the return of a quarantine.
	partsRead *fettlev1alpha1.Host
}

// recordDrainStep stores the result of a drain step.
func (s *admissionState) recordDrainStep(protected, drained *planner.DrainProgress, now time.Time) {
	s.protected = protected
	s.drain = drained
	s.lastDrainStep = now
	s.evicted = s.evicted || drained != nil && drained.Evicting
}

// admissionStore holds the admissionState of all work. A node's reconcile and its drain use it concurrently.
type admissionStore struct {
	mu sync.Mutex
	// nodes holds the states by node name, then by the name of the plan. Guarded by mu.
	nodes map[string]map[string]*admissionState
}

// syncWithPlan returns the state for a plan, which may be nil. A new admission or revision resets the state.
func (a *admissionStore) syncWithPlan(node, name string, planned *fettlev1alpha1.PlannedWork) admissionState {
	a.mu.Lock()
	defer a.mu.Unlock()
	var fresh admissionState
	if planned != nil && planned.Admission != nil {
		fresh = admissionState{admission: planned.Admission.ID, revision: planned.Revision}
	}
	if a.nodes[node] == nil {
		a.nodes[node] = map[string]*admissionState{}
	}
	if a.nodes[node][name] == nil {
		a.nodes[node][name] = &admissionState{}
	}
	s := a.nodes[node][name]
	if s.admission != fresh.admission || s.revision != fresh.revision {
		fresh.drainRunning = s.drainRunning
		if s.admission == fresh.admission { // a new revision does not end a wait
			fresh.blockedSince = s.blockedSince
		}
		*s = fresh
	}
	return *s
}

// update changes a state unless it was removed.
func (a *admissionStore) update(node, name string, change func(*admissionState)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.nodes[node][name]; s != nil {
		change(s)
	}
}

func (a *admissionStore) get(node, name string) (state admissionState) {
	a.update(node, name, func(s *admissionState) { state = *s })
	return state
}

func (a *admissionStore) remove(node, name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.nodes[node], name)
}

func (a *admissionStore) removeNode(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.nodes, node)
}
