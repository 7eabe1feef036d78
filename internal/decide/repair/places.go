package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// deletedNodesCount is how long a quarantined node counts as out of service after its deletion.
const deletedNodesCount = 24 * time.Hour

// chooseNodes spares the members of a storm beyond its places. Without any place, its deleted nodes have used them up.
func (e *evaluation) chooseNodes(s *storm, places int) {
	claims := make(map[*occurrence]spread.Claim, len(s.members))
	for _, o := range s.members {
		claims[o] = e.claimOf(o)
	}
	slices.SortFunc(s.members, func(a, b *occurrence) int { return spread.Compare(claims[a], claims[b]) })
	s.spare = planner.Quota{Free: min(places, 1), Wait: s.wait()}
	used := 0
	for _, o := range s.members {
		o.storm = s
		usesPlace := e.counts(o) && (!o.bystander || claims[o].State != spread.Open)
		if usesPlace {
			used++
		}
		if o.bystander {
			continue
		}
		hasPlace := usesPlace && used <= places || claims[o].State == spread.Held
		o.spared = !hasPlace || places <= 0
		e.reportStormOn(o.rule)
		switch m := o.repair; {
		case m != nil && !o.spared && awaitsProviderAsFallback(m):
		case m != nil && e.isActive(m):
			s.spare.Free = 0
		case m != nil && (m.Finished() || maintenance.OnlyQuarantines(m)), !e.isFree(o):
		case !o.spared:
			s.spare.Free = 0
		case m != nil:
			s.spareRequested = true
		}
	}
}

// claimOf returns the place of a node in its storm. A tainted node goes before an open one, but not beyond the limit, because its
// taint may have another cause.
func (e *evaluation) claimOf(o *occurrence) spread.Claim {
	claim := spread.Claim{Node: o.name, State: spread.Open, Since: o.Since}
	switch m := o.repair; {
	case m != nil && (m.Quarantines() || m.Status.CloseTime != nil):
		claim.State = spread.Held
	case m != nil && e.isActive(m):
		claim.State = spread.InRepair
		claim.Since = cmp.Or(m.Status.StartTime, &metav1.Time{Time: e.Now}).Time
	case o.bystander && slices.ContainsFunc(e.History[o.name], maintenance.Cordons):
		claim.State = spread.Held
	case planner.Tainted(o.node.Node) && !taints.TaintedOnlyForOthers(o.node.Node, o.Check, o.Reason):
		claim.State = spread.InRepair
	}
	return claim
}

// countLost counts the nodes that were deleted for a fault within a day and since the last resume. They keep their places, or a wrong
// check would replace nodes without end.
func (e *evaluation) countLost(fault harm.Fault) (lost int) {
	for _, o := range e.occurrences[fault] {
		if !o.hasEnded() {
			continue
		}
		deleted := maintenance.DeletionTime(o.repair)
		if maintenance.ReplacedByProvider(o.repair) {
			deleted = o.repair.Status.EndTime.Time
		}
		if maintenance.DeletedInQuarantine(o.repair) {
			deleted = o.repair.Status.ReleaseTime.Time
		}
		if ends := deleted.Add(deletedNodesCount); ends.After(e.Now) && e.isAfterResume(deleted) {
			e.dueAt(ends)
			lost++
		}
	}
	return lost
}

// awaitsProviderAsFallback reports whether a repair waits for the provider, and its rule has an earlier step that can cure other nodes
// of a storm meanwhile.
func awaitsProviderAsFallback(m *fettlev1alpha1.Maintenance) bool {
	return maintenance.IsWithProvider(m) && lastStep(m) > 0
}

// staysOpen reports whether a storm leaves a node without a repair.
func (e *evaluation) staysOpen(o *occurrence) bool {
	if !o.spared {
		return false
	}
	hopeless := onlyQuarantines(e.rule(o.rule)) || o.incident.has(notCured) && !o.needsReboot() || e.couldNotBeDrained(o)
	return hopeless || o.storm.spare.Free <= 0 || o.storm.spareRequested || !e.isFree(o)
}

// couldNotBeDrained reports whether a repair has returned the node with its fault, because its pods did not leave.
func (e *evaluation) couldNotBeDrained(o *occurrence) bool {
	return slices.ContainsFunc(e.History[o.name], func(m *fettlev1alpha1.Maintenance) bool {
		return e.owns(m) && m.Status.Reason == maintenance.NotStarted && m.Status.EndTime.After(o.Since)
	})
}

// isFree reports whether a repair could start on a node without a wait for its jobs, its agent or other work.
func (e *evaluation) isFree(o *occurrence) bool {
	n := o.node
	taken := n.InRollout || nodemeta.HadForeignCordon(n.Node, o.Since, e.Now) || slices.ContainsFunc(e.History[n.Node.Name], e.hasNode)
	return n.Reporting && !taken && (e.HasJobs == nil || !e.HasJobs(e.policy.Spec.PodNonInterruptLabels, n.Node.Name))
}
