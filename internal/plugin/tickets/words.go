package tickets

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// This file has the words that a ticket has both in the terminal and in the web view.

// A row of a table has this many parts, and this many bytes of a reason.
const (
	MaxListedParts  = 2
	maxListedReason = 60
)

// OpenWork names the faults and the parts that a listed node waits for.
func (t *Ticket) OpenWork() (faults, faulty []string) {
	for _, f := range t.OpenFaults {
		faults = appendNew(faults, text.Truncate(f.Reason, maxListedReason))
		faulty = appendNew(faulty, partNames(f.Parts, f.Subjects)...)
	}
	if t.Hold != nil {
		faults = append(faults, "hold: "+text.Truncate(t.Hold.Reason, maxListedReason))
	}
	if len(t.OpenFaults) == 0 && t.ID != "" {
		for i := range t.Faults {
			faults = appendNew(faults, text.Truncate(t.Faults[i].Reason, maxListedReason)+" (part replaced)")
		}
	}
	return faults, faulty
}

func appendNew(list []string, words ...string) []string {
	for _, word := range words {
		if !slices.Contains(list, word) {
			list = append(list, word)
		}
	}
	return list
}

// partNames names the faulty parts as their check does, each with its identity if it has one.
func partNames(faulty []fettlev1alpha1.Part, subjects []string) (names []string) {
	describe := func(devices []fettlev1alpha1.Part) (all []string) {
		for _, d := range devices {
			all = append(all, text.Join(" ", parts.Noun(d.Kind), parts.ID(d)))
		}
		return all
	}
	if len(subjects) == 0 {
		return describe(faulty)
	}
	for _, subject := range subjects {
		if devices := PartsNamed(faulty, subject); len(devices) > 0 {
			subject += " (" + text.Join(", ", describe(devices)...) + ")"
		}
		names = append(names, subject)
	}
	return names
}

// NoTask returns the reason of a hold, or else why a ticket has no tasks. It returns "" if it has some.
func (t *Ticket) NoTask() string {
	switch {
	case len(t.Tasks) > 0:
		return ""
	case t.Hold != nil && t.ID == "":
		return t.Hold.Reason
	case t.WaitsFor != "":
		return "none; the node has yet to pass its verification"
	case len(t.Faults) > 0:
		return "none; the Maintenance has ended"
	case t.hasSilenced:
		return "none while the silence lasts"
	}
	return "none; no fault keeps pods off this node"
}

// keepsWorking reports whether the node takes jobs, and has no fault besides lost redundancy.
func (t *Ticket) keepsWorking() bool {
	isWorse := func(task Task) bool { return builtin.Reason(task.Reason).Class != reasons.NeedsVisit }
	return t.Open && t.hasVisits && !slices.ContainsFunc(t.Tasks, isWorse)
}

// DescribeOpen states that a node with a task still takes jobs, or returns "".
func (t *Ticket) DescribeOpen() string {
	switch {
	case t.keepsWorking():
		return "yes; jobs keep running, and the node takes new ones"
	case t.Open && len(t.Tasks) > 0:
		return "yes; the node still takes new jobs"
	}
	return ""
}

// HostFacts returns what is known of the host's identity.
func (t *Ticket) HostFacts() []fleet.Fact {
	at := t.Location
	return slices.DeleteFunc([]fleet.Fact{
		{Label: "Ticket ID", Text: t.ID},
		{Label: "Rack", Text: t.RackName},
		{Label: "On hold for", Text: t.Hold.Describe()},
		{Label: "Planned hold", Text: t.PlannedHold.Describe()},
		{Label: "Provider ID", Text: t.ProviderID},
		{Label: "System", Text: strings.TrimSpace(t.System.Vendor + " " + t.System.Model)},
		{Label: "System serial", Text: cmp.Or(t.System.Serial, "unknown")},
		{Label: "Location", Text: text.Join(", ", text.Prefixed("chassis ", at.Chassis), text.Prefixed("tray ", at.Tray), text.Prefixed("slot ", at.Slot))},
		{Label: "Clique", Text: at.Clique},
		{Label: "Versions", Text: text.Join(", ", text.Prefixed("BIOS ", t.System.BIOSVersion), text.Prefixed("kernel ", t.KernelVersion), text.Prefixed("GPU driver ", t.GPUDriver))},
		{Label: "Last GPU test", Text: fleet.DescribeGPUTest(t.GPUTest)},
	}, func(f fleet.Fact) bool { return f.Text == "" })
}

// Tried returns the attempts that have started to cure or to test the node.
func Tried(m *fleet.Maintenance) []fettlev1alpha1.Attempt {
	return slices.DeleteFunc(slices.Clone(m.Attempts), func(a fettlev1alpha1.Attempt) bool {
		return a.Action == fettlev1alpha1.StepQuarantine || !fleet.AttemptStarted(&a)
	})
}

// DescribeAttempt returns the action, the time and the result.
func DescribeAttempt(a *fettlev1alpha1.Attempt) string {
	at := cmp.Or(a.ActionTime, &a.StartTime)
	return fmt.Sprintf("%s at %s: %s%s", a.Action, fleet.Timestamp(at.Time), fleet.AttemptState(a), text.Prefixed(": ", reasons.WithoutCommands(a.Message)))
}

// EarlierFault is a row in the table of a ticket's earlier faults.
type EarlierFault struct {
	Since       time.Time `json:"since,omitzero"`
	Reason      string    `json:"reason"`
	Part        string    `json:"part"`
	Tried       string    `json:"tried"`
	Result      string    `json:"result"`
	Maintenance string    `json:"maintenance"`
	Note        string    `json:"note"`
}

// AsEarlier returns the row of an earlier fault.
func (in *Incident) AsEarlier() EarlierFault {
	var steps, subjects []string
	if len(in.Checks) > 0 {
		subjects = in.Checks[0].Subjects
	}
	e := EarlierFault{
		Since: in.Since, Reason: in.Reason, Note: text.Prefixed("used by ", text.Some(in.Workloads.Names(), 1)),
		Part: text.Join(", ", text.Some(partNames(in.Parts, subjects), MaxListedParts), text.Prefixed("serial ", text.Join(", ", in.Serials...))),
	}
	switch m := in.Maintenance; {
	case m != nil:
		for _, a := range Tried(m) {
			steps = append(steps, string(a.Action))
		}
		e.Tried = text.Join(", ", steps...)
		e.Result = m.State()
		e.Maintenance = m.Name
		e.Note = text.Join(", ", m.PartChanges, m.Note, e.Note)
	case in.Ended.IsZero():
		e.Result = "came back " + fleet.Count(int(in.Times), "time")
	default:
		e.Result = string(in.EndedBy) + " after " + fleet.Age(in.Since, in.Ended)
	}
	return e
}

// NextStep is a sentence at the end of a ticket, with the commands that it introduces.
type NextStep struct {
	Purpose  string   `json:"purpose"`
	Commands []string `json:"commands,omitempty"`
}

type nextSteps []NextStep

// offer adds a step, unless it has no command.
func (all *nextSteps) offer(purpose string, commands ...string) {
	if cmp.Or(commands...) != "" {
		*all = append(*all, NextStep{purpose, commands})
	}
}

// NextSteps returns how the node is handed over, and how the ticket ends.
func (t *Ticket) NextSteps() []NextStep {
	var all nextSteps
	all.offer("To start the repair sooner, or if the node's jobs hang, evict them:", t.EvictCommand)
	all.offer("The nodes return when the common fault ends. To try a reboot of this one, run:", t.RebootCommand)
	drain := "To drain the node for a technician, run:"
	if t.keepsWorking() {
		drain = "A hot swap needs no command. For a cold swap, the person on call drains the node with:"
	}
	all.offer(drain, t.DrainCommand)
	for _, a := range t.AgentCommands {
		all.offer(a.Purpose+":", a.Command)
	}
	purpose := "After the repair, verify the node and return it to service:"
	if t.AutoRelease {
		purpose = "The node is verified and returns by itself when the device has a new serial number. After any other repair, run:"
	}
	all.offer(purpose, t.ReturnCommand)
	all.offer("If it is a false alarm, the person on call can run:", t.SilenceCommands...)
	if !t.DeadSince.IsZero() {
		all = append(all, NextStep{Purpose: "The ticket ends when the node reports again."})
	}
	if !t.WithProviderSince.IsZero() {
		all = append(all, NextStep{Purpose: "Fettle keeps waiting. The ticket ends when the node is back from the provider."})
	}
	switch {
	case t.Serving:
		all = append(all, NextStep{Purpose: "The ticket ends by itself when the part works."})
	case !t.FaultySince.IsZero():
		all = append(all, NextStep{Purpose: "The ticket ends when the fault does, or when a repair starts."})
	}
	return all
}

// NextSteps returns how the nodes are handed over together.
func (r *RackTicket) NextSteps() []NextStep {
	var all nextSteps
	all.offer("To drain these nodes for a technician, run:", r.DrainCommand)
	all.offer("If you have drained them, return them after the repair with:", r.ReturnCommand)
	return all
}

// Facts returns what is the same for all nodes of the ticket.
func (r *RackTicket) Facts() []fleet.Fact {
	return slices.DeleteFunc([]fleet.Fact{
		{Label: "Action", Text: r.Action},
		{Label: "Fault", Text: text.Join(", ", r.Reasons...)},
		{Label: "Began", Text: fleet.Timestamp(r.Since)},
		{Label: "Safe to switch off", Text: r.describeSafe()},
		{Label: "Warning", Text: text.Prefixed("the rack has other nodes, which can run jobs: ", text.Join(", ", r.OtherNodes...))},
	}, func(f fleet.Fact) bool { return f.Text == "" })
}
