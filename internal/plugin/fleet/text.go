package fleet

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Fact is a text with a label.
type Fact struct {
	Label string `json:"label"`
	Text  string `json:"text"`
}

// MildChecks maps the statuses of a check that are not fatal to verdicts.
var MildChecks = map[string]Verdict{"degraded": Degraded, "unknown": Unknown}

// Age returns the time from t to now as kubectl prints it, or "" for the zero time. A host's clock can be ahead.
func Age(t, now time.Time) string {
	if t.IsZero() {
		return ""
	}
	return duration.HumanDuration(max(now.Sub(t), 0))
}

// Detail returns ": " and the message, or "" if it is empty.
func Detail(message string) string {
	if message == "" {
		return ""
	}
	return ": " + message
}

// FatalFirst returns the checks with the fatal ones first.
func FatalFirst(checks []fettlev1alpha1.HostCheck) []fettlev1alpha1.HostCheck {
	var fatal, mild []fettlev1alpha1.HostCheck
	for _, c := range checks {
		if _, isMild := MildChecks[c.Status]; isMild {
			mild = append(mild, c)
		} else {
			fatal = append(fatal, c)
		}
	}
	return append(fatal, mild...)
}

// InBrackets returns " (a, b)", or "" for no words.
func InBrackets(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return " (" + strings.Join(words, ", ") + ")"
}
