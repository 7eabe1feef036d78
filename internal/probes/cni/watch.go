package cni

import (
	"context"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/pathwatch"
)

// writeLimit is how long a file that is open for writing may be invalid.
const writeLimit = 30 * time.Second

// configWatch watches the files that the last run of cni-config depended on.
type configWatch struct {
	root    *hostfs.Root
	paths   atomic.Pointer[[]string]
	changed chan struct{}
	// passed is the result of the last run if that passed. failingSince is the time of the first failure after it.
	passed       health.Result
	failingSince time.Time
}

func newConfigWatch(host *hostfs.Root) *configWatch {
	w := &configWatch{root: host, changed: make(chan struct{}, 1)}
	w.paths.Store(new([]string))
	return w
}

// Watch triggers a run after a change, once the writer has closed the file. If inotify is not available, the regular runs
// remain.
func (w *configWatch) Watch(ctx context.Context, trigger func()) {
	pathwatch.Run(ctx, pathwatch.Options{
		Root: w.root.Path("/"), Files: func() []string { return *w.paths.Load() }, FilesChanged: w.changed,
		PollInterval: pathwatch.DefaultPollInterval, Log: slog.New(slog.DiscardHandler),
	}, nil, func() bool { trigger(); return true })
}

// evaluateUnlessWritten evaluates the files and updates the watch. It keeps a passing result while a file is being written.
func (w *configWatch) evaluateUnlessWritten(c configChecker, now time.Time) health.Result {
	files, _ := c.configFiles() // evaluate reports the error
	var paths []string
	for _, dir := range append([]string{c.ConfigDir}, c.BinDirs...) {
		paths = append(paths, w.root.Path(path.Join(dir, pathwatch.AnyFile)))
	}
	for _, file := range files { // each may be a link to another directory
		paths = append(paths, w.root.Path(file))
	}
	if before := w.paths.Swap(&paths); !slices.Equal(*before, paths) {
		select {
		case w.changed <- struct{}{}:
		default:
		}
	}
	r := c.evaluate()
	if r.Verdict == health.OK {
		w.passed, w.failingSince = r, time.Time{}
		return r
	}
	if w.failingSince.IsZero() {
		w.failingSince = now
	}
	if w.passed.Verdict == health.OK && now.Sub(w.failingSince) < writeLimit && slices.ContainsFunc(files, w.beingWritten) {
		return w.passed
	}
	w.passed = health.Result{}
	return r
}

func (w *configWatch) beingWritten(file string) bool {
	resolved, err := w.root.Resolve(file)
	return err == nil && pathwatch.BeingWritten(w.root.Path(resolved))
}
