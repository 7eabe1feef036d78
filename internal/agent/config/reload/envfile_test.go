package reload

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func TestEnvFileIsWatched(t *testing.T) {
	dir := t.TempDir()
	path, variables := filepath.Join(dir, "nodeagent.yaml"), filepath.Join(dir, "nodeagent.env")
	t.Setenv("FETTLE_ENV_FILE", variables)
	put(t, path, level("warn"))
	put(t, variables, "export FETTLE_WORK_DISABLED=true\n")
	r := start(t, path, t.TempDir())
	if err := r.Err(); !r.started.Work.Disabled || err == nil || !strings.Contains(err.Error(), variables+":1: systemd ignores this line") {
		t.Fatalf("disabled is %t, error %v", r.started.Work.Disabled, err)
	}
	r.run()

	put(t, path, level("debug")) // the dropped line does not block the file
	r.awaitReload("level debug", func() bool { return r.level() == "debug" })
	r.awaitError("systemd ignores this line")

	put(t, variables, "FETTLE_WORK_DISABLED=true\n")
	r.awaitReload("no error", func() bool { return r.Err() == nil })

	put(t, variables, "FETTLE_LOG_LEVEL=error\n")
	r.awaitReload("a restart is needed", func() bool {
		restart, ok := errors.AsType[*RestartNeeded](r.Err())
		return ok && slices.Equal(restart.Keys, []string{"FETTLE_LOG_LEVEL", "FETTLE_WORK_DISABLED"})
	})
	r.reloadAndWait()
	if r.level() != "debug" {
		t.Errorf("a variable changed the level to %s without a restart", r.level())
	}
}

func TestFileInUTF16IsSavedAsLastGood(t *testing.T) {
	state := t.TempDir()
	must.NoError(t, saveLastGood(state, "f", []byte("\xff\xfe{\x00}\x00")))
	if got := string(loadLastGood(state, "f")); got != "{}" {
		t.Errorf("got %q", got)
	}
}
