package execute

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// outputLimit is the maximum size of a step's log.
	outputLimit = 16 << 20
	// defaultGrace is how long a stopped step has to exit if the package does not set a grace period.
	defaultGrace = 30 * time.Second
	// pollInterval is the interval for retrying systemd calls and for polling until something finishes.
	pollInterval = time.Second
	// callTimeout limits each call to systemd.
	callTimeout = 30 * time.Second
	// stepSlice is the systemd slice of all steps, so that they can be limited together.
	stepSlice = "fettle.slice"
)

// baseEnv is the default environment of every step. The plan's variables override it.
var baseEnv = map[string]string{
	"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
	"HOME": "/root",
	"LANG": "C.UTF-8",
}

// systemDirs are the directories in which packages change a host. Other file systems are not synced, because they may
// belong to busy pods or to an unreachable server.
var systemDirs = []string{"/", "/boot", "/boot/efi", "/etc", "/opt", "/usr", "/usr/local", "/var", "/var/lib"}

// runStep runs one step, unless its flag shows that it has already run.
func (s *execution) runStep(ctx context.Context, mode format.Mode, step format.Step) (stages.Result, Note) {
	flag := path.Join(s.Dirs(s.work).Flags(), s.config.Flag(step))
	history, err := s.readHistory()
	if err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	}
	previous := history.Previous()
	surroundings := format.StepContext{Dirs: s.Dirs(s.work), Resource: s.work.Resource(s.task), Order: s.work.Order, Base: s.environment(step), Package: s.pkg.Env, Previous: previous}
	env := s.config.Environment(mode, step, surroundings)
	if !s.task.Fresh && step.Skips(mode, env) {
		if ran, err := s.Files().exists(flag); err != nil {
			return stages.Failed, Notef(HostUnwritable, "%v", err)
		} else if ran {
			return stages.Succeeded, Note{}
		}
	}
	argv, err := s.config.ResolveArguments(step, env, previous)
	if err != nil {
		return stages.Failed, Notef(PackageInvalid, "%v", err)
	}
	executable := path.Join(env["STEP_ROOT"], step.Path)
	if err := s.makeExecutable(executable); err != nil {
		return stages.Failed, Notef(HostUnwritable, "%v", err)
	}
	unit := s.unitName(mode)
	order := s.newOrder(unit, step, env, append([]string{executable}, argv...))
	if s.needsSync(mode, step) {
		order.Sync = append([]string{s.Root}, systemDirs...)
	}
	result, n := s.supervise(ctx, unit, order)
	if result == stages.Succeeded && !mode.IsCheck() {
		put := s.Files().writeDurable
		if step.Idempotent { // nothing depends on the flag of an idempotent step
			put = s.Files().write
		}
		if err := put(flag, format.FlagContent(step, time.Now())); err != nil {
			return stages.Failed, Notef(HostUnwritable, "%v", err)
		}
		s.Reach(StepFlagged)
	}
	if result == stages.Failed {
		n.Message = fmt.Sprintf("step %s of %s: %s", step.Name, mode, n.Message) + crlfHint(s.pkg.ConfigMap)
	}
	return result, n
}

// needsSync reports whether the step's writes must be on disk when it succeeds. That is the case if they would not be
// repeated after a power loss: either the step's flag prevents a rerun, or it is the last step of the stage.
func (s *execution) needsSync(mode format.Mode, step format.Step) bool {
	if mode.IsCheck() {
		return !s.isRecheck && s.attempt.Step == len(s.config.Steps[mode])-1
	}
	return step.Skips(mode, nil)
}

// environment returns baseEnv and HOSTNAME, plus the image's variables if the step runs in the image.
func (s *execution) environment(step format.Step) map[string]string {
	env := maps.Clone(baseEnv)
	if name, err := os.Hostname(); err == nil { // the agent's pod has the host's name, because it is in the host's network
		env["HOSTNAME"] = name
	}
	if !step.OnHost {
		for _, entry := range s.unpacked.Env {
			if name, value, ok := strings.Cut(entry, "="); ok {
				env[name] = value
			}
		}
	}
	return env
}

// makeExecutable sets the execute bits of a step's file, which some images lack.
func (s *execution) makeExecutable(executable string) error {
	at, err := s.Files().Resolve(executable)
	if err != nil {
		return err
	}
	info, err := os.Stat(at)
	if err != nil {
		return err
	}
	return os.Chmod(at, info.Mode()|0o111)
}

func (s *execution) newOrder(unit string, of format.Step, env map[string]string, argv []string) step.Order {
	o := step.Order{
		ID: unit, Argv: argv, Env: env, Dir: env["SKYHOOK_DIR"], ReturnCodes: of.ReturnCodes, Output: outputLimit,
		Inhibit: s.inhibitReason(), Verdict: s.stepFile(unit, "verdict"), Warning: format.UnsetServiceWarning(env, s.pkg.ConfigMap),
	}
	if !s.isRecheck && format.WritesLogs(s.pkg.Env) {
		o.Log = s.Dirs(s.work).StepLog(s.config, of, time.Now())
	}
	if !of.OnHost {
		// The step sees the host, and so the package directory, under /root.
		o.Image = s.unpacked.Root
		o.Dir = path.Join("/root", o.Dir)
		o.Argv[0] = path.Join("/root", o.Argv[0])
	}
	return o
}

// supervise launches the unit of a step, unless it was already launched, and waits for its verdict.
func (s *execution) supervise(ctx context.Context, unit string, order step.Order) (stages.Result, Note) {
	loaded := false
	if !s.caughtUp {
		// Check whether an earlier process launched the step. Query the unit first and the verdict second: a unit
		// disappears only after its verdict is written, so this order misses neither and never launches a step twice.
		now, err := s.unitStateWithRetry(ctx, unit)
		if err != nil {
			return stages.Stopped, Notef(CalledOff, "")
		}
		if v, err := order.Result(); err == nil {
			return s.evaluateVerdict(ctx, unit, order, v)
		}
		if _, started := order.Started(); started && !now.Loaded {
			return stages.Stopped, Notef(Interrupted, "the step exited without a result")
		}
		loaded = now.Loaded
		s.caughtUp = true // no later step can have been launched
	}
	if !loaded {
		if !s.awaitNoShutdown(ctx) {
			return stages.Stopped, Notef(CalledOff, "")
		}
		if err := s.launchWithRetry(ctx, unit, order); err != nil {
			return s.launchFailure(ctx, err)
		}
	}
	v, ended, err := s.awaitVerdict(ctx, unit, order)
	switch {
	case err == nil:
		return s.evaluateVerdict(ctx, unit, order, v)
	case ctx.Err() != nil:
		return s.cancelStep(ctx, unit)
	}
	s.clearUnit(ctx, unit)
	startedBy, _ := order.Started()
	result, n := s.resultWithoutVerdict(ended, startedBy, err)
	n.Tail = s.logTail(unit)
	s.pruneLogs(order)
	return result, n
}

// logTail returns the end of a step's log, or "" if there is none. It takes the log's path from the stored order,
// because an earlier process may have launched the step.
func (s *execution) logTail(unit string) string {
	order, err := step.ReadOrder(s.stepFile(unit, "order"))
	if err != nil || order.Log == "" {
		return ""
	}
	log, err := s.Host.Open(order.Log)
	if err != nil {
		return ""
	}
	defer log.Close()
	tail, _ := step.LogTail(log) // the output is also in the journal
	return tail
}

// pruneLogs removes old logs of a finished step.
func (s *execution) pruneLogs(order step.Order) {
	if order.Log == "" {
		return
	}
	if err := s.Files().pruneLogs(order.Log); err != nil {
		s.Log.Warn("cannot remove old logs", "log", order.Log, "error", err)
	}
}

// resultWithoutVerdict derives a step's result from systemd's state of its unit. startedBy is the ID of the invocation that
// started the step.
func (s *execution) resultWithoutVerdict(ended systemd.Run, startedBy string, err error) (stages.Result, Note) {
	switch {
	case startedBy != "" && ended.Invocation != "" && ended.Invocation != startedBy:
		return stages.Stopped, Notef(Interrupted, "the step's unit was restarted externally")
	case ended.Result == "timeout" && s.timedOut():
		return stages.Failed, s.timeoutNote()
	case ended.Result == "timeout": // the stop timeout expired
		return stages.Stopped, Notef(Interrupted, "the step was stopped externally and killed because it did not exit in time")
	case ended.Result == "oom-kill":
		return stages.Failed, Notef(OutOfMemory, "the step was killed because %s", oomCause(s.pkg.Resources))
	case ended.Result == "", ended.Result == "success":
		return stages.Stopped, Notef(Interrupted, "the step exited without a result: %v", err)
	}
	return stages.Failed, Notef(StepFailed, "the step's supervisor failed (systemd result: %s)", ended.Result)
}

// errTimedOut means that the attempt's timeout has expired.
var errTimedOut = errors.New("attempt timed out")

// timeLeft returns the remaining time of the attempt. Zero means no limit.
func (s *execution) timeLeft() (time.Duration, error) {
	if s.timeout <= 0 {
		return 0, nil
	}
	left := s.timeout - (s.Uptime() - s.startedAt)
	if left <= 0 {
		return 0, errTimedOut
	}
	return left, nil
}

// launchFailure returns the result of a step whose launch failed or could not be confirmed.
func (s *execution) launchFailure(ctx context.Context, err error) (stages.Result, Note) {
	switch {
	case ctx.Err() != nil:
		return stages.Stopped, Notef(CalledOff, "")
	case errors.Is(err, errTimedOut):
		return stages.Failed, s.timeoutNote()
	case s.waitOutShutdown(ctx):
		return stages.Stopped, Notef(Interrupted, "the host is shutting down")
	}
	return stages.Failed, Notef(StepFailed, "%v", err)
}

// launchWithRetry launches a step, and retries while systemd is unreachable. A call with an unknown outcome may have
// launched the step, so it checks for the unit or its start marker before it retries.
func (s *execution) launchWithRetry(ctx context.Context, unit string, order step.Order) error {
	for logged := false; ; logged = true {
		left, err := s.timeLeft()
		if err != nil {
			return err
		}
		err = s.launch(ctx, unit, order, left)
		if _, started := order.Started(); err == nil || started { // systemd may report a step that fails immediately as not started
			return nil
		}
		if !errors.Is(err, errSystemdUnreachable) {
			return err
		}
		if !logged {
			s.Log.Warn("cannot reach systemd to launch step, retrying", "unit", unit, "error", err)
		}
		now, err := s.unitStateWithRetry(ctx, unit)
		if err != nil {
			return err
		}
		if _, started := order.Started(); started || now.Loaded {
			return nil
		}
		if !backoff.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// errSystemdUnreachable means that systemd did not respond.
var errSystemdUnreachable = errors.New("systemd did not respond")

func (s *execution) launch(ctx context.Context, unit string, order step.Order, limit time.Duration) error {
	at := s.stepFile(unit, "order")
	if err := statefile.MkdirAll(filepath.Dir(at), 0o700); err != nil {
		return err
	}
	if err := order.Write(at); err != nil {
		return err
	}
	s.Reach(Ordered)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	grace := s.pkg.GracefulShutdown
	if grace == 0 {
		grace = defaultGrace
	}
	res := s.pkg.Resources
	service := systemd.Service{
		Name: unit, Argv: []string{s.StepBinary, at}, Description: fmt.Sprintf("Fettle: %s of %s", s.task, s.work.NodeWright),
		Limit: limit, StopLimit: grace, Slice: stepSlice,
		Fields: map[string]string{
			"FETTLE_NODEWRIGHT": s.work.NodeWright, "FETTLE_PACKAGE": s.task.Name, "FETTLE_VERSION": s.task.Version,
			"FETTLE_STAGE": string(s.task.Stage), "FETTLE_ATTEMPT": fmt.Sprint(s.task.Attempt), "FETTLE_ADMISSION": s.work.Admission,
		},
		CPUQuota:  time.Duration(res.CPULimit) * time.Millisecond,
		CPUWeight: cpuWeight(res.CPURequest), MemoryMax: uint64(max(res.MemoryLimit, 0)), MemoryLow: uint64(max(res.MemoryRequest, 0)),
	}
	if err := s.inheritFromRuntime(ctx, order, &service); err != nil {
		return err
	}
	without, err := s.Units.Launch(ctx, service)
	switch {
	case err == nil, errors.Is(err, systemd.ErrExists):
	case systemd.Rejected(err):
		return err
	default:
		return fmt.Errorf("%w: %w", errSystemdUnreachable, err)
	}
	if len(without) > 0 {
		s.missingProperties = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.missingProperties, without))))
		s.TaskLog(s.work, s.task).Warn("running step without unsupported systemd properties", "unit", unit, "without", without)
	}
	s.Reach(Launched)
	return nil
}

// oomCause explains why a step ran out of memory.
func oomCause(of Resources) string {
	if of.MemoryLimit <= 0 {
		return "the host was out of memory"
	}
	return fmt.Sprintf("it exceeded its memory limit of %d bytes, or the host was out of memory", of.MemoryLimit)
}

// cpuWeight converts a CPU request in millicores to a systemd CPUWeight. One CPU equals systemd's default of 100.
func cpuWeight(millis int64) uint64 {
	if millis <= 0 {
		return 0
	}
	return uint64(min(max(millis/10, 1), 10000))
}

// evaluateVerdict waits until all processes of the step have exited, and converts its verdict to a result.
func (s *execution) evaluateVerdict(ctx context.Context, unit string, order step.Order, v step.Verdict) (stages.Result, Note) {
	if !s.awaitUnitExit(ctx, unit) {
		return stages.Stopped, Notef(CalledOff, "")
	}
	s.Reach(VerdictRead)
	s.pruneLogs(order)
	n := Note{Reason: StepFailed, Tail: v.Tail, At: time.Now()}
	switch {
	case v.Succeeded:
		return stages.Succeeded, Note{}
	case v.Stopped && context.Cause(ctx) == ErrCanceled: //nolint:errorlint // the cause is never wrapped
		n.Reason = CalledOff
		return stages.Stopped, n
	case v.Stopped && s.timedOut():
		late := s.timeoutNote()
		n.Reason = late.Reason
		n.Message = late.Message
	case v.Stopped:
		n.Reason = Interrupted
		n.Message = "the step was stopped externally"
		return stages.Stopped, n
	case v.Error != "" && s.waitOutShutdown(ctx): // for example, logind grants no inhibitor lock during a shutdown
		n.Reason = Interrupted
		n.Message = v.Error
		return stages.Stopped, n
	case v.Error != "":
		n.Message = v.Error
	case v.Signal != "":
		n.Message = "terminated by signal: " + v.Signal
	default:
		n.Message = fmt.Sprintf("exit status %d", v.Exit)
	}
	if len(v.FullDisks) > 0 {
		n.Message += "; the disk is full at " + text.Some(v.FullDisks, 3)
	}
	return stages.Failed, n
}

// timedOut reports whether the attempt's timeout has expired.
func (s *execution) timedOut() bool { return s.timeout > 0 && s.Uptime()-s.startedAt >= s.timeout }

// timeoutNote returns the note for an expired timeout.
func (s *execution) timeoutNote() Note {
	if s.task.Members != nil {
		return Notef(DeadlineExceeded, "the interrupt took longer than %s, including retries", s.timeout)
	}
	return Notef(DeadlineExceeded, "the attempt took longer than %s", s.timeout)
}

// awaitUnitExit waits until systemd has killed the step's remaining processes, and then clears the unit. The unit's
// timeouts limit the wait. It returns false if the context is done first.
func (s *execution) awaitUnitExit(ctx context.Context, unit string) bool {
	logged := false
	for delays := backoff.Doubling(time.Millisecond, pollInterval); ; {
		wait := delays.Step()
		units, err := s.Units.Units(ctx, unit)
		if err != nil && !logged {
			logged = true
			s.Log.Warn("cannot query whether step has exited, retrying", "unit", unit, "error", err)
		}
		if err == nil && units[0].Load == "not-found" {
			return true // already unloaded
		}
		if err == nil && hasExited(units[0]) {
			s.clearUnit(ctx, unit)
			return true
		}
		if !backoff.Sleep(ctx, wait) {
			return false
		}
	}
}

func hasExited(u systemd.Unit) bool {
	return !u.Queued && (u.Active == "inactive" || u.Active == "failed")
}

func (s *execution) clearUnit(ctx context.Context, unit string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
	defer cancel()
	if err := s.Units.Clear(ctx, unit); err != nil {
		s.Log.Debug("cannot clear systemd unit", "unit", unit, "error", err)
	}
}

// cancelStep stops a step whose task was canceled. If this process is exiting instead, the step keeps running.
func (s *execution) cancelStep(ctx context.Context, unit string) (stages.Result, Note) {
	if context.Cause(ctx) == ErrCanceled { //nolint:errorlint // the cause is never wrapped
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(s.pkg.GracefulShutdown, defaultGrace)+callTimeout)
		defer cancel()
		if err := s.Units.Stop(stop, unit); err != nil {
			s.Log.Error("cannot stop canceled step, will retry", "unit", unit, "error", err)
		}
		s.clearUnit(ctx, unit)
	}
	return stages.Stopped, Notef(CalledOff, "")
}
