package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Check is the configuration of one check.
type Check struct {
	Kind     probes.Kind
	Settings CheckSettings
	// Options is a pointer to the kind's options, as Kind.Build expects it.
	Options any
	// Translated is true if the check comes from a file in npdConfigs.
	Translated bool
	// Silences are the entries of Config.Silences for this check.
	Silences []fettlev1alpha1.SilencedFault
}

// CheckSettings are the keys that every check has.
type CheckSettings struct {
	Name             string          `key:"name" doc:"name of the built-in check to configure, or of the check to create; required" default:"none"`
	Kind             string          `key:"kind" doc:"template from which the check is created; a built-in check is its own kind" default:"the check's name"`
	Condition        ConditionType   `key:"condition" doc:"node condition type that the check affects; every check also affects fettle.dev/Healthy, and that type selects no other" default:"depends on the kind"`
	Disabled         bool            `key:"disabled" doc:"do not run the check"`
	DryRun           bool            `key:"dryRun" doc:"run the check and show its result, without affecting any condition"`
	Severity         health.Severity `key:"severity" doc:"worst effect of the check: fatal makes its condition False, degraded leaves it True and keeps new jobs off only for reasons that need service, info only shows the result" oneof:"fatal,degraded,info"`
	Interval         time.Duration   `key:"interval" doc:"time between runs; while a threshold is being counted, runs are one second apart unless the kind sets another time" min:"1s" max:"744h" default:"depends on the kind"`
	Timeout          time.Duration   `key:"timeout" doc:"time limit of one run" min:"10ms" default:"depends on the kind"`
	FailureThreshold int             `key:"failureThreshold" doc:"consecutive runs that are not ok before the check is unhealthy" min:"1" max:"10" default:"depends on the kind"`
	SuccessThreshold int             `key:"successThreshold" doc:"consecutive ok runs before the check is healthy again" min:"1" max:"10" default:"depends on the kind"`
	MinHold          time.Duration   `key:"minHold" doc:"minimum time that an unhealthy check stays unhealthy; consumers of conditions usually have their own delay" min:"0s" max:"24h"`
	Flapping         Flapping        `key:"flapping" doc:"when a check changes too often to be trusted"`
	StaleAfter       time.Duration   `key:"staleAfter" doc:"how long a verdict stays valid without a finished run; 0s: no limit" min:"0s" max:"2400h" default:"3 × interval + timeout"`
	Clearing         health.Clearing `key:"clearing" doc:"what clears a fatal verdict: looks means passing runs, reboot means passing runs after a reboot; changing the check's options resets it and reports a latched fault as lost" oneof:"looks,reboot" default:"depends on the kind"`
	DependsOn        []string        `key:"dependsOn" doc:"prerequisite checks; while one is fatal or unknown, this check reports no fault of its own" default:"depends on the kind"`

	// mayOverrun allows a run to take longer than the interval, as node-problem-detector does. The next run waits for
	// it.
	mayOverrun bool
}

// Flapping defines when a check counts as flapping: its verdict, or its reason alone, changes Changes times in the
// period Within.
type Flapping struct {
	Changes int           `key:"changes" doc:"number of changes of the verdict, or of the reason alone, that count as flapping; 0: no limit" min:"0" max:"100"`
	Within  time.Duration `key:"within" doc:"period in which changes are counted" min:"1s" max:"24h"`
}

// Validate rejects a limit so low that any single failure would reach it.
func (f Flapping) Validate(report func(problem, allowed string, keys ...string)) {
	if f.Changes == 1 || f.Changes == 2 {
		report(fmt.Sprintf("%d is too low: one failure and its recovery would count as flapping", f.Changes), "0, or from 3 to 100", "changes")
	}
}

// kubeletTypes are the kubelet's condition types. They would be rejected anyway because they have no domain, but this
// list allows a clearer error.
var kubeletTypes = []string{"Ready", "MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"}

// ConditionType is a Node condition type that the agent may publish: a qualified name outside the Kubernetes domains.
type ConditionType string

// UnmarshalText rejects types that belong to other components or that the API server would not accept.
func (t *ConditionType) UnmarshalText(text []byte) error {
	name := string(text)
	if slices.Contains(kubeletTypes, name) {
		return errors.New("is reserved for the kubelet")
	}
	domain, _, found := strings.Cut(name, "/")
	switch {
	case !found:
		return errors.New("has no domain")
	case len(validation.IsQualifiedName(name)) > 0:
		return errors.New("is not a qualified name")
	case inDomain(domain, "kubernetes.io"), inDomain(domain, "k8s.io"):
		return errors.New("is in a domain reserved for Kubernetes")
	}
	*t = ConditionType(name)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (ConditionType) Allowed() string {
	return "DOMAIN/Name, e.g. fettle.dev/StorageReady or example.com/RaidHealthy; the default admission policy lets agents write only fettle.dev types"
}

func inDomain(domain, of string) bool { return domain == of || strings.HasSuffix(domain, "."+of) }

// Validate checks the constraints between interval, timeout and staleAfter.
func (c CheckSettings) Validate(report func(problem, allowed string, keys ...string)) {
	if c.Timeout >= c.Interval && !c.mayOverrun {
		report(fmt.Sprintf("the timeout %s is not shorter than the interval %s", c.Timeout, c.Interval), "interval > timeout", "timeout", "interval")
	}
	if minimum := c.Interval + c.Timeout; c.StaleAfter != 0 && c.StaleAfter < minimum {
		report(fmt.Sprintf("the verdict would become stale after %s, before the next run is due to finish", c.StaleAfter), fmt.Sprintf("0s, or at least interval + timeout, which is %s", minimum), "staleAfter", "interval", "timeout")
	}
}

// Thresholds returns the thresholds for the health engine.
func (c CheckSettings) Thresholds() health.Thresholds {
	return health.Thresholds{Failure: c.FailureThreshold, Success: c.SuccessThreshold}
}

// ConditionTypes returns the sorted condition types that the checks affect. It ignores disabled and dry-run checks.
func (c *Config) ConditionTypes() []string {
	var types []string
	for _, check := range c.Checks {
		if s := check.Settings; !s.Disabled && !s.DryRun && s.Condition != "" {
			types = append(types, string(s.Condition))
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// newCheck returns a check with the defaults of its kind.
func newCheck(k probes.Kind, name string) Check {
	clearing := k.Clearing
	if clearing == "" {
		clearing = health.ClearByRuns
	}
	return Check{
		Kind: k,
		Settings: CheckSettings{
			Name: name, Kind: k.Name, Condition: ConditionType(k.Condition), Severity: cmp.Or(k.Severity, health.SeverityFatal),
			Interval: k.Interval, Timeout: k.Timeout,
			FailureThreshold: k.Thresholds.Failure, SuccessThreshold: k.Thresholds.Success,
			Flapping: Flapping{Changes: 6, Within: 30 * time.Minute},
			Clearing: clearing, DependsOn: k.DependsOn,
		},
		Options: k.NewOptions(),
	}
}

// setDerivedDefaults sets the defaults that depend on other keys or on which checks exist. isSet reports whether a key
// path was configured.
func (c *Config) setDerivedDefaults(isSet func(path string) bool) {
	c.Work.setDerivedDefaults(c.StateDir, isSet)
	for i := range c.Checks {
		s := &c.Checks[i].Settings
		at := checkPath(s.Name)
		if !isSet(at + ".staleAfter") {
			s.StaleAfter = 3*s.Interval + s.Timeout
		}
		if other := c.check(c.Checks[i].Kind.OffWith); other != nil && !isSet(at+".disabled") {
			s.Disabled = other.Settings.Disabled
		}
		if isSet(at + ".dependsOn") {
			continue
		}
		var existing []string
		for _, name := range s.DependsOn {
			if c.check(name) != nil {
				existing = append(existing, name)
			}
		}
		s.DependsOn = existing
	}
}

// byName indexes the checks by name. The pointers are valid until a check is added.
func (c *Config) byName() map[string]*Check {
	all := make(map[string]*Check, len(c.Checks))
	for i := range c.Checks {
		all[c.Checks[i].Settings.Name] = &c.Checks[i]
	}
	return all
}

// check returns the check with the given name, or nil.
func (c *Config) check(name string) *Check {
	for i := range c.Checks {
		if c.Checks[i].Settings.Name == name {
			return &c.Checks[i]
		}
	}
	return nil
}
