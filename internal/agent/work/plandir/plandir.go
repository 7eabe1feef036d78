package plandir

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"
	"uuid"

	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/host/pathwatch"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	// StoreFile is the file in the state directory that holds the plan store. After a crash it contains the latest plan
	// or an earlier one.
	StoreFile   = "plan.json"
	storeFormat = 1
)

// Options configures a Directory.
type Options struct {
	// Dir contains the manifests. It need not exist.
	Dir string
	// StateDir is the agent's directory that contains StoreFile.
	StateDir string
	// RejectReason, if set, rejects all manifests with this message, for example on a host that has joined a cluster.
	RejectReason string
	// Progress returns the progress of a NodeWright. It may be called from any goroutine.
	Progress func(nodeWright string) plan.Progress
	Log      *slog.Logger
}

// JoinedToCluster is the message for rejecting local manifests on a host whose work a cluster manages.
const JoinedToCluster = "this host is joined to a cluster, which manages its work: apply the NodeWright there, and remove the file"

// Directory provides the plan of this host from a directory of manifests.
type Directory struct {
	Options

	mu sync.Mutex
	// active is the active plan store. It matches the file on disk. Guarded by mu.
	active plan.Store
	// logged has the problems that were present at the last reload. Only Run uses it.
	logged map[string]bool
	// faults and warnings are from the last reload. Guarded by mu.
	faults   []plan.ManifestError
	warnings []string
}

// Open loads the stored plan. If the file is unreadable, Open moves it aside and returns an error together with a
// usable Directory, which starts from the manifests alone.
func Open(o Options) (*Directory, error) {
	f := &Directory{Options: o, active: plan.Store{}}
	store, err := ReadStore(o.StateDir)
	if err == nil {
		f.active = store
		return f, nil
	}
	backup, moveErr := statefile.SetAside(f.storePath())
	return f, errors.Join(fmt.Errorf("stored plan is unreadable and was moved to %s: %w", backup, err), moveErr)
}

// ReadStore reads the plan store from a state directory, which another process may be using.
func ReadStore(stateDir string) (plan.Store, error) {
	store := plan.Store{}
	err := statefile.Read(filepath.Join(stateDir, StoreFile), storeFormat, &store)
	if err != nil && !statefile.IsNotExist(err) {
		return nil, err
	}
	return store, nil
}

func (f *Directory) storePath() string { return filepath.Join(f.StateDir, StoreFile) }

// Reload reads the directory once and reports whether the active plan changed.
func (f *Directory) Reload() (changed bool, err error) {
	f.mu.Lock()
	stored := f.active
	f.mu.Unlock()
	sources, warnings, err := ReadFor(f.Dir, stored)
	if err != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.faults = []plan.ManifestError{{File: f.Dir, Err: err, Kept: f.names()}}
		return false, err
	}
	if f.RejectReason != "" {
		for i := range sources {
			sources[i] = plan.Source{File: sources[i].File, Err: errors.New(f.RejectReason)}
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	next, faults := f.active.Update(sources, f.progress(sources))
	f.faults, f.warnings = faults, warnings
	if changed, err = f.save(next); err != nil {
		f.faults = append(f.faults, plan.ManifestError{File: f.Dir, Err: err, Kept: f.names()})
	}
	return changed, err
}

// IsEmpty reports whether there is no active NodeWright, and no removed one that left anything on the host.
func (f *Directory) IsEmpty() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.active) == 0
}

// names returns the names of the active NodeWrights. The caller holds mu.
func (f *Directory) names() []string {
	var all []string
	for _, e := range f.active.Entries() {
		if !e.Gone {
			all = append(all, e.Object.Name)
		}
	}
	return all
}

// progress returns the progress of all NodeWrights in the store and in sources. The caller holds mu.
func (f *Directory) progress(sources []plan.Source) map[string]plan.Progress {
	all := map[string]plan.Progress{}
	for name := range f.active {
		all[name] = f.Progress(name)
	}
	for _, s := range sources {
		for _, nw := range s.Objects {
			all[nw.Name] = f.Progress(nw.Name)
		}
	}
	return all
}

// save writes next to disk and then makes it the active store. The caller holds mu.
func (f *Directory) save(next plan.Store) (changed bool, err error) {
	if next.Equal(f.active) {
		return false, nil
	}
	if err := statefile.Write(f.storePath(), storeFormat, next); err != nil {
		return false, fmt.Errorf("write stored plan: %w", err)
	}
	f.active = next
	return true, nil
}

// Plan returns the current plan. Call it again when the directory or the progress of the work changes.
func (f *Directory) Plan(facts plan.Facts, o plan.Options) (plan.Plan, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	progress := f.progress(nil)
	if next, changed := f.active.Advance(progress, func() string { return uuid.New().String() }); changed {
		if _, err := f.save(next); err != nil {
			return plan.Plan{}, err
		}
	}
	o.RejectReason = f.RejectReason
	return plan.Compile(f.active.Entries(), facts, o, progress, time.Now()), nil
}

// Faults returns the errors of the manifests that were rejected.
func (f *Directory) Faults() []plan.ManifestError {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.faults
}

// Warnings describes the parts of the manifests that are ignored.
func (f *Directory) Warnings() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.warnings
}

// Target is the package that a request applies to.
type Target struct {
	NodeWright, Package string
	// CurrentConfig activates a deferred configuration together with the request.
	CurrentConfig bool
}

// Rerun stores a request to run a stage of a package again, and all later stages.
func (f *Directory) Rerun(t Target, stage stages.Stage) error {
	return f.updateRequest(t, func(r plan.Request) plan.Request {
		r.Rerun = stages.Rerun{ID: uuid.New().String(), Stage: stage}
		return r
	})
}

// Retry stores a request to retry a stage that failed.
func (f *Directory) Retry(t Target) error {
	return f.updateRequest(t, func(r plan.Request) plan.Request {
		r.Retry = uuid.New().String()
		return r
	})
}

func (f *Directory) updateRequest(t Target, change func(plan.Request) plan.Request) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next, err := f.active.UpdateRequest(t.NodeWright, t.Package, change)
	if err != nil {
		return err
	}
	if t.CurrentConfig {
		next = next.ActivateConfig(t.NodeWright, t.Package)
	}
	_, err = f.save(next)
	return err
}

// Run reloads the directory at the start and after every change, until ctx is done. It calls changed from one goroutine
// after each reload, even if the plan is the same, because the faults may differ.
func (f *Directory) Run(ctx context.Context, changed func()) {
	pathwatch.Run(ctx, pathwatch.Options{
		Description: "plan", Path: f.Dir, Files: f.files, Dir: f.Dir, Match: IsManifest, PollInterval: pathwatch.DefaultPollInterval, Log: f.Log,
	}, nil, func() bool {
		_, err := f.Reload()
		f.logProblems(ctx, err)
		changed()
		return err == nil
	})
}

// logProblems logs the errors and warnings that are new since the last reload.
func (f *Directory) logProblems(ctx context.Context, err error) {
	logged := map[string]bool{}
	logOnce := func(level slog.Level, text string, args ...any) {
		key := fmt.Sprint(text, args)
		if logged[key] = true; !f.logged[key] {
			f.Log.Log(ctx, level, text, args...)
		}
	}
	if err != nil {
		logOnce(slog.LevelError, "reload failed, plan is unchanged", "error", err)
		f.logged = logged
		return
	}
	for _, fault := range f.Faults() {
		logOnce(slog.LevelWarn, "manifest rejected", "file", fault.File, "error", fault.Err, "kept", fault.Kept)
	}
	for _, warning := range f.Warnings() {
		logOnce(slog.LevelWarn, "part of a manifest is ignored", "warning", warning)
	}
	f.logged = logged
}

// files returns the paths of the manifest files.
func (f *Directory) files() []string {
	entries, err := os.ReadDir(f.Dir)
	if err != nil {
		return nil // Reload reports the error
	}
	var all []string
	for _, e := range entries {
		if IsManifest(e.Name()) {
			all = append(all, filepath.Join(f.Dir, e.Name()))
		}
	}
	return all
}
