package step_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/packages/step"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/smalldisk"
	"github.com/fettle-dev/fettle/test/tier"
)

func shellOrder(t *testing.T, script string) step.Order {
	dir := t.TempDir()
	return step.Order{
		ID: t.Name(), Argv: []string{"/bin/sh", "-c", script}, Env: map[string]string{"PATH": "/bin:/usr/bin", "A": "b c"}, Dir: dir,
		ReturnCodes: []int{0}, Output: 1 << 20, Log: filepath.Join(dir, "logs", "step.log"), Verdict: filepath.Join(dir, "verdicts", "v"),
	}
}

// run runs an order and returns the verdict from its file.
func run(t *testing.T, o step.Order) (v step.Verdict, journal string) {
	t.Helper()
	var out bytes.Buffer
	if _, err := step.Run(t.Context(), o, &out); err != nil {
		t.Fatal(err)
	}
	v, err := step.ReadVerdict(o.Verdict)
	if err != nil {
		t.Fatal(err)
	}
	return v, out.String()
}

// killRecorded kills the process whose ID the order's script wrote to the file "pid", if any. On a host, systemd does that.
func killRecorded(o step.Order) {
	text, _ := os.ReadFile(filepath.Join(o.Dir, "pid"))
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

func TestVerdicts(t *testing.T) {
	for _, tc := range []struct {
		name   string
		script string
		change func(*step.Order)
		want   step.Verdict
		fault  string
	}{
		{name: "success", script: "echo x", want: step.Verdict{Succeeded: true, Tail: "x\n"}},
		{name: "failure", script: "echo x >&2; exit 3", want: step.Verdict{Exit: 3, Tail: "x\n"}},
		{name: "nonzero status in the return codes", script: "exit 3", change: func(o *step.Order) { o.ReturnCodes = []int{1, 3} }, want: step.Verdict{Exit: 3, Succeeded: true}},
		{name: "status 0 not in the return codes", script: "exit 0", change: func(o *step.Order) { o.ReturnCodes = []int{1} }, want: step.Verdict{}},
		{name: "a signal", script: "kill -9 $$", want: step.Verdict{Exit: -1, Signal: "killed"}},
		{name: "only the order's environment is set", script: "env | sort | grep -v -e ^PWD -e ^_ -e ^SHLVL -e ^OLDPWD", want: step.Verdict{Succeeded: true, Tail: "A=b c\nPATH=/bin:/usr/bin\n"}},
		{name: "output is not valid UTF-8", script: `printf 'a\377b'`, want: step.Verdict{Succeeded: true, Tail: "a\uFFFDb"}},
		{name: "no such command", change: func(o *step.Order) { o.Argv = []string{"/no/such"} }, want: step.Verdict{Exit: -1}, fault: "no such file"},
		{name: "no such directory", script: ":", change: func(o *step.Order) { o.Dir = "/no/such" }, want: step.Verdict{Exit: -1}, fault: "no such file"},
		{name: "a log that cannot be written", script: "echo x", change: func(o *step.Order) { o.Log = "/proc/no/log" }, want: step.Verdict{Succeeded: true, Tail: "x\n"}, fault: "log is incomplete"},
		{name: "a background process does not block the step", script: "sleep 1000 & echo $! >pid; echo x", want: step.Verdict{Succeeded: true, Tail: "x\n"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := shellOrder(t, tc.script)
			if tc.change != nil {
				tc.change(&o)
			}
			t.Cleanup(func() { killRecorded(o) })
			v, _ := run(t, o)
			if v.ID != o.ID || v.StartedAt.IsZero() || v.FinishedAt.Before(v.StartedAt) {
				t.Errorf("%+v", v)
			}
			if (v.Error == "") != (tc.fault == "") || !strings.Contains(v.Error, tc.fault) {
				t.Errorf("got error %q", v.Error)
			}
			got := step.Verdict{Exit: v.Exit, Signal: v.Signal, Succeeded: v.Succeeded, Stopped: v.Stopped, Dropped: v.Dropped}
			if tc.fault == "" || tc.want.Tail != "" {
				got.Tail = v.Tail
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestVerdictNamesTheFlawOfAScript(t *testing.T) {
	for content, want := range map[string]string{
		"#!/bin/sh\r\necho ok\r\n":        "apply.sh has Windows (CRLF) line endings",
		"#!/usr/bin/env sh\r\n":           "exit status 127: apply.sh has Windows (CRLF) line endings",
		"\ufeff#!/bin/sh\n":               "apply.sh starts with a byte order mark",
		"#!/no/such/shell\n":              `apply.sh needs the interpreter "/no/such/shell"`,
		"#!/usr/bin/env no-such-shell\n":  `exit status 127: apply.sh needs the interpreter "no-such-shell"`,
		"#!/usr/bin/env sh\nno-such-tool": "",
	} {
		o := shellOrder(t, "")
		o.Argv = []string{filepath.Join(o.Dir, "apply.sh")}
		if err := os.WriteFile(o.Argv[0], []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		v, journal := run(t, o)
		if v.Succeeded || !strings.HasPrefix(v.Error, want) || (v.Error == "") != (want == "") || !strings.Contains(journal, want) {
			t.Errorf("%q: got %+v and the output %q, want %q", content, v, journal, want)
		}
	}
}

func TestOnlyLogFilesHaveTimestamps(t *testing.T) {
	o := shellOrder(t, "echo one; sleep 0.1; printf 'two\n\nthree' >&2")
	_, journal := run(t, o)
	if journal != "one\ntwo\n\nthree" {
		t.Errorf("journal %q", journal)
	}
	const timestampFormat = `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6} `
	for file, want := range map[string]string{
		o.Log:          `^\[out\]` + timestampFormat + `one\n\[err\]` + timestampFormat + `two\n\[err\]` + timestampFormat + `\n\[err\]` + timestampFormat + `three$`,
		o.Log + ".err": `^\[err\]` + timestampFormat + `two\n\[err\]` + timestampFormat + `\n\[err\]` + timestampFormat + `three$`,
	} {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(want).Match(content) {
			t.Errorf("%s: %q", file, content)
		}
	}
}

func TestOutputOverLimitIsDropped(t *testing.T) {
	o := shellOrder(t, "head -c 300000000 /dev/zero; echo end")
	o.Output = 1000
	v, journal := run(t, o)
	if !v.Succeeded || v.Dropped != 300000004-1000+int64(len("[out]2006-01-02T15:04:05.000000 ")) || !strings.HasSuffix(v.Tail, "\x00end\n") || len(v.Tail) != 4<<10 {
		t.Errorf("got %d dropped bytes and a tail of %d bytes", v.Dropped, len(v.Tail))
	}
	if len(journal) > 1100 || !strings.HasSuffix(journal, "(output limit reached, the rest is dropped)\n") {
		t.Errorf("the journal has %d bytes, want at most 1100 with a final truncation notice", len(journal))
	}
}

func TestLogLimitCountsThePrefixes(t *testing.T) {
	o := shellOrder(t, "yes | head -c 1M >&2")
	o.Output = 100_000
	run(t, o)
	for _, name := range []string{o.Log, o.Log + ".err"} {
		if log := must.Value(os.ReadFile(name)); len(log) < 100_000 || len(log) > 100_200 || !bytes.HasSuffix(log, []byte("the rest is dropped)\n")) {
			t.Errorf("%s has %d bytes, and ends with %q", name, len(log), log[len(log)-80:])
		}
	}
}

func TestVerdictOfAStepThatFillsTheDiskNamesIt(t *testing.T) {
	disk := smalldisk.Ext4(t, "16M")
	o := shellOrder(t, "head -c 5000 /dev/zero; for n in 1 2 3; do cat /dev/zero >>filler; sync -f .; done; exit 1")
	o.Dir, o.Log, o.Verdict = disk, filepath.Join(disk, "log"), filepath.Join(disk, "verdict")
	if v, _ := run(t, o); v.Succeeded || v.Exit != 1 || !slices.Contains(v.FullDisks, disk) {
		t.Errorf("exit status %d, full disks %q", v.Exit, v.FullDisks)
	}
}

func TestStopWaitsForStepToExit(t *testing.T) {
	for name, tc := range map[string]struct {
		script string
		want   step.Verdict
	}{
		"step exits":                         {"echo ready; exec sleep 1000", step.Verdict{Exit: -1, Signal: "terminated", Stopped: true}},
		"step cleans up first":               {"trap 'echo cleaned; exit 5' TERM; echo ready; while :; do sleep 0.05; done", step.Verdict{Exit: 5, Stopped: true}},
		"child processes get the signal too": {"echo ready; sh -c 'trap \"exit 6\" TERM; while :; do sleep 0.05; done'; exit $?", step.Verdict{Exit: -1, Signal: "terminated", Stopped: true}},
	} {
		t.Run(name, func(t *testing.T) {
			stop, cancel := context.WithCancel(t.Context())
			defer cancel()
			r, w := io.Pipe()
			go func() {
				line := make([]byte, 6)
				_, _ = io.ReadFull(r, line)
				cancel()
				_, _ = io.Copy(io.Discard, r)
			}()
			v, err := step.Run(stop, shellOrder(t, tc.script), w)
			if err != nil {
				t.Fatal(err)
			}
			if got := (step.Verdict{Exit: v.Exit, Signal: v.Signal, Stopped: v.Stopped}); !reflect.DeepEqual(got, tc.want) {
				t.Errorf("%+v", v)
			}
		})
	}
}

func TestStepRunsInImageRootWithHostMounted(t *testing.T) {
	tier.Root(t)
	// Any root with a shell works as an image, so copy the shell and its libraries.
	root := t.TempDir()
	libs, err := exec.CommandContext(t.Context(), "sh", "-c", `
		for f in /bin/sh /bin/cat /bin/ls $(ldd /bin/sh /bin/cat /bin/ls | grep -o '/[^ ]*' | grep -v ':$' | sort -u); do
			mkdir -p "$1$(dirname $f)" && cp -L $f "$1$f"
		done; echo image > "$1/of"`, "sh", root).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, libs)
	}
	onHost := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(onHost, []byte("host\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := shellOrder(t, "cat /of; cat /root"+onHost+"; echo changed > /of; cat /of; ls -d /proc/self/mounts")
	o.Dir, o.Image = "/", root
	before := scratchDirs(t)
	v, _ := run(t, o)
	if v.Tail != "image\nhost\nchanged\n/proc/self/mounts\n" || !v.Succeeded {
		t.Errorf("%+v", v)
	}
	if content, err := os.ReadFile(filepath.Join(root, "of")); err != nil || string(content) != "image\n" {
		t.Errorf("the image was modified: %q, %v", content, err)
	}
	if after := scratchDirs(t); !cmp.Equal(before, after) {
		t.Errorf("left behind: %v", after)
	}
	o.Image, o.Verdict = "/no/such", o.Verdict+"2"
	if v, _ := run(t, o); !strings.Contains(v.Error, "set up image root: mount overlay") {
		t.Errorf("%+v", v)
	}
	if after := scratchDirs(t); !cmp.Equal(before, after) {
		t.Errorf("left behind: %v", after)
	}
}

func scratchDirs(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob("/run/fettle-step-*")
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestOrdersAreValidated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "order")
	err := step.Order{Argv: []string{"sh"}, Image: "x", Log: "y"}.Write(path)
	for _, want := range []string{`argv[0] "sh" is not an absolute path`, `dir ""`, `image "x"`, `log "y"`, `verdict ""`, "output must be greater than 0"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error does not contain %q: %v", want, err)
		}
	}
	o := shellOrder(t, "true")
	if err := o.Write(path); err != nil {
		t.Fatal(err)
	}
	back, err := step.ReadOrder(path)
	if err != nil || !cmp.Equal(o, back) {
		t.Errorf("%v\n%s", err, cmp.Diff(o, back))
	}
	if err := os.WriteFile(path, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := step.ReadOrder(path); err == nil {
		t.Error("ReadOrder accepted a corrupt file")
	}
	if _, err := step.ReadVerdict(path + "x"); !statefile.IsNotExist(err) {
		t.Errorf("%v", err)
	}
}

// The binary exits with the step's status and writes the verdict before it exits. If it is killed, there is no verdict.
func TestSupervisorBinary(t *testing.T) {
	binary := programs.Path(t, "fettle-step")
	order := func(script string) (path string, o step.Order) {
		o = shellOrder(t, script)
		path = filepath.Join(o.Dir, "order")
		if err := o.Write(path); err != nil {
			t.Fatal(err)
		}
		return path, o
	}
	for script, want := range map[string]int{"exit 0": 0, "exit 7": 7, "kill -9 $$": 1} {
		path, o := order(script)
		cmd := exec.CommandContext(t.Context(), binary, path)
		_ = cmd.Run() // the exit status is checked below
		if got := cmd.ProcessState.ExitCode(); got != want {
			t.Errorf("%s: got exit status %d", script, got)
		}
		if _, err := step.ReadVerdict(o.Verdict); err != nil {
			t.Errorf("%s: %v", script, err)
		}
	}
	path, o := order("echo $$ > pid; exec sleep 1000")
	cmd := exec.CommandContext(t.Context(), binary, path)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var pid []byte
	await.That(t, "the step runs", func() bool { pid, _ = os.ReadFile(filepath.Join(o.Dir, "pid")); return len(pid) > 1 })
	t.Cleanup(func() { killRecorded(o) })
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it was killed
	if _, err := step.ReadVerdict(o.Verdict); !statefile.IsNotExist(err) {
		t.Errorf("%v", err)
	}
	if out, err := exec.CommandContext(t.Context(), binary, "--works").CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	if info, err := os.Stat(binary); err != nil || info.Size() > 12<<20 {
		t.Errorf("%v %v", info.Size(), err)
	}
}
