package command

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/text"
)

// writerFor returns the report writer for an output format.
func writerFor(output string) (func(io.Writer, checkReport) error, error) {
	switch output {
	case "table":
		return func(w io.Writer, p checkReport) error { return writeTable(w, p, false) }, nil
	case "wide":
		return func(w io.Writer, p checkReport) error { return writeTable(w, p, true) }, nil
	case "json":
		return writeJSON, nil
	case "yaml":
		return writeYAML, nil
	default:
		return nil, fmt.Errorf("flag --output: unknown format %q (allowed: table, wide, json, yaml)", output)
	}
}

func writeJSON[T any](w io.Writer, p T) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(p)
}

func writeYAML(w io.Writer, p checkReport) error {
	var document yaml.Node
	if err := document.Encode(p); err != nil {
		return err
	}
	return writeYAMLNode(w, &document)
}

// writeTable puts the message last, because only it can be long. Most hosts have many checks that do not apply, so
// these are shown only if all is true. So are, on a terminal, the passing checks of a recording that has a fault.
func writeTable(w io.Writer, p checkReport, all bool) error {
	var rows strings.Builder
	rows.WriteString("CHECK\tCONDITION\tVERDICT\tREASON\tMESSAGE\n")
	hint := ""
	onTerminal := terminal.Width(w) > 0
	onlyFaults := onTerminal && p.replayed && len(p.faults()) > 0
	for _, c := range p.rows() {
		minor := c.Verdict == string(health.NotApplicable) || onlyFaults && c.Reason == health.ReasonOK
		if minor && !all {
			hint = " (-o wide shows them)"
			continue
		}
		fmt.Fprintf(&rows, "%s\t%s\t%s\t%s\t%s\n", c.Name, c.Condition, c.Verdict, c.Reason, c.Message)
	}
	if onTerminal || p.replayed {
		rows.WriteString(p.adviceTables())
	}
	if p.replayed && p.hardware != nil && p.hardware.System.Model != "" {
		fmt.Fprintf(&rows, "\nRecorded on: %s", oneLine(systemLine(p.hardware.System, false)))
	}
	fmt.Fprintf(&rows, "\n%s%s\n", p.summary(), hint)
	if p.logMayHideFault() {
		fmt.Fprintln(&rows, damageAdvice(*p.KernelLog))
	}
	return terminal.Print(w, rows.String())
}

// summary returns the report in one line, such as "unhealthy: 1 fatal, 1 ok, 1 not applicable".
func (p checkReport) summary() string {
	var parts []string
	for _, c := range []struct {
		n    int
		word string
	}{
		{p.Counts.Fatal, "fatal"}, {p.Counts.Unknown, "unknown"}, {p.Counts.Degraded, "degraded"},
		{p.Counts.OK, "ok"}, {p.Counts.NotApplicable, "not applicable"},
	} {
		if c.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", c.n, c.word))
		}
	}
	if len(parts) == 0 {
		parts = []string{"no checks"}
	}
	var silenced []string
	for _, c := range p.Checks {
		if strings.HasPrefix(c.Message, health.SilencedPrefix) {
			silenced = append(silenced, c.Reason)
		}
	}
	return strings.ToLower(p.Status) + ": " + strings.Join(parts, ", ") + text.Prefixed("; "+health.SilencedPrefix, strings.Join(silenced, ", "))
}

// describeDamage counts the lines of a saved log that may hide a fault.
func describeDamage(s kmsg.Summary) string {
	var parts []string
	if s.NotUnderstood > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d lines not understood (first: line %d)", s.NotUnderstood, s.Lines, s.FirstNotUnderstood))
	}
	if s.CutOff > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d lines cut off (first: line %d)", s.CutOff, s.Lines, s.FirstCutOff))
	}
	return strings.Join(parts, " and ")
}

func damageAdvice(s kmsg.Summary) string {
	return describeDamage(s) + ", which can hide faults; " + kmsg.SaveAdvice
}
