package execute

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

// execution holds the in-memory state of one attempt at a task.
type execution struct {
	*Executor
	work     Work
	task     stages.Task
	pkg      Package
	config   *format.Package
	unpacked *image.Unpacked
	attempt  Attempt
	// timeout limits the attempt, counted from the uptime startedAt. Zero means no limit.
	timeout, startedAt time.Duration
	// resumed is true if an earlier process prepared the package directory for this attempt in this boot. Steps may be
	// using it.
	resumed bool
	// caughtUp is true once the attempt has passed the last step that an earlier process launched.
	caughtUp bool
	// isRecheck is true for a recheck. Its output goes only to the journal, so that it does not rotate away the logs of
	// real runs.
	isRecheck bool
	// releaseInhibitor releases the shutdown lock that is held between steps. It is nil if there is none.
	releaseInhibitor func()
	// restarted holds the state of each service right after its restart, by name.
	restarted map[string]systemd.Run
	// missingProperties lists the unit properties that were omitted because systemd does not support them.
	missingProperties []string
	// rlimits are the resource limits for the steps of the mode rlimitsMode.
	rlimits     systemd.Rlimits
	rlimitsMode format.Mode
	// watched is the result of Environment.WatchedDirs, once it was needed.
	watched []string
	// onRetry, if set, reports a failure of a pull that is retried.
	onRetry func(*image.Failure)
}

// RunStage runs one attempt at a stage. The note contains no value of a Secret.
func (e *Executor) RunStage(ctx context.Context, w Work, task stages.Task) (stages.Result, Note) {
	s := e.newExecution(w, task, task.Timeout)
	run := s.runStage
	if w.Policy().RunOnce {
		run = s.runOnce
	}
	result, n := run(ctx)
	return result, s.pkg.Redact(n)
}

// runOnce runs a stage of a Maintenance. A stage that a reboot or another program interrupts has failed, because a repair or a
// stress test that takes the host down must not do so again.
func (s *execution) runOnce(ctx context.Context) (stages.Result, Note) {
	if prev, resumable := s.unfinishedAttempt(); !resumable && prev.BelongsTo(s.task) {
		return stages.FailedPermanently, Notef(Interrupted, "the host rebooted while the stage was running")
	}
	result, n := s.runStage(ctx)
	if result == stages.Stopped && n.Reason == Interrupted {
		result = stages.FailedPermanently
	}
	return result, n
}

func (s *execution) runStage(ctx context.Context) (stages.Result, Note) {
	release, err := s.pullWithRetry(ctx)
	defer release()
	var f *image.Failure
	switch {
	case errors.As(err, &f):
		return stages.Failed, Notef(f.Reason, "%v", f)
	case err != nil:
		return stages.Stopped, Notef(CalledOff, "%v", err)
	}
	if n, rejected := s.rejectsUninstall(); rejected {
		return stages.FailedPermanently, n
	}
	s.Reach(Pulled)
	if !s.scheduler.AwaitGate(ctx, s.work, s.task) {
		return stages.Stopped, Notef(CalledOff, "%v", context.Cause(ctx))
	}
	if err := s.startAttempt(ctx); err != nil {
		return stages.Stopped, Notef(HostUnwritable, "%v", err)
	}
	s.inhibitShutdown(ctx)
	defer s.allowShutdown()
	if result, n := s.prepare(); n.Reason != "" {
		return result, n
	}
	for _, mode := range modes(s.task.Stage) {
		if s.attempt.Mode != "" && s.attempt.Mode != mode && s.attempt.Mode.IsCheck() {
			continue // the resumed attempt has already finished this mode
		}
		if result, n := s.copyRootDir(ctx, mode); result != stages.Succeeded {
			return result, n
		}
		s.releaseSpace()
		if result, n := s.runMode(ctx, mode); result != stages.Succeeded {
			return result, s.withMissingProperties(n)
		}
	}
	return stages.Succeeded, s.completedNote()
}

// setNote reports a problem that does not end the attempt.
func (s *execution) setNote(n Note) {
	if prev := s.store.Note(s.work.NodeWright, s.task.Name); prev.Message != n.Message {
		s.TaskLog(s.work, s.task).Warn("stage blocked, retrying", "reason", n.Reason, "detail", n.Message)
	}
	err := s.store.SetNote(s.work.NodeWright, s.task.Name, n)
	if err != nil {
		s.Log.Error("cannot store package note", "package", s.task.Name, "reason", n.Reason, "error", err)
	}
	s.scheduler.NoteChanged(s.work)
}

// newExecution prepares a new attempt at a task, or the resumption of an unfinished one.
func (e *Executor) newExecution(w Work, task stages.Task, limit time.Duration) *execution {
	s := &execution{Executor: e, work: w, task: task, pkg: w.Packages[task.Name], timeout: limit}
	if prev, present := s.unfinishedAttempt(); present {
		s.loadSpec(prev)
		s.resumed = prev.Mode != "" && prev.Boot == s.Boot
	}
	return s
}

// unfinishedAttempt returns the attempt at the task that an earlier process started, unless a reboot interrupted it.
func (s *execution) unfinishedAttempt() (prev Attempt, present bool) {
	prev, present = s.store.Attempt(s.work.NodeWright, s.task.Name)
	cutByReboot := prev.Boot != s.Boot && !prev.allStepsDone()
	return prev, present && prev.BelongsTo(s.task) && !cutByReboot
}

// startAttempt resumes the unfinished attempt or stores a new one. When it returns, no step of an earlier attempt is
// running.
func (s *execution) startAttempt(ctx context.Context) error {
	prev, present := s.unfinishedAttempt()
	if present {
		s.attempt = prev
	} else if err := s.storeAttempt(Attempt{Task: s.task, Boot: s.Boot, StartedAt: s.Uptime()}); err != nil {
		return err
	}
	s.startedAt = s.attempt.StartedAt
	s.Reach(Attempted)
	if !present {
		s.saveSpec()
		if prev.Task.Name != "" { // a step of the package's previous attempt may still be running
			s.orphans.requestScan()
		}
	}
	s.StopOrphans(ctx)
	return context.Cause(ctx)
}

func (s *execution) storeAttempt(a Attempt) error {
	err := s.store.SetAttempt(s.work.NodeWright, a)
	if err == nil {
		s.attempt = a
	}
	return err
}

// prepare writes the package directory and validates the package, once per attempt.
func (s *execution) prepare() (stages.Result, Note) {
	if s.resumed && s.loadPackage() == nil {
		return stages.Succeeded, Note{}
	}
	resource := s.work.Resource(s.task)
	if err := resource.Valid(); err != nil {
		return stages.FailedPermanently, Notef(PackageInvalid, "%v", err)
	}
	if err := hasPackage(s.unpacked); err != nil {
		return stages.Failed, Notef(PackageInvalid, "%v", err)
	}
	dir := s.Dirs(s.work).Copy(resource)
	if err := s.writePackageDir(dir, resource); err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	}
	content, err := s.Files().read(path.Join(dir, format.ConfigFile))
	if err != nil {
		return stages.Failed, Notef(PackageInvalid, "%v", err)
	}
	s.config, err = validate(content, s.task.Stage, func(p string) bool {
		present, err := s.Files().exists(path.Join(dir, p))
		return present && err == nil
	})
	if err != nil {
		return stages.Failed, Notef(PackageInvalid, "%v", err)
	}
	if err := s.Files().writeDurable(path.Join(s.Dirs(s.work).Flags(), format.StartFlag), nil); err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	}
	s.Reach(StartFlagged)
	return stages.Succeeded, Note{}
}

// copyRootDir copies the package's root_dir over the host's root before a mode starts. The copy runs in a unit on the
// host, like a step, because this process may not be able to write everywhere.
func (s *execution) copyRootDir(ctx context.Context, before format.Mode) (stages.Result, Note) {
	from := path.Join(s.Dirs(s.work).Copy(s.work.Resource(s.task)), format.RootDir)
	if s.attempt.Mode == before || s.task.Stage == stages.Uninstall {
		return stages.Succeeded, Note{}
	}
	if hasRootDir, err := s.Files().exists(from); err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	} else if !hasRootDir {
		return stages.Succeeded, Note{}
	}
	unit := s.unitName(format.RootDir + "-" + before)
	result, n := s.supervise(ctx, unit, step.Order{
		ID: unit, Tree: from, OriginalTree: path.Join(s.unpacked.Root, format.ImageDir, format.RootDir), Dir: "/",
		Output: outputLimit, Inhibit: s.inhibitReason(), Verdict: s.stepFile(unit, "verdict"),
	})
	if result == stages.Failed {
		n.Message = fmt.Sprintf("copy %s to the host's root: %s", format.RootDir, n.Message)
	}
	return result, n
}

// runMode runs the steps of a mode. A mode that changes the host stops at the first failure. A check mode runs all its
// steps.
func (s *execution) runMode(ctx context.Context, mode format.Mode) (stages.Result, Note) {
	steps := s.config.Steps[mode]
	if s.attempt.Mode != mode {
		a := s.attempt
		a.Mode = mode
		a.Step = 0
		a.Failed = nil
		a.FirstFailure = nil
		a.ModeFinishedAt = modeFinishTime(0, steps)
		if err := s.storeAttempt(a); err != nil {
			return stages.Stopped, Notef(HostUnwritable, "%v", err)
		}
		s.Reach(ModeStarted)
	}
	for i := s.attempt.Step; i < len(steps); i++ {
		result, n := s.runStep(ctx, mode, steps[i])
		if result == stages.Stopped || result == stages.Failed && !mode.IsCheck() {
			return result, n
		}
		a := s.attempt
		a.Step = i + 1
		a.Failed = append(slices.Clone(a.Failed), result == stages.Failed)
		a.ModeFinishedAt = modeFinishTime(i+1, steps)
		if result == stages.Failed && a.FirstFailure == nil {
			n.Reason = CheckFailed
			a.FirstFailure = &n
		}
		switch err := s.advance(a); {
		case err != nil && a.FirstFailure != nil: // the check may be what has filled the disk
			return stages.Failed, *a.FirstFailure
		case err != nil:
			return stages.Stopped, Notef(HostUnwritable, "%v", err)
		}
		s.Reach(StepEnded)
	}
	if err := s.writeModeResults(mode, steps); err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	}
	if s.attempt.FirstFailure != nil {
		return stages.Failed, *s.attempt.FirstFailure
	}
	return stages.Succeeded, Note{}
}

// advance records that a step has finished. It stores the attempt only after the last step of a mode. Before that, the
// verdict files are enough to recover the position.
func (s *execution) advance(a Attempt) error {
	if !a.ModeFinishedAt.IsZero() {
		return s.storeAttempt(a)
	}
	s.attempt = a
	return nil
}

// modeFinishTime returns the current time if all steps have finished, and zero otherwise.
func modeFinishTime(ended int, steps []format.Step) time.Time {
	if ended < len(steps) {
		return time.Time{}
	}
	return time.Now()
}

// writeModeResults writes the flags and history of a finished mode in the format that packages and other agents expect.
// It is idempotent.
func (s *execution) writeModeResults(mode format.Mode, steps []format.Step) error {
	flags := s.Dirs(s.work).Flags()
	if mode.IsCheck() && len(steps) > 0 {
		if err := s.Files().writeDurable(path.Join(flags, format.CheckResultsFlag), format.CheckResults(steps, s.attempt.Failed)); err != nil {
			return err
		}
		s.Reach(Results)
		if s.attempt.FirstFailure == nil {
			if err := s.Files().writeDurable(path.Join(flags, format.AllCheckedFlag(mode)), nil); err != nil {
				return err
			}
			s.Reach(AllChecked)
		}
	}
	if s.attempt.FirstFailure != nil {
		return nil
	}
	switch mode {
	case format.Apply.Check(), format.Upgrade.Check():
		return s.recordHistory(s.config.Version)
	case format.Uninstall.Check():
		if err := s.removeStepFlags(flags); err != nil {
			return err
		}
		return s.recordHistory(format.Uninstalled)
	}
	return nil
}

// removeStepFlags removes the flags of all steps of the package.
func (s *execution) removeStepFlags(flags string) error {
	for _, of := range s.config.Steps {
		for _, step := range of {
			if err := s.Files().remove(path.Join(flags, s.config.Flag(step))); err != nil {
				return err
			}
			s.Reach(Unflagged)
		}
	}
	return nil
}
