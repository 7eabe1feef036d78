package xid

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// The recovery action "None" only means that the driver has set no flag. Many drivers set none for a timeout, although it has
// ended a job. So it excuses one error, and not its repeats.
const (
	// excusedTime is how long an excused error is reported for information.
	excusedTime = time.Hour
	// repeatTime is the time within which a second error of a GPU needs service.
	repeatTime = 24 * time.Hour
	// floodCount is the number of messages that are repeats even in one burst. One error can have a message for each of 18 NVLinks.
	floodCount = 20
)

// repeatRules count the errors that a recovery action can excuse, over all codes. The policy starts with the given number of
// configured rules.
func (p policy) repeatRules(configured int) []tally.Rule {
	var excusable []int
	var texts []string
	for i, r := range p {
		if i >= configured && r.Severity != info && len(r.Codes) > 0 && r.Codes[0] != codeRecoveryAction && r.followsDriver(r.Codes[0]) {
			excusable = append(excusable, i)
			texts = append(texts, r.texts()...)
		}
	}
	if len(excusable) == 0 {
		return nil
	}
	repeat := tally.Rule{
		Reason: ResetAdvised, Texts: texts, Key: "repeats", Count: 2, Within: repeatTime, Burst: crashBurst,
		Code: codeOf, Ends: reinitialised, Repaired: Rule{Action: reset}.clearedByReset(),
		Match: func(text string) (string, bool) {
			e, ok := parse(text)
			if !ok {
				return "", false
			}
			return e.address, slices.ContainsFunc(excusable, func(rule int) bool { return p.matches(rule, e) })
		},
	}
	flood := repeat
	flood.Count = floodCount
	flood.Burst = 0
	return []tally.Rule{repeat, flood}
}

func repeatFinding(fault tally.Fault) finding {
	return finding{Fault: fault, isRepeat: true, reason: ResetAdvised, description: Rule{Says: "and further errors within a day"}.describe(fault)}
}

// withoutUnexcusedRepeats removes the repeats of errors that count by themselves, so that one silence covers both.
func withoutUnexcusedRepeats(findings []finding) []finding {
	return slices.DeleteFunc(slices.Clone(findings), func(repeat finding) bool {
		isExcused := func(code int) bool {
			return !slices.ContainsFunc(findings, func(f finding) bool {
				return !f.isRepeat && f.Object == repeat.Object && f.class().OfHardware() && slices.Contains(codesIn(f.Fault), code)
			})
		}
		return repeat.isRepeat && !slices.ContainsFunc(codesIn(repeat.Fault), isExcused)
	})
}

// reportExcused gives the recent errors that need no recovery a reason for information.
func reportExcused(findings []finding, now time.Duration) {
	for i := range findings {
		if f := &findings[i]; f.reason == health.ReasonOK && f.requested == nil && now-f.Last < excusedTime {
			f.reason = ContactSupport
			f.description += ", after which the driver requests no recovery"
		}
	}
}
