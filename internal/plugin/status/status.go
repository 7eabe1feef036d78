package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/requests"
	rolloutstatus "github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Parts are the parts that Status uses.
const Parts = fleet.Nodes | fleet.Hosts | fleet.ActiveWork | fleet.Rules | fleet.NodeWrights | fleet.Policy | fleet.Components | fleet.Repairs | fleet.Silences | fleet.AwaitedPods

// Status is the state of the whole installation.
type Status struct {
	// Pause is absent unless the fleet is paused.
	Pause *fleet.Pause `json:"pause,omitempty"`
	// Components are the workloads. They are empty if the controller and the agents do not run as pods.
	Components []fleet.Component `json:"components"`
	// Leader is the holder of a valid leader Lease.
	Leader string `json:"leader,omitempty"`
	// AgentVersions counts the agents by version.
	AgentVersions map[string]int `json:"agentVersions"`
	// Fleet is absent without a FleetPolicy.
	Fleet *FleetVerdict `json:"fleet,omitempty"`
	// Budget is absent if the FleetPolicy sets no limit of unavailable nodes.
	Budget *fleet.Budget `json:"budget,omitempty"`
	Nodes  NodeCounts    `json:"nodes"`
	Rules  []Rule        `json:"rules"`
	// Rollouts have no batches and nodes.
	Rollouts       []fleet.Rollout      `json:"rollouts"`
	RepairPolicies []fleet.RepairPolicy `json:"repairPolicies"`
	// Maintenances counts the open Maintenances by phase.
	Maintenances map[fettlev1alpha1.MaintenancePhase]int `json:"maintenances"`
	// Requests has the reasons with open or recently missed requests.
	Requests []requests.Progress `json:"requests"`
	// Silences are those that have not expired.
	Silences []fleet.Silence `json:"silences,omitempty"`
	// Windows is absent if the FleetPolicy has neither windows nor freezes.
	Windows  []fleet.Window `json:"windows,omitempty"`
	Problems []Problem      `json:"problems"`
	// Expected is what is down and needs no person: nodes in planned downtime, and parts of Fettle that are starting.
	Expected []Problem `json:"expected"`
	// Warnings are missing tolerations, silences that agents ignore, workloads that likely cause faults, and parts that have failed on another node. The last two
	// are no problems, because the reports of one node decide nothing for another.
	Warnings []Problem `json:"warnings,omitempty"`
}

// FleetVerdict is how the controller acts on silent agents.
type FleetVerdict struct {
	Verdict string `json:"verdict"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// NodeCounts counts all nodes.
type NodeCounts struct {
	Total    int                   `json:"total"`
	TakePods int                   `json:"takePods"`
	Verdicts map[fleet.Verdict]int `json:"verdicts"`
}

// Rule summarizes a NodeReadinessRule.
type Rule struct {
	Name string `json:"name"`
	// State is the reason of the condition Ready, such as Enforced or DryRun.
	State    string `json:"state"`
	Selected int    `json:"selected"`
	Tainted  int    `json:"tainted"`
}

// Of summarizes the Parts. Its problems are ordered from causes to effects, and leave out the effects of nodes that are down.
func Of(o *fleet.Objects, hints advice.Hints) Status {
	nodes := o.Summarize()
	s := Status{
		Pause: o.Pause(), Components: o.Components(), Leader: o.ActiveLeader(), AgentVersions: o.AgentVersions(), Budget: budget(o),
		Nodes: NodeCounts{Total: len(nodes), Verdicts: map[fleet.Verdict]int{}}, Rules: []Rule{}, Rollouts: rolloutsWithoutNodes(o), Problems: []Problem{},
		RepairPolicies: o.ListRepairPolicies(), Maintenances: map[fettlev1alpha1.MaintenancePhase]int{}, Windows: Windows(o), Requests: requestsOf(o).Progress(),
		Expected: []Problem{}, Warnings: append(likelyCauses(o, hints), movedPartWarnings(o, hints)...),
	}
	for i := range nodes {
		s.Nodes.Verdicts[nodes[i].Verdict]++
		if nodes[i].TakesPods {
			s.Nodes.TakePods++
		}
	}
	if o.Policy != nil {
		s.Fleet = &FleetVerdict{Verdict: o.Policy.Status.Verdict, Reason: o.Policy.Status.Reason, Message: o.Policy.Status.Message}
	}
	down := newOutage(o, nodes, s.Budget)
	down.addFleet(&s, hints)
	down.addComponents(&s, hints)
	addDrivers(o, &s, hints)
	down.addRepairs(&s, hints)
	addStartups(o, &s, hints)
	addNodes(o, &s, nodes, hints)
	s.Problems = append(s.Problems, shortages(o, nodes, hints)...)
	s.Expected = append(s.Expected, downtimes(nodes, hints)...)
	down.addRules(&s, hints)
	addSilences(o, &s, hints)
	for i := range s.Rollouts {
		r := &s.Rollouts[i]
		for j, w := range r.Waits {
			r.Waits[j].Message = s.Budget.Explain(w.Reason, w.Message)
		}
		needsPerson := func(w fleet.Wait) bool {
			return w.NeedsPerson && !fleet.MultipliesNodes(w) && !down.hasEnded(w) && !down.explainsWait(r.Name, w)
		}
		drains := func(w fleet.Wait) bool { return w.Type == rolloutstatus.DrainBlocked && !w.NeedsPerson }
		s.Problems = append(s.Problems, firstWait(r, needsPerson, hints)...)
		s.Expected = append(s.Expected, firstWait(r, drains, hints)...)
	}
	return s
}

func rolloutsWithoutNodes(o *fleet.Objects) []fleet.Rollout {
	withoutWork := *o
	withoutWork.HostWorks = nil
	return withoutWork.Rollouts()
}

// addFleet adds what stops work everywhere.
func (o *outage) addFleet(s *Status, hints advice.Hints) {
	if p := pauseProblem(o.Objects, hints); p != nil {
		s.Problems = append(s.Problems, *p)
	}
	if p := ControllerProblem(o.Objects, hints); p != nil && p.Reason == fleet.ReasonStarting {
		s.Expected = append(s.Expected, *p)
	} else if p != nil {
		s.Problems = append(s.Problems, *p)
	}
	if p := VerdictProblem(o.Objects, hints); p != nil && !o.explainsFleetState() {
		s.Problems = append(s.Problems, *p)
	}
}

// addRepairs adds what keeps faulty nodes from being repaired, and planned work from starting.
func (o *outage) addRepairs(s *Status, hints advice.Hints) {
	for i := range s.RepairPolicies {
		s.Problems = append(s.Problems, repairProblems(o.Objects, &s.RepairPolicies[i], hints)...)
	}
	open := o.ListMaintenances(false)
	for i := range open {
		s.Maintenances[cmp.Or(open[i].Phase, fettlev1alpha1.MaintenanceWaiting)]++
	}
	var draining, others []fleet.Maintenance
	for i := range open {
		if m := &open[i]; o.AwaitsReplacement(m.WaitingFor, m.StepStarted()) {
			draining = append(draining, *m)
		} else {
			others = append(others, *m)
		}
	}
	s.Expected = append(s.Expected, o.maintenanceProblems(draining, hints)...)
	s.Expected = append(s.Expected, o.finishingJobs(open, hints)...)
	s.Problems = append(s.Problems, slices.Concat(keptJobs(o.Objects, hints), endlessPods(o.Objects, hints), o.maintenanceProblems(others, hints), windowProblems(o.Objects, hints))...)
	s.Problems = append(s.Problems, missedRequests(o.Objects, hints)...)
}

// VerdictProblem reports a fleet state other than Normal, or returns nil.
func VerdictProblem(o *fleet.Objects, hints advice.Hints) *Problem {
	if o.Policy == nil || o.Policy.Status.Verdict == "" || o.Policy.Status.Verdict == string(breaker.Normal) {
		return nil
	}
	s := &o.Policy.Status
	return &Problem{
		Subject: "fleet", Reason: s.Reason, Message: "the fleet state is " + s.Verdict + fleet.Detail(s.Message),
		Command: hints.Kubectl("describe", "fleetpolicy", o.Policy.Name),
	}
}

// addNodes adds one entry for each cause that nodes share.
func addNodes(o *fleet.Objects, s *Status, nodes []fleet.Node, hints advice.Hints) {
	byName := fleet.Index(o.Nodes)
	var faulty, queued []fleet.Node
	maintenances := fleet.Index(o.Maintenances)
	var starting []string
	safety := map[string]fleet.Safety{}
	var open []ticket.Ticket
	var serving []string
	for _, t := range tickets.ListTickets(o) {
		if t.Serving {
			serving = append(serving, t.Node)
		} else {
			open = append(open, t)
		}
	}
	if len(serving) > 0 {
		p := aboutNodes(serving, "RedundancyLost", hints)
		p.Command = tickets.Command(serving, hints)
		p.Message = "jobs keep running until a technician's visit; see: " + p.Command
		s.Warnings = append(s.Warnings, p)
	}
	hasTicket := map[string]bool{}
	for _, t := range open {
		hasTicket[t.Node] = true
	}
	hosts := fleet.Index(o.Hosts)
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.Dead && n.Verdict != fleet.NotReady: // work has the node
			down := fleet.KubeletFinding(byName[n.Name])
			down.Name = n.Name
			faulty = append(faulty, down)
		case hasTicket[n.Name] && n.Verdict == fleet.InMaintenance: // the work is for another fault, or waits for the technician
			fault := fleet.HealthFinding(fleet.HostOf(byName[n.Name], hosts[n.Name]))
			if fault.Verdict == "" {
				fault = tickets.WorkFinding(*n, maintenances[n.Maintenance])
			}
			fault.Name = n.Name
			faulty = append(faulty, fault)
		case n.Verdict.Compare(fleet.Unknown) > 0 && n.Reason != fleet.ReasonIgnoredCordoned:
		case n.Downtime != nil: // checks can fail while the node recovers, and the health gate reports those that last
		case n.Reason == reasonNeverReported && !expectsAgent(o, byName[n.Name]):
		case awaitsTurn(n, maintenances[n.Maintenance]) && !hasTicket[n.Name]:
			queued = append(queued, *n)
		case isAgentStarting(o, byName[n.Name], n):
			starting = append(starting, n.Name)
		default:
			faulty = append(faulty, *n)
			safety[n.Name] = n.SafeToSwitchOff
		}
	}
	faulty = addRacks(s, open, faulty, safety, hints)
	for _, c := range fleet.GroupByReason(faulty) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = (&fleet.Node{Verdict: c.Verdict, Reason: c.Reason, Source: c.Source, Message: c.Message, Since: c.Since}).Describe()
		if c.Verdict == fleet.Quarantined && safety[c.Nodes[0]].Status != "" { // otherwise the Maintenance is missing, or the user may not read it
			p.SwitchOff = describeSafety(c.Nodes, safety)
			p.Command = tickets.Command(c.Nodes, hints)
		}
		p.pointToTickets(open, hints)
		if c.Reason == fleet.ReasonAccountRecreated {
			p.Command = hints.Rejoin(c.Nodes[0])
		}
		s.Problems = append(s.Problems, p)
	}
	for _, c := range fleet.GroupByReason(queued) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = "cordoned until the repair has its turn" + fleet.Detail(c.Message)
		s.Expected = append(s.Expected, p)
	}
	if len(starting) > 0 {
		p := aboutNodes(starting, fleet.ReasonStarting, hints)
		p.Message = "the agent has not reported all checks yet"
		s.Expected = append(s.Expected, p)
	}
}

// downtimes returns one entry for each work that has nodes in planned downtime.
func downtimes(nodes []fleet.Node, hints advice.Hints) (entries []Problem) {
	var all []fleet.Downtime
	var names [][]string
	for i := range nodes {
		d := nodes[i].Downtime
		if d == nil {
			continue
		}
		at := slices.IndexFunc(all, func(other fleet.Downtime) bool { return other.Reason == d.Reason && other.Work == d.Work })
		if at < 0 {
			at = len(all)
			all = append(all, *d)
			names = append(names, nil)
		}
		if d.Since.Before(all[at].Since) {
			all[at] = *d
		}
		names[at] = append(names[at], nodes[i].Name)
	}
	for i, d := range all {
		p := aboutNodes(names[i], d.Reason, hints)
		p.Message = d.String()
		p.Since = d.Since
		p.Deadline = d.Deadline
		entries = append(entries, p)
	}
	return entries
}

// expectsAgent is false for a node that the agent's DaemonSets leave out, such as a Windows node.
func expectsAgent(o *fleet.Objects, node *corev1.Node) bool {
	for i := range o.DaemonSets {
		if matches, _ := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: o.DaemonSets[i].Spec.Template.Spec}).Match(node); matches {
			return true
		}
	}
	return len(o.DaemonSets) == 0 && node.Labels[corev1.LabelOSStable] != "windows"
}

func (o *outage) addRules(s *Status, hints advice.Hints) {
	for i := range o.Rules {
		rule := &o.Rules[i]
		r := Rule{Name: rule.Name, State: fleet.RuleApplying}
		if rule.Status.Nodes != nil {
			r.Selected = int(rule.Status.Nodes.Selected)
		}
		if rule.Status.TaintedNodes != nil {
			r.Tainted = int(*rule.Status.TaintedNodes)
		}
		for _, c := range rule.Status.Conditions {
			if c.Type == "Ready" {
				r.State = c.Reason
			}
			if c.Type == fleet.RuleAtBound && o.explainsLimit(rule) || c.Reason == fleet.RuleAgentsSilent && o.explainsSilence {
				continue
			}
			if c.Type == "Ready" && fleet.IsRuleImpaired(&c) ||
				slices.Contains([]string{fleet.RuleAtBound, "ObjectsUnusable", "ReporterRepelled"}, c.Type) && c.Status == metav1.ConditionTrue {
				p := Problem{Subject: "rule/" + rule.Name, Reason: c.Reason, Message: c.Message, Command: hints.Kubectl("describe", "nodereadinessrule", rule.Name)}
				if c.Type == fleet.RuleAtBound {
					p.offerSilences(limitSilences(o.Objects, rule, hints))
				}
				s.Problems = append(s.Problems, p)
			}
		}
		s.Rules = append(s.Rules, r)
	}
	slices.SortFunc(s.Rules, func(a, b Rule) int { return cmp.Compare(a.Name, b.Name) })
}

// firstWait returns an entry for the first wait of a rollout that matches.
func firstWait(r *fleet.Rollout, matches func(fleet.Wait) bool, hints advice.Hints) []Problem {
	i := slices.IndexFunc(r.Waits, matches)
	if i < 0 {
		return nil
	}
	w := r.Waits[i]
	p := Problem{Subject: "nodewright/" + r.Name, Reason: w.Type, Message: w.Message, Command: hints.Plugin("why", "nodewright/"+r.Name)}
	switch {
	case w.Reason == rolloutstatus.NodesHarmed:
		p.Message = reasons.WithoutCommands(w.Message)
	case w.Type == rolloutstatus.Halted:
		p.Message = fmt.Sprintf("too many batches failed; %d of %s complete", r.Complete, fleet.Count(r.Total, "node"))
	case w.Type == rolloutstatus.Ready, w.Reason == rolloutstatus.StartupTaintMissing:
		p.Reason = w.Reason
	case w.Reason != w.Type && !strings.Contains(w.Message, w.Reason):
		p.Message = w.Reason + fleet.Detail(w.Message)
	}
	return []Problem{p}
}

const reasonNeverReported = fettlev1alpha1.ReasonHostNeverReported

// pauseProblem reports a pause, because only a person ends it.
func pauseProblem(o *fleet.Objects, hints advice.Hints) *Problem {
	if o.Pause() == nil {
		return nil
	}
	return &Problem{
		Subject: "fleet", Reason: fleet.ReasonFleetPaused, Message: "no rollout, Maintenance or repair starts; checks and taints continue",
		Command: hints.Plugin("resume", "--all"),
	}
}

// describeSafety states whether quarantined nodes are safe to switch off.
func describeSafety(names []string, byNode map[string]fleet.Safety) string {
	if len(names) == 1 {
		return byNode[names[0]].Message
	}
	safe := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return byNode[name].Status != metav1.ConditionTrue })
	return fmt.Sprintf("safe to switch off: %d of %d", len(safe), len(names))
}

// addRacks adds a problem for each ticket of a rack. It returns the faulty nodes that need an entry of their own.
func addRacks(s *Status, all []ticket.Ticket, faulty []fleet.Node, safety map[string]fleet.Safety, hints advice.Hints) []fleet.Node {
	covered := map[string]bool{}
	for _, t := range all {
		covered[t.Node] = t.OnlyInRack
	}
	for _, t := range ticket.OnePerRack(all) {
		if !t.OnlyInRack {
			continue
		}
		s.Problems = append(s.Problems, Problem{
			Subject: "rack " + t.Rack.Name, Reason: t.Reason, Nodes: t.Rack.Nodes, Since: t.Since,
			Message:   fleet.Count(len(t.Rack.Nodes), "node") + " have one ticket for " + strings.Join(t.Rack.Reasons, ", "),
			SwitchOff: describeSafety(t.Rack.Nodes, safety), Command: hints.Plugin("ticket", t.Node),
		})
	}
	return slices.DeleteFunc(faulty, func(n fleet.Node) bool { return covered[n.Name] })
}
