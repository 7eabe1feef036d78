package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

const (
	// defaultServiceWatch is how long restarted services are monitored. Many crash right after they start, and systemd
	// considers a simple service started as soon as its binary is executed.
	defaultServiceWatch = 3 * time.Second
	// servicePollInterval is how often they are checked.
	servicePollInterval = 250 * time.Millisecond
	// serviceLogLines is how many log lines are shown for a failed service.
	serviceLogLines = 10
)

// serviceFailure compares a service's state right after its restart with its current state, and describes the failure.
// It returns "" if the service is running or has exited successfully.
func serviceFailure(initial, now systemd.Run) string {
	switch {
	case now.Active == "active" || now.Active == "reloading" || now.Active == "inactive" && now.Result == "success":
	default:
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
		return stages.Stopped, note(CalledOff, "")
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
			return stages.Stopped, note(CalledOff, "")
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
				return stages.Stopped, note(CalledOff, "")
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
			return stages.Stopped, note(CalledOff, "")
		}
	}
}

// serviceResult fails a command if why describes a failure of its service.
func (s *execution) serviceResult(ctx context.Context, c interrupts.Command, why string) (stages.Result, Note) {
	if why == "" {
		return stages.Succeeded, Note{}
	}
	n := note(CommandFailed, "%q: %s", c.Argv, why)
	n.Tail = s.serviceStatus(ctx, c.Service)
	return stages.Failed, n
}

// serviceStatus returns the output of systemctl status for a service, including the end of its log, or "" on failure.
func (s *execution) serviceStatus(ctx context.Context, service string) string {
	if service == "" {
		return ""
	}
	unit := s.unitName("why")
	order := step.Order{
		ID: unit, Argv: []string{"/usr/bin/env", "systemctl", "status", "--no-pager", "--full", fmt.Sprintf("--lines=%d", serviceLogLines), "--", service},
		Env: baseEnv, Dir: "/", ReturnCodes: []int{0, 1, 2, 3, 4}, Output: outputLimit, Verdict: s.stepFile(unit, "verdict"),
	}
	if result, _ := s.supervise(ctx, unit, order); result != stages.Succeeded {
		return ""
	}
	v, err := order.Result()
	if err != nil {
		return ""
	}
	return v.Tail
}
