package fleet

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/fields"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// LoadFailures adds the parts that have failed on other nodes to the objects of one node. That reads all Maintenances, so it does
// nothing for a node whose parts have no identity. Errors go to o.Unread.
func (l *Loader) LoadFailures(ctx context.Context, o *Objects, node string) {
	host := find(o.Hosts, node)
	if host == nil || len(parts.Present(host.Status.Hardware)) == 0 {
		return
	}
	var others []fettlev1alpha1.Maintenance
	err := list(ctx, l, MaintenancesPath, fields.OneTermNotEqualSelector("spec.nodeName", node).String(), &others)
	if err != nil {
		o.Unread = append(o.Unread, err)
	}
	o.OtherFailures = failuresIn(others)
}

func failuresIn(all []fettlev1alpha1.Maintenance) (failures []parts.Failure) {
	for i := range all {
		failures = append(failures, parts.FailuresOf(&all[i])...)
	}
	return failures
}

// MovedParts returns the parts of a node that have failed on other nodes.
func (o *Objects) MovedParts(node string) []parts.Move {
	host := find(o.Hosts, node)
	if host == nil {
		return nil
	}
	return parts.Moved(node, host.Status.Hardware, slices.Concat(o.OtherFailures, failuresIn(o.Maintenances)))
}

// movedPartWarnings returns an entry for each part in the fleet that has failed on another node.
func (o *Objects) movedPartWarnings(hints Hints) (warnings []Problem) {
	failures := failuresIn(o.Maintenances)
	if len(failures) == 0 {
		return nil
	}
	for i := range o.Hosts {
		host := &o.Hosts[i]
		for _, move := range parts.Moved(host.Name, host.Status.Hardware, failures) {
			p := aboutNodes([]string{host.Name}, maintenance.EventFailedPart, hints)
			p.Message = move.String()
			warnings = append(warnings, p)
		}
	}
	slices.SortStableFunc(warnings, func(a, b Problem) int { return slices.Compare(a.Nodes, b.Nodes) })
	return warnings
}

func (e *nodeExplainer) explainMovedParts() {
	for _, move := range e.MovedParts(e.node.Name) {
		e.link("warning", "", maintenance.EventFailedPart, "%s", move)
		e.offer(rankInspect, "See how the part failed on the other node", e.hints.Plugin("ticket", "maintenance/"+move.Maintenance))
	}
}
