package fsworker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker/server"
)

const (
	// defaultPingTimeout is how long the child may take to respond to a ping before it is replaced. It is long so that
	// the child is not replaced merely because the host is busy.
	defaultPingTimeout = 15 * time.Second
	// maxUnkillable is the number of unkillable children at which no new child is started.
	maxUnkillable = 2
	// A child that exits is replaced immediately. If children keep exiting within stableAfter, the restart backoff
	// starts at one second and doubles up to maxBackoff.
	stableAfter = time.Minute
	maxBackoff  = time.Minute
	// shutdownTimeout is how long Close waits for the child to exit before it kills it.
	shutdownTimeout = time.Second
)

// Prober implements probes.Files by making the calls in a child process. It is safe for concurrent use.
type Prober struct {
	log *slog.Logger

	mu          sync.Mutex
	pingTimeout time.Duration // defaultPingTimeout, except in tests
	closed      bool
	current     *process          // nil if no child is running
	unkillable  map[*process]bool // children that survived SIGKILL
	calls       map[callKey]*call // calls in flight
	lastID      uint64
	earlyExits  int       // consecutive children that exited within stableAfter
	nextStart   time.Time // earliest time to start the next child
}

var _ probes.Files = (*Prober)(nil)

// New returns a Prober. The child is started on the first call.
func New(log *slog.Logger) *Prober {
	return &Prober{log: log, pingTimeout: defaultPingTimeout, unkillable: map[*process]bool{}, calls: map[callKey]*call{}}
}

// callKey identifies a call. It includes the operation, because statfs may still work on a path where writes hang.
type callKey struct {
	op    server.Op
	path  string
	root  string // Read only
	limit int    // Read only
	name  string // MapperStatus only
}

// call is a request that was sent to a child.
type call struct {
	proc *process
	hung bool // a caller timed out waiting for it
	done chan struct{}
	// Set before done is closed.
	response server.Response
	err      error
}

// Statfs calls statfs(2). If ctx's deadline expires, the error wraps both probes.ErrHung and the context error. Until
// that call returns, further calls on the path fail immediately with probes.ErrHung. A failed system call returns an
// *fs.PathError.
func (p *Prober) Statfs(ctx context.Context, path string) (unix.Statfs_t, error) {
	r, err := p.do(ctx, callKey{op: server.Statfs, path: path})
	if err != nil {
		return unix.Statfs_t{}, err
	}
	if r.Statfs == nil {
		return unix.Statfs_t{}, fmt.Errorf("statfs %s: unexpected response from prober", path)
	}
	return *r.Statfs, nil
}

// WriteCheck creates a temporary file in dir, writes it, syncs it, and reads it back from the disk. It returns the same errors as
// Statfs. The Op of an *fs.PathError names the step that failed.
func (p *Prober) WriteCheck(ctx context.Context, dir string) error {
	_, err := p.do(ctx, callKey{op: server.WriteCheck, path: dir})
	return err
}

// Read stats a host path and reads up to limit bytes if it is a regular file. Symlinks are resolved relative to the
// host root. It returns the same errors as Statfs.
func (p *Prober) Read(ctx context.Context, host *hostfs.Root, path string, limit int) (probes.File, error) {
	r, err := p.do(ctx, callKey{op: server.Read, path: path, root: host.Path("/"), limit: limit})
	if err != nil {
		return probes.File{}, err
	}
	if r.File == nil {
		return probes.File{}, fmt.Errorf("read %s: unexpected response from prober", path)
	}
	return probes.File(*r.File), nil
}

// NVMeHealth returns the health log page of an NVMe controller. It returns the same errors as Statfs.
func (p *Prober) NVMeHealth(ctx context.Context, device string) ([]byte, error) {
	r, err := p.do(ctx, callKey{op: server.NVMeHealth, path: device})
	return r.Data, err
}

// MapperStatus returns the type and status of the first target of a device-mapper device. It returns the same errors as
// Statfs.
func (p *Prober) MapperStatus(ctx context.Context, control, name string) (string, error) {
	r, err := p.do(ctx, callKey{op: server.MapperStatus, path: control, name: name})
	return string(r.Data), err
}

func (p *Prober) do(ctx context.Context, q callKey) (server.Response, error) {
	if err := ctx.Err(); err != nil {
		return server.Response{}, fmt.Errorf("%s %s: %w", q.op, q.path, err)
	}
	_, hasDeadline := ctx.Deadline()
	c, err := p.startOrJoin(q, hasDeadline)
	if err != nil {
		return server.Response{}, fmt.Errorf("%s %s: %w", q.op, q.path, err)
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		return server.Response{}, p.abandon(ctx, q, c)
	}
	if c.err != nil {
		return server.Response{}, fmt.Errorf("%s %s: %w", q.op, q.path, c.err)
	}
	return c.response, c.response.Err(q.path)
}

// startOrJoin starts a call, or returns an identical one that is already in flight. Only a caller without a deadline joins a hung one.
func (p *Prober) startOrJoin(q callKey, hasDeadline bool) (*call, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.calls[q]; c != nil {
		if c.hung && hasDeadline {
			return nil, probes.ErrHung
		}
		return c, nil
	}
	proc, err := p.ensureChild()
	if err != nil {
		return nil, err
	}
	c := &call{proc: proc, done: make(chan struct{})}
	if err := p.send(q, c); err != nil {
		proc.kill() // readResponses handles the exit
		return nil, err
	}
	p.calls[q] = c
	proc.isKept = proc.isKept || q.op != server.WriteCheck
	return c, nil
}

func (p *Prober) send(q callKey, c *call) error {
	p.lastID++
	if err := c.proc.send(server.Request{ID: p.lastID, Op: q.op, Path: q.path, Root: q.root, Most: q.limit, Name: q.name}); err != nil {
		return fmt.Errorf("send request to prober: %w", err)
	}
	c.proc.pending[p.lastID] = pending{q, c}
	return nil
}

// abandon stops waiting for a call. An expired deadline marks the call as hung. Cancellation does not, because it is
// unrelated to the path.
func (p *Prober) abandon(ctx context.Context, q callKey, c *call) error {
	err := ctx.Err()
	if !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s %s: %w", q.op, q.path, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c.hung = true
	p.ping(c.proc)
	return fmt.Errorf("%s %s: %w: %w", q.op, q.path, probes.ErrHung, err)
}

// ping checks that a child is still responsive, unless a ping is already in flight.
func (p *Prober) ping(proc *process) {
	if proc.pinging || p.current != proc {
		return
	}
	ping := &call{proc: proc, done: make(chan struct{})}
	if p.send(callKey{op: server.Ping}, ping) != nil {
		proc.kill()
		return
	}
	proc.pinging = true
	timer := time.NewTimer(p.pingTimeout)
	go func() {
		defer timer.Stop()
		select {
		case <-ping.done:
			p.mu.Lock()
			proc.pinging = false
			p.mu.Unlock()
		case <-timer.C:
			p.replace(proc)
		}
	}()
}

// replace kills an unresponsive child, so that the next call starts a new one. If the child cannot be killed, its
// pending calls stay hung.
func (p *Prober) replace(proc *process) {
	p.log.Warn("killing unresponsive prober", "pid", proc.child.Pid)
	if proc.child.KillAndWait() {
		return // readResponses cleans up
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-proc.child.Done():
		return
	default:
	}
	p.log.Warn("abandoning unkillable prober", "pid", proc.child.Pid)
	p.unkillable[proc] = true
	if p.current == proc {
		p.current = nil
	}
	for _, w := range proc.pending {
		w.call.hung = true
	}
}

// handleExit fails the pending calls of a child that has exited and updates the restart backoff.
func (p *Prober) handleExit(proc *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.unkillable, proc)
	for id, w := range proc.pending {
		p.complete(proc, id, w, server.Response{}, fmt.Errorf("prober exited: %s", proc.child.ExitDescription()))
	}
	if p.current != proc {
		return
	}
	p.current = nil
	if p.closed {
		return
	}
	now := time.Now()
	if now.Sub(proc.startedAt) >= stableAfter {
		p.earlyExits = 0
	} else {
		p.earlyExits++
	}
	p.nextStart = now
	if p.earlyExits > 1 {
		p.nextStart = now.Add(backoff.After(p.earlyExits-2, time.Second, maxBackoff))
	}
	p.log.Warn("prober exited, restarting on next call", "how", proc.child.ExitDescription(), "notBefore", p.nextStart)
}

func (p *Prober) complete(proc *process, id uint64, w pending, r server.Response, err error) {
	delete(proc.pending, id)
	if p.calls[w.callKey] == w.call {
		delete(p.calls, w.callKey)
	}
	w.call.response, w.call.err = r, err
	close(w.call.done)
}

// Close stops the child. Pending and later calls fail.
func (p *Prober) Close() {
	p.mu.Lock()
	p.closed = true
	proc := p.current
	p.mu.Unlock()
	if proc == nil {
		return
	}
	proc.requests.Close()
	timer := time.NewTimer(shutdownTimeout)
	defer timer.Stop()
	select {
	case <-proc.child.Done():
	case <-timer.C:
		proc.child.KillAndWait()
	}
}
