package kmsg

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// parseSaved detects the format of a saved log and returns its kernel messages.
func parseSaved(content []byte) ([]entry, error) {
	switch start := bytes.TrimSpace(content); {
	case bytes.HasPrefix(start, []byte("__CURSOR=")):
		return parseJournalExport(content)
	case bytes.HasPrefix(start, []byte("{")) && bytes.HasPrefix(bytes.TrimSpace(start[1:]), []byte(`"`)):
		return parseJSON(start)
	}
	// A host that loses power leaves zeros in its log files.
	text := textFormats().color.ReplaceAllString(strings.ReplaceAll(string(content), "\x00", ""), "")
	switch start := text[:min(len(text), sniffLength)]; {
	case isBinary(start):
		return nil, errors.New("this is not a text file; pass the output of dmesg or journalctl -k, or of vmcore-dmesg for a crash dump")
	case textFormats().verbose.MatchString(start):
		return parseJournalVerbose(text), nil
	}
	return parseText(text)
}

// sniffLength is how many bytes show the format of a file.
const sniffLength = 4096

// isBinary reports whether a text has more control characters than the noise of a serial console explains.
func isBinary(text string) bool {
	controls := 0
	for _, b := range []byte(text) {
		if b < '\a' || b > '\r' && b < '\x1b' {
			controls++
		}
	}
	return controls > len(text)/25
}

// parseText parses a log with one message per line, and indented continuation lines. If lines name their sender, as in
// the journal and in syslog files, only those of the kernel count.
func parseText(content string) ([]entry, error) {
	var all, fromKernel []entry
	var last textLine
	host, boots, named := "", 0, false
	for raw := range strings.Lines(content) {
		text := strings.TrimRight(raw, "\r\n")
		if host != "" {
			text = strings.TrimPrefix(text, host+": ")
		}
		trimmed := strings.TrimSpace(text)
		if trimmed == "" || isProperty(trimmed) {
			continue
		}
		switch l := parseTextLine(strings.TrimLeft(text, " \t")); {
		case strings.HasPrefix(trimmed, "-- ") && strings.HasSuffix(trimmed, " --"):
			if strings.HasPrefix(trimmed, "-- Boot ") || trimmed == "-- Reboot --" {
				boots++
			}
		case (text[0] == ' ' || text[0] == '\t') && last.timed && !l.timed:
			if e := &all[len(all)-1]; len(e.text) < maxRecord {
				e.text += "\n" + trimmed
				if last.fromKernel {
					fromKernel[len(fromKernel)-1] = *e
				}
			}
		case l.host != "" && host != "" && l.host != host:
			return nil, fmt.Errorf("the log has lines of several hosts, such as %q and %q; select one with: grep '^HOST: ' FILE", host, l.host)
		default:
			if l.host != "" {
				host = l.host
			}
			l.boot = strconv.Itoa(boots)
			all, named, last = append(all, l.entry), named || l.syslog, l
			if l.fromKernel {
				fromKernel = append(fromKernel, l.entry)
			}
		}
	}
	if named || len(fromKernel) > len(all)/2 || len(fromKernel) > 0 && all[0] == fromKernel[0] {
		return fromKernel, nil
	}
	return all, nil
}

// isProperty reports whether a line is a property of the previous record in /dev/kmsg.
func isProperty(text string) bool {
	return strings.HasPrefix(text, "SUBSYSTEM=") || strings.HasPrefix(text, "DEVICE=")
}
