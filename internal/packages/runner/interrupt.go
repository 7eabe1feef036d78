package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// rebootFlag is the name of the flag file for a confirmed reboot.
const rebootFlag = "node_restart_0.complete"

// shutdownPollInterval is how often the runner checks whether the host is shutting down.
const shutdownPollInterval = time.Second

// runInterrupt runs one interrupt for all of its members.
func (r *Runner) runInterrupt(ctx context.Context, w execute.Work, task stages.Task) (stages.Result, execute.Note) {
	switch task.Disruption.Type {
	case stages.Reboot:
		return r.reboot(ctx, w, task)
	case stages.Noop:
		return stages.Succeeded, execute.Notef(execute.Completed, "done%s", r.executor.WriteInterruptFlag(w, task, "no_op.complete"))
	}
	return r.executor.RestartServices(ctx, w, task)
}

// reboot reboots the host, or detects that it has rebooted. Every action is stored before it is taken.
func (r *Runner) reboot(ctx context.Context, w execute.Work, task stages.Task) (stages.Result, execute.Note) {
	want := interrupts.Request{
		Admission: w.Admission, Task: fmt.Sprintf("%s/%d/%d", task.Name, task.Epoch, task.Attempt), Limit: task.Timeout,
	}
	for first := true; ; first = false {
		down, err := r.Units.ShuttingDown(ctx)
		if err != nil {
			r.Log.Warn("cannot query shutdown state", "error", err)
		}
		host, prev := r.observeHost(down), r.store.get(w.NodeWright).Reboot
		if prev.Inhibited() {
			if plan := r.work(w.NodeWright).Plan; plan.Hold || !plan.Drained {
				return stages.Stopped, execute.Notef(execute.CalledOff, "") // nothing has been requested yet, so the reboot can wait
			}
			if first { // time spent paused does not count
				prev.Began = host.Uptime
			}
		}
		host.Inhibitors = r.inhibitors(ctx)
		record, act := interrupts.Next(prev, want, host)
		if !r.storeReboot(ctx, w.NodeWright, record) {
			return stages.Stopped, execute.Notef(execute.CalledOff, "")
		}
		if record.Error != prev.Error {
			if record.Error != "" {
				r.TaskLog(w, task).Warn("reboot delayed", "detail", record.Error)
			}
			r.notifyChange(w)
		}
		switch act {
		case interrupts.Intend:
			r.Reach(execute.RebootIntended)
			if r.BeforeReboot != nil {
				r.BeforeReboot(ctx, w.NodeWright, w.Admission)
			}
			if ctx.Err() != nil {
				return stages.Stopped, execute.Notef(execute.CalledOff, "")
			}
			continue
		case interrupts.RequestReboot:
			r.Reach(execute.RebootRequesting)
			r.Log.Info("rebooting the host", "nodewright", w.NodeWright, "request", want.ID(), "members", task.Members)
			if err := r.Units.Reboot(ctx); err != nil {
				r.Log.Error("reboot request failed, retrying", "error", err)
				record.Error = err.Error()
				if !r.storeReboot(ctx, w.NodeWright, record) {
					return stages.Stopped, execute.Notef(execute.CalledOff, "")
				}
			}
			r.Reach(execute.RebootRequested)
		case interrupts.Report:
			return r.rebootResult(w, task, record)
		case interrupts.Await:
		}
		if !backoff.Sleep(ctx, shutdownPollInterval) { // a requested reboot cannot be withdrawn
			return stages.Stopped, execute.Notef(execute.CalledOff, "")
		}
	}
}

// inhibitors describes the programs that block a shutdown. Before systemd 257, logind ignores their locks for root.
func (r *Runner) inhibitors(ctx context.Context) string {
	if r.IgnoreInhibitors {
		return ""
	}
	blockers, err := r.Units.ShutdownBlockers(ctx)
	if errors.Is(err, context.DeadlineExceeded) { // a busy logind may have locks, and may still take the reboot request
		return "an unknown program (logind did not list its inhibitors in time)"
	}
	if err != nil { // the reboot request goes to the same logind, and its error is reported
		r.Log.Debug("cannot list inhibitors", "error", err)
	}
	names := make([]string, len(blockers))
	for i, b := range blockers {
		names[i] = fmt.Sprintf("%q (PID %d, %q)", b.Who, b.PID, b.Why)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// rebootResult converts a finished reboot record to a result and a note.
func (r *Runner) rebootResult(w execute.Work, task stages.Task, record interrupts.Reboot) (stages.Result, execute.Note) {
	if record.Phase != interrupts.Done && record.Attempts == 0 {
		return stages.FailedPermanently, execute.Notef(execute.RebootDidNotHappen, "the reboot could not be requested in time: %s", record.Error)
	}
	if record.Phase != interrupts.Done {
		return stages.FailedPermanently, execute.Notef(execute.RebootDidNotHappen, "the host did not reboot after %d requests: %s", record.Attempts, record.Error)
	}
	flagWarning := r.executor.WriteInterruptFlag(w, task, rebootFlag)
	return stages.Succeeded, execute.Notef(execute.Rebooted, "boot %s followed boot %s%s", r.Boot, record.BootID, flagWarning)
}

// observeHost returns the host's current boot state.
func (r *Runner) observeHost(down bool) interrupts.Host {
	return interrupts.Host{BootID: r.Boot, Userspace: r.Userspace, Uptime: r.Uptime(), ShuttingDown: down}
}

// confirmReboots checks for every pending reboot whether the host has rebooted since, including reboots that are no
// longer in a plan. A reboot that had failed permanently then counts as done and gets its flag.
func (r *Runner) confirmReboots() error {
	for name, record := range r.store.reboots() {
		confirmed := record.Confirm(r.observeHost(false))
		if confirmed == record {
			continue
		}
		var late stages.Task
		err := r.store.update(name, func(k nodeWrightState) nodeWrightState {
			if i := k.Host.Interruption; record.Phase == interrupts.Failed && i != nil && i.Failed && i.Disruption.Type == stages.Reboot {
				k.Host, late = stages.CompleteFailedInterrupt(k.Host)
				k.Notes[i.Carrier] = execute.Notef(execute.Rebooted, "boot %s followed boot %s, after the reboot was reported as failed", r.Boot, confirmed.BootID)
			}
			k.Reboot = confirmed
			return k
		})
		if err != nil {
			return err
		}
		r.Reach(execute.RebootConfirmed)
		if w := r.work(name); late.Name != "" && w.UID == r.store.get(name).UID { // otherwise the NodeWright was deleted or replaced
			r.executor.WriteInterruptFlag(w, late, rebootFlag)
		}
		r.Log.Info("the host has rebooted", "nodewright", name, "request", confirmed.ID, "cause", string(confirmed.Cause), "before", confirmed.BootID, "now", r.Boot)
	}
	return nil
}

// storeReboot stores a reboot record durably, retrying until it succeeds. It returns false if the context is done
// first.
func (r *Runner) storeReboot(ctx context.Context, nodeWright string, record interrupts.Reboot) (stored bool) {
	if r.store.get(nodeWright).Reboot == record {
		return true
	}
	for {
		err := r.store.update(nodeWright, func(k nodeWrightState) nodeWrightState {
			k.Reboot = record
			return k
		})
		if err == nil {
			return true
		}
		r.setStoreError(err)
		if !backoff.Sleep(ctx, storeRetryInterval) {
			return false
		}
	}
}
