package plan

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// States that exist only in a cluster. No new stage starts in them.
const (
	// NotAdmitted means that the NodeWright has no admission, or that its admission is closed.
	NotAdmitted State = "NotAdmitted"
	// Held means that the controller has paused the work, or that its spec was rejected. NodeWright.Reason has the
	// cause.
	Held State = "Held"
)

// Reasons why the work in a HostWork is not progressing.
const (
	ForeignHostWork   = "ForeignHostWork"
	UnknownPlanFormat = fettlev1alpha1.ReasonUnknownPlanFormat
	ConfigMapMissing  = "ConfigMapMissing"
	ConfigMapOutdated = "ConfigMapOutdated"
	NotCarriedOut     = fettlev1alpha1.ReasonNotCarriedOut
	AdmissionExpired  = "AdmissionExpired"
	AdmissionUsed     = "AdmissionUsed"
	ImagePullFailed   = nodewright.ImagePullFailed
	LimitExceeded     = "RestartLimitExceeded"
	PackageFailed     = "PackageFailed"
	PackageInvalid    = execute.PackageInvalid
	CheckingPackages  = "CheckingPackages"
	PullingImage      = "PullingImage"
	RebootInhibited   = nodewright.RebootInhibited
)

// Reasons documents the reasons in the status of a HostWork.
var Reasons = reasons.Table{
	{Name: ForeignHostWork, Severity: reasons.Info, Description: "the HostWork belongs to an earlier Node with the same name", Action: "wait: it is deleted with that Node, and the controller creates a new one"},
	{Name: UnknownPlanFormat, Severity: reasons.Degraded, Description: "this agent does not support the format version of the HostWork", Action: "upgrade the agent, which is older than the controller"},
	{Name: ConfigMapMissing, Severity: reasons.Degraded, Description: "the ConfigMap with a package's configuration cannot be read", Action: "wait for the controller to create it; if this persists, check the agent's RBAC permissions"},
	{Name: ConfigMapOutdated, Severity: reasons.Degraded, Description: "the data in the ConfigMap does not match the hash in the HostWork", Action: "wait for the controller to update it; edit the NodeWright, never the ConfigMap"},
	{Name: NotCarriedOut, Severity: reasons.Degraded, Description: "the agent cannot run the NodeWright as specified", Action: "see the message"},
	{Name: AdmissionExpired, Severity: reasons.Degraded, Description: "the admission to interrupt the host has expired according to the host's clock", Action: "wait for the controller to renew it; if it does not, check the clocks of the host and the controller"},
	{Name: AdmissionUsed, Severity: reasons.Info, Description: "the remaining work needs a new admission, because the host already rebooted or completed under this one", Action: "wait for the controller"},
	{Name: ImagePullFailed, Severity: reasons.Degraded, Description: "the image of a package could not be pulled", Action: "see the message of the package"},
	{Name: PullingImage, Severity: reasons.Info, Description: "the agent pulls and validates an image before the node is drained", Action: "wait"},
	{Name: CheckingPackages, Severity: reasons.Info, Description: "the packages were applied before the host became this Node, as on a cloned disk, so their checks run again", Action: "wait; if the checks cannot run, the message has the error"},
	{Name: fettlev1alpha1.ReasonTestingGPUs, Severity: reasons.Info, Description: "the agent tests the GPUs under load", Action: "wait"},
	{Name: PackageInvalid, Severity: reasons.Fatal, Description: "the image is not a valid package, or its configMap lacks a file, so the node is not drained", Action: "correct the image or the NodeWright as described in the message"},
	{Name: RebootInhibited, Severity: reasons.Degraded, Description: "another program blocks shutdowns; the message names it", Action: "wait for that program, or stop it"},
	{Name: LimitExceeded, Severity: reasons.Fatal, Description: "an interrupt failed and has no retries left", Action: "fix the cause", Command: reasons.Plugin.Run("after that", "retry NAME")},
	{Name: PackageFailed, Severity: reasons.Fatal, Description: "a stage of a package failed permanently", Action: "see the message of the package, and fix the cause", Command: reasons.Plugin.Run("after that", "retry NAME")},
}

// Compile returns the plan of a host in a cluster. progress is keyed by NodeWright name.
func (o CachedSpec) Compile(facts Facts, options Options, progress map[string]Progress, now time.Time) Plan {
	facts.Labels, facts.Annotations = o.Labels, o.Annotations
	facts.Taints = o.Taints
	c := &compiler{facts: facts, o: options, now: now}
	var plan Plan
	for _, w := range o.Work {
		n := c.compileItem(w, string(o.NodeUID), progress[w.Planned.NodeWright])
		n.Work.Removed = w.Gone && o.Rejection == Rejection{} // a rejected spec may still have it
		plan.NodeWrights = append(plan.NodeWrights, n)
	}
	return plan
}

// NextExpiry returns when the next open admission expires and the plan must be recompiled, or zero if none will.
func (o CachedSpec) NextExpiry(now time.Time) time.Time {
	var first time.Time
	for _, w := range o.Work {
		if !w.admissionOpen() {
			continue
		}
		if at := w.Planned.Admission.NotAfter.Time; at.After(now) && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

func (c *compiler) compileItem(w WorkItem, node string, p Progress) NodeWright {
	if w.isMaintenance() {
		return c.compileMaintenance(w, node, p)
	}
	n := NodeWright{Name: w.Planned.NodeWright}
	work, err := c.compileWork(w)
	if errs := validateNames(w.Planned); err == nil && len(errs) > 0 {
		err = errs.ToAggregate()
	}
	n.Work = work
	n.Work.Node, n.Work.Order = node, int(w.Planned.NodeOrder)
	n.Work.Adopt = &execute.Adoption{NodeState: w.Planned.Adopted}
	if err != nil {
		n.State, n.Reason, n.Message = Refused, NotCarriedOut, err.Error()
		return n
	}
	host := stages.Reconcile(n.Work.Plan, p.Host, c.now)
	applied := stages.IsComplete(n.Work.Plan, host)
	c.setItemState(&n, w, applied && p.Unchecked == "")
	if applied && n.State == Active {
		n.Reason = CheckingPackages
		n.Message = p.Unchecked
	}
	c.permit(&n, w, host)
	return n
}

// permit sets what the work may start in its state, and makes later work wait for it.
func (c *compiler) permit(n *NodeWright, w WorkItem, host stages.Host) {
	mayStart := n.State == Active || n.State == Complete
	plan := &n.Work.Plan
	plan.Admitted = mayStart && w.admissionOpen() && !w.admissionUsed()
	plan.Drained = plan.Admitted && w.Planned.Admission.Drained && !w.expired(c.now)
	plan.Hold = !w.admissionOpen() || w.Planned.Hold != "" || w.Rejection != (Rejection{})
	if c.blocker == nil && n.State == Active && !failedPermanently(n.Work.Plan, host) {
		c.blocker = n
	}
}

// validateNames rejects names that are too long for directories on the host.
func validateNames(p fettlev1alpha1.PlannedWork) field.ErrorList {
	var all field.ErrorList
	if name := p.NodeWright; len(name) > nodewright.MaxNameLength {
		all = append(all, field.TooLong(field.NewPath("metadata", "name"), name, nodewright.MaxNameLength))
	}
	for _, pkg := range p.Packages {
		all = append(all, nodewright.ValidateLength(field.NewPath("spec", "packages").Key(pkg.Name), p.NodeWright, pkg.Name, pkg.Spec.Version)...)
	}
	return all
}

// expired reports whether the admission has expired, so that no disruptive stage may start.
func (w WorkItem) expired(now time.Time) bool { return now.After(w.Planned.Admission.NotAfter.Time) }

// holdStates maps the controller's hold reasons to states.
var holdStates = map[string]State{"Paused": Paused, "Disabled": Disabled, "Ignored": Ignored}

// setItemState sets the state of a work item that compiled without errors.
func (c *compiler) setItemState(n *NodeWright, w WorkItem, complete bool) {
	switch {
	case w.Gone:
		n.State, n.Message = Gone, "removed from the HostWork; its changes remain on the host"
	case w.Rejection != (Rejection{}):
		n.State, n.Reason, n.Message = Held, w.Rejection.Reason, w.Rejection.Message
	case complete:
		n.State = Complete
	case w.Planned.Hold != "":
		n.State, n.Reason = Held, w.Planned.Hold
		if s, known := holdStates[w.Planned.Hold]; known {
			n.State = s
		}
	case !w.admissionOpen():
		n.State, n.Reason = NotAdmitted, string(stages.NotAdmitted)
	case w.admissionUsed():
		n.State, n.Reason, n.Message = NotAdmitted, AdmissionUsed, "work already completed under this admission and needs a new one"
	case c.blocker != nil:
		n.State, n.Message, n.After = Waiting, fmt.Sprintf("waiting for %s to complete", c.blocker.Name), c.blocker.Name
	case w.Planned.Admission.Drained && w.expired(c.now):
		n.State, n.Reason, n.Message = Active, AdmissionExpired, "the admission has expired according to this host's clock, so no interrupt can start"
	default:
		n.State = Active
	}
}

// failedPermanently reports whether the interrupt or a planned package has used up its retries, so that it will not
// resume soon.
func failedPermanently(plan stages.Plan, host stages.Host) bool {
	if host.Interruption != nil && host.Interruption.Failed {
		return true
	}
	return slices.ContainsFunc(host.Records, func(r stages.Record) bool {
		return r.State == stages.Erroring && slices.ContainsFunc(plan.Packages, func(p stages.Package) bool { return p.Name == r.Name })
	})
}
