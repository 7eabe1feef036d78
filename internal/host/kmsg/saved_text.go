package kmsg

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// parseSaved detects the format of a saved log and returns its kernel messages.
func parseSaved(content []byte) ([]entry, error) {
	switch start := bytes.TrimSpace(content); {
	case bytes.HasPrefix(start, []byte("__CURSOR=")):
		return parseJournalExport(content)
	case bytes.HasPrefix(start, []byte("{")) && bytes.HasPrefix(bytes.TrimSpace(start[1:]), []byte(`"`)):
		return parseJSON(start)
	}
	return parseText(string(content)), nil
}

// textFormats are the expressions for the prefixes of lines. They are compiled only if a log is replayed.
var textFormats = sync.OnceValue(func() (f struct{ color, decoded, uptime, wall, sender *regexp.Regexp }) {
	f.color = regexp.MustCompile(`\x1b\[[0-9;]*m`)
	f.decoded = regexp.MustCompile(`^(?:<(\d{1,3})>|([a-z0-9]+) *: ?(?:emerg|alert|crit|err|warn|notice|info|debug) *: )`)
	f.uptime = regexp.MustCompile(`^\[ *(\d{1,10}\.\d+)(?: *< *[\d.]+>)?\](?:\[ *[TC]\d+\])? ?`)
	f.wall = regexp.MustCompile(`^\[?((?:\w{3} )?\w{3} [ \d]\d \d\d:\d\d:\d\d(?:\.\d+)?(?: \d{4})?|(?:\w{3} )?\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d| [A-Z]{3,4}\b)?)\]? `)
	f.sender = regexp.MustCompile(`^\S+ (?:kernel: ?|[\w.()-]+\[\d+\]: )`)
	return f
})

// wallLayouts are the formats of the time of day in syslog files, dmesg and journalctl. Fractions of a second are
// implied.
var wallLayouts = []string{time.Stamp, time.ANSIC, time.RFC3339, "2006-01-02T15:04:05Z0700", "Mon 2006-01-02 15:04:05 MST", time.DateTime}

// parseText parses a log with one message per line, and indented continuation lines. If lines name their sender, as in
// the journal and in syslog files, only those of the kernel count.
func parseText(content string) []entry {
	var all, fromKernel []entry
	boots, named, lastFromKernel := 0, false, false
	for raw := range strings.Lines(content) {
		text := strings.TrimRight(textFormats().color.ReplaceAllString(raw, ""), "\r\n")
		switch {
		case strings.TrimSpace(text) == "", isProperty(text):
		case strings.HasPrefix(text, "-- ") && strings.HasSuffix(text, " --"):
			if strings.HasPrefix(text, "-- Boot ") || text == "-- Reboot --" {
				boots++
			}
		case text[0] == ' ' && len(all) > 0 && (all[len(all)-1].uptime >= 0 || !all[len(all)-1].wall.IsZero()):
			if last := &all[len(all)-1]; len(last.text) < maxRecord {
				last.text += "\n" + strings.TrimSpace(text)
				if lastFromKernel {
					fromKernel[len(fromKernel)-1] = *last
				}
			}
		default:
			e, sender := parseTextLine(text)
			e.boot = strconv.Itoa(boots)
			all, named = append(all, e), named || sender != "" && !e.wall.IsZero() && !strings.HasPrefix(text, "[")
			if lastFromKernel = strings.HasSuffix(sender, " kernel:"); lastFromKernel {
				fromKernel = append(fromKernel, e)
			}
		}
	}
	if named || len(fromKernel) > len(all)/2 || len(fromKernel) > 0 && all[0] == fromKernel[0] {
		return fromKernel
	}
	return all
}

// isProperty reports whether a line is a property of the previous record in /dev/kmsg.
func isProperty(text string) bool {
	return strings.HasPrefix(text, " SUBSYSTEM=") || strings.HasPrefix(text, " DEVICE=")
}

// parseTextLine parses the prefixes of a line. sender is the host and the process, if the line seems to name them.
func parseTextLine(text string) (e entry, sender string) {
	if l, err := parseDevice([]byte(text)); err == nil {
		return entry{text: string(l.text), priority: l.priority, uptime: l.at}, ""
	}
	formats := textFormats()
	cut := func(re *regexp.Regexp) []string {
		groups := re.FindStringSubmatch(text)
		if groups != nil {
			text = text[len(groups[0]):]
		}
		return groups
	}
	cutUptime := func() {
		if groups := cut(formats.uptime); groups != nil {
			if at, ok := parseSeconds([]byte(groups[1])); ok {
				e.uptime = at
			}
		}
	}
	e.uptime = -1
	if groups := cut(formats.decoded); groups != nil {
		if e.priority, _ = strconv.Atoi(groups[1]); groups[2] != "" && groups[2] != "kern" {
			e.priority = userFacility
		}
	}
	if groups := cut(formats.wall); groups != nil {
		e.wall = parseWall(groups[1])
	}
	cutUptime()
	if e.uptime >= 0 || !e.wall.IsZero() {
		if sender = strings.TrimSpace(formats.sender.FindString(text)); strings.HasSuffix(sender, " kernel:") {
			cut(formats.sender)
			cutUptime()
		}
	}
	e.text = text
	return e, sender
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
