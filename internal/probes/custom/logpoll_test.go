package custom

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

func TestFilePatternFollowsAFile(t *testing.T) {
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	env := probes.Env{Host: host, Baselines: baselines.Open(filepath.Join(t.TempDir(), "baselines.json"), "boot", slog.New(slog.DiscardHandler))}
	defer env.Baselines.Close()
	o := FilePattern.NewOptions().(*FilePatternOptions)
	o.Path, o.Message, o.Timestamp, o.TimestampFormat = "/app.log", `app: (.*)`, `^.{15}`, time.Stamp
	o.Pattern, o.Ends, o.Lookback = `^(?P<object>\w+) failed$`, `^(?P<object>\w+) works$`, time.Minute
	o.Skip = []string{" audit["}
	path, probe := filepath.Join(dir, o.Path), FilePattern.Build(env, o)
	line := func(age time.Duration, message string) string {
		return time.Now().UTC().Add(-age).Format(time.Stamp) + " app: " + message
	}
	expect := func(what, appended string, want health.Subjects) {
		t.Helper()
		f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteString(appended); err != nil {
			t.Fatal(err)
		}
		if got := probe.Run(t.Context()); got.Subjects != want || (got.Verdict == health.OK) != (want == "") {
			t.Errorf("%s: got %+v, want subjects %q", what, got, want)
		}
	}
	expect("lookback", line(time.Hour, "old failed\n")+line(time.Second, "a failed\r\n"), "a")
	expect("an unfinished line", line(0, "a wor"), "a")
	expect("its end", "ks\n", "")
	expect("a skipped line", "x audit[1]: app: d failed\n", "")
	expect("an overlong line", strings.Repeat("x", maxLogLine)+line(0, "b failed\n")+line(0, "c failed\n"), "c")
	probe = FilePattern.Build(env, o)
	expect("a restart", "", "c")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	expect("a rotation", line(0, "c works\n"), "")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if got := probe.Run(t.Context()); got.Verdict != health.NotApplicable || !strings.Contains(got.Message, "/app.log does not exist") {
		t.Errorf("without the file: got %+v", got)
	}
	expect("a new file", line(0, "e failed\n"), "e")
}

func TestJournalEntriesArriveInPieces(t *testing.T) {
	var got []kmsg.Record
	j := &journalEntries{each: func(r kmsg.Record) { got = append(got, r) }}
	for _, piece := range []string{`{"__CURSOR": "a", "__MONOTONIC_TIMESTAMP": "2000000", "MES`, `SAGE": "one"}` + "\nnot JSON\n", `{"__CURSOR": "b", "__MONOTONIC_TIMESTAMP": "3000000", "MESSAGE": [27, 50]}` + "\n{"} {
		fmt.Fprint(j, piece)
	}
	if len(got) != 2 || got[0] != (kmsg.Record{At: 2 * time.Second, Text: "one"}) || got[1].Text != "\x1b2" || j.cursor != "b" {
		t.Errorf("got %+v, cursor %q", got, j.cursor)
	}
}

func TestPatternOptions(t *testing.T) {
	for _, tc := range []struct {
		name string
		o    PatternOptions
		// messages are a minute apart, and the check starts at the last.
		messages string
		fault    bool
	}{
		{"two lines", PatternOptions{Pattern: `hot\nstopped`, Lines: 2}, "hot|stopped", true},
		{"a line in between", PatternOptions{Pattern: `hot\nstopped`, Lines: 3}, "hot|other|stopped", false},
		{"a match of several lines counts once", PatternOptions{Pattern: `hot\nstopped`, Lines: 5, Count: 2}, "hot|stopped|a|b", false},
		{"trim", PatternOptions{Pattern: `^hot\z`, Trim: true}, " hot \n", true},
		{"before the lookback", PatternOptions{Pattern: `hot`, Lookback: 90 * time.Second}, "hot|a|b", false},
		{"within the lookback", PatternOptions{Pattern: `hot`, Lookback: 90 * time.Second}, "a|hot|b", true},
		{"during the delay", PatternOptions{Pattern: `hot`, Delay: 90 * time.Second}, "hot|a", false},
		{"undo", PatternOptions{Pattern: `started`, Undo: `stopping`, Count: 2}, "started|stopping|started", false},
		{"more than is undone", PatternOptions{Pattern: `started`, Undo: `stopping`, Count: 2}, "started|stopping|started|started", true},
	} {
		messages := strings.Split(tc.messages, "|")
		start := time.Duration(len(messages)) * time.Minute
		counter := tally.New([]tally.Rule{tc.o.rule(start)})
		for i, text := range messages {
			counter.Observe(kmsg.Record{At: time.Duration(i+1) * time.Minute, Text: text})
		}
		if got := counter.ActiveFaults(start); (len(got) > 0) != tc.fault {
			t.Errorf("%s: got %+v", tc.name, got)
		}
	}
}
