package pathwatch

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/fettle-dev/fettle/test/configmap"
	"github.com/fettle-dev/fettle/test/must"
)

// waitTimeout is generous, because no test asserts on speed.
const waitTimeout = time.Minute

func TestEntriesOf(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	must.NoError(t, err)
	at := func(path string) string { return filepath.Join(root, path) }
	must.NoError(t, os.MkdirAll(at("real/deep"), 0o755))
	must.NoError(t, os.Mkdir(at("etc"), 0o755))
	put(t, at("real/deep/file"), "")
	put(t, at("etc/plain"), "")
	must.NoError(t, os.Symlink(at("real/deep/file"), at("etc/absolute")))
	must.NoError(t, os.Symlink("../real/./deep/file", at("etc/relative")))
	must.NoError(t, os.Symlink("real", at("link")))
	must.NoError(t, os.Symlink("link", at("chain")))
	must.NoError(t, os.Symlink("loop", at("loop")))
	for path, want := range map[string][]string{
		"etc/plain":         {"etc/plain"},
		"etc/absolute":      {"etc/absolute", "real/deep/file"},
		"etc/relative":      {"etc/relative", "real/deep/file"},
		"chain/deep/file":   {"chain", "link", "real/deep/file"},
		"etc/missing":       {"etc/missing"},
		"missing/deep/file": {"missing"},
		"link/none/file":    {"link", "real/none"},
		"etc/plain/file":    {"etc/plain/file"},
	} {
		for i := range want {
			want[i] = at(want[i])
		}
		if got := entriesOf("/", at(path)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
	if got := entriesOf("/", at("loop")); len(got) > 50 {
		t.Errorf("got %d entries for a symlink loop, want at most 50", len(got))
	}
}

func TestWatchesDoNotAccumulate(t *testing.T) {
	m := configmap.New(t, "file.yaml")
	m.Publish("content")
	f := newDirWatcher(Options{Files: func() []string { return []string{m.File()} }, Log: slog.New(slog.DiscardHandler)})
	defer f.close()
	if !f.refresh() {
		t.Fatal("refresh failed")
	}
	go func(events <-chan fsnotify.Event) { // discard events
		for range events { //nolint:revive // draining only
		}
	}(f.events())
	for range 100 {
		m.Publish("content")
		if !f.refresh() || len(f.watched) != 2 {
			t.Fatalf("refresh failed or %d directories are watched, want 2", len(f.watched))
		}
	}
	for deadline := time.Now().Add(waitTimeout); len(f.watcher.WatchList()) != 2; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%q", f.watcher.WatchList())
		}
	}
}

func put(t *testing.T, path, content string) {
	t.Helper()
	must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}
