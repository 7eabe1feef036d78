package stages

import (
	"maps"
	"slices"
	"time"
)

// Start records that a task is running. The caller must store the result durably before it starts the task.
func Start(plan Plan, host Host, task Task) Host {
	next := host.clone()
	next.start(plan, task)
	return next
}

// start is Start for a host that is a clone.
func (h *Host) start(plan Plan, task Task) {
	p := plan.find(task.Name)
	if p == nil {
		return
	}
	if task.isInterrupt() {
		h.startInterrupt(plan, task)
		return
	}
	r, exists := h.Record(task.Name, task.Version)
	if !exists {
		r = Record{Name: task.Name, Version: task.Version, InterruptPending: p.Interrupt != nil, Rerun: p.Rerun.ID, Fresh: task.Fresh}
		h.markReplaced(r)
	}
	if r.Stage != task.Stage {
		r.Failures, r.Bounds = 0, nil
	}
	if r.Bounds == nil {
		r.Bounds = plan.boundsFor(*p)
	}
	r.Stage, r.State, r.Running, r.Reopen = task.Stage, InProgress, true, p.Reopen
	if task.Stage == Config {
		if r.Configured {
			r.Changed = union(r.Changed, changedKeys(r.Config, p.Config))
		}
		r.Config, r.Configured = maps.Clone(p.Config), true
	}
	h.put(r)
}

func (h *Host) startInterrupt(plan Plan, task Task) {
	i := Interruption{Disruption: task.Disruption, Members: slices.Clone(task.Members), Carrier: task.Name, Epochs: map[string]int{}, Running: true}
	if h.Interruption != nil && h.Interruption.Carrier == task.Name { // a retry
		prev := h.Interruption
		i.Failures, i.LastFailure, i.Bounds, i.Boot, i.Began, i.Deadline = prev.Failures, prev.LastFailure, prev.Bounds, prev.Boot, prev.Began, prev.Deadline
	}
	if i.Bounds == nil {
		i.Bounds = plan.boundsFor(plan.packageOrStub(task.Name))
	}
	for _, name := range task.Members {
		p := plan.find(name)
		if p == nil {
			continue
		}
		pos := locate(*p, *h)
		r := pos.record
		r.Stage, r.State = Interrupt, Skipped
		if pos.record.uninstalling() {
			r.Stage = UninstallInterrupt
		}
		if r.Running = name == task.Name; r.Running {
			r.State, r.Reopen = InProgress, p.Reopen
		}
		i.Epochs[name] = r.Epoch
		h.put(r)
	}
	h.Interruption = &i
}

// WithDeadline starts the timeout of the current interrupt. The timeout comes from the interrupt's Bounds, or is limit
// if they have none. A timeout that already started in this boot is kept. now is used only for display.
func (h Host) WithDeadline(boot string, uptime, limit time.Duration, now time.Time) Host {
	if h.Interruption == nil || h.Interruption.Boot == boot {
		return h
	}
	next := h.clone()
	i := next.Interruption
	if i.Bounds != nil && i.Bounds.Timeout > 0 {
		limit = i.Bounds.Timeout
	}
	i.Boot, i.Began, i.Deadline = boot, uptime, now.Add(limit)
	return next
}

// Result is the outcome of a task.
type Result int

const (
	// Succeeded means that the stage and its checks passed.
	Succeeded Result = iota
	// Failed means that the attempt failed. It counts against the retry limit.
	Failed
	// Stopped means that the task was canceled or was stopped by an outside cause. It does not count against the retry
	// limit.
	Stopped
	// FailedPermanently means that the attempt failed and must not be retried, for example because a reboot did not
	// happen.
	FailedPermanently
)

// Finish records the result of a task. It ignores a task that was canceled in the meantime.
func Finish(plan Plan, host Host, task Task, result Result, now time.Time) Host {
	next := host.clone()
	next.finish(plan, task, result, now)
	return next
}

// finish is Finish for a host that is a clone.
func (h *Host) finish(plan Plan, task Task, result Result, now time.Time) {
	p := plan.find(task.Name)
	if p == nil {
		p = &Package{Name: task.Name, Version: task.Version}
	}
	if task.isInterrupt() {
		h.finishInterrupt(plan, task, result, now)
		return
	}
	r, exists := h.Record(task.Name, task.Version)
	if !exists || !r.Running || r.Epoch != task.Epoch || r.Stage != task.Stage {
		return
	}
	r.Running = false
	switch result {
	case Succeeded:
		h.complete(*p, r)
		return
	case Stopped:
	case Failed, FailedPermanently:
		r.Failures, r.LastFailure = r.Failures+1, now
		if result == FailedPermanently || r.Bounds.limitsOr(plan.Limits).exhausted(r.Failures) {
			r.State = Erroring
		}
	}
	h.put(r)
}

// complete records that a stage succeeded.
func (h *Host) complete(p Package, r Record) {
	r.State, r.Failures, r.Bounds = Complete, 0, nil
	switch r.Stage {
	case Upgrade:
		h.drop(r.Name, func(old Record) bool { return CompareVersions(old.Version, r.Version) < 0 })
	case Config:
		if pos := (position{Package: p, record: r}); len(pos.pendingInterrupts()) == 0 {
			r.Changed, r.Fresh, r.InterruptPending = nil, false, false
		}
	case PostInterrupt:
		r.Fresh = false
	case Uninstall:
		if p.Interrupt == nil || !r.InterruptPending {
			h.drop(r.Name, func(old Record) bool { return old.Version == r.Version })
			return
		}
		r.Stage, r.State = UninstallInterrupt, InProgress
	}
	h.put(r)
}

// CompleteFailedInterrupt records that a permanently failed interrupt happened after all. It also returns the
// interrupt's task.
func CompleteFailedInterrupt(host Host) (Host, Task) {
	if host.Interruption == nil || !host.Interruption.Failed {
		return host, Task{}
	}
	next := host.clone()
	i := next.Interruption
	i.Running = true
	task := Task{Name: i.Carrier, Epoch: i.Epochs[i.Carrier], Disruption: i.Disruption, Members: i.Members}
	for _, r := range host.Records {
		if r.Name == i.Carrier && r.atInterruptStage() && r.Epoch == task.Epoch {
			task.Version, task.Stage = r.Version, r.Stage
		}
	}
	next.finishInterrupt(Plan{}, task, Succeeded, time.Time{})
	return next, task
}

// CompletePendingReboots completes the reboots that were due, but had not started, when the host rebooted for another
// reason. host must be the state from before that boot. It also returns the interrupts that it completed.
func CompletePendingReboots(plan Plan, host Host) (Host, []Task) {
	if host.Interruption != nil { // the record of the reboot request decides
		return host, nil
	}
	next := host.clone()
	var completed []Task
	for _, p := range plan.Packages {
		pos := locate(p, host)
		if !pos.atInterrupt() || !slices.ContainsFunc(pos.pending, func(d Disruption) bool { return d.Type == Reboot }) {
			continue
		}
		r := pos.record
		completed = append(completed, Task{Name: r.Name, Version: r.Version, Stage: pos.stage})
		r.Stage = pos.stage
		next.completeInterrupt(r)
	}
	return next, completed
}

// completeInterrupt records that the interrupt of a package has happened. The host must be a clone.
func (h *Host) completeInterrupt(r Record) {
	if r.Stage == UninstallInterrupt {
		h.drop(r.Name, func(old Record) bool { return old.Version == r.Version })
		return
	}
	r.State, r.InterruptPending, r.Changed, r.Failures, r.Bounds = Complete, false, nil, 0, nil
	h.put(r)
}

func (h *Host) finishInterrupt(plan Plan, task Task, result Result, now time.Time) {
	i := h.Interruption
	if i == nil || i.Carrier != task.Name || !i.Running || i.Epochs[task.Name] != task.Epoch {
		return
	}
	i.Running = false
	switch result {
	case Succeeded:
		h.Interruption = nil
	case Failed, FailedPermanently:
		i.Failures, i.LastFailure = i.Failures+1, now
		i.Failed = result == FailedPermanently || i.Bounds.limitsOr(plan.Limits).exhausted(i.Failures)
	case Stopped:
	}
	for _, r := range h.memberRecords(i.Members) {
		if !r.atInterruptStage() || r.State == Complete || r.Epoch != i.Epochs[r.Name] {
			continue
		}
		r.Running = false
		switch {
		case result == Succeeded:
			h.completeInterrupt(r)
			continue
		case r.Name == i.Carrier:
			r.Failures, r.LastFailure, r.Bounds = i.Failures, i.LastFailure, i.Bounds
			if i.Failed {
				r.State = Erroring
			}
		}
		h.put(r)
	}
}

// memberRecords returns a copy of the records of the named packages.
func (h Host) memberRecords(members []string) []Record {
	var all []Record
	for _, name := range members {
		all = append(all, h.RecordsOf(name)...)
	}
	return all
}
