package strictyaml

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"go.yaml.in/yaml/v3"
)

// Error is one validation error in a configuration.
type Error struct {
	// Where is the location of the value: "FILE", "FILE:LINE", "environment NAME" or "flag --NAME".
	Where string
	// Key is the key path, e.g. "heartbeat.interval". It is empty if the error concerns the whole file.
	Key string
	// Problem describes what is wrong. It is printed after the key.
	Problem string
	// Allowed describes the valid values. It can be empty.
	Allowed string

	line int
}

func (f Error) String() string {
	text := f.Where + ": "
	if f.Key != "" {
		text += f.Key + ": "
	}
	text += f.Problem
	if f.Allowed != "" {
		text += " (allowed: " + f.Allowed + ")"
	}
	return text
}

// Errors lists all validation errors of a configuration. It is never empty when returned as an error. Its message has
// one line per error.
type Errors []Error

func (f Errors) Error() string {
	lines := make([]string, 0, len(f))
	for _, e := range f {
		lines = append(lines, e.String())
	}
	return strings.Join(lines, "\n")
}

// location identifies where a value was set.
type location struct {
	where string
	line  int
}

func (d *Decoder) at(line int) location {
	if d.inline {
		return location{where: d.file}
	}
	return location{where: fmt.Sprintf("%s:%d", d.file, line), line: line}
}

// maxErrors is the number of errors that a Decoder stores. Further errors are only counted.
const maxErrors = 100

func (d *Decoder) addError(at location, key, problem, allowed string) {
	if len(d.errs) >= maxErrors {
		d.omitted++
		return
	}
	d.errs = append(d.errs, Error{Where: at.where, Key: key, Problem: problem, Allowed: allowed, line: at.line})
}

// Warn records a warning about node n.
func (d *Decoder) Warn(n *yaml.Node, what string) {
	d.warnings = append(d.warnings, d.at(n.Line).where+": "+what)
}

// Warnings returns the warnings found so far, each with its location.
func (d *Decoder) Warnings() []string { return d.warnings }

// Count returns the number of errors found so far.
func (d *Decoder) Count() int { return len(d.errs) + d.omitted }

// Err returns the errors found so far as Errors, or nil if there are none. Errors in the file come first, sorted by
// line, followed by those from other sources.
func (d *Decoder) Err() error {
	if len(d.errs) == 0 {
		return nil
	}
	var errs Errors
	for _, f := range d.errs {
		if !slices.Contains(errs, f) { // a value can be set more than once, which repeats its error
			errs = append(errs, f)
		}
	}
	slices.SortStableFunc(errs, func(a, b Error) int {
		return cmp.Compare(uint(a.line-1), uint(b.line-1)) // errors without a line sort last
	})
	if d.notJSON != nil {
		errs = append(errs, Error{Where: d.file, Problem: "not valid JSON: " + d.notJSON.Error()})
	}
	if d.omitted > 0 {
		errs = append(errs, Error{Where: d.file, Problem: fmt.Sprintf("and %d more errors", d.omitted)})
	}
	return errs
}

// AddErrorAt records an error that involves the keys at paths. Its location is that of the first key set outside the
// file, otherwise that of the first key set in the file, otherwise the whole file.
func (d *Decoder) AddErrorAt(problem, allowed string, paths ...string) {
	key, at := d.locate("", paths)
	d.addError(at, key, problem, allowed)
}

// AddErrorFrom records an error about a whole source. where has the format of Error.Where.
func (d *Decoder) AddErrorFrom(where, problem, allowed string) {
	d.addError(location{where: where}, "", problem, allowed)
}

// WithSource calls decode and attributes the values that it decodes to where, which has the format of Error.Where.
func (d *Decoder) WithSource(where string, decode func()) {
	file, inline := d.file, d.inline
	d.file, d.inline = where, true
	decode()
	d.file, d.inline = file, inline
}

// CopyLocation sets the location of path to that of the key path from.
func (d *Decoder) CopyLocation(path, from string) { d.locations[path] = d.locations[from] }

// Source returns where a key was set, in the format of Error.Where. It returns "" if the key was not set.
func (d *Decoder) Source(path string) string { return d.locations[path].where }

// Closest returns the candidate that is most similar to a mistyped name, or "" if none is similar.
func Closest(name string, candidates []string) string {
	const maxLength = 64 // longer names are slow to compare and match nothing
	if len(name) > maxLength {
		return ""
	}
	best, distance := "", 3
	if len(name) < 6 {
		distance = 2
	}
	for _, c := range candidates {
		if strings.EqualFold(name, c) {
			return c
		}
		if n := levenshtein.ComputeDistance(strings.ToLower(name), strings.ToLower(c)); n < distance {
			best, distance = c, n
		}
	}
	return best
}

// Unknown returns the error text for a name that is not in known. It suggests a similar name if there is one.
func Unknown(kind, name string, known []string) string {
	text := fmt.Sprintf("unknown %s %s", kind, quote(name))
	if guess := Closest(name, known); guess != "" {
		text += fmt.Sprintf("; did you mean %q?", guess)
	}
	return text
}

// quote quotes a value for an error message, and truncates it if it is long.
func quote(s string) string {
	const maximum = 60
	if r := []rune(s); len(r) > maximum {
		return fmt.Sprintf("%q…", string(r[:maximum]))
	}
	return fmt.Sprintf("%q", s)
}
