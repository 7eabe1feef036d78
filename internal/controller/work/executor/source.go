package executor

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// source is admitted work on one node, as the drain sees it. It comes from a NodeWright or a Maintenance.
type source interface {
	// key names its entry in the ledger and in the HostWork.
	key() string
	// rules returns how to drain the node, or nil if the work is no longer wanted there.
	rules() *drains.Rules
	// hasCordoned reports whether the node is cordoned for this work.
	hasCordoned(*corev1.Node) bool
	// isWanted reports whether the current desired state still calls for the drain. It must be safe for concurrent use.
	isWanted(*Options, *corev1.Node) bool
	// cause explains the work to the owner of a pod. It must be safe for concurrent use.
	cause() string
	// onEvicted reports a pod that the drain has removed. It must be safe for concurrent use.
	onEvicted(*Executor, *corev1.Pod)
	// amend changes the admission. The reconcile writes the change before it ends.
	amend(*nodeReconciler, func(*fettlev1alpha1.Admission))
}

// rolloutWork is the work of a NodeWright on a node. Its admission is in the HostWork.
type rolloutWork struct {
	name string
	// compiled is nil if the NodeWright is gone or does not select the node.
	compiled *view.NodeWright
	planned  *fettlev1alpha1.PlannedWork
}

func (w rolloutWork) key() string { return w.name }

func (w rolloutWork) rules() *drains.Rules {
	if w.compiled == nil {
		return nil
	}
	return &w.compiled.Rules
}

func (w rolloutWork) hasCordoned(node *corev1.Node) bool { return nodemeta.Cordoned(node, w.name) }

func (w rolloutWork) isWanted(o *Options, node *corev1.Node) bool {
	s := o.Ledger.Snapshot()
	current := s.Selecting(w.name, node)
	selected := current != nil && current.Object.UID == w.compiled.Object.UID
	return selected && o.Leadership.Foreign() == "" && s.StopReason(current, node) == ""
}

func (w rolloutWork) amend(r *nodeReconciler, change func(*fettlev1alpha1.Admission)) {
	r.amendAdmission(w.planned, change)
}

func (w rolloutWork) onEvicted(e *Executor, pod *corev1.Pod) {
	e.reportEviction(pod, corev1.EventTypeNormal, w.cause())
}

func (w rolloutWork) cause() string { return "NodeWright " + w.name }
