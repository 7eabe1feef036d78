package execute

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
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

// RecheckRequest selects the checks of a completed package.
type RecheckRequest struct {
	Work Work
	Task stages.Task
	// Digest identifies the image that the package was copied from.
	Digest string
	Modes  []format.Mode
}

// Recheck runs checks again in the existing package directory. It writes no flags and no history. It returns ErrNotDone
// if the context is done first.
func (e *Executor) Recheck(ctx context.Context, request RecheckRequest) (Recheck, error) {
	s := &execution{
		Executor: e, work: request.Work, task: request.Task, pkg: request.Work.Packages[request.Task.Name],
		unpacked: &image.Unpacked{Digest: request.Digest}, isRecheck: true,
	}
	if err := s.checkImagePolicy(s.pkg.Image); err != nil {
		return Recheck{}, err
	}
	s.timeout = s.pkg.StageTimeout
	s.startedAt = s.Uptime()
	if s.timeout <= 0 {
		s.timeout = defaultRecheckTimeout
	}
	bounded, stop := context.WithTimeoutCause(ctx, s.timeout, ErrCanceled)
	defer stop()
	release := s.pinImage(s.unpacked.Digest)
	defer release()
	if err := s.restoreFiles(ctx); err != nil {
		return Recheck{}, err
	}
	if err := s.loadPackage(); err != nil {
		return Recheck{}, err
	}
	if s.unpacked.Root == "" && s.runsInImage(request.Modes) { // the image was removed while the NodeWright was
		release, err := s.obtainImage(ctx)
		if err != nil {
			return Recheck{}, err
		}
		defer release()
	}
	for _, mode := range request.Modes {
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

// runsInImage reports whether a step of the modes has the image as its root.
func (s *execution) runsInImage(modes []format.Mode) bool {
	return slices.ContainsFunc(modes, func(mode format.Mode) bool {
		return slices.ContainsFunc(s.config.Steps[mode], func(step format.Step) bool { return !step.OnHost })
	})
}

// Unpack pulls the image of a task and writes its package directory, so that Recheck can use it. It runs no step.
func (e *Executor) Unpack(ctx context.Context, w Work, task stages.Task) error {
	s := &execution{Executor: e, work: w, task: task, pkg: w.Packages[task.Name]}
	release, err := s.pull(ctx)
	if err != nil {
		return err
	}
	defer release()
	if _, n := s.prepare(); n.Reason != "" {
		return errors.New(n.Message)
	}
	return nil
}

// restoreFiles restores the image's files that a stage deleted after an earlier stage's check had used them. It writes the whole
// directory again if its marker does not name the image, because other users could change it.
func (s *execution) restoreFiles(ctx context.Context) error {
	dir := s.Dirs(s.work).Copy(s.work.Resource(s.task))
	if present, err := s.Files().exists(dir); !present { // the image cannot replace the configuration
		return err
	}
	unpacked, stored := s.Images.Get(s.unpacked.Digest)
	switch marked, _, err := s.Files().readCopyMarker(dir); {
	case err != nil:
		return err
	case marked != s.unpacked.Digest:
		if s.unpacked = unpacked; !stored {
			release, err := s.obtainImage(ctx)
			if err != nil {
				return err
			}
			defer release() // the directory's record keeps it
		}
		return s.writePackageDir(dir, s.work.Resource(s.task))
	case !stored:
		return nil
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
	at := path.Join(s.Dirs(s.work).Copy(s.work.Resource(s.task)), format.ConfigFile)
	content, err := s.Files().read(at)
	if err != nil {
		return fmt.Errorf("read package from the host: %w", err)
	}
	s.config, err = format.Parse(at, content)
	return err
}

// recheck runs all checks of a mode and returns the note of the first that failed.
func (s *execution) recheck(ctx context.Context, mode format.Mode) (stages.Result, Note) {
	s.attempt = Attempt{Task: s.task, Boot: s.Boot, StartedAt: s.Uptime(), Mode: mode}
	attemptID := s.attempt.ID(s.work.UID)
	s.store.SetRecheckLive(attemptID, true)
	defer s.orphans.requestScan() // the last check may still be running, and is an orphan by then
	defer s.store.SetRecheckLive(attemptID, false)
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
