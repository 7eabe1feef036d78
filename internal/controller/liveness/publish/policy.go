package publish

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// policySyncInterval is the time between two syncs of the policy and the verdict.
	policySyncInterval = time.Second
	// maxOverrideDuration limits an override, so that a forgotten one does not stay active.
	maxOverrideDuration = 24 * time.Hour
	// countsWriteInterval is the minimum time between status writes that change only the counts.
	countsWriteInterval = 15 * time.Second
)

// PolicySyncer passes the FleetPolicy's spec.silence to the fleet evaluator. It publishes the verdict as
// events and, if the policy exists, in its status.
type PolicySyncer struct {
	Cache     client.Reader
	Client    client.Client
	Evaluator FleetEvaluator
	// Disruption returns the current use of the disruption budget, or nil if there is nothing to report.
	Disruption func() *fettlev1alpha1.FleetDisruption
	// Paused reports whether work has stopped for spec.pause.
	Paused func() bool
	// MissingGateObjects describes the objects of the health gate that do not exist or cannot be read.
	MissingGateObjects func() []string
	Events             *events.Queue
	Defaults           breaker.Limits
	Log                logr.Logger

	// lastEmitted is the report that the latest events describe.
	lastEmitted breaker.Report
	// lastWrite is the time of the last status write.
	lastWrite time.Time
}

// FleetEvaluator computes the fleet verdict.
type FleetEvaluator interface {
	Fleet() breaker.Report
	SetPolicy(breaker.Policy)
}

// NeedLeaderElection returns true, because only the leader evaluates the fleet.
func (p *PolicySyncer) NeedLeaderElection() bool { return true }

// Start syncs periodically until the context is done.
func (p *PolicySyncer) Start(ctx context.Context) error {
	ticks := pace.Tick(ctx, policySyncInterval)
	for {
		policy, err := p.read(ctx)
		if err == nil {
			err = p.sync(ctx, policy, time.Now())
		}
		if err != nil && ctx.Err() == nil {
			p.Log.Error(err, "cannot sync the FleetPolicy, retrying")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
	}
}

// read returns the FleetPolicy, or nil if there is none.
func (p *PolicySyncer) read(ctx context.Context) (*fettlev1alpha1.FleetPolicy, error) {
	policy := &fettlev1alpha1.FleetPolicy{}
	err := p.Cache.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, policy)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return policy, err
}

func (p *PolicySyncer) sync(ctx context.Context, policy *fettlev1alpha1.FleetPolicy, now time.Time) error {
	wanted := PolicyOf(policy, p.Defaults)
	p.Evaluator.SetPolicy(wanted)
	report := p.Evaluator.Fleet()
	if report.Since.IsZero() || report.Policy != wanted { // not evaluated with this policy yet
		return nil
	}
	if p.lastEmitted.Since.IsZero() {
		p.lastEmitted = previouslyEmitted(policy, report)
	}
	p.emitEvents(policy, report)
	if policy == nil {
		return nil
	}
	status := statusOf(policy, report, now)
	status.Disruption = p.Disruption()
	setPaused(&status, p.Paused(), now)
	setSpecWarning(&status, &policy.Spec, p.MissingGateObjects(), now)
	if equality.Semantic.DeepEqual(status, policy.Status) {
		return nil
	}
	if equalExceptCounts(status, policy.Status) && now.Sub(p.lastWrite) < countsWriteInterval {
		return nil
	}
	updated := policy.DeepCopy()
	updated.Status = status
	if err := p.Client.Status().Patch(ctx, updated, client.MergeFrom(policy), nodewriter.FieldOwner); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("write the status of FleetPolicy %s: %w", policy.Name, err))
	}
	p.lastWrite = now
	return nil
}

// PolicyOf converts a FleetPolicy to a breaker policy. Unset fields take the defaults.
func PolicyOf(policy *fettlev1alpha1.FleetPolicy, defaults breaker.Limits) breaker.Policy {
	out := breaker.Policy{Limits: defaults}
	if policy == nil || policy.Spec.Silence == nil {
		return out
	}
	spec := policy.Spec.Silence
	for _, set := range []struct {
		from *metav1.Duration
		to   *time.Duration
	}{{spec.Window, &out.Limits.Window}, {spec.Cooldown, &out.Limits.Cooldown}} {
		if set.from != nil {
			*set.to = set.from.Duration
		}
	}
	for _, set := range []struct {
		from *int32
		to   *int
	}{
		{spec.MaxPerWindow, &out.Limits.MaxMarked},
		{spec.MaxPercentPerWindow, &out.Limits.MaxMarkedPercent},
		{spec.SuspendAbovePercent, &out.Limits.SuspendAbovePercent},
	} {
		if set.from != nil {
			*set.to = int(*set.from)
		}
	}
	if o := spec.Override; o != nil {
		out.Override = breaker.Override{Verdict: breaker.Verdict(o.Verdict), Until: overrideEnd(policy, o.Until.Time), Reason: o.Reason}
	}
	return out
}

// overrideEnd returns when an override ends: at the requested time, but no later than one day after the policy was last
// edited. A pause is not such an edit.
func overrideEnd(policy *fettlev1alpha1.FleetPolicy, requested time.Time) time.Time {
	written := policy.CreationTimestamp.Time
	for _, by := range policy.ManagedFields {
		edited := by.Subresource == "" && by.Manager != fettlev1alpha1.PauseFieldManager
		if edited && by.Time != nil && by.Time.After(written) {
			written = by.Time.Time
		}
	}
	if latest := written.Add(maxOverrideDuration); requested.After(latest) {
		return latest
	}
	return requested
}

// statusOf builds the policy's status from a report. Unchanged values keep their timestamps.
func statusOf(policy *fettlev1alpha1.FleetPolicy, r breaker.Report, now time.Time) fettlev1alpha1.FleetPolicyStatus {
	status := *policy.Status.DeepCopy()
	status.ObservedGeneration = policy.Generation
	if status.Verdict != string(r.Verdict) || status.Since == nil {
		status.Since = &metav1.Time{Time: r.Since.Truncate(time.Second)}
	}
	status.Verdict = string(r.Verdict)
	status.Computed = string(r.Computed)
	status.Reason = r.Reason
	status.Message = r.Message
	status.Agents = &fettlev1alpha1.FleetAgents{
		Expected: int32(r.Agents), Stale: int32(r.Stale), Waiting: int32(r.Waiting), New: int32(r.RecentlyMarked),
		Silent: int32(r.Silent), Away: int32(r.PlannedDowntime), NeverReported: int32(r.NeverReported),
	}
	set := func(kind string, is bool, reason, message string) {
		c := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: message, ObservedGeneration: policy.Generation, LastTransitionTime: metav1.Time{Time: now.Truncate(time.Second)}}
		if is {
			c.Status = metav1.ConditionTrue
		}
		apimeta.SetStatusCondition(&status.Conditions, c)
	}
	overridden, reason, message := overrideCondition(policy, r)
	set(fettlev1alpha1.FleetOverridden, overridden, reason, message)
	if !overridden {
		reason = r.Reason
		message = breaker.Reasons.Find(r.Reason).Description
	}
	set(fettlev1alpha1.FleetActsOnSilence, r.Verdict.AllowsMarking(), reason, message)
	return status
}

// specWarning is a condition that is present and True while a selector of protected pods is invalid, or an object of the health gate is
// missing or unreadable.
const specWarning, reasonInvalidSelector, reasonGateObjectMissing = "SpecWarning", "InvalidSelector", "GateObjectMissing"

// maxSelectorError limits an error that quotes the user's input.
const maxSelectorError = 1024

func setSpecWarning(status *fettlev1alpha1.FleetPolicyStatus, spec *fettlev1alpha1.FleetPolicySpec, missing []string, now time.Time) {
	var reason, message string
	switch _, invalid := eviction.FleetJobs(spec).Parse(); {
	case len(invalid) > 0:
		reason = reasonInvalidSelector
		message = "every pod is protected until you correct " + text.Truncate(invalid[0].Error(), maxSelectorError)
	case len(missing) > 0:
		reason = reasonGateObjectMissing
		message = strings.Join(missing, "; ") + "; check spec.healthGate.objects"
	default:
		apimeta.RemoveStatusCondition(&status.Conditions, specWarning)
		return
	}
	apimeta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type: specWarning, Status: metav1.ConditionTrue, Reason: reason, Message: message,
		ObservedGeneration: status.ObservedGeneration, LastTransitionTime: metav1.NewTime(now.Truncate(time.Second)),
	})
}

// setPaused confirms a pause to the user who waits for it.
func setPaused(status *fettlev1alpha1.FleetPolicyStatus, paused bool, now time.Time) {
	if !paused {
		apimeta.RemoveStatusCondition(&status.Conditions, fettlev1alpha1.FleetPaused)
		return
	}
	apimeta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type: fettlev1alpha1.FleetPaused, Status: metav1.ConditionTrue, Reason: "Requested",
		Message:            "no new work starts" + reasons.Plugin.Run("to continue", "resume --all").Clause(),
		ObservedGeneration: status.ObservedGeneration, LastTransitionTime: metav1.NewTime(now.Truncate(time.Second)),
	})
}

func overrideCondition(policy *fettlev1alpha1.FleetPolicy, r breaker.Report) (in bool, reason, message string) {
	switch {
	case r.Override.Verdict != "":
		return true, breaker.ReasonOverridden, describeOverride(r.Override)
	case policy.Spec.Silence != nil && policy.Spec.Silence.Override != nil:
		return false, breaker.ReasonOverrideExpired, breaker.Reasons.Find(breaker.ReasonOverrideExpired).Description
	}
	return false, breaker.ReasonNotOverridden, breaker.Reasons.Find(breaker.ReasonNotOverridden).Description
}

func describeOverride(o breaker.Override) string {
	return fmt.Sprintf("%s until %s: %s", o.Verdict, o.Until.UTC().Format(time.RFC3339), o.Reason)
}

// equalExceptCounts reports whether two statuses differ only in fields that do not need an immediate write.
func equalExceptCounts(a, b fettlev1alpha1.FleetPolicyStatus) bool {
	a.Message = ""
	b.Message = ""
	a.Agents = nil
	b.Agents = nil
	a.Disruption = nil
	b.Disruption = nil
	return equality.Semantic.DeepEqual(a, b)
}

// previouslyEmitted reconstructs from the policy's status what the previous leader last reported. Without a status it
// assumes Normal.
func previouslyEmitted(policy *fettlev1alpha1.FleetPolicy, r breaker.Report) breaker.Report {
	emitted := breaker.Report{Verdict: breaker.Normal, Since: r.Since}
	if policy == nil || policy.Status.Verdict == "" {
		return emitted
	}
	emitted.Verdict = breaker.Verdict(policy.Status.Verdict)
	overridden := apimeta.FindStatusCondition(policy.Status.Conditions, fettlev1alpha1.FleetOverridden)
	if overridden != nil && overridden.Status == metav1.ConditionTrue && overridden.ObservedGeneration == policy.Generation {
		emitted.Override = PolicyOf(policy, breaker.Limits{}).Override
	}
	return emitted
}

// emitEvents emits an event for each change of the override or the verdict.
func (p *PolicySyncer) emitEvents(policy *fettlev1alpha1.FleetPolicy, r breaker.Report) {
	before := p.lastEmitted
	p.lastEmitted = r
	object := policyReference(policy)
	if r.Override != before.Override {
		if r.Override.Verdict != "" {
			p.Log.Info("fleet state overridden", "override", describeOverride(r.Override), "computed", r.Computed)
			p.Events.Add(eventVerdictOverridden.newEvent(object, fmt.Sprintf("%s; without it the fleet state would be %s", describeOverride(r.Override), r.Computed)))
		} else {
			p.Log.Info("fleet state override ended", "verdict", r.Verdict)
			p.Events.Add(eventOverrideEnded.newEvent(object, fmt.Sprintf("the override has ended, the fleet state is %s: %s", r.Verdict, r.Message)))
		}
	}
	if r.Verdict != before.Verdict {
		why := r.Message
		if r.Override.Verdict != "" {
			why = "set by an override"
		}
		e := eventVerdictChanged.newEvent(object, fmt.Sprintf("%s (was %s): %s", r.Verdict, before.Verdict, why))
		if r.Verdict == breaker.Normal {
			e.Type = corev1.EventTypeNormal
		}
		p.Events.Add(e)
	}
}

// policyReference returns the object that fleet events refer to. The policy does not have to exist.
func policyReference(policy *fettlev1alpha1.FleetPolicy) corev1.ObjectReference {
	ref := corev1.ObjectReference{APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "FleetPolicy", Name: fettlev1alpha1.FleetPolicyName}
	if policy != nil {
		ref.UID = policy.UID
	}
	return ref
}
