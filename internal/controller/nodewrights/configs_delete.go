package nodewrights

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// sweepInterval is the minimum time between two searches for unused ConfigMaps.
const sweepInterval = 30 * time.Minute

// configSweep is the result of the last search for unused ConfigMaps.
type configSweep struct {
	at     time.Time
	unused map[string]bool
}

// DeleteUnusedConfigs deletes the ConfigMaps that two searches in a row have found unused. One is not enough, because a plan with
// the previous version may still be on its way to a HostWork. A failure blocks no rollout, and the next search retries.
func (m *Manager) DeleteUnusedConfigs(ctx context.Context, s *view.Snapshot, now time.Time) {
	if len(s.NodeWrights) == 0 || now.Sub(m.sweep.at) < sweepInterval || !m.o.Leadership.IsLeader() {
		return
	}
	previous := m.sweep.unused
	m.sweep = configSweep{at: now, unused: map[string]bool{}}
	unused, err := m.cachedUnusedConfigs(ctx, s)
	for i := range unused {
		m.sweep.unused[unused[i].Name] = true
	}
	due := slices.DeleteFunc(unused, func(c corev1.ConfigMap) bool { return !previous[c.Name] })
	if len(due) > 0 {
		err = m.deleteConfigs(ctx, s, due)
	}
	if err != nil && ctx.Err() == nil {
		m.o.Log.Error(err, "deleting unused ConfigMaps failed, retrying", "retryAfter", sweepInterval)
	}
}

func (m *Manager) cachedUnusedConfigs(ctx context.Context, s *view.Snapshot) ([]corev1.ConfigMap, error) {
	var configs corev1.ConfigMapList
	if err := m.o.Cache.List(ctx, &configs, client.InNamespace(m.o.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list ConfigMaps: %w", err)
	}
	var hostWorks fettlev1alpha1.HostWorkList
	if err := m.o.Cache.List(ctx, &hostWorks, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list HostWorks: %w", err)
	}
	return s.UnusedConfigs(configs.Items, hostWorks.Items), nil
}

// deleteConfigs deletes those that are also unused according to the API server. A ConfigMap of a current package would be written
// again, but nothing restores one that only a HostWork needs.
func (m *Manager) deleteConfigs(ctx context.Context, s *view.Snapshot, configs []corev1.ConfigMap) error {
	hostWorks, err := ledger.ListHostWorks(ctx, m.o.Live)
	if err != nil {
		return err
	}
	for _, config := range s.UnusedConfigs(configs, hostWorks) {
		unchanged := client.Preconditions{UID: &config.UID, ResourceVersion: &config.ResourceVersion}
		if err := m.o.Client.Delete(ctx, config.DeepCopy(), unchanged); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete ConfigMap %s/%s: %w", config.Namespace, config.Name, err)
		}
		m.o.Log.Info("deleted the config of an old package version", "configMap", config.Name)
	}
	return nil
}
