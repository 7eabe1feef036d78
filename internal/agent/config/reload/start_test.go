package reload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func TestStart(t *testing.T) {
	const good, bad = "log: {level: warn}\n", "log: {level: loud}\n"
	for _, tc := range []struct {
		name           string
		last           string // content of the last valid file, or "-" for none
		content        string // "-" for no file
		args           []string
		level, wantErr string // wantErr is the end of the error message, or empty for no error
		idle           bool   // whether host work is disabled
	}{
		{name: "a valid file", last: "log: {level: error}\n", content: good, level: "warn"},
		{name: "empty file without a saved copy", last: "-", content: "", level: "info"},
		{name: "invalid file", last: good, content: bad, level: "warn", wantErr: `(allowed: debug, info, warn, error); using the last valid file`},
		{name: "invalid file without a saved copy", last: "-", content: bad, level: "info", idle: true, wantErr: "; using the defaults with host work disabled, because no valid file is known"},
		{name: "invalid file and invalid saved copy", last: bad, content: bad, level: "info", idle: true, wantErr: "; using the defaults with host work disabled, because no valid file is known"},
		{name: "named file is missing, no saved copy", last: "-", content: "-", level: "info", wantErr: "no such file or directory; using the defaults, because no valid file is known"},
		{name: "named file is missing", last: good, content: "-", level: "warn", wantErr: "no such file or directory; using the last valid file"},
		{name: "file emptied by a power failure", last: good, content: "", level: "warn", wantErr: "the file is empty; write {} to it to use the defaults; using the last valid file"},
		{name: "file that selects the defaults", last: good, content: "{}", level: "info"},
		{name: "invalid flag", last: good, content: good, args: []string{"--log-format=xml"}, level: "warn", wantErr: `flag --log-format: log.format: "xml" is not one of the allowed values (allowed: auto, text, json, journal); using the configuration without the invalid values`},
		{name: "invalid boolean", last: good, content: good, args: []string{"--work-disabled=yes"}, level: "warn", idle: true, wantErr: `flag --work-disabled: work.disabled: "yes" is not a boolean (allowed: true or false); using the configuration without the invalid values`},
		{name: "invalid file and valid flag", last: good, content: bad, args: []string{"--log-level=debug"}, level: "debug", wantErr: "; using the last valid file"},
		{name: "invalid file and invalid flag", last: good, content: bad, args: []string{"--log-level=silent"}, level: "warn", wantErr: "; using the last valid file"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
			if tc.last != "-" {
				must.NoError(t, saveLastGood(state, path, []byte(tc.last)))
			}
			if tc.content != "-" {
				put(t, path, tc.content)
			}
			r := start(t, path, state, tc.args...)
			loadErr := ""
			if err := r.Err(); err != nil {
				loadErr = err.Error()
			}
			if r.started.Work.Disabled != tc.idle {
				t.Errorf("work disabled: %t", r.started.Work.Disabled)
			}
			if r.level() != tc.level || (loadErr == "") != (tc.wantErr == "") || !strings.HasSuffix(loadErr, tc.wantErr) {
				t.Errorf("got level %s, error %q", r.level(), loadErr)
			}
			r.run().reloadAndWait()
			if r.applies() != 0 {
				t.Errorf("got %d applies without a change, want 0", r.applies())
			}
			kept := string(loadLastGood(state, path))
			if tc.wantErr == "" && kept != tc.content || tc.wantErr != "" && tc.last != "-" && kept != tc.last {
				t.Errorf("got saved copy %q", kept)
			}
		})
	}
}

func TestFixedFileIsAppliedAfterFallback(t *testing.T) {
	path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
	put(t, path, "log: {level: loud}\n")
	r := start(t, path, state, "--log-format=xml").run()
	r.reloadAndWait()
	put(t, path, level("debug"))
	r.awaitReload("level debug", func() bool { return r.level() == "debug" })
	r.awaitError("flag --log-format") // only a restart can fix a flag
	r.reloadAndWait()
	if r.applies() != 1 || string(loadLastGood(state, path)) != level("debug") {
		t.Errorf("got %d applies, saved copy %q", r.applies(), loadLastGood(state, path))
	}
}

func TestStateDirIsReadFromInvalidFile(t *testing.T) {
	path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
	must.NoError(t, saveLastGood(state, path, []byte(level("warn"))))
	put(t, path, "stateDir: "+state+"\nlog: {level: loud}\n")
	t.Setenv("FETTLE_CONFIG", path)
	if c, w := Start(nil, kinds); c.Log.Level != "warn" || w.Err() == nil {
		t.Errorf("%+v %v", c, w.Err())
	}
}

func TestLastGoodIgnoresOtherPathAndDamage(t *testing.T) {
	dir, state := t.TempDir(), t.TempDir()
	must.NoError(t, saveLastGood(state, filepath.Join(dir, "other.yaml"), []byte(level("warn"))))
	if got := loadLastGood(state, filepath.Join(dir, "nodeagent.yaml")); got != nil {
		t.Errorf("%q", got)
	}
	put(t, filepath.Join(state, lastGoodFile), "damaged")
	if got := loadLastGood(state, filepath.Join(dir, "other.yaml")); got != nil {
		t.Errorf("%q", got)
	}
}

func TestUnwritableStateDirIsNotAnError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, filepath.Join(path, "not-a-directory")).run()
	r.reloadAndWait()
	put(t, path, level("debug"))
	r.awaitLevel("debug")
	if !strings.Contains(r.log.String(), "cannot save configuration for the next start") {
		t.Error("the failed save was not logged")
	}
}

// unreadable is a file that even root cannot read.
const unreadable = "/proc/sys/vm/drop_caches"

func TestUnreadableFileAtStart(t *testing.T) {
	path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
	must.NoError(t, os.Symlink(unreadable, path))
	must.NoError(t, saveLastGood(state, path, []byte(level("warn"))))
	r := start(t, path, state)
	if loadErr := r.Err(); r.level() != "warn" || loadErr == nil || !strings.Contains(loadErr.Error(), "permission denied; using the last valid file") {
		t.Fatalf("level %s, %v", r.level(), loadErr)
	}
	replace(t, path, level("debug"))
	r.run()
	r.awaitLevel("debug")
}

func TestFileBecomesUnreadable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir())
	must.NoError(t, os.Remove(path))
	must.NoError(t, os.Symlink(unreadable, path))
	r.reload(nil)
	if loadErr := r.Err(); loadErr == nil || !strings.Contains(loadErr.Error(), "permission denied; using the last valid file") {
		t.Fatalf("%v", loadErr)
	}
	replace(t, path, level("warn"))
	r.run()
	r.awaitReload("no error", func() bool { return r.Err() == nil })
}
