package work

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
)

// gpuTestRun is the load test of one attempt of a Maintenance. Only the worker's goroutine uses it, apart from result.
type gpuTestRun struct {
	id     string
	cancel context.CancelCauseFunc
	// done is closed when the GPUs are free and result is set.
	done   chan struct{}
	result fettlev1alpha1.GPUTestResult
}

func (r *gpuTestRun) hasEnded() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

var errTestCancelled = errors.New("the test was cancelled")

// syncGPUTest starts the load test that the HostWork asks for, and stops any other. It ends with ctx, and the next agent starts it again.
func (w *Worker) syncGPUTest(ctx context.Context, tests *sync.WaitGroup) {
	if w.env == nil || w.env.cache == nil {
		return
	}
	id, wanted := w.env.cache.current().WantedGPUTest()
	if w.gpuTest != nil && w.gpuTest.id != id {
		w.gpuTest.cancel(errTestCancelled)
	}
	isBusy := w.gpuTest != nil && (w.gpuTest.id == id || !w.gpuTest.hasEnded())
	if wanted == nil || isBusy {
		return
	}
	ctx, cancel := context.WithCancelCause(ctx)
	run := &gpuTestRun{id: id, cancel: cancel, done: make(chan struct{})}
	w.gpuTest = run
	tests.Go(func() {
		defer w.trigger()
		defer close(run.done)
		defer cancel(nil)
		run.result = w.o.TestGPUs(ctx, id, wanted.Load())
	})
}

// reportGPUTest keeps the entry of a load test in progress until the test has ended. For the plan, it has no work and is complete.
func (w *Worker) reportGPUTest(work []fettlev1alpha1.WorkProgress) {
	id, wanted := w.env.cache.current().WantedGPUTest()
	for i := range work {
		switch p := &work[i]; {
		case p.NodeWright != fettlev1alpha1.MaintenanceWork:
		case w.gpuTest != nil && w.gpuTest.id == string(p.UID) && w.gpuTest.hasEnded():
			p.GPUTest = &w.gpuTest.result
		case w.gpuTest != nil && w.gpuTest.id == string(p.UID), wanted != nil && id == string(p.UID):
			p.Status = nodewrightv1alpha1.StatusInProgress
			p.Reason = fettlev1alpha1.ReasonTestingGPUs
			p.Message = "the GPUs are being tested under load"
			p.Ended = false
		}
	}
}

// freshChecksLimit is how long FreshFaults waits. It covers the thresholds of the checks, and a slow sample.
const freshChecksLimit = time.Minute

// FreshFaults runs the checks of a condition again, and returns their open faults that are not silenced.
func (w *Worker) FreshFaults(ctx context.Context, condition string) []fettlev1alpha1.HostFault {
	ctx, cancel := context.WithTimeout(ctx, freshChecksLimit)
	defer cancel()
	backoff.Sleep(ctx, w.checkLag())
	since := time.Now()
	checks := w.verifier.checksOf(condition)
	w.runChecksAfresh(checks)
	for !w.verifier.haveRun(checks, since) && backoff.Sleep(ctx, 100*time.Millisecond) {
	}
	return slices.DeleteFunc(w.verifier.faults(), func(f fettlev1alpha1.HostFault) bool {
		return !f.IsOpen() || f.Silenced || !slices.Contains(checks, f.Check)
	})
}
