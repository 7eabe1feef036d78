package node

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// reservationTime exceeds the time in which the API server can still store a write that has timed out.
const reservationTime = 2 * time.Minute

// extraNodes enforces newnodes.MaxExtra. The Nodes themselves are the record, so the limit holds across leaders. The zero value is
// ready for concurrent use.
type extraNodes struct {
	mu sync.Mutex
	// reserved has the time at which each node got its slot, because its write follows later. Guarded by mu.
	reserved map[types.UID]time.Time
}

// reserve reports whether a node may become an extra one. All readers must show a free slot: a cache saves requests while there is
// none, but can lack the last write of an earlier leader.
func (e *extraNodes) reserve(ctx context.Context, node *corev1.Node, readers ...client.Reader) (bool, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.reserved, func(_ types.UID, at time.Time) bool { return time.Since(at) > reservationTime })
	pool := nodemeta.NodePool(node)
	for _, reader := range readers {
		var list corev1.NodeList
		if err := reader.List(ctx, &list, client.MatchingLabels{nodemeta.NodePoolLabel: pool}, client.UnsafeDisableDeepCopy); err != nil {
			return false, fmt.Errorf("list the nodes of NodePool %s: %w", pool, err)
		}
		if e.countOthers(list.Items, node) >= newnodes.MaxExtra {
			return false, nil
		}
	}
	if e.reserved == nil {
		e.reserved = map[types.UID]time.Time{}
	}
	e.reserved[node.UID] = time.Now()
	return true, nil
}

func (e *extraNodes) countOthers(pool []corev1.Node, node *corev1.Node) (count int) {
	for i := range pool {
		other := &pool[i]
		if _, reserved := e.reserved[other.UID]; other.UID != node.UID && (reserved || newnodes.IsExtra(other)) {
			count++
		}
	}
	return count
}
