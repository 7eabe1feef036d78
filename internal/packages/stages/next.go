package stages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Task is a unit of work: a stage of a package, or an interrupt.
type Task struct {
	// Name and Version identify the package. For an interrupt they identify the carrier.
	Name, Version string
	Stage         Stage
	// Epoch distinguishes the task from a canceled task of the same stage.
	Epoch int
	// Attempt is the number of the attempt, starting at 1.
	Attempt int
	// Timeout limits the attempt or, for an interrupt, all attempts together. Zero means no limit.
	Timeout time.Duration
	// Previous is the version that is being upgraded from.
	Previous string
	// Fresh is true if the flags that steps left in earlier runs must be ignored.
	Fresh bool
	// Disruption is the action of an interrupt, and Members are the packages that share it.
	Disruption Disruption
	Members    []string
}

func (t Task) isInterrupt() bool { return t.Stage == Interrupt || t.Stage == UninstallInterrupt }

func (t Task) String() string { return fmt.Sprintf("%s %s %s", t.Stage, t.Name, t.Version) }

// Reason explains why a package is waiting.
type Reason string

// The reasons for waiting.
const (
	// Held means that the plan is paused, so nothing new starts.
	Held Reason = "Held"
	// NotAdmitted means that the host has no admission yet.
	NotAdmitted Reason = "NotAdmitted"
	// NotDrained means that the package will interrupt the host, which still runs pods.
	NotDrained Reason = "NotDrained"
	// AdmissionUsed means that the package needs a reboot, but the host has already rebooted under its current
	// admission.
	AdmissionUsed Reason = "AdmissionUsed"
	// DependencyIncomplete means that a dependency of the package is not complete.
	DependencyIncomplete Reason = "DependencyIncomplete"
	// DependencyUninstalled means that a dependency of the package is marked for uninstall.
	DependencyUninstalled Reason = "DependencyUninstalled"
	// DependentInstalled means that a package that depends on this one must be uninstalled first.
	DependentInstalled Reason = "DependentInstalled"
	// Serially means that another package is running and the plan runs one package at a time.
	Serially Reason = "Serial"
	// InterruptDue means that an interrupt must run first.
	InterruptDue Reason = "InterruptDue"
	// AwaitingInterrupt means that the package has reached its interrupt and waits for other packages to reach theirs.
	AwaitingInterrupt Reason = "AwaitingInterrupt"
	// BackingOff means that the stage failed and will be retried later.
	BackingOff Reason = "BackingOff"
	// GivenUp means that the stage failed and has no retries left.
	GivenUp Reason = "GivenUp"
)

// Wait describes a package that cannot proceed.
type Wait struct {
	Name   string
	Reason Reason
	// On names the package that is waited for, if any.
	On string
	// Until is the time at which the wait ends by itself, or zero if that is unknown.
	Until time.Time
}

// Decision lists the tasks that may run on a host and the packages that must wait.
type Decision struct {
	// Tasks are the tasks to run, including those that have started and not finished. A running task that is not listed
	// must be stopped.
	Tasks []Task
	Waits []Wait
}

// NextWakeup returns the time at which to call Next again even if nothing has changed. Zero means never.
func (c Decision) NextWakeup() time.Time {
	var first time.Time
	for _, w := range c.Waits {
		if !w.Until.IsZero() && (first.IsZero() || w.Until.Before(first)) {
			first = w.Until
		}
	}
	return first
}

// position describes how far a package of the plan has progressed.
type position struct {
	Package
	record Record
	// exists is true if the host has the record.
	exists bool
	// stage is the next stage to run, or "" if there is none.
	stage    Stage
	previous string
	pending  []Disruption
}

// Next decides which tasks may run. The host must already be reconciled with the plan.
func Next(plan Plan, host Host, now time.Time) Decision { return newGraph(plan).next(plan, host, now) }

// graph indexes the packages of a plan and their dependencies.
type graph struct {
	packages map[string]Package
	// dependents lists, by package, the sorted names of the packages that depend on it.
	dependents map[string][]string
}

func newGraph(plan Plan) graph {
	g := graph{packages: make(map[string]Package, len(plan.Packages)), dependents: map[string][]string{}}
	for _, p := range plan.Packages {
		g.packages[p.Name] = p
	}
	for _, name := range sortedKeys(g.packages) {
		for on := range g.packages[name].DependsOn {
			g.dependents[on] = append(g.dependents[on], name)
		}
	}
	return g
}

// next is Next for a plan that has all or some of the graph's packages.
func (g graph) next(plan Plan, host Host, now time.Time) Decision {
	c := &scheduler{graph: g, plan: plan, host: host, now: now, all: make([]position, 0, len(plan.Packages))}
	for _, p := range plan.Packages {
		c.all = append(c.all, locate(p, host))
	}
	slices.SortFunc(c.all, func(a, b position) int { return cmp.Compare(a.Name, b.Name) })
	c.schedule()
	return Decision{Tasks: c.tasks, Waits: c.waits}
}

// AwaitsDrain reports whether a package waits for the host to be drained.
func (c Decision) AwaitsDrain() bool {
	return slices.ContainsFunc(c.Waits, func(w Wait) bool { return w.Reason == NotDrained })
}

// Remaining returns the next stage of each package that still has steps to run, whether or not it may start.
func Remaining(plan Plan, host Host) []Task {
	var tasks []Task
	for _, p := range plan.Packages {
		if pos := locate(p, host); !pos.done() && pos.stage != UninstallInterrupt && !p.InterruptOnly {
			tasks = append(tasks, Task{Name: p.Name, Version: pos.record.Version, Stage: pos.stage})
		}
	}
	return tasks
}

// IsComplete reports whether all packages of the plan are done.
func IsComplete(plan Plan, host Host) bool {
	return !slices.ContainsFunc(plan.Packages, func(p Package) bool { return !locate(p, host).done() })
}

// locate returns the position of a package, including its next stage.
func locate(p Package, host Host) position {
	pos := position{Package: p}
	if uninstalling := host.newest(p.Name, Record.uninstalling); p.Uninstall || uninstalling != nil && uninstalling.Version == p.Version {
		if uninstalling == nil {
			return pos
		}
		pos.record, pos.exists, pos.stage = *uninstalling, true, uninstalling.Stage
		if p.Interrupt != nil && uninstalling.InterruptPending {
			pos.pending = []Disruption{*p.Interrupt}
		}
		return pos
	}
	pos.record, pos.exists = host.Record(p.Name, p.Version)
	if !pos.exists {
		pos.stage, pos.record = Apply, Record{Name: p.Name, Version: p.Version, State: InProgress, InterruptPending: p.Interrupt != nil}
		older := host.newest(p.Name, func(r Record) bool { return CompareVersions(r.Version, p.Version) < 0 && !r.uninstalling() })
		if older != nil {
			pos.stage, pos.previous = Upgrade, older.Version
		}
		if p.InterruptOnly {
			pos.stage = Interrupt
		}
		// Step flags of this version may be left from before a higher version changed the host.
		pos.record.Fresh = host.newest(p.Name, func(r Record) bool { return CompareVersions(r.Version, p.Version) > 0 }) != nil
		pos.pending = pos.pendingInterrupts()
		return pos
	}
	pos.pending = pos.pendingInterrupts()
	pos.stage = pos.record.Stage
	if pos.record.State == Complete {
		pos.stage = pos.nextStage()
	}
	if pos.stage == Upgrade {
		if older := host.newest(p.Name, func(r Record) bool { return CompareVersions(r.Version, p.Version) < 0 }); older != nil {
			pos.previous = older.Version
		}
	}
	return pos
}

// nextStage returns the stage that follows the record's completed stage.
func (pos position) nextStage() Stage {
	switch pos.record.Stage {
	case Apply, Upgrade:
		return Config
	case Config:
		if len(pos.pending) > 0 {
			return Interrupt
		}
	case Interrupt:
		if !pos.InterruptOnly {
			return PostInterrupt
		}
	}
	return ""
}

// pendingInterrupts returns the interrupts that the package still has to run.
func (pos position) pendingInterrupts() []Disruption {
	var pending []Disruption
	if pos.record.InterruptPending && pos.Interrupt != nil {
		pending = append(pending, *pos.Interrupt)
	}
	return append(pending, pos.interruptsForKeys(pos.record.Changed)...)
}

// done reports whether the package has reached its desired state.
func (pos position) done() bool { return pos.stage == "" }

func (pos position) failed() bool { return pos.exists && pos.record.State == Erroring }

// atInterrupt reports whether all stages before the interrupt are done.
func (pos position) atInterrupt() bool {
	return pos.stage == Interrupt || pos.stage == UninstallInterrupt
}

// newest returns the matching record of a package with the highest version, or nil.
func (h Host) newest(name string, match func(Record) bool) *Record {
	var found *Record
	records := h.RecordsOf(name)
	for i, r := range records {
		if match(r) && (found == nil || CompareVersions(r.Version, found.Version) > 0) {
			found = &records[i]
		}
	}
	return found
}

// scheduler builds a Decision. It processes the packages in name order.
type scheduler struct {
	graph
	plan  Plan
	host  Host
	now   time.Time
	all   []position
	tasks []Task
	waits []Wait
}

func (c *scheduler) schedule() {
	c.resumeRunning()
	interruption := c.host.Interruption
	ready, interrupting := c.runnable()
	switch {
	case interruption != nil && interruption.Running:
		c.waitAll(ready, InterruptDue)
		c.waitAll(interrupting, InterruptDue)
	case interruption != nil && !interruption.Failed:
		c.waitAll(ready, InterruptDue)
		c.retryInterrupt(*interruption)
	case len(interrupting) > 0 && !slices.ContainsFunc(interrupting, func(pos position) bool { return !pos.atInterrupt() }):
		c.waitAll(ready, InterruptDue)
		c.startInterrupt(interrupting)
	default:
		c.start(append(ready, interrupting...))
	}
}

// resumeRunning adds the tasks that have started and not finished.
func (c *scheduler) resumeRunning() {
	for _, pos := range c.all {
		if pos.exists && pos.record.Running && !pos.record.atInterruptStage() {
			c.tasks = append(c.tasks, c.task(pos))
			continue
		}
		// While the plan is paused, a running task finishes even if the plan has changed to another version.
		for _, r := range c.host.RecordsOf(pos.Name) {
			if c.plan.Hold && r.Running && !r.atInterruptStage() {
				c.tasks = append(c.tasks, c.task(position{Package: pos.Package, record: r, stage: r.Stage}))
			}
		}
	}
	if i := c.host.Interruption; i != nil && i.Running {
		c.tasks = append(c.tasks, c.interruptTask(*i))
	}
}

// runnable returns the packages that have work to do and wait for no other package. Those with a pending interrupt are
// returned separately. Failed packages, and running ones without a pending interrupt, are in neither list.
func (c *scheduler) runnable() (ready, interrupting []position) {
	for _, pos := range c.all {
		switch on, reason := c.blockedBy(pos); {
		case pos.done(), pos.exists && pos.record.Running && !pos.record.atInterruptStage() && len(pos.pending) == 0:
		case c.sharesFailedInterrupt(pos):
			c.wait(Wait{Name: pos.Name, Reason: GivenUp, On: c.host.Interruption.Carrier})
		case pos.failed():
			c.wait(Wait{Name: pos.Name, Reason: GivenUp, Until: pos.record.Bounds.limitsOr(c.plan.Limits).retryTime(pos.record.LastFailure)})
		case reason != "":
			c.wait(Wait{Name: pos.Name, Reason: reason, On: on})
		case len(pos.pending) > 0:
			interrupting = append(interrupting, pos)
		default:
			ready = append(ready, pos)
		}
	}
	return ready, interrupting
}

// sharesFailedInterrupt reports whether the package waits for another package's interrupt that has failed permanently.
func (c *scheduler) sharesFailedInterrupt(pos position) bool {
	i := c.host.Interruption
	return i != nil && i.Failed && pos.Name != i.Carrier && slices.Contains(i.Members, pos.Name)
}

// blockedBy returns the package that must finish first, if any.
func (c *scheduler) blockedBy(pos position) (on string, reason Reason) {
	if pos.record.uninstalling() {
		for _, name := range c.dependents[pos.Name] {
			if other := locate(c.packages[name], c.host); other.exists && other.record.uninstalling() {
				return name, DependentInstalled
			}
		}
		return "", ""
	}
	for _, name := range sortedKeys(pos.DependsOn) {
		switch other, planned := c.packages[name]; {
		case other.Uninstall:
			return name, DependencyUninstalled
		case !planned, other.Version != pos.DependsOn[name], !locate(other, c.host).done():
			return name, DependencyIncomplete
		}
	}
	return "", ""
}

// start adds a task for each package that may start, and a Wait for the others.
func (c *scheduler) start(from []position) {
	slices.SortFunc(from, func(a, b position) int { return cmp.Compare(a.Name, b.Name) })
	for _, pos := range from {
		until := backoffEnd(pos.record.Failures, pos.record.LastFailure)
		switch {
		case pos.exists && pos.record.Running:
		case c.blockReason(pos) != "":
			c.wait(Wait{Name: pos.Name, Reason: c.blockReason(pos)})
		case pos.atInterrupt():
			c.wait(Wait{Name: pos.Name, Reason: AwaitingInterrupt})
		case pos.record.Failures > 0 && until.After(c.now):
			c.wait(Wait{Name: pos.Name, Reason: BackingOff, Until: until})
		case c.plan.Serial && len(c.tasks) > 0:
			c.wait(Wait{Name: pos.Name, Reason: Serially, On: c.tasks[0].Name})
		default:
			c.tasks = append(c.tasks, c.task(pos))
		}
	}
}

// blockReason returns why the package may not start regardless of other packages, or "".
func (c *scheduler) blockReason(pos position) Reason {
	switch {
	case c.plan.Hold:
		return Held
	case !c.plan.Admitted:
		return NotAdmitted
	case (len(pos.pending) > 0 || pos.NeedsDrain) && !c.plan.Drained:
		return NotDrained
	}
	return ""
}

// startInterrupt adds one merged interrupt for all packages that have reached theirs, once nothing else is running.
func (c *scheduler) startInterrupt(interrupting []position) {
	var disruptions []Disruption
	var carriers []position
	for _, pos := range interrupting {
		if reason := c.blockReason(pos); reason != "" {
			c.waitAll(interrupting, reason)
			return
		}
		for _, d := range pos.pending {
			disruptions, carriers = append(disruptions, d), append(carriers, pos)
		}
	}
	if len(c.tasks) > 0 {
		c.waitAll(interrupting, AwaitingInterrupt)
		return
	}
	merged, winner := Merge(disruptions)
	if merged.Type == Reboot && c.plan.Rebooted {
		c.waitAll(interrupting, AdmissionUsed)
		return
	}
	carrier := carriers[winner]
	task := Task{Name: carrier.Name, Version: carrier.record.Version, Stage: carrier.stage, Epoch: carrier.record.Epoch, Attempt: 1, Timeout: carrier.Timeout, Disruption: merged}
	for _, pos := range interrupting {
		task.Members = append(task.Members, pos.Name)
	}
	c.tasks = append(c.tasks, task)
}

// retryInterrupt retries a failed interrupt once its backoff has expired.
func (c *scheduler) retryInterrupt(i Interruption) {
	reason, until := BackingOff, backoffEnd(i.Failures, i.LastFailure)
	switch {
	case c.plan.Hold:
		reason, until = Held, time.Time{}
	case !c.plan.Admitted:
		reason, until = NotAdmitted, time.Time{}
	case !c.plan.Drained:
		reason, until = NotDrained, time.Time{}
	case !until.After(c.now) && len(c.tasks) == 0:
		c.tasks = append(c.tasks, c.interruptTask(i))
		return
	}
	for _, name := range i.Members {
		c.wait(Wait{Name: name, Reason: reason, Until: until})
	}
}

func (c *scheduler) task(pos position) Task {
	timeout := pos.Timeout
	if pos.record.Stage == pos.stage {
		timeout = pos.record.Bounds.timeout(pos.Package)
	}
	return Task{Name: pos.Name, Version: pos.record.Version, Stage: pos.stage, Epoch: pos.record.Epoch, Attempt: pos.record.Failures + 1,
		Timeout: timeout, Previous: pos.previous, Fresh: pos.record.Fresh}
}

func (c *scheduler) interruptTask(i Interruption) Task {
	task := Task{Name: i.Carrier, Stage: Interrupt, Epoch: i.Epochs[i.Carrier], Attempt: i.Failures + 1, Disruption: i.Disruption, Members: i.Members}
	for _, pos := range c.all {
		if pos.Name == i.Carrier {
			task.Timeout = i.Bounds.timeout(pos.Package)
			task.Version, task.Stage, task.Fresh = pos.record.Version, pos.stage, pos.record.Fresh
		}
	}
	for _, r := range c.host.Records { // the plan may have changed to another version
		if r.Name == i.Carrier && r.Running && r.atInterruptStage() {
			task.Version, task.Stage, task.Fresh = r.Version, r.Stage, r.Fresh
		}
	}
	return task
}

func (c *scheduler) wait(w Wait) { c.waits = append(c.waits, w) }

func (c *scheduler) waitAll(all []position, reason Reason) {
	for _, pos := range all {
		c.wait(Wait{Name: pos.Name, Reason: reason})
	}
}

// retryTime returns when a permanently failed stage runs again. Zero means never.
func (l Limits) retryTime(last time.Time) time.Time {
	if l.FailedTTL == 0 {
		return time.Time{}
	}
	return last.Add(l.FailedTTL)
}

func (w Wait) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s: %s %s", w.Name, w.Reason, w.On))
}
