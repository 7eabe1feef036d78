package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/adopt"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func versionKey(name, version string) string { return name + " " + version }

// collectGarbage removes package directories other than the latest one of each version on the host, their interrupt
// flags, and unreferenced images. A directory that another agent created is kept while the package has no other.
func (r *Runner) collectGarbage(w execute.Work) {
	if w.Policy().InheritNothing { // everything is removed when the attempt is discarded
		return
	}
	if err := r.pruneCopyRecords(w.NodeWright); err != nil {
		r.Log.Warn("cannot prune records of removed packages", "nodewright", w.NodeWright, "error", err)
		return
	}
	if err := r.removeCopies(w); err != nil {
		r.Log.Warn("cannot remove unused package directories", "nodewright", w.NodeWright, "error", err)
	}
	r.collectImages()
	r.Reach(execute.Collected)
}

// collectImages removes the images that nothing uses.
func (r *Runner) collectImages() {
	removed, err := r.Images.Collect(r.imageInUse)
	if err != nil {
		r.Log.Warn("cannot remove unused images", "error", err)
	}
	if len(removed) > 0 {
		r.Log.Info("removed unused images", "digests", removed)
	}
}

// pruneCopyRecords removes the PackageCopy entries of versions that are no longer on the host.
func (r *Runner) pruneCopyRecords(nodeWright string) error {
	k := r.store.get(nodeWright)
	gone := func(_ string, l execute.PackageCopy) bool { return !k.hasVersion(l.Resource) }
	remaining := maps.Clone(k.Copies)
	if maps.DeleteFunc(remaining, gone); len(remaining) == len(k.Copies) {
		return nil
	}
	return r.store.update(nodeWright, func(now nodeWrightState) nodeWrightState {
		k = now
		maps.DeleteFunc(now.Copies, gone)
		return now
	})
}

// hasVersion reports whether the version is on the host or is being installed.
func (k nodeWrightState) hasVersion(of format.Resource) bool {
	_, present := k.Host.Record(of.Package, of.Version)
	return present
}

// isUnused reports whether a package directory is unneeded under every possible parsing of its name.
func (k nodeWrightState) isUnused(candidates []format.Resource) bool {
	return !slices.ContainsFunc(candidates, k.needsCopy)
}

// needsCopy reports whether a package directory is the latest of its version, or belongs to an adopted package that has
// no directory from this agent.
func (k nodeWrightState) needsCopy(of format.Resource) bool {
	known := false
	for _, l := range k.Copies {
		if l.Resource == of {
			return true
		}
		known = known || l.Resource.Package == of.Package
	}
	return !known && slices.ContainsFunc(k.Host.Records, func(r stages.Record) bool { return r.Name == of.Package })
}

func (r *Runner) removeCopies(w execute.Work) error {
	dirs := r.Dirs(w)
	at, err := r.Files().Resolve(path.Join(dirs.State(), "x"))
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Dir(at))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	k := r.store.get(w.NodeWright)
	for _, e := range entries {
		candidates := adopt.ParseCopyName(w.NodeWright, e.Name())
		if len(candidates) == 0 || !e.IsDir() || !k.isUnused(candidates) {
			continue
		}
		if err := r.removeCopy(dirs, e.Name(), candidates); err != nil {
			return err
		}
	}
	return nil
}

// removeCopy removes a package directory and its interrupt flags.
func (r *Runner) removeCopy(dirs format.Dirs, name string, candidates []format.Resource) error {
	all := []string{path.Join(dirs.State(), name)} // removed last, because its presence triggers the cleanup
	for _, resource := range candidates {
		all = slices.Insert(all, 0, dirs.InterruptFlags(resource))
	}
	for _, dir := range all {
		at, err := r.Files().Resolve(dir)
		if err != nil {
			return err
		}
		if err := os.RemoveAll(at); err != nil {
			return fmt.Errorf("remove %s: %w", dir, err)
		}
	}
	return nil
}

// imageInUse reports whether a running attempt uses the image, or a package on the host still keeps it.
func (r *Runner) imageInUse(digest string) bool {
	return r.executor.UsesImage(digest) || r.store.referencesImage(digest)
}

func (m *stateStore) referencesImage(digest string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range m.states {
		for _, l := range k.Copies {
			if l.Digest == digest && k.keeps(l.Resource.Package, time.Now()) {
				return true
			}
		}
	}
	return false
}
