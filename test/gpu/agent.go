package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// maxDelay is the target for the longest delay of a job's step.
const maxDelay = 50 * time.Millisecond

// measureAgent runs a job alone, beside the agent, and beside checks that run without a pause.
func (s *suite) measureAgent(ctx context.Context) error {
	alone, err := s.timeSteps(ctx, s.span/3, func() error { return nil })
	if err != nil {
		return err
	}
	s.printf("a job alone: %s", alone)
	report := func(what string, beside stepTimes) {
		delay := beside.Longest - alone.Median
		s.target(delay <= maxDelay, "beside %s, a step was delayed by %s; the target is %s\n  %s", what, delay.Round(100*time.Microsecond), maxDelay, beside)
	}
	withAgent, err := s.timeSteps(ctx, s.span/3+s.span, func() error { return s.runAgent(ctx) })
	if err != nil {
		return err
	}
	report("the agent, from its start", withAgent)
	runs := 0
	withChecks, err := s.timeSteps(ctx, s.span/2, func() (err error) {
		for end := time.Now().Add(s.span / 2); err == nil && time.Now().Before(end); runs++ {
			_, err = s.gpuChecks(ctx, "check")
		}
		return err
	})
	if err != nil {
		return err
	}
	report(fmt.Sprintf("%d runs of all checks, each with a start of CUDA", runs), withChecks)
	return nil
}

// timeSteps runs a job, and calls beside once the job has started its steps.
func (s *suite) timeSteps(ctx context.Context, span time.Duration, beside func() error) (times stepTimes, _ error) {
	job, err := s.startJob(ctx, span.String())
	if err != nil {
		return times, err
	}
	return times, errors.Join(beside(), job.finish(&times))
}

// runAgent measures the agent, together with its child processes, after a warm-up.
func (s *suite) runAgent(ctx context.Context) (err error) {
	agent := s.nodeagent(ctx, "run")
	if err := agent.Start(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, agent.Process.Signal(syscall.SIGTERM), agent.Wait()) }()
	process, err := procfs.NewProc(agent.Process.Pid)
	if err != nil {
		return err
	}
	backoff.Sleep(ctx, s.span/3)
	own, children, err := cpuSeconds(process)
	backoff.Sleep(ctx, s.span)
	ownAfter, childrenAfter, errAfter := cpuSeconds(process)
	status, errStatus := process.NewStatus()
	checks, errChecks := s.gpuChecks(ctx, "status", "--socket="+s.scratch+"/endpoints_socket")
	if err := errors.Join(err, errAfter, errStatus, errChecks); err != nil {
		return err
	}
	const mebibyte = 1 << 20
	s.target(status.VmRSS <= 40*mebibyte && status.RssAnon <= 12*mebibyte, "the agent has %.1f MiB resident, %.1f anonymous; the targets are 40 and 12",
		float64(status.VmRSS)/mebibyte, float64(status.RssAnon)/mebibyte)
	s.printf("CPU seconds per minute: %.2f in the agent, %.2f in its children", (ownAfter-own)/s.span.Minutes(), (childrenAfter-children)/s.span.Minutes())
	s.expectNoAlarm("in the agent", checks, true)
	return nil
}

// cpuSeconds counts the children that have exited, and those that run, such as an nvmlprobe that keeps the GPUs open.
func cpuSeconds(process procfs.Proc) (own, children float64, _ error) {
	const ticksPerSecond = 100
	stat, err := process.Stat()
	if err != nil {
		return 0, 0, err
	}
	children = float64(stat.CUTime+stat.CSTime) / ticksPerSecond
	all, err := procfs.AllProcs()
	for _, other := range all {
		if child, err := other.Stat(); err == nil && child.PPID == process.PID {
			children += child.CPUTime()
		}
	}
	return stat.CPUTime(), children, err
}
