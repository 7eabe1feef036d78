package harm

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

const (
	// LateTime is how long after its return a new fault of a node counts against the work.
	LateTime = time.Hour
	// RecentTime is how long a node counts as touched by work. A late fault that began while no controller ran is found for as long.
	RecentTime = 24 * time.Hour
)

// noGPUs is the fault of a node that has stopped offering GPUs to pods.
var noGPUs = faults.Fault{Reason: planner.NoGPUsOffered}

// Record is the harm to one node. It is stored, because a reboot or the deletion of the Node erases the evidence. Later releases
// must be able to read it.
type Record struct {
	faults.Onset
	// Late is true if the node had returned to service.
	Late bool `json:"late,omitempty"`
	// Excused is true if the harm has another cause.
	Excused bool `json:"excused,omitempty"`
	// Recovered is true if a late fault has ended without a repair. The record stays for RecentTime, to notice a relapse.
	Recovered bool `json:"recovered,omitempty"`
	// Final is true once the node was repaired or deleted, or has relapsed, so that it cannot recover by itself.
	Final bool `json:"final,omitempty"`

	// isNew is true until the first Update.
	isNew bool
}

// Describe returns the value for Work.Harm.
func (r Record) Describe() string {
	switch {
	case r.Excused, r.Recovered:
		return ""
	case r.Late:
		return r.Reason + " after its return"
	}
	return r.Reason
}

// Watches reports whether a node that has returned at a time, which may be zero, is checked for late faults.
func (f *Fleet) Watches(returned time.Time) bool { return f.Now.Sub(returned) < RecentTime }

// FindLate returns the first new fault that stops jobs, and has begun within LateTime of a node's return. The health gate does not
// wait for hardware that needs service, so such a fault counts from the start of the work, even if a repair already has the node.
func (f *Fleet) FindLate(node *corev1.Node, started, returned time.Time, known []fettlev1alpha1.KnownFault) (_ Record, found bool) {
	if !mayBeHarmed(node) {
		return Record{}, false
	}
	onsets := slices.DeleteFunc(f.onsets(node), func(o faults.Onset) bool { return o.Since.Before(returned) || o.Since.After(returned.Add(LateTime)) })
	for _, c := range f.Health(node).Checks {
		duringWork := !c.Since.Time.Before(started) && !c.Since.After(returned)
		if duringWork && c.Status != faults.CheckFatal && planner.StopsJobs(f.Gate, c) {
			onsets = append(onsets, faults.Onset{Check: c.Check, Reason: c.Reason, Since: c.Since.Time})
		}
	}
	for _, o := range onsets {
		if !slices.ContainsFunc(known, o.Matches) {
			return Record{Onset: o, Late: true, isNew: true}, true
		}
	}
	return Record{}, false
}

// onsets returns the faults of a node that stop jobs, and that no present work explains.
func (f *Fleet) onsets(node *corev1.Node) (all []faults.Onset) {
	if !mayBeHarmed(node) {
		return nil
	}
	worker := f.Worker(node)
	for _, c := range node.Status.Conditions {
		if worker == NoWorker && c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue {
			return []faults.Onset{{Fault: faults.NotReady, Since: c.LastTransitionTime.Time}}
		}
	}
	health := f.Health(node)
	for _, c := range health.Checks {
		switch unexplained := worker == NoWorker || worker == Others && builtin.IsGPUHardware(c.Reason); {
		case !unexplained:
		case planner.StopsJobs(f.Gate, c):
			all = append(all, faults.Onset{Check: c.Check, Reason: c.Reason, Since: c.Since.Time})
		case builtin.Reason(c.Reason).WithholdsGPUs && faults.HasWithdrawnGPUs(node, health.Host) && planner.MissesGPUOffer(f.Gate, node, health.Host):
			all = append(all, faults.Onset{Fault: noGPUs, Since: c.Since.Time}) // the Node does not show since when
		}
	}
	return all
}

// mayBeHarmed is also true for a node with GPUs that shows no offer of them, because only its Host shows that of a DRA driver.
func mayBeHarmed(node *corev1.Node) bool {
	return faults.MayBeFaulty(node) || !faults.OffersGPUs(node, nil) && spread.InGPUPool(node, nil)
}

// Cause is the work that a record counts against.
type Cause struct {
	// Touched reports whether the work has changed a node since a time.
	Touched func(node string, since time.Time) bool
	// Excused counts its records that have a fault and are excused.
	Excused func(faults.Fault) int
}

// Update returns the present version of a node's record. keep is false once that of a late fault is no longer needed.
func (f *Fleet) Update(name string, r Record, c Cause) (_ Record, keep bool) {
	node := f.Node(name)
	gone := node == nil || node.CreationTimestamp.After(r.Since)
	if r.Recovered {
		if gone || !f.hasRelapsed(node, r) {
			return r, f.Watches(r.Since)
		}
		r.Recovered = false
		r.Final = true
	}
	mayFindCause := r.isNew || f.Now.Sub(r.Since) <= 2*spread.SameTime // agents report with a delay
	if r.Late && !r.Excused && mayFindCause {
		r.Excused = f.hasOtherCause(r.Onset, c)
	}
	r.isNew = false
	r.Final = r.Final || gone || f.wasRepaired(name, r.Since)
	isQuarantined := slices.ContainsFunc(f.History(name), (*fettlev1alpha1.Maintenance).Quarantines)
	r.Recovered = r.Late && !r.Final && !isQuarantined && f.HasEnded(node, r)
	return r, !r.Recovered || !r.Excused
}

// HasEnded reports whether a node no longer has the late fault of its record.
func (f *Fleet) HasEnded(node *corev1.Node, r Record) bool {
	health := f.Health(node)
	if r.Fault == noGPUs {
		return faults.OffersGPUs(node, health.Host)
	}
	stillFails := func(c fettlev1alpha1.HostCheck) bool {
		return c.Check == r.Check && (c.Status == faults.CheckUnknown || builtin.StopsJobs(c))
	}
	ready := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	return ready && health.Reporting && !slices.ContainsFunc(health.Checks, stillFails)
}

// hasRelapsed reports whether the same check fails again, or another one soon after it.
func (f *Fleet) hasRelapsed(node *corev1.Node, r Record) bool {
	return slices.ContainsFunc(f.onsets(node), func(o faults.Onset) bool {
		return o.Since.After(r.Since) && (o.Check == r.Check || o.Since.Sub(r.Since) <= LateTime)
	})
}

// wasRepaired reports whether a Maintenance has acted on a node since a time.
func (f *Fleet) wasRepaired(node string, since time.Time) bool {
	acted := func(a fettlev1alpha1.Attempt) bool { return a.ActionTime != nil && !a.ActionTime.Time.Before(since) }
	return slices.ContainsFunc(f.History(node), func(m *fettlev1alpha1.Maintenance) bool { return slices.ContainsFunc(m.Status.Attempts, acted) })
}
