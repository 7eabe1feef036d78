package reload

import (
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/pathwatch"
	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/test/configmap"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestChangedFileIsApplied(t *testing.T) {
	for _, tc := range []struct {
		name  string
		write func(t *testing.T, path, content string)
	}{
		{"written in place", put},
		{"renamed over", replace},
		{"removed and recreated", func(t *testing.T, path, content string) {
			must.NoError(t, os.Remove(path))
			put(t, path, content)
		}},
		{"moved away and recreated, as some editors do", func(t *testing.T, path, content string) {
			must.NoError(t, os.Rename(path, path+"~"))
			put(t, path, content)
		}},
		{"directory removed and recreated", func(t *testing.T, path, content string) {
			must.NoError(t, os.RemoveAll(filepath.Dir(path)))
			must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
			put(t, path, content)
		}},
		{"directory replaced", func(t *testing.T, path, content string) {
			dir := filepath.Dir(path)
			must.NoError(t, os.RemoveAll(dir+".old"))
			must.NoError(t, os.Mkdir(dir+".new", 0o755))
			put(t, filepath.Join(dir+".new", filepath.Base(path)), content)
			must.NoError(t, os.Rename(dir, dir+".old"))
			must.NoError(t, os.Rename(dir+".new", dir))
		}},
		{"a link to another file", func(t *testing.T, path, content string) {
			target, err := os.MkdirTemp(t.TempDir(), "")
			must.NoError(t, err)
			put(t, filepath.Join(target, "real.yaml"), content)
			must.NoError(t, os.Symlink(filepath.Join(target, "real.yaml"), path+".link"))
			must.NoError(t, os.Rename(path+".link", path))
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "fettle", "nodeagent.yaml")
			must.NoError(t, os.Mkdir(filepath.Dir(path), 0o755))
			put(t, path, level("warn"))
			r := start(t, path, t.TempDir()).run()
			for generation, want := range []string{"debug", "error", "info"} {
				tc.write(t, path, level(want))
				r.awaitLevel(want)
				if got := r.Status().Generation; got != generation+2 {
					t.Errorf("generation %d", got)
				}
			}
		})
	}
}

func TestChangedSymlinkTargetIsApplied(t *testing.T) {
	dir := t.TempDir()
	target := filepath.Join(t.TempDir(), "real.yaml")
	put(t, target, level("warn"))
	must.NoError(t, os.Symlink(target, filepath.Join(dir, "nodeagent.yaml")))
	r := start(t, filepath.Join(dir, "nodeagent.yaml"), t.TempDir()).run()
	put(t, target, level("debug"))
	r.awaitLevel("debug")
	replace(t, target, level("error"))
	r.awaitLevel("error")
}

func TestConfigMapUpdateIsApplied(t *testing.T) {
	m := configmap.New(t, "nodeagent.yaml")
	m.Publish(level("warn"))
	r := start(t, m.File(), t.TempDir()).run()
	for range 5 {
		for _, want := range []string{"debug", "error"} {
			m.Publish(level(want))
			r.awaitLevel(want)
		}
	}
	m.Publish("log: {level: loud}\n")
	r.awaitError(`"loud" is not one of the allowed values`)
	if r.level() != "error" {
		t.Errorf("level %s", r.level())
	}
	m.Publish(level("info"))
	r.awaitLevel("info")
}

func TestFileInNewDirectoryIsApplied(t *testing.T) {
	path := filepath.Join(t.TempDir(), "etc", "fettle", "nodeagent.yaml")
	r := start(t, path, t.TempDir()).run()
	r.awaitError("no such file or directory; using the defaults, because no valid file is known")
	must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	put(t, path, level("warn"))
	r.awaitLevel("warn")
}

func TestInvalidFileIsNotApplied(t *testing.T) {
	for _, tc := range []struct{ name, content, wantErr string }{
		{"a mistyped key", "log: {lvel: debug}\n", `unknown key "lvel"; did you mean "level"?`},
		{"a valid and an invalid value", "log: {level: debug}\nhostRoot: relative\n", `"relative" is not an absolute path`},
		{"half a line", "log: {lev", "not valid YAML"},
		{"nothing", "", "the file is empty"},
		{"blanks", " \n\n", "the file is empty"},
		{"1 MiB of garbage", strings.Repeat("garbage\x00\xff", 1<<17), "larger than 262144 bytes"},
		{"thousands of errors", strings.Repeat("? [a]\n: b\n", 5000), "and 98 more; `nodeagent config validate` lists them"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "nodeagent.yaml")
			put(t, path, level("warn"))
			r := start(t, path, t.TempDir()).run()
			put(t, path, tc.content)
			r.awaitError(tc.wantErr)
			if loadErr := r.Err().Error(); len(loadErr) > 2048 || strings.Contains(loadErr, "\n") || !strings.HasSuffix(loadErr, "; using the last valid file") {
				t.Errorf("%d bytes: %q", len(loadErr), loadErr)
			}
			put(t, path, level("warn"))
			r.awaitReload("no error", func() bool { return r.Err() == nil })
			if r.applies() != 0 || r.Status().Generation != 1 {
				t.Errorf("got %d applies and generation %d for an unchanged file", r.applies(), r.Status().Generation)
			}
		})
	}
}

func TestLoadErrorWrapsCause(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, "log: {level: loud}\n")
	var errs strictyaml.Errors
	if r := start(t, path, t.TempDir()); !errors.As(r.Err(), &errs) || errs[0].Key != "log.level" || errs[0].Where != path+":1" {
		t.Errorf("%v", r.Err())
	}
}

// A file that is written in place can be valid but incomplete between the truncation and the last write.
func TestFileIsNotReadWhileOpenForWriting(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, "log: {level: warn}\nchecks: [{name: disk, disabled: true}]\n")
	r := start(t, path, t.TempDir()).run()
	r.reloadAndWait()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	must.NoError(t, err)
	defer f.Close()
	if !pathwatch.BeingWritten(path) {
		t.Fatal("BeingWritten is false for a file that is open for writing")
	}
	_, err = f.WriteString("log: {level: error}\n")
	must.NoError(t, err)
	r.hup <- syscall.SIGHUP // even an explicit reload must wait
	r.awaitReload("the signal is logged", func() bool { return strings.Contains(r.log.String(), "received signal to reload") && len(r.hup) == 0 })
	_, err = f.WriteString("checks: [{name: disk, interval: 2m}]\n")
	must.NoError(t, err)
	must.NoError(t, f.Close())
	r.awaitLevel("error")
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.applied[0].Checks[0].Settings; len(r.applied) != 1 || s.Interval.String() != "2m0s" || s.Disabled {
		t.Errorf("%d applied, the first with %+v", len(r.applied), s)
	}
}

func TestDeletedFileStaysActive(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir()).run()
	must.NoError(t, os.Remove(path))
	r.awaitError("no such file or directory; using the last valid file")
	put(t, path, level("warn"))
	r.awaitReload("no error", func() bool { return r.Err() == nil })
	if r.applies() != 0 {
		t.Error("applied")
	}
}

func TestCommentChangeIsNotApplied(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir()).run()
	before := r.Status()
	put(t, path, "# a comment\n"+level("warn"))
	r.awaitReload("a new hash", func() bool { return r.Status().Hash != before.Hash })
	if after := r.Status(); r.applies() != 0 || after.Generation != 1 || after.LoadedAt.Before(before.LoadedAt) || after.Path != path {
		t.Errorf("%d applied, %+v", r.applies(), after)
	}
}

func TestKeysThatNeedARestartKeepTheirValues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir()).run()
	put(t, path, "hostRoot: /host\nheartbeat: {interval: 20s}\n"+level("debug"))
	r.awaitError("restart the agent to apply: hostRoot, heartbeat.interval")
	r.awaitReload("the other keys are applied", func() bool { return r.level() == "debug" })
	r.mu.Lock()
	if c := r.applied[0]; c.HostRoot != "/" || c.Heartbeat != r.started.Heartbeat {
		t.Errorf("%+v", c)
	}
	r.mu.Unlock()
	put(t, path, level("loud"))
	r.awaitError("; using the last valid file; restart the agent to apply: hostRoot, heartbeat.interval")
	put(t, path, level("error"))
	r.awaitLevel("error")
}

func TestLoadErrorIncludesRestartKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir(), "--log-format=xml").run()
	put(t, path, "hostRoot: /host\n"+level("debug"))
	r.awaitError("; using the configuration without the invalid values; restart the agent to apply: hostRoot")
	put(t, path, level("debug"))
	r.awaitReload("no restart is needed", func() bool { return !strings.Contains(r.Err().Error(), "restart") })
}

// Mounting over the file causes no inotify event.
func TestSIGHUP(t *testing.T) {
	tier.Root(t)
	path, other := filepath.Join(t.TempDir(), "nodeagent.yaml"), filepath.Join(t.TempDir(), "other.yaml")
	put(t, path, level("warn"))
	put(t, other, level("debug"))
	r := start(t, path, t.TempDir()).run()
	r.reloadAndWait()
	if r.applies() != 0 || r.Status().Generation != 1 {
		t.Errorf("got %d applies without a change, want 0", r.applies())
	}
	must.NoError(t, unix.Mount(other, path, "", unix.MS_BIND, ""))
	t.Cleanup(func() { must.NoError(t, unix.Unmount(path, unix.MNT_DETACH)) })
	signal.Notify(r.hup, syscall.SIGHUP)
	t.Cleanup(func() { signal.Stop(r.hup) })
	must.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	r.awaitLevel("debug")
}

func TestRunAppliesNothingAfterItReturned(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, level("warn"))
	r := start(t, path, t.TempDir()).run()
	r.reloadAndWait()
	r.stop()
	<-r.done
	put(t, path, level("debug"))
	if r.applies() != 0 {
		t.Error("applied")
	}
}
