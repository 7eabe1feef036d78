package xid

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

//go:embed policy.yaml
var builtinPolicyYAML []byte

// Rule defines how a set of codes is handled. Its field names and values, including Says, are part of the key under
// which message counts are stored; see policy.key.
type Rule struct {
	Switch   bool          `key:"switch" doc:"the codes are NVSwitch codes (SXid)"`
	Codes    []int         `key:"codes" doc:"codes to which the rule applies; empty: all codes that no other rule lists"`
	Text     string        `key:"text" doc:"substring that the message must contain; empty: any message, except those that a rule with a text and action application matches"`
	Severity string        `key:"severity" doc:"effect on the node's health" oneof:"fatal,degraded,info"`
	Action   string        `key:"action" doc:"recommended recovery action" oneof:"application,reset,reboot,contact,replace"`
	Count    int           `key:"count" doc:"number of messages from one device that count as a fault; 0: one message; with severity degraded and action application, messages within 5 seconds are one crash and count once" min:"0" max:"1000"`
	Within   time.Duration `key:"within" doc:"time window for count; 0s: until the host reboots or the driver is reloaded" min:"0s"`
	Says     string        `key:"says" doc:"description of the error, shown in the check's message"`
}

// Values of Severity and Action.
const (
	fatal    = "fatal"
	degraded = "degraded"
	info     = "info"

	application = "application"
	reset       = "reset"
	reboot      = "reboot"
	contact     = "contact"
	replace     = "replace"
)

// Validate reports missing fields and codes that are out of range.
func (r *Rule) Validate(report func(what, allowed string, keys ...string)) {
	if r.Severity == "" {
		report("is required", "fatal, degraded or info", "severity")
	}
	if r.Action == "" && r.Severity != info {
		report("is required", "application, reset, reboot, contact or replace", "action")
	}
	for i, code := range r.Codes {
		if code < 0 || code > maxCode {
			report(fmt.Sprintf("%d is not a valid code", code), fmt.Sprintf("an integer from 0 to %d", maxCode), fmt.Sprintf("codes[%d]", i))
		}
	}
}

// maxCode is the highest code that a rule may list.
const maxCode = 99999

// policy is a list of rules. Rules that list a code apply to it. Rules without codes apply to all other codes.
type policy []Rule

// loadBuiltinPolicy parses the embedded policy.yaml once. A test verifies that it is valid. Callers must not modify the result.
var loadBuiltinPolicy = sync.OnceValues(func() (policy, error) {
	var read struct {
		Rules []Rule `key:"rules"`
	}
	d := strictyaml.NewDecoder("policy.yaml")
	if root := d.Document(builtinPolicyYAML); root != nil {
		d.Mapping(root, "", strictyaml.Fields(&read))
	}
	d.Validate(&read)
	return read.Rules, d.Err()
})

// withOverrides returns a policy in which others replace the rules for the codes that they list.
func (p policy) withOverrides(others []Rule) policy {
	all := slices.Clone(others)
	for _, r := range p {
		generic := len(r.Codes) == 0
		r.Codes = slices.DeleteFunc(slices.Clone(r.Codes), func(code int) bool {
			return slices.ContainsFunc(others, func(o Rule) bool { return o.Switch == r.Switch && slices.Contains(o.Codes, code) })
		})
		replaced := generic && slices.ContainsFunc(others, func(o Rule) bool { return o.Switch == r.Switch && len(o.Codes) == 0 })
		if len(r.Codes) > 0 || generic && !replaced {
			all = append(all, r)
		}
	}
	return all
}

// split returns a policy with one rule per code, except for rules that count several codes together. Overriding one
// code then does not reset the stored counts of other codes.
func (p policy) split() policy {
	var all policy
	for _, r := range p {
		if r.Count > 1 || len(r.Codes) < 2 {
			all = append(all, r)
			continue
		}
		for _, code := range r.Codes {
			one := r
			one.Codes = []int{code}
			all = append(all, one)
		}
	}
	return all
}

// matches reports whether the rule at the given index applies to an event. Rules that list the event's code take
// precedence over rules without codes.
func (p policy) matches(rule int, e event) bool {
	r := &p[rule]
	if r.Switch != e.isSwitch || !strings.Contains(e.text, r.Text) {
		return false
	}
	if slices.Contains(r.Codes, e.code) {
		return r.Text != "" || !p.blamesApplication(e)
	}
	if len(r.Codes) > 0 {
		return false
	}
	for i := range p {
		if p[i].Switch == e.isSwitch && slices.Contains(p[i].Codes, e.code) {
			return false
		}
	}
	return true
}

// blamesApplication reports whether a rule attributes an event to an application by its text.
func (p policy) blamesApplication(e event) bool {
	for i := range p {
		if r := &p[i]; r.Text != "" && r.Action == application && r.Switch == e.isSwitch && slices.Contains(r.Codes, e.code) && strings.Contains(e.text, r.Text) {
			return true
		}
	}
	return false
}
