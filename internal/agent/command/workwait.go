package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/image"
)

// target is a package to wait for, or a whole NodeWright if Package is empty.
type target struct{ NodeWright, Package string }

func (t target) String() string {
	if t.Package == "" {
		return "NodeWright " + t.NodeWright
	}
	return fmt.Sprintf("package %s of NodeWright %s", t.Package, t.NodeWright)
}

// waitState is the state of a target.
type waitState int

const (
	waitPending waitState = iota
	waitDone
	// waitFailed means that the target failed permanently, or will not progress without intervention.
	waitFailed
)

// evaluateTargets returns the combined state of the targets. why explains waitFailed.
func evaluateTargets(w api.Work, targets []target) (v waitState, why string) {
	if w.State == api.WorkStateLost || w.State == api.WorkOff {
		return waitFailed, "host work is not running: " + withDetail(w.State, w.Message)
	}
	if w.Reason == work.Starting {
		return waitPending, ""
	}
	v = waitDone
	for _, t := range targets {
		switch own, why := t.evaluate(w); own {
		case waitFailed:
			return waitFailed, why
		case waitPending:
			v = waitPending
		}
	}
	return v, ""
}

func (t target) evaluate(w api.Work) (waitState, string) {
	nw := findNodeWright(w, t.NodeWright)
	if nw == nil && w.State == api.WorkBlocked {
		return waitFailed, blockedMessage(w) + describeFaults(w)
	}
	if nw == nil {
		return waitFailed, fmt.Sprintf("the agent has no NodeWright %s in its plan%s", t.NodeWright, describeFaults(w))
	}
	detail := cmp.Or(joinReason(nw.Reason, nw.Message), "status is "+nw.Status)
	switch nw.Status {
	case stateComplete:
		return waitDone, ""
	case statePaused, stateDisabled, stateBlocked, stateUnknown: // only the user can change these
		return waitFailed, fmt.Sprintf("NodeWright %s is not being applied: %s", nw.Name, detail)
	}
	all := waitDone
	for _, p := range plannedPackages(*nw) {
		if t.Package != "" && p.Name != t.Package {
			continue
		}
		if p.State == stateErroring && !p.Done {
			return waitFailed, describeFailure(p)
		}
		if !p.Done {
			all = waitPending
		}
	}
	if i := nw.Interrupt; i != nil && i.State == stateErroring {
		return waitFailed, fmt.Sprintf("the interrupt of package %s failed: %s", i.Carrier, withDetail(describeInterrupt(*i), strings.TrimSpace(i.Message)))
	}
	switch {
	case t.Package != "" && all == waitDone:
		return waitDone, ""
	case nw.Status == stateErroring && allDone(*nw): // for example, the host's health did not recover
		return waitFailed, fmt.Sprintf("NodeWright %s failed: %s", nw.Name, detail)
	case nw.Status == stateErroring && nw.Reason == reasonRefused:
		return waitFailed, fmt.Sprintf("NodeWright %s cannot be applied: %s", nw.Name, detail)
	}
	return waitPending, "" // a NodeWright is done only when its status is complete
}

// lackOfSpace describes a target that waits until someone frees disk space, or returns "".
func lackOfSpace(w api.Work, targets []target) string {
	for _, t := range targets {
		for _, p := range plannedPackages(*cmp.Or(findNodeWright(w, t.NodeWright), &api.NodeWright{})) {
			if p.Reason == image.NoSpace && (t.Package == "" || t.Package == p.Name) {
				return fmt.Sprintf("package %s %s does not fit: %s\nthe agent continues when the space is free", p.Name, p.Version, p.Message)
			}
		}
	}
	return ""
}

// reasonRefused is the reason of a NodeWright that cannot run as specified.
const reasonRefused = string(plan.Refused)

func findNodeWright(w api.Work, nodeWright string) *api.NodeWright {
	for i := range w.NodeWrights {
		if w.NodeWrights[i].Name == nodeWright {
			return &w.NodeWrights[i]
		}
	}
	return nil
}

// describeFaults formats the errors of all manifests.
func describeFaults(w api.Work) string {
	var b strings.Builder
	for _, f := range w.Errors {
		fmt.Fprintf(&b, "\n%s:\n%s", f.File, indented(f.Message))
	}
	return b.String()
}

// describeFailure formats the failure of a package, with its last output.
func describeFailure(p api.Package) string {
	text := fmt.Sprintf("package %s %s failed at stage %s", p.Name, p.Version, p.Stage)
	if p.Restarts > 1 {
		text += fmt.Sprintf(" %d times in a row", p.Restarts)
	}
	if reason := joinReason(p.Reason, p.Message); reason != "" {
		text += ": " + reason
	}
	if tail := strings.TrimRight(p.Tail, "\n"); tail != "" {
		text += "\nlast output:\n" + indented(tail)
	}
	text += "\nfull output: nodeagent logs " + p.Name
	if p.Held != "" {
		text += "\n" + p.Held
	}
	return text
}

const (
	// pollRetryInterval is the delay after a failed query.
	pollRetryInterval = time.Second
	// longPollTimeout is how long one query waits for a change.
	longPollTimeout = 30 * time.Second
	// maxAgentDowntime is how long the agent may be unreachable, for example during an upgrade, before the wait fails.
	maxAgentDowntime = 2 * time.Minute
	// spaceGrace is how long a package may lack space before the wait fails. The agent needs a moment to notice freed space.
	spaceGrace = 3 * time.Second
)

// waiter polls the agent's socket until the targets are done.
type waiter struct {
	socket  string
	targets []target
	view    workView
}

// workView displays the progress of the work.
type workView interface {
	// show is called on every change, and once a second. note is an optional extra line.
	show(w api.Work, targets []target, note string, now time.Time)
	// end leaves the last output on the screen.
	end()
}

// waitError explains why a target will not complete.
type waitError struct{ why string }

func (e waitError) Error() string { return e.why }

// run returns nil when all targets are done, a waitError if one fails, and the context's cause if ctx is done first.
func (w *waiter) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	results := make(chan pollResult)
	go w.poll(ctx, results)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	defer w.view.end()
	var last api.Work
	note, hadRoom := "", time.Now()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case a := <-results:
			if a.lost {
				return fmt.Errorf("the agent has not responded for %s; its steps may still be running: %w\n%s", maxAgentDowntime, a.err, troubleshootHint)
			}
			note = ""
			if a.err != nil {
				note = "the agent is not responding; waiting for it"
				break
			}
			last = a.work
			v, why := evaluateTargets(last, w.targets)
			if v != waitPending {
				w.view.show(last, w.targets, "", time.Now())
			}
			if v == waitDone {
				return nil
			}
			if v == waitFailed {
				return waitError{why}
			}
		case now := <-tick.C:
			if why := lackOfSpace(last, w.targets); why == "" {
				hadRoom = now
			} else if now.Sub(hadRoom) >= spaceGrace {
				return waitError{why}
			}
		}
		w.view.show(last, w.targets, note, time.Now())
	}
}

// pollResult is the result of one query.
type pollResult struct {
	work api.Work
	err  error
	// lost is true if the agent has not responded for maxAgentDowntime.
	lost bool
}

// poll queries the agent repeatedly and sends each result to notify, until ctx is done.
func (w *waiter) poll(ctx context.Context, notify chan<- pollResult) {
	revision, lastResponse := "", time.Now()
	for ctx.Err() == nil {
		work, err := api.GetWork(ctx, w.socket, revision, longPollTimeout)
		delay := time.Duration(0)
		revision = work.Revision // empty after an error, because a restarted agent has new revisions
		if err == nil {
			lastResponse = time.Now()
		}
		if revision == "" {
			delay = pollRetryInterval
		}
		select {
		case <-ctx.Done():
			return
		case notify <- pollResult{work: work, err: err, lost: err != nil && time.Since(lastResponse) > maxAgentDowntime}:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}

// waitFor runs the waiter and converts its result to a message and an exit status.
func waitFor(ctx context.Context, out io.Writer, w waiter, interrupted string) error {
	err := w.run(ctx)
	var end waitError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &end):
		return statusError{statusFailed, end}
	case errors.Is(err, context.DeadlineExceeded):
		return statusError{statusFailed, fmt.Errorf("the wait exceeded --timeout; %s", interrupted)}
	case ctx.Err() != nil:
		fmt.Fprintln(out, interrupted)
		return statusInterrupted
	}
	return err
}

const (
	// statusFailed means that the awaited work failed.
	statusFailed exitStatus = 1
	// statusInterrupted is the shell's exit status for SIGINT.
	statusInterrupted exitStatus = 130
)
