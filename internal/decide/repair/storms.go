package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// maxStorms is the limit of RepairPolicyStatus.Storms in the CRD.
const maxStorms = 32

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
	known := slices.IndexFunc(e.policy.Status.Storms, func(was fettlev1alpha1.Storm) bool { return isStormOf(was, fault, gpuPool) })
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

func isStormOf(s fettlev1alpha1.Storm, fault harm.Fault, gpuPool bool) bool {
	return faultOfStorm(s) == fault && s.GPUPool == gpuPool
}
