package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// reasonOf returns the entry for the result of a check, or the zero Reason.
func reasonOf(result reportCheck, configured []config.Check) reasons.Reason {
	for _, c := range configured {
		if c.Settings.Name == result.Name {
			reason := slices.Concat(c.Kind.Reasons, probes.Common).Find(result.Reason)
			reason.Command = reason.Command.For(result.Name)
			return reason
		}
	}
	return reasons.Reason{}
}

// fixFor returns what to do about a reason, or "".
func fixFor(reason reasons.Reason) string {
	return reasons.Plain(text.Join("; ", reason.Fix(), text.Prefixed("to diagnose it, ", reason.Diagnosis), reason.Command.String()))
}

// otherFaults returns the faults of a run that follow the reported one, and name a part that no earlier one has.
func otherFaults(shown reportCheck, run health.Result, configured []config.Check) (others []reportCheck) {
	all := run.All()
	at := slices.IndexFunc(all, func(r health.Result) bool { return r.Reason == shown.Reason })
	if shown.Verdict != string(health.Fatal) && shown.Verdict != string(health.Degraded) {
		return nil
	}
	named := sets.New(shown.Subjects...)
	for _, r := range all[at+1:] {
		if named.HasAll(r.Subjects.List()...) || r.Verdict == health.Unknown {
			continue
		}
		named.Insert(r.Subjects.List()...)
		other := reportCheck{Name: shown.Name, Condition: shown.Condition, Verdict: string(health.Degraded), Reason: r.Reason, Message: health.Normalise(r.Message), Subjects: r.Subjects.List()}
		if r.Verdict == health.Fatal { // the check's severity may have lowered it
			other.Verdict = shown.Verdict
		}
		reason := reasonOf(other, configured)
		other.Class = string(reason.ClassAt(reasons.Severity(other.Verdict), 0))
		other.fix = fixFor(reason)
		others = append(others, other)
	}
	return others
}

// rows returns the checks, each followed by its other faults.
func (p checkReport) rows() (all []reportCheck) {
	for _, c := range p.Checks {
		all = append(append(all, c), c.Also...)
	}
	return all
}

// faults returns the checks that are fatal, and then those that are degraded.
func (p checkReport) faults() (faults []reportCheck) {
	for _, verdict := range []health.Verdict{health.Fatal, health.Degraded} {
		for _, c := range p.rows() {
			if c.Verdict == string(verdict) {
				faults = append(faults, c)
			}
		}
	}
	return faults
}

// adviceTables returns a table for each fault, with its parts and its fix.
func (p checkReport) adviceTables() string {
	var b strings.Builder
	field := func(label string, values ...string) {
		values = slices.DeleteFunc(values, func(value string) bool { return value == "" })
		if len(values) > 0 {
			fmt.Fprintf(&b, "%s:\t%s\n", label, oneLine(strings.Join(values, ", ")))
		}
	}
	for _, c := range p.faults() {
		b.WriteString("\n")
		field("Fault", c.Reason+" ("+c.Verdict+")")
		named := parts.Named(p.hardware, c.Subjects)
		for _, part := range named {
			field("Part", parts.Place(part), "serial "+cmp.Or(part.Serial, "unknown"))
			field("Model", part.Model)
		}
		if len(named) == 0 {
			field("Where", strings.Join(c.Subjects, ", "))
		}
		field("Fix", c.fix)
	}
	return b.String()
}

// oneLine keeps the text of a recording from passing for another field.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
