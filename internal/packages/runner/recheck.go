package runner

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// ErrNotDone means that a NodeWright still has work to do, so its packages cannot be rechecked.
var ErrNotDone = errors.New("package work is not finished")

// Recheck is the result of running the checks of a completed package again.
type Recheck struct {
	// Failed is the first mode in which a check failed, or "" if all checks passed.
	Failed format.Mode
	// Note describes the failure.
	Note Note
	At   time.Time
}

// Passed reports whether the host is still as the package left it.
func (r Recheck) Passed() bool { return r.Failed == "" }

// defaultRecheckTimeout limits the checks of a package that has no stage timeout.
const defaultRecheckTimeout = time.Hour

// Recheck runs the checks of a completed package again: those of apply and config, and those of post-interrupt if an
// interrupt ran. It writes no flags and no history. It returns ErrNotDone if the NodeWright has work to do, or gets
// work while the checks run.
func (r *Runner) Recheck(ctx context.Context, nodeWright, name string) (Recheck, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if !r.startRecheck(nodeWright, cancel) {
		return Recheck{}, ErrNotDone
	}
	defer r.finishRecheck(nodeWright)
	s, modes, err := r.prepareRecheck(nodeWright, name)
	if err != nil {
		return Recheck{}, err
	}
	s.timeout, s.startedAt = s.pkg.StageTimeout, s.Uptime()
	if s.timeout <= 0 {
		s.timeout = defaultRecheckTimeout
	}
	bounded, stop := context.WithTimeoutCause(ctx, s.timeout, errCanceled)
	defer stop()
	release := s.pinImage(s.unpacked.Digest)
	defer release()
	if err := s.restoreDeletedFiles(); err != nil {
		return Recheck{}, err
	}
	if err := s.loadPackage(); err != nil {
		return Recheck{}, err
	}
	defer r.removeStepFiles(s.task)
	for _, mode := range modes {
		result, n := s.recheck(bounded, mode)
		switch {
		case result == stages.Failed:
			return Recheck{Failed: mode, Note: n, At: time.Now()}, nil
		case ctx.Err() != nil:
			return Recheck{}, ErrNotDone
		case result != stages.Succeeded:
			return Recheck{}, fmt.Errorf("%s: %s", n.Reason, n.Message)
		}
	}
	return Recheck{At: time.Now()}, nil
}

// startRecheck registers a recheck. It returns false if the NodeWright has a task or recheck running, or if any
// NodeWright's interrupt is due.
func (r *Runner) startRecheck(nodeWright string, cancel context.CancelCauseFunc) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gate.otherDue("") != "" {
		return false
	}
	if _, active := r.rechecks[nodeWright]; active {
		return false
	}
	for id := range r.running {
		if id.nodeWright == nodeWright {
			return false
		}
	}
	r.rechecks[nodeWright] = cancel
	return true
}

func (r *Runner) finishRecheck(nodeWright string) {
	r.mu.Lock()
	delete(r.rechecks, nodeWright)
	r.mu.Unlock()
	r.wakeUp()
}

// cancelRecheck cancels the recheck of a NodeWright and reports whether one was running.
func (r *Runner) cancelRecheck(nodeWright string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cancel, active := r.rechecks[nodeWright]
	if active {
		cancel(errCanceled)
	}
	return active
}

// prepareRecheck returns the execution and the check modes for rechecking a completed package.
func (r *Runner) prepareRecheck(nodeWright, name string) (*execution, []format.Mode, error) {
	w, k := r.work(nodeWright), r.store.get(nodeWright)
	for _, p := range w.Plan.Packages {
		record, present := k.Host.Record(p.Name, p.Version)
		if p.Name != name {
			continue
		}
		if !present || p.Uninstall || !stages.IsComplete(w.Plan, stages.Reconcile(w.Plan, k.Host, time.Now())) {
			return nil, nil, ErrNotDone
		}
		task := stages.Task{Name: name, Version: p.Version, Stage: record.Stage, Epoch: record.Epoch, Attempt: 1}
		modes := []format.Mode{format.Apply.Check(), format.Config.Check()}
		if record.Stage == stages.PostInterrupt || p.Interrupt != nil { // the record may have returned to config since the interrupt
			modes = append(modes, format.PostInterrupt.Check())
		}
		copied, present := k.Copies[versionKey(name, p.Version)]
		if !present { // the package was adopted from another agent
			return nil, nil, fmt.Errorf("package %s %s has not been copied to this host by this agent; rerun one of its stages first", name, p.Version)
		}
		// Use the directory of the generation in which the steps ran, because it holds the files that they left.
		w.UID, w.Generation = copied.Resource.UID, copied.Resource.Generation
		s := &execution{Runner: r, work: w, task: task, pkg: w.Packages[name], unpacked: &image.Unpacked{Digest: copied.Digest}, isRecheck: true}
		return s, modes, nil
	}
	return nil, nil, ErrNotDone
}

// restoreDeletedFiles restores the image's files that a stage deleted after an earlier stage's check had used them.
func (s *execution) restoreDeletedFiles() error {
	dir := s.dirs(s.work).Copy(s.work.resource(s.task))
	unpacked, stored := s.Images.Get(s.unpacked.Digest)
	if present, err := s.files.exists(dir); !present || !stored { // the image cannot replace the configuration
		return err
	}
	s.unpacked = unpacked
	if err := s.copyImage(dir, restoreMissing); err != nil {
		return fmt.Errorf("restore package on the host: %w", err)
	}
	return nil
}

// loadPackage reads config.json from the existing package directory.
func (s *execution) loadPackage() error {
	if present, ok := s.Images.Get(s.unpacked.Digest); ok { // needed only by steps that run in the image
		s.unpacked = present
	}
	at := path.Join(s.dirs(s.work).Copy(s.work.resource(s.task)), format.ConfigFile)
	content, err := s.files.read(at)
	if err != nil {
		return fmt.Errorf("read package from the host: %w", err)
	}
	s.config, err = format.Parse(at, content)
	return err
}

// recheck runs all checks of a mode and returns the note of the first that failed.
func (s *execution) recheck(ctx context.Context, mode format.Mode) (stages.Result, Note) {
	s.attempt = attempt{Task: s.task, Boot: s.Boot, StartedAt: s.Uptime(), Mode: mode}
	attemptID := s.attempt.id(s.work.UID)
	s.store.setRecheckLive(attemptID, true)
	defer s.orphans.requestScan() // the last check may still be running, and is an orphan by then
	defer s.store.setRecheckLive(attemptID, false)
	var firstFailure Note
	for i, step := range s.config.Steps[mode] {
		s.attempt.Step = i
		result, n := s.runStep(ctx, mode, step)
		switch {
		case result == stages.Failed && n.Reason != StepFailed && n.Reason != DeadlineExceeded:
			return stages.Stopped, n // a check that could not run is no evidence of drift
		case result == stages.Failed && firstFailure.Reason == "":
			firstFailure = n
			firstFailure.Reason = CheckFailed
		case result != stages.Failed && result != stages.Succeeded:
			return result, n
		}
	}
	if firstFailure.Reason != "" {
		return stages.Failed, firstFailure
	}
	return stages.Succeeded, Note{}
}

// setRecheckLive sets whether a recheck, which is not stored, counts as a live attempt.
func (m *stateStore) setRecheckLive(attemptID string, live bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if live {
		m.rechecks[attemptID] = true
	} else {
		delete(m.rechecks, attemptID)
	}
}
