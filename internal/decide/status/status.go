package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// RolloutInfo holds the inputs of a status that do not belong to a single node.
type RolloutInfo struct {
	// Compartments is the layout of the NodeWright. Their batch state is read from the status; see BatchesOf.
	Compartments []planner.Compartment
	// Notes are conditions that do not derive from the nodes. A note of type Ready explains why no work runs at all.
	Notes []Note
	// Unready describes the health gate objects that a batch left unready. The rollout is not complete until they are
	// ready.
	Unready []string
	// ConfigPending is true while the configMap of a package is not the active one, which the nodes have.
	ConfigPending bool
	// Uninstallable becomes status.uninstallablePackages.
	Uninstallable map[string]string
}

func (w RolloutInfo) has(conditionType string) bool {
	return slices.ContainsFunc(w.Notes, func(n Note) bool { return n.Type == conditionType })
}

// Note is one cause of a True condition, or of Ready being False.
type Note struct{ Type, Reason, Message string }

// maxMessageBytes limits the length of a message and of the package list.
const maxMessageBytes = 1024

// Status computes the status of a NodeWright. The batch state and the transition times of conditions come from its
// current status.
func Status(nw *nodewrightv1alpha1.NodeWright, t *NodeCounter, w RolloutInfo, now time.Time) nodewrightv1alpha1.NodeWrightStatus {
	s := nodewrightv1alpha1.NodeWrightStatus{
		ObservedGeneration:    nw.Generation,
		Status:                overallStatus(nw, t, w),
		NodesInProgress:       int32(t.total(nodewrightv1alpha1.StatusInProgress) + t.total(nodewrightv1alpha1.StatusErroring)),
		CompleteNodes:         fmt.Sprintf("%d/%d", t.total(nodewrightv1alpha1.StatusComplete), len(t.nodes)),
		PackageList:           packageList(nw.Spec.Packages),
		CompartmentStatuses:   t.compartmentStatuses(nw, w.Compartments),
		UninstallablePackages: w.Uninstallable,
	}
	v := builder{nw: nw, counter: t, info: w, status: &s}
	s.Conditions = v.conditions(metav1.NewTime(now.Truncate(time.Second)))
	t.sample(nw, &s)
	return s
}

// overallStatus aggregates the statuses of all nodes.
func overallStatus(nw *nodewrightv1alpha1.NodeWright, t *NodeCounter, w RolloutInfo) nodewrightv1alpha1.Status {
	switch {
	case w.has(Ready):
		return nodewrightv1alpha1.StatusBlocked
	case nodewrightv1alpha1.IsDisabled(nw.Annotations):
		return nodewrightv1alpha1.StatusDisabled
	case nodewrightv1alpha1.IsPaused(nw.Annotations):
		return nodewrightv1alpha1.StatusPaused
	}
	for _, r := range readiness {
		if t.unfinished(r.status) > 0 {
			return r.status
		}
	}
	// An invalid NodeWright may select no node, or none that has work left. Harm can show after the last node.
	if w.has(NotPossible) || w.has(Halted) {
		return nodewrightv1alpha1.StatusBlocked
	}
	if len(w.Unready) > 0 || w.ConfigPending {
		return nodewrightv1alpha1.StatusWaiting
	}
	return nodewrightv1alpha1.StatusComplete
}

func packageList(packages map[string]nodewrightv1alpha1.Package) string {
	var names []string
	for name := range packages {
		names = append(names, name+":"+packages[name].Version)
	}
	slices.Sort(names)
	return truncate(strings.Join(names, ","))
}

// truncate shortens a message to maxMessageBytes, at a character boundary.
func truncate(message string) string { return text.Truncate(message, maxMessageBytes) }

func (t *NodeCounter) compartmentStatuses(nw *nodewrightv1alpha1.NodeWright, compartments []planner.Compartment) map[string]nodewrightv1alpha1.CompartmentStatus {
	statuses := map[string]nodewrightv1alpha1.CompartmentStatus{}
	for i := range compartments {
		c := &compartments[i]
		counts := t.compartments[c.Name]
		if counts == nil {
			counts = &CompartmentCounts{}
		}
		s := nodewrightv1alpha1.CompartmentStatus{
			Matched: int32(counts.Nodes), InProgress: int32(counts.InProgress), Completed: int32(counts.Complete), ProgressPercent: 100,
			Ceiling: int32(planner.Ceiling(counts.Nodes, c.Count, c.Percent)),
		}
		if counts.Nodes > 0 {
			s.ProgressPercent = int32((counts.Complete + counts.Failed) * 100 / counts.Nodes)
		}
		if c.Strategy != nil {
			s.BatchState = batchState(BatchesOf(nw, c.Name), counts)
		}
		statuses[c.Name] = s
	}
	return statuses
}

// HarmIn returns the message of a halt for harm in the status of a NodeWright, or "".
func HarmIn(nw *nodewrightv1alpha1.NodeWright) string {
	c := apimeta.FindStatusCondition(nw.Status.Conditions, Halted)
	if c == nil || c.Reason == BatchesFailed {
		return ""
	}
	return c.Message
}

// BatchesOf returns the batch state of a compartment from the status of its NodeWright.
func BatchesOf(nw *nodewrightv1alpha1.NodeWright, compartment string) planner.Batches {
	s := nw.Status.CompartmentStatuses[compartment].BatchState
	if s == nil {
		return planner.Batches{}
	}
	b := planner.Batches{
		Number: max(int(s.CurrentBatch)-1, 0), Size: int(s.LastBatchSize), Failed: s.LastBatchFailed,
		FailuresInARow: int(s.ConsecutiveFailures), Stopped: s.ShouldStop, Packages: s.Packages,
	}
	if s.Began != nil {
		b.Began = s.Began.Time
	}
	return b
}

func batchState(b planner.Batches, counts *CompartmentCounts) *nodewrightv1alpha1.BatchState {
	s := &nodewrightv1alpha1.BatchState{
		CurrentBatch: int32(b.Number) + 1, ConsecutiveFailures: int32(b.FailuresInARow), ShouldStop: b.Stopped,
		LastBatchSize: int32(b.Size), LastBatchFailed: b.Failed,
		CompletedNodes: int32(counts.Complete), FailedNodes: int32(counts.Failed), Packages: b.Packages,
	}
	if !b.Began.IsZero() {
		s.Began = new(metav1.NewTime(b.Began))
	}
	return s
}

// Record writes batch states into a status. Other compartments are unchanged.
func Record(s *nodewrightv1alpha1.NodeWrightStatus, batches map[string]planner.Batches) {
	statuses := make(map[string]nodewrightv1alpha1.CompartmentStatus, len(s.CompartmentStatuses)+len(batches))
	maps.Copy(statuses, s.CompartmentStatuses)
	for name, b := range batches {
		c := statuses[name]
		counts := &CompartmentCounts{}
		if c.BatchState != nil {
			counts.Complete, counts.Failed = int(c.BatchState.CompletedNodes), int(c.BatchState.FailedNodes)
		}
		c.BatchState = batchState(b, counts)
		statuses[name] = c
	}
	s.CompartmentStatuses = statuses
}
