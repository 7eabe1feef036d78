package ui

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
)

// figure is a headline number.
type figure struct {
	Label  string `json:"label"`
	Value  string `json:"value"`
	Detail string `json:"detail"`
	// Note explains what the detail counts.
	Note string `json:"note,omitempty"`
	// FullNote has what is too long for the note. The page shows it under the pointer.
	FullNote string `json:"fullNote,omitempty"`
	// Mark is the node state whose symbol calls attention to the figure.
	Mark fleet.Verdict `json:"mark,omitempty"`
}

// maxNamedPools is the length up to which the budget's note names nodes. A longer one would take the room of the map.
const maxNamedPools = 100

// format is fmt.Sprintf with separators of thousands.
func format(layout string, args ...any) string {
	return message.NewPrinter(language.English).Sprintf(layout, args...)
}

// figures returns those that the user's permissions make true.
func (s *snapshot) figures(status *status.Status, tickets int) []figure {
	first := headline(status)
	if s.omitted.hidesCauses() {
		first = figure{Label: "Tickets", Value: format("%d", tickets), Detail: "for nodes or whole racks"}
		if tickets > 0 {
			first.Mark = fleet.Quarantined
		}
	}
	pods, budget, agents := nodeFigures(status, s.objects.Nodes)
	shown := []figure{}
	add := func(f figure, omitted bool) {
		if !omitted {
			shown = append(shown, f)
		}
	}
	add(first, s.omitted.hidesCauses() && s.omitted.has(topicRepairs))
	add(pods, s.omitted.has(topicNodes))
	add(budget, s.omitted.hidesCauses() || s.omitted.has(topicPolicy))
	add(agents, s.omitted.has(topicNodes))
	add(rolloutFigure(status.Rollouts), s.omitted.hidesCauses())
	return shown
}

func nodeFigures(s *status.Status, all []corev1.Node) (pods, budget, agents figure) {
	nodes := s.Nodes
	pods = figure{Label: "Nodes that take pods", Value: format("%d of %d", nodes.TakePods, nodes.Total), Detail: "none is out of service"}
	if out := nodes.Total - nodes.TakePods; out > 0 {
		pods.Detail = format("%d out of service", out)
		pods.Note = explainOutOfService(out, all)
	}

	budget = figure{Label: "Disruption budget", Value: "No limit", Detail: "the FleetPolicy can set one"}
	if b := s.Budget; b != nil {
		unavailable, limit, _ := b.Headline()
		budget.Value = format("%d left", max(limit-unavailable, 0))
		budget.Detail = format("%d unavailable, limit %d", unavailable, limit)
		if b.Racks != nil {
			budget.Label += ", in racks"
		}
		pools := b.DescribePools()
		if named := strings.Join(pools, "; "); len(named) > maxNamedPools {
			budget.FullNote = named
			pools = b.CountPools()
		}
		budget.Note = strings.Join(append(pools, "nodes that their own fault has closed do not count"), "; ")
		if len(b.Waiting) > 0 {
			budget.Detail, budget.Mark = budget.Detail+"; waiting: "+strings.Join(b.Waiting, ", "), fleet.Held
		}
	}

	agents = figure{Label: "Silent agents", Value: format("%d", nodes.Verdicts[fleet.Silent]), Detail: "no agent has reported"}
	if nodes.Verdicts[fleet.Silent] > 0 {
		agents.Mark = fleet.Silent
	}
	var versions []string
	for _, version := range slices.Sorted(maps.Keys(s.AgentVersions)) {
		versions = append(versions, format("%d on %s", s.AgentVersions[version], version))
	}
	if len(versions) > 0 {
		agents.Detail = "agents: " + strings.Join(versions, ", ")
	}
	return pods, budget, agents
}

// explainOutOfService divides the nodes that take no pods into those that can count as unavailable, and the others.
func explainOutOfService(out int, all []corev1.Node) string {
	closed := 0
	for i := range all {
		if !capacity.TakesPods(&all[i], nil) {
			closed++
		}
	}
	return format("%d cordoned or not Ready, %d only tainted", closed, out-closed)
}

// headline names the most important thing about the fleet.
func headline(s *status.Status) figure {
	state := func(mark fleet.Verdict, value, detail string) figure {
		return figure{Label: "Fleet", Value: value, Detail: detail, Mark: mark}
	}
	halted := slices.IndexFunc(s.Rollouts, func(r fleet.Rollout) bool { return r.Halted })
	switch {
	case s.Pause != nil:
		return state(fleet.Held, "Paused", s.Pause.Reason)
	case s.Fleet != nil && s.Fleet.Verdict != "" && s.Fleet.Verdict != string(breaker.Normal):
		return state(fleet.Unhealthy, s.Fleet.Verdict, cmp.Or(s.Fleet.Message, s.Fleet.Reason))
	case halted >= 0:
		return state(fleet.Unhealthy, "Rollout halted", s.Rollouts[halted].Name)
	case len(s.Problems) > 0:
		return state(fleet.Degraded, "Needs a person", s.Problems[0].Reason+": "+s.Problems[0].Subject)
	default:
		return state("", "No problems", "nothing needs a person")
	}
}

func rolloutFigure(rollouts []fleet.Rollout) figure {
	done, stuck := 0, 0
	for i := range rollouts {
		switch r := &rollouts[i]; {
		case r.Done:
			done++
		case r.Stuck || r.Halted:
			stuck++
		}
	}
	f := figure{Label: "Unfinished rollouts", Value: fmt.Sprint(len(rollouts) - done), Detail: fmt.Sprintf("%d complete", done)}
	if stuck > 0 {
		f.Detail, f.Mark = fmt.Sprintf("%d stopped, %s", stuck, f.Detail), fleet.Failed
	}
	return f
}
