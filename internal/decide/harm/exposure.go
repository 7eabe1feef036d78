package harm

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

// idleExposure is how long a node stays exposed after its admission has disappeared. The HostWork of a deleted Node can be
// seen to go first.
const idleExposure = time.Minute

const (
	// maxExposed limits Failures.Exposed.
	maxExposed = 100
	// exposedInterval is the least time between two changes of Failures.Exposed, because each costs a write.
	exposedInterval = 2 * time.Second
)

// Exposure follows the nodes that the packages of one NodeWright have changed and that have not passed the health gate, to
// notice their deletion or a failure after their batch.
type Exposure struct {
	// Packages is the Spec.Packages that it is about.
	Packages string
	// Install follows the harm of the packages, and Uninstall that of the NodeWright's deletion, which is never recorded.
	Install, Uninstall Watch
	nodes              map[string]*exposedNode
	// changed is when ToRecord has last returned other nodes.
	changed time.Time
}

type exposedNode struct {
	LostNode
	// uid is empty for a node that is known only from the record.
	uid     types.UID
	seen    time.Time
	removal nodemeta.Removal
	// sound is true once the packages have run on the node without damage from earlier ones, and failed once they have failed.
	sound, failed bool
}

// is reports whether a record is about this node. A cloud can give the replacement of a node the same name.
func (n *exposedNode) is(recorded LostNode) bool {
	sameAdmission := n.uid == "" || n.Picked.Equal(recorded.Picked)
	return n.Name == recorded.Name && n.Batch == recorded.Batch && sameAdmission
}

// NewExposure starts with the exposed nodes of the record. If that is from an earlier NodeWright with this name, they count in the
// present batch.
func NewExposure(w *Spec, f Failures, now time.Time) *Exposure {
	e := &Exposure{Packages: w.Packages, nodes: map[string]*exposedNode{}}
	for _, place := range f.Exposed {
		if _, keepsBatches := f.Batches[place.Compartment]; f.UID != w.Object.UID && !keepsBatches {
			place.Batch = status.BatchesOf(w.Object, place.Compartment).Number + 1
			place.Picked = now.Truncate(time.Second)
		}
		e.nodes[place.Name] = &exposedNode{Place: place}
	}
	return e
}

// ToRecord returns the next value of Failures.Exposed.
func (e *Exposure) ToRecord(f *Fleet, recorded []Place) (exposed []Place) {
	for _, name := range slices.Sorted(maps.Keys(e.nodes)) {
		if n := e.nodes[name]; n.Deleted.IsZero() && n.removal != nodemeta.UnrelatedRemoval && len(exposed) < maxExposed {
			exposed = append(exposed, n.Place)
		}
	}
	isSame := func(a, b Place) bool { return a.Name == b.Name && a.Batch == b.Batch && a.Picked.Equal(b.Picked) }
	if slices.EqualFunc(exposed, recorded, isSame) || f.before(e.changed.Add(exposedInterval)) {
		return recorded
	}
	e.changed = f.Now
	return exposed
}

// Lost returns the exposed nodes that have been deleted, and then updates the others from the members of the rollout. It returns a
// node until it is in recorded, or Recorded is called.
func (e *Exposure) Lost(f *Fleet, w *Spec, rows []planner.Row, batches map[string]planner.Batches, recorded []LostNode) (lost []LostNode) {
	members := e.followed(f, w, rows, batches)
	present := map[string]bool{}
	for _, node := range f.Nodes {
		row, member := members[node.Name]
		known := e.nodes[node.Name]
		switch {
		case known != nil && known.uid != "" && known.uid != node.UID:
		case member:
			e.observe(f, node, row)
			present[node.Name] = true
		case known != nil && node.DeletionTimestamp == nil: // deselected
			delete(e.nodes, node.Name)
		case known != nil: // it is being deleted, and has no work in progress
			known.removal, _ = nodemeta.NextRemoval(known.removal, node, isFaulty(node, &planner.NodeSummary{}) || known.failed, f.Now)
		}
	}
	for name, n := range e.nodes {
		switch {
		case present[name]:
		case n.removal == nodemeta.UnrelatedRemoval:
			delete(e.nodes, name)
		default:
			n.Deleted = cmp.Or(n.Deleted, f.Now.Truncate(time.Second))
			if !slices.ContainsFunc(recorded, n.is) {
				lost = append(lost, n.LostNode)
			}
		}
	}
	slices.SortFunc(lost, func(a, b LostNode) int { return cmp.Compare(a.Name, b.Name) })
	return lost
}

// followed returns the rows of the nodes that are or were exposed, by name, with the batch in which their failure would count.
func (e *Exposure) followed(f *Fleet, w *Spec, rows []planner.Row, batches map[string]planner.Batches) map[string]planner.Row {
	compartments := sync.OnceValue(func() []int { return w.Layout.AssignRows(f.Nodes, rows) })
	members := map[string]planner.Row{}
	for i, row := range rows {
		name := f.Nodes[row.Node].Name
		if mayFailNext(row.Summary, e.nodes[name]) && !w.Deleting {
			compartment := row.Summary.Compartment
			if compartment == "" {
				compartment = w.Layout.Compartments[compartments()[i]].Name
			}
			b := batches[compartment].ForPackages(w.Packages, w.ResetsBatches, f.Now)
			if !b.InCurrentBatch(&planner.Member{Batch: row.Summary.Batch, Picked: row.Summary.Picked}) {
				row = movedTo(row, Place{Compartment: compartment, Batch: b.Number + 1, Picked: b.PickTime(f.Now)})
			}
		}
		if row.Summary.Touched || e.nodes[name] != nil {
			members[name] = row
		}
	}
	return members
}

// mayFailNext reports whether a failure of the node would count against the current packages. known may be nil.
func mayFailNext(s *planner.NodeSummary, known *exposedNode) bool {
	firstTry := worksWithoutOldDamage(s)
	if known != nil {
		firstTry = (firstTry || known.sound && s.State == planner.Working) && !known.failed
	}
	return s.Touched && (firstTry || s.State == planner.Idle)
}

// worksWithoutOldDamage is false for a node that an earlier version has broken, which must not halt a fix or a rollback.
func worksWithoutOldDamage(s *planner.NodeSummary) bool {
	return s.State == planner.Working && (len(s.Baseline) == 0 || !s.Worse && !s.Silent)
}

func movedTo(r planner.Row, place Place) planner.Row {
	s := *r.Summary
	s.Compartment = place.Compartment
	s.Batch = place.Batch
	s.Picked = place.Picked
	r.Summary = &s
	return r
}

// MoveLateFailures moves each failed row to the batch during which it failed. A node outlasts the batch of its admission if it
// is ignored for a while, or if the batches start again. Call it before Lost. recorded has what an earlier leader has seen.
func (e *Exposure) MoveLateFailures(f *Fleet, rows []planner.Row, recorded Damage) {
	for _, earlier := range recorded.Nodes {
		if n := e.nodes[earlier.Name]; n != nil && earlier.Sound {
			n.sound = true
		}
	}
	for i, row := range rows {
		if row.Summary.State != planner.Failed {
			continue
		}
		node := f.Nodes[row.Node]
		if n := e.nodes[node.Name]; n != nil && n.uid == node.UID && n.Picked.After(row.Summary.Picked) {
			rows[i] = movedTo(row, n.Place)
		}
		for _, n := range recorded.Nodes {
			if failedHere := n.Name == node.Name && !n.Excused && !n.Late; failedHere && n.Picked.After(rows[i].Summary.Picked) {
				rows[i] = movedTo(row, n.Place)
			}
		}
	}
}

func (e *Exposure) observe(f *Fleet, node *corev1.Node, row planner.Row) {
	now := f.Now
	s := row.Summary
	n := cmp.Or(e.nodes[node.Name], &exposedNode{})
	switch {
	case row.Unknown:
		return
	case s.Touched && !s.Picked.IsZero():
		n.LostNode = LostNode{Place: placeOf(node.Name, s)}
		n.uid = node.UID
		n.seen = now
		n.sound = n.sound || worksWithoutOldDamage(s)
		n.failed = n.failed || s.State == planner.Failed
		e.nodes[node.Name] = n
	case s.State == planner.Complete, len(s.Baseline) == 0 && now.Sub(n.seen) > idleExposure:
		delete(e.nodes, node.Name)
	}
	var due time.Time
	n.removal, due = nodemeta.NextRemoval(n.removal, node, isFaulty(node, s), now)
	f.DueAt(due)
}

// isFaulty reports whether a node has a fault other than being down, which it also is during a reboot.
func isFaulty(node *corev1.Node, s *planner.NodeSummary) bool {
	ready := faults.IsReady(node)
	unhealthy := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == fettlev1alpha1.ConditionHealthy && (c.Status == corev1.ConditionFalse || ready && c.Status != corev1.ConditionTrue)
	})
	return s.State == planner.Failed || unhealthy || ready && s.Worse
}

// Recorded drops the nodes that Lost has returned, and the harm that was not recorded before.
func (e *Exposure) Recorded() {
	e.Install.unrecorded = nil
	maps.DeleteFunc(e.nodes, func(_ string, n *exposedNode) bool { return !n.Deleted.IsZero() })
}

// AwaitsSuccessor reports whether the exposure must outlive its NodeWright, because that may be about to be created again.
func (e *Exposure) AwaitsSuccessor(now time.Time) bool {
	for _, n := range e.nodes {
		if now.Sub(n.seen) < time.Hour {
			return true
		}
	}
	return false
}
