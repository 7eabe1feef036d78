// Package repairpolicy applies the decisions of package repair: it writes the status of RepairPolicies, creates their
// Maintenances and deletes old ones. It admits no node, and imports neither the scheduler nor the executor.
package repairpolicy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/external"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const (
	// maxCreatesPerPass and concurrentCreates keep a Planned rule that matches a whole fleet from delaying a pass for long.
	maxCreatesPerPass, concurrentCreates = 64, 8
	// policyStatusInterval is the minimum time between two status writes that change only the counts of a RepairPolicy.
	policyStatusInterval = 2 * time.Second
)

// Options configures a Manager.
type Options struct {
	env.API
	Ledger     *ledger.Ledger
	Triggers   *env.Triggers
	Leadership env.Authority
	External   external.Requester
	Log        logr.Logger
}

// Manager evaluates the RepairPolicies for the planning pass, so that their limits and the admissions use one state of the
// fleet. Only Report is safe for concurrent use.
type Manager struct {
	o Options
	// policies holds the RepairPolicies whose status was written, and lastWrite the time of that write.
	policies  writecache.Cache[*fettlev1alpha1.RepairPolicy]
	lastWrite map[types.UID]time.Time
	// templates holds the last check of each template of an external step.
	templates map[fettlev1alpha1.ObjectReference]stepCheck
	// deletion is the last check of the permission to delete Nodes.
	deletion stepCheck
	report   atomic.Pointer[Report]
}

// NewManager returns a Manager.
func NewManager(o Options) *Manager { return &Manager{o: o} }

// List returns copies of the latest known versions of the RepairPolicies, sorted by name.
func (p *Manager) List(ctx context.Context) ([]*fettlev1alpha1.RepairPolicy, error) {
	var list fettlev1alpha1.RepairPolicyList
	if err := p.o.Cache.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("list RepairPolicies: %w", err)
	}
	var all []*fettlev1alpha1.RepairPolicy
	kept := map[types.UID]time.Time{}
	for i := range list.Items {
		policy := p.policies.Latest(&list.Items[i])
		kept[policy.UID] = p.lastWrite[policy.UID]
		all = append(all, policy.DeepCopy())
	}
	p.lastWrite = kept
	p.policies.ForgetFunc(func(written *fettlev1alpha1.RepairPolicy) bool {
		_, exists := kept[written.UID]
		return !exists
	})
	slices.SortFunc(all, func(a, b *fettlev1alpha1.RepairPolicy) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// Evaluate evaluates each RepairPolicy, writes its status and creates its Maintenances. It returns the results by name.
func (p *Manager) Evaluate(ctx context.Context, cluster *view.Cluster, policies []*fettlev1alpha1.RepairPolicy, fleet repair.Fleet) (map[string]*repair.Result, error) {
	results := map[string]*repair.Result{}
	var errs []error
	fleet.Unusable = p.checkTemplates(ctx, cluster, policies)
	fleet.CannotDelete = p.checkDeletion(ctx, cluster, policies)
	for _, policy := range policies {
		result := repair.Evaluate(policy, fleet)
		results[policy.Name] = result
		cluster.DueAt(result.Due)
		if !p.o.Leadership.IsLeader() {
			continue
		}
		errs = append(errs, p.syncRecords(ctx, policy, result), p.syncPolicyStatus(ctx, cluster, policy, result.Status))
		if policy.Spec.Mode != fettlev1alpha1.RepairDryRun && cluster.Stop == "" {
			errs = append(errs, p.createRepairs(ctx, result.Repairs))
		}
	}
	p.publishReport(policies, results, fleet.History)
	return results, errors.Join(errs...)
}

// createRepairs creates Maintenances, urgent ones first. The watch triggers the pass that admits them and creates the rest.
func (p *Manager) createRepairs(ctx context.Context, requests []*fettlev1alpha1.Maintenance) error {
	slices.SortStableFunc(requests, func(a, b *fettlev1alpha1.Maintenance) int {
		return cmp.Compare(maintenance.RankOf(a), maintenance.RankOf(b))
	})
	var creating errgroup.Group
	creating.SetLimit(concurrentCreates)
	for _, m := range requests[:min(len(requests), maxCreatesPerPass)] {
		creating.Go(func() error {
			switch err := p.o.Client.Create(ctx, m, nodewriter.FieldOwner); {
			case err == nil:
				m.ManagedFields = nil
				p.o.Ledger.ObserveMaintenance(m)
			case !apierrors.IsAlreadyExists(err):
				return fmt.Errorf("create Maintenance %s: %w", m.Name, err)
			}
			return nil
		})
	}
	return creating.Wait()
}
