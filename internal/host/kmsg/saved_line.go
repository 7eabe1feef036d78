package kmsg

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// textFormats are the expressions for the prefixes of lines. They are compiled only if a log is replayed.
var textFormats = sync.OnceValue(func() (f struct {
	color, verbose, decoded, uptime, delta, bracketed, wall, unix, kernel, process, host, foreign, wording *regexp.Regexp
},
) {
	f.color = regexp.MustCompile(`\x1b\[[0-9;]*m`)
	f.verbose = regexp.MustCompile(`(?m)^(\w.*) \[s=[0-9a-f]+;i=`)
	f.decoded = regexp.MustCompile(`^(?:<(\d{1,3})>(?:1 )?|([a-z0-9]+) *: *(?:emerg|alert|crit|err|error|warn|warning|notice|info|debug) *: )`)
	f.uptime = regexp.MustCompile(`^\[ *(\d{1,10}\.\d+)(?: *<[ \d.*]+>)? *\](?:\[ *[TC]\d+\])? ?`)
	f.delta = regexp.MustCompile(`^\[(?: *\+|< *)(\d{1,10}\.\d+)>?\] ?`)
	// dmesg writes the names of days and months in the user's language.
	f.bracketed = regexp.MustCompile(`^\[([^\]<]{0,30}\d\d:\d\d[^\]<]{0,30}?)(?: *<[ \d.]+>)?\]:? `)
	f.wall = regexp.MustCompile(`^((?:\w{3} )?\w{3} [ \d]\d \d\d:\d\d:\d\d(?:\.\d+)?(?: \d{4})?|(?:\w{3} )?\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d| [A-Z]{3,4}\b| [+-]\d{2,4})?) `)
	f.unix = regexp.MustCompile(`^(\d{10}\.\d{6}) `)
	// The host's name is optional, and BusyBox adds the facility and the level. The second form is that of RFC 5424.
	f.kernel = regexp.MustCompile(`^(?:\S+ )?(?:\w+\.\w+ )?kernel(?:: ?| - - - +)`)
	f.process = regexp.MustCompile(`^\S*[^\s:] (?:\w+\.\w+ )?[\w.()-]+\[\d+\]: `)
	// pdsh, clush and talosctl start each line with the host.
	f.host = regexp.MustCompile(`^([\w.:-]+): +`)
	// Anything else before a full timestamp comes from a login prompt, grep or a quotation.
	f.foreign = regexp.MustCompile(`^([^"]{1,120}?)\[ *\d{1,10}\.\d{1,6}\] `)
	f.wording = regexp.MustCompile(`^(?:Linux version |Command line: |NVRM: |ACPI: |usb \d|EXT4-fs |XFS \(|audit: type=|IPv6: |[\w-]+ [0-9a-f]{4}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7][: ])`)
	return f
})

// wallLayouts are the formats of the time of day in syslog files, dmesg and journalctl. Fractions of a second are
// implied.
var wallLayouts = []string{
	time.Stamp, time.ANSIC, time.RFC3339, "2006-01-02T15:04:05Z0700", "Mon 2006-01-02 15:04:05 MST", "Mon 2006-01-02 15:04:05 -0700", time.DateTime, "Jan_2 15:04",
}

// textLine is a line of a saved log, and what its prefixes show.
type textLine struct {
	entry
	// host is the name that a remote shell has put before the line.
	host string
	// timed is true if the line has a timestamp. syslog is true if a time of day and a sender start it.
	timed, syslog bool
	// fromKernel is true if the line names the kernel as its sender.
	fromKernel bool
}

// parseTextLine parses the prefixes of a line.
func parseTextLine(text string) textLine {
	l, formats := parsePrefixes(text), textFormats()
	if l.timed || !l.doubtful {
		return l
	}
	if groups := formats.host.FindStringSubmatch(text); groups != nil {
		if rest := parsePrefixes(text[len(groups[0]):]); rest.timed && (!rest.doubtful || rest.syslog) {
			rest.host = groups[1]
			return rest
		}
	}
	if groups := formats.foreign.FindStringSubmatch(text); groups != nil {
		return parsePrefixes(text[len(groups[1]):])
	}
	return l
}

// parsePrefixes parses the priority, the times and the sender that dmesg, journalctl and syslog daemons write.
func parsePrefixes(text string) textLine {
	if l, err := parseDevice([]byte(text)); err == nil {
		return textLine{entry: entry{text: string(l.text), priority: l.priority, uptime: l.at}, timed: true}
	}
	formats, l := textFormats(), textLine{entry: entry{text: text, uptime: -1}}
	if groups := l.cut(formats.decoded); groups != nil {
		if l.priority, _ = strconv.Atoi(groups[1]); groups[2] != "" && groups[2] != "kern" {
			l.priority = userFacility
		}
	}
	fromDmesg, hasWall := l.cutTimes()
	if (l.timed || strings.HasPrefix(l.text, "kernel: ")) && l.cut(formats.kernel) != nil {
		l.fromKernel = true
		l.cutUptime()
		l.text = strings.ReplaceAll(l.text, "#012", "\n") // as rsyslog escapes it
	}
	l.syslog = hasWall && (l.fromKernel || formats.process.MatchString(l.text))
	l.doubtful = !fromDmesg && !l.fromKernel && !formats.wording.MatchString(l.text)
	return l
}

// cutTimes removes the timestamps. It reports whether one has a format of dmesg, and whether one has that of a syslog
// file or of journalctl.
func (l *textLine) cutTimes() (fromDmesg, hasWall bool) {
	formats := textFormats()
	if groups := l.cut(formats.bracketed); groups != nil {
		l.wall, fromDmesg = parseWall(groups[1]), true
	} else if groups := l.cut(formats.delta); groups != nil {
		l.delta, _ = parseSeconds([]byte(groups[1])) // without it, the messages are a millisecond apart
		fromDmesg = true
	} else if groups := l.cut(formats.wall); groups != nil {
		l.wall, hasWall = parseWall(groups[1]), true
		fromDmesg = strings.Contains(groups[1], "T") && strings.Contains(groups[1], ",")
	} else if groups := l.cut(formats.unix); groups != nil {
		since, _ := time.ParseDuration(groups[1] + "s") // fails only after the year 2262
		l.wall, hasWall = time.Unix(0, 0).Add(since), true
	}
	l.cutUptime()
	fromDmesg = fromDmesg || l.uptime >= 0
	l.timed = fromDmesg || hasWall
	return fromDmesg, hasWall
}

// cut removes a match from the start of the text, and returns its groups.
func (l *textLine) cut(re *regexp.Regexp) []string {
	groups := re.FindStringSubmatch(l.text)
	if groups != nil {
		l.text = l.text[len(groups[0]):]
	}
	return groups
}

func (l *textLine) cutUptime() {
	if groups := l.cut(textFormats().uptime); groups != nil {
		if at, ok := parseSeconds([]byte(groups[1])); ok {
			l.uptime = at
		}
	}
}

// userFacility is the priority of a record that a process wrote.
const userFacility = 1 << 3

// parseWall parses a time of day. It returns zero if the format is unknown.
func parseWall(text string) time.Time {
	for _, layout := range wallLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			if at.Year() == 0 { // syslog omits the year; 2000 has a February 29
				at = at.AddDate(2000, 0, 0)
			}
			return at
		}
	}
	return time.Time{}
}
