package kmsg

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// parseJSON parses the output of journalctl -o json or json-pretty, or of dmesg --json.
func parseJSON(content []byte) (all []entry, _ error) {
	for decoder := json.NewDecoder(bytes.NewReader(content)); ; {
		var object map[string]json.RawMessage
		switch err := decoder.Decode(&object); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF) && len(all) > 0: // a host that dies leaves a partial entry
			return all, nil
		case err != nil:
			return nil, fmt.Errorf("line %d: invalid JSON: %w", 1+bytes.Count(content[:decoder.InputOffset()], []byte{'\n'}), err)
		case object["dmesg"] != nil:
			return parseDmesgJSON(object["dmesg"])
		}
		fields := map[string]string{}
		for name, raw := range object {
			var text string
			if json.Unmarshal(raw, &text) != nil { // a field that is not printable is a list of bytes
				var value []byte
				_ = json.Unmarshal(raw, &value) // a repeated field is left empty
				text = string(value)
			}
			fields[name] = text
		}
		all = appendJournalEntry(all, fields)
	}
}

func parseDmesgJSON(content []byte) (all []entry, _ error) {
	var records []struct {
		Priority json.RawMessage `json:"pri"`
		Seconds  float64         `json:"time"`
		Text     string          `json:"msg"`
	}
	if err := json.Unmarshal(content, &records); err != nil {
		return nil, fmt.Errorf("invalid output of dmesg --json: %w", err)
	}
	for _, r := range records {
		priority, _ := strconv.Atoi(string(r.Priority)) // --decode prints a name
		all = append(all, entry{text: r.Text, priority: priority, uptime: time.Duration(r.Seconds * float64(time.Second))})
	}
	return all, nil
}

// parseJournalExport parses the output of journalctl -o export. An entry ends with an empty line. A field is a line
// NAME=VALUE, or a line NAME that is followed by a length and binary data.
func parseJournalExport(content []byte) (all []entry, _ error) {
	fields := map[string]string{}
	for len(content) > 0 {
		var text []byte
		text, content, _ = bytes.Cut(content, []byte{'\n'})
		name, value, plain := bytes.Cut(bytes.TrimSuffix(text, []byte{'\r'}), []byte{'='})
		switch {
		case len(name) == 0:
			all, fields = appendJournalEntry(all, fields), map[string]string{}
		case plain:
			fields[string(name)] = string(value)
		case len(content) < 8 || binary.LittleEndian.Uint64(content) > uint64(len(content)-8):
			content = nil // the file is truncated
		default:
			end := 8 + binary.LittleEndian.Uint64(content)
			fields[string(name)], content = string(content[8:end]), bytes.TrimPrefix(content[end:], []byte{'\n'})
		}
	}
	return appendJournalEntry(all, fields), nil
}

// parseJournalVerbose parses the output of journalctl -o verbose. An entry starts with its time and cursor. A field is
// indented by four spaces, and its further lines by more.
func parseJournalVerbose(content string) (all []entry) {
	var wall time.Time
	fields, name := map[string]string{}, ""
	flush := func() {
		before := len(all)
		if all = appendJournalEntry(all, fields); len(all) > before {
			all[before].wall = wall
		}
		clear(fields)
	}
	for line := range strings.Lines(content) {
		text := strings.TrimSpace(line)
		switch header := textFormats().verbose.FindStringSubmatch(line); {
		case header != nil:
			flush()
			wall = parseWall(header[1])
		case !strings.HasPrefix(line, "     "):
			name, text, _ = strings.Cut(text, "=")
			fields[name] = text
		case len(fields[name]) < maxRecord:
			fields[name] += "\n" + text
		}
	}
	flush()
	return all
}

// appendJournalEntry appends an entry of the journal if it comes from the kernel log.
func appendJournalEntry(all []entry, fields map[string]string) []entry {
	if cmp.Or(fields["_TRANSPORT"], fields["SYSLOG_IDENTIFIER"], "kernel") != "kernel" || fields["MESSAGE"] == "" {
		return all
	}
	e := entry{text: fields["MESSAGE"], boot: fields["_BOOT_ID"], uptime: -1}
	if cmp.Or(fields["SYSLOG_FACILITY"], "0") != "0" {
		e.priority = userFacility
	}
	if microseconds, err := strconv.ParseUint(cmp.Or(fields["_SOURCE_MONOTONIC_TIMESTAMP"], fields["__MONOTONIC_TIMESTAMP"]), 10, 53); err == nil {
		e.uptime = time.Duration(microseconds) * time.Microsecond
	}
	return append(all, e)
}
