package maintain

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestRepeatedRequestChangesOnlyWhatItNames(t *testing.T) {
	day := func(n int) date { return date{at: new(metav1.Date(2030, 1, n, 0, 0, 0, 0, time.UTC)), given: true} }
	weekday := date{at: day(8).at, given: true, moves: true}
	none := date{given: true}
	const (
		starts = `spec: {notBefore: "2030-01-03T00:00:00Z"}`
		evicts = `spec: {evictAfter: "2030-01-05T00:00:00Z"}`
		passed = `spec: {evictAfter: "2030-01-01T00:00:00Z"}`
		expiry = `spec: {expires: "2030-01-09T00:00:00Z"}`
		idle   = `spec: {whenIdle: true}`
		urgent = `spec: {urgency: Urgent}`
		bulk   = `spec: {bulk: true}`
		spared = `metadata: {annotations: {fettle.dev/own-dates: evict-after}}`
	)
	type parts = []string
	for name, test := range map[string]struct {
		earlier parts
		request request
		// want is the patch of the spec, and the annotation, or a part of the error.
		want string
	}{
		"no flag":                     {parts{starts, evicts, expiry, idle}, request{}, `{}`},
		"the same dates":              {parts{starts, evicts}, request{notBefore: day(3), evictAfter: day(5)}, `{}`},
		"one of two dates":            {parts{starts, evicts, idle}, request{evictAfter: day(6)}, `{"evictAfter":"2030-01-06T00:00:00Z"}`},
		"one date of urgent work":     {parts{starts, evicts, urgent}, request{urgent: true, evictAfter: day(6)}, `{"evictAfter":"2030-01-06T00:00:00Z"}`},
		"another expiry":              {nil, request{expires: day(9)}, `{"expires":"2030-01-09T00:00:00Z"}`},
		"none":                        {parts{starts, evicts}, request{evictAfter: none}, `{"evictAfter":null} evict-after not-before`},
		"when idle is added":          {parts{evicts}, request{whenIdle: true, whenIdleGiven: true}, `{"whenIdle":true}`},
		"when idle is false":          {parts{idle}, request{whenIdleGiven: true}, `{"whenIdle":false}`},
		"urgent alone":                {parts{starts, evicts, expiry, idle}, request{urgent: true}, `{"evictAfter":null,"notBefore":null,"urgency":"Urgent","whenIdle":false}`},
		"urgent when idle":            {parts{evicts, idle}, request{urgent: true, whenIdle: true, whenIdleGiven: true}, `{"urgency":"Urgent"}`},
		"only urgent ends protection": {parts{evicts, urgent}, request{evictAfter: none}, "would evict the jobs now"},
		"the merged dates are wrong":  {parts{starts, evicts}, request{notBefore: day(6)}, "must not be earlier"},
		"it has begun":                {parts{active, acted}, request{bulk: true, notBefore: day(4)}, `{}`},
		"a date that has passed":      {parts{passed, bulk}, request{bulk: true, evictAfter: weekday}, `{}`},
		"a date moves it":             {parts{passed, bulk}, request{bulk: true, evictAfter: day(8)}, `{"evictAfter":"2030-01-08T00:00:00Z"}`},
		"so does one node":            {parts{passed, bulk}, request{evictAfter: weekday}, `{"evictAfter":"2030-01-08T00:00:00Z"} evict-after`},
		"a visit that was missed":     {parts{passed}, request{notBefore: day(7), evictAfter: day(8)}, `{"evictAfter":"2030-01-08T00:00:00Z","notBefore":"2030-01-07T00:00:00Z"}`},

		"one node without dates":      {parts{bulk, evicts}, request{}, `{"bulk":false} `},
		"one node with its own date":  {parts{bulk, evicts}, request{evictAfter: day(8)}, `{"evictAfter":"2030-01-08T00:00:00Z"} evict-after`},
		"one node pins the same date": {parts{bulk, evicts}, request{evictAfter: day(5)}, `{} evict-after`},
		"a pool moves its date":       {parts{bulk, evicts}, request{bulk: true, evictAfter: day(4)}, `{"evictAfter":"2030-01-04T00:00:00Z"}`},
		"a pool keeps an own date":    {parts{bulk, evicts, spared}, request{bulk: true, notBefore: day(3), evictAfter: day(4)}, `{"notBefore":"2030-01-03T00:00:00Z"}`},
		"also one without the mark":   {parts{evicts}, request{bulk: true, notBefore: day(3), evictAfter: day(4)}, `{"notBefore":"2030-01-03T00:00:00Z"} evict-after`},
		"also without any date":       {parts{bulk, spared}, request{bulk: true, urgent: true}, `{}`},
		"an own date in the way":      {parts{bulk, evicts, spared}, request{bulk: true, notBefore: day(6), evictAfter: day(7)}, "repeat the command for the single node"},
		"also an urgent pool":         {parts{bulk, evicts, idle, spared}, request{bulk: true, urgent: true}, `{"urgency":"Urgent"}`},
	} {
		r := test.request
		r.requestVerb, r.reason = reboot, "r"
		history := map[string][]*fettlev1alpha1.Maintenance{"a": {parse("m", append(parts{aReboot}, test.earlier...)...)}}
		orders, err := r.orders(history, []string{"a"}, day(2).at.Time)
		if err != nil {
			if !strings.Contains(err.Error(), test.want) || strings.HasPrefix(test.want, "{") {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		e, _ := orders[0].compare()
		got, _ := json.Marshal(e.spec)
		for _, own := range e.annotations {
			got = append(got, " "+own...)
		}
		if string(got) != test.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestOnlyARequestForNowPassesOneThatAwaitsARelease(t *testing.T) {
	history := []*fettlev1alpha1.Maintenance{parse("m", aReboot, awaitsRelease, `spec: {bulk: true}`)}
	for name, test := range map[string]struct {
		request request
		isNew   bool
	}{
		"one node":             {request{}, true},
		"one node, urgent":     {request{urgent: true}, true},
		"one node, and a date": {request{evictAfter: date{given: true}}, false},
		"several nodes":        {request{bulk: true}, false},
	} {
		if got := test.request.repeated(parse("", aReboot), history); (got == nil) != test.isNew {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestChangedRequestShowsNewAndOldValues(t *testing.T) {
	earlier := parse("m", aReboot, `spec: {notBefore: "2030-01-02T00:00:00Z", evictAfter: "2030-01-03T00:00:00Z"}`)
	later := parse("m", aReboot, `spec: {evictAfter: "2030-01-04T00:00:00Z"}`).Spec.EvictAfter
	start := formatDate(earlier.Spec.NotBefore)
	eviction := formatDate(earlier.Spec.EvictAfter)
	for name, test := range map[string]struct {
		dates dates
		want  string
	}{
		"moved":   {dates{evictAfter: date{at: later, given: true}}, "jobs are evicted after " + formatDate(later) + " (was " + eviction + ")"},
		"removed": {dates{evictAfter: date{given: true}}, "the eviction time is removed (was " + eviction + ")"},
		"added":   {dates{expires: date{at: later, given: true}}, "the request expires if it has not started by " + formatDate(later) + " (new)"},
	} {
		r := request{requestVerb: reboot, dates: test.dates}
		e, question := r.change(earlier, time.Time{}).compare()
		if e.result != "changed: "+test.want {
			t.Errorf("%s: got the result %q", name, e.result)
		}
		if !strings.HasPrefix(question, test.want+"; the work does not start before "+start+" (unchanged)") {
			t.Errorf("%s: got the question %q", name, question)
		}
	}
}
