package logs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
)

func TestMain(m *testing.M) {
	if err := subprocess.Adopt(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func TestParseJournalEntries(t *testing.T) {
	const commonFields = `"__REALTIME_TIMESTAMP":"1700000000000001","_BOOT_ID":"b","SYSLOG_IDENTIFIER":"fettle-step","FETTLE_NODEWRIGHT":"gpu",` +
		`"FETTLE_PACKAGE":"tuning","FETTLE_VERSION":"1.2.0","FETTLE_STAGE":"apply","FETTLE_ATTEMPT":"2"`
	line := Line{
		At: time.UnixMicro(1700000000000001), NodeWright: "gpu", Package: "tuning", Version: "1.2.0", Stage: "apply", Attempt: "2", Boot: "b", Source: "fettle-step",
	}
	for _, tc := range []struct {
		name, fields string
		want         []string
	}{
		{"a string", `"MESSAGE":"hello"`, []string{"hello"}},
		{"an empty line", `"MESSAGE":""`, []string{""}},
		{"missing message", `"PRIORITY":"6"`, []string{""}},
		{"null for a message that was too long", `"MESSAGE":null`, []string{""}},
		{"several lines in one entry", `"MESSAGE":"a\n\nb\n"`, []string{"a", "", "b"}},
		{"invalid UTF-8", `"MESSAGE":[104,255,105]`, []string{"h\uFFFDi"}},
		{"a field that occurs twice", `"MESSAGE":["one","two"]`, []string{"two"}},
		{"a binary field that occurs twice", `"MESSAGE":[[104],[105]]`, []string{"i"}},
		{"systemd reports that a unit started", `"MESSAGE":"Started x","_PID":"1","PRIORITY":"6"`, nil},
		{"systemd reports that a unit was killed", `"MESSAGE":"killed","_PID":"1","PRIORITY":"4"`, []string{"killed"}},
		{"low-priority output of a step", `"MESSAGE":"chatter","_PID":"12","PRIORITY":"7"`, []string{"chatter"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			lines, err := parse([]byte("{" + commonFields + "," + tc.fields + "}"))
			if err != nil {
				t.Fatal(err)
			}
			var want []Line
			for _, text := range tc.want {
				line.Text = text
				want = append(want, line)
			}
			if !reflect.DeepEqual(lines, want) {
				t.Errorf("got %+v", lines)
			}
		})
	}
	if _, err := parse([]byte("Hint: no JSON")); err == nil {
		t.Error("invalid JSON was accepted")
	}
}

func TestLineSplitterReassemblesChunks(t *testing.T) {
	for size := 1; size < 8; size++ {
		var got []string
		s := &lineSplitter{each: func(line []byte) error { got = append(got, string(line)); return nil }, stop: func(error) {}}
		for piece := range slices.Chunk([]byte("one\n\ntwo\nrest"), size) {
			if _, err := s.Write(piece); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.flush(); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got, []string{"one", "", "two", "rest"}) {
			t.Errorf("chunks of %d bytes: got %q", size, got)
		}
	}
}

func TestLineSplitterStopsOnError(t *testing.T) {
	errStop := errors.New("enough")
	own := false
	s := &lineSplitter{each: func([]byte) error { return errStop }, stop: func(err error) { own = errors.Is(err, errStop) }}
	_, err := s.Write([]byte("one\ntwo\n"))
	if !errors.Is(err, errStop) || !own {
		t.Errorf("got error %v, stopped %t; want the callback's error and true", err, own)
	}
}

// newFiles creates a host tree with the given files.
func newFiles(t *testing.T, files map[string]string) Files {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		at := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	root, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	return Files{Host: root, Root: "/packages", Logs: "/logs"}
}

const uid = "f5a1d42e-74e5-4606-8bbc-b504fbe0074d"

func config(name, version string) string {
	return fmt.Sprintf(`{"package_name": %q, "package_version": %q}`, name, version)
}

func TestRunsFindsPackageLogFiles(t *testing.T) {
	f := newFiles(t, map[string]string{
		"packages/gpu/tuning-1.2.0-" + uid + "-1/config.json":                         config("shellscript", "1.2.0"),
		"packages/gpu/tuning-again-1.0.0-" + uid + "-1/config.json":                   config("other", "1.0.0"),
		"packages/gpu/tuning-1.3.0-" + uid + "-2/config.json":                         "not JSON",
		"packages/gpu/tuning-1.4.0-" + uid + "-2/config.json":                         config("../../etc", "1.4.0"),
		"logs/gpu/shellscript/1.2.0/run.sh-2026-11-30-120000.log":                     "",
		"logs/gpu/shellscript/1.2.0/run.sh-2026-11-30-120000.log.err":                 "",
		"logs/gpu/shellscript/1.1.0/deep/run.sh-2026-11-29-120000.log":                "",
		"logs/gpu/shellscript/1.1.0/notes.txt":                                        "",
		"logs/gpu/tuning/1.2.0/interrupts/service_restart_1-2026-11-30-130000.log":    "",
		"logs/gpu/other/1.0.0/run.sh-2026-11-30-120000.log":                           "",
		"logs/net/tuning/2.0.0/run.sh-2026-11-28-120000.log":                          "",
		"logs/net/tuning/2.0.0/run.sh-2026-99-28-120000.log":                          "",
		"logs/net/shellscript/2.0.0/not-this-packages.sh-2026-11-28-120000.log":       "",
		"logs/gpu/tuning/1.2.0/interrupts/2026-11-30-130000.log":                      "",
		"logs/gpu/tuning/a-file-in-place-of-a-version":                                "",
		"logs/a-file-in-place-of-a-nodewright":                                        "",
		"packages/gpu/tuning-1.2.0-not-a-copy/config.json":                            config("nothing", "1.2.0"),
		"packages/gpu/flags/START":                                                    "",
		"packages/gpu/tuning-1.2-" + uid + "-3/config.json":                           config("shellscript", "1.2.0"),
		"packages/gpu/xtuning-1.2.0-" + uid + "-3/config.json":                        config("other", "1.2.0"),
		"packages/gpu/tuning-v2-beta-1.0.0-" + uid + "-3/config.json":                 config("other", "1.0.0"),
		"packages/gpu/tuning-2.0.0-rc.1-" + uid + "-3/config.json":                    config("candidate", "2.0.0-rc.1"),
		"logs/gpu/candidate/2.0.0-rc.1/run.sh-2026-12-01-000000.log":                  "",
		"logs/gpu/shellscript/1.2.0/check-2026-11-30-120000.sh-2026-11-30-120001.log": "",
	})
	names := func(runs []Run) (all []string) {
		for _, r := range runs {
			all = append(all, strings.Join([]string{r.NodeWright, r.Version, r.Step, r.StartTime.Format("02-150405")}, " "))
		}
		return all
	}
	gpu := []string{
		"gpu 1.1.0 deep/run.sh 29-120000",
		"gpu 1.2.0 run.sh 30-120000",
		"gpu 1.2.0 check-2026-11-30-120000.sh 30-120001",
		"gpu 1.2.0 interrupts/service_restart_1 30-130000",
		"gpu 2.0.0-rc.1 run.sh 01-000000",
	}
	for _, tc := range []struct {
		query Query
		want  []string
	}{
		{Query{Package: "tuning"}, append([]string{"net 2.0.0 run.sh 28-120000"}, gpu...)},
		{Query{Package: "tuning", NodeWright: "gpu"}, gpu},
		{Query{Package: "tuning", NodeWright: "none"}, nil},
		{Query{Package: "nothing"}, nil},
	} {
		runs, err := f.Runs(tc.query)
		if got := names(runs); err != nil || !slices.Equal(got, tc.want) {
			t.Errorf("%+v: %v\n%s", tc.query, err, strings.Join(got, "\n"))
		}
	}
	if runs, err := newFiles(t, nil).Runs(Query{Package: "tuning"}); err != nil || len(runs) > 0 {
		t.Errorf("on a host without logs: %v %v", runs, err)
	}
}

// The copy of a repair package, which has its package_name, is removed when the Maintenance ends.
func TestRunsFindsLogFilesOfMaintenance(t *testing.T) {
	const dir = "logs/fettle_maintenance/"
	f := newFiles(t, map[string]string{
		dir + "gpu-reset/1.0.0/reset.sh-2026-01-02-030405.log":               "",
		dir + "service/0/interrupts/service_restart_1-2026-01-02-030405.log": "",
	})
	for pkg, step := range map[string]string{"repair": "reset.sh", "service": "interrupts/service_restart_1"} {
		if runs, err := f.Runs(Query{Package: pkg}); err != nil || len(runs) != 1 || runs[0].Step != step {
			t.Errorf("%s: got %+v, %v", pkg, runs, err)
		}
	}
}

func TestReadLogFile(t *testing.T) {
	f := newFiles(t, map[string]string{"logs/a.log": "[out]2026-11-30T12:00:01.500000 hello\n" +
		"[err]2026-11-30T12:00:02 no part of a second\n" +
		"a line without a tag\n" +
		"[out]yesterday is no time\n" +
		"[out]2026-11-30T12:00:03.000000 \n" +
		"[out]2026-11-30T12:00:04.000000 \xff and no end"})
	start := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	var got []string
	err := f.Read(Run{File: "/logs/a.log", Step: "run.sh", StartTime: start, Version: "1", NodeWright: "gpu"}, "tuning", func(l Line) error {
		got = append(got, l.At.In(time.Local).Format("15:04:05.0 ")+l.Text)
		if l.Package != "tuning" || l.Step != "run.sh" || l.NodeWright != "gpu" || l.Stage != "" {
			t.Errorf("%+v", l)
		}
		return nil
	})
	want := []string{
		"12:00:01.5 hello", "12:00:02.0 no part of a second", "12:00:02.0 a line without a tag", "12:00:02.0 [out]yesterday is no time",
		"12:00:03.0 ", "12:00:04.0 \uFFFD and no end",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v\n%s", err, strings.Join(got, "\n"))
	}
	errStop := errors.New("enough")
	if err := f.Read(Run{File: "/logs/a.log"}, "tuning", func(Line) error { return errStop }); !errors.Is(err, errStop) {
		t.Error(err)
	}
}

func TestMakePrivateChangesOnlyTheLogsOfSteps(t *testing.T) {
	const log = "logs/tuning/a/1.0.0/apply.sh-2026-01-02-030405.log"
	want := map[string]os.FileMode{log: 0o600, log + ".err": 0o600, "logs/other.log": 0o644}
	f := newFiles(t, map[string]string{log: "", log + ".err": "", "logs/other.log": ""})
	for name := range want {
		if err := os.Chmod(f.Host.Path(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(f.MakePrivate(), newFiles(t, nil).MakePrivate()); err != nil {
		t.Fatal(err)
	}
	for name, mode := range want {
		if info, err := os.Stat(f.Host.Path(name)); err != nil || info.Mode() != mode {
			t.Errorf("%s: got %v, %v, want the mode %v", name, info, err, mode)
		}
	}
}
