package executor

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// describeCordon returns the reason for a cordon of Fettle's on a node, and whether driver upgrades must wait during it. They need
// not if the driver is broken and all work only waits for the empty node to recover, because the upgrade may be the cure.
func describeCordon(node *corev1.Node, history []*fettlev1alpha1.Maintenance, entries []ledger.Entry) (reason string, skipDriverUpgrade bool) {
	var reasons []string
	needsDriver := nodemeta.HasDriverFault(node)
	for _, entry := range entries {
		if o := &entry.Observed; o.Cordoned && entry.Name != fettlev1alpha1.MaintenanceWork {
			reasons = append(reasons, "NodeWright "+entry.Name)
			needsDriver = needsDriver && o.State == planner.Failed && o.Drained
		}
	}
	slices.Sort(reasons)
	for _, m := range history {
		if m.Status.NodeUID == node.UID && maintenance.Cordons(m) {
			reasons = slices.Insert(reasons, 0, maintenance.DescribeCordon(m))
			needsDriver = needsDriver && maintenance.MayNeedDriver(m)
		}
	}
	return cmp.Or(strings.Join(reasons, "; "), "see kubectl fettle why"), !needsDriver || len(reasons) == 0
}
