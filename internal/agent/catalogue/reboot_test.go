package catalogue_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/kernel"
)

// rebootChecks returns the checks named reboot-required in a configuration with one entry.
func rebootChecks(entry string) ([]config.Check, error) {
	c, err := config.Parse("f.yaml", []byte("checks: ["+entry+"]"), catalogue.Kinds())
	return slices.DeleteFunc(c.Checks, func(c config.Check) bool { return c.Settings.Name != kernel.Reboot.Name }), err
}

func TestRebootRequiredNeverChangesTheStatusOfACondition(t *testing.T) {
	configured, err := rebootChecks("")
	if err != nil {
		t.Fatal(err)
	}
	_, checks := catalogue.Build(configured, probes.Env{})
	for _, result := range []health.Result{{Verdict: health.Degraded, Reason: kernel.RebootRequired}, {Verdict: health.Unknown, Reason: health.ReasonTimeout}} {
		engine := health.NewEngine(checks)
		engine.Observe(kernel.Reboot.Name, result, time.Now())
		if r := engine.Report(); r.Counts.Degraded != 1 || slices.ContainsFunc(r.Conditions, func(c health.Condition) bool { return c.Status != health.StatusTrue }) {
			t.Errorf("%s: got %+v", result.Reason, r)
		}
	}
}

// Earlier releases had no such check, so users may have given its name to their own.
func TestCustomCheckReplacesRebootRequired(t *testing.T) {
	checks, err := rebootChecks("{name: reboot-required, kind: file, path: /run/reboot-required, state: absent}")
	if err != nil || len(checks) != 1 || checks[0].Kind.Name != "file" {
		t.Errorf("got %+v, %v", checks, err)
	}
}

func TestOptionsOfRebootRequired(t *testing.T) {
	for options, want := range map[string]string{
		"command: [needs-restarting, -r], exitCode: 1": "",
		"command: [/bin/sentinel], exitCode: 0":        "",
		"file: /run/reboot-needed":                     "",
		"command: [needs-restarting, -r]":              "needs exitCode",
		"exitCode: 1":                                  "without command",
		"command: [bin/sentinel], exitCode: 0":         "absolute path",
		"file: reboot-needed":                          "absolute",
	} {
		if _, err := rebootChecks("{name: reboot-required, " + options + "}"); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}
