// Package moment parses and prints the times in the plugin's flags, such as "Thu 10:00" or 3d. It does not read the clock.
package moment

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/cli"
)

// momentLayout is how the commands print a time. Parse reads it.
const momentLayout = "Mon 2006-01-02 15:04:05 MST"

// Format returns a time in its own zone, and without seconds if it has none.
func Format(t time.Time) string {
	if t.Second() == 0 {
		return t.Format(strings.Replace(momentLayout, ":05", "", 1))
	}
	return t.Format(momentLayout)
}

// Help describes what Parse reads.
const Help = `A time can be a date with or without a time of day ("2027-01-08 10:00"), a weekday ("Thu 10:00"), or a duration from
now (3d). RFC 3339 and RFC 1123 ("8 Jan 2027 10:00:00 GMT") also work. A time is in your local time zone, unless you
add a zone such as UTC, +01:00 or Europe/Berlin.`

// Direction is whether a weekday or a duration counts forwards or backwards from now.
type Direction int

// The directions.
const (
	Forwards  Direction = 1
	Backwards Direction = -1
)

var (
	errNoMoment = errors.New(`must be a time such as "2027-01-08 10:00", "Thu 10:00" or 2027-01-08T10:00:00Z, or a duration such as 12h or 3d`)
	// wallClock matches a weekday, a date, a time of day and a zone.
	wallClock = regexp.MustCompile(`^(?:([A-Za-z]+),? )?(?:(\d{4}-\d\d-\d\d|\d\d? [A-Za-z]{3} \d{4})[ T])?(\d\d?:\d\d)(:\d\d)? ?([A-Za-z+-]\S*)?$`)
)

// Parse reads the value of any flag for a time, and returns it in the zone of now. A text without a zone is in that one.
func Parse(text string, now time.Time, to Direction) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	if d, err := cli.ParseDuration(text); err == nil {
		return now.Add(time.Duration(to) * d), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t.In(now.Location()), nil
		}
	}
	t, err := parseWallClock(text, now, to)
	return t.In(now.Location()), err
}

// ParseFuture returns a time after now, in whole seconds.
func ParseFuture(text string, now time.Time) (time.Time, error) {
	t, err := Parse(text, now, Forwards)
	if err == nil && !t.After(now) {
		err = fmt.Errorf("%s is not in the future; it is now %s", Format(t), Format(now))
	}
	return t.Truncate(time.Second), err
}

// parseWallClock reads a time of day after a date, or after a weekday, which means the nearest such day in one direction.
func parseWallClock(text string, now time.Time, to Direction) (time.Time, error) {
	match := wallClock.FindStringSubmatch(text)
	if match == nil || match[1]+match[2] == "" {
		return time.Time{}, errNoMoment
	}
	weekday, date, clock := match[1], match[2], match[3]+cmp.Or(match[4], ":00")
	zone, err := parseZone(match[5], now)
	if err != nil {
		return time.Time{}, err
	}
	if date != "" {
		layout := time.DateTime
		if strings.Contains(date, " ") {
			layout = "2 Jan 2006 " + time.TimeOnly
		}
		t, err := time.ParseInLocation(layout, date+" "+clock, zone)
		switch {
		case err != nil:
			return time.Time{}, errNoMoment
		case weekday != "" && !isWeekday(weekday, t):
			return time.Time{}, fmt.Errorf("%s is a %s", date, t.Weekday())
		}
		return t, nil
	}
	year, month, today := now.In(zone).Date()
	for days := range 8 { // a day need not have 24 hours
		day := time.Date(year, month, today+int(to)*days, 0, 0, 0, 0, time.UTC)
		t, err := time.ParseInLocation(time.DateTime, day.Format(time.DateOnly)+" "+clock, zone)
		if err == nil && isWeekday(weekday, day) && t.Compare(now) == int(to) {
			return t, nil
		}
	}
	return time.Time{}, errNoMoment
}

// isWeekday reports whether a name, of which three letters suffice, is that of the day of t.
func isWeekday(name string, t time.Time) bool {
	return len(name) >= 3 && strings.HasPrefix(strings.ToLower(t.Weekday().String()), strings.ToLower(name))
}

// parseZone reads an offset, a name such as Europe/Berlin, or an abbreviation of the zone of now. Other abbreviations are ambiguous.
func parseZone(name string, now time.Time) (*time.Location, error) {
	if name == "" {
		return now.Location(), nil
	}
	for _, layout := range []string{"Z07:00", "Z0700", "Z07"} {
		if t, err := time.ParseInLocation(layout, name, time.UTC); err == nil {
			return t.Location(), nil
		}
	}
	for _, month := range []time.Month{time.January, time.July} {
		if local, offset := time.Date(now.Year(), month, 1, 0, 0, 0, 0, now.Location()).Zone(); strings.EqualFold(local, name) {
			return time.FixedZone(local, offset), nil
		}
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q; use UTC, an offset such as +01:00, or a name such as Europe/Berlin", name)
	}
	return zone, nil
}
