package kmsg

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"
)

// maxInvalidJSON is the number of invalid or unknown objects after which a file is only searched as text. Each attempt can cost a
// whole lookahead.
const maxInvalidJSON = 1000

// parseJSON parses the entry of journalctl or dmesg at the start of ahead, which may be an element of a list. It returns
// how many bytes it used, or 0 if there is no such entry.
func (p *savedParser) parseJSON(ahead []byte) (used int) {
	start := bytes.TrimLeft(ahead, " \t,[\x1e")       // journalctl -o json-seq writes the last of these
	start = bytes.TrimPrefix(start, []byte("data: ")) // journalctl -o json-sse
	if !bytes.HasPrefix(start, []byte("{")) || p.invalidJSON >= maxInvalidJSON {
		return 0
	}
	skipped := len(ahead) - len(start)
	if opening := textFormats().dmesgJSON.Find(start[:min(len(start), 64)]); opening != nil {
		return skipped + len(opening)
	}
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(start))
	if decoder.Decode(&object) != nil || !p.parseObject(object) {
		p.invalidJSON++
		return 0
	}
	return skipped + int(decoder.InputOffset())
}

// parseObject reports whether an object is an entry of journalctl or dmesg, and adds it if so.
func (p *savedParser) parseObject(object map[string]any) bool {
	p.flushJournal()
	if _, isEntry := object["MESSAGE"]; isEntry {
		p.addJournalEntry(func(name string) string { return jsonText(object[name]) }, time.Time{})
		return true
	}
	text, hasText := object["msg"].(string)
	seconds, hasTime := object["time"].(float64)
	if !hasText || !hasTime || object["pri"] == nil {
		return false
	}
	priority, _ := object["pri"].(float64) // --decode prints a name
	p.addStructured(entry{text: text, priority: int(priority), uptime: time.Duration(seconds * float64(time.Second))})
	return true
}

// jsonText returns the value of a journal field. One that is not printable is a list of bytes.
func jsonText(value any) string {
	var text []byte
	switch value := value.(type) {
	case string:
		return value
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64)
	case []any:
		for _, element := range value {
			if b, ok := element.(float64); ok {
				text = append(text, byte(b))
			}
		}
	}
	return string(text)
}
