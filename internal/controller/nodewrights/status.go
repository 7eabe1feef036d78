package nodewrights

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/statuswriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// StatusOptions configures a Status.
type StatusOptions struct {
	env.API
	Ledger     *ledger.Ledger
	Leadership env.Authority
	Observer   env.Observer
	// Busy reports whether more urgent writes are waiting.
	Busy func() bool
	Log  logr.Logger
}

// Status counts the node states of each NodeWright and writes its status. It is safe for concurrent use.
type Status struct {
	o      StatusOptions
	writer *statuswriter.Queue

	mu sync.Mutex
	// all holds the counters by NodeWright name. Guarded by mu.
	all map[string]*rolloutCounter
}

// NewStatus returns a Status. It writes nothing until Run is called.
func NewStatus(o StatusOptions) *Status {
	s := &Status{o: o, all: map[string]*rolloutCounter{}}
	s.writer = statuswriter.NewQueue(o.Client, o.Cache, o.Live, s.computeStatus, o.Log.WithName("status"))
	s.writer.Emit = o.Events.Add
	s.writer.Busy = o.Busy
	return s
}

// Run writes statuses until the context is cancelled.
func (s *Status) Run(ctx context.Context) { _ = s.writer.Start(ctx) } // it returns no other error

// Wake schedules a status update for a NodeWright.
func (s *Status) Wake(name string) { s.writer.Wake(name) }

// rolloutCounter holds the data for the status of one NodeWright.
type rolloutCounter struct {
	compiled *view.NodeWright
	nodes    *status.NodeCounter
	// synced is the version of the NodeWright that every node has been reconciled with. The counts are incomplete until
	// it equals compiled.
	synced *view.NodeWright
	// notes holds the problems that passes found with the NodeWright.
	notes []status.Note
	// unready describes the gate objects that a batch has left unready.
	unready []string
	// count is that of the last compartment in the last pass, which may have given it a default.
	count *int32
}

// counterFor returns the counter of a NodeWright, and creates it if necessary. The caller must hold mu.
func (s *Status) counterFor(w *view.NodeWright) *rolloutCounter {
	c := s.all[w.Object.Name]
	if c == nil || c.compiled.Object.UID != w.Object.UID {
		c = &rolloutCounter{nodes: status.NewNodeCounter()}
		s.all[w.Object.Name] = c
	}
	c.compiled = w
	return c
}

// CountNode counts a node's current state and emits events for the transition. w is nil if the NodeWright does not
// select the node.
func (s *Status) CountNode(w *view.NodeWright, name string, node *corev1.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w == nil {
		if known := s.all[name]; known != nil && known.nodes.Remove(node.Name) {
			s.Wake(name)
		}
		return
	}
	entry, _ := s.o.Ledger.Get(node.Name, name)
	t := s.counterFor(w)
	n, known := t.nodes.Node(node.Name)
	if known {
		s.emitTransition(w, n, entry.Observed, node)
	}
	if n.Summary.Phase != entry.Observed.Phase {
		n.Since = time.Time{}
		if known {
			n.Since = time.Now()
		}
	}
	n.Summary = entry.Observed
	n.Ignored = nodewrightv1alpha1.IsIgnored(node.Labels)
	n.Obstacle = entry.Obstacle
	n.Malformed = entry.Malformed
	n.IgnoreMistyped = view.IgnoreMistyped(node)
	if n.Compartment == "" {
		n.Compartment = entry.Observed.Compartment
	}
	if entry.Observed.State != planner.Idle && entry.HoldReason() == "" {
		n.Wait = planner.Wait{}
	}
	if t.nodes.Set(n) {
		s.Wake(name)
	}
}

// emitTransition informs the Observer and emits events for the changes since a node was last counted.
func (s *Status) emitTransition(w *view.NodeWright, previous status.Node, current planner.NodeSummary, node *corev1.Node) {
	now := time.Now()
	s.o.Observer.ObserveTransition(previous.Summary, current, previous.Since, now)
	for _, e := range status.Events(previous.Summary, current) {
		for _, event := range statuswriter.OnNode(e, node, w.Object.Name, w.Object.UID, now) {
			s.o.Events.Add(event)
		}
	}
}

// setNotes records the problems that block a NodeWright.
func (s *Status) setNotes(w *view.NodeWright, notes []status.Note) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.counterFor(w); !slices.Equal(t.notes, notes) {
		t.notes = notes
		s.Wake(w.Object.Name)
	}
}

// SetRollout records a pass's rollout and the gate objects that its batch has left unready, and reports whether the status changes.
func (s *Status) SetRollout(w *view.NodeWright, r *planner.Rollout, unready []string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.counterFor(w)
	count := r.Compartments[len(r.Compartments)-1].Count
	changed := !slices.Equal(t.unready, unready) || !ptr.Equal(t.count, count)
	t.unready, t.count = unready, count
	return changed
}

// MarkSynced records that every node has been reconciled with this version of a NodeWright.
func (s *Status) MarkSynced(w *view.NodeWright) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.counterFor(w); t.synced != w {
		t.synced = w
		s.Wake(w.Object.Name)
	}
}

// Reports returns the counts of each NodeWright whose nodes have all been reconciled.
func (s *Status) Reports() []status.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	var reports []status.Report
	for _, t := range s.all {
		// A change of the status does not recompile a NodeWright, so the compiled object has an old batch state.
		nw := &nodewrightv1alpha1.NodeWright{}
		if t.synced == t.compiled && s.o.Cache.Get(context.Background(), client.ObjectKeyFromObject(t.compiled.Object), nw, client.UnsafeDisableDeepCopy) == nil {
			reports = append(reports, status.ReportOf(nw, t.nodes, t.summary()))
		}
	}
	return reports
}

// summary returns the status inputs that are not specific to a node.
func (c *rolloutCounter) summary() status.RolloutInfo {
	compartments := slices.Clone(c.compiled.Layout.Compartments)
	compartments[len(compartments)-1].Count = c.count
	return status.RolloutInfo{Compartments: compartments, Notes: slices.Concat(c.compiled.Problems, c.compiled.Warnings, c.notes), Unready: c.unready,
		ConfigPending: len(c.compiled.DeferredConfigs) > 0 && !c.compiled.Deleting, Uninstallable: c.compiled.Uninstallable}
}

// CountRow updates a node's count with the fields that only a pass can compute, and reports whether they changed.
func (s *Status) CountRow(w *view.NodeWright, r *ledger.Row, m *planner.Member, wait planner.Wait) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.counterFor(w)
	n, known := t.nodes.Node(r.Node.Name)
	if !known {
		n.Summary = r.Entry.Observed
	}
	n.Wait = wait
	n.Compartment = r.Compartment
	n.Taint = m.Taint
	n.Protected = m.Busy
	n.Ignored = nodewrightv1alpha1.IsIgnored(r.Node.Labels)
	n.IgnoreMistyped = view.IgnoreMistyped(r.Node)
	return t.nodes.Set(n)
}

// Prune removes the nodes that a NodeWright no longer selects from its counter, and reports whether there were any. A
// pass with an older list of nodes can count a node again after the node's own reconcile has removed it.
func (s *Status) Prune(w *view.NodeWright, rows []ledger.Row, nodes []*corev1.Node) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counterFor(w).nodes
	if counts.Len() <= len(rows) {
		return false
	}
	selected := make(map[string]bool, len(rows))
	for _, n := range nodes {
		selected[n.Name] = w.Selects(n)
	}
	for _, name := range counts.Names() {
		changed = !selected[name] && counts.Remove(name) || changed
	}
	return changed
}

// RemoveNode removes a node from the counters of the given NodeWrights.
func (s *Status) RemoveNode(node string, nodeWrights []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range nodeWrights {
		if known := s.all[name]; known != nil && known.nodes.Remove(node) {
			s.Wake(name)
		}
	}
}

// retain drops all NodeWrights that are not in the given map.
func (s *Status) retain(existing map[string]*view.NodeWright) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(name string, _ *rolloutCounter) bool { return existing[name] == nil })
}

// computeStatus returns the desired status of a NodeWright. It returns false if the counts are incomplete or another
// controller manages the NodeWrights.
func (s *Status) computeStatus(nw *nodewrightv1alpha1.NodeWright) (nodewrightv1alpha1.NodeWrightStatus, bool) {
	if s.o.Leadership.Foreign() != "" {
		return nodewrightv1alpha1.NodeWrightStatus{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.all[nw.Name]
	counted := known != nil && known.synced == known.compiled
	if !counted || known.compiled.Object.UID != nw.UID || known.compiled.Object.Generation != nw.Generation {
		return nodewrightv1alpha1.NodeWrightStatus{}, false
	}
	return status.Status(nw, known.nodes, known.summary(), time.Now()), true
}
