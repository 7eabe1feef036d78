package kernellog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const (
	// stuckAfter is how long after its trace a task must still be stuck.
	stuckAfter = 5 * time.Minute
	// lockupRepeat spans two of the periods at which the kernel reports a locked CPU.
	lockupRepeat = time.Minute
	// maxSuspects limits the tasks that are followed. The earliest stay, because the others probably wait for them.
	maxSuspects = 64
)

// suspect is a task whose latest trace is in NVIDIA's driver.
type suspect struct {
	// Trace is the latest one. First and FirstAt are the header and the time of the first.
	Trace   trace         `json:"trace"`
	First   string        `json:"first"`
	FirstAt time.Duration `json:"firstAt"`
	// Since is from when the task has been stuck without another explanation. Reported is true once that has lasted stuckAfter.
	Since    time.Duration `json:"since"`
	Reported bool          `json:"reported,omitempty"`
	// Switches is the result of task.switches, once Sampled is true.
	Sampled  bool   `json:"sampled,omitempty"`
	Switches string `json:"switches,omitempty"`
}

// driverState is what driverHangs keeps across restarts of the agent.
type driverState struct {
	Open     *trace              `json:"open,omitempty"`
	Suspects map[string]*suspect `json:"suspects"` // by task ID
}

// driverHangs finds the tasks that are stuck in NVIDIA's driver for good. The log shows where a task waits, which /proc shows only
// with CAP_SYS_ADMIN. /proc shows whether it has run since, because the kernel stops after ten reports.
type driverHangs struct {
	log       *kmsg.Log
	host      *hostfs.Root
	processes bool
	// serverIsDown reports whether a storage server of the host does not respond.
	serverIsDown func() bool

	subscribe sync.Once
	following *kmsg.Subscription

	mu    sync.Mutex
	state driverState
}

func newDriverHangs(env probes.Env, processes bool, serverIsDown func() bool) *driverHangs {
	return &driverHangs{log: env.KernelLog, host: env.Host, processes: processes, serverIsDown: serverIsDown, state: driverState{Suspects: map[string]*suspect{}}}
}

// HandleRecord implements kmsg.Follower.
func (d *driverHangs) HandleRecord(r kmsg.Record) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Guess {
		return false
	}
	was := d.state.Open
	d.state.Open = nextTrace(was, r.Text, r.At)
	if was != nil && was != d.state.Open && was.InStack && was.Frame == "" {
		delete(d.state.Suspects, was.ID) // it now waits elsewhere
	}
	if t := d.state.Open; t != nil && t.Frame != "" && t.ID != "" {
		d.state.note(*t)
	}
	return was != nil || d.state.Open != nil
}

// note makes a trace the latest of its task.
func (s *driverState) note(t trace) {
	known := s.Suspects[t.ID]
	switch {
	case known != nil && known.Trace.Name == t.Name && (known.Sampled || (t.At-known.Trace.At).Abs() <= hungWithin):
		known.Trace = t
	case known != nil || len(s.Suspects) < maxSuspects:
		s.Suspects[t.ID] = &suspect{Trace: t, First: t.Header, FirstAt: t.At, Since: t.At}
	}
}

// HandleLoss implements kmsg.Follower. The lines that follow may belong to another trace.
func (d *driverHangs) HandleLoss(time.Duration) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.Open = nil
	return true
}

// MarshalState implements kmsg.Follower.
func (d *driverHangs) MarshalState() (json.RawMessage, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return json.Marshal(d.state)
}

// UnmarshalState implements kmsg.Follower.
func (d *driverHangs) UnmarshalState(kept json.RawMessage) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var previous driverState
	if err := json.Unmarshal(kept, &previous); err != nil {
		return fmt.Errorf("restore the tasks in the GPU driver: %w", err)
	}
	maps.DeleteFunc(previous.Suspects, func(_ string, s *suspect) bool { return s == nil })
	maps.Copy(d.state.Suspects, previous.Suspects)
	d.state.Open = previous.Open
	return nil
}

func (d *driverHangs) follow() *kmsg.Subscription {
	d.subscribe.Do(func() {
		d.following = d.log.Follow(fmt.Sprint("kernel-log/driver-", d.processes), kmsg.Filter{Texts: traceTexts, Processes: d.processes}, d)
	})
	return d.following
}

// Watch follows the log until ctx is done. A trace is no fault yet, so it triggers no run.
func (d *driverHangs) Watch(ctx context.Context) {
	if d.log != nil {
		defer d.follow().Cancel()
		<-ctx.Done()
	}
}

// Run returns the result for the stuck tasks, or the zero Result.
func (d *driverHangs) Run(ctx context.Context) health.Result {
	if err := d.follow().WaitCaughtUp(ctx); err != nil {
		return health.Result{Verdict: health.Unknown, Reason: Unreadable, Message: err.Error()}
	}
	stuck, hasSuspects := d.review(d.log.Now())
	if hasSuspects {
		d.following.MarkDirty()
	}
	if len(stuck) == 0 {
		return health.Result{}
	}
	var tasks, subjects []string
	var lines []health.LogLine
	for _, s := range stuck {
		tasks = append(tasks, fmt.Sprintf("%s (%s) in %s", s.Trace.Name, s.Trace.ID, s.Trace.Frame))
		subjects = append(subjects, d.subjectOf(s.Trace))
		lines = append(lines, health.LogLine{At: s.FirstAt, Text: s.First})
	}
	r := probes.ResultFor(kernelReasons, DriverStuck, "stuck in the GPU driver for five minutes or longer: %s", strings.Join(tasks, ", "))
	r.KernelLog = health.NewKernelLog(lines...)
	return r.About(subjects...)
}

// subjectOf names the pod of a task, or else the task.
func (d *driverHangs) subjectOf(t trace) string {
	if d.log.IsReplay() {
		return t.Name
	}
	return cmp.Or(reasons.PodSubject(hostlayout.PodUID(d.host, t.ID)), t.Name)
}

// review forgets the suspects that have run, and returns those that are stuck for good, the earliest first. No time counts while a
// storage server is down, or while a task waits for one inside the driver, because the others may wait for a lock that it holds.
func (d *driverHangs) review(now time.Duration) (stuck []suspect, hasSuspects bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasSuspects = len(d.state.Suspects) > 0
	var serverUntil time.Duration
	if hasSuspects && !d.log.IsReplay() && d.serverIsDown() {
		serverUntil = now
	}
	until := map[*suspect]time.Duration{}
	for id, s := range d.state.Suspects {
		switch at, stays := d.stuckUntil(s, now); {
		case !stays:
			delete(d.state.Suspects, id)
		case s.Trace.OnServer:
			serverUntil = max(serverUntil, at)
		default:
			until[s] = at
		}
	}
	for s, at := range until {
		s.Since = max(s.Since, serverUntil)
		if s.Reported = s.Reported || at-s.Since >= stuckAfter; s.Reported {
			stuck = append(stuck, *s)
		}
	}
	slices.SortFunc(stuck, func(a, b suspect) int {
		return cmp.Or(cmp.Compare(a.FirstAt, b.FirstAt), cmp.Compare(a.Trace.ID, b.Trace.ID))
	})
	return stuck, hasSuspects
}

// stuckUntil returns the latest time at which a suspect is known to be stuck. stays is false if it no longer is.
func (d *driverHangs) stuckUntil(s *suspect, now time.Duration) (_ time.Duration, stays bool) {
	if d.log.IsReplay() {
		return s.Trace.At, true
	}
	t := task{name: s.Trace.Name, id: s.Trace.ID}
	state, exists := t.state(d.host)
	if !exists { // /proc has no idle task, in which a CPU can be locked by an interrupt
		return s.Trace.At, s.Trace.Spins && now-s.Trace.At <= lockupRepeat
	}
	switches := t.switches(d.host)
	isStuck := state == "D" || s.Trace.Spins && state == "R"
	if !isStuck || s.Sampled && switches != s.Switches {
		return 0, false
	}
	if !s.Sampled && now-s.Trace.At > hungWithin { // it may have run since that trace
		s.Since = now
	}
	s.Sampled = true
	s.Switches = switches
	return now, true
}

var switchCounts = lazyRegexp(`(?m)^\w+_ctxt_switches:\s*\d+$`)

// switches returns a text that changes whenever the task leaves its CPU, and so shows that it has run or has been preempted.
func (t task) switches(host *hostfs.Root) string {
	status, _ := host.ReadFile("/proc/" + t.id + "/status") // without it, the state decides
	return strings.Join(switchCounts().FindAllString(string(status), 2), " ")
}
