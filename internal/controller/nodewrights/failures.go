package nodewrights

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Failures returns what is recorded about the current packages of a NodeWright.
func (m *Manager) Failures(ctx context.Context, w *view.NodeWright) (harm.Failures, error) {
	stored, err := m.configs.get(ctx, view.FailuresName(w.Object.Name))
	return view.FailuresIn(stored, w), err
}

// RecordFailures writes the record if it has changed. Only an empty one belongs to the NodeWright and is deleted with it.
func (m *Manager) RecordFailures(ctx context.Context, w *view.NodeWright, f harm.Failures) error {
	wanted := &corev1.ConfigMap{
		Namespace: m.o.Namespace, Name: view.FailuresName(w.Object.Name), Labels: labelsOf(w.Object),
		Data: view.FailuresData(f),
	}
	stored, err := m.configs.get(ctx, wanted.Name)
	if err != nil || maps.Equal(cmp.Or(stored, &corev1.ConfigMap{}).Data, wanted.Data) {
		return err
	}
	if wanted.Data == nil {
		wanted.OwnerReferences = ownedBy(w.Object)
	}
	if err := m.configs.overwrite(ctx, wanted); err != nil {
		return fmt.Errorf("record the failures of NodeWright %s in ConfigMap %s: %w", w.Object.Name, wanted.Name, err)
	}
	m.configs.written.Put(wanted)
	if !harm.SameHalts(view.HaltedIn(stored), f.Harm.Halted) {
		m.o.Triggers.InvalidateSnapshot()
	}
	return nil
}
