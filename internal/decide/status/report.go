package status

import (
	"cmp"
	"slices"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Report holds the counts of a NodeWright.
type Report struct {
	Name string
	// Policy is the name of its DeploymentPolicy, or LegacyPolicy if it has none.
	Policy string
	Status nodewrightv1alpha1.Status
	// Nodes counts the selected nodes, and Statuses counts them by status.
	Nodes         int
	Statuses      map[nodewrightv1alpha1.Status]int
	Packages      []PackageReport
	Compartments  []CompartmentReport
	DrainsBlocked map[string]int
	// Ignored counts the nodes that have the ignore label or are skipped for a quarantine, and are not complete.
	Ignored int
	// OutsideWindow counts the nodes that wait for a window to open or a freeze to end.
	OutsideWindow int
}

// LegacyPolicy is the policy name reported for a NodeWright without a DeploymentPolicy.
const LegacyPolicy = "legacy"

// PackageReport counts the nodes that have state for a package.
type PackageReport struct {
	Package
	PackageCounts
}

// CompartmentReport holds the counts of a compartment.
type CompartmentReport struct {
	Name, Strategy string
	// Halted is true if its batches have failed, or if the rollout has harmed too many nodes.
	Halted bool
	nodewrightv1alpha1.CompartmentStatus
}

// Statuses returns all statuses of a node or a NodeWright, in display order.
func Statuses() []nodewrightv1alpha1.Status { return slices.Clone(displayOrder) }

// ReportOf returns the counts of a NodeWright, consistent with its status.
func ReportOf(nw *nodewrightv1alpha1.NodeWright, t *NodeCounter, w RolloutInfo) Report {
	counts := t.Counts()
	r := Report{Name: nw.Name, Policy: cmp.Or(nw.Spec.DeploymentPolicy, LegacyPolicy), Status: overallStatus(nw, t, w), Nodes: counts.Nodes, Statuses: counts.Statuses, DrainsBlocked: counts.DrainsBlocked}
	r.Ignored = len(t.group(leftOut, ""))
	for _, k := range t.groups.sortedKeys(waiting) {
		if k.value == string(planner.WindowClosed) {
			r.OutsideWindow += len(t.groups[k])
		}
	}
	for id, p := range counts.Packages {
		r.Packages = append(r.Packages, PackageReport{id, p})
	}
	slices.SortFunc(r.Packages, func(a, b PackageReport) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	statuses := t.compartmentStatuses(nw, w.Compartments)
	for i := range w.Compartments {
		c := &w.Compartments[i]
		growth := planner.Fixed
		if c.Strategy != nil {
			growth = c.Strategy.Growth
		}
		halted := w.has(Halted) || c.Strategy != nil && BatchesOf(nw, c.Name).Stopped
		r.Compartments = append(r.Compartments, CompartmentReport{Name: c.Name, Strategy: string(growth), Halted: halted, CompartmentStatus: statuses[c.Name]})
	}
	return r
}
