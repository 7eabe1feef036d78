package reporter

import (
	"slices"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
)

// inbox collects updates from other goroutines. It keeps the latest update of each kind, and never loses a reapply
// request.
type inbox struct {
	wake chan struct{}

	mu          sync.Mutex
	pending     updates
	lastReport  *health.Report // last report received, to detect changes
	runtime     *Runtime       // last runtime state received, to detect changes
	first, last time.Time      // times of the first and last unwritten change
	urgent      bool           // a pending change is urgent, so it and all later ones skip the debounce
}

// updates holds what arrived since the last take.
type updates struct {
	report       *health.Report
	runtime      *Runtime
	hardware     *fettlev1alpha1.HostHardware
	host         *fettlev1alpha1.Host
	hostSeen     bool
	hostListed   bool
	reapplyCause string
}

func newInbox() inbox { return inbox{wake: make(chan struct{}, 1)} }

func (i *inbox) setReport(r health.Report, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.lastReport != nil && sameReport(*i.lastReport, r) {
		return
	}
	urgent := i.lastReport == nil || r.Decided && !i.lastReport.Decided || retracts(*i.lastReport, r) || changesStatus(*i.lastReport, r)
	i.lastReport, i.pending.report = &r, &r
	i.markChanged(urgent, now)
}

// changesStatus reports whether a condition has another status. Such a change is urgent, because taints depend on it.
func changesStatus(before, after health.Report) bool {
	return slices.ContainsFunc(after.Conditions, func(now health.Condition) bool {
		return slices.ContainsFunc(before.Conditions, func(c health.Condition) bool { return c.Type == now.Type && c.Status != now.Status })
	})
}

// retracts reports whether a verdict has become pending again, for example after the agent was frozen. Such a change is
// urgent, because the previous report is no longer valid.
func retracts(before, after health.Report) bool {
	return before.Decided && !after.Decided || slices.ContainsFunc(before.Conditions, func(c health.Condition) bool {
		return slices.Contains(after.Pending, c.Type)
	})
}

func (i *inbox) setRuntime(r Runtime, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.runtime != nil && *i.runtime == r {
		return
	}
	i.markChanged(i.runtime == nil, now)
	i.runtime, i.pending.runtime = &r, &r
}

func (i *inbox) setHardware(h *fettlev1alpha1.HostHardware, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.pending.hardware = h
	i.markChanged(false, now)
}

// markChanged records a change, which is debounced unless it is urgent. Later changes do not delay an urgent one. The
// caller must hold mu.
func (i *inbox) markChanged(urgent bool, now time.Time) {
	i.urgent = i.urgent || urgent
	if i.first.IsZero() {
		i.first = now
	}
	i.last = now
	i.signal()
}

func (i *inbox) setHost(host *fettlev1alpha1.Host) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.pending.host, i.pending.hostSeen = host, true
	i.signal()
}

func (i *inbox) setHostListed() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.pending.hostListed = true
	i.signal()
}

func (i *inbox) reapply(cause string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.pending.reapplyCause = cause
	i.signal()
}

func (i *inbox) signal() {
	select {
	case i.wake <- struct{}{}:
	default:
	}
}

// take returns the updates that are due at now, and the time until the rest is due. The time is 0 if nothing remains.
func (i *inbox) take(now time.Time) (updates, time.Duration) {
	i.mu.Lock()
	defer i.mu.Unlock()
	out := i.pending
	if !i.first.IsZero() && !i.urgent && out.reapplyCause == "" {
		if wait := flushTime(i.first, i.last).Sub(now); wait > 0 {
			out.report, out.runtime = nil, nil
			out.hardware = nil
			i.pending = updates{report: i.pending.report, runtime: i.pending.runtime, hardware: i.pending.hardware}
			return out, wait
		}
	}
	i.pending, i.first, i.last, i.urgent = updates{}, time.Time{}, time.Time{}, false
	return out, 0
}

func sameReport(a, b health.Report) bool {
	return a.Decided == b.Decided && a.Counts == b.Counts && a.Summary == b.Summary && slices.Equal(a.Shortages, b.Shortages) &&
		slices.Equal(a.Conditions, b.Conditions) && slices.Equal(a.Pending, b.Pending) && slices.Equal(a.Checks, b.Checks) &&
		a.GPUTest == b.GPUTest && a.ClockStep == b.ClockStep &&
		slices.EqualFunc(a.Faults, b.Faults, fettlev1alpha1.HostFault.Equal) && a.DRA == b.DRA
}
