package simulation

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// listTickets does what kubectl fettle tickets does.
func (w *world) listTickets() {
	in := ticket.Fleet{History: map[string][]*fettlev1alpha1.Maintenance{}}
	for _, n := range w.nodes() {
		in.Nodes = append(in.Nodes, *n)
	}
	for _, host := range memapi.Stored[*fettlev1alpha1.Host](w.API) {
		in.Hosts = append(in.Hosts, *host)
	}
	oldestFirst := func(a, b *fettlev1alpha1.Maintenance) int {
		return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	}
	for _, m := range slices.SortedStableFunc(slices.Values(w.maintenances()), oldestFirst) {
		in.History[m.Spec.NodeName] = append(in.History[m.Spec.NodeName], m)
	}
	nodes := sets.New[string]()
	for _, t := range ticket.List(in, time.Now()) {
		nodes.Insert(t.Node)
	}
	w.checker.Observe(promises.TicketList{Nodes: nodes})
}

// restrictPolicy keeps the RepairPolicy from some or all nodes for a while.
func (w *world) restrictPolicy(d dice) {
	pick(d, w.dryRunFor, w.deselectThirdFor)(d.between(5*time.Minute, time.Hour))
}

func (w *world) dryRunFor(length time.Duration) {
	w.edit(repairPolicy, "spec: {mode: DryRun}")
	w.after(length, func() { w.edit(repairPolicy, "spec: {mode: Automatic}") })
}

// deselectThirdFor leaves out the nodes 2, 5, 8 and so on, or the first of the whole racks.
func (w *world) deselectThirdFor(length time.Duration) {
	w.edit(repairPolicy, "spec: {nodeSelector: {matchExpressions: [{key: %s, operator: NotIn, values: [r2, rack-0]}]}}", promises.RackLabel)
	w.after(length, func() { w.edit(repairPolicy, "spec: {nodeSelector: {matchExpressions: null}}") })
}

// failBeyondRepairs starts a storm, and a fault on a node that the policy does not select. It needs eight GPU nodes.
func (w *world) failBeyondRepairs(dice) {
	w.deselectThirdFor(40 * time.Minute)
	w.pass(noticeTime)
	w.fail(promises.GPULost, byReboot, 2)
	w.fail(promises.FanFailed, byPerson, 0, 1, 3, 4, 6)
	w.pass(promises.TicketTime)
}

func (w *world) failInDryRun(dice) {
	w.dryRunFor(40 * time.Minute)
	w.pass(noticeTime)
	w.fail(promises.XidFatal, byPerson, 0)
	w.fail(promises.RowRemapPending, byReboot, 1)
	w.pass(promises.TicketTime)
}
