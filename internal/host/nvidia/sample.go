package nvidia

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// ProblemKind classifies why no sample is available.
type ProblemKind string

// Kinds of problems.
const (
	// NoBinary means that nvmlprobe could not be executed.
	NoBinary ProblemKind = "noProgram"
	// Hung means that a library call did not return. If the process cannot be killed either, no second one is started.
	Hung ProblemKind = "hung"
	// Exited means that nvmlprobe exited during a call, because of a crash or a missing symbol.
	Exited ProblemKind = "ended"
	// InvalidOutput means that nvmlprobe's output is not a valid sample.
	InvalidOutput ProblemKind = "nonsense"
	// InProgress means that the caller's context ended before the sample was ready. Sampling continues.
	InProgress ProblemKind = "underWay"
	// Released means that sampling is suspended by Release.
	Released ProblemKind = "released"
)

// Problem describes why no sample is available.
type Problem struct {
	Kind ProblemKind `json:"kind"`
	// Step is the call that was in progress, for example "nvmlInit_v2".
	Step string `json:"step,omitempty"`
	// Detail has more information. It contains no numbers that change between samples.
	Detail string `json:"detail,omitempty"`
}

// Reading holds a sample, or the problem that prevented it.
type Reading struct {
	At      time.Time       `json:"-"`
	Sample  protocol.Sample `json:"sample"`
	Problem *Problem        `json:"problem,omitempty"`
	// Library is the loaded library. Driver is the kernel module's version, or "" if unknown.
	Library Library `json:"library"`
	Driver  string  `json:"driver,omitempty"`
	// started is when the sample began, and At is when it finished.
	started time.Time
}

// Settings configures sampling.
type Settings struct {
	// Library is the path of libnvidia-ml.so.1 in this process's file system. If it is empty, the usual locations are
	// searched.
	Library string
	// Binary is the path of nvmlprobe. It defaults to a file next to this process's executable.
	Binary string
	// KillAfter is how long a sample may take before nvmlprobe is killed. Initializing many GPUs is slow if persistence
	// mode is off.
	KillAfter time.Duration
}

// DefaultKillAfter is the default of Settings.KillAfter.
const DefaultKillAfter = time.Minute

// Configure replaces the settings, starting with the next sample.
func (m *System) Configure(s Settings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.settings = s
}

// pendingSample is a sample in progress.
type pendingSample struct {
	// outdated is set by DropSamples. Guarded by System.mu.
	outdated bool
	done     chan struct{}
	session  atomic.Pointer[session]
	// reading is set before done is closed.
	reading Reading
}

// Sample returns a cached reading that is younger than maxAge, or takes a new one. Concurrent callers share one
// reading. If ctx is done first, Sample returns and the sample continues for later callers.
func (m *System) Sample(ctx context.Context, maxAge time.Duration) Reading {
	if m.recording != nil {
		return m.recordedSample(ctx, maxAge)
	}
	return m.liveSample(ctx, maxAge)
}

// SampleAfter is like Sample, but returns no sample that started before an event. The sample of a recording follows
// everything in its kernel log.
func (m *System) SampleAfter(ctx context.Context, event time.Time, maxAge time.Duration) Reading {
	r := m.Sample(ctx, maxAge)
	for m.recording == nil && !r.started.IsZero() && r.started.Before(event) {
		r = m.liveSample(ctx, 0)
	}
	return r
}

func (m *System) liveSample(ctx context.Context, maxAge time.Duration) Reading {
	m.mu.Lock()
	if now := time.Now(); now.Before(m.releasedUntil) {
		m.mu.Unlock()
		return Reading{At: now, Problem: &Problem{Kind: Released}}
	}
	if m.last != nil && time.Since(m.last.At) < maxAge {
		defer m.mu.Unlock()
		return *m.last
	}
	f := m.pending
	if f == nil {
		f = &pendingSample{done: make(chan struct{})}
		m.pending = f
		go m.runSample(f, m.settings)
	}
	outdated := f.outdated
	m.mu.Unlock()
	select {
	case <-f.done:
		if outdated {
			return m.liveSample(ctx, maxAge)
		}
		return f.reading
	case <-ctx.Done():
	}
	inProgress := &Problem{Kind: InProgress}
	if s := f.session.Load(); s != nil {
		inProgress.Step = s.Step()
	}
	return Reading{At: time.Now(), Problem: inProgress}
}

// DropSamples makes later calls of Sample ignore every sample that has already started.
func (m *System) DropSamples() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last = nil; m.pending != nil {
		m.pending.outdated = true
	}
}

// runSample takes one sample. At most one is in progress at a time.
func (m *System) runSample(f *pendingSample, settings Settings) {
	started := time.Now()
	f.reading = m.takeReading(f, settings)
	f.reading.started = started
	m.mu.Lock()
	if m.pending = nil; !f.outdated {
		m.last = &f.reading
	}
	m.mu.Unlock()
	close(f.done)
}

func (m *System) takeReading(f *pendingSample, settings Settings) Reading {
	driver, _ := m.DriverVersion() // if this fails, NVML still reports the version
	probePath, err := settings.binaryPath()
	if err != nil {
		return Reading{At: time.Now(), Driver: driver, Problem: &Problem{Kind: NoBinary, Detail: err.Error()}}
	}
	library := m.selectLibrary(settings.Library, driver)
	r := Reading{Driver: driver, Library: library}
	if m.isBeingReplaced(library) {
		m.closeIdle()
		r.Sample.Failed = &protocol.Failure{Call: "nvmlInit_v2", Code: protocol.DriverNotLoaded}
	} else {
		r.Sample, r.Problem = m.querySession(f, probePath, library, driver, settings.killAfter())
	}
	r.At = time.Now()
	return r
}

func (s Settings) binaryPath() (string, error) {
	if s.Binary != "" {
		return s.Binary, nil
	}
	own, err := os.Executable()
	if err != nil {
		return "", err
	}
	return filepath.Join(filepath.Dir(own), "nvmlprobe"), nil
}

func (s Settings) killAfter() time.Duration {
	if s.KillAfter > 0 {
		return s.KillAfter
	}
	return DefaultKillAfter
}

// querySession requests a sample from the idle session or a new one, and then keeps the session open or closes it.
func (m *System) querySession(f *pendingSample, probePath string, library Library, driver string, timeout time.Duration) (protocol.Sample, *Problem) {
	if stuck := m.stuckSession(); stuck != nil {
		return protocol.Sample{}, &Problem{Kind: Hung, Step: stuck.Step()}
	}
	s := m.takeIdle()
	if s != nil && (s.library != library || s.driver != driver) {
		m.endSession(s)
		if m.stuckSession() != nil {
			return protocol.Sample{}, &Problem{Kind: Hung, Step: s.Step()}
		}
		s = nil
	}
	if s == nil {
		var err error
		if s, err = startSession(probePath, library, driver); err != nil {
			return protocol.Sample{}, &Problem{Kind: NoBinary, Detail: err.Error()}
		}
	}
	f.session.Store(s)
	if !m.setActive(s) {
		m.endSession(s)
		return protocol.Sample{}, &Problem{Kind: Released}
	}
	sample, err := s.sample(time.Now().Add(timeout))
	m.setActive(nil)
	if err != nil {
		problem := s.diagnose(probePath, err)
		m.recordIfStuck(s)
		return protocol.Sample{}, problem
	}
	if shouldKeepOpen(*sample) && !m.isOperatorManaged(library) && m.keepIdle(s) {
		return *sample, nil
	}
	m.endSession(s)
	return *sample, nil
}

// endSession closes a session, and records it if its process does not exit.
func (m *System) endSession(s *session) {
	s.end()
	m.recordIfStuck(s)
}

// recordIfStuck records a session whose process was killed but has not exited.
func (m *System) recordIfStuck(s *session) {
	select {
	case <-s.proc.Done():
	default:
		m.mu.Lock()
		m.stuck = s
		m.mu.Unlock()
	}
}

// stuckSession returns the session whose process was killed but has not exited, or nil.
func (m *System) stuckSession() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stuck == nil {
		return nil
	}
	select {
	case <-m.stuck.proc.Done():
		m.stuck = nil
	default:
	}
	return m.stuck
}

func (m *System) takeIdle() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.idle
	m.idle = nil
	return s
}

func (m *System) closeIdle() {
	if s := m.takeIdle(); s != nil {
		m.endSession(s)
	}
}

// keepIdle keeps a session for the next sample. It returns false after Close, and while Yield, Release or ExpectReset is
// in effect.
func (m *System) keepIdle(s *session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	inTheWay := m.yielded > 0 || len(m.resetsExpected) > 0 || time.Now().Before(m.releasedUntil)
	if m.closed || inTheWay {
		return false
	}
	m.idle = s
	return true
}

// setActive records the session that is being queried, or nil. It returns false for a session after Close.
func (m *System) setActive(s *session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s != nil && m.closed {
		return false
	}
	m.active = s
	return true
}

// Release closes the idle session and suspends sampling for the duration, because a driver cannot be replaced while a
// GPU is open. It returns when no session is open or ctx is done. A later call replaces the duration, counted from that
// call. Zero resumes sampling.
func (m *System) Release(ctx context.Context, duration time.Duration) error {
	m.mu.Lock()
	m.releasedUntil = time.Now().Add(duration)
	f := m.pending
	m.mu.Unlock()
	if f != nil {
		select {
		case <-f.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if duration <= 0 {
		return nil
	}
	m.closeIdle()
	if m.stuckSession() != nil {
		return ErrStuck
	}
	return m.awaitUses(ctx, true)
}

// yieldTimeout limits the wait for a sample in progress. A hung driver must not block the work that replaces it.
const yieldTimeout = 10 * time.Second

// Yield closes the idle session and keeps none open until done is called. Unlike Release, it lets sampling continue, so
// that work unrelated to GPUs does not make checks unknown.
func (m *System) Yield(ctx context.Context) (done func()) {
	m.mu.Lock()
	m.yielded++
	f := m.pending
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	if f != nil {
		select {
		case <-f.done:
		case <-ctx.Done():
		}
	}
	_ = m.awaitUses(ctx, false) // the work goes on after the timeout
	m.closeIdle()
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.yielded--
	}
}

// ErrStuck means that a process that has the GPUs open was killed but has not exited.
var ErrStuck = errors.New("nvmlprobe was killed but has not exited, because a driver call is hanging")

// Close releases all resources and aborts a sample in progress.
func (m *System) Close() {
	m.mu.Lock()
	m.closed = true
	f, active := m.pending, m.active
	m.mu.Unlock()
	if active != nil {
		active.proc.Kill()
	}
	if f != nil {
		<-f.done
	}
	m.closeIdle()
	if m.processRoot != nil {
		_ = m.processRoot.Close() // read-only
	}
}
