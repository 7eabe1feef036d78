package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Without -o wide, a list has at most this many lines, and a line at most this many nodes.
const maxLines, maxNames = 20, 4

// printer prints a plan as text.
type printer struct{ *session.Session }

// Print prints the plan as text.
func (p Plan) Print(s *session.Session) {
	out := printer{s}
	if p.Pause != nil {
		s.Paint(session.Bold, "The fleet is paused: "+session.OneLine(p.Pause.Reason)+"\n")
		fmt.Fprintf(s.Out, "No rollout, Maintenance or repair starts until you run: %s\n\n", s.Hints().Plugin("resume", "--all"))
	}
	others := len(p.NodeWrights)+len(p.Rules)+len(p.RepairPolicies)+len(p.Maintenances) > 0
	if !others && p.FleetPolicy == nil {
		fmt.Fprintln(s.Out, "No node is affected, because no NodeWright uses these policies.")
	}
	for i, r := range p.NodeWrights {
		out.heading(i > 0, "NodeWright "+r.Name, r.Action, r.Changes)
		out.rollout(r)
	}
	for i, r := range p.Rules {
		out.heading(i+len(p.NodeWrights) > 0, "NodeReadinessRule "+r.Name, r.Action, r.Changes)
		out.rule(r)
	}
	printed := len(p.NodeWrights) + len(p.Rules)
	for i := range p.RepairPolicies {
		r := &p.RepairPolicies[i]
		out.heading(printed+i > 0, "RepairPolicy "+r.Name, r.Action, r.Changes)
		out.repairPolicy(r)
	}
	for i := range p.Maintenances {
		m := &p.Maintenances[i]
		out.heading(printed+len(p.RepairPolicies)+i > 0, "Maintenance "+m.Name, m.Action, m.Changes)
		out.maintenance(m)
	}
	if f := p.FleetPolicy; f != nil {
		out.heading(others, "FleetPolicy "+fettlev1alpha1.FleetPolicyName, f.Action, f.Changes)
		out.notes(f.Notes)
	}
}

func (p printer) line(format string, args ...any) {
	p.Paragraph("  ", session.Plain, "", session.OneLine(fmt.Sprintf(format, args...)))
}

// lines prints a list, shortened unless the output is wide.
func (p printer) lines(all []string) {
	for _, text := range all[:p.shown(len(all))] {
		p.line("%s", text)
	}
	p.rest(len(all))
}

func (p printer) shown(count int) int {
	if p.Output == session.Wide {
		return count
	}
	return min(count, maxLines)
}

func countBatches(n int) string {
	if n == 1 {
		return "1 batch"
	}
	return fmt.Sprintf("%d batches", n)
}

func (p printer) rest(count int) {
	if more := count - p.shown(count); more > 0 {
		p.line("... and %d more; -o wide shows all", more)
	}
}

func (p printer) names(nodes []string) string {
	if p.Output == session.Wide {
		return strings.Join(nodes, ", ")
	}
	return session.Some(nodes, maxNames)
}

func (p printer) heading(gap bool, object, action string, changes []forecast.Difference) {
	if gap {
		fmt.Fprintln(p.Out)
	}
	p.Paint(session.Bold, object+": "+action+"\n")
	var texts []string
	for _, c := range changes {
		texts = append(texts, c.String())
	}
	p.lines(texts)
}

func (p printer) notes(notes []string) {
	for _, note := range notes {
		p.line("Note: %s", note)
	}
}

func (p printer) rollout(r forecast.Rollout) {
	if r.Rejected != "" {
		p.line("Rejected: %s", r.Rejected)
		return
	}
	p.line("%s", Summary(r))
	if len(r.Batches) > 0 {
		fmt.Fprintln(p.Out)
		p.batches(r.Batches)
		fmt.Fprintln(p.Out)
	}
	p.lines(podWaits(r))
	var blocked []string
	for _, b := range r.Blocked {
		blocked = append(blocked, fmt.Sprintf("Blocked: %s (%s): %s%s", fleet.Count(len(b.Nodes), "node"), p.names(b.Nodes), b.Message, p.nextStep(r, b)))
	}
	if len(r.Skipped) > 0 {
		blocked = append(blocked, fmt.Sprintf("Skipped: %s in quarantine (%s)", fleet.Count(len(r.Skipped), "node"), p.names(r.Skipped)))
	}
	p.lines(blocked)
	notes := slices.Clone(r.Notes)
	if slices.ContainsFunc(r.Batches, func(b forecast.Batch) bool { return b.Rolling && b.Number > 1 }) {
		notes = append(notes, "without a strategy, a node starts as soon as another one finishes, so the batches overlap")
	}
	if r.Selected == 0 {
		notes = append(notes, "nodeSelectors matches no node")
	}
	if r.Paused {
		notes = append(notes, "the NodeWright is paused, so nothing starts until you run: "+p.Hints().Plugin("resume", r.Name))
	}
	if r.Disabled {
		notes = append(notes, "the NodeWright is disabled, so nothing starts until you run: "+p.Hints().Plugin("enable", r.Name))
	}
	p.notes(notes)
}

// Summary returns one sentence with the numbers of a forecast.
func Summary(r forecast.Rollout) string {
	working, drained, rebooted, blocked := 0, 0, 0, 0
	for _, b := range r.Batches {
		for _, n := range b.Nodes {
			if working++; n.Drain {
				drained++
			}
			if slices.Contains(n.Interrupts, string(nodewrightv1alpha1.InterruptReboot)) {
				rebooted++
			}
		}
	}
	for _, b := range r.Blocked {
		blocked += len(b.Nodes)
	}
	skipped := ""
	if len(r.Skipped) > 0 {
		skipped = fmt.Sprintf(", %d skipped", len(r.Skipped))
	}
	return fmt.Sprintf("%s selected: %d to change in %s (%d drained, %d rebooted), %d up to date, %d blocked%s.",
		fleet.Count(r.Selected, "node"), working, countBatches(len(r.Batches)), drained, rebooted, r.UpToDate, blocked, skipped)
}

func (p printer) nextStep(r forecast.Rollout, b forecast.Blocked) string {
	switch planner.Reason(b.Reason) {
	case forecast.ReasonFailed:
		return "; run: " + p.Hints().Plugin("retry", r.Name)
	case planner.Ignored:
		return "; run: " + p.Hints().Plugin("node", "unignore", b.Nodes[0])
	case planner.NoAgent, planner.HostWorkUnavailable, planner.MaintenanceOpen, planner.NeedsRepair:
		return "; run: " + p.Hints().Plugin("why", b.Nodes[0])
	case planner.TaintNotTolerable:
		return "; add it to additionalTolerations"
	}
	return ""
}

// batches prints one row for the nodes of a batch that have the same work.
func (p printer) batches(batches []forecast.Batch) {
	table := session.NewColumns("COMPARTMENT", "BATCH", "NODES", "STAGES", "INTERRUPT", "DRAIN")
	table.Indent = "  "
	for _, b := range batches[:p.shown(len(batches))] {
		number := fmt.Sprint(b.Number)
		if b.Running {
			number += " (running)"
		}
		var order []string
		groups := map[string][]forecast.Node{}
		for _, n := range b.Nodes {
			key := fmt.Sprint(n.Work)
			if p.Output == session.Wide {
				key = n.Name
			}
			if groups[key] == nil {
				order = append(order, key)
			}
			groups[key] = append(groups[key], n)
		}
		for _, key := range order {
			nodes := groups[key]
			var names []string
			for _, n := range nodes {
				names = append(names, n.Name)
			}
			table.Add(b.Compartment, number, p.names(names), describeStages(nodes[0].Work), strings.Join(nodes[0].Interrupts, ", "), describeDrain(nodes))
		}
	}
	p.FitColumns(table)
	p.rest(len(batches))
}

func describeStages(w forecast.Work) string {
	var parts []string
	for _, pkg := range w.Packages {
		parts = append(parts, fmt.Sprintf("%s %s: %s", pkg.Name, pkg.Version, strings.Join(pkg.Stages, ", ")))
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, "; ")
}

func describeDrain(nodes []forecast.Node) string {
	switch {
	case !nodes[0].Drain:
		return "no"
	case nodes[0].Pods == nil:
		return "yes"
	}
	evicted := 0
	for _, n := range nodes {
		evicted += n.Pods.Evicted
	}
	return "yes, " + fleet.Count(evicted, "pod")
}

// podWaits describes the pods that drains would wait for, one line per cause.
func podWaits(r forecast.Rollout) (lines []string) {
	pods := map[string][]string{}
	for _, b := range r.Batches {
		for _, n := range b.Nodes {
			if n.Pods == nil {
				continue
			}
			for _, w := range n.Pods.Waits {
				pods[w.Message] = append(pods[w.Message], w.Pod+" on "+n.Name)
			}
		}
	}
	for _, message := range slices.Sorted(maps.Keys(pods)) {
		lines = append(lines, fmt.Sprintf("A drain would wait for %s: %s", session.Some(pods[message], maxNames), message))
	}
	return lines
}

func (p printer) rule(r forecast.Rule) {
	counts := map[string]int{}
	var rows [][]any
	for _, effect := range forecast.Effects {
		byCause := map[string][]string{}
		for _, n := range r.Nodes {
			if n.Effect == effect {
				counts[effect]++
				byCause[n.Why] = append(byCause[n.Why], n.Name)
			}
		}
		for _, why := range slices.Sorted(maps.Keys(byCause)) {
			rows = append(rows, []any{effect, len(byCause[why]), p.names(byCause[why]), why})
		}
	}
	p.line("%s selected: %d to taint with %s, %d to untaint, %d stay tainted, %d spared by its limit.", fleet.Count(r.Selected, "node"),
		counts[forecast.Taint], strings.Join(r.Taints, " and "), counts[forecast.Untaint], counts[forecast.Keep], counts[forecast.Spare])
	if len(rows) > 0 {
		table := session.NewColumns("EFFECT", "COUNT", "NODES", "WHY")
		table.Indent = "  "
		for _, row := range rows[:p.shown(len(rows))] {
			table.Add(row...)
		}
		fmt.Fprintln(p.Out)
		p.FitColumns(table)
		p.rest(len(rows))
		fmt.Fprintln(p.Out)
	}
	p.notes(r.Notes)
}
