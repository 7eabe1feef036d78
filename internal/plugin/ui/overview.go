package ui

import (
	"slices"
	"sync"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

// The page shows this many problems, and this many admitted nodes of each rollout.
const (
	maxProblems     = 50
	maxRolloutNodes = 3
)

// snapshot is the cluster at one moment. Its views are computed when a browser first asks for them, and shared.
type snapshot struct {
	objects  *fleet.Objects
	hints    advice.Hints
	omitted  omissions
	nodes    func() []fleet.Node
	overview func() overview
	tickets  func() ticketList
	planned  func() []plannedWork
	// expires is when the snapshot may no longer pass for current. It is zero for one that is marked as out of date.
	expires time.Time
	// readable is true for each of the kinds that could be read.
	readable []bool
}

// newSnapshot returns a snapshot of the objects. stale is why they are out of date, if they are.
func newSnapshot(o *fleet.Objects, hints advice.Hints, stale string, omitted ...topic) *snapshot {
	s := &snapshot{objects: o, hints: hints, omitted: omitted, nodes: sync.OnceValue(o.Summarize)}
	s.tickets = sync.OnceValue(s.listTickets)
	s.planned = sync.OnceValue(s.listPlanned)
	s.overview = sync.OnceValue(func() overview { return s.summarize(stale) })
	return s
}

// outOfDate returns the snapshot as it was, except that it calls no node safe to switch off.
func (s *snapshot) outOfDate(cause string) *snapshot {
	o := *s.objects
	o.DoubtSafety("the page is out of date")
	return newSnapshot(&o, s.hints, cause, s.omitted...)
}

func (s *snapshot) summarize(stale string) overview {
	o := s.objects
	status := status.Of(o, s.hints)
	view := overview{
		Stale: stale, Pause: status.Pause, Group: defaultGroup(o), Labels: groupingLabels(o.Nodes), Repairs: s.repairs(&status),
		Omitted: s.omitted, Limited: s.omitted.hidesCauses(), Tickets: tickets.Count(o), Planned: len(s.planned()),
	}
	view.Figures = s.figures(&status, view.Tickets)
	if !o.NodesUnread {
		view.Silences = s.silences(status.Silences)
		view.MoreSilences = len(status.Silences) - len(view.Silences)
	}
	if view.Limited {
		oldest := s.tickets().Tickets
		view.OldestTickets = oldest[:min(len(oldest), maxRanked)]
		return view
	}
	view.Problems = s.problems(status.Problems[:min(len(status.Problems), maxProblems)])
	view.MoreProblems = len(status.Problems) - len(view.Problems)
	view.Expected = status.Expected[:min(len(status.Expected), maxProblems)]
	view.MoreExpected = len(status.Expected) - len(view.Expected)
	view.Warnings = status.Warnings[:min(len(status.Warnings), maxProblems)]
	view.MoreWarnings = len(status.Warnings) - len(view.Warnings)
	view.Rollouts = s.rollouts(o.Rollouts())
	return view
}

// overview is all that the page shows around the heat map. assets/panels.js draws it.
type overview struct {
	Cluster string       `json:"cluster"`
	Stale   string       `json:"stale,omitempty"`
	Pause   *fleet.Pause `json:"pause,omitempty"`
	Omitted omissions    `json:"omitted,omitempty"`
	// Limited is true if OldestTickets replace the problems and the rollouts; see hidesCauses.
	Limited       bool        `json:"limited,omitempty"`
	OldestTickets []ticketRow `json:"oldestTickets,omitempty"`
	Tickets       int         `json:"tickets"`
	Planned       int         `json:"planned"`
	// Group is the label that groups the cells. Labels are the choices.
	Group        string           `json:"group"`
	Labels       []string         `json:"labels"`
	Figures      []figure         `json:"figures"`
	Problems     []problem        `json:"problems,omitempty"`
	MoreProblems int              `json:"moreProblems,omitempty"`
	Expected     []status.Problem `json:"expected,omitempty"`
	MoreExpected int              `json:"moreExpected,omitempty"`
	Warnings     []status.Problem `json:"warnings,omitempty"`
	MoreWarnings int              `json:"moreWarnings,omitempty"`
	Silences     []silence        `json:"silences,omitempty"`
	MoreSilences int              `json:"moreSilences,omitempty"`
	Rollouts     []rollout        `json:"rollouts,omitempty"`
	Repairs      repairs          `json:"repairs,omitzero"`
}

// problem links a problem of nodes to the heat map.
type problem struct {
	status.Problem
	Verdict fleet.Verdict `json:"verdict,omitempty"`
	// Node is set if only one node has the problem.
	Node string `json:"node,omitempty"`
}

func (s *snapshot) problems(all []status.Problem) (problems []problem) {
	causes := map[string]fleet.Cause{} // by their first node
	for _, c := range fleet.GroupByReason(s.nodes()) {
		causes[c.Nodes[0]] = c
	}
	for _, p := range all {
		var c fleet.Cause
		if len(p.Nodes) > 0 && causes[p.Nodes[0]].Reason == p.Reason {
			c = causes[p.Nodes[0]]
		}
		linked := problem{Problem: p, Verdict: c.Verdict}
		if len(p.Nodes) == 1 {
			linked.Node = p.Nodes[0]
		}
		problems = append(problems, linked)
	}
	return problems
}

// rollout adds the commands that help to a rollout, and has only its first nodes.
type rollout struct {
	fleet.Rollout
	MoreNodes int             `json:"moreNodes,omitempty"`
	Actions   []advice.Action `json:"actions,omitempty"`
}

// rollouts returns the stopped rollouts first, and the finished ones last.
func (s *snapshot) rollouts(all []fleet.Rollout) []rollout {
	var stopped, open, done []rollout
	for _, r := range all {
		shown := min(len(r.Nodes), maxRolloutNodes)
		view := rollout{Rollout: r, MoreNodes: len(r.Nodes) - shown}
		view.Nodes = r.Nodes[:shown]
		if r.Done {
			done = append(done, view)
			continue
		}
		why, _ := why.NodeWright(s.objects, r.Name, s.hints)
		follow := s.hints.Plugin("rollout", "status", r.Name, "--watch") // the page does that already
		view.Actions = slices.DeleteFunc(why.Actions, func(a advice.Action) bool { return a.Command == follow })
		if r.Status == nodewrightv1alpha1.StatusInProgress {
			view.Actions = append(view.Actions, advice.Action{Purpose: "Start no further work", Command: s.hints.Plugin("pause", r.Name)})
		}
		if r.Halted || r.Stuck {
			stopped = append(stopped, view)
		} else {
			open = append(open, view)
		}
	}
	return slices.Concat(stopped, open, done)
}
