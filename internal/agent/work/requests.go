package work

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func reject(status int, why string, args ...any) error {
	return &api.RequestError{Status: status, Message: fmt.Sprintf(why, args...)}
}

// runRequest runs f between two reconcile passes. It returns after the next pass has published the effect of f.
func (w *Worker) runRequest(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	request := func() {
		err := f()
		w.replies = append(w.replies, func() { done <- err })
	}
	select {
	case w.requests <- request:
	case <-w.done:
		return reject(http.StatusConflict, "the agent is shutting down")
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendReplies replies to the requests that have run.
func (w *Worker) sendReplies() {
	for _, reply := range w.replies {
		reply()
	}
	w.replies = nil
}

// requireRunning returns an error unless host work is running.
func (w *Worker) requireRunning(ctx context.Context) error {
	if off, ok := w.offCause(ctx); ok {
		return reject(http.StatusConflict, "host work is not running: %s", off.message)
	}
	if w.env == nil || w.env.plans == nil || w.env.runner == nil {
		return reject(http.StatusConflict, "host work is not running: %s", w.cause.message)
	}
	return nil
}

// requireStandalone returns an error if host work is off or managed by a cluster.
func (w *Worker) requireStandalone(ctx context.Context) error {
	if off, ok := w.offCause(ctx); ok {
		return reject(http.StatusConflict, "host work is not running: %s", off.message)
	}
	if w.o.Joined {
		return reject(http.StatusConflict, "the cluster manages the work on this host; use kubectl fettle retry or kubectl fettle package rerun, which create an Operation there")
	}
	return nil
}

// Reload reads the plan directory immediately.
func (w *Worker) Reload(ctx context.Context) error {
	return w.runRequest(ctx, func() error {
		if err := w.requireStandalone(ctx); err != nil {
			return err
		}
		if w.env == nil || !w.env.watching {
			return reject(http.StatusConflict, "the plan directory cannot be read yet: %s", w.cause.message)
		}
		_, err := w.env.planDir.Reload()
		return err
	})
}

// Rerun runs a stage of a package again, and all later stages.
func (w *Worker) Rerun(ctx context.Context, r api.WorkRequest) error {
	return w.runRequest(ctx, func() error {
		if err := w.requireStandalone(ctx); err != nil {
			return err
		}
		n, p, err := w.findPackage(ctx, r)
		if err != nil {
			return err
		}
		stage := stages.Stage(r.Stage)
		record, exists := w.env.runner.Progress(n.Name).Host.Record(p.Name, p.Version)
		switch {
		case !slices.Contains([]stages.Stage{stages.Apply, stages.Config, stages.Interrupt, stages.PostInterrupt}, stage):
			return reject(http.StatusBadRequest, "stage %q cannot be rerun (allowed: apply, config, interrupt, post-interrupt)", r.Stage)
		case p.Uninstall:
			return reject(http.StatusConflict, "package %s is marked for uninstall", p.Name)
		case (stage == stages.Interrupt || stage == stages.PostInterrupt) && p.Interrupt == nil && len(p.ConfigInterrupts) == 0:
			return reject(http.StatusConflict, "package %s has no interrupt", p.Name)
		case !exists || !record.Reached(stage):
			return reject(http.StatusConflict, "package %s %s has not reached stage %s yet; the stage will run without a rerun", p.Name, p.Version, stage)
		}
		return w.env.planDir.Rerun(plandir.Target{NodeWright: n.Name, Package: p.Name, CurrentConfig: r.CurrentConfig}, stage)
	})
}

// Retry retries a stage that has used up its retries. With the current configuration, it also ends a backoff.
func (w *Worker) Retry(ctx context.Context, r api.WorkRequest) error {
	return w.runRequest(ctx, func() error {
		if err := w.requireStandalone(ctx); err != nil {
			return err
		}
		n, p, err := w.findPackage(ctx, r)
		if err != nil {
			return err
		}
		switch record, failed := plan.FailedRecord(w.env.runner.Progress(n.Name).Host, p.Name); {
		case !failed, record.State != stages.Erroring && !r.CurrentConfig:
			return reject(http.StatusConflict, "package %s has no stage that failed permanently%s", p.Name, deferralHint(n, p.Name))
		case record.Running:
			return reject(http.StatusConflict, "stage %s of package %s is running; repeat the command when this attempt has ended", record.Stage, p.Name)
		}
		return w.env.planDir.Retry(plandir.Target{NodeWright: n.Name, Package: p.Name, CurrentConfig: r.CurrentConfig})
	})
}

// deferralHint returns an error suffix if the configuration of a package is deferred, or "".
func deferralHint(n plan.NodeWright, pkg string) string {
	if why := n.Held[pkg]; why != "" {
		return "; " + why
	}
	return ""
}

// Recheck runs the check steps of complete packages again.
func (w *Worker) Recheck(ctx context.Context, r api.WorkRequest) error {
	return w.runRequest(ctx, func() error {
		if err := w.requireRunning(ctx); err != nil {
			return err
		}
		if r.Package != "" {
			n, p, err := w.findPackage(ctx, r)
			if err != nil {
				return err
			}
			if n.State != plan.Complete {
				return reject(http.StatusConflict, "package %s cannot be rechecked until NodeWright %s is complete", p.Name, n.Name)
			}
			r.NodeWright = n.Name
		}
		if w.drift.requestRecheck(r.NodeWright) == 0 {
			return reject(http.StatusConflict, "there is no complete NodeWright to recheck")
		}
		return nil
	})
}

// findPackage returns the package that a request names, and its NodeWright.
func (w *Worker) findPackage(ctx context.Context, r api.WorkRequest) (plan.NodeWright, stages.Package, error) {
	if err := w.requireRunning(ctx); err != nil {
		return plan.NodeWright{}, stages.Package{}, err
	}
	type hit struct {
		nodeWright plan.NodeWright
		pkg        stages.Package
	}
	var hits []hit
	var known, names []string
	for _, n := range w.plan.NodeWrights {
		if n.State == plan.Gone || r.NodeWright != "" && n.Name != r.NodeWright {
			continue
		}
		names = append(names, n.Name)
		for _, p := range n.Work.Plan.Packages {
			known = append(known, p.Name)
			if p.Name == r.Package {
				hits = append(hits, hit{n, p})
			}
		}
	}
	slices.Sort(known)
	known = slices.Compact(known)
	switch {
	case len(hits) == 1:
		return hits[0].nodeWright, hits[0].pkg, nil
	case r.NodeWright != "" && len(names) == 0:
		return plan.NodeWright{}, stages.Package{}, reject(http.StatusNotFound, "NodeWright %s not found on this host", r.NodeWright)
	case len(known) == 0:
		return plan.NodeWright{}, stages.Package{}, reject(http.StatusNotFound, "package %s not found: this host has no packages", r.Package)
	case len(hits) == 0:
		return plan.NodeWright{}, stages.Package{}, reject(http.StatusNotFound, "package %s not found (available: %s)", r.Package, strings.Join(known, ", "))
	}
	owners := make([]string, len(hits))
	for i, h := range hits {
		owners[i] = h.nodeWright.Name
	}
	return plan.NodeWright{}, stages.Package{}, reject(http.StatusConflict, "several NodeWrights have a package %s: %s; specify one", r.Package, strings.Join(owners, ", "))
}

// Recover resumes host work after its state was lost.
func (w *Worker) Recover(ctx context.Context) error {
	return w.runRequest(ctx, func() error {
		if w.cause.state != api.WorkStateLost {
			return reject(http.StatusConflict, "the work state is not lost, so there is nothing to recover")
		}
		return w.env.recover()
	})
}
