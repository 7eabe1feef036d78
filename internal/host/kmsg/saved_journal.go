package kmsg

import (
	"cmp"
	"encoding/binary"
	"strconv"
	"strings"
	"time"
)

// maxJournalFields limits the fields of an entry, as journald does.
const maxJournalFields = 1024

// journalEntry is an incomplete entry of journalctl -o export or -o verbose. Its fields are nil between entries.
type journalEntry struct {
	fields  map[string]string
	latest  string
	verbose bool
	wall    time.Time
}

// parseJournalLine reports whether a line belongs to an entry of journalctl -o export or -o verbose, and how many bytes
// of rest do. A field is a line NAME=VALUE. In an export, it can be a line NAME that is followed by a length and binary
// data. In the verbose format, it is indented by four spaces, and its further lines by more.
func (p *savedParser) parseJournalLine(text string, rest []byte) (used int, ok bool) {
	var header []string
	if strings.Contains(text, " [s=") {
		header = textFormats().verbose.FindStringSubmatch(text)
	}
	j := &p.journal
	isCursor := strings.HasPrefix(text, "__CURSOR=") && !strings.Contains(text, " ")
	if header != nil || isCursor {
		p.flushJournal()
		j.fields = map[string]string{}
		if j.verbose = header != nil; j.verbose {
			j.wall = parseWall(header[1])
		}
		return 0, true
	}
	if j.fields == nil {
		return 0, false
	}
	name, value, plain := strings.Cut(strings.TrimSpace(text), "=")
	isName := name != "" && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == ""
	isNew := isName && j.fields[name] == "" && len(j.fields) < maxJournalFields
	hasData := len(rest) > 8 && binary.LittleEndian.Uint64(rest) < uint64(len(rest)-8)
	switch {
	case j.verbose && strings.HasPrefix(text, "     ") && len(j.fields[j.latest]) < maxRecord:
		j.fields[j.latest] += "\n" + strings.TrimSpace(text)
	case isNew && plain:
		j.latest = name
		j.fields[name] = value
	case isNew && hasData:
		end := 8 + int(binary.LittleEndian.Uint64(rest))
		j.fields[name] = string(rest[8:min(end, maxRecord)])
		return end + 1, true
	case isName && plain && name != "MESSAGE": // a repeated field
	default:
		p.flushJournal()
		return 0, false
	}
	return 0, true
}

func (p *savedParser) flushJournal() {
	p.addJournalEntry(func(name string) string { return p.journal.fields[name] }, p.journal.wall)
	p.journal = journalEntry{}
}

// addJournalEntry adds an entry of the journal, unless it names another sender than the kernel.
func (p *savedParser) addJournalEntry(field func(name string) string, wall time.Time) {
	sender := cmp.Or(field("_TRANSPORT"), field("SYSLOG_IDENTIFIER"))
	if cmp.Or(sender, "kernel") != "kernel" || field("MESSAGE") == "" {
		return
	}
	e := entry{text: field("MESSAGE"), boot: field("_BOOT_ID"), host: field("_HOSTNAME"), uptime: -1, wall: wall}
	if sender == "" {
		e.marks = markLoose
	}
	if cmp.Or(field("SYSLOG_FACILITY"), "0") != "0" {
		e.priority = userFacility
	}
	if microseconds, err := strconv.ParseUint(cmp.Or(field("_SOURCE_MONOTONIC_TIMESTAMP"), field("__MONOTONIC_TIMESTAMP")), 10, 53); err == nil {
		e.uptime = time.Duration(microseconds) * time.Microsecond
	}
	p.addStructured(e)
}

// addStructured adds an entry that had its message in a field.
func (p *savedParser) addStructured(e entry) {
	p.flushPending()
	lines := strings.Split(e.text, "\n")
	for i, raw := range lines {
		lines[i] = cleanLine(raw)
	}
	e.text = strings.Join(lines, "\n")
	e.number = p.number
	p.anyPrefix = true
	if embedsPrefix(e.text) {
		e.marks |= markLoose
		p.damaged.add(e.number)
	}
	p.addMessage(e)
}
