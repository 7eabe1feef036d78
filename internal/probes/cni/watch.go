package cni

import (
	"context"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/pathwatch"
)

const (
	// writeLimit is how long a file that is being written may be invalid.
	writeLimit = 30 * time.Second
	// quietPeriod is how long a closed file must be unchanged to count as finished.
	quietPeriod = 2 * time.Second
	// minWait is how long a run waits for a writer at least. The scheduler would delay the next run until then.
	minWait = time.Second
	// waitStep is the time between evaluations during that wait.
	waitStep = 100 * time.Millisecond
)

// configWatch watches the files that the last run of cni-config depended on.
type configWatch struct {
	root    *hostfs.Root
	paths   atomic.Pointer[[]string]
	changed chan struct{}
	// passed is the result of the last run if that passed. failingSince is the time of the first failure after it.
	passed       health.Result
	failingSince time.Time
	// suspected is the version of the faulty files if the last run returned the first failure after a pass.
	suspected *fileVersion
	// binaries are the possible locations of the plugins that the last valid configuration needed.
	binaries []string
}

// fileVersion identifies the content of some files.
type fileVersion struct {
	changed int64 // latest ctime, in nanoseconds since 1970
	size    int64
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

// evaluateUnlessWritten evaluates the files. It keeps a passing result while a faulty file is open for writing, or is
// written in pieces. The first failure is returned, because the check's threshold needs a second one.
func (w *configWatch) evaluateUnlessWritten(ctx context.Context, c configChecker, start time.Time) health.Result {
	suspected := w.suspected
	w.suspected = nil
	for waited := false; ; waited = true {
		r := w.evaluateAndWatch(c)
		if r.Verdict == health.OK {
			w.passed, w.failingSince = r, time.Time{}
			return r
		}
		if w.failingSince.IsZero() {
			w.failingSince = start
		}
		faulty := w.filesOf(r)
		current := w.versionOf(faulty)
		changed := time.Unix(0, current.changed)
		switch {
		case w.passed.Verdict != health.OK || start.Sub(w.failingSince) >= writeLimit:
			w.passed = health.Result{}
			return r
		case slices.ContainsFunc(faulty, w.beingWritten):
			return w.passed
		case suspected == nil:
			w.suspected = &current
			return r
		case !waited && current == *suspected, time.Since(changed).Abs() >= quietPeriod:
			w.passed = health.Result{}
			return r
		case changed.Sub(start) >= minWait: // that change triggers the next run
			return w.passed
		}
		select {
		case <-ctx.Done():
			return w.passed
		case <-time.After(waitStep):
		}
	}
}

// evaluateAndWatch evaluates the files and updates the watch.
func (w *configWatch) evaluateAndWatch(c configChecker) health.Result {
	files, _ := c.configFiles() // evaluate reports the error
	r, binaries := c.evaluate()
	if binaries != nil {
		w.binaries = binaries
	}
	var paths []string
	for _, dir := range append([]string{c.ConfigDir}, c.BinDirs...) {
		paths = append(paths, w.root.Path(path.Join(dir, pathwatch.AnyFile)))
	}
	for _, file := range slices.Concat(files, w.binaries) { // each may be open for writing, or a link to another directory
		paths = append(paths, w.root.Path(file))
	}
	if before := w.paths.Swap(&paths); !slices.Equal(*before, paths) {
		select {
		case w.changed <- struct{}{}:
		default:
		}
	}
	return r
}

// filesOf returns the files that a failure is about. A subject is a path, or the name of a missing plugin.
func (w *configWatch) filesOf(r health.Result) []string {
	subjects := r.Subjects.List()
	files := slices.DeleteFunc(slices.Clone(w.binaries), func(file string) bool { return !slices.Contains(subjects, path.Base(file)) })
	return append(files, slices.DeleteFunc(subjects, func(s string) bool { return !path.IsAbs(s) })...)
}

func (w *configWatch) versionOf(files []string) (v fileVersion) {
	for _, file := range files {
		if info, err := w.root.Stat(file); err == nil {
			if st, ok := info.Sys().(*syscall.Stat_t); ok {
				v = fileVersion{changed: max(v.changed, st.Ctim.Nano()), size: v.size + st.Size}
			}
		}
	}
	return v
}

func (w *configWatch) beingWritten(file string) bool {
	resolved, err := w.root.Resolve(file)
	return err == nil && pathwatch.BeingWritten(w.root.Path(resolved))
}
