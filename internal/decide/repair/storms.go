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
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// maxStorms is the limit of RepairPolicyStatus.Storms in the CRD.
const maxStorms = 32

// deletedNodesCount is how long a quarantined node counts as out of service after its deletion.
const deletedNodesCount = 24 * time.Hour

// storm is a fault that has been on more nodes of a pool than it may close.
type storm struct {
	fettlev1alpha1.Storm
	members []*occurrence
	// spare lets one idle node beyond the limit be repaired while no closed one can be, because their jobs can run for weeks.
	spare planner.Quota
	// spareRequested is true if such a node has a repair.
	spareRequested bool
}

func (s *storm) wait() planner.Wait {
	return planner.Wait{Reason: planner.Storm, Detail: s.Reason + " is a storm, so only nodes without jobs are repaired" + s.silenceHint()}
}

// silenceHint returns the end of a message about the storm. Only the fault of a check can be silenced.
func (s *storm) silenceHint() string {
	if s.Check == "" {
		return ""
	}
	return reasons.SilenceAll(s.Reason).Clause()
}

// detectStorm decides whether a fault is a storm in a pool, and which nodes it closes. A node stays in the storm until its fault
// ends, or the last few would lose their jobs to a wrong check.
func (e *evaluation) detectStorm(fault harm.Fault, gpuPool bool) {
	present := slices.DeleteFunc(slices.Clone(e.occurrences[fault]), func(o *occurrence) bool { return o.hasEnded() || o.node.GPUPool != gpuPool })
	lost := e.countLost(fault)
	tally := spread.Tally{"": lost}
	for _, o := range present {
		if e.counts(o) {
			tally[e.rackOf[o.name]]++
		}
	}
	size := e.pools[gpuPool].nodes
	limit := max(tally.Limit(size), e.limits.toleratedNodes())
	now := metav1.NewTime(e.Now.Truncate(time.Second))
	s := &storm{Storm: fettlev1alpha1.Storm{Check: fault.Check, Reason: fault.Reason, GPUPool: gpuPool, Since: now}}
	known := slices.IndexFunc(e.policy.Status.Storms, func(was fettlev1alpha1.Storm) bool { return faultOfStorm(was) == fault && was.GPUPool == gpuPool })
	if known >= 0 {
		s.Storm = e.policy.Status.Storms[known]
	}
	concernsPolicy := slices.ContainsFunc(present, func(o *occurrence) bool { return !o.bystander })
	switch {
	case concernsPolicy && tally.IsStorm(size) && tally.Total() > e.limits.toleratedNodes():
		s.Ends = nil
		s.members = present
	case known < 0:
		return
	default:
		s.Ends = cmp.Or(s.Ends, new(metav1.NewTime(now.Add(e.limits.Cooldown).Truncate(time.Second))))
		s.members = slices.DeleteFunc(present, func(o *occurrence) bool {
			return o.bystander || o.Since.After(s.Ends.Time) || o.repair != nil && maintenance.IsHandedOver(o.repair)
		})
		e.dueAt(s.Ends.Time)
		if len(s.members) == 0 && !e.Now.Before(s.Ends.Time) {
			return
		}
	}
	s.Nodes = int32(len(s.members))
	s.Limit = int32(limit)
	e.chooseNodes(s, limit-lost)
	e.storms = append(e.storms, s)
	if len(e.Status.Storms) < maxStorms {
		e.Status.Storms = append(e.Status.Storms, s.Storm)
	}
}

// counts reports whether a fault that has not ended counts towards a storm. The storm keeps the jobs of the other nodes too.
func (e *evaluation) counts(o *occurrence) bool {
	return spread.Counts(o.Since, maintenance.TakenOutSince(o.node.Node, e.Now))
}

func faultOfStorm(s fettlev1alpha1.Storm) harm.Fault {
	return harm.Fault{Check: s.Check, Reason: s.Reason}
}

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
	hopeless := onlyQuarantines(&e.policy.Spec.Rules[o.rule]) || o.incident.has(notCured) && !o.needsReboot() || e.couldNotBeDrained(o)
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
		if ends := deleted.Add(deletedNodesCount); ends.After(e.Now) && deleted.After(e.earlier.Resumed.Time) {
			e.dueAt(ends)
			lost++
		}
	}
	return lost
}

// pool counts the nodes that have or had GPUs, or the others.
type pool struct {
	nodes int
	// closed counts those that faults have closed.
	closed spread.Tally
}

// isMostlyClosed reports whether faults have closed over half of the pool, and more than a rack's fault explains.
func (p pool) isMostlyClosed() bool {
	return p.closed.Total() > max(p.nodes/2, spread.Few) && p.closed.IsStorm(p.nodes)
}

// countInPool adds a node to its pool and rack. One whose repair is about to close it counts as closed, because faults can arrive together.
func (e *evaluation) countInPool(n *Node) {
	p := e.pools[n.GPUPool]
	p.nodes++
	rack := racks.Of(n.Node)
	if rack != "" {
		e.rackOf[n.Node.Name] = rack
		e.rackSizes[rack]++
	}
	history := e.History[n.Node.Name]
	isNew := func(m *fettlev1alpha1.Maintenance) bool { return maintenance.IsUrgentRepair(m) && m.Status.Phase == "" }
	if _, closed := n.ClosedByFault(history); closed || slices.ContainsFunc(history, isNew) {
		p.closed[rack]++
	}
	e.pools[n.GPUPool] = p
}
