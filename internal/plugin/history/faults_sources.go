package history

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// NodeFaults collects the faults of one node name. The agent's record comes first. A condition, a repair or an outage adds a fault
// only if none is known for it, as for a dead node or an earlier occurrence.
type NodeFaults struct {
	*fleet.Objects
	Name string
	// node is nil if the Node was deleted. All its faults then have a repair.
	node    *corev1.Node
	History []*fettlev1alpha1.Maintenance
	rules   *faultRules
	Found   []*Fault
}

// collect returns the faults. host may be nil.
func (n *NodeFaults) collect(host *fettlev1alpha1.Host) []*Fault {
	if n.node == nil {
		n.AddRepairs()
		return n.Found
	}
	host = fleet.HostOf(n.node, host)
	n.Found = ReportedFaults(host)
	n.addConditions()
	n.AddRepairs()
	n.addOutages()
	for _, f := range n.Found {
		f.AddWorkloads(host)
	}
	return n.Found
}

// ReportedFaults returns the faults of a Host. Parts that have failed and recovered together are one fault.
func ReportedFaults(host *fettlev1alpha1.Host) (all []*Fault) {
	type key struct {
		check, reason string
		start, end    int64
		endedBy       fettlev1alpha1.FaultEnd
		class         fettlev1alpha1.FaultClass
	}
	known := map[key]*Fault{}
	for _, entry := range hoststatus.Record(host) {
		k := key{entry.Check, entry.Reason, entry.Start.Unix(), fleet.TimeOf(entry.End).Unix(), entry.EndedBy, entry.Class}
		if known[k] == nil {
			known[k] = reportedFault(host, entry)
			all = append(all, known[k])
		}
		f := known[k]
		if entry.Part != "" {
			f.Parts = append(f.Parts, entry.Part)
		}
		if entry.Serial != "" {
			f.Serials = append(f.Serials, entry.Serial)
		}
		f.Codes = slices.Compact(slices.Sorted(slices.Values(append(f.Codes, entry.Codes...))))
		if entry.Repeats > f.Repeats {
			f.Repeats = entry.Repeats
			f.FirstStart = fleet.TimeOf(entry.FirstStart).UTC()
		}
	}
	return all
}

func reportedFault(host *fettlev1alpha1.Host, entry fettlev1alpha1.HostFault) *Fault {
	f := &Fault{
		Node: host.Name, Check: entry.Check, Reason: entry.Reason, Class: entry.Class, Silenced: entry.Silenced,
		Start: entry.Start.UTC(), End: fleet.TimeOf(entry.End).UTC(), EndedBy: entry.EndedBy,
	}
	f.setCheck(builtin.CheckDuring(entry))
	f.addReleasers(host, entry)
	if entry.IsOpen() && !hoststatus.IsReporting(host) {
		f.UnknownSince = fleet.AgentFinding(host).Since.UTC()
	}
	return f
}

func (f *Fault) setCheck(c fettlev1alpha1.HostCheck) {
	f.checks = []fettlev1alpha1.HostCheck{c}
	for _, name := range builtin.FalseConditions(c) {
		f.addCondition(name, corev1.ConditionFalse)
	}
}

func (f *Fault) addCondition(name string, status corev1.ConditionStatus) {
	f.conditions = append(f.conditions, corev1.NodeCondition{Type: corev1.NodeConditionType(name), Status: status, LastTransitionTime: metav1.NewTime(f.Start)})
}

// ReportDelay is how long after an agent has ended a fault the controller may still act on it.
const ReportDelay = time.Minute

// explains reports whether f is the fault that the controller has recorded as other. The reason of that can be a condition.
func (f *Fault) explains(other *Fault) bool {
	setsCondition := slices.ContainsFunc(f.conditions, func(c corev1.NodeCondition) bool { return string(c.Type) == other.Reason })
	sameCheck := other.Check == "" || other.Check == f.Check
	began := other.Start
	if f.EndedBy != "" {
		began = began.Add(-ReportDelay)
	}
	isOutageOfRepair := other.Check == "" && f.isUnderRepair(other.Start) // a quarantine can outlast its fault
	overlaps := !other.endedBefore(f.Start) && (!f.endedBefore(began) || isOutageOfRepair)
	return (f.Reason == other.Reason || setsCondition) && sameCheck && overlaps && !f.Silenced
}

func (f *Fault) isUnderRepair(at time.Time) bool {
	return f.Repair != nil && (f.Repair.Open || cmp.Or(f.Repair.Released, f.Repair.Ended).After(at))
}

// merge returns the known faults that explain f. If there are none, it adds f and returns that.
func (n *NodeFaults) merge(f *Fault) (same []*Fault) {
	for _, known := range n.Found {
		if known.explains(f) {
			same = append(same, known)
		}
	}
	if len(same) > 0 {
		return same
	}
	n.Found = append(n.Found, f)
	return []*Fault{f}
}

// faultOf returns the open fault that a trigger describes.
func (n *NodeFaults) faultOf(t *fettlev1alpha1.Trigger) *Fault {
	f := &Fault{Node: n.Name, Check: t.Check, Reason: capacity.OfTrigger(t).Reason, Start: t.Since.UTC()}
	if t.Condition != "" {
		f.addCondition(t.Condition, corev1.ConditionStatus(t.Reason))
	}
	return f
}

// notReadyMatches describe a node that is down.
var notReadyMatches = []fettlev1alpha1.FaultMatch{
	{Condition: string(corev1.NodeReady), Status: string(corev1.ConditionFalse)},
	{Condition: string(corev1.NodeReady), Status: string(corev1.ConditionUnknown)},
}

// addConditions adds the present conditions that a RepairPolicy names, and a node that is down without a known cause.
func (n *NodeFaults) addConditions() {
	when := n.rules.conditionsFor(n.node)
	why := capacity.Node{Node: n.node, Rules: n.rules.readiness, Maintenances: n.History, Log: capacity.ReadLog(n.node, n.Now)}.Why(n.Now)
	isFaulty := why.Cause == capacity.Fault || why == capacity.RolloutFailed
	if isFaulty && n.MaintenanceWork(n.node, n.History).Work == "" {
		when = append(when, notReadyMatches...)
	}
	for _, match := range (faults.Health{Node: n.node}).Matches(when) {
		f := n.faultOf(&match.Trigger)
		f.Start = cmp.Or(f.Start, n.node.CreationTimestamp.UTC())
		n.merge(f)
	}
}

// AddRepairs adds the node's repairs to the faults that they were for.
func (n *NodeFaults) AddRepairs() {
	for _, m := range n.History {
		if m.Spec.Repair == nil {
			continue
		}
		summary := fleet.SummarizeMaintenance(m)
		for _, found := range maintenance.FaultsFound(m) {
			f := n.faultOf(&found.Trigger)
			f.Start = cmp.Or(f.Start, summary.Created.UTC())
			if f.Check == summary.Fault.Check {
				f.Parts = summary.Fault.Subjects
			}
			if !summary.Open {
				f.End = cmp.Or(summary.Released, summary.Ended).UTC()
			}
			for _, same := range n.merge(f) {
				same.Repair = &summary
				if same.EndedBy == fettlev1alpha1.FaultReleased { // the controller has passed the release on
					same.ReleasedBy = cmp.Or(same.ReleasedBy, summary.ReleasedBy)
				}
			}
		}
	}
}

func (n *NodeFaults) addOutages() {
	for _, out := range outagesOf(n.Objects, n.node) {
		if out.Cause != capacity.Fault {
			continue
		}
		f := &Fault{Node: n.Name, Reason: out.Reason, Start: out.Started, End: out.Ended}
		if out.Why == capacity.NotReady { // the log does not have the status, and this is that of a dead node
			f.addCondition(string(corev1.NodeReady), corev1.ConditionUnknown)
		} else if declared := builtin.Reason(out.Reason); declared.Name != "" {
			f.setCheck(fettlev1alpha1.HostCheck{Reason: out.Reason, Status: string(declared.Severity), Since: metav1.NewTime(f.Start)})
		}
		for _, same := range n.merge(f) {
			same.OutOfServiceSeconds += max(cmp.Or(out.Ended, n.Now).Unix()-out.Started.Unix(), 1)
		}
	}
}
