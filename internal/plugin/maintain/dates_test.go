package maintain

import (
	"cmp"
	"io"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func TestParseFuture(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 3, 25, 9, 30, 0, 0, berlin) // a Thursday; summer time begins on Sunday
	for text, want := range map[string]string{
		"2027-03-26 10:00":                "Fri 2027-03-26 10:00 CET",
		" 2027-03-26T8:05:09 ":            "Fri 2027-03-26 08:05:09 CET",
		"Thu 10:00":                       "Thu 2027-03-25 10:00 CET",
		"thursday 9:30":                   "Thu 2027-04-01 09:30 CEST",
		"Mon 10:00":                       "Mon 2027-03-29 10:00 CEST",
		"Sun 02:30":                       "Sun 2027-03-28 03:30 CEST",
		"Mon 10:00 UTC":                   "Mon 2027-03-29 12:00 CEST",
		"Wed 23:00 Pacific/Honolulu":      "Thu 2027-03-25 10:00 CET",
		"2027-03-26 10:00 -08:00":         "Fri 2027-03-26 19:00 CET",
		"2027-03-26 10:00+0530":           "Fri 2027-03-26 05:30 CET",
		"2027-03-26T10:00Z":               "Fri 2027-03-26 11:00 CET",
		"2027-03-26T10:00:00.5+02:00":     "Fri 2027-03-26 09:00 CET",
		"Mon 2027-03-29 10:00 CEST":       "Mon 2027-03-29 10:00 CEST",
		"90m":                             "Thu 2027-03-25 11:00 CET",
		"3d":                              "Sun 2027-03-28 10:30 CEST",
		"2027-03-25 09:30":                "is not in the future",
		"2026-01-01T00:00:00Z":            "Thu 2026-01-01 01:00 CET is not in the future; it is now Thu 2027-03-25 09:30 CET",
		"-1h":                             "is not in the future",
		"0":                               "is not in the future",
		"Tue 2027-03-29 10:00":            "2027-03-29 is a Monday",
		"Fri 10:00 PST":                   "unknown time zone",
		"Fri 10:00pm":                     "unknown time zone",
		"2027-02-30 10:00":                "must be a time",
		"Fri 25:00":                       "must be a time",
		"T 10:00":                         "must be a time",
		"10:00":                           "must be a time",
		"01/02/2037 08:00":                "must be a time",
		"14 Foo 2037 06:00":               "must be a time",
		"2027-03-26":                      "Fri 2027-03-26 00:00 CET",
		"14 Jan 2037 06:00:00 GMT":        "Wed 2037-01-14 07:00 CET",
		"4 Jan 2037 06:00:00 GMT":         "Sun 2037-01-04 07:00 CET",
		"Wed, 14 Jan 2037 06:00:00 GMT":   "Wed 2037-01-14 07:00 CET",
		"Wed, 14 Jan 2037 06:00:00 -0700": "Wed 2037-01-14 14:00 CET",
		"Thu, 14 Jan 2037 06:00:00 GMT":   "is a Wednesday",
		"":                                "must be a time",
	} {
		at, err := parseFuture(text, now)
		got := formatMoment(at)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestDateFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--expires 3d":                                  "",
		"--not-before 3d --evict-after none":            "",
		"--not-before 2d --evict-after 2d --expires 3d": "",
		"--drain-timeout 1d --wait --timeout 2d":        "",
		"--not-before 3d --expires 2d":                  "can never start",
		"--not-before 3d --evict-after 2d":              "must not be earlier than --not-before",
		"--evict-after 2020-01-01T00:00:00Z":            "is not in the future",
	} {
		cmd := hold.command(session.New(session.DefaultProgram, strings.NewReader(""), io.Discard, io.Discard))
		err := cmd.ParseFlags(strings.Fields(flags))
		at := func(name string) *metav1.Time { return cmd.Flag(name).Value.(*date).at }
		err = cmp.Or(err, validateDates(&fettlev1alpha1.MaintenanceSpec{NotBefore: at(notBeforeFlag), EvictAfter: at(evictAfterFlag), Expires: at(expiresFlag)}))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", flags, err)
		}
	}
}

func TestOnlyAWeekdayOrADurationMoves(t *testing.T) {
	for text, want := range map[string]bool{"3d": true, "Fri 12:00": true, "2037-01-14": false, "Wed 2037-01-14 12:00": false, "14 Jan 2037 06:00:00 GMT": false} {
		var d date
		if err := d.Set(text); err != nil || d.moves != want {
			t.Errorf("%s: got %t and the error %v", text, d.moves, err)
		}
	}
}

func TestRequestForSeveralNodesLeavesOutThoseThatAreDone(t *testing.T) {
	history := []fettlev1alpha1.Maintenance{*parse("a", aReboot, finished), *parse("b", aReboot, cancelled, `spec: {nodeName: b}`)}
	when := formatMoment(history[0].Status.EndTime.Local())
	for name, test := range map[string]struct {
		request       request
		want, warning string
	}{
		"the same reason": {request{requestVerb: reboot, bulk: true, options: options{reason: "r"}}, "b c", "leaving out node a, where a reboot for this reason succeeded on " + when},
		"a new reason":    {request{requestVerb: reboot, bulk: true, options: options{reason: "new"}}, "a b c", ""},
		"another step":    {request{requestVerb: hold, bulk: true, options: options{reason: "r"}}, "a b c", ""},
		"one named node":  {request{requestVerb: reboot, options: options{reason: "r"}}, "a b c", "is repeated"},
	} {
		var out strings.Builder
		got := test.request.skipDone(session.New(session.DefaultProgram, strings.NewReader(""), &out, &out), history, []string{"a", "b", "c"})
		if strings.Join(got, " ") != test.want || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), test.warning) {
			t.Errorf("%s: got the nodes %q, and the output %q", name, got, &out)
		}
	}
	if !repeats(parse("", aReboot, `spec: {bulk: true}`), parse("m", aReboot, active, acted)) {
		t.Error("a node that is rebooting gets a second request")
	}
}
