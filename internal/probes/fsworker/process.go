package fsworker

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker/server"
)

// process is one child process. The Prober's mutex guards all fields except child and startedAt.
type process struct {
	child     *subprocess.Process
	startedAt time.Time
	requests  *os.File
	encoder   *json.Encoder
	pending   map[uint64]pending
	pinging   bool // a ping is in flight
	// isKept is false while the child has only made write checks. Every host has those, and the agent's memory budget has no room
	// for a lasting child.
	isKept bool
}

type pending struct {
	callKey
	call *call
}

// Errors returned when no child is available.
var (
	errClosed  = errors.New("agent is shutting down")
	errBackoff = errors.New("prober keeps exiting, waiting before restart")
)

// ensureChild returns the current child, and starts one if there is none.
func (p *Prober) ensureChild() (*process, error) {
	switch {
	case p.closed:
		return nil, errClosed
	case p.current != nil:
		return p.current, nil
	case len(p.unkillable) >= maxUnkillable:
		return nil, fmt.Errorf("%w, and %d killed probers have not exited", probes.ErrHung, len(p.unkillable))
	case time.Now().Before(p.nextStart):
		return nil, errBackoff
	}
	started, responses, err := start()
	if err != nil {
		return nil, err
	}
	p.current = started
	go p.readResponses(started, responses)
	return started, nil
}

func start() (*process, *os.File, error) {
	theirIn, ourOut, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer theirIn.Close()
	ourIn, theirOut, err := os.Pipe()
	if err != nil {
		ourOut.Close()
		return nil, nil, err
	}
	defer theirOut.Close()
	c, err := subprocess.Start(server.Name, nil, server.Environment, theirIn, theirOut, os.Stderr)
	if err != nil {
		ourOut.Close()
		ourIn.Close()
		return nil, nil, err
	}
	return &process{child: c, startedAt: time.Now(), requests: ourOut, encoder: json.NewEncoder(ourOut), pending: map[uint64]pending{}}, ourIn, nil
}

// send writes a request. It does not block for long: the pipe buffers hundreds of requests, and each callKey has at
// most one in flight.
func (proc *process) send(r server.Request) error {
	_ = proc.requests.SetWriteDeadline(time.Now().Add(time.Second)) // pipes support deadlines
	return proc.encoder.Encode(r)
}

func (proc *process) kill() { proc.child.Kill() }

// readResponses dispatches a child's responses until it exits or writes invalid output, in which case it is killed.
func (p *Prober) readResponses(proc *process, responses *os.File) {
	defer responses.Close()
	defer proc.requests.Close()
	for decoder := json.NewDecoder(responses); ; {
		var r server.Response
		if decoder.Decode(&r) != nil {
			break
		}
		p.mu.Lock()
		if w, found := proc.pending[r.ID]; found {
			p.complete(proc, r.ID, w, r, nil)
		}
		if !proc.isKept && len(proc.pending) == 0 && p.current == proc {
			p.current = nil
			proc.requests.Close()
		}
		p.mu.Unlock()
	}
	proc.kill()
	<-proc.child.Done()
	p.handleExit(proc)
}
