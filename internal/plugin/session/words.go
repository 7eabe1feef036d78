package session

import (
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// Some joins the first names of a list, and counts the others.
func Some(names []string, most int) string { return text.Some(names, most) }

// Unless the output is wide, a line has at most MaxNames names, and the reason of a Maintenance at most briefReason bytes.
const (
	MaxNames    = 10
	briefReason = 60
)

// Brief returns a message as one line. Unless the output is wide, it shortens the line to limit bytes.
func (s *Session) Brief(message string, limit int) string {
	if s.Output == Wide {
		return OneLine(message)
	}
	return text.Truncate(OneLine(message), limit)
}

// BriefReason returns the reason and the note of a Maintenance for a table.
func (s *Session) BriefReason(m *fleet.Maintenance) string {
	return s.Brief(m.Reason+text.Prefixed("; note: ", m.Note), briefReason)
}

// Headings returns the headings of a table, with more if the output is wide.
func (s *Session) Headings(headings []string, more ...string) []string {
	if s.Output == Wide {
		return append(headings, more...)
	}
	return headings
}
