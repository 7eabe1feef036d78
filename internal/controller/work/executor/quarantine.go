package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// evictionRetry is the time between attempts to evict a pod outside a drain, or to read what that needs.
const evictionRetry = 15 * time.Second

// quarantineWork names the drain of a quarantine in the admissionStore. No NodeWright can have this name.
const quarantineWork = "/quarantine"

// quarantineInput completes the input for a Maintenance that keeps the node in quarantine. It only logs errors, because a release
// must still work.
func (r *nodeReconciler) quarantineInput(ctx context.Context, in maintenance.Input) maintenance.Input {
	m := in.Maintenance
	history := r.o.Ledger.HistoryOf(r.node.Name)
	in.Failures = r.failedParts
	in.Superseded = maintenance.IsSuperseded(m, history)
	in.Busy = maintenance.HasOtherWork(m, slices.DeleteFunc(slices.Clone(history), maintenance.IsOnHold)) || r.isInRollout()
	in.OtherWork = in.Busy || maintenance.HasOtherWork(m, history)
	actsNow := maintenance.HasOtherWork(m, slices.DeleteFunc(slices.Clone(history), maintenance.AwaitsProtectedPods))
	in.WorkAwaitsJobs = !actsNow && !r.isInRollout()
	in.Stop = r.yieldReason(planner.Work{Kind: planner.UrgentRepair}) // no pass evaluates a finished Maintenance, and the node takes no pods
	in.Cordoned = nodemeta.IsClosed(r.node)
	in.Progress = view.ProgressOf(r.work, fettlev1alpha1.MaintenanceWork)
	in.Unreported = r.unreported
	in.Rejected = r.rejection()
	if maintenance.Rechecking(m) != nil && !in.OtherWork {
		in.Observed = r.observedOf(m)
	}
	policy := r.policyOf(ctx, m)
	in.Maintenance = repair.WithCurrentVerification(policy, m)
	in.AutoRelease = repair.QuarantineOf(policy, r.node).AutoRelease || maintenance.IsRequestedGPUTest(m)
	if policy != nil && !maintenance.ReleasePending(m) {
		in.Stop = cmp.Or(in.Stop, maintenance.PausedBy(policy))
	}
	rules := r.drainAmongOthers(ctx, in, policy, history)
	announced := rules
	if actsNow && !r.isInRollout() { // that work reads this when it starts to wait for jobs, and then delays nothing
		awaiting := in
		awaiting.WorkAwaitsJobs = true
		announced = r.drainAmongOthers(ctx, awaiting, policy, history)
	}
	r.executor.admissions.update(r.node.Name, quarantineWork, func(s *admissionState) { s.quarantine = announced })
	r.requeueAfter(rules.Changes.Sub(r.now))
	r.requeueAfter(planner.ResyncInterval)
	if watched, unchanged := r.watchQuarantine(ctx, in, rules); unchanged {
		return watched
	}
	live, err := r.liveHealth(ctx, r.node)
	in.Hardware = live.Hardware()
	if err := cmp.Or(r.tendPods(ctx, &in, rules), r.releaseFaults(ctx, live.Host, history), err); err != nil && ctx.Err() == nil {
		r.o.Log.Error(err, "cannot check a quarantined node, retrying", "maintenance", m.Name)
	}
	r.executor.admissions.update(r.node.Name, quarantineWork, func(s *admissionState) { s.host = digestOf(live) })
	r.requeueAfter(evictionRetry)
	return in
}

func (r *nodeReconciler) quarantineDrain(in maintenance.Input, policy *fettlev1alpha1.RepairPolicy) drains.Quarantine {
	return drains.OfQuarantine(r.snapshot.Protected, &in, policy, r.yieldReason(planner.Work{Kind: maintenance.KindOf(in.Maintenance)}), r.o.Namespace)
}

// drainAmongOthers returns the drain of a quarantine together with what the node's repairs and other quarantines do to its jobs.
func (r *nodeReconciler) drainAmongOthers(ctx context.Context, in maintenance.Input, policy *fettlev1alpha1.RepairPolicy, history []*fettlev1alpha1.Maintenance) drains.Quarantine {
	rules := r.quarantineDrain(in, policy)
	rules.Rules = rules.Among(history)
	for _, record := range r.o.Ledger.MaintenancesOn(r.node.Name) {
		if m := record.Object; m.UID != in.Maintenance.UID && m.Quarantines() && m.Status.NodeUID == r.node.UID {
			other := in
			other.Maintenance = m
			other.Evaluated = record.Evaluated
			other.Permit = record.Permit
			rules.Rules = rules.Beside(r.quarantineDrain(other, r.policyOf(ctx, m)))
		}
	}
	return rules
}

// besideOtherWork returns the rules of a drain together with what the node's repairs and quarantines do to its jobs.
func (r *nodeReconciler) besideOtherWork(rules drains.Rules) drains.Rules {
	history := r.o.Ledger.HistoryOf(r.node.Name)
	rules = rules.Among(history)
	if slices.ContainsFunc(history, (*fettlev1alpha1.Maintenance).Quarantines) {
		return rules.Beside(r.executor.admissions.get(r.node.Name, quarantineWork).quarantine)
	}
	return rules
}

// hostDigest is what a quarantine needs from one version of a Host, and the cache lacks.
type hostDigest struct {
	version  string
	hardware *fettlev1alpha1.HostHardware
	// unreleased is true if the agent remembers a fault that a release would end.
	unreleased bool
}

func digestOf(live faults.Health) hostDigest {
	return hostDigest{version: versionOf(live.Host), hardware: live.Hardware(), unreleased: hoststatus.ReleasePatch(live.Host) != nil}
}

func versionOf(host *fettlev1alpha1.Host) string {
	if host == nil {
		return ""
	}
	return host.ResourceVersion
}

// watchQuarantine completes the input without live reads, and reports whether it leads to no write and no eviction.
func (r *nodeReconciler) watchQuarantine(ctx context.Context, in maintenance.Input, rules drains.Quarantine) (_ maintenance.Input, unchanged bool) {
	last := r.executor.admissions.syncWithPlan(r.node.Name, quarantineWork, nil)
	pods, err := r.watchedPods(ctx)
	releases := last.host.unreleased && maintenance.ReleasesFaults(r.o.Ledger.HistoryOf(r.node.Name))
	// Whether other work may start depends on the pods, and the pass has its own watch of them.
	admits := slices.ContainsFunc(r.o.Ledger.MaintenancesOn(r.node.Name), func(other ledger.MaintenanceRecord) bool { return other.Grant != nil })
	if err != nil || releases || admits || last.host.version != versionOf(r.host) {
		return in, false
	}
	r.requeueForPods(ctx, rules.Eviction, pods)
	plan, err := r.executor.drainer.Plan(ctx, r.node.Name, rules.Eviction, pods)
	var evicts bool
	in.Pods, evicts = rules.Classify(pods, r.watchedBudgets(ctx), plan, last.notEvicted)
	in.Hardware = last.host.hardware
	if err != nil || evicts && !r.staysRefused(ctx, plan, rules.Eviction, last.notEvicted) {
		return in, false
	}
	return in, equality.Semantic.DeepEqual(maintenance.Next(in).Status, in.Maintenance.Status)
}

// releaseFaults passes the release of a quarantine on to the agent, which remembers some faults. host may be nil.
func (r *nodeReconciler) releaseFaults(ctx context.Context, host *fettlev1alpha1.Host, history []*fettlev1alpha1.Maintenance) error {
	patch := hoststatus.ReleasePatch(host)
	if patch == nil || !maintenance.ReleasesFaults(history) {
		return nil
	}
	if err := r.o.Client.Patch(ctx, host.DeepCopy(), client.RawPatch(types.MergePatchType, patch)); err != nil {
		return fmt.Errorf("release the faults of Host %s: %w", host.Name, err)
	}
	return nil
}

// policyOf returns the policy of a repair, or nil.
func (r *nodeReconciler) policyOf(ctx context.Context, m *fettlev1alpha1.Maintenance) *fettlev1alpha1.RepairPolicy {
	policy := &fettlev1alpha1.RepairPolicy{}
	if m.Spec.Repair == nil || r.o.Cache.Get(ctx, client.ObjectKey{Name: m.Spec.Repair.Policy}, policy) != nil {
		return nil
	}
	return policy
}

// isInRollout reports whether a NodeWright works on the node.
func (r *nodeReconciler) isInRollout() bool {
	return slices.ContainsFunc(r.o.Ledger.NodeWrightsOn(r.node.Name), func(name string) bool {
		entry, _ := r.o.Ledger.Get(r.node.Name, name)
		return entry.Observed.State == planner.Working
	})
}

// tendPods adds the pods of a quarantined node to the input, and continues its drain if it has one.
func (r *nodeReconciler) tendPods(ctx context.Context, in *maintenance.Input, rules drains.Quarantine) error {
	m := in.Maintenance
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil {
		return err
	}
	plan, err := r.executor.drainer.Plan(ctx, r.node.Name, rules.Eviction, pods)
	if err != nil {
		return err
	}
	state := r.executor.admissions.syncWithPlan(r.node.Name, quarantineWork, nil)
	var evicts bool
	in.Pods, evicts = rules.Classify(pods, r.watchedBudgets(ctx), plan, state.notEvicted)
	r.reportAwaited(pods, in.Pods.Remaining, maintenance.EvictionCause(m))
	switch {
	case !evicts, state.drainRunning, r.now.Sub(state.lastDrainStep) < drainRetry:
	case rules.Eviction.State.Started.IsZero(): // as in recordDrainStart, the evictions wait for this write
		in.Maintenance = m.DeepCopy()
		maintenance.RecordDrainStart(in.Maintenance, pods, r.now)
	default:
		r.startEvictions(ctx, m, plan, rules.Eviction)
	}
	return nil
}

// startEvictions evicts pods of a quarantined node in the background.
func (r *nodeReconciler) startEvictions(ctx context.Context, m *fettlev1alpha1.Maintenance, plan eviction.Plan, config eviction.Config) {
	name := r.node.Name
	mayEvict := func() bool {
		wanted := slices.ContainsFunc(r.o.Ledger.HistoryOf(name), func(latest *fettlev1alpha1.Maintenance) bool {
			return latest.UID == m.UID && maintenance.NeedsDrain(latest)
		})
		node := r.evictableNode(ctx)
		return wanted && node != nil && nodemeta.IsClosed(node)
	}
	r.executor.admissions.update(name, quarantineWork, func(s *admissionState) { s.drainRunning = true })
	r.executor.inDrainSlot(ctx, func() {
		remaining := r.executor.drainer.Evict(ctx, plan, config, drain.Hooks{MayEvict: mayEvict, Evicted: func(pod *corev1.Pod) { r.executor.recordEviction(m, pod) }})
		r.executor.admissions.update(name, quarantineWork, func(s *admissionState) {
			s.drainRunning = false
			s.lastDrainStep = time.Now()
			s.notEvicted = remaining
		})
		r.o.Triggers.Enqueue(name)
	})
}
