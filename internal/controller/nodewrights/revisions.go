package nodewrights

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const (
	// revisionHistoryLimit is how many revisions of a NodeWright's spec are kept, including the current one.
	revisionHistoryLimit = 10
	// revisionRetryInterval is the time between attempts to save a revision.
	revisionRetryInterval = time.Minute
)

// archiveState records the last attempt to save a generation of a NodeWright.
type archiveState struct {
	generation int64
	// retryAt is the time of the next attempt, or zero if the generation was saved.
	retryAt time.Time
}

// archive saves the spec of a NodeWright once per generation. A failure does not block the rollout.
func (m *Manager) archive(ctx context.Context, w *view.NodeWright) {
	nw := w.Object
	previous := m.archived[nw.UID]
	now := time.Now()
	handled := previous.generation == nw.Generation && (previous.retryAt.IsZero() || now.Before(previous.retryAt))
	if w.Deleting || handled || !m.o.Leadership.IsLeader() {
		return
	}
	current := archiveState{generation: nw.Generation}
	if err := m.saveRevision(ctx, nw); err != nil && ctx.Err() == nil {
		m.o.Log.Error(err, "saving NodeWright revision failed, retrying", "nodeWright", nw.Name, "generation", nw.Generation)
		current.retryAt = now.Add(revisionRetryInterval)
		time.AfterFunc(revisionRetryInterval, m.o.Triggers.Wake)
	}
	m.archived[nw.UID] = current
}

// saveRevision stores the spec as a ControllerRevision if it does not exist yet, and deletes revisions beyond the
// limit.
func (m *Manager) saveRevision(ctx context.Context, nw *nodewrightv1alpha1.NodeWright) error {
	revision := revisionOf(nw, m.o.Namespace)
	var list appsv1.ControllerRevisionList
	if err := m.o.Live.List(ctx, &list, client.InNamespace(revision.Namespace), client.MatchingLabels(revision.Labels)); err != nil {
		return fmt.Errorf("list ControllerRevisions: %w", err)
	}
	all := slices.DeleteFunc(list.Items, func(r appsv1.ControllerRevision) bool { return !metav1.IsControlledBy(&r, nw) })
	if !slices.ContainsFunc(all, func(r appsv1.ControllerRevision) bool { return r.Name == revision.Name }) {
		if err := m.o.Client.Create(ctx, revision, nodewriter.FieldOwner); client.IgnoreAlreadyExists(err) != nil {
			return fmt.Errorf("create ControllerRevision %s: %w", revision.Name, err)
		}
		all = append(all, *revision)
	}
	slices.SortFunc(all, func(a, b appsv1.ControllerRevision) int { return cmp.Compare(a.Revision, b.Revision) })
	for i := range len(all) - revisionHistoryLimit {
		if err := m.o.Client.Delete(ctx, &all[i]); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete ControllerRevision %s: %w", all[i].Name, err)
		}
	}
	return nil
}

// revisionOf returns the ControllerRevision for a NodeWright's current spec. The name includes part of the UID, because
// revisions of an earlier NodeWright with the same name may not have been garbage collected yet.
func revisionOf(nw *nodewrightv1alpha1.NodeWright, namespace string) *appsv1.ControllerRevision {
	return &appsv1.ControllerRevision{
		Namespace: namespace, Name: fmt.Sprintf("%s-%.8s-%d", nw.Name, nw.UID, nw.Generation), Labels: labelsOf(nw), OwnerReferences: ownedBy(nw),
		Revision: nw.Generation,
		Data:     runtime.RawExtension{Raw: view.MustMarshal(map[string]any{"spec": nw.Spec})},
	}
}
