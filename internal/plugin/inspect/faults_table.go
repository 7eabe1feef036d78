package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// printFaults prints a table of faults. Unless the output is wide, an incident has one row.
func printFaults(s *session.Session, faults []*history.Fault, now time.Time) {
	if s.Output == session.Wide {
		s.FitColumns(wideFaultTable(faults))
		return
	}
	incidents := map[int][]*history.Fault{}
	for _, f := range faults {
		incidents[f.Incident] = append(incidents[f.Incident], f)
	}
	table := session.NewColumns("NODE", "REASON", "PART", "AGE", "LASTED", "END", "WORKLOAD", "ACTION")
	for _, f := range faults {
		switch members := incidents[f.Incident]; {
		case f.Incident == 0:
			table.Add(f.Node, reasonWithRepeats(f), briefParts(f), fleet.Age(f.Start, now), lasted(f), endOf(f), briefWorkloads(f), actionOf(f))
		case f == members[0]:
			longest := slices.MaxFunc(members, func(a, b *history.Fault) int { return cmp.Compare(a.DurationSeconds, b.DurationSeconds) })
			table.Add(countNodes(members), f.Reason, briefParts(members...), fleet.Age(f.Start, now), lasted(longest), endOfIncident(members),
				briefWorkloads(members...), actionOfIncident(members))
		}
	}
	table.DropIfEmpty("WORKLOAD")
	s.FitColumns(table)
}

func wideFaultTable(faults []*history.Fault) *session.Columns {
	table := session.NewColumns("NODE", "REASON", "PART", "SERIAL", "CHECK", "CLASS", "INCIDENT", "START", "LASTED", "END", "WORKLOAD", "ACTION")
	for _, f := range faults {
		incident := ""
		if f.Incident > 0 {
			incident = strconv.Itoa(f.Incident)
		}
		table.Add(f.Node, reasonWithRepeats(f), strings.Join(f.Parts, ", "), strings.Join(f.Serials, ", "), f.Check, f.Class, incident,
			f.Start.Format(time.RFC3339), lasted(f), endOf(f), commaList(f.Workloads.Names()...), actionOf(f))
	}
	table.DropIfEmpty("WORKLOAD")
	return table
}

// briefWorkloads names the first workload of some faults, and counts the others.
func briefWorkloads(faults ...*history.Fault) string {
	var all fleet.Workloads
	for _, f := range faults {
		all = append(all, f.Workloads...)
	}
	return session.Some(all.Names(), 1)
}

func reasonWithRepeats(f *history.Fault) string {
	if f.Repeats == 0 {
		return f.Reason
	}
	return fmt.Sprintf("%s (x%d)", f.Reason, int64(f.Repeats)+1)
}

// briefParts names the only part of some faults, or counts them.
func briefParts(faults ...*history.Fault) string {
	parts := sets.New[string]()
	for _, f := range faults {
		parts.Insert(f.Parts...)
	}
	if parts.Len() > 1 {
		return fleet.Count(parts.Len(), "part")
	}
	only, _ := parts.PopAny()
	return only
}

func lasted(f *history.Fault) string { return humanSeconds(f.DurationSeconds) }

func humanSeconds(n int64) string { return duration.HumanDuration(time.Duration(n) * time.Second) }

func endOf(f *history.Fault) string {
	switch {
	case !f.UnknownSince.IsZero():
		return "Unknown"
	case f.End.IsZero():
		return "Open"
	}
	return cmp.Or(string(f.EndedBy), "Ended")
}

func endOfIncident(members []*history.Fault) string {
	ends := sets.New[string]()
	open := 0
	for _, f := range members {
		ends.Insert(endOf(f))
		if f.End.IsZero() {
			open++
		}
	}
	switch {
	case ends.Len() == 1:
		return endOf(members[0])
	case open > 0:
		return fmt.Sprintf("%d open", open)
	}
	return "Ended"
}

func actionOf(f *history.Fault) string {
	actions := strings.Join(actionsOf(f, "no new pods for "+humanSeconds(f.OutOfServiceSeconds)), "; ")
	return actions + text.Prefixed("; back after a release by ", f.EarlierReleasedBy) + text.Prefixed("; released by ", f.ReleasedBy)
}

// actionOfIncident lists the most common actions, with the number of nodes unless it applies to all.
func actionOfIncident(members []*history.Fault) string {
	byAction := map[string][]*history.Fault{}
	for _, f := range members {
		for _, action := range actionsOf(f, "no new pods") {
			byAction[action] = append(byAction[action], f)
		}
	}
	actions := slices.Sorted(maps.Keys(byAction))
	const most = 3
	rest := ""
	if len(actions) > most {
		slices.SortStableFunc(actions, func(a, b string) int { return len(byAction[b]) - len(byAction[a]) })
		actions = actions[:most-1]
		rest = "; -o wide shows the others"
	}
	for i, action := range actions {
		if some := byAction[action]; len(some) < len(members) {
			actions[i] += " on " + countNodes(some)
		}
	}
	return "incident on " + session.Some(faultyNodes(members), 3) + ": " + strings.Join(actions, "; ") + rest
}

// actionsOf describes what Fettle did about a fault, or would have done. outage is the text for a node that was out of service.
func actionsOf(f *history.Fault, outage string) (all []string) {
	if f.Repair != nil {
		all = append(all, describeRepair(f.Repair))
	}
	for _, rule := range f.Rules {
		all = append(all, describeRule(rule))
	}
	switch {
	case f.OutOfServiceSeconds > 0:
		return append(all, outage)
	case len(f.WouldTaint) > 0:
		return append(all, "would taint ("+strings.Join(f.WouldTaint, ", ")+")")
	case f.Silenced:
		return []string{text.Join(" ", "silenced", strings.Join(f.Codes, ", "))}
	case len(all) == 0:
		return []string{"no repair rule"}
	}
	return all
}

// describeRepair returns the steps that have run, and the state.
func describeRepair(m *fleet.Maintenance) string {
	var words []string
	for _, a := range m.Attempts {
		if a.ActionTime != nil {
			words = append(words, string(a.Action))
		}
	}
	return m.Source() + ": " + strings.Join(append(words, m.State()), ", ")
}

func describeRule(m history.RuleMatch) string {
	name := m.Policy + "/" + m.Rule
	switch m.Outcome {
	case history.RuleWouldRepair:
		return fmt.Sprintf("would %s (%s)", m.Steps[0], name)
	case history.RuleNotDue:
		return fmt.Sprintf("%s applies only after %s", name, humanSeconds(m.ForSeconds))
	case history.RulePaused:
		return name + " matches, but is paused"
	}
	return name + " matches, but no repair is recorded"
}
