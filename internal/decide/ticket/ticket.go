// Package ticket decides which nodes wait for a technician, from the Nodes, the Hosts and the Maintenances. The plugin lists these
// tickets, and the controller exports them for alerts. It does no I/O.
package ticket

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// ReasonDead is the reason of a node whose kubelet and agent are silent.
const ReasonDead = "NotReady"

// DeadAction is the advice for a node that is not Ready.
const DeadAction = "check the host's power, console and network through its BMC or the cloud provider"

// Ticket is a node that is quarantined, is dead, has a Lasting fault or Visits, or is LongWithProvider.
type Ticket struct {
	Node string
	// ID stays the same until the fault is repaired, also if the node is then quarantined or dies. Serving tickets have their own.
	ID string
	// Serving is true if the node has only lost redundancy, so that it keeps running jobs.
	Serving bool
	// Since is when the node was quarantined or died, when its fault began, or when the provider was asked.
	Since time.Time
	// Reason and Parts are those of the fault that opened the ticket, whatever the node reports now. A requested quarantine
	// without a fault has the reason of the request.
	Reason string
	Parts  []string
	// Incident is zero unless the repair of the fault is marked as one of an incident.
	Incident faults.Onset
	// Quarantine is the oldest one of the node, or nil.
	Quarantine *fettlev1alpha1.Maintenance
	// Repair is that quarantine, or the Maintenance that waits although the fault lasts, or nil.
	Repair *fettlev1alpha1.Maintenance
	Dead   bool
	// Health is zero if the Node was deleted.
	Health faults.Health
	// Rack is the ticket of the node's rack if that includes the node, or nil.
	Rack *Rack
	// OnlyInRack is true if Rack replaces this ticket. A node with an unrelated fault keeps its own too.
	OnlyInRack bool

	// fault is zero for a dead node, and shared unless the fault is a storm or an incident.
	fault  faults.Onset
	shared time.Time
}

// Fleet is the input of List and OpenFaults.
type Fleet struct {
	Nodes []corev1.Node
	Hosts []fettlev1alpha1.Host
	// History has the Maintenances by node name, from oldest to newest. Of the finished ones, only quarantines matter.
	History map[string][]*fettlev1alpha1.Maintenance
}

// health returns the health of each Node by name.
func (f Fleet) health() map[string]faults.Health {
	hosts := make(map[string]*fettlev1alpha1.Host, len(f.Hosts))
	for i := range f.Hosts {
		hosts[f.Hosts[i].Name] = &f.Hosts[i]
	}
	all := make(map[string]faults.Health, len(f.Nodes))
	for i := range f.Nodes {
		node := &f.Nodes[i]
		all[node.Name] = faults.Of(node, hosts[node.Name])
	}
	return all
}

// List returns at most one ticket for each node name, the longest wait first.
func List(f Fleet, now time.Time) (all []Ticket) {
	health := f.health()
	for node, h := range health {
		if t, found := Of(node, h, f.History[node], now); found {
			all = append(all, t)
		}
	}
	for node, history := range f.History {
		if health[node].Node != nil {
			continue
		}
		if t, found := Of(node, faults.Health{}, history, now); found {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b Ticket) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Node, b.Node)) })
	f.joinShared(all, health, now)
	joinPower(all, health)
	f.joinRacks(all)
	return all
}

// Of returns the ticket of a node name, without its group. h is zero if the Node was deleted.
func Of(node string, h faults.Health, history []*fettlev1alpha1.Maintenance, now time.Time) (_ Ticket, found bool) {
	if at := slices.IndexFunc(history, (*fettlev1alpha1.Maintenance).Quarantines); at >= 0 {
		return ofQuarantine(history[at], h), true
	}
	if h.Node == nil {
		return Ticket{}, false
	}
	if m := LongWithProvider(history, now); m != nil {
		return ofMaintenance(m, maintenance.Current(m).LabelTime.Time, h), true
	}
	if since := DeadSince(h, history, now); !since.IsZero() {
		return Ticket{Node: node, ID: idOf(node, firstOnset(h), false), Since: since, Reason: ReasonDead, Health: h, Dead: true}, true
	}
	if lasting := Lasting(h, history, now); len(lasting) > 0 {
		t := ofFault(lasting[0], h, history)
		t.ID = idOf(node, firstOnset(h), false)
		return t, true
	}
	if visits := Visits(h, history, now); len(visits) > 0 {
		t := ofFault(visits[0], h, nil)
		t.ID = idOf(node, t.Since, true)
		t.Serving = true
		return t, true
	}
	return Ticket{}, false
}

// Action returns what a technician does about the fault that opened the ticket.
func (t Ticket) Action() string {
	if t.Dead {
		return DeadAction
	}
	r := builtin.Reason(t.Reason)
	if t.Quarantine != nil { // the remedy has been tried, or cannot help
		return reasons.Plain(cmp.Or(r.Action, r.Fix()))
	}
	return reasons.Plain(r.Fix())
}

func ofQuarantine(m *fettlev1alpha1.Maintenance, h faults.Health) Ticket {
	t := ofMaintenance(m, cmp.Or(m.Status.EndTime, &m.CreationTimestamp).Time, h)
	t.Quarantine = m
	return t
}

func ofMaintenance(m *fettlev1alpha1.Maintenance, since time.Time, h faults.Health) Ticket {
	t := Ticket{Node: m.Spec.NodeName, ID: idOf(m.Spec.NodeName, savedOnset(m), false), Since: since, Reason: m.Spec.Reason, Incident: repair.IncidentOf(m), Repair: m, Health: h}
	if fault := maintenance.FaultOf(maintenance.WithoutSilenced(m, h)); fault != nil {
		t.Reason = faults.Name(fault)
		t.Parts = fault.Subjects
		t.fault = faults.Onset{Fault: faults.OfTrigger(fault), Since: fault.Since.Time}
	}
	return t
}

func ofFault(c fettlev1alpha1.HostCheck, h faults.Health, history []*fettlev1alpha1.Maintenance) Ticket {
	t := Ticket{Node: h.Node.Name, Since: c.Since.Time, Reason: c.Reason, Parts: c.Subjects, Health: h}
	t.fault = faults.Onset{Check: c.Check, Reason: c.Reason, Since: c.Since.Time}
	for _, m := range history {
		if isAbout(m, h, c) && !t.InIncident() {
			t.Repair = m
			t.Incident = repair.IncidentOf(m)
		}
	}
	return t
}

// DeadSince returns since when a node is silent if it has a ticket for that, or else zero. A quarantined node has its own ticket.
func DeadSince(h faults.Health, history []*fettlev1alpha1.Maintenance, now time.Time) time.Time {
	at, found := DeadAt(h, history, now)
	if !found || now.Before(at) || slices.ContainsFunc(history, (*fettlev1alpha1.Maintenance).Quarantines) {
		return time.Time{}
	}
	since, _ := h.SilentSince()
	return since
}

// LongWithProvider returns the Maintenance that has waited LongWait for the provider, or nil. Neither a node that is down nor a label
// that stays shows that the provider still works. The wait goes on, and a quarantined node has its own ticket.
func LongWithProvider(history []*fettlev1alpha1.Maintenance, now time.Time) *fettlev1alpha1.Maintenance {
	at := slices.IndexFunc(history, func(m *fettlev1alpha1.Maintenance) bool {
		return maintenance.IsWithProvider(m) && now.Sub(maintenance.Current(m).LabelTime.Time) >= LongWait
	})
	if at < 0 || slices.ContainsFunc(history, (*fettlev1alpha1.Maintenance).Quarantines) {
		return nil
	}
	return history[at]
}

// InIncident reports whether Incident is set.
func (t Ticket) InIncident() bool { return !t.Incident.Since.IsZero() }
