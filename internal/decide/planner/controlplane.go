package planner

import "slices"

// ControlPlaneLabel is the usual one of ControlPlaneLabels.
const ControlPlaneLabel = "node-role.kubernetes.io/control-plane"

// ControlPlaneLabels mark the nodes that run a part of the control plane. Their values are ignored.
var ControlPlaneLabels = []string{
	ControlPlaneLabel,
	"node-role.kubernetes.io/etcd",         // k3s and RKE2 can run etcd on nodes of its own
	"node-role.kubernetes.io/master",       // older clusters
	"node-role.kubernetes.io/controlplane", // RKE1
}

// ControlPlaneRoles returns those of ControlPlaneLabels that a node has.
func ControlPlaneRoles(labels map[string]string) (roles []string) {
	for _, key := range ControlPlaneLabels {
		if _, found := labels[key]; found {
			roles = append(roles, key)
		}
	}
	return roles
}

// IsControlPlane reports whether a node with these labels runs a part of the control plane.
func IsControlPlane(labels map[string]string) bool { return len(ControlPlaneRoles(labels)) > 0 }

// controlPlane protects the quorum of etcd. A member with an old cordon still votes, so it tests readiness.
func controlPlane(a *admitter, c candidate) Wait {
	if !c.ControlPlane || c.NotReady {
		return Wait{}
	}
	busy := a.usageFor(c).controlPlane
	if i := slices.IndexFunc(busy, func(other int) bool { return other != c.index }); i >= 0 && !a.hasBudget(c) {
		return Wait{ControlPlaneBusy, a.fleet.Nodes[busy[i]].Name}
	}
	for i := range a.fleet.Nodes {
		switch other := &a.fleet.Nodes[i]; {
		case i == c.index, !other.ControlPlane:
		case other.NotReady, other.Foreign != "":
			return Wait{ControlPlaneBusy, other.Name}
		case other.ForeignCordon.Fresh:
			return Wait{ControlPlaneBusy, other.Name + "; it was " + other.ForeignCordon.Describe()}
		}
	}
	return Wait{}
}
