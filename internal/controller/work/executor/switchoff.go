package executor

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/unconfirmed"
)

// heldPods returns the pods of a node on hold that a drain would remove, or nil if they are not known. A pod can tolerate the cordon.
func (r *nodeReconciler) heldPods(ctx context.Context, config eviction.Config) *maintenance.Pods {
	pods, err := r.watchedPods(ctx)
	var plan eviction.Plan
	if err == nil {
		plan, err = r.executor.drainer.Plan(ctx, r.node.Name, config, pods)
	}
	if err != nil {
		r.requeueAfter(evictionRetry)
		return nil
	}
	r.requeueForPods(ctx, config, pods)
	held := &maintenance.Pods{Remaining: plan.Remaining, Left: plan.Left}
	for _, pod := range plan.Evict {
		held.Remaining = append(held.Remaining, eviction.RemainingPod(pod, eviction.NotEvicted, "a hold drains its node only once"))
	}
	return held
}

// confirmations records which Maintenances this controller has itself found safe to switch off. The others have the answer of an
// earlier controller. It stops when none of those is left.
type confirmations struct {
	mu   sync.Mutex
	uids sets.Set[types.UID]
	done bool
}

func (c *confirmations) add(uid types.UID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.done {
		c.uids.Insert(uid)
	}
}

// StoreUnconfirmed names, among the annotations of the watchdog Lease, the Maintenances that this controller has yet to confirm.
func (e *Executor) StoreUnconfirmed(annotations map[string]string) {
	c := &e.confirmations
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	switch {
	case c.done:
	case e.o.Ledger.Snapshot() == nil: // the ledger may lack Maintenances
		names = []string{unconfirmed.All}
	default:
		for _, records := range e.o.Ledger.Maintenances() {
			for _, record := range records {
				if m := record.Object; maintenance.IsSafeToSwitchOff(m) && !c.uids.Has(m.UID) {
					names = append(names, m.Name)
				}
			}
		}
	}
	c.done = len(names) == 0
	unconfirmed.Set(annotations, names)
}
