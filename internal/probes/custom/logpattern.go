package custom

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// LogMatched is the reason reported by log-pattern checks.
const LogMatched = "LogPatternMatched"

// logReasons are part of the public API.
var logReasons = reasons.Table{
	{Name: LogMatched, Severity: reasons.Fatal, Description: "the log contains messages that match a configured pattern", Action: "see the message, or contact the owner of the check"},
	kernellog.UnreadableReason,
}

// PatternOptions are the options that all kinds of log pattern checks share.
type PatternOptions struct {
	Pattern  Pattern       `key:"pattern" doc:"regular expression to match against messages; an optional group (?P<object>…) names the affected object, and each object is counted separately"`
	Except   Pattern       `key:"except" doc:"ignore messages that match this regular expression; empty: ignore none"`
	Ends     Pattern       `key:"ends" doc:"a message that matches this regular expression clears the fault, or only that of the object in its group named object; empty: no message clears it"`
	Count    int           `key:"count" doc:"number of matching messages that count as a fault" min:"1" max:"1000"`
	Within   time.Duration `key:"within" doc:"time window for count; the fault clears when the window has fewer messages; 0s: the fault lasts until the host reboots" min:"0s"`
	Reason   Reason        `key:"reason" doc:"custom reason to report; empty: LogPatternMatched"`
	Undo     Pattern       `key:"undo" doc:"a message that matches this regular expression cancels one counted message; empty: none does"`
	Lines    int           `key:"lines" doc:"match this many of the latest messages together, joined by newlines; the match must reach the end of the newest" min:"1" max:"100"`
	Trim     bool          `key:"trim" doc:"remove white space around each message before matching"`
	Lookback time.Duration `key:"lookback" doc:"ignore messages that are older than this when the check starts; 0s: read the whole boot" min:"0s"`
	Delay    time.Duration `key:"delay" doc:"ignore messages from this long after the boot" min:"0s"`
}

func defaultPatternOptions() PatternOptions { return PatternOptions{Count: 1, Lines: 1} }

// LogPatternOptions configures a log-pattern check.
type LogPatternOptions struct {
	PatternOptions
	kernellog.ProcessesOption
}

// Validate reports missing or conflicting options.
func (o PatternOptions) Validate(report func(what, allowed string, keys ...string)) {
	if o.Pattern == "" {
		report("is required", o.Pattern.Allowed(), "pattern")
	}
	if o.Ends != "" && strings.Contains(string(o.Ends), "<object>") && !strings.Contains(string(o.Pattern), "<object>") {
		report("has a group named object, but pattern does not", "a group named object in both, or only in pattern", "ends", "pattern")
	}
	o.Reason.validate(logReasons, report)
}

// CustomReasons returns the user-defined reason, if any.
func (o PatternOptions) CustomReasons() reasons.Table { return o.Reason.table() }

// rule returns the rule for a check that starts at this time since boot.
func (o PatternOptions) rule(start time.Duration) tally.Rule {
	r := tally.Rule{Reason: LogMatched, Pattern: tally.NewPattern(string(o.Pattern)), Count: o.Count, Within: o.Within, Trim: o.Trim, NotBefore: o.Delay}
	r.Texts = literalPrefix(r.Pattern.String())
	if o.Lines > 1 {
		r.Lines, r.Texts, r.Pattern = o.Lines, nil, tally.NewPattern("(?:"+string(o.Pattern)+`)\z`)
	}
	if o.Lookback > 0 {
		r.NotBefore = max(r.NotBefore, start-o.Lookback)
	}
	if o.Except != "" {
		r.Except = tally.NewPattern(string(o.Except))
	}
	if o.Ends != "" {
		r.Ends = &tally.Rule{Pattern: tally.NewPattern(string(o.Ends)), Texts: literalPrefix(string(o.Ends))}
	}
	if o.Undo != "" {
		r.Undo = &tally.Rule{Pattern: tally.NewPattern(string(o.Undo))}
	}
	return r
}

// result returns the result for the active faults, of which there must be one. writer names who logged them.
func (o PatternOptions) result(writer string, faults []tally.Fault) health.Result {
	var objects []string
	for _, f := range faults {
		if f.Object != "" {
			objects = append(objects, f.Object)
		}
	}
	message := fmt.Sprintf("%s logged %q", writer, faults[0].Text)
	if len(objects) > 0 {
		message = strings.Join(objects, ", ") + ": " + message
	}
	return o.Reason.override(probes.ResultFor(logReasons, LogMatched, "%s", message).About(kernellog.SubjectsOf(faults)...), LogMatched)
}

// literalPrefix returns the literal text that starts every match of pattern, for use as a prefilter. It returns nil if
// there is no usable prefix.
func literalPrefix(pattern string) []string {
	unanchored, err := regexp.Compile(strings.TrimPrefix(pattern, "^"))
	if err != nil { // the anchor has a quantifier, as in ^*error
		return nil
	}
	prefix, _ := unanchored.LiteralPrefix()
	if strings.ContainsFunc(prefix, func(r rune) bool { return r < ' ' || r == '\\' || r > '~' }) || len(prefix) < minLiteralLength {
		return nil
	}
	return []string{prefix}
}

// minLiteralLength is the length in bytes of the shortest prefix that is useful as a prefilter.
const minLiteralLength = 4

// LogPattern is the "log-pattern" check kind. It reports kernel log messages that match a user-defined pattern.
//
// It follows the log in the same way as kernel-log. A pattern that starts with at least four literal characters is very
// cheap. Any other pattern is evaluated against every message.
var LogPattern = probes.Define(probes.Kind{
	Name:        "log-pattern",
	Condition:   "fettle.dev/KernelReady",
	Description: "Watches the kernel log for messages that match a pattern.",
	Reads:       "/dev/kmsg, or syslog(2) if that is not accessible",
	Needs:       "CAP_SYSLOG",
	Costs:       "little if the pattern starts with four literal characters; otherwise one match per log record",
	Reasons:     logReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	Template:    true,
	Replayable:  true,
}, func() LogPatternOptions { return LogPatternOptions{PatternOptions: defaultPatternOptions()} }, func(env probes.Env, o LogPatternOptions) probes.Probe {
	var start time.Duration // a replayed log is read from its start
	if env.KernelLog != nil && !env.KernelLog.IsReplay() {
		start = env.KernelLog.Now()
	}
	return logPatternProbe{Log: kernellog.NewLog(env.KernelLog, "log-pattern", []tally.Rule{o.rule(start)}, o.FromProcesses), LogPatternOptions: o}
})

type logPatternProbe struct {
	*kernellog.Log
	LogPatternOptions
}

func (l logPatternProbe) Run(ctx context.Context) health.Result {
	faults, _, _, failure := l.ActiveFaults(ctx)
	switch {
	case failure != nil:
		return *failure
	case len(faults) == 0:
		return probes.OK("no matching messages in the kernel log%s", l.DescribeExpired())
	}
	return kernellog.WithEvidence(l.result("the kernel", faults), faults)
}
