package moment

import (
	"strings"
	"testing"
	"time"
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
		at, err := ParseFuture(text, now)
		got := Format(at)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
