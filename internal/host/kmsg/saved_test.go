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
	"dmesg with a caller":      "[   10.000000][    T1] first\n[  100.000000][  C12] second\n  more\n",
	"dmesg --raw":              "<4>[   10.000000] first\n<3>[  100.000000] second\\x0amore\n",
	"dmesg --decode":           "kern  :warn  : [   10.000000] first\nkern  :err   : [  100.000000] second\n      more\n",
	"dmesg --ctime":            "[Tue Mar  4 10:00:10 2025] first\n[Tue Mar  4 10:01:40 2025] second\n      more\n",
	"dmesg --time-format=iso":  "2025-03-04T10:00:10,000000+01:00 first\n2025-03-04T10:01:40,000000+01:00 second\n      more\n",
	"dmesg --color=always":     "\x1b[32m[   10.000000] \x1b[0mfirst\n\x1b[32m[  100.000000] \x1b[0m\x1b[31msecond\n  more\x1b[0m\n",
	"dmesg --json":             `{ "dmesg": [{"pri": 4, "time": 10.0, "msg": "first"}, {"pri": 3, "time": 100.0, "msg": "second\nmore"}]}`,
	"/dev/kmsg":                "4,7,10000000,-;first\n SUBSYSTEM=pci\n DEVICE=+pci:0000:01:00.0\n3,8,100000000,-;second\\x0amore\n",
	"journalctl":               "Mar 04 10:00:10 n1 kernel: first\nMar 04 10:00:11 n1 app[7]: Oops\n   other\nMar 04 10:00:12 n1 sudo: x\nMar 04 10:01:40 n1 kernel: second\n      more\n",
	"journalctl short-iso":     "-- Logs begin at Tue 2025-03-04 --\n2025-03-04T10:00:10+0100 n1 kernel: first\n2025-03-04T10:01:40+0100 n1 kernel: second\n    more\n",
	"journalctl short-full":    "Tue 2025-03-04 10:00:10 UTC n1 kernel: first\nTue 2025-03-04 10:01:40 UTC n1 kernel: second\n    more\n",
	"journalctl monotonic":     "[   10.000000] n1 kernel: first\n[   11.000000] n1 app[7]: Oops\n[  100.000000] n1 kernel: second\n    more\n",
	"kern.log":                 "Mar  4 10:00:10 n1 kernel: [   10.000000] first\nMar  4 10:09:00 n1 kernel: [  100.000000] second\n more\n",
	"journalctl, two boots":    "Mar 03 10:00:10 n1 kernel: old\n-- Boot 0a --\nMar 04 10:00:10 n1 kernel: first\nMar 04 10:01:40 n1 kernel: second\n    more\n",
	"dmesg --human":            "[Mar 4 10:00] first\n[ +90.000000] second\n      more\n",
	"dmesg -Td":                "[Tue Mar  4 10:00:10 2025 <    0.000123>] first\n[Tue Mar  4 10:01:40 2025 <   90.000000>] second\n  more\n",
	"dmesg -td":                "[<    0.000123>] first\n[<   90.000000>] second\n  more\n",
	"talosctl":                 "10.0.0.1: kern: warning: [2025-03-04T10:00:10.288830314Z]: first\n10.0.0.1: kern:     err: [2025-03-04T10:01:40.288830314Z]: second\n more\n",
	"journalctl --no-hostname": "Mar 04 10:00:10 kernel: first\nMar 04 10:00:11 app[7]: Oops\nMar 04 10:01:40 kernel: second\n    more\n",
	"journalctl short-unix":    "1741082410.000001 n1 kernel: first\n1741082500.000001 n1 kernel: second\n    more\n",
	"journalctl short-delta":   "[   10.000000                ] n1 kernel: first\n[  100.000000 <   90.000000 >] n1 kernel: second\n    more\n",
	"journalctl numeric zone":  "Tue 2025-03-04 10:00:10 +03 n1 kernel: first\nTue 2025-03-04 10:01:40 +03 n1 kernel: second\n    more\n",
	"journalctl verbose":       "Tue 2025-03-04 10:00:10.000001 UTC [s=a;i=1]\n    _TRANSPORT=kernel\n    MESSAGE=first\nTue 2025-03-04 10:00:11.000001 UTC [s=a;i=2]\n    _TRANSPORT=stdout\n    MESSAGE=Oops\nTue 2025-03-04 10:01:40.000001 UTC [s=a;i=3]\n    MESSAGE=second\n            more\n    _TRANSPORT=kernel\n",
	"BusyBox":                  "Mar  4 10:00:10 n1 kern.warn kernel: [   10.000000] first\nMar  4 10:00:11 n1 user.info app[7]: Oops\nMar  4 10:01:40 n1 kern.err kernel: [  100.000000] second\n more\n",
	"RFC 5424":                 "<4>1 2025-03-04T10:00:10Z n1 kernel - - - first\n<4>1 2025-03-04T10:01:40Z n1 kernel - - - second#012more\n",
	"pdsh":                     "n1: [   10.000000] first\nn1: [  100.000000] second\nn1:     more\n",
	"an indented paste":        "    [   10.000000] first\n\t[  100.000000] second\n        more\n",
	"a console":                "n1 login: [   10.000000] first\n\x00\x00\x00[  100.000000] second\n more\n",
	"dmesg, two boots":         "[ 9000.000000] old\n[   10.000000] first\n[  100.000000] second\n more\n",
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
		"\xfd7zXZ\x00":                      "xz -dc",
		"\x28\xb5\x2f\xfd":                  "zstd -dc",
		"BZh91AY&SY":                        "bzip2 -dc",
		strings.Repeat("\x00", 257) + "ustar\x0000": "tar -xOf",
		"\x7fELF\x02\x01\x01\x00":                   "not a text file",
		"a: [ 1.0] x\nb: [ 1.0] x\n":                "several hosts",
		"LPKSHHRH\x00":                              "journalctl --file",
		"[    1.000000] a plain log, followed by a compressed one\n" + gzipMagic: "line 2: compressed data",
		"\xff\xfea\x00\n\x00[    1.000000] appended to UTF-16 as ASCII\n":        "another encoding",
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
		if c := saved.Capture(); c.Error != "" || c.Now < 0 || max(saved.NotUnderstood, saved.FirstCutOff) > saved.Lines {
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
