package fleet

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
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// StatusParts are the parts that Status uses.
const StatusParts = Nodes | Hosts | ActiveWork | Rules | NodeWrights | Policy | Components | Repairs | Silences | AwaitedPods

// Status is the state of the whole installation.
type Status struct {
	// Pause is absent unless the fleet is paused.
	Pause *Pause `json:"pause,omitempty"`
	// Components are the workloads. They are empty if the controller and the agents do not run as pods.
	Components []Component `json:"components"`
	// Leader is the holder of a valid leader Lease.
	Leader string `json:"leader,omitempty"`
	// AgentVersions counts the agents by version.
	AgentVersions map[string]int `json:"agentVersions"`
	// Fleet is absent without a FleetPolicy.
	Fleet *FleetVerdict `json:"fleet,omitempty"`
	// Budget is absent if the FleetPolicy sets no limit of unavailable nodes.
	Budget *Budget    `json:"budget,omitempty"`
	Nodes  NodeCounts `json:"nodes"`
	Rules  []Rule     `json:"rules"`
	// Rollouts have no batches and nodes.
	Rollouts       []Rollout      `json:"rollouts"`
	RepairPolicies []RepairPolicy `json:"repairPolicies"`
	// Maintenances counts the open Maintenances by phase.
	Maintenances map[fettlev1alpha1.MaintenancePhase]int `json:"maintenances"`
	// Silences are those that have not expired.
	Silences []Silence `json:"silences,omitempty"`
	// Windows is absent if the FleetPolicy has neither windows nor freezes.
	Windows  []Window  `json:"windows,omitempty"`
	Problems []Problem `json:"problems"`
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
	Total    int             `json:"total"`
	TakePods int             `json:"takePods"`
	Verdicts map[Verdict]int `json:"verdicts"`
}

// Rule summarizes a NodeReadinessRule.
type Rule struct {
	Name string `json:"name"`
	// State is the reason of the condition Ready, such as Enforced or DryRun.
	State    string `json:"state"`
	Selected int    `json:"selected"`
	Tainted  int    `json:"tainted"`
}

// Names in the conditions of rules.
const (
	ruleApplying     = "Applying"
	ruleAtBound      = "AtBound"
	ruleAgentsSilent = "AgentsSilent"
)

// Status summarizes the StatusParts. Its problems are ordered from causes to effects, and leave out the effects of nodes that are down.
func (o *Objects) Status(hints Hints) Status {
	nodes := o.Summarize()
	s := Status{
		Pause: o.Pause(), Components: o.Components(), Leader: o.leader(), AgentVersions: o.AgentVersions(), Budget: o.budget(),
		Nodes: NodeCounts{Total: len(nodes), Verdicts: map[Verdict]int{}}, Rules: []Rule{}, Rollouts: o.rolloutsWithoutNodes(), Problems: []Problem{},
		RepairPolicies: o.ListRepairPolicies(), Maintenances: map[fettlev1alpha1.MaintenancePhase]int{}, Windows: o.Windows(),
		Expected: []Problem{}, Warnings: append(o.likelyCauses(hints), o.movedPartWarnings(hints)...),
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
	down := o.newOutage(nodes, s.Budget)
	down.addFleet(&s, hints)
	down.addComponents(&s, hints)
	o.addDrivers(&s, hints)
	down.addRepairs(&s, hints)
	o.addStartups(&s, hints)
	o.addNodes(&s, nodes, hints)
	s.Problems = append(s.Problems, o.shortages(nodes, hints)...)
	s.Expected = append(s.Expected, downtimes(nodes, hints)...)
	down.addRules(&s, hints)
	o.addSilences(&s, hints)
	for i := range s.Rollouts {
		r := &s.Rollouts[i]
		for j, w := range r.Waits {
			r.Waits[j].Message = s.Budget.explain(w.Reason, w.Message)
		}
		needsPerson := func(w Wait) bool {
			return w.NeedsPerson && !multipliesNodes(w) && !down.hasEnded(w) && !down.explainsWait(r.Name, w)
		}
		drains := func(w Wait) bool { return w.Type == status.DrainBlocked && !w.NeedsPerson }
		s.Problems = append(s.Problems, firstWait(r, needsPerson, hints)...)
		s.Expected = append(s.Expected, firstWait(r, drains, hints)...)
	}
	return s
}

func (o *Objects) rolloutsWithoutNodes() []Rollout {
	withoutWork := *o
	withoutWork.HostWorks = nil
	return withoutWork.Rollouts()
}

// addFleet adds what stops work everywhere.
func (o *outage) addFleet(s *Status, hints Hints) {
	if p := o.pauseProblem(hints); p != nil {
		s.Problems = append(s.Problems, *p)
	}
	if p := o.controllerProblem(hints); p != nil && p.Reason == reasonStarting {
		s.Expected = append(s.Expected, *p)
	} else if p != nil {
		s.Problems = append(s.Problems, *p)
	}
	if p := o.verdictProblem(hints); p != nil && !o.explainsFleetState() {
		s.Problems = append(s.Problems, *p)
	}
}

// addRepairs adds what keeps faulty nodes from being repaired, and planned work from starting.
func (o *outage) addRepairs(s *Status, hints Hints) {
	for i := range s.RepairPolicies {
		s.Problems = append(s.Problems, o.repairProblems(&s.RepairPolicies[i], hints)...)
	}
	open := o.ListMaintenances(false)
	for i := range open {
		s.Maintenances[cmp.Or(open[i].Phase, fettlev1alpha1.MaintenanceWaiting)]++
	}
	var draining, others []Maintenance
	for i := range open {
		if m := &open[i]; o.awaitsReplacement(m.WaitingFor, m.stepStarted()) {
			draining = append(draining, *m)
		} else {
			others = append(others, *m)
		}
	}
	s.Expected = append(s.Expected, o.maintenanceProblems(draining, hints)...)
	s.Expected = append(s.Expected, o.finishingJobs(open, hints)...)
	s.Problems = append(s.Problems, slices.Concat(o.keptJobs(hints), o.unnamedJobs(hints), o.maintenanceProblems(others, hints), o.windowProblems(hints))...)
}

func (o *Objects) verdictProblem(hints Hints) *Problem {
	if o.Policy == nil || o.Policy.Status.Verdict == "" || o.Policy.Status.Verdict == string(breaker.Normal) {
		return nil
	}
	s := &o.Policy.Status
	return &Problem{
		Subject: "fleet", Reason: s.Reason, Message: "the fleet state is " + s.Verdict + detail(s.Message),
		Command: hints.Kubectl("describe", "fleetpolicy", o.Policy.Name),
	}
}

// addNodes adds one entry for each cause that nodes share.
func (o *Objects) addNodes(s *Status, nodes []Node, hints Hints) {
	byName := index(o.Nodes)
	var faulty, queued []Node
	maintenances := index(o.Maintenances)
	var starting []string
	safety := map[string]Safety{}
	tickets := o.listTickets()
	hasTicket := map[string]bool{}
	for _, t := range tickets {
		hasTicket[t.Node] = true
	}
	hosts := index(o.Hosts)
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.dead && n.Verdict != NotReady: // work has the node
			down := kubeletFinding(byName[n.Name])
			down.Name = n.Name
			faulty = append(faulty, down)
		case hasTicket[n.Name] && n.Verdict == InMaintenance: // the work is for another fault, or waits for the technician
			fault := healthFinding(hostOf(byName[n.Name], hosts[n.Name]))
			if fault.Verdict == "" {
				fault = workFinding(*n, maintenances[n.Maintenance])
			}
			fault.Name = n.Name
			faulty = append(faulty, fault)
		case n.Verdict.compare(Unknown) > 0 && n.Reason != reasonIgnoredCordoned:
		case n.Downtime != nil: // checks can fail while the node recovers, and the health gate reports those that last
		case n.Reason == reasonNeverReported && !o.expectsAgent(byName[n.Name]):
		case awaitsTurn(n, maintenances[n.Maintenance]) && !hasTicket[n.Name]:
			queued = append(queued, *n)
		case o.isAgentStarting(byName[n.Name], n):
			starting = append(starting, n.Name)
		default:
			faulty = append(faulty, *n)
			safety[n.Name] = n.SafeToSwitchOff
		}
	}
	faulty = addRacks(s, tickets, faulty, safety, hints)
	for _, c := range GroupByReason(faulty) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = (&Node{Verdict: c.Verdict, Reason: c.Reason, Source: c.Source, Message: c.Message, Since: c.Since}).describe()
		if c.Verdict == Quarantined && safety[c.Nodes[0]].Status != "" { // otherwise the Maintenance is missing, or the user may not read it
			p.SwitchOff = describeSafety(c.Nodes, safety)
			p.Command = ticketCommand(c.Nodes, hints)
		}
		p.pointToTickets(tickets, hints)
		if c.Reason == reasonAccountRecreated {
			p.Command = hints.rejoin(c.Nodes[0])
		}
		s.Problems = append(s.Problems, p)
	}
	for _, c := range GroupByReason(queued) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = "cordoned until the repair has its turn" + detail(c.Message)
		s.Expected = append(s.Expected, p)
	}
	if len(starting) > 0 {
		p := aboutNodes(starting, reasonStarting, hints)
		p.Message = "the agent has not reported all checks yet"
		s.Expected = append(s.Expected, p)
	}
}

func aboutNodes(names []string, reason string, hints Hints) Problem {
	p := Problem{Subject: "node " + names[0], Reason: reason, Nodes: names, Command: hints.Plugin("why", names[0])}
	if len(names) > 1 {
		p.Subject = Count(len(names), "node")
	}
	return p
}

// downtimes returns one entry for each work that has nodes in planned downtime.
func downtimes(nodes []Node, hints Hints) (entries []Problem) {
	var all []Downtime
	var names [][]string
	for i := range nodes {
		d := nodes[i].Downtime
		if d == nil {
			continue
		}
		at := slices.IndexFunc(all, func(other Downtime) bool { return other.Reason == d.Reason && other.Work == d.Work })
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
func (o *Objects) expectsAgent(node *corev1.Node) bool {
	for i := range o.DaemonSets {
		if matches, _ := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: o.DaemonSets[i].Spec.Template.Spec}).Match(node); matches {
			return true
		}
	}
	return len(o.DaemonSets) == 0 && node.Labels[corev1.LabelOSStable] != "windows"
}

func (o *outage) addRules(s *Status, hints Hints) {
	for i := range o.Rules {
		rule := &o.Rules[i]
		r := Rule{Name: rule.Name, State: ruleApplying}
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
			if c.Type == ruleAtBound && o.explainsLimit(rule) || c.Reason == ruleAgentsSilent && o.explainsSilence {
				continue
			}
			if c.Type == "Ready" && isRuleImpaired(&c) ||
				slices.Contains([]string{ruleAtBound, "ObjectsUnusable", "ReporterRepelled"}, c.Type) && c.Status == metav1.ConditionTrue {
				p := Problem{Subject: "rule/" + rule.Name, Reason: c.Reason, Message: c.Message, Command: hints.Kubectl("describe", "nodereadinessrule", rule.Name)}
				if c.Type == ruleAtBound {
					p.offerSilences(o.limitSilences(rule, hints))
				}
				s.Problems = append(s.Problems, p)
			}
		}
		s.Rules = append(s.Rules, r)
	}
	slices.SortFunc(s.Rules, func(a, b Rule) int { return cmp.Compare(a.Name, b.Name) })
}

// firstWait returns an entry for the first wait of a rollout that matches.
func firstWait(r *Rollout, matches func(Wait) bool, hints Hints) []Problem {
	i := slices.IndexFunc(r.Waits, matches)
	if i < 0 {
		return nil
	}
	w := r.Waits[i]
	p := Problem{Subject: "nodewright/" + r.Name, Reason: w.Type, Message: w.Message, Command: hints.Plugin("why", "nodewright/"+r.Name)}
	switch {
	case w.Reason == status.NodesHarmed:
		p.Message = reasons.WithoutCommands(w.Message)
	case w.Type == status.Halted:
		p.Message = fmt.Sprintf("too many batches failed; %d of %s complete", r.Complete, Count(r.Total, "node"))
	case w.Type == status.Ready, w.Reason == status.StartupTaintMissing:
		p.Reason = w.Reason
	case w.Reason != w.Type && !strings.Contains(w.Message, w.Reason):
		p.Message = w.Reason + detail(w.Message)
	}
	return []Problem{p}
}
