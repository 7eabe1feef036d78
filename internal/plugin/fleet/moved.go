package fleet

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/fields"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// LoadFailures adds the parts that have failed on other nodes to the objects of one node. That reads all Maintenances, so it does
// nothing for a node whose parts have no identity. Errors go to o.Unread.
func (l *Loader) LoadFailures(ctx context.Context, o *Objects, node string) {
	host := Find(o.Hosts, node)
	if host == nil || len(parts.Present(host.Status.Hardware)) == 0 {
		return
	}
	var others []fettlev1alpha1.Maintenance
	err := list(ctx, l, MaintenancesPath, fields.OneTermNotEqualSelector("spec.nodeName", node).String(), &others)
	if err != nil {
		o.Unread = append(o.Unread, err)
	}
	o.OtherFailures = FailuresIn(others)
}

// FailuresIn returns the failed parts that Maintenances have saved.
func FailuresIn(all []fettlev1alpha1.Maintenance) (failures []parts.Failure) {
	for i := range all {
		failures = append(failures, parts.FailuresOf(&all[i])...)
	}
	return failures
}

// MovedParts returns the parts of a node that have failed on other nodes.
func (o *Objects) MovedParts(node string) []parts.Move {
	host := Find(o.Hosts, node)
	if host == nil {
		return nil
	}
	return parts.Moved(node, host.Status.Hardware, slices.Concat(o.OtherFailures, FailuresIn(o.Maintenances)))
}
