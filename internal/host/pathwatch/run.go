package pathwatch

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"time"
)

const (
	// debounce is how long the files must be unchanged before a reload, because writers write in pieces.
	debounce = 250 * time.Millisecond
	// maxDelay limits the wait after the first change, for files that keep changing or are never closed.
	maxDelay = 30 * time.Second
	// DefaultPollInterval is the usual value of Options.PollInterval.
	DefaultPollInterval = 2 * time.Minute
)

// Options configures what is watched.
type Options struct {
	// Description, such as "configuration", and Path identify the watched files in log messages.
	Description, Path string
	// Files returns the paths to watch, which need not exist. It is called before and after each reload. If the result
	// changed, another reload follows, so that changes to newly listed files are not missed.
	// A path whose last element is AnyFile stands for all files in a directory.
	Files func() []string
	// FilesChanged, if set, receives a value when the result of Files has changed between two reloads.
	FilesChanged <-chan struct{}
	// Root is the directory that absolute links are relative to. The paths must be below it. It defaults to "/".
	Root string
	// Dir, if set, is watched for files whose names satisfy Match.
	Dir   string
	Match func(name string) bool
	// PollInterval is the time between reloads if inotify is unavailable, and the delay after a failed reload.
	PollInterval time.Duration
	Log          *slog.Logger
}

// Run calls reload at the start, after each change, and on each signal from hup, until ctx is done. If reload returns
// false, because it could not read or store the content, it is retried after PollInterval. All calls come from one
// goroutine.
func Run(ctx context.Context, o Options, hup <-chan os.Signal, reload func() (ok bool)) {
	watch := newDirWatcher(o)
	defer watch.close()

	since := time.Now() // time of the first change that was not reloaded yet
	pending := true
	timer := time.NewTimer(0)
	defer timer.Stop()
	schedule := func(wait time.Duration) {
		if !pending {
			since, pending = time.Now(), true
		}
		if time.Since(since) < maxDelay {
			timer.Reset(wait)
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-hup:
			o.Log.Info("received signal to reload "+o.Description, "file", o.Path)
			schedule(0)
		case <-o.FilesChanged:
			schedule(0)
		case event, open := <-watch.events():
			switch {
			case !open:
				watch.dropWatches(errWatcherClosed)
				schedule(0)
			case watch.isRelevant(event):
				schedule(debounce)
			}
		case err := <-watch.errors():
			o.Log.Warn("error watching "+o.Description, "file", o.Path, "error", err)
			schedule(debounce) // events may have been lost
		case <-timer.C:
			if time.Since(since) < maxDelay && slices.ContainsFunc(o.Files(), BeingWritten) {
				timer.Reset(debounce)
				continue
			}
			pending = false
			watched, files := watch.refresh(), o.Files()
			ok := reload()
			switch {
			case !slices.Equal(files, o.Files()): // the new content refers to other files
				schedule(debounce)
			case !watched || !ok:
				timer.Reset(o.PollInterval)
			}
		}
	}
}
