package pathwatch

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// dirReader reads a directory on each reload and keeps the latest result.
type dirReader struct {
	t   *testing.T
	dir string

	mu        sync.Mutex
	fileNames []string
	text      string
}

func isYAML(name string) bool { return filepath.Ext(name) == ".yaml" }

func (r *dirReader) files() []string {
	files, err := filepath.Glob(filepath.Join(r.dir, "*.yaml"))
	must.NoError(r.t, err)
	return files
}

func (r *dirReader) reload() bool {
	var pathNames []string
	var text strings.Builder
	for _, file := range r.files() {
		content, err := os.ReadFile(file)
		if err == nil {
			pathNames = append(pathNames, filepath.Base(file))
			text.Write(content)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fileNames, r.text = pathNames, text.String()
	return true
}

func (r *dirReader) awaitFiles(text string, pathNames ...string) {
	r.t.Helper()
	await.Within(waitTimeout).Observed(r.t, "the files to be read", func() (bool, string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.text == text && slices.Equal(r.fileNames, pathNames), fmt.Sprintf("files %q with content %q", r.fileNames, r.text)
	})
}

// startWatching watches a directory with a dirReader until the test ends.
func startWatching(t *testing.T, dir string) *dirReader {
	t.Helper()
	l := &dirReader{t: t, dir: dir}
	ctx, cancel := context.WithCancel(t.Context())
	var ended sync.WaitGroup
	ended.Go(func() {
		Run(ctx, Options{Description: "plan", Path: dir, Files: l.files, Dir: dir, Match: isYAML, PollInterval: DefaultPollInterval, Log: slog.New(slog.DiscardHandler)}, nil, l.reload)
	})
	t.Cleanup(func() { cancel(); ended.Wait() })
	return l
}

func TestFilesInDirAreWatched(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "etc", "plan.d")
	l := startWatching(t, dir)
	l.awaitFiles("")
	must.NoError(t, os.MkdirAll(dir, 0o755))
	put(t, filepath.Join(dir, "a.yaml"), "a")
	l.awaitFiles("a", "a.yaml")
	put(t, filepath.Join(dir, "b.yaml"), "b")
	l.awaitFiles("ab", "a.yaml", "b.yaml")
	put(t, filepath.Join(dir, ".b.yaml.new"), "c")
	must.NoError(t, os.Rename(filepath.Join(dir, ".b.yaml.new"), filepath.Join(dir, "b.yaml")))
	l.awaitFiles("ac", "a.yaml", "b.yaml")
	must.NoError(t, os.Remove(filepath.Join(dir, "a.yaml")))
	l.awaitFiles("c", "b.yaml")
	must.NoError(t, os.RemoveAll(dir))
	l.awaitFiles("")
	must.NoError(t, os.MkdirAll(dir, 0o755))
	put(t, filepath.Join(dir, "d.yaml"), "d")
	l.awaitFiles("d", "d.yaml")
}

func TestLinkTargetIsWatched(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), "real")
	put(t, target, "a")
	must.NoError(t, os.Symlink(target, filepath.Join(dir, "a.yaml")))
	l := startWatching(t, dir)
	l.awaitFiles("a", "a.yaml")
	put(t, target, "b")
	l.awaitFiles("b", "a.yaml")
}

func TestSymlinkedDirIsWatched(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"one", "two"} {
		must.NoError(t, os.Mkdir(filepath.Join(root, name), 0o755))
		put(t, filepath.Join(root, name, "a.yaml"), name)
	}
	link := filepath.Join(root, "plan.d")
	must.NoError(t, os.Symlink("one", link))
	l := startWatching(t, link)
	l.awaitFiles("one", "a.yaml")
	put(t, filepath.Join(root, "one", "b.yaml"), "more")
	l.awaitFiles("onemore", "a.yaml", "b.yaml")
	must.NoError(t, os.Symlink("two", link+".new"))
	must.NoError(t, os.Rename(link+".new", link))
	l.awaitFiles("two", "a.yaml")
}

// A file that is written in place is incomplete until it is closed.
func TestReloadWaitsForOpenWriter(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.yaml")
	put(t, path, "old")
	l := startWatching(t, dir)
	l.awaitFiles("old", "a.yaml")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	must.NoError(t, err)
	_, err = f.WriteString("half")
	must.NoError(t, err)
	put(t, filepath.Join(dir, "b.yaml"), "another") // triggers a reload
	if !BeingWritten(path) {
		t.Fatal("BeingWritten is false for a file that is open for writing")
	}
	_, err = f.WriteString(" and half")
	must.NoError(t, err)
	must.NoError(t, f.Close())
	l.awaitFiles("half and halfanother", "a.yaml", "b.yaml")
}

func TestFailedReloadIsRetried(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	reloads := 0
	Run(ctx, Options{Description: "plan", Files: func() []string { return nil }, PollInterval: time.Millisecond, Log: slog.New(slog.DiscardHandler)}, nil, func() bool {
		if reloads++; reloads == 3 {
			cancel()
		}
		return false
	})
	if reloads < 3 {
		t.Errorf("got %d reloads, want 3", reloads)
	}
}
