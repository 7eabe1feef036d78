package execute

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

const (
	// serviceLogLines is how many log lines are shown for a failed service.
	serviceLogLines = 10
	// journalTimeout limits each call of journalctl. It also applies after the interrupt has timed out.
	journalTimeout = 10 * time.Second
	// journalCopyLimit is how much of that output goes back into the journal, as the output of any step does.
	journalCopyLimit = 64 << 10
)

// explainService returns why a service failed in this attempt. The cause comes last, because the cluster shows only the end. It is
// the service's own output, or else systemd's messages about it, or else the output of its command and its state. The journal's
// lines also go into the package's logs.
func (s *execution) explainService(ctx context.Context, c interrupts.Command, commandOutput string) string {
	service := c.Service
	if service == "" {
		return commandOutput
	}
	now, _ := s.unitState(ctx, service) // the journal does not need the state
	since := time.Now().Add(s.attempt.StartedAt - s.Uptime())
	first := cmp.Or(s.restarted[service], now)
	if first.Restarts == 0 && first.Began.After(since) { // omits what the previous run printed while it stopped
		since = first.Began
	}
	read := func(name format.Mode, matches ...string) string {
		from := fmt.Sprintf("--since=@%d.%06d", since.Unix(), since.Nanosecond()/int(time.Microsecond))
		args := append([]string{"--quiet", "--no-pager", "--boot", "--all", "--output=cat", from}, matches...)
		lines := strings.Split(s.journalctl(ctx, name, s.interruptLog(c.Name+"-"+string(name)), args...), "\n") // with --since, --lines can select the first lines
		return strings.Join(lines[max(len(lines)-serviceLogLines, 0):], "\n")
	}
	s.journalctl(ctx, "why-sync", "", "--sync")
	if own := read("why", "_SYSTEMD_UNIT="+service); own != "" {
		return own
	}
	if about := read("why-systemd", "_PID=1", "UNIT="+service); about != "" {
		return about
	}
	return strings.TrimSpace(commandOutput + describeUnlogged(service, now))
}

// describeUnlogged describes a service of which the journal has nothing. It returns "" for one that does not exist.
func describeUnlogged(service string, run systemd.Run) string {
	if !run.Loaded {
		return ""
	}
	return fmt.Sprintf("the journal has no entries of %s; it is %s (result: %s, status: %d)", service, run.Active, run.Result, run.ExitStatus)
}

// journalctl returns the end of the output of the host's journalctl, or "" on failure. name is unique within a step. log is the
// file that also receives the output, or "".
func (s *execution) journalctl(ctx context.Context, name format.Mode, log string, args ...string) string {
	query := *s
	query.startedAt = s.Uptime()
	query.timeout = journalTimeout
	unit := s.unitName(name)
	order := step.Order{
		ID: unit, Argv: append([]string{"/usr/bin/env", "journalctl"}, args...),
		Env: baseEnv, Dir: "/", ReturnCodes: []int{0}, Output: journalCopyLimit, Log: log, Verdict: s.stepFile(unit, "verdict"),
	}
	if result, _ := query.supervise(ctx, unit, order); result != stages.Succeeded {
		return ""
	}
	v, err := order.Result()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(v.Tail)
}
