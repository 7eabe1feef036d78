package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Pull is an image that has not been pulled and validated yet.
type Pull struct {
	Name, Version string
	// Note describes the last failure. It is zero during the first try.
	Note execute.Note
	// Failed is true once the retries are exhausted. The runner keeps trying, because the image may still be pushed.
	Failed bool
}

// prefetches pulls and validates images before the host is drained, so that no pod is evicted for work that cannot run. It
// changes nothing on the host and stores nothing. The zero value is ready, and it is safe for concurrent use.
type prefetches struct {
	mu  sync.Mutex
	all map[prefetchKey]*prefetch
}

// prefetchKey contains everything whose change makes a prefetch start again.
type prefetchKey struct {
	nodeWright, uid, name, version string
	image                          image.Reference
	learnedDigest                  string
	file, configKeys, reopen       string
}

type prefetch struct {
	cancel context.CancelFunc
	// digest is set once the image is in the store and valid.
	digest string
	pull   Pull
}

func keyOf(w execute.Work, task stages.Task) prefetchKey {
	pkg := w.Packages[task.Name]
	key := prefetchKey{
		nodeWright: w.NodeWright, uid: w.UID, name: task.Name, version: task.Version, image: pkg.Image, file: pkg.File, learnedDigest: pkg.LearnedDigest,
		configKeys: fmt.Sprintf("%q", slices.Sorted(maps.Keys(pkg.ConfigMap))),
	}
	if i := slices.IndexFunc(w.Plan.Packages, func(p stages.Package) bool { return p.Name == task.Name }); i >= 0 {
		key.reopen = w.Plan.Packages[i].Reopen
	}
	return key
}

// pending returns the images that keep a host from being drained.
func (p *prefetches) pending(w execute.Work, host stages.Host, decision stages.Decision) []Pull {
	if !decision.AwaitsDrain() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var pulls []Pull
	for _, task := range stages.Remaining(w.Plan, host) {
		switch f := p.all[keyOf(w, task)]; {
		case f == nil:
			pulls = append(pulls, Pull{Name: task.Name, Version: task.Version})
		case f.digest == "":
			pulls = append(pulls, f.pull)
		}
	}
	return pulls
}

// digest returns the digest of the image that was prefetched for a task, or "".
func (p *prefetches) digest(w execute.Work, task stages.Task) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.all[keyOf(w, task)]; f != nil {
		return f.digest
	}
	return ""
}

// prefetch starts the pulls that a drain waits for, and stops those that are no longer needed.
func (r *Runner) prefetch(ctx context.Context, w execute.Work, host stages.Host, decision stages.Decision) {
	p := &r.prefetches
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all == nil {
		p.all = map[prefetchKey]*prefetch{}
	}
	needed := map[prefetchKey]bool{}
	for _, task := range stages.Remaining(w.Plan, host) {
		key := keyOf(w, task)
		f := p.all[key]
		pulled := f != nil && f.digest != ""
		needed[key] = decision.AwaitsDrain() || pulled && w.Plan.Admitted
		if f == nil && needed[key] {
			taskCtx, cancel := context.WithCancel(ctx)
			f = &prefetch{cancel: cancel, pull: Pull{Name: task.Name, Version: task.Version}}
			p.all[key] = f
			r.done.Go(func() { r.runPrefetch(taskCtx, w, task, f) })
		}
	}
	for key, f := range p.all {
		if key.nodeWright == w.NodeWright && !needed[key] {
			f.cancel()
			delete(p.all, key)
		}
	}
}

// runPrefetch tries until the image is valid, and then keeps it in the store until ctx ends.
func (r *Runner) runPrefetch(ctx context.Context, w execute.Work, task stages.Task, f *prefetch) {
	update := func(change func()) {
		r.prefetches.mu.Lock()
		change()
		r.prefetches.mu.Unlock()
		r.notifyChange(w)
	}
	onRetry := func(failure *image.Failure) {
		update(func() { f.pull.Note = execute.Notef(failure.Reason, "%v", failure) })
	}
	failures := 0
	for delays := backoff.Doubling(execute.InitialPullBackoff, execute.MaxPullBackoff); ; {
		wait := delays.Step()
		digest, release, err := r.executor.Prefetch(ctx, w, task, onRetry)
		if err == nil {
			defer release()
			update(func() { f.digest = digest })
			<-ctx.Done()
			return
		}
		if ctx.Err() != nil {
			return
		}
		n, delay := execute.Notef(execute.PackageInvalid, "%v", err), wait
		failure, pulling := errors.AsType[*image.Failure](err)
		if pulling {
			n.Reason = failure.Reason
			delay = max(wait, failure.RetryAfter)
		}
		if !pulling || failure.CausedByImage() { // an outage of the registry spends no retries
			failures++
		}
		if n.Message != f.pull.Note.Message {
			r.TaskLog(w, task).Warn("image unusable, not draining the node", "reason", n.Reason, "error", err, "retryAfter", delay)
		}
		update(func() {
			f.pull.Note = n
			f.pull.Failed = failures > w.Plan.Limits.Retries
		})
		for ; delay > 0 && !execute.HasRoomNow(err); delay -= time.Second {
			if !backoff.Sleep(ctx, min(delay, time.Second)) {
				return
			}
		}
	}
}
