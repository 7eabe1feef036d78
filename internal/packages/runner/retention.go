package runner

import (
	"cmp"
	"maps"
	"path"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/logs"
)

const (
	// keepRemoved is how long a package that has left the plan keeps its image, in case its NodeWright returns.
	keepRemoved = 7 * 24 * time.Hour
	// keepLogs is how long the logs of a version stay after it has left the host, or its package has lost its image.
	keepLogs = 30 * 24 * time.Hour
	// sweepInterval is the time between two removals of what has expired.
	sweepInterval = time.Hour
)

// keeps reports whether a package is in the plan, or has left it only recently.
func (k nodeWrightState) keeps(name string, now time.Time) bool {
	since, removed := k.Removed[name]
	return !removed || now.Sub(since) < keepRemoved
}

// markRemoved stores which packages on the host have left the plan, or have returned to it. A NodeWright without work stays as it is,
// because its plan may only be invalid.
func (r *Runner) markRemoved(works map[string]execute.Work, now time.Time) error {
	for name, w := range works {
		k, removed := r.store.get(name), map[string]time.Time{}
		for _, record := range k.Host.Records {
			if _, planned := w.Packages[record.Name]; planned && !w.Removed || name == maintenance {
				continue
			}
			removed[record.Name] = cmp.Or(k.Removed[record.Name], now.UTC())
		}
		if maps.EqualFunc(removed, k.Removed, time.Time.Equal) {
			continue
		}
		if err := r.store.update(name, func(k nodeWrightState) nodeWrightState { k.Removed = removed; return k }); err != nil {
			return err
		}
	}
	return nil
}

// sweep removes the images and logs that have expired. The logs of NodeWrights that this runner does not know may be another agent's.
func (r *Runner) sweep(now time.Time) {
	r.collectImages()
	r.store.mu.Lock()
	states := r.store.states
	r.store.mu.Unlock()
	files := logs.Files{Host: r.Host, Root: r.Root, Logs: r.Logs}
	for name, k := range states {
		if name == maintenance { // its logs are limited by their number
			continue
		}
		if err := files.RemoveOld(name, r.keptVersions(name, k, now), now, keepLogs); err != nil {
			r.Log.Warn("cannot remove old logs", "nodewright", name, "error", err)
		}
	}
}

// keptVersions returns the versions under which the kept packages of a NodeWright log: that of the plan, and that of config.json.
func (r *Runner) keptVersions(nodeWright string, k nodeWrightState, now time.Time) map[string]bool {
	versions := map[string]bool{}
	for _, record := range k.Host.Records {
		if !k.keeps(record.Name, now) {
			continue
		}
		versions[record.Version] = true
		dir := r.Dirs(execute.Work{NodeWright: nodeWright}).Copy(k.Copies[versionKey(record.Name, record.Version)].Resource)
		content, _ := r.Host.ReadFile(path.Join(dir, format.ConfigFile)) // an adopted package has no directory
		if config, err := format.Parse(format.ConfigFile, content); err == nil {
			versions[config.Version] = true
		}
	}
	return versions
}
