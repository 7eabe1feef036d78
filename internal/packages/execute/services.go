package execute

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

const (
	// defaultServiceWatch is how long restarted services are monitored. Many crash right after they start, and systemd
	// considers a simple service started as soon as its binary is executed.
	defaultServiceWatch = 3 * time.Second
	// servicePollInterval is how often they are checked.
	servicePollInterval = 250 * time.Millisecond
)

// RestartServices runs the commands of a service interrupt, each once.
func (e *Executor) RestartServices(ctx context.Context, w Work, task stages.Task) (stages.Result, Note) {
	s := e.newExecution(w, task, cmp.Or(task.Timeout, interrupts.DefaultLimit))
	if err := s.startAttempt(ctx); err != nil {
		return stages.Stopped, Notef(HostUnwritable, "%v", err)
	}
	if i := e.store.Interruption(w.NodeWright); i != nil {
		s.startedAt = i.Began // the timeout covers all attempts
	}
	commands := interrupts.Commands(string(task.Disruption.Type), task.Disruption.Services)
	if w.isBare(task) {
		commands = interrupts.RepairCommands(task.Disruption.Services)
	}
	for i := s.attempt.Step; i < len(commands); i++ {
		switch result, n := s.runCommand(ctx, commands[i]); {
		case n.Reason == DeadlineExceeded:
			return stages.FailedPermanently, n // no time is left for a retry
		case result != stages.Succeeded:
			return result, n
		}
		a := s.attempt
		a.Step = i + 1
		if err := s.storeAttempt(a); err != nil {
			return stages.Stopped, Notef(HostUnwritable, "%v", err)
		}
		s.Reach(StepEnded)
	}
	if result, n := s.watchServices(ctx, commands); result != stages.Succeeded {
		return result, n
	}
	return stages.Succeeded, Notef(servicesRestarted, "")
}

// interruptLog returns a new log file for a command of the interrupt, or "" if the package writes no logs.
func (s *execution) interruptLog(command string) string {
	if !format.WritesLogs(s.pkg.Env) {
		return ""
	}
	return s.Dirs(s.work).InterruptLog(s.work.Resource(s.task), command, time.Now())
}

func (s *execution) runCommand(ctx context.Context, c interrupts.Command) (stages.Result, Note) {
	unit := s.unitName(format.Mode(s.task.Stage))
	order := step.Order{
		ID: unit, Argv: append([]string{"/usr/bin/env"}, c.Argv...), Env: baseEnv, Dir: "/", ReturnCodes: append([]int{0}, c.Tolerated...), Output: outputLimit,
		Log: s.interruptLog(c.Name), Verdict: s.stepFile(unit, "verdict"),
	}
	result, n := s.supervise(ctx, unit, order)
	if result == stages.Failed {
		n.Message = fmt.Sprintf("%q: %s", c.Argv, n.Message)
		if n.Reason != DeadlineExceeded {
			n.Reason = CommandFailed
		}
		n.Tail = s.explainService(ctx, c, n.Tail)
	}
	if result != stages.Succeeded {
		return result, n
	}
	if result, n := s.checkService(ctx, c); result != stages.Succeeded {
		return result, n
	}
	s.Reach(ServiceRestarted)
	s.WriteInterruptFlag(s.work, s.task, c.Name+".complete")
	return stages.Succeeded, Note{}
}

// serviceFailure compares a service's state right after its restart with its current state, and describes the failure.
// It returns "" if the service is running or has exited successfully.
func serviceFailure(initial, now systemd.Run) string {
	running := now.Active == "active" || now.Active == "reloading"
	succeeded := now.Active == "inactive" && now.Result == "success"
	if !running && !succeeded {
		return fmt.Sprintf("the service is %s after its restart (result: %s)", now.Active, now.Result)
	}
	if now.Restarts > initial.Restarts {
		return "the service exited soon after its restart, and systemd restarted it again"
	}
	return ""
}

// checkService checks a command's service right after the command.
func (s *execution) checkService(ctx context.Context, c interrupts.Command) (stages.Result, Note) {
	if c.Pattern != "" {
		return s.checkPattern(ctx, c)
	}
	if c.Service == "" {
		return stages.Succeeded, Note{}
	}
	now, err := s.unitStateWithRetry(ctx, c.Service) // the restarted service may be D-Bus itself
	if err != nil {
		return stages.Stopped, Notef(CalledOff, "")
	}
	if s.restarted == nil {
		s.restarted = map[string]systemd.Run{}
	}
	s.restarted[c.Service] = now
	return s.serviceResult(ctx, c, serviceFailure(now, now))
}

// checkPattern fails a command whose pattern matches no unit, for which systemctl reports success.
func (s *execution) checkPattern(ctx context.Context, c interrupts.Command) (stages.Result, Note) {
	for {
		units, err := s.Units.UnitsLike(ctx, c.Pattern)
		switch {
		case slices.ContainsFunc(units, func(u systemd.Unit) bool { return u.Load == "loaded" }):
			return stages.Succeeded, Note{}
		case err == nil:
			return s.serviceResult(ctx, c, "the pattern matches no unit, so nothing was restarted; list the names of the services instead")
		case s.timedOut():
			return stages.Failed, s.timeoutNote()
		case !backoff.Sleep(ctx, pollInterval): // the restarted service may be D-Bus itself
			return stages.Stopped, Notef(CalledOff, "")
		}
	}
}

// watchServices checks for a short period that the restarted services stay up.
func (s *execution) watchServices(ctx context.Context, commands []interrupts.Command) (stages.Result, Note) {
	for end := s.Uptime() + cmp.Or(s.ServiceWatch, defaultServiceWatch); ; {
		expired, watched := s.Uptime() >= end, false
		for _, c := range commands {
			if c.Service == "" {
				continue
			}
			watched = true
			now, err := s.unitStateWithRetry(ctx, c.Service)
			if err != nil {
				return stages.Stopped, Notef(CalledOff, "")
			}
			initial, seen := s.restarted[c.Service]
			if !seen { // an earlier process restarted it
				initial = now
			}
			if result, n := s.serviceResult(ctx, c, serviceFailure(initial, now)); result != stages.Succeeded {
				return result, n
			}
		}
		if expired || !watched {
			return stages.Succeeded, Note{}
		}
		if !backoff.Sleep(ctx, servicePollInterval) {
			return stages.Stopped, Notef(CalledOff, "")
		}
	}
}

// serviceResult fails a command if why describes a failure of its service.
func (s *execution) serviceResult(ctx context.Context, c interrupts.Command, why string) (stages.Result, Note) {
	if why == "" {
		return stages.Succeeded, Note{}
	}
	n := Notef(CommandFailed, "%q: %s", c.Argv, why)
	n.Tail = s.explainService(ctx, c, "")
	return stages.Failed, n
}
