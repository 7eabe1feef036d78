package config

import (
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Silence is the spec of a Silence without its nodes.
type Silence struct {
	Reason  string    `key:"reason" doc:"reason of the fault, e.g. FanFailed, or one of its codes, e.g. Xid119; required"`
	Part    string    `key:"part" doc:"the only part to silence, e.g. FAN3, a PCI address or a serial number; empty: all"`
	Check   string    `key:"check" doc:"the only check to silence; empty: all that report the reason"`
	Expires Timestamp `key:"expires" doc:"when the fault counts again; required"`
	Author  string    `key:"author" doc:"who to ask about the silence"`
	Comment string    `key:"comment" doc:"why the fault is harmless"`
}

// Timestamp is a time in the form of RFC 3339, or a date, which means its start in UTC.
type Timestamp string

// UnmarshalText validates a Timestamp.
func (t *Timestamp) UnmarshalText(text []byte) error {
	if Timestamp(text).time().IsZero() {
		return errors.New("is not a valid time")
	}
	*t = Timestamp(text)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (Timestamp) Allowed() string { return "a time or a date, e.g. 2036-12-23T00:00:00Z" }

func (t Timestamp) String() string { return string(t) }

// time returns zero if t is not valid.
func (t Timestamp) time() time.Time {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if parsed, err := time.Parse(layout, string(t)); err == nil {
			return parsed
		}
	}
	return time.Time{}
}

// appliesTo reports whether a check can report the fault of a silence.
func (s Silence) appliesTo(c Check) bool {
	table := c.Kind.Reasons
	if provider, ok := c.Options.(probes.ReasonProvider); ok {
		table = slices.Concat(table, provider.CustomReasons())
	}
	isNamed := s.Check == "" || s.Check == c.Settings.Name
	isFault := table.Has(s.Reason) && table.Find(s.Reason).Urgency() > 0
	isCode := c.Kind.Name == reasons.XidCheck && reasons.IsCode(s.Reason)
	return isNamed && (isFault || isCode)
}

// Validate rejects a silence without a reason or an end.
func (s Silence) Validate(report func(problem, allowed string, keys ...string)) {
	if s.Reason == "" {
		report("is required", "the reason of a fault, e.g. FanFailed", "reason")
	}
	if s.Expires == "" {
		report("is required", s.Expires.Allowed(), "expires")
	}
}

func (c Config) validateSilences(report func(problem, allowed string, keys ...string)) {
	for i, s := range c.Silences {
		if s.Reason == "" || slices.ContainsFunc(c.Checks, s.appliesTo) {
			continue
		}
		problem := fmt.Sprintf("no check reports the fault %q", s.Reason)
		if s.Check != "" {
			problem = fmt.Sprintf("no check named %q reports the fault %q", s.Check, s.Reason)
		}
		report(problem, "a fatal or degraded reason, as nodeagent status shows it, or a code such as Xid119", fmt.Sprintf("silences[%d].reason", i))
	}
}

// assignSilences gives each check its silences.
func (c *Config) assignSilences() {
	for _, s := range c.Silences {
		fault := fettlev1alpha1.SilencedFault{Reason: s.Reason, Part: s.Part, Check: s.Check, Expires: metav1.NewTime(s.Expires.time())}
		for i := range c.Checks {
			if s.appliesTo(c.Checks[i]) {
				c.Checks[i].Silences = append(c.Checks[i].Silences, fault)
			}
		}
	}
}

// ExpiredSilences returns a note for each silence that has no effect any more.
func (c Config) ExpiredSilences(now time.Time) (notes []string) {
	for i, s := range c.Silences {
		if !now.Before(s.Expires.time()) {
			notes = append(notes, fmt.Sprintf("silences[%d].expires: the silence of %s expired at %s; extend it or remove it", i, s.Reason, s.Expires))
		}
	}
	return notes
}
