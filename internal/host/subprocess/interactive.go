package subprocess

import (
	"os"
	"syscall"
	"time"
)

// Interactive is a running command whose standard input and output are pipes to this process.
type Interactive struct {
	*Process
	// In is the command's standard input, and Out its standard output. Closing In sends EOF. Both support deadlines.
	In, Out *os.File

	spec Spec
	// diagnostics captures standard error and the launcher's report.
	diagnostics *output
}

// StartInteractive starts a command with pipes for input and output. The caller must call Finish. Spec.Key and the
// fields about standard output are ignored: the caller prevents duplicate processes and reads the output.
func StartInteractive(s Spec) (*Interactive, error) {
	d := &Interactive{spec: s, diagnostics: &output{flooded: make(chan struct{})}}
	d.diagnostics.stderr.limit, d.diagnostics.report.limit = DefaultOutput, DefaultOutput
	var ours, theirs []*os.File
	defer func() { closeAll(theirs) }()
	for range 4 {
		r, w, err := os.Pipe()
		if err != nil {
			closeAll(ours)
			return nil, err
		}
		if len(ours) == 0 {
			r, w = w, r // the first pipe is standard input
		}
		ours, theirs = append(ours, r), append(theirs, w)
	}
	var err error
	name, args := s.launcher()
	if d.Process, err = Start(name, args, s.environment(), theirs...); err != nil {
		closeAll(ours)
		return nil, err
	}
	d.In, d.Out, d.diagnostics.stderr.r, d.diagnostics.report.r = ours[0], ours[1], ours[2], ours[3]
	for _, st := range d.diagnosticStreams() {
		d.diagnostics.reading.Go(func() { d.diagnostics.read(st) })
	}
	return d, nil
}

func (d *Interactive) diagnosticStreams() []*stream {
	return []*stream{&d.diagnostics.stderr, &d.diagnostics.report}
}

// Finish kills the command and its descendants, and returns the outcome. If Outcome.Hung is set, the process is stuck
// in the kernel, and Done is closed when it exits. In and Out must not be used during or after the call.
func (d *Interactive) Finish() Outcome {
	o := Outcome{Exit: -1, Hung: !d.KillAndWait()}
	tracker.reapOrphans(orphanGrace)
	until := time.Now().Add(drainTimeout)
	for _, st := range d.diagnosticStreams() {
		_ = st.r.SetReadDeadline(until) // pipes support deadlines
	}
	d.diagnostics.reading.Wait()
	closeAll([]*os.File{d.In, d.Out, d.diagnostics.stderr.r, d.diagnostics.report.r})
	o.Stderr = d.diagnostics.stderr.captured
	if o.Hung {
		return o
	}
	status, _ := d.state.Sys().(syscall.WaitStatus)
	switch {
	case status.Exited():
		o.Exit = status.ExitStatus()
		o.Err = readFailure(o.Exit, string(d.diagnostics.report.captured), d.spec)
	case status.Signaled():
		o.Signal = status.Signal()
	}
	return o
}
