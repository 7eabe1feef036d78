package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/text"
)

// providerGrace is how long a provider may still act after the last sign of its work. The end of a request does not show whether
// it was accepted, and a reboot under an open request may be a crash.
const providerGrace = time.Hour

// asksProvider reports whether an attempt, which may be nil, may have set the label of a provider step.
func asksProvider(a *fettlev1alpha1.Attempt) bool {
	return hasRequested(a, fettlev1alpha1.StepProvider)
}

// providerAttempt returns the current attempt if it has asked the provider and is not being verified yet, or nil.
func providerAttempt(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Attempt {
	if a := Current(m); asksProvider(a) && attemptStateOf(a) == acting {
		return a
	}
	return nil
}

// IsLabeling reports whether a provider step has decided to set its label, and the status does not show the label yet.
func IsLabeling(m *fettlev1alpha1.Maintenance) bool {
	a := providerAttempt(m)
	return a != nil && a.LabelTime == nil
}

// IsWithProvider reports whether a Maintenance waits for the provider. That can take weeks, so other work treats the node like a
// quarantined one.
func IsWithProvider(m *fettlev1alpha1.Maintenance) bool {
	a := providerAttempt(m)
	return a != nil && a.LabelTime != nil
}

// ReplacedByProvider reports whether a provider step has ended with the deletion of the Node.
func ReplacedByProvider(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Reason == NodeReplaced && asksProvider(lastAttempt(&m.Status))
}

// ReportsHost reports whether a step, which may be nil, asks the provider for more than a reboot. No node of an incident takes such a
// step: the cause is probably not in its host, and the others would wait weeks for the result.
func ReportsHost(step *fettlev1alpha1.ProviderStep) bool {
	return step != nil && !nodemeta.AsksForReboot(step.Label, step.Value)
}

// HasReportedHost reports whether a Maintenance has set the label of such a step.
func HasReportedHost(m *fettlev1alpha1.Maintenance) bool {
	return slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool {
		return a.LabelTime != nil && int(a.Step) < len(m.Spec.Steps) && ReportsHost(m.Spec.Steps[a.Step].Provider)
	})
}

// ForbiddenKeys returns why the controller may not run a provider step, or "". step may be nil.
func ForbiddenKeys(step *fettlev1alpha1.ProviderStep, allowed []string) string {
	if step == nil {
		return ""
	}
	keys := slices.DeleteFunc([]string{step.Label, step.FaultAnnotation}, func(key string) bool { return key == "" || slices.Contains(allowed, key) })
	if len(keys) == 0 {
		return ""
	}
	return "the controller may not set " + strings.Join(keys, " and ") + " on Nodes; add each key to the chart value controller.providerKeys (flag --provider-keys)"
}

// cannotLabel returns why a provider step cannot make its request, or "".
func (v *view) cannotLabel(step *fettlev1alpha1.ProviderStep) string {
	if ReportsHost(step) && HasSharedCause(v.m) {
		return "the hosts of an incident are not reported one by one; open one support case for all"
	}
	node := v.Health.Node
	isSet := nodelabels.Set(node.Labels).Get(step.Label) == step.Value && !nodemeta.HasOwnRequest(node, step.Label)
	if isSet && v.Foreign == "" {
		return fmt.Sprintf("the Node already has the label %s=%s; if that request is over, run: kubectl label node %s %[1]s-", step.Label, step.Value, node.Name)
	}
	return ForbiddenKeys(step, v.ProviderKeys)
}

// requestProvider calls for the label of an attempt, once that of an earlier one is withdrawn.
func (v *view) requestProvider(a *fettlev1alpha1.Attempt) {
	step := v.m.Spec.Steps[a.Step].Provider
	v.waitFor(fettlev1alpha1.MaintenanceWorking, LabelingNode, "setting the label "+step.Label)
	if nodemeta.ProviderRequestOf(v.Health.Node).Open {
		return
	}
	fault := v.m.Spec.Reason
	if t := v.m.Status.Trigger; t != nil {
		fault = faults.Describe(t) + text.Prefixed(" on ", strings.Join(t.Subjects, ", ")) + text.Prefixed(": ", t.Message)
	}
	request := nodemeta.ProviderRequest{ProviderStep: *step, Maintenance: firstUID(v.m), Step: a.Step, Time: v.now, BootID: bootID(v.Health)}
	v.step.Label = request.Make(v.Health.Node, text.Truncate(text.Escape(fault), maxMessage))
}

// recordLabel copies the request of a provider step from the Node to the status. The Node has only its last request, which can
// have followed that of a restored Maintenance.
func (v *view) recordLabel(a *fettlev1alpha1.Attempt) bool {
	if a.Action != fettlev1alpha1.StepProvider || a.LabelTime != nil {
		return false
	}
	r := nodemeta.ProviderRequestOf(v.Health.Node)
	if !v.hasMadeRequest(a, r) {
		return false
	}
	a.ActionTime = cmp.Or(a.ActionTime, &v.now)
	a.LabelTime = &r.Time
	a.BootIDBefore = r.BootID
	return true
}

// hasMadeRequest reports whether the last request on the Node shows that the one of an attempt was made.
func (v *view) hasMadeRequest(a *fettlev1alpha1.Attempt, r nodemeta.ProviderRequest) bool {
	switch {
	case r.Maintenance == firstUID(v.m):
		return r.Step >= a.Step
	case v.repeatsRequest(a, r):
		return true
	}
	return IsRestored(v.m) && r.Time.After(v.m.CreationTimestamp.Time)
}

// repeatsRequest reports whether an earlier repair has made the same request for this fault. A policy creates a lost repair again.
func (v *view) repeatsRequest(a *fettlev1alpha1.Attempt, r nodemeta.ProviderRequest) bool {
	fault := v.m.Status.Trigger
	if fault == nil || r.Time.Before(&fault.Since) {
		return false
	}
	return r.ProviderStep == *v.m.Spec.Steps[a.Step].Provider && r.BootID == bootID(v.Health)
}

// awaitProvider waits until the node is back from a reboot, or the provider has ended the request without one.
func (v *view) awaitProvider(a *fettlev1alpha1.Attempt) bool {
	step := v.m.Spec.Steps[a.Step].Provider
	pending := nodemeta.HasOwnRequest(v.Health.Node, step.Label)
	back := v.Health.IsReady() && rebootedAfter(v.Health, a)
	state, working := v.providerState(a, pending, back)
	state = fmt.Sprintf("asked the provider with %s=%s; %s", step.Label, step.Value, state)
	a.ProviderIdleTime = cmp.Or(a.ProviderIdleTime, &v.now)
	graceEnds := v.Health.Unobserved.Deadline(a.ProviderIdleTime.Time, providerGrace)
	graceOver := !v.Now.Before(graceEnds) && v.Evaluated
	// A provider that has rebooted the node may never remove the label.
	outOfTime := func() bool { return graceOver || v.isOverdue(a, a.ActionTime.Time) }
	// A reboot while the label is still set can be a crash.
	repaired := back && !pending && ReportsHost(step) && !IsCancelled(v.m)
	message := state
	switch {
	case working:
		a.ProviderIdleTime = nil
	case repaired && v.remembersOldHost() && !outOfTime():
		message = "the provider has repaired the host; waiting for the agent to end its remembered faults"
		v.step.ReleasesFaults = v.agentIsCurrent()
		v.poll()
	case back && (!pending || outOfTime()):
		a.VerifyTime = &v.now
		return true
	case graceOver && IsCancelled(v.m):
		return v.fail(fettlev1alpha1.AttemptStopped, state)
	case graceOver:
		return v.fail(fettlev1alpha1.AttemptFailed, state)
	default:
		message += "; waiting until " + graceEnds.UTC().Format(time.RFC3339) + " in case the provider still acts"
		v.requeueAt(graceEnds)
	}
	if draining, _ := v.drain(a, v.Health.IsReady() && v.Foreign == ""); !draining {
		v.waitFor(fettlev1alpha1.MaintenanceWorking, AwaitsProvider, message)
	}
	return v.timeOut(a, a.ActionTime.Time, state)
}

// FaultsWithoutPart returns the remembered faults that no new serial number of a part can end. host may be nil.
func FaultsWithoutPart(host *fettlev1alpha1.Host) []fettlev1alpha1.HostFault {
	return hoststatus.Faults(host, func(f fettlev1alpha1.HostFault) bool {
		hasIdentity := func(p fettlev1alpha1.Part) bool { return parts.ID(p) != "" }
		return f.Remembered && !slices.ContainsFunc(parts.Named(host.Status.Hardware, []string{f.Part}), hasIdentity)
	})
}

// remembersOldHost reports whether the agent has one of FaultsWithoutPart that it has not found again since the node's return.
func (v *view) remembersOldHost() bool {
	return slices.ContainsFunc(FaultsWithoutPart(v.Health.Host), func(f fettlev1alpha1.HostFault) bool {
		return !f.AwaitsReboot() || !v.agentIsCurrent()
	})
}

// providerState describes the request of an attempt, and reports whether to wait for it until the step's timeout.
func (v *view) providerState(a *fettlev1alpha1.Attempt, pending, back bool) (state string, working bool) {
	switch {
	case IsCancelled(v.m):
		return "the request is cancelled", false
	case v.Foreign != "":
		return v.Foreign, true
	case back:
		return "the node has rebooted, but still has the label", false
	case !v.Health.IsReady() && !v.Health.NotReadyBefore(a.LabelTime.Time):
		return "the node is down", true
	case pending:
		return "the label is still set", true
	}
	return "the label was removed, but the node has not rebooted", false
}

// Withdrawal returns the changes that end a node's request to its provider, once the provider has taken the label or no step waits
// for it. A label that stayed would hide the next request.
func Withdrawal(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) nodemeta.Decision {
	r := nodemeta.ProviderRequestOf(node)
	if !r.Open {
		return nodemeta.Decision{}
	}
	waits := func(m *fettlev1alpha1.Maintenance) bool {
		a := Current(m)
		if a == nil || firstUID(m) != r.Maintenance {
			return false
		}
		hasPassedRequest := a.Step > r.Step || attemptStateOf(a) == verifying
		return !hasPassedRequest && !IsCancelled(m)
	}
	if !nodemeta.HasOwnRequest(node, r.Label) {
		return r.Withdraw(node)
	}
	mayBeRestored := RecordsFor(node, history, now).Cordon != ""
	if mayBeRestored || slices.ContainsFunc(history, waits) {
		return nodemeta.Decision{}
	}
	return r.Withdraw(node)
}
