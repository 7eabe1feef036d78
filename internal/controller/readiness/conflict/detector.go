// Package conflict freezes all rules while the upstream node readiness controller is running.
package conflict

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/controller/pace"
)

// upstreamLease is the name of the leader Lease of the upstream node readiness controller, taken from its main.go.
const upstreamLease = "ba65f13e.readiness.node.x-k8s.io"

// UpstreamFieldManager is the field manager of the node readiness controller, which is the binary name in its
// Dockerfile. On every node reconcile it writes a timestamp to the status of each rule that selects the node, so rule
// status is enough to detect it.
const UpstreamFieldManager = "manager"

// upstreamWriteInterval is the assumed maximum time between its writes. It counts as stopped after twice that time.
// While no node changes it writes nothing, and then there is no conflict either.
const upstreamWriteInterval = 5 * time.Minute

// conflictCheckInterval is the time between checks. A Lease renewal is detected within two intervals.
const conflictCheckInterval = 5 * time.Second

// Detector detects a running node readiness controller. That controller acts on the same rules, so the two
// would overwrite each other's taints. Only a Lease that is being renewed counts, not one left behind after an exit.
// Without leader election there is no Lease, and the controller is detected by its writes to rule status.
type Detector struct {
	Leases, Rules client.Reader
	// Synced waits until the Leases can be read. It returns false if the context is done first.
	Synced func(context.Context) bool
	// Yield freezes all rules for the given reason. An empty reason resumes them.
	Yield func(ctx context.Context, why string)
	Log   logr.Logger

	history takeover.History
	// lastWrite is when the other controller last wrote a rule's status, by the API server's clock. lastRule is that
	// rule's name.
	lastWrite  time.Time
	lastRule   string
	lastReason string
}

// NeedLeaderElection returns true, because only the leader acts on rules.
func (r *Detector) NeedLeaderElection() bool { return true }

// Start checks periodically until the context is done.
func (r *Detector) Start(ctx context.Context) error {
	if !r.Synced(ctx) {
		return nil
	}
	for {
		if err := r.check(ctx, time.Now()); err != nil && ctx.Err() == nil {
			r.Log.Error(err, "cannot check for the node readiness controller, keeping the last result")
		}
		if !pace.Sleep(ctx, conflictCheckInterval) {
			return nil
		}
	}
}

func (r *Detector) check(ctx context.Context, now time.Time) error {
	leases, err := takeover.Leases(ctx, r.Leases, upstreamLease)
	if err != nil {
		return err
	}
	if err := r.readRules(ctx); err != nil {
		return err
	}
	// The time serves only as an opaque version that changes with every write.
	writes := takeover.Lease{Name: "status of rules", Holder: UpstreamFieldManager, Version: r.lastWrite.String(), Duration: upstreamWriteInterval}
	history, alive, confirmed := takeover.Alive(r.history, append(leases, writes), now)
	r.history = history
	why := ""
	switch {
	case confirmed && alive.Name == writes.Name:
		why = fmt.Sprintf("the node readiness controller runs without leader election and writes the status of rules (rule %s, field manager %s): uninstall it or scale its Deployment to 0; Fettle resumes %.0f minutes after its last write", r.lastRule, UpstreamFieldManager, 2*upstreamWriteInterval.Minutes())
	case confirmed:
		why = fmt.Sprintf("the node readiness controller holds Lease %s as %s: uninstall it or scale its Deployment to 0; Fettle resumes when the Lease is no longer renewed", alive, alive.Holder)
	}
	stillYielding := why != "" && r.lastReason != ""
	if why == r.lastReason || stillYielding && alive.Name == writes.Name { // a write to another rule is not a new conflict
		return nil
	}
	r.lastReason = why
	r.Log.Info("conflict with the node readiness controller changed", "yields", why != "", "because", why)
	r.Yield(ctx, why)
	return nil
}

// readRules finds the other controller's latest write to a rule's status.
func (r *Detector) readRules(ctx context.Context) error {
	var list readinessv1alpha1.NodeReadinessRuleList
	if err := r.Rules.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list rules: %w", err)
	}
	for i := range list.Items {
		for _, by := range list.Items[i].ManagedFields {
			upstreamStatus := by.Subresource == "status" && by.Manager == UpstreamFieldManager
			if upstreamStatus && by.Time != nil && by.Time.After(r.lastWrite) {
				r.lastWrite = by.Time.Time
				r.lastRule = list.Items[i].Name
			}
		}
	}
	return nil
}

// NewLeaseCache returns a cache of the Leases named upstreamLease in all namespaces. The watch costs nothing
// while there is none.
func NewLeaseCache(ctx context.Context, mgr manager.Manager) (cache.Cache, error) {
	leases, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(),
		DefaultTransform: cache.TransformStripManagedFields(),
		ByObject:         map[client.Object]cache.ByObject{&coordinationv1.Lease{}: {Field: fields.OneTermEqualSelector(metav1.ObjectNameField, upstreamLease)}},
	})
	if err != nil {
		return nil, err
	}
	byName := func(lease client.Object) []string { return []string{lease.GetName()} }
	return leases, leases.IndexField(ctx, &coordinationv1.Lease{}, metav1.ObjectNameField, byName)
}
