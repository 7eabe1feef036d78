package drains

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// jobLimit is why protected pods may be evicted before they finish. It changes only what is reported about them. With the zero
// value, they stay until they finish.
type jobLimit struct {
	fate    eviction.Fate
	message string
}

// keptForNow is the limit while a permit keeps the jobs that a repair would evict.
var keptForNow = jobLimit{eviction.MayBeEvicted, "kept for now, because other nodes have faults too; the repair may evict it later"}

// spared is the limit of a job that the faults of its node have not broken.
var spared = jobLimit{message: "the fault does not affect this job: waiting for it to finish"}

// evictedNow is the limit once the quarantine of a broken node evicts its jobs.
var evictedNow = jobLimit{eviction.WillBeEvicted, "the node is broken, so its quarantine evicts it"}

func evictedFrom(at time.Time) jobLimit {
	return jobLimit{eviction.WillBeEvicted, "the node is broken, so it is evicted at " + at.UTC().Format(time.RFC3339) + ", unless other nodes share the fault"}
}

// OfRollouts returns the rules for the selectors of NodeWrights. Their API protects no pod by default, so unnamed jobs count only once the
// FleetPolicy has protectedPods.
func OfRollouts(fleet *eviction.JobSelector, d *nodewrightv1alpha1.DrainConfig, own ...*eviction.JobSelector) Rules {
	return NewRules(d, append(own, fleet)...).withUnnamed(fleet, fleet.NamesJobs())
}

// OfNodeWright returns the rules for the drains of a NodeWright.
func OfNodeWright(nw *nodewrightv1alpha1.NodeWright, fleet *eviction.JobSelector) Rules {
	rules := OfRollouts(fleet, nw.Spec.DrainConfig, eviction.OwnJobs(&nw.Spec.PodNonInterruptLabels))
	if c := nw.Spec.PodNonInterruptConfig; c != nil && c.Timeout != nil && c.Timeout.Duration > 0 && c.OnTimeout == nodewrightv1alpha1.OnTimeoutDrain {
		rules.limit = jobLimit{eviction.MayBeEvicted, fmt.Sprintf("evicted unless it finishes within podNonInterruptConfig.timeout of %s", c.Timeout.Duration)}
	}
	return rules
}

// Among returns the rules for a node with these Maintenances, of which one may be about to evict the jobs.
func (r Rules) Among(history []*fettlev1alpha1.Maintenance) Rules {
	if m := NextEviction(history); m != nil {
		r.limit = jobLimit{eviction.WillBeEvicted, "the node is broken, so the repair " + m.Name + " evicts it"}
	}
	return r
}

// Beside returns the rules for a node that also has a quarantine, which may be about to evict the jobs.
func (r Rules) Beside(quarantine Quarantine) Rules {
	if quarantine.Stop == "" && quarantine.limit.fate == eviction.WillBeEvicted {
		r.limit = quarantine.limit
		r.reach = quarantine.reach
		r.sound = r.ProtectedPods
	}
	return r
}

// NextEviction returns the first Maintenance of a node for which EvictsNext holds, or nil.
func NextEviction(history []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	if at := slices.IndexFunc(history, EvictsNext); at >= 0 {
		return history[at]
	}
	return nil
}

// EvictsNext reports whether a Maintenance is a repair that evicts all jobs, and does so now or waits only for a slot.
func EvictsNext(m *fettlev1alpha1.Maintenance) bool {
	w := m.Status.WaitingFor
	if w == nil || m.Finished() || maintenance.IsCancelled(m) || !slices.Contains(beforeEviction, planner.Reason(w.Reason)) {
		return false
	}
	return EvictsBrokenJobs(m) && maintenance.StartsWithDrain(m) && !maintenance.OnlyQuarantines(m)
}

// beforeEviction are the waits of a repair that no rule holds back.
var beforeEviction = []planner.Reason{planner.MaxActive, planner.Draining}

// EvictsBrokenJobs reports whether a Maintenance is a repair that waits for no job that its faults have broken, unless its permit keeps
// them.
func EvictsBrokenJobs(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow && !eviction.OwnJobs(m.Spec.PodNonInterruptLabels).Protects()
}
