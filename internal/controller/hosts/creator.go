package hosts

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// cacheLag is how long a created Host may take to appear in the cache. A Host that is deleted immediately may never
// appear, and is recreated after this time.
const cacheLag = 5 * time.Second

// Creator creates each Host once, even if a new node is reconciled several times before the cache shows its Host. The
// zero value is ready to use. It is safe for concurrent use, except for concurrent calls for the same node.
type Creator struct {
	pending sync.Map // node name to creation, for Hosts that the cache has not shown yet
}

// creation records when and for which Node a Host was created.
type creation struct {
	node types.UID
	at   time.Time
}

// Ensure creates the Node's Host if there is none. It deletes the Host of an earlier Node with the same name, and the
// next call creates the new one. host is the cached Host, or nil. again is the delay after which to call again even
// without a cache update, or 0 for none.
func (m *Creator) Ensure(ctx context.Context, c client.Client, node *corev1.Node, host *fettlev1alpha1.Host, now time.Time, silences ...fettlev1alpha1.SilencedFault) (again time.Duration, _ error) {
	if hoststatus.BelongsTo(host, node) {
		m.Forget(node.Name)
		return 0, nil
	}
	if host != nil {
		exactly := client.Preconditions{UID: &host.UID}
		if err := c.Delete(ctx, host, exactly); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return 0, fmt.Errorf("delete host %s of an older node: %w", host.Name, err)
		}
		return 0, nil
	}
	stored, _ := m.pending.Load(node.Name)
	if last, _ := stored.(creation); last.node == node.UID && now.Sub(last.at) < cacheLag {
		return cacheLag - now.Sub(last.at), nil
	}
	err := c.Create(ctx, &fettlev1alpha1.Host{
		Name:            node.Name,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}},
		Spec:            fettlev1alpha1.HostSpec{NodeUID: node.UID, Silences: silences},
	})
	switch {
	case err == nil:
		m.pending.Store(node.Name, creation{node: node.UID, at: now})
	case !apierrors.IsAlreadyExists(err): // AlreadyExists means that the cache is behind
		return 0, fmt.Errorf("create host %s: %w", node.Name, err)
	}
	return 0, nil
}

// Forget drops the state of a deleted node.
func (m *Creator) Forget(name string) { m.pending.Delete(name) }
