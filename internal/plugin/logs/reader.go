package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// pollInterval is the time between reads with --follow. A stream would end when the node reboots, and its process would
	// stay in the agent's pod after Ctrl-C.
	pollInterval = 2 * time.Second
	// firstWindow is the number of lines that a read with --follow asks for. If more are new, it asks again for more.
	firstWindow = 200
)

var errNoReport = errors.New("reported nothing")

// reader prints the output of one node.
type reader struct {
	s    *session.Session
	c    client.Client
	node string
	o    Options
	out  *printer

	cursor cursor
	// warned has the warnings that were printed.
	warned []string
}

func (r *reader) warnOnce(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.warned, text) {
		r.warned = append(r.warned, text)
		r.s.Warnf("%s", text)
	}
}

func (r *reader) run(ctx context.Context) error {
	var host fettlev1alpha1.Host
	if err := r.c.Get(ctx, client.ObjectKey{Name: r.node}, &host); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("get Host %s: %w", r.node, err)
	}
	if a := host.Status.Agent; a != nil && a.Mode == "Service" {
		r.s.Warnf("the agent of node %s runs as a systemd unit, so only its last report is shown; for all output, run on the host: nodeagent logs %s", r.node, text.ShellWord(r.o.Package))
		return r.printReports(ctx, r.o.Follow)
	}
	switch err := r.printAll(ctx); {
	case err == nil:
	case r.o.Follow && (errors.Is(err, errNoLogs) || errors.Is(err, errNoPod)):
		_ = r.printReports(ctx, false) // the package may not have started
		r.s.Warnf("waiting for output of package %s on node %s: %v", r.o.Package, r.node, err)
	default:
		return r.fallBack(ctx, err)
	}
	for failing := false; r.o.Follow && backoff.Sleep(ctx, pollInterval); {
		err := r.printNew(ctx)
		switch {
		case apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return err
		case err != nil && !failing && ctx.Err() == nil:
			r.s.Warnf("retrying: %s", r.s.Explain(ctx, err))
		}
		failing = err != nil
	}
	return ctx.Err()
}

// fallBack prints the agent's report in place of the output that could not be read. That is a success if there is no more to
// read.
func (r *reader) fallBack(ctx context.Context, cause error) error {
	err := r.printReports(ctx, false)
	printed := err == nil
	switch {
	case errors.Is(err, errNoReport) && errors.Is(cause, errNoPod): // more likely a misspelled package than a missing pod
		return err
	case printed && errors.Is(cause, errNoLogs):
		r.s.Warnf("no step has printed anything, so only the agent's last report is shown")
	case printed && errors.Is(cause, errNoPod):
		r.s.Warnf("only the agent's last report is shown, because %v", cause)
	case errors.Is(cause, errNoLogs):
		return fmt.Errorf("package %s has no output on node %s; to see the node's packages, run: %s", r.o.Package, r.node, r.s.Hints().Plugin("node", "status", r.node, "-o", "wide"))
	default:
		return cause
	}
	return nil
}

// printAll prints the existing output.
func (r *reader) printAll(ctx context.Context) error {
	count := r.o.Tail
	switch {
	case r.o.Stage != "":
		count = -1
	case r.o.Follow && count >= 0:
		count += firstWindow // the cursor needs all lines that share the last time
	}
	var last []line
	matched := 0
	err := r.exec(ctx, count, func(l line) {
		if r.cursor.advance(l); !r.matches(l) {
			return
		}
		if matched++; r.o.Tail < 0 {
			r.out.print(l)
			return
		}
		last = append(last, l)
		last = last[max(len(last)-r.o.Tail, 0):]
	})
	for _, l := range last {
		r.out.print(l)
	}
	if err == nil && matched == 0 && r.o.Stage != "" && !r.o.Follow {
		r.s.Warnf("stage %s has no output on node %s; omit --stage to see the other stages", r.o.Stage, r.node)
	}
	return err
}

// printNew prints the lines after the cursor.
func (r *reader) printNew(ctx context.Context) error {
	for size := firstWindow; ; size *= 8 {
		var window []line
		if err := r.exec(ctx, size, func(l line) { window = append(window, l) }); err != nil && !errors.Is(err, errNoLogs) {
			return err
		}
		fresh, ok := r.cursor.after(window, len(window) < size)
		if !ok {
			continue
		}
		for _, l := range fresh {
			if r.cursor.advance(l); r.matches(l) {
				r.out.print(l)
			}
		}
		return nil
	}
}

// matches reports whether a line may belong to the selected stage.
func (r *reader) matches(l line) bool {
	if r.o.Stage == "" {
		return true
	}
	possible := l.stages()
	if possible == nil {
		r.warnOnce("the log files do not record the stage of step %s, so all its output is shown", l.Step)
	}
	return possible == nil || slices.Contains(possible, r.o.Stage)
}

// printReports prints what the agent has reported about the package in its HostWork, and with follow each change of that.
func (r *reader) printReports(ctx context.Context, follow bool) error {
	var printed []line
	for {
		var work fettlev1alpha1.HostWork
		if err := r.c.Get(ctx, client.ObjectKey{Name: r.node}, &work); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("get HostWork %s: %w", r.node, err)
		}
		lines := reported(&work, r.o)
		if len(lines) == 0 && !follow {
			return fmt.Errorf("node %s has %w about package %s; to see the node's packages, run: %s", r.node, errNoReport, r.o.Package,
				r.s.Hints().Plugin("node", "status", r.node, "-o", "wide"))
		}
		for _, l := range lines {
			if !slices.Contains(printed, l) {
				r.out.print(l)
			}
		}
		if printed = lines; !follow || !backoff.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// reported returns the state of a package and the messages about it, which end with the last output of a failed step.
func reported(work *fettlev1alpha1.HostWork, o Options) (lines []line) {
	for _, w := range work.Status.Work {
		for _, p := range w.Packages {
			if p.Name != o.Package || o.NodeWright != "" && w.NodeWright != o.NodeWright || o.Stage != "" && string(p.Stage) != o.Stage {
				continue
			}
			l := line{Node: work.Name, At: cmp.Or(p.Since, w.Since, work.CreationTimestamp).UTC(), NodeWright: w.NodeWright, Package: p.Name, Version: p.Version, Stage: string(p.Stage)}
			texts := []string{strings.TrimSuffix(fmt.Sprintf("state %s, %d failed attempts: %s", p.State, p.Restarts, p.Reason), ": ")}
			if p.Message != "" {
				texts = append(texts, strings.Split(strings.TrimRight(p.Message, "\n"), "\n")...)
			}
			for _, l.Text = range texts {
				lines = append(lines, l)
			}
		}
	}
	return lines
}
