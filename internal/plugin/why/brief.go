package why

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// Brief is what a reader needs first from the Explanation and the Ticket of a node. It selects from them, and decides nothing.
type Brief struct {
	// Findings are what is wrong. The cause of the node's state comes first.
	Findings []Finding `json:"findings,omitempty"`
	// Progress is what happens to the node, or why nothing does. It leaves out planned work.
	Progress []fleet.Fact `json:"progress,omitempty"`
}

// Finding is one thing that is wrong with a node.
type Finding struct {
	// Verdict is the state that the finding alone would give the node.
	Verdict fleet.Verdict `json:"verdict"`
	Reason  string        `json:"reason"`
	// Source is what reports it, such as "check gpu-memory" or "kubelet".
	Source  string    `json:"source,omitempty"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// Parts has the kind and the identity of each faulty part.
	Parts []fleet.Fact `json:"parts,omitempty"`
}

// BriefOf returns the brief of a node, from its summary and its explanation.
func BriefOf(o *fleet.Objects, n *fleet.Node, why *Explanation) Brief {
	ticket := tickets.Of(o, n.Name, "", advice.Hints{})
	findings := slices.Concat(repairFindings(&ticket), checkFindings(o, n.Name), linkFindings(n, why))
	var b Brief
	for _, f := range findings {
		repeats := func(known Finding) bool {
			return known.Reason == f.Reason && known.Source == f.Source && (len(f.Parts) == 0 || slices.Equal(known.Parts, f.Parts))
		}
		if !slices.ContainsFunc(b.Findings, repeats) {
			b.Findings = append(b.Findings, f)
		}
	}
	if i := slices.IndexFunc(b.Findings, func(f Finding) bool { return f.Reason == n.Reason }); i > 0 {
		b.Findings = slices.Concat(b.Findings[i:i+1], b.Findings[:i], b.Findings[i+1:])
	}
	b.Progress = progress(o, n, why, &ticket)
	return b
}

// repairFindings returns the faults that a repair or a quarantine is for. The node need not report them now.
func repairFindings(t *tickets.Ticket) (findings []Finding) {
	if t.Current == nil { // the ticket is about an earlier Node of this name
		return nil
	}
	checks := slices.Clone(t.Current.Checks)
	var faults []tickets.OpenFault
	if t.DeadSince.IsZero() { // otherwise the kubelet has a finding
		faults = t.OpenFaults
	}
	for i := range t.Faults {
		in := &t.Faults[i]
		checks = append(checks, in.Checks...)
		if m := in.Maintenance; m != nil && m.Open && !m.Quarantines() {
			faults = append(faults, tickets.OpenFault{Reason: in.Reason, Parts: in.Parts, Subjects: tickets.SubjectsOf(in.Checks)})
		}
	}
	for _, f := range faults {
		reports := func(c fettlev1alpha1.HostCheck) bool {
			another := slices.ContainsFunc(c.Subjects, func(subject string) bool { return !slices.Contains(f.Subjects, subject) })
			return c.Reason == f.Reason && !another
		}
		check := fettlev1alpha1.HostCheck{Reason: f.Reason}
		if i := slices.IndexFunc(checks, reports); i >= 0 {
			check = checks[i]
		}
		findings = append(findings, checkFinding(&check, f.Parts))
	}
	return findings
}

// checkFindings returns the checks that do not pass now.
func checkFindings(o *fleet.Objects, node string) (findings []Finding) {
	health := o.HealthOf(node)
	if !health.Reporting {
		return nil
	}
	for _, c := range health.Checks {
		findings = append(findings, checkFinding(&c, parts.Named(health.Hardware(), c.Subjects)))
	}
	return findings
}

func checkFinding(c *fettlev1alpha1.HostCheck, faulty []fettlev1alpha1.Part) Finding {
	f := Finding{
		Verdict: cmp.Or(fleet.MildChecks[c.Status], fleet.Unhealthy), Reason: c.Reason, Source: text.Prefixed("check ", c.Check),
		Message: reasons.WithoutCommands(c.Message), Since: c.Since.Time,
	}
	for _, p := range faulty {
		place := text.Join(", ", p.Model, p.Name, p.Address, text.Prefixed("slot ", p.Slot))
		f.Parts = append(f.Parts, fleet.Fact{Label: parts.Noun(p.Kind), Text: text.Join("\n", place, cmp.Or(text.Prefixed("serial ", p.Serial), p.UUID))})
	}
	return f
}

// linkFindings returns the causes other than checks.
func linkFindings(n *fleet.Node, why *Explanation) (findings []Finding) {
	if n.Downtime != nil { // the node is down as planned
		return nil
	}
	for _, l := range why.Chain {
		f := Finding{Verdict: n.Verdict, Reason: cmp.Or(l.Reason, n.Reason), Source: text.Join(" ", l.Kind, l.Name), Message: l.Text}
		switch {
		case l.causes(n):
			f.Reason = n.Reason
		case l.Kind == "kubelet":
			f.Verdict = fleet.NotReady
		case l.Kind == "agent" && n.AgentSilent:
			f.Verdict = fleet.Silent
		case l.Kind == "agent", l.Kind == "warning":
			f.Verdict = fleet.Degraded
		case l.Kind == "condition" && n.Verdict == fleet.Healthy: // no rule has tainted the node for it
			f.Verdict = fleet.Degraded
			f.Reason = cmp.Or(l.Reason, l.Name)
		default:
			continue
		}
		findings = append(findings, f)
	}
	return findings
}

// causes reports whether a link other than a check is the source of a node's problem.
func (l *Link) causes(n *fleet.Node) bool {
	switch l.Kind {
	case "downtime", "kubelet", "agent":
		return l.Reason == n.Reason
	case "rollout":
		return n.Verdict == fleet.Failed && n.Source == "nodewright/"+l.Name
	case "rule":
		return n.Source == "rule/"+l.Name && n.Check == "" // otherwise the check has the finding
	case "taint":
		ofUnmetRule := strings.HasPrefix(n.Source, "rule/") && n.Reason != fleet.ReasonLeftoverTaint
		return n.Verdict == fleet.Held && !ofUnmetRule && slices.Contains(n.Taints, l.Name)
	case "maintenance": // only the Node shows the quarantine
		return n.Verdict == fleet.Quarantined && n.SafeToSwitchOff.Status == ""
	}
	return false
}

func progress(o *fleet.Objects, n *fleet.Node, why *Explanation, t *tickets.Ticket) (facts []fleet.Fact) {
	add := func(label, value string) {
		if value != "" {
			facts = append(facts, fleet.Fact{Label: label, Text: value})
		}
	}
	first := func(kind string) string {
		if i := slices.IndexFunc(why.Chain, func(l Link) bool { return l.Kind == kind }); i >= 0 {
			return text.Join(": ", why.Chain[i].Name, why.Chain[i].Text)
		}
		return ""
	}
	add("Workload", first("workload"))
	add("Controller", first("controller"))
	open := fleet.Where(o.HistoryOf(n.Name), fleet.IsOpen)
	begun := slices.DeleteFunc(slices.Clone(open), fleet.IsPlanned)
	switch {
	case len(begun) > 0:
		current := max(slices.IndexFunc(begun, func(m *fettlev1alpha1.Maintenance) bool { return m.Name == n.Maintenance }), 0)
		m := fleet.SummarizeMaintenance(begun[current])
		if m.Policy == "" {
			add("Request", text.Join("\n", describeProgress(&m), m.Reason))
		} else {
			add("Repair", describeProgress(&m))
		}
		add("Waits for", t.WaitsFor)
		if m.WaitingFor != "" {
			add("Delay", cmp.Or(reasons.WithoutCommands(m.Detail()), m.WaitingFor))
		}
	case n.Dead, len(open) > 0 && t.WaitsFor != "":
		add("Waits for", t.WaitsFor)
	case n.Verdict == fleet.Updating, n.Verdict == fleet.Healthy:
		add("Rollout", first("rollout"))
		add("Waits for", why.rolloutWait())
	case n.Verdict == fleet.Cordoned, n.Verdict == fleet.InMaintenance:
		add("Cordon", first("cordon"))
	}
	if n.Downtime != nil {
		add("Downtime", first("downtime"))
	}
	add("Policy", first("repair"))
	add("Jobs", first("jobs"))
	add("Cannot move", why.strandedPods())
	if i := slices.IndexFunc(why.Chain, func(l Link) bool { return l.Reason == advice.ReasonUpgradesStalled }); i >= 0 {
		add("Driver", why.Chain[i].Text)
	}
	add("GPU test", first(linkGPUTest))
	add("Parts", first("parts"))
	add("Release", first("release"))
	if n.SafeToSwitchOff.Status != "" || slices.ContainsFunc(open, maintenance.IsOnHold) {
		add("Power", t.SafeToSwitchOff.Message)
	}
	return facts
}

// rolloutWait returns the first wait that is not that of a Maintenance, or "".
func (x *Explanation) rolloutWait() string {
	for i, l := range x.Chain {
		ofMaintenance := i > 0 && x.Chain[i-1].Kind == "maintenance"
		if l.Kind == waitsFor && !ofMaintenance {
			return text.Join(": ", l.Name, l.Text)
		}
	}
	return ""
}

// describeProgress returns the phase of a Maintenance and the state of each step that it has tried.
func describeProgress(m *fleet.Maintenance) string {
	var states []string
	if !m.Quarantines() { // the state of the node has that
		states = append(states, cmp.Or(string(m.Phase), "Pending"))
	}
	return strings.Join(append(states, describeAttempts(m)...), "; ")
}

func describeAttempts(m *fleet.Maintenance) (states []string) {
	for _, a := range m.Attempts {
		if a.Action != fettlev1alpha1.StepQuarantine {
			states = append(states, string(a.Action)+": "+fleet.AttemptState(&a))
		}
	}
	return states
}

// FailingConditions returns the types of a node's conditions that report a fault, or that fail a rule.
func FailingConditions(o *fleet.Objects, node *corev1.Node) (failing []corev1.NodeConditionType) {
	rules := o.EvaluateRules(node)
	for _, c := range node.Status.Conditions {
		notReady := c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
		ofFailedWork := c.Type == fettlev1alpha1.ConditionQuarantined || strings.HasSuffix(string(c.Type), fleet.ErroringSuffix)
		stopped := notReady || ofFailedWork && c.Status == corev1.ConditionTrue
		if stopped || reportsFault(&c) || failsRule(&c, rules) {
			failing = append(failing, c.Type)
		}
	}
	return failing
}
