package ui

import (
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// silence is an active Silence as the page shows it.
type silence struct {
	Name  string `json:"name"`
	Fault string `json:"fault"`
	// Node is set if Target is one node.
	Node    string          `json:"node,omitempty"`
	Target  string          `json:"target"`
	Message string          `json:"message"`
	Reach   string          `json:"reach"`
	Actions []advice.Action `json:"actions"`
}

func (s *snapshot) silences(all []fleet.Silence) (shown []silence) {
	for i := range min(len(all), maxProblems) {
		one := &all[i]
		shown = append(shown, silence{
			Name: one.Name, Fault: one.Fault(), Node: one.NodeName, Target: one.Target(), Message: "Silenced " + one.Terms(), Reach: "Matches " + one.Reach(),
			Actions: []advice.Action{{Purpose: "Let the fault count again", Command: s.hints.Plugin("silence", "end", one.Name)}},
		})
	}
	return shown
}

// maxSilenced is the number of silenced faults that the page names for one node.
const maxSilenced = 8

// silencedOn names the open faults of a node that a silence hides.
func silencedOn(n *fleet.Node) string { return text.Some(n.Silenced, maxSilenced) }
