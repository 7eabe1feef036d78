// Package reasons defines the types with which Fettle's components declare the reasons that they publish.
//
// Reasons are part of the API: dashboards, alerts and remediation rules match on them. Each reason is declared once, in
// a table next to the code that uses it, and is never renamed. The documentation is generated from these tables. This
// package does not depend on any component.
package reasons

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Severity determines how a reason affects its condition.
type Severity string

const (
	// Info produces an event or a metric and does not change any condition.
	Info Severity = "info"
	// Degraded keeps the condition True, with this reason.
	Degraded Severity = "degraded"
	// Fatal sets the condition to False: the node should get no new pods.
	Fatal Severity = "fatal"
	// Unknown sets the condition to Unknown: the state could not be determined.
	Unknown Severity = "unknown"
)

// Reason describes one reason that a component can publish.
type Reason struct {
	// Name is UpperCamelCase, as conditions require.
	Name string `json:"name,omitempty"`
	// Severity determines the verdict of a check that reports this reason.
	Severity Severity `json:"severity,omitempty"`
	// Class is required for each fatal or degraded reason of a check that examines hardware.
	Class Class `json:"class,omitempty"`
	// Closes is true for a fault that is not hardware, but keeps pods from running and needs no pod for its fix.
	Closes bool `json:"closes,omitempty"`
	// StaysOpen is why a fatal reason closes no node in service, as a lower-case clause.
	StaysOpen string `json:"-"`
	// Grace is how long a fault must last before Class applies, because a sound node can have it briefly.
	Grace time.Duration `json:"grace,omitempty"`
	// Driver is empty if no driver can explain the reason.
	Driver Driver `json:"driver,omitempty"`
	// OutlivesReboot is true if a reboot hides the fault but cannot cure it. The agent then remembers it.
	OutlivesReboot bool `json:"outlivesReboot,omitempty"`
	// Lasts is empty if the fault can end with its cause, which may be outside the node.
	Lasts Lifetime `json:"lasts,omitempty"`
	// HangsJobs is true for a fault that needs service, but on which a running job may hang instead of ending.
	HangsJobs bool `json:"hangsJobs,omitempty"`
	// Reach limits the jobs that a repair evicts.
	Reach Reach `json:"reach,omitempty"`
	// AllGPUs is true if a fault that names no GPU stops all of them.
	AllGPUs bool `json:"-"`
	// Shortage is true for a degraded result about missing devices.
	Shortage bool `json:"shortage,omitempty"`
	// WithholdsGPUs is true if working GPUs may not be offered to pods.
	WithholdsGPUs bool `json:"withholdsGPUs,omitempty"`
	// Description explains what the reason means, as a lower-case clause.
	Description string `json:"-"`
	// Diagnosis is how to confirm the fault or find its cause, if that is separate from the action.
	Diagnosis string `json:"diagnosis,omitempty"`
	// Remedy is what to try first. The plugin leaves it out when a repair has tried its step.
	Remedy Remedy `json:"remedy,omitzero"`
	// Action is what a person does if there is no remedy, or if it has failed. For hardware, it addresses the technician.
	Action string `json:"action,omitempty"`
	// Command is the only field that may have a command of Fettle.
	Command Command `json:"command,omitzero"`
	// External is true if the usual cause is outside what the check tests, such as a server that all nodes use. Such a
	// failure does not count towards flapping.
	External bool `json:"-"`
}

// MayHangJobs reports whether a running job may never end because of the fault. What keeps new pods from running can also stop
// those that have started.
func (r Reason) MayHangJobs() bool { return r.Class == Broken || r.Closes || r.HangsJobs }

// maxNameLength is the maximum length of a reason name, in bytes.
const maxNameLength = 63

var upperCamelCase = regexp.MustCompile(`^[A-Z][A-Za-z0-9]*$`)

// IsValidName reports whether name is UpperCamelCase and within the length limit.
func IsValidName(name string) bool {
	return len(name) <= maxNameLength && upperCamelCase.MatchString(name)
}

var markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)

// Plain returns a description or an action without the Markdown of the reference pages.
func Plain(markdown string) string {
	return strings.ReplaceAll(markdownLink.ReplaceAllString(markdown, "$1"), "`", "")
}

// Table lists all reasons of one check or component.
type Table []Reason

// Find returns the reason with the given name. An undeclared name is a programming error, which the tests of each table
// catch. To make it visible, Find returns a fatal entry that describes the error.
func (t Table) Find(name string) Reason {
	for _, r := range t {
		if r.Name == name {
			return r
		}
	}
	return Reason{Name: name, Severity: Fatal, Description: fmt.Sprintf("undeclared reason %q", name)}
}

// Has reports whether the table declares the name.
func (t Table) Has(name string) bool {
	for _, r := range t {
		if r.Name == name {
			return true
		}
	}
	return false
}

// External returns the names of the reasons that have External set.
func (t Table) External() []string {
	var names []string
	for _, r := range t {
		if r.External {
			names = append(names, r.Name)
		}
	}
	return names
}
