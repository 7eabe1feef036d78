package tickets

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// TicketParts are the parts that Ticket and Tickets use.
const TicketParts = fleet.Nodes | fleet.Hosts | fleet.Repairs | fleet.Leases

// Deleted is the state of a Ticket whose Node no longer exists.
const Deleted fleet.Verdict = "Deleted"

const (
	awaitsTechnician   = "technician"
	awaitsVerification = "verification"
	awaitsProvider     = "provider"
	awaitsPods         = "pods"
)

// Ticket is what a technician or a cloud provider needs to repair a node.
type Ticket struct {
	Node string `json:"node"`
	// ID is set for a listed node. It lasts until the fault is repaired.
	ID string `json:"id,omitempty"`
	// RackName is where the node is, if its labels show that.
	RackName string `json:"rackName,omitempty"`
	// Serving is true if the node has only lost redundancy.
	Serving bool `json:"serving,omitempty"`
	// Rack makes this the ticket of a rack. All other fields still describe only Node, which is one of its nodes.
	Rack *RackTicket `json:"rack,omitempty"`
	// Time is when the cluster was read.
	Time  time.Time     `json:"time"`
	State fleet.Verdict `json:"state"`
	// Open is true if neither a cordon nor a taint of Fettle keeps new jobs off the node.
	Open bool `json:"open"`
	// QuarantinedSince is set during a quarantine. WaitsFor is set for every listed node: technician, pods, verification or provider.
	QuarantinedSince time.Time    `json:"quarantinedSince,omitzero"`
	WaitsFor         string       `json:"waitsFor,omitempty"`
	SafeToSwitchOff  fleet.Safety `json:"safeToSwitchOff"`
	// Hold is set from the cordon of a hold until its release.
	Hold *Hold `json:"hold,omitempty"`
	// PlannedHold is the next hold with a date that has not drained the node yet.
	PlannedHold *PlannedHold `json:"plannedHold,omitempty"`
	// DeadSince replaces QuarantinedSince for a node that is listed because its kubelet and its agent are silent.
	DeadSince time.Time `json:"deadSince,omitzero"`
	// FaultySince replaces both for a node that is listed because a fault has lasted without a repair.
	FaultySince time.Time `json:"faultySince,omitzero"`
	// WithProviderSince replaces them for a node that is listed because its provider has had the request for long.
	WithProviderSince time.Time `json:"withProviderSince,omitzero"`

	// These identify the host as it was at the latest fault.
	ProviderID    string                    `json:"providerID,omitempty"`
	System        fettlev1alpha1.HostSystem `json:"system,omitzero"`
	KernelVersion string                    `json:"kernelVersion,omitempty"`
	GPUDriver     string                    `json:"gpuDriver,omitempty"`
	// Location is the latest that is known, because a tray can be moved.
	Location fettlev1alpha1.HostLocation `json:"location,omitzero"`
	// GPUTest is the last load test of the GPUs. It is from the Host, so a deleted Node has none.
	GPUTest *fettlev1alpha1.GPUTestResult `json:"gpuTest,omitempty"`

	// Faults are what the ticket is about, and EarlierFaults the others of the node's name. The oldest comes first.
	Faults        []Incident `json:"faults"`
	EarlierFaults []Incident `json:"earlierFaults"`
	// OpenFaults are what a listed node waits for now. They include later faults, and no part that was replaced.
	OpenFaults []OpenFault `json:"openFaults,omitempty"`
	// Tasks are what a technician has to do, the most urgent first. A part is in only one of them.
	Tasks []Task `json:"tasks,omitempty"`
	// Current is absent if the Node was deleted.
	Current  *Report  `json:"current,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	// ReturnCommand ends the quarantine, the hold or the remembered faults. DrainCommand prepares the node for a technician.
	ReturnCommand string `json:"returnCommand,omitempty"`
	DrainCommand  string `json:"drainCommand,omitempty"`
	// EvictCommand is set if the repair of a cordoned node waits for jobs that may hang.
	EvictCommand string `json:"evictCommand,omitempty"`
	// RebootCommand is set if the node was quarantined without a step, because its fault began on several nodes at once.
	RebootCommand string `json:"rebootCommand,omitempty"`
	// SilenceCommands overrule each fault that the node reports, for a false alarm.
	SilenceCommands []string `json:"silenceCommands,omitempty"`
	// AgentCommands run on the node.
	AgentCommands []advice.Action `json:"agentCommands,omitempty"`
	// AutoRelease is true if replacing the faulty parts starts the verification without ReturnCommand.
	AutoRelease bool `json:"autoRelease,omitempty"`

	hasSilenced, hasVisits bool
}

// WaitsSince returns when the node was quarantined, died, became faulty or went to its provider, or else when its hold began.
// It is zero if the node is not listed.
func (t *Ticket) WaitsSince() time.Time {
	return cmp.Or(t.QuarantinedSince, t.DeadSince, t.FaultySince, t.WithProviderSince, cmp.Or(t.Hold, &Hold{}).Since)
}

// Incident is one fault of a node, and what was done about it.
type Incident struct {
	// Reason is that of the fault, or else that of the request.
	Reason string    `json:"reason"`
	Since  time.Time `json:"since,omitzero"`
	// EvidenceTime is when the checks and the parts were saved. Without it, they are from the agent's last report.
	EvidenceTime time.Time `json:"evidenceTime,omitzero"`
	// Checks report the fault, and name the Parts. OtherChecks did not pass either at EvidenceTime.
	Checks      []fettlev1alpha1.HostCheck `json:"checks,omitempty"`
	Parts       []fettlev1alpha1.Part      `json:"parts,omitempty"`
	OtherChecks []fettlev1alpha1.HostCheck `json:"otherChecks,omitempty"`
	// Workloads had the faulty GPU. They are from the Host, so a deleted Node has none.
	Workloads fleet.Workloads `json:"workloads,omitempty"`
	// Fix is the advice for the worst check. Earlier faults have none.
	Fix string `json:"fix,omitempty"`
	// Truncated is true if the evidence leaves out items to meet its size limit.
	Truncated bool `json:"truncated,omitempty"`
	// These are from the agent's record of an earlier fault that had no Maintenance. It keeps only the end of the latest occurrence.
	Serials []string                `json:"serials,omitempty"`
	Times   int32                   `json:"times,omitempty"`
	Ended   time.Time               `json:"ended,omitzero"`
	EndedBy fettlev1alpha1.FaultEnd `json:"endedBy,omitempty"`
	// Maintenance is absent if none has taken the node for the fault.
	Maintenance *fleet.Maintenance `json:"maintenance,omitempty"`
}

// Report is the last report of a node.
type Report struct {
	// Ready is the state of the kubelet. Reporting is false if the agent is silent, so that the rest can be out of date.
	Ready     bool `json:"ready"`
	Reporting bool `json:"reporting"`
	// Checks are those that do not pass, and Parts those that they name or that are missing.
	Checks    []fettlev1alpha1.HostCheck      `json:"checks,omitempty"`
	Parts     []fettlev1alpha1.Part           `json:"parts,omitempty"`
	Shortages []fettlev1alpha1.DeviceShortage `json:"shortages,omitempty"`
}

// Listing is the work for technicians.
type Listing struct {
	// Tickets has the longest wait first. The nodes of a RackTicket share one.
	Tickets []Ticket `json:"tickets"`
	// OnHold has the other nodes that a hold has taken. They have no ID and no alert, because a person has asked for that.
	OnHold []Ticket `json:"onHold"`
	// NotQuarantined names the other nodes that report a hardware fault, which is young or in repair. Only the JSON has them.
	NotQuarantined []string `json:"notQuarantined"`
}

// All returns the tickets, and then the nodes on hold.
func (l Listing) All() []Ticket { return slices.Concat(l.Tickets, l.OnHold) }

// OpenNodes returns the listed nodes that still take new jobs.
func (l Listing) OpenNodes() (names []string) {
	for i := range l.Tickets {
		nodes := l.Tickets[i : i+1]
		if rack := nodes[0].Rack; rack != nil {
			nodes = rack.Nodes
		}
		for j := range nodes {
			if nodes[j].Open {
				names = append(names, nodes[j].Node)
			}
		}
	}
	return names
}

// List returns the work for technicians.
func List(o *fleet.Objects, hints advice.Hints) Listing {
	all := Listing{Tickets: []Ticket{}, OnHold: []Ticket{}, NotQuarantined: []string{}}
	listed := map[string]bool{}
	for _, t := range ticket.OnePerRack(ListTickets(o)) {
		listed[t.Node] = true
		entry := Of(o, t.Node, "", hints)
		if t.OnlyInRack {
			entry.Rack = rackTicket(o, t.Rack, hints)
			for _, node := range t.Rack.Nodes {
				listed[node] = true
			}
		}
		all.Tickets = append(all.Tickets, entry)
	}
	all.OnHold = append(all.OnHold, ticketsOfHolds(o, listed, hints)...)
	faulty := map[types.UID]bool{}
	for i := range o.Hosts {
		host := &o.Hosts[i]
		faulty[host.Spec.NodeUID] = slices.ContainsFunc(hoststatus.Checks(host), func(c fettlev1alpha1.HostCheck) bool { return builtin.ClassOf(c).OfHardware() })
	}
	for i := range o.Nodes {
		if node := &o.Nodes[i]; !listed[node.Name] && (faulty[node.UID] || HasHardwareFault(node)) {
			all.NotQuarantined = append(all.NotQuarantined, node.Name)
		}
	}
	slices.Sort(all.NotQuarantined)
	return all
}

// HasHardwareFault also finds the fault of a check that has no result now.
func HasHardwareFault(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		ofHardware := c.Type == fettlev1alpha1.ConditionNoServiceNeeded || c.Type == fettlev1alpha1.ConditionGPUHardwareHealthy
		return ofHardware && c.Status == corev1.ConditionFalse && !builtin.Reason(c.Reason).Closes
	})
}

// Of returns the ticket of a node name. If only is not empty, it is about the Maintenance of that name.
func Of(o *fleet.Objects, node, only string, hints advice.Hints) Ticket {
	t := Ticket{
		Node: node, Time: o.Now.UTC().Truncate(time.Second), State: Deleted, Faults: []Incident{}, EarlierFaults: []Incident{},
		SafeToSwitchOff: fleet.Safety{Status: metav1.ConditionUnknown, Message: "the Node was deleted, so the cluster does not show what runs on the host"},
	}
	history := o.HistoryOf(node)
	health := o.HealthOf(node)
	subjects := ticketSubjects(o, health, history, only)
	onThisNode := func(m *fettlev1alpha1.Maintenance) bool { return isAbout(m, health.Node) }
	if health.Node != nil && len(subjects) > 0 && !slices.ContainsFunc(subjects, onThisNode) {
		t.Warnings = append(t.Warnings, "another Node now has this name, and can be another host; this ticket is about the deleted one")
		health = faults.Health{}
	}
	for _, m := range history {
		switch {
		case slices.Contains(subjects, m):
			t.Faults = append(t.Faults, incidentOf(o, m, health))
		case hasFault(m) && (only == "" || len(t.Faults) == 0):
			t.EarlierFaults = append(t.EarlierFaults, incidentOf(o, m, faults.Health{}))
		}
	}
	for _, m := range slices.Backward(subjects) {
		t.identify(m.Status.Evidence)
	}
	listed := listedTicket(o, node, health, history)
	if quarantines := fleet.Where(history, (*fettlev1alpha1.Maintenance).Quarantines); len(quarantines) > 0 && (health.Node != nil || only == "") {
		t.ID = listed.ID
		t.QuarantinedSince = fleet.TimeOf(quarantines[0].Status.EndTime)
		t.WaitsFor = awaitedBy(quarantines)
		t.OpenFaults = openFaults(o, health, quarantines)
		if o.NodesUnread {
			t.State = fleet.Quarantined
			t.SafeToSwitchOff = fleet.LeastSafe(quarantines)
		}
	}
	if health.Node != nil {
		addCurrent(o, &t, health, history)
		if only == "" {
			t.addListed(o, listed, health, history)
			t.addVisits(health)
		}
		addHandover(o, &t, health.Node, history, hints.ForTechnician())
		t.addPlannedHold(history)
		t.addFaultCommands(health, history, hints.ForTechnician())
		t.addSilenced(health.Host)
	}
	var until time.Time
	if only != "" && len(t.Faults) > 0 {
		until = t.Faults[0].Since
	}
	t.addWorkloads(health.Host)
	t.addRecordedFaults(health.Host, history, until)
	t.addTasks(history, subjects)
	if health.Node != nil {
		t.addHold(history)
	}
	return t
}

// isAbout reports whether a Maintenance belongs to a Node, and not to an earlier one of that name. node may be nil.
func isAbout(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	return node != nil && cmp.Or(m.Status.NodeUID, node.UID) == node.UID
}

func hasFault(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil || m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined
}

// endedWithNode reports whether the deletion of its Node has ended a Maintenance.
func endedWithNode(m *fettlev1alpha1.Maintenance) bool {
	return maintenance.ReleaseReasonOf(m) == fettlev1alpha1.ReleasedNodeDeleted ||
		slices.Contains([]string{maintenance.NodeGone, maintenance.NodeLost, maintenance.NodeReplaced, maintenance.StillTerminating}, m.Status.Reason)
}

// ticketSubjects returns the Maintenances that a ticket is about: the open ones, or else the last of a deleted Node. The fault of a
// new Node with the same name goes before those.
func ticketSubjects(o *fleet.Objects, health faults.Health, history []*fettlev1alpha1.Maintenance, only string) []*fettlev1alpha1.Maintenance {
	if only != "" {
		return fleet.Where(history, func(m *fettlev1alpha1.Maintenance) bool { return m.Name == only })
	}
	faults := fleet.Where(history, hasFault)
	if open := fleet.Where(faults, fleet.IsOpen); len(open) > 0 || len(faults) == 0 {
		return open
	}
	last := faults[len(faults)-1]
	ended := fleet.Where(faults, func(m *fettlev1alpha1.Maintenance) bool {
		return endedWithNode(m) && m.Status.NodeUID == last.Status.NodeUID
	})
	switch {
	case health.Node == nil && len(ended) == 0:
		return faults[len(faults)-1:]
	case health.Node == nil, isAbout(last, health.Node):
		return ended
	case slices.ContainsFunc(history, fleet.IsOpen), fleet.KubeletFinding(health.Node).Verdict != "", len(maintenance.Collect(health, nil, o.Now).Faults) > 0:
		return nil
	}
	return ended
}

// incidentOf describes the fault of a Maintenance. For an open one without evidence, it reads the health, which may be zero.
func incidentOf(o *fleet.Objects, m *fettlev1alpha1.Maintenance, health faults.Health) Incident {
	m = maintenance.WithoutSilenced(m, health)
	s := fleet.SummarizeMaintenance(m)
	fault := cmp.Or(s.Fault, &fettlev1alpha1.Trigger{})
	in := Incident{Reason: cmp.Or(s.FaultName(), s.Reason), Since: cmp.Or(fault.Since.Time, s.Created), Maintenance: &s}
	switch e := m.Status.Evidence; {
	case e != nil:
		in.EvidenceTime = e.Time.Time
		in.Checks = e.Faults
		in.Parts = e.FaultyParts
		in.OtherChecks = e.OtherChecks
		in.Truncated = e.Truncated
	case s.Open && isAbout(m, health.Node):
		in.Checks = maintenance.Collect(health, maintenance.RepairOfFault(m), o.Now).Faults
		in.Parts = parts.Named(health.Hardware(), slices.Concat(fault.Subjects, SubjectsOf(in.Checks)))
	}
	if len(in.Checks) == 0 && fault.Check != "" {
		in.Checks = []fettlev1alpha1.HostCheck{{Check: fault.Check, Reason: fault.Reason, Message: fault.Message, Subjects: fault.Subjects, Since: fault.Since}}
	}
	return in
}

// SubjectsOf returns the subjects of all checks.
func SubjectsOf(checks []fettlev1alpha1.HostCheck) (subjects []string) {
	for i := range checks {
		subjects = append(subjects, checks[i].Subjects...)
	}
	return subjects
}

// identify sets what the ticket still lacks of the host's identity. e may be nil.
func (t *Ticket) identify(e *fettlev1alpha1.Evidence) {
	if e != nil {
		t.ProviderID = cmp.Or(t.ProviderID, e.ProviderID)
		t.System = cmp.Or(t.System, e.System)
		t.Location = cmp.Or(t.Location, e.Location)
		t.KernelVersion = cmp.Or(t.KernelVersion, e.KernelVersion)
		t.GPUDriver = cmp.Or(t.GPUDriver, e.GPUDriver)
	}
}

// addCurrent adds what the Node and the Host show now.
func addCurrent(o *fleet.Objects, t *Ticket, health faults.Health, history []*fettlev1alpha1.Maintenance) {
	summary := o.SummarizeWithWork(health.Node, health.Host, nil, history)
	t.State = summary.Verdict
	t.Open = summary.TakesPods
	t.RackName = rackName(health.Node)
	t.GPUTest = fleet.LastGPUTest(health.Host)
	live := maintenance.Collect(health, nil, o.Now)
	t.identify(live)
	t.Location = cmp.Or(live.Location, t.Location)
	switch kubelet := fleet.KubeletFinding(health.Node); {
	case len(t.Faults) > 0:
	case len(live.Faults) > 0:
		t.Faults = []Incident{{Reason: live.Faults[0].Reason, Since: live.Faults[0].Since.Time, Checks: live.Faults, Parts: live.FaultyParts, Truncated: live.Truncated}}
	case kubelet.Verdict != "":
		t.Faults = []Incident{{Reason: string(fleet.NotReady), Since: kubelet.Since}}
	}
	t.Current = &Report{Ready: !summary.KubeletDown, Reporting: health.Reporting, Checks: health.Checks, Shortages: fleet.ShortagesOf(health)}
	named := parts.Named(health.Hardware(), SubjectsOf(health.Checks))
	t.Current.Parts = slices.DeleteFunc(parts.Of(health.Hardware()), func(p fettlev1alpha1.Part) bool {
		return p.State != fettlev1alpha1.DeviceMissing && !slices.Contains(named, p)
	})
	for _, move := range o.MovedParts(t.Node) {
		t.Warnings = append(t.Warnings, move.String())
		isSpare := func(m *fettlev1alpha1.Maintenance) bool {
			return m.Quarantines() && len(parts.FailedSpares(m.Status.ChangedParts, []parts.Failure{move.Failure})) > 0
		}
		if slices.ContainsFunc(history, isSpare) {
			t.OpenFaults = append(t.OpenFaults, OpenFault{move.Reason, parts.Named(health.Hardware(), []string{move.Address}), []string{move.Address}})
		}
	}
}

// addHandover adds whether a technician can start, and how the node returns.
func addHandover(o *fleet.Objects, t *Ticket, node *corev1.Node, history []*fettlev1alpha1.Maintenance, hints advice.Hints) {
	quarantines := fleet.QuarantinesOf(node, history)
	active := fleet.Where(history, (*fettlev1alpha1.Maintenance).Active)
	working := fleet.ClosedWhileWaiting(node, history)
	if len(active) > 0 {
		working = active[len(active)-1]
	}
	switch {
	case !node.Spec.Unschedulable:
		t.SafeToSwitchOff = fleet.Safety{Status: metav1.ConditionFalse, Message: describeUncordoned(o, node)}
	case len(quarantines) > 0:
		t.SafeToSwitchOff = fleet.LeastSafe(quarantines)
	case len(active) == 1 && maintenance.IsOnHold(active[0]):
		t.SafeToSwitchOff = fleet.LeastSafe(active)
	case working != nil:
		m := fleet.SummarizeMaintenance(working)
		t.SafeToSwitchOff = fleet.Safety{Status: metav1.ConditionFalse, Message: "Maintenance " + m.Name + " is " + m.State() + fleet.Detail(m.Detail())}
	default:
		t.SafeToSwitchOff = fleet.Safety{Status: metav1.ConditionUnknown, Message: "the node is cordoned, but pods can remain on it"}
	}
	if len(quarantines) > 0 || slices.ContainsFunc(active, maintenance.Holds) || slices.ContainsFunc(history, hasTakenNode) {
		t.ReturnCommand = hints.Plugin("release", node.Name, "--wait")
		t.AutoRelease = releasesItself(o, node, quarantines) && !slices.ContainsFunc(active, maintenance.Holds)
	}
	if t.WaitsFor == awaitsPods && len(quarantines) == 0 && node.Spec.Unschedulable { // a drain would otherwise leave a cordon behind
		t.EvictCommand = hints.Drain(node.Name)
	}
	if len(active) > 0 || len(t.Faults) == 0 {
		return
	}
	if len(hoststatus.Faults(o.HealthOf(node.Name).Host, func(f fettlev1alpha1.HostFault) bool { return f.Remembered && !f.Silenced })) > 0 {
		t.ReturnCommand = cmp.Or(t.ReturnCommand, hints.ReleaseFaults(node.Name, "--wait"))
	}
	reason := "--reason=" + t.Faults[0].Reason
	inIncident := slices.ContainsFunc(quarantines, fleet.IsUntriedInIncident)
	if len(quarantines) == 0 || inIncident && t.SafeToSwitchOff.Status != metav1.ConditionTrue {
		t.DrainCommand = hints.Plugin("hold", node.Name, reason, "--wait")
	}
	if inIncident && slices.ContainsFunc(quarantines, maintenance.LeadsToReboot) {
		t.RebootCommand = hints.Plugin("reboot", node.Name, reason, "--wait")
	}
}

// describeUncordoned states why a node without a cordon is not safe to switch off.
func describeUncordoned(o *fleet.Objects, node *corev1.Node) string {
	switch {
	case fleet.KubeletFinding(node).Verdict != "":
		return "the node is not Ready and takes no new pods, but it is not drained, so pods can remain on it"
	case len(o.ProblemTaints(node)) > 0:
		return "a taint keeps new pods off the node, but it is not drained, so pods can remain on it"
	}
	return "the node is not cordoned, and pods can run on it"
}

// releasesItself reports whether new parts start the verification of all quarantines of a node. That needs the identity of the old ones.
func releasesItself(o *fleet.Objects, node *corev1.Node, quarantines []*fettlev1alpha1.Maintenance) bool {
	for _, m := range quarantines {
		e := m.Status.Evidence
		if e == nil || len(e.FaultyParts) == 0 {
			return false
		}
		byPolicy := m.Spec.Repair != nil && repair.QuarantineOf(fleet.Find(o.RepairPolicies, m.Spec.Repair.Policy), node).AutoRelease
		anonymous := slices.ContainsFunc(e.FaultyParts, func(p fettlev1alpha1.Part) bool { return parts.ID(p) == "" })
		if anonymous || !byPolicy && !maintenance.IsRequestedGPUTest(m) {
			return false
		}
	}
	return len(quarantines) > 0
}

// awaitedBy returns Ticket.WaitsFor.
func awaitedBy(quarantines []*fettlev1alpha1.Maintenance) string {
	awaited := awaitsVerification
	for _, m := range quarantines {
		switch {
		case fleet.IsVerifying(m):
		case m.Status.Reason == maintenance.DrainTimedOut:
			awaited = awaitsPods
		default:
			return awaitsTechnician
		}
	}
	return awaited
}

// addSilenced names the faults that a technician can see on the host, and need not repair. host may be nil.
func (t *Ticket) addSilenced(host *fettlev1alpha1.Host) {
	open := hoststatus.OpenFaults(host)
	for _, f := range open {
		if !f.Silenced {
			continue
		}
		t.hasSilenced = true
		end := "and needs no repair"
		if at := slices.IndexFunc(open, func(o fettlev1alpha1.HostFault) bool { return f.Part != "" && o.Part == f.Part && o.Class.StopsJobs() }); at >= 0 {
			end = "but " + open[at].Describe() + " counts"
		}
		t.Warnings = append(t.Warnings, f.Describe()+" is silenced as a false alarm, "+end)
	}
}
