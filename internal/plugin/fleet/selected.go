package fleet

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// OnNodes returns a copy without the Nodes and the Maintenances of other names.
func (o *Objects) OnNodes(names sets.Set[string]) *Objects {
	some := *o
	some.Nodes = slices.DeleteFunc(slices.Clone(o.Nodes), func(n corev1.Node) bool { return !names.Has(n.Name) })
	some.Maintenances = slices.DeleteFunc(slices.Clone(o.Maintenances), func(m fettlev1alpha1.Maintenance) bool { return !names.Has(m.Spec.NodeName) })
	return &some
}
