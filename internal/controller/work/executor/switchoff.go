package executor

import (
	"context"
	"sync"
	"time"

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
	// renewed is the time of the last renewal of the watchdog Lease, and resumed that of the first one after a gap.
	renewed, resumed time.Time
}

// catchUpTime is how long a controller that was frozen or cut off needs to receive the pods that it has missed, or to drop their watch.
const catchUpTime = 10 * time.Second

func (c *confirmations) add(uid types.UID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.done {
		c.uids.Insert(uid)
	}
}

// StoreUnconfirmed names, among the annotations of the watchdog Lease, the Maintenances that this controller has yet to confirm.
func (e *Executor) StoreUnconfirmed(annotations map[string]string, now time.Time) {
	c := &e.confirmations
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.renewed.IsZero() && now.Sub(c.renewed) >= unconfirmed.MaxAge {
		c.resumed = now
	}
	c.renewed = now
	if now.Sub(c.resumed) < catchUpTime {
		unconfirmed.Set(annotations, []string{unconfirmed.All})
		return
	}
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
