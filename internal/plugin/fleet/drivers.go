package fleet

import (
	"context"
	"iter"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
)

// loadDaemonSets reads all DaemonSets in one request, or only Fettle's if the user may not.
func (l *Loader) loadDaemonSets(ctx context.Context, o *Objects) error {
	found, err := l.Kube.AppsV1().DaemonSets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		o.OtherDaemonSetsForbidden = true
		found, err = l.Kube.AppsV1().DaemonSets(l.Namespace).List(ctx, metav1.ListOptions{LabelSelector: WorkloadSelector})
	}
	if err != nil {
		return err
	}
	own, _ := labels.Parse(WorkloadSelector) // a constant
	for _, d := range found.Items {
		if d.Namespace == l.Namespace && own.Matches(labels.Set(d.Labels)) {
			o.DaemonSets = append(o.DaemonSets, d)
		} else {
			o.OtherDaemonSets = append(o.OtherDaemonSets, d)
		}
	}
	return nil
}

// LoadOtherNodes adds all other Nodes to the objects of one node if their taints can have stalled its driver upgrade. Errors go to
// o.Unread.
func (l *Loader) LoadOtherNodes(ctx context.Context, o *Objects, node string) {
	stalled := false
	for op, d := range o.Drivers() {
		stalled = stalled || d.Status.NumberMisscheduled > 0 && o.AnyNode(op.IsAwaitedBy)
	}
	if !stalled {
		return
	}
	var others Objects
	if err := l.loadNodes(ctx, &others, metav1.ListOptions{FieldSelector: fields.OneTermNotEqualSelector("metadata.name", node).String()}); err != nil {
		o.Unread = append(o.Unread, err)
	}
	o.OtherNodes = others.Nodes
}

// Drivers yields each DaemonSet of a driver with the operator that upgrades it.
func (o *Objects) Drivers() iter.Seq2[*DriverOperator, *appsv1.DaemonSet] {
	return func(yield func(*DriverOperator, *appsv1.DaemonSet) bool) {
		for _, op := range DriverOperators {
			for i := range o.OtherDaemonSets {
				if d := &o.OtherDaemonSets[i]; op.upgrades(d) && !yield(op, d) {
					return
				}
			}
		}
	}
}
