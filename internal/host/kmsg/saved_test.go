package kmsg

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
)

// savedSamples each hold the message "first", and 90 seconds later a message with the lines "second" and "more".
var savedSamples = map[string]string{
	"dmesg":                    "[   10.000000] first\n[  100.000000] second\n               more\n",
	"dmesg with a caller":      "[   10.000000][    T1] first\n[  100.000000][  C12] second\n               more\n",
	"dmesg --raw":              "<4>[   10.000000] first\n<3>[  100.000000] second\\x0amore\n",
	"dmesg --decode":           "kern  :warn  : [   10.000000] first\nkern  :err   : [  100.000000] second\n               more\n",
	"dmesg --ctime":            "[Tue Mar  4 10:00:10 2025] first\n[Tue Mar  4 10:01:40 2025] second\n               more\n",
	"dmesg --time-format=iso":  "2025-03-04T10:00:10,000000+01:00 first\n2025-03-04T10:01:40,000000+01:00 second\n               more\n",
	"dmesg --color=always":     "\x1b[32m[   10.000000] \x1b[0mfirst\n\x1b[32m[  100.000000] \x1b[0m\x1b[31msecond\n               more\x1b[0m\n",
	"dmesg --json":             `{ "dmesg": [{"pri": 4, "time": 10.0, "msg": "first"}, {"pri": 3, "time": 100.0, "msg": "second\nmore"}]}`,
	"/dev/kmsg":                "4,7,10000000,-;first\n SUBSYSTEM=pci\n DEVICE=+pci:0000:01:00.0\n3,8,100000000,-;second\\x0amore\n",
	"journalctl":               "Mar 04 10:00:10 n1 kernel: first\nMar 04 10:00:11 n1 app[7]: Oops\n               other\nMar 04 10:00:12 n1 sudo: x\nMar 04 10:01:40 n1 kernel: second\n               more\n",
	"journalctl short-iso":     "-- Logs begin at Tue 2025-03-04 --\n2025-03-04T10:00:10+0100 n1 kernel: first\n2025-03-04T10:01:40+0100 n1 kernel: second\n               more\n-- cursor: s=a;i=2\n",
	"journalctl short-full":    "Tue 2025-03-04 10:00:10 UTC n1 kernel: first\nTue 2025-03-04 10:01:40 UTC n1 kernel: second\n               more\n",
	"journalctl monotonic":     "[   10.000000] n1 kernel: first\n[   11.000000] n1 app[7]: Oops\n[  100.000000] n1 kernel: second\n               more\n",
	"kern.log":                 "Mar  4 10:00:10 n1 kernel: [   10.000000] first\nMar  4 10:09:00 n1 kernel: [  100.000000] second\n               more\n",
	"journalctl, two boots":    "Mar 03 10:00:10 n1 kernel: old\n-- Boot 0a --\nMar 04 10:00:10 n1 kernel: first\nMar 04 10:01:40 n1 kernel: second\n               more\n",
	"dmesg --human":            "[Mar 4 10:00] first\n[ +90.000000] second\n               more\n",
	"dmesg -Td":                "[Tue Mar  4 10:00:10 2025 <    0.000123>] first\n[Tue Mar  4 10:01:40 2025 <   90.000000>] second\n               more\n",
	"dmesg -td":                "[<    0.000123>] first\n[<   90.000000>] second\n               more\n",
	"talosctl":                 "10.0.0.1: kern: warning: [2025-03-04T10:00:10.288830314Z]: first\n10.0.0.1: kern:     err: [2025-03-04T10:01:40.288830314Z]: second\n               more\n",
	"journalctl --no-hostname": "Mar 04 10:00:10 kernel: first\nMar 04 10:00:11 app[7]: Oops\nMar 04 10:01:40 kernel: second\n               more\n",
	"journalctl short-unix":    "1741082410.000001 n1 kernel: first\n1741082500.000001 n1 kernel: second\n               more\n",
	"journalctl short-delta":   "[   10.000000                ] n1 kernel: first\n[  100.000000 <   90.000000 >] n1 kernel: second\n               more\n",
	"journalctl numeric zone":  "Tue 2025-03-04 10:00:10 +03 n1 kernel: first\nTue 2025-03-04 10:01:40 +03 n1 kernel: second\n               more\n",
	"journalctl verbose":       "Tue 2025-03-04 10:00:10.000001 UTC [s=a;i=1]\n    _TRANSPORT=kernel\n    MESSAGE=first\nTue 2025-03-04 10:00:11.000001 UTC [s=a;i=2]\n    _TRANSPORT=stdout\n    MESSAGE=Oops\nTue 2025-03-04 10:01:40.000001 UTC [s=a;i=3]\n    MESSAGE=second\n               more\n    _TRANSPORT=kernel\n",
	"journalctl in French":     "déc. 04 10:00:10 n1 kernel: first\ndéc. 04 10:01:40 n1 kernel: second\n               more\n",
	"journalctl json-sse":      `data: {"__MONOTONIC_TIMESTAMP":"10000000","MESSAGE":"first"}` + "\n\n" + `data: {"__MONOTONIC_TIMESTAMP":"100000000","MESSAGE":"second\nmore"}`,
	"journalctl json-seq":      "\x1e" + `{"__MONOTONIC_TIMESTAMP":"10000000","MESSAGE":"first"}` + "\n\x1e" + `{"__MONOTONIC_TIMESTAMP":"100000000","MESSAGE":"second\nmore"}`,
	"BusyBox":                  "Mar  4 10:00:10 n1 kern.warn kernel: [   10.000000] first\nMar  4 10:00:11 n1 user.info app[7]: Oops\nMar  4 10:01:40 n1 kern.err kernel: [  100.000000] second\n               more\n",
	"RFC 5424":                 "<4>1 2025-03-04T10:00:10Z n1 kernel - - - first\n<4>1 2025-03-04T10:01:40Z n1 kernel - - - second#012more\n",
	"pdsh":                     "n1: [   10.000000] first\nn1: [  100.000000] second\nn1:                more\n",
	"an indented paste":        "    [   10.000000] first\n\t[  100.000000] second\n\t               more\n",
	"zeros after a power loss": "[   10.000000] first\n\x00\x00\x00[  100.000000] second\n               more\n",
	"dmesg, two boots":         "[ 9000.000000] old\n[   10.000000] first\n[  100.000000] second\n               more\n",
	"journalctl json, cut off": `{"_TRANSPORT":"kernel","__MONOTONIC_TIMESTAMP":"10000000","MESSAGE":[102,105,114,115,116]}` + "\n" + `{"_TRANSPORT":"stdout","MESSAGE":"Oops"}` + "\n" + `{"_TRANSPORT":"kernel","__MONOTONIC_TIMESTAMP":"100000000","MESSAGE":"second\nmore"}` + "\n" + `{"_TRANS`,
}

const savedExport = "__CURSOR=a\n__MONOTONIC_TIMESTAMP=10000000\n_TRANSPORT=kernel\nMESSAGE=first\n\n__CURSOR=b\n__MONOTONIC_TIMESTAMP=100000000\n_TRANSPORT=kernel\nMESSAGE\n"

func TestReadSaved(t *testing.T) {
	check := func(name, content string) {
		t.Helper()
		saved, err := ReadSaved(strings.NewReader(content))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		defer saved.Close()
		var texts []string
		var times []time.Duration
		read := saved.spool.records()
		for l, err := read(); err == nil; l, err = read() {
			if l.marks&^markLoose == 0 {
				texts = append(texts, strings.Clone(l.record().Text))
				times = append(times, l.at)
			}
		}
		earlier := strings.Count(name, "two boots")
		if strings.Join(texts, "|") != strings.Repeat("old|", earlier)+"first|second\nmore" || times[earlier+1]-times[earlier] != 90*time.Second {
			t.Errorf("%s: got %q at %s", name, texts, times)
		}
		if saved.Unrecognised || saved.Boots != earlier+1 || saved.NotUnderstood != strings.Count(name, "cut off") {
			t.Errorf("%s: got %+v", name, saved.Summary)
		}
	}
	check("journalctl export", string(binary.LittleEndian.AppendUint64([]byte(savedExport), 11))+"second\nmore\n\n")
	for name, content := range savedSamples {
		check(name, content)
		windows := strings.ReplaceAll(content, "\n", "\r\n")
		check(name+" with a BOM and CRLF", "\ufeff"+windows)
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
		if err != nil {
			t.Fatal(err)
		}
		check(name+" in UTF-16", wide)
		var zipped bytes.Buffer
		w := gzip.NewWriter(&zipped)
		if _, err := w.Write([]byte(content)); err != nil || w.Close() != nil {
			t.Fatalf("cannot compress: %v", err)
		}
		check(name+" compressed", zipped.String())
	}
}

func TestReadSavedRejectsLogsWithoutKernelMessages(t *testing.T) {
	for content, want := range map[string]string{
		"\n":                                "found no kernel messages",
		"-- No entries --\n":                "found no kernel messages",
		"Mar 04 10:00:11 n1 app[7]: Oops\n": "found no kernel messages",
		"\xfd7zXZ\x00":                      "line 1: not UTF-8 text",
		"\x28\xb5\x2f\xfd":                  "line 1: not UTF-8 text",
		"a: [ 1.0] x\nb: [ 1.0] x\n":        "several hosts",
		"[    1.000000] a plain log, followed by a compressed one\n" + gzipMagic + "data": "line 2: not UTF-8 text",
	} {
		if _, err := ReadSaved(strings.NewReader(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestReadSavedMarksOtherTextAsUnrecognised(t *testing.T) {
	for content, want := range map[string]bool{
		"root:x:0:0:root:/root:/bin/bash\n":    true,
		"2025-03-04 10:00:10 INFO started\n":   true,
		"an unknown prefix | NVRM: Xid\n":      true,
		"Linux version 6.8.0\nanything\n":      false,
		"[Di Mär  4 10:00:10 2025] anything\n": false,
	} {
		if saved, err := ReadSaved(strings.NewReader(content)); err != nil || saved.Unrecognised != want {
			t.Errorf("%q: got %+v, %v", content, saved, err)
		}
	}
}

func TestReadSavedCountsLinesThatItDoesNotUnderstand(t *testing.T) {
	const (
		banner  = "Linux version 6.8.0 (a@b) (gcc 13.2.0) #45 SMP\n"
		syslog  = "Mar  4 10:00:10 n1 "
		lostGPU = "NVRM: The NVIDIA GPU 0000:3b:00.0\nNVRM: (PCI ID: 10de:2330) installed\nNVRM: fallen off the bus\n"
	)
	for name, tc := range map[string]struct {
		log          string
		count, first int
	}{
		"a wrapped line":                      {"[ 1.0] one\n[ 2.0] NVRM: X\nid\n", 1, 3},
		"a line wrapped before a space":       {"[ 1.0] one\n two\n", 1, 2},
		"a line wrapped after its prefix":     {"[ 1.0] \nNVRM: two\n", 1, 2},
		"a wrapped line in an indented paste": {"            [ 1.0] one\n            two\n", 1, 2},
		"a quotation":                         {"[ 1.0] one\n> [ 2.0] two\n> [ 3.0] three\n", 2, 2},
		"an entity":                           {"[ 1.0] one\n[ 2.0] two&nbsp;words\n", 1, 2},
		"an entity in JSON":                   {`{"_TRANSPORT":"kernel","MESSAGE":"&lt;unknown&gt;"}`, 1, 1},
		"a tag":                               {"[ 1.0] one<br>\n", 1, 1},
		"damage of two kinds":                 {"[ 1.0] one&amp;\ntwo&amp;\nthree\n", 3, 1},
		"a lost line break":                   {"[ 1.000000] one [ 2.000000] two\n", 1, 1},
		"a line too long for a kernel":        {"<4>" + strings.Repeat("one ", maxRecord), 1, 1},
		"a lost line break in /dev/kmsg":      {"6,1,1,-;one 6,2,2,-;two\n", 1, 1},
		"a lost line break with ISO times":    {"2025-03-04T10:00:10,000000+01:00 one 2025-03-04T10:00:11,000000+01:00 two\n", 1, 1},
		"lost line breaks in an export":       {"__CURSOR=a MESSAGE=one\n", 1, 1},
		"lost line breaks in a verbose entry": {"Tue 2025-03-04 10:00:10.000001 UTC [s=a;i=1]     MESSAGE=one\n", 1, 1},
		"several lines in one JSON message":   {`{"pri":4,"time":1,"msg":"one\n<4>[ 2.000000] two"}`, 1, 1},
		"JSON of another program":             {"[ 1.0] one\n" + `{"log":"two"}`, 1, 2},
		"JSON after a time":                   {"[ 1.0] one\n" + `2025-03-04T10:00:10Z {"log": "two"}`, 1, 2},
		"the reversed lines of a message":     {"[ 1.0] NVRM: fallen off the bus\n[ 1.0] NVRM: The NVIDIA GPU 0000:3b:00.0\n", 1, 1},
		"no prefixes and a wrapped banner":    {"Linux version 6.8.0 (a@b) (gcc\n13.2.0) #45 SMP\n", 2, 1},
		"no prefixes beside prefixes":         {banner + "[ 1.0] one\n", 1, 1},
		"no prefixes and another encoding":    {banner + "\u6e6f\u2065\n", 1, 2},
		"only lines without a known sender":   {syslog + "sudo: one\n", 1, 1},

		"dmesg --notime":                    {"one\n" + banner + lostGPU, 0, 0},
		"dmesg --notime --decode":           {"kern  :info  : one\n               two\n", 0, 0},
		"an empty message":                  {"[Tue Mar  4 10:00:10 2025]\n", 0, 0},
		"the kernel's own brackets":         {"[ 1.0] </TASK> &mm->lock\n", 0, 0},
		"processes without a PID in syslog": {syslog + "web: a &amp; b\n" + syslog + "kernel: one\n" + syslog + "last message repeated 2 times\n", 0, 0},
		"a process that quotes a log":       {syslog + "kernel: one\n" + syslog + "vm[7]: [ 1.000000] two\n", 0, 0},
		"a long line of a process":          {syslog + "kernel: one\n" + syslog + "app[7]: " + strings.Repeat("x", 2*maxRecord), 0, 0},
		"a message in Latin-1":              {"[ 1.0] DMI: Soci\xe9t\xe9\n", 0, 0},
	} {
		saved, err := ReadSaved(strings.NewReader(tc.log))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if saved.NotUnderstood != tc.count || saved.FirstNotUnderstood != tc.first {
			t.Errorf("%s: got %+v, want %d from line %d", name, saved.Summary, tc.count, tc.first)
		}
		saved.Close()
	}
}

func FuzzReadSaved(f *testing.F) {
	f.Add([]byte(savedExport))
	for _, content := range savedSamples {
		f.Add([]byte(content))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		saved, err := ReadSaved(bytes.NewReader(content))
		if err != nil {
			return
		}
		defer saved.Close()
		if c := saved.Capture(); c.Error != "" || c.Now < 0 || max(saved.NotUnderstood, saved.FirstNotUnderstood, saved.FirstCutOff) > saved.Lines {
			t.Errorf("got %+v and %+v", saved.Summary, c)
		}
	})
}

func TestSyslogJoinsTheLinesOfAMessage(t *testing.T) {
	const dump = "<3>[    5.000001] one\n<3>[    5.000001] two\n<3>[    5.000001] three\n<4>[    5.000001] other level\n<4>[    5.000002] later\n"
	s := newSyslogSource(make([]byte, 1024), func(into []byte) (int, error) { return copy(into, dump), nil })
	for _, want := range []string{"", "one\ntwo", "one\ntwo\nthree", "", ""} {
		if l, err := s.next(false); err != nil || l.record().Joined != want {
			t.Errorf("%s: got %q, %v; want %q", l.text, l.joined, err, want)
		}
	}
}
