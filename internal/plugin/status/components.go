package status

import (
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const (
	nameLabel          = "app.kubernetes.io/name"
	controllerName     = "controller"
	controllerSelector = nameLabel + "=" + controllerName
)

// ControllerProblem returns a problem if no controller is active. It reports nothing if the Leases may be unreadable.
func ControllerProblem(o *fleet.Objects, hints advice.Hints) *Problem {
	unread := o.Leader == nil && (len(o.Unread) > 0 || o.LeaderError != nil || o.Namespace == "")
	if o.HasActiveController() || unread {
		return nil
	}
	p := &Problem{
		Subject: "controller", Reason: "NoLeader", Message: "no controller is active, so taints and rollouts do not change",
		Command: hints.Kubectl("describe", "pods", "-n", o.Namespace, "-l", controllerSelector),
	}
	if isElecting(o) {
		p.Reason = fleet.ReasonStarting
		p.Message = "a leader is being elected"
	}
	return p
}

// handoverTime is how long the leader Lease may stay released. The standby takes it last, after about 15 seconds.
const handoverTime = 30 * time.Second

// isElecting reports whether a controller is about to lead, after an installation or an orderly stop of the last leader.
func isElecting(o *fleet.Objects) bool {
	if o.IsInstalling() {
		return true
	}
	if o.Leader == nil || o.Leader.Spec.RenewTime == nil {
		return false
	}
	released := ptr.Deref(o.Leader.Spec.HolderIdentity, "") == "" && o.Now.Sub(o.Leader.Spec.RenewTime.Time) < handoverTime
	hasCandidate := slices.ContainsFunc(o.Components(), func(c fleet.Component) bool { return c.Kind == "Deployment" && c.Desired > 0 })
	return released && hasCandidate
}
