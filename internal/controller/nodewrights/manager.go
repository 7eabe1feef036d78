// Package nodewrights maintains the NodeWright objects: their active configs, revisions, finalizers, batch state and
// status. It admits no node, and imports neither the scheduler nor the executor.
package nodewrights

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Options configures a Manager.
type Options struct {
	env.API
	Status     *Status
	Triggers   *env.Triggers
	Leadership env.Authority
	// Withholding reports whether nodemeta.WithheldAnnotation still has to be written to a node.
	Withholding func(*corev1.Node) bool
	Log         logr.Logger
}

// Manager compiles and maintains NodeWrights for the planning pass. Only ConfigDeleted is safe for concurrent use.
type Manager struct {
	o       Options
	configs *configStore
	// batches holds the recorded batch state by NodeWright and compartment.
	batches map[types.UID]map[string]planner.Batches
	// finalized holds the NodeWrights that have the finalizer, even if the snapshot lags.
	finalized map[types.UID]bool
	// archived holds the last archived generation of each NodeWright.
	archived map[types.UID]archiveState
	sweep    configSweep
}

// NewManager returns a Manager.
func NewManager(o Options) *Manager {
	return &Manager{
		o: o,
		configs: &configStore{
			cache: o.Cache, live: o.Live, client: o.Client, namespace: o.Namespace,
			failedWrites: map[string]failedWrite{}, invalidate: o.Triggers.InvalidateSnapshot, log: o.Log,
		},
		batches:   map[types.UID]map[string]planner.Batches{},
		finalized: map[types.UID]bool{},
		archived:  map[types.UID]archiveState{},
	}
}

// ConfigDeleted handles an informer's delete event for a ConfigMap.
func (m *Manager) ConfigDeleted(config *corev1.ConfigMap) { m.configs.written.Deleted(config) }

// Maintain reconciles a NodeWright's revisions, finalizer and configs, and records what blocks them.
func (m *Manager) Maintain(ctx context.Context, w *view.NodeWright, rows []ledger.Row, failures []status.Note) error {
	m.archive(ctx, w)
	finalizerNotes, finalizerErr := m.reconcileFinalizer(ctx, w, rows)
	configNotes, configErr := m.activateConfigs(ctx, w, rows)
	m.o.Status.setNotes(w, slices.Concat(finalizerNotes, configNotes, failures))
	return errors.Join(finalizerErr, configErr)
}

// RecordBatches writes the batch state and caches it. It returns false if the write failed or this replica may not be
// the leader. The caller must then not act on the new state.
func (m *Manager) RecordBatches(ctx context.Context, w *view.NodeWright, changed map[string]planner.Batches) (bool, error) {
	if !m.o.Leadership.IsLeader() {
		return false, nil
	}
	if err := m.o.Status.writer.RecordBatches(ctx, w.Object.Name, w.Object.UID, changed); err != nil {
		return false, err
	}
	m.o.Status.Wake(w.Object.Name) // a halt after the last batch changes no node, so nothing else updates the status
	known := maps.Clone(m.BatchesOf(w.Object))
	maps.Copy(known, changed)
	m.batches[w.Object.UID] = known
	return true, nil
}

// BatchesOf returns a NodeWright's batch state by compartment: the last recorded state, or else the one in its status.
func (m *Manager) BatchesOf(nw *nodewrightv1alpha1.NodeWright) map[string]planner.Batches {
	if m.batches[nw.UID] == nil {
		m.batches[nw.UID] = view.BatchesIn(nw)
	}
	return m.batches[nw.UID]
}

// ForgetDeleted drops the cached state of deleted NodeWrights.
func (m *Manager) ForgetDeleted(s *view.Snapshot) {
	m.o.Status.retain(s.ByName)
	existing := map[types.UID]bool{}
	for _, w := range s.NodeWrights {
		existing[w.Object.UID] = true
	}
	maps.DeleteFunc(m.batches, func(uid types.UID, _ map[string]planner.Batches) bool { return !existing[uid] })
	maps.DeleteFunc(m.archived, func(uid types.UID, _ archiveState) bool { return !existing[uid] })
	maps.DeleteFunc(m.finalized, func(uid types.UID, _ bool) bool { return !existing[uid] })
}
