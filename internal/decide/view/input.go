package view

import (
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// NodeState is what is known about a node and its agent.
type NodeState struct {
	Node *corev1.Node
	// Work is the node's HostWork, or nil.
	Work *fettlev1alpha1.HostWork
	// History has the node's Maintenances.
	History []*fettlev1alpha1.Maintenance
	// AgentSilent and AgentAbsent are as in planner.Input.
	AgentSilent, AgentAbsent bool
	// Pins and Requests are as for NodePlan. Only the controller has them.
	Pins     map[ImageVersion]string
	Requests map[string]PackageRequest
}

// Input returns the input of planner.Next for a NodeWright on a node. The NodeWright may be gone, or may not select the
// node. The controller adds what it has observed during the admission.
func (s *Snapshot) Input(name string, n NodeState, now time.Time) planner.Input {
	in := planner.Input{
		Now: now, Node: n.Node, Planned: PlannedOf(n.Work, name), Progress: ProgressOf(n.Work, name),
		AgentSilent: n.AgentSilent, AgentAbsent: n.AgentAbsent, Gate: s.Gate,
		HasCordon: nodemeta.Cordoned(n.Node, name),
	}
	recorded := nodemeta.Baselines(n.Node)[name]
	in.Baseline = recorded.Unverified
	in.BaselineVersions = recorded.Versions
	if in.Baseline == nil && in.Planned == nil {
		in.Baseline = recorded.Backup
	}
	if n.Work != nil {
		in.Rejected = n.Work.Status.Reason
		in.RejectedMessage = n.Work.Status.Message
	}
	w := s.Selecting(name, n.Node)
	if w == nil {
		return in
	}
	in.Stop = s.StopReason(w, n.Node)
	in.Barrier = barrier(w.Object.Spec.PodNonInterruptConfig)
	if d := w.Object.Spec.DrainConfig; d != nil && d.Timeout != nil {
		in.DrainTimeout = d.Timeout.Duration
		in.OnTimeout = d.OnTimeout
	}
	own := OwnPlan(in.Planned, w)
	wanted := NodePlan(w.Base, own, n.Pins, n.Requests)
	switch {
	case w.KeepsPlans() && HasOpenAdmission(own):
		in.Wanted = own
	case !w.Deleting || hasUninstallable(wanted, in.Progress) || hasAdoptedUninstallable(n.Node, wanted, in.Progress):
		in.Wanted = &wanted
	}
	in.Quarantined = maintenance.IsNodeQuarantined(n.Node, n.History, now) && !w.rollsBackPossibleCause(&in, n.History)
	return in
}

func barrier(c *nodewrightv1alpha1.PodNonInterruptConfig) planner.Barrier {
	if c == nil {
		return planner.Barrier{}
	}
	b := planner.Barrier{BeforeCordon: c.BeforeCordon, OnTimeout: c.OnTimeout}
	if c.Timeout != nil {
		b.Timeout = c.Timeout.Duration
	}
	return b
}

// hasUninstallable reports whether the host has a package that a NodeWright can uninstall during its deletion.
func hasUninstallable(wanted fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) bool {
	return progress != nil && progress.UID == wanted.UID && slices.ContainsFunc(progress.Packages, func(p fettlev1alpha1.PackageProgress) bool {
		return PackageOf(&wanted, p.Name) != nil
	})
}

// hasAdoptedUninstallable is like hasUninstallable, but for packages that another controller installed and the agent
// has not reported yet. The agent adopts them from the node's annotation.
func hasAdoptedUninstallable(node *corev1.Node, wanted fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) bool {
	if progress != nil && progress.UID == wanted.UID {
		return false
	}
	var state nodewrightv1alpha1.NodeState
	if json.Unmarshal([]byte(nodemeta.Adoptable(node, wanted.NodeWright)), &state) != nil { // the status reports the malformed annotation
		return false
	}
	for _, current := range state {
		if PackageOf(&wanted, current.Name) != nil {
			return true
		}
	}
	return false
}
