package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// ending is the result of an attempt at a task.
type ending struct {
	work   execute.Work
	task   stages.Task
	result stages.Result
	note   execute.Note
}

// finishTask records the result of a task. If the process is exiting it records nothing, and the next process resumes the task. The
// next pass also resumes a task whose result cannot be stored, unless it has failed: the failure may be what has filled the disk, and
// must count against the retries.
func (r *Runner) finishTask(ctx context.Context, w execute.Work, task stages.Task, id taskID, result stages.Result, note execute.Note) {
	if ctx.Err() == nil {
		end := ending{w, task, result, r.recordStop(id, result, note)}
		if err := r.storeEnding(end); err != nil {
			if result == stages.Failed || result == stages.FailedPermanently {
				err = end.explain(err)
				r.mu.Lock()
				r.unstored = append(r.unstored, end)
				r.mu.Unlock()
			}
			r.setStoreError(err)
		}
	}
	r.removeStepFiles(task)
	r.Reach(execute.Swept)
	if result == stages.Succeeded {
		r.collectGarbage(w)
	}
	r.mu.Lock()
	delete(r.running, id)
	r.mu.Unlock()
	r.gate.finishStage(id)
	if disrupts(task) {
		r.gate.finishInterrupt(w.NodeWright)
	}
	r.notifyChange(w)
	r.wakeUp()
}

func (r *Runner) storeEnding(e ending) error {
	err := r.store.update(e.work.NodeWright, func(k nodeWrightState) nodeWrightState {
		k.Host = stages.Finish(r.work(e.work.NodeWright).Plan, k.Host, e.task, e.result, time.Now())
		delete(k.Attempts, e.task.Name)
		k.Notes[e.task.Name] = e.note
		return k
	})
	if err != nil {
		return err
	}
	r.Reach(execute.Finished)
	if e.result != stages.Succeeded { // its current step may be running or about to start
		r.executor.RequestOrphanScan()
	}
	r.reportResult(e.work, e.task, e.result, e.note)
	return nil
}

// explain adds the failure to the error that has kept it from being stored, which is all that the status can show meanwhile.
func (e ending) explain(err error) error {
	return fmt.Errorf("package %s of %s has failed: %s; cannot store that: %w", e.task.Name, e.work.NodeWright, e.note.Message, err)
}

// storeFailures stores the failures that finishTask could not.
func (r *Runner) storeFailures() error {
	r.mu.Lock()
	pending := r.unstored
	r.mu.Unlock()
	for _, end := range pending {
		if err := r.storeEnding(end); err != nil {
			return end.explain(err)
		}
		r.mu.Lock()
		r.unstored = r.unstored[1:]
		r.mu.Unlock()
		r.removeStepFiles(end.task)
		r.notifyChange(end.work)
	}
	return nil
}

// removeStepFiles removes the order and verdict files that an attempt left.
func (r *Runner) removeStepFiles(task stages.Task) {
	if err := r.executor.RemoveStaleStepFiles(); err != nil {
		r.Log.Warn("cannot remove step files", "task", task.String(), "error", err)
	}
}
