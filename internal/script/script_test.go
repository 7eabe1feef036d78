package script_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/script"
)

func installed(name string) bool {
	return slices.Contains([]string{"/bin/sh", "/usr/bin/env", "sh"}, name)
}

func TestDiagnose(t *testing.T) {
	missing := func(name string) script.Problem {
		return script.Problem{Kind: script.MissingInterpreter, Interpreter: name}
	}
	for head, want := range map[string]script.Problem{
		"#!/bin/sh\necho\n":                  {},
		"#! /bin/sh -e":                      {},
		"#!/bin/sh\nprintf 'a\r\n'":          {},
		"#!/usr/bin/env sh \n":               {},
		"#!/usr/bin/env -S A=b sh -e\n":      {},
		"#!/usr/bin/env -S PATH=/opt ruby\n": {},
		"#!/usr/bin/env -S -u A ruby\n":      {},
		"\x7fELF\x02":                        {},
		"#!/bin/sh\r\n":                      {Kind: script.CRLF},
		"#!/bin/sh -e\r\n":                   {Kind: script.CRLF},
		"#!/usr/bin/env sh\r\n":              {Kind: script.CRLF},
		"#!/bin/sh\recho\r":                  {Kind: script.CRLF},
		"\xef\xbb\xbf#!/bin/sh\n":            {Kind: script.BOM},
		"\xff\xfe#\x00!\x00":                 {Kind: script.BOM},
		"":                                   {Kind: script.NoShebang},
		"\n#!/bin/sh\n":                      {Kind: script.NoShebang},
		"#! \n":                              {Kind: script.NoShebang},
		"#!/bin/zsh\t-e\n":                   missing("/bin/zsh"),
		"#!sh\n":                             missing("./sh"),
		"#!/bin/env sh\n":                    missing("/bin/env"),
		"#!/usr/bin/env ruby\n":              missing("ruby"),
		"#!/usr/bin/env -S ruby -w\n":        missing("ruby"),
		"#!/usr/bin/env sh -e\n":             missing("sh -e"),
	} {
		var got script.Problem
		if p := script.Diagnose([]byte(head), installed); p != nil {
			got = *p
		}
		if got != want {
			t.Errorf("%q: got %#v, want %#v", head, got, want)
		}
	}
}

func TestExplainNamesWhatTheKernelRejects(t *testing.T) {
	for content, want := range map[string]string{
		"#!/bin/sh\r\n":                  "CRLF",
		"#!/usr/bin/env sh\r\n":          "CRLF",
		"\xef\xbb\xbf#!/bin/sh\n":        "byte order mark",
		"echo\n":                         "does not name an interpreter",
		"#!/no/such/shell\n":             `"/no/such/shell", which does not exist`,
		"#!/usr/bin/env no-such-shell\n": `"no-such-shell", which is not in PATH`,
		"\x7fELF":                        "another CPU architecture",
		"#!/usr/bin/env sh\nexit 127\n":  "",
	} {
		name := filepath.Join(t.TempDir(), "step.sh")
		if err := os.WriteFile(name, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(name)
		execErr := cmd.Start()
		if execErr == nil && cmd.Wait() == nil {
			t.Errorf("%q succeeded", content)
		}
		err := script.View{Dir: "/", Path: os.Getenv("PATH")}.Explain(name, execErr)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestExplainSkipsUnreadableDirectoriesInPath(t *testing.T) {
	locate := func(name string) (string, error) { // file modes do not restrict root
		if filepath.Dir(name) == "/private" {
			return "", syscall.EACCES
		}
		return name, nil
	}
	for interpreter, isMissing := range map[string]bool{"sh": false, "no-such-shell": true} {
		name := filepath.Join(t.TempDir(), "step.sh")
		if err := os.WriteFile(name, []byte("#!/usr/bin/env "+interpreter+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := (script.View{Dir: "/", Path: "/private:/bin", Locate: locate}).Explain(name, nil); (err != nil) != isMissing {
			t.Errorf("%s: got %v, want an error: %t", interpreter, err, isMissing)
		}
	}
}

func TestExplainReadsOnlyRegularFiles(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "fifo"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"fifo", "absent", "."} {
		if err := (script.View{Dir: dir}).Explain(name, syscall.ENOEXEC); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzDiagnose(f *testing.F) {
	f.Add([]byte("#!/usr/bin/env -S A=b sh -e\n"))
	f.Add([]byte("#!/bin/\x1b[2J\n"))
	f.Fuzz(func(t *testing.T, head []byte) {
		p := script.Diagnose(head, installed)
		if p != nil && strings.ContainsFunc(p.Error(), func(r rune) bool { return r < ' ' }) {
			t.Errorf("the message has a control character: %q", p.Error())
		}
	})
}
