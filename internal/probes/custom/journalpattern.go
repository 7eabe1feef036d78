package custom

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes"
)

// JournalPatternOptions configures a journal-pattern check.
type JournalPatternOptions struct {
	Identifier string `key:"identifier" doc:"SYSLOG_IDENTIFIER of the messages to read, such as containerd or systemd"`
	PatternOptions
}

// Validate reports missing or conflicting options.
func (o JournalPatternOptions) Validate(report func(what, allowed string, keys ...string)) {
	if o.Identifier == "" {
		report("is required", "the name that journalctl shows before a message, e.g. containerd", "identifier")
	}
	o.PatternOptions.Validate(report)
}

// JournalPattern is the "journal-pattern" check kind. It reports messages in the host's journal that match a
// user-defined pattern.
//
// Each run calls the host's journalctl for the messages since the previous run. Counts are kept until the host reboots.
var JournalPattern = probes.Define(probes.Kind{
	Name:        "journal-pattern",
	Condition:   health.AggregateType,
	Description: "Watches the messages of one program in the systemd journal for a pattern.",
	Reads:       "the output of the host's journalctl",
	Needs:       "root; in a container also the capability SYS_CHROOT",
	Costs:       "one journalctl process per run",
	Reasons:     polledReasons,
	Interval:    30 * time.Second,
	Timeout:     20 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	Template:    true,
}, func() JournalPatternOptions { return JournalPatternOptions{PatternOptions: defaultPatternOptions()} }, func(env probes.Env, o JournalPatternOptions) probes.Probe {
	return newPolledLog(env, o.PatternOptions, o.Identifier, "journal "+o.Identifier,
		func(ctx context.Context, cursor string, now, notBefore time.Duration, each func(kmsg.Record)) (string, error) {
			argv := []string{"journalctl", "--quiet", "--no-pager", "--boot", "--all", "--output=json", "--output-fields=MESSAGE", "--identifier=" + o.Identifier}
			if cursor != "" {
				argv = append(argv, "--after-cursor="+cursor)
			} else if notBefore > 0 && notBefore < now {
				argv = append(argv, fmt.Sprintf("--since=-%ds", (now-notBefore)/time.Second+1))
			}
			entries := &journalEntries{cursor: cursor, each: each}
			err := journalError(subprocess.Run(ctx, subprocess.Spec{Key: fmt.Sprint("journal ", o), Argv: argv, Root: env.Host.Path("/"), Stdout: entries}))
			return entries.cursor, err
		})
})

func journalError(o subprocess.Outcome) error {
	switch {
	case subprocess.IsChrootDenied(o.Err):
		return errors.New(chrootAdvice)
	case o.Err != nil:
		return fmt.Errorf("read the journal: %w", o.Err)
	case o.TimedOut, o.Hung:
		return errors.New("journalctl did not finish within the check's timeout; the next run continues")
	case o.Exit != 0:
		return fmt.Errorf("journalctl failed: %s", health.Normalise(string(o.Stderr)))
	}
	return nil
}

// maxLogLine is the length in bytes above which a line of a log is skipped.
const maxLogLine = 256 << 10

// journalEntries decodes the output of journalctl, which has one entry per line.
type journalEntries struct {
	each    func(kmsg.Record)
	cursor  string
	partial []byte
}

func (j *journalEntries) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if len(j.partial) <= maxLogLine {
			j.partial = append(j.partial, line...)
		}
		if line[len(line)-1] == '\n' {
			j.decode(j.partial)
			j.partial = j.partial[:0]
		}
	}
	return len(p), nil
}

func (j *journalEntries) decode(line []byte) {
	var entry struct {
		Cursor       string          `json:"__CURSOR"`
		Microseconds int64           `json:"__MONOTONIC_TIMESTAMP,string"`
		Message      json.RawMessage `json:"MESSAGE"`
	}
	if json.Unmarshal(line, &entry) != nil {
		return
	}
	var text string
	if json.Unmarshal(entry.Message, &text) != nil { // a message that is not printable is a list of bytes
		var raw []byte
		_ = json.Unmarshal(entry.Message, &raw) // a repeated field is left empty
		text = string(raw)
	}
	j.cursor = entry.Cursor
	j.each(kmsg.Record{At: time.Duration(entry.Microseconds) * time.Microsecond, Text: text})
}
