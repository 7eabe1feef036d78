package subprocess

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// output holds a command's pipes: its standard streams and the launcher's report.
type output struct {
	stdin                  *os.File
	stdout, stderr, report stream
	// flooded is closed when the output exceeds OutputLimit.
	flooded chan struct{}

	reading sync.WaitGroup
	total   atomic.Int64
}

// stream is one pipe.
type stream struct {
	r        *os.File
	limit    int
	captured []byte
	sink     io.Writer // if set, receives all data instead of captured
}

// start starts the command of a Spec and reads its output.
func start(s Spec) (*Process, *output, error) {
	out := &output{flooded: make(chan struct{})}
	out.stdout.limit, out.stderr.limit, out.report.limit = s.Output, s.Output, DefaultOutput
	out.stdout.sink = s.Stdout
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	out.stdin = in
	theirs, ours := []*os.File{stdin}, []*os.File{in}
	defer func() { closeAll(theirs) }()
	for _, st := range out.streams() {
		r, w, err := os.Pipe()
		if err != nil {
			closeAll(ours)
			return nil, nil, err
		}
		st.r, ours, theirs = r, append(ours, r), append(theirs, w)
		if st.limit == 0 {
			st.limit = DefaultOutput
		}
	}
	name, args := s.launcher()
	p, err := Start(name, args, s.environment(), theirs...)
	if err != nil {
		closeAll(ours)
		return nil, nil, err
	}
	out.reading.Go(func() {
		_, _ = in.Write(s.Stdin) // the command may exit without reading
		in.Close()
	})
	for _, st := range out.streams() {
		out.reading.Go(func() { out.read(st) })
	}
	return p, out, nil
}

func (o *output) streams() []*stream { return []*stream{&o.stdout, &o.stderr, &o.report} }

// read copies a stream to its sink, if it has one. Otherwise it captures up to limit bytes, starting at the first
// non-blank character, and discards the rest.
func (o *output) read(st *stream) {
	if st.sink != nil {
		_, _ = io.Copy(lossyWriter{st.sink}, st.r) // stops when the command closes the pipe
		return
	}
	buf := make([]byte, 4<<10)
	for {
		n, err := st.r.Read(buf)
		st.capture(buf[:n])
		if before := o.total.Add(int64(n)) - int64(n); before <= OutputLimit && before+int64(n) > OutputLimit {
			close(o.flooded)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) { // a leftover process holds the pipe open, or this goroutine was late
			st.captureBuffered()
		}
		if err != nil {
			return
		}
	}
}

func (st *stream) capture(data []byte) {
	if len(st.captured) == 0 {
		data = bytes.TrimLeft(data, blank)
	}
	st.captured = append(st.captured, data[:min(len(data), st.limit-len(st.captured))]...)
}

// captureBuffered reads what is already in the pipe, which Read does not do after its deadline. On an overloaded host, the deadline
// can pass before the first Read runs.
func (st *stream) captureBuffered() {
	conn, err := st.r.SyscallConn()
	if err != nil {
		return
	}
	_ = conn.Control(func(fd uintptr) { // fails only if the pipe is closed
		buf := make([]byte, st.limit)
		if n, err := syscall.Read(int(fd), buf); err == nil { // the pipe does not block
			st.capture(buf[:n])
		}
	})
}

// blank lists the characters that are trimmed from the start of the output.
const blank = " \t\r\n\v\f\x00"

// lossyWriter ignores write errors, so that a failed sink does not block the command.
type lossyWriter struct{ to io.Writer }

func (l lossyWriter) Write(p []byte) (int, error) {
	_, _ = l.to.Write(p)
	return len(p), nil
}

// finish waits for the remaining output and closes the pipes. If the command has exited, there is no deadline for a
// stream with a sink.
func (o *output) finish(exited bool) {
	until := time.Now().Add(drainTimeout)
	_ = o.stdin.SetWriteDeadline(until) // fails only if the pipe is closed
	for _, st := range o.streams() {
		if st.sink == nil || !exited {
			_ = st.r.SetReadDeadline(until) // pipes support deadlines
		}
	}
	o.reading.Wait()
	for _, st := range o.streams() {
		st.r.Close()
	}
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
