package view

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// takeoverGrace is how long rollouts may be off before their open admissions count as stalled. They are also off while a new leader
// checks for other controllers.
const takeoverGrace = time.Minute

// AwaitsRollouts reports whether rollouts have been off for less than takeoverGrace.
func (c *Cluster) AwaitsRollouts() bool {
	return !c.Snapshot.Rollouts && c.before(c.Snapshot.OffSince.Add(takeoverGrace))
}

// Maintenances is the part of Sources that repairs need.
type Maintenances struct {
	// History has all Maintenances by node name, from oldest to newest.
	History map[string][]*fettlev1alpha1.Maintenance
	// Host returns the Host of a node, or nil.
	Host func(node string) *fettlev1alpha1.Host
	// WithoutPolicies is true if there is no RepairPolicy. Only nodes with a Maintenance are then read.
	WithoutPolicies bool
	// Granted names the Maintenances whose admission is not written yet. Only the controller has them.
	Granted map[string]bool
	// RebootsUntil has the deadlines of admitted reboots by node name. Only the controller has them.
	RebootsUntil map[string]time.Time
	// LastRestore is when a restore last created a Maintenance, or zero. Only the controller has it.
	LastRestore time.Time
	// HarmDeleted is when a Maintenance that had harmed its node was last deleted, or zero. Only the controller has it.
	HarmDeleted time.Time
}

// awaitRestore reports whether a restored Maintenance has yet to get its status back. It may halt others, and a new leader can find it
// long after the restore.
func (in *Maintenances) awaitRestore() bool {
	for _, history := range in.History {
		for _, m := range history {
			if m.Status.Phase == "" && m.Status.WaitingFor == nil && maintenance.NeedsRestore(m, nil) {
				return true
			}
		}
	}
	return false
}

// repairFleet returns the input of the package repair. with is the result of Fleet, with the rollouts added.
func (c *Cluster) repairFleet(with *planner.Fleet, in Maintenances) repair.Fleet {
	f := repair.Fleet{Now: c.Now, Unready: c.Unready, Nodes: make([]repair.Node, len(c.Nodes)), History: in.History, Occupying: map[string]bool{}}
	jobs := map[*metav1.LabelSelector]Jobs{}
	f.HasJobs = func(own *metav1.LabelSelector, node string) bool {
		if _, known := jobs[own]; !known {
			jobs[own] = c.JobsOf(drains.KeepingJobs(c.Snapshot.Protected, nil, own))
		}
		return c.isBusy(jobs[own], node) || jobs[own].Unknown
	}
	f.ProviderKeys = c.ProviderKeys
	f.HarmMissing = c.before(in.HarmDeleted.Add(repair.RestoreTime))
	f.Restoring = c.before(in.LastRestore.Add(repair.RestoreTime)) || in.awaitRestore()
	abandoned := !c.Snapshot.Rollouts && !c.AwaitsRollouts()
	for i, inRollout := range planner.InRollout(with) {
		node := c.Nodes[i]
		n := &f.Nodes[i]
		n.Node = node
		if in.WithoutPolicies && in.History[node.Name] == nil {
			continue
		}
		n.Health = faults.Of(node, in.Host(node.Name))
		n.Unobserved = c.Unobserved
		n.GPUPool = spread.InGPUPool(node, n.Host)
		if in.History[node.Name] != nil {
			var changes time.Time
			n.Frozen, changes = c.Snapshot.Calendar.Frozen(node.Labels, c.Now)
			c.DueAt(changes)
		}
		rebooting := c.before(in.RebootsUntil[node.Name])
		n.Stalled = abandoned || !n.Reporting && !rebooting
		n.InRollout = inRollout && !n.Stalled && !with.Nodes[i].Parking.Yields
		for _, m := range in.History[node.Name] {
			c.wakeAtDates(m)
			if in.Granted[m.Name] || !m.Quarantines() && !maintenance.WaitsClosed(m) && node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == m.Name {
				f.Occupying[m.Name] = true
			}
		}
	}
	return f
}

// wakeAtDates makes the dates of a request due, because no event marks them.
func (c *Cluster) wakeAtDates(m *fettlev1alpha1.Maintenance) {
	for _, date := range []*metav1.Time{m.Spec.NotBefore, m.Spec.EvictAfter} {
		if date != nil && !m.Finished() {
			c.before(date.Time)
		}
	}
}

// before reports whether t is in the future, and then makes it due.
func (c *Cluster) before(t time.Time) bool {
	if !c.Now.Before(t) {
		return false
	}
	c.DueAt(t)
	return true
}
