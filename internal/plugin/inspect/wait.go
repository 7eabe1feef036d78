package inspect

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

func newWait(s *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "wait (NODE | nodewright/NAME)...", Short: "Wait until a node is in service, or a rollout is complete", GroupID: session.GroupInspect,
		Long: `Wait until a node is in service, or a rollout is complete.

A node is in service if it takes pods and its state is Healthy or Degraded. A rollout is complete if every selected node
has completed the latest spec or is skipped because it is quarantined, and no Operation waits.

It exits with 2 if a rollout cannot finish without a person, and with 3 if the timeout expires.`,
		Example: `  kubectl fettle wait gpu-17
  kubectl apply -f tuning.yaml && kubectl fettle wait nodewright/gpu-tuning --timeout 2h`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: completeTargets(s),
		RunE: func(cmd *cobra.Command, args []string) error {
			waiters := make([]waiter, len(args))
			for i, arg := range args {
				t, err := parseTarget(arg, target{})
				if err != nil {
					return err
				}
				waiters[i].target = t
			}
			return runWait(cmd.Context(), s, waiters, timeout)
		},
	}
	cli.DurationVar(cmd.Flags(), &timeout, "timeout", 30*time.Minute, "How long to wait; 0 means no limit")
	return cmd
}

// waiter is the state of one argument. The exported fields are its structured output.
type waiter struct {
	target
	stuck stuckTimer

	Subject string `json:"subject"`
	Done    bool   `json:"done"`
	State   string `json:"state"`
}

func runWait(ctx context.Context, s *session.Session, waiters []waiter, timeout time.Duration) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	var open *waiter // the first that is not done
	err = s.Poll(ctx, timeout, func(ctx context.Context) (bool, error) {
		var first *waiter
		for i := range waiters {
			w := &waiters[i]
			if w.Done {
				continue
			}
			before := w.State
			if err := w.check(ctx, s, loader); err != nil {
				return false, err
			}
			if w.State != before && !s.Structured() {
				fmt.Fprintln(s.Out, session.OneLine(w.State))
			}
			if !w.Done && first == nil {
				first = w
			}
		}
		open = first
		return open == nil, nil
	})
	if waiters[0].State != "" {
		if err := s.Print(map[string]any{"waits": waiters}, func() {}); err != nil {
			return err
		}
	}
	if open == nil {
		return err
	}
	return session.TimedOut(err, timeout, open.State, s.Hints().Plugin("why", strings.TrimPrefix(open.Subject, "node/")))
}

func (w *waiter) check(ctx context.Context, s *session.Session, loader *fleet.Loader) error {
	if w.nodeWright {
		o, err := loader.Load(ctx, fleet.NodeWrights|fleet.Operations)
		if err != nil {
			return err
		}
		r, found := o.Rollout(w.name)
		if !found {
			return unknownNodeWright(w.name)
		}
		w.Subject, w.Done, w.State = "nodewright/"+w.name, r.Done, why.Headline(&r)
		return w.stuck.check(s, &r, o.Now)
	}
	o, err := loadNode(ctx, s, loader, "wait", w.name)
	if err != nil {
		return err
	}
	n := o.Summarize()[0]
	w.Subject, w.Done, w.State = "node/"+w.name, n.InService(), "Node "+w.name+" is in service"
	if !w.Done {
		w.State = fmt.Sprintf("Node %s is %s (%s)", w.name, n.Verdict.Label(), n.Reason)
	}
	return nil
}

// stuckAfter is how long a rollout must stay stuck before a wait gives up. Right after a retry, the status still shows the
// failure, and between two batches no node is in progress.
const stuckAfter = 10 * time.Second

// stuckTimer measures how long a rollout has been stuck.
type stuckTimer struct{ since time.Time }

// check returns an error once the rollout has been stuck for stuckAfter.
func (t *stuckTimer) check(s *session.Session, r *fleet.Rollout, now time.Time) error {
	switch {
	case !r.Stuck:
		t.since = time.Time{}
	case t.since.IsZero():
		t.since = now
	case now.Sub(t.since) >= stuckAfter:
		return session.Exit(session.ExitAttention, fmt.Errorf("%s, and it needs a person; see: %s", why.Headline(r), s.Hints().Plugin("why", "nodewright/"+r.Name)))
	}
	return nil
}
