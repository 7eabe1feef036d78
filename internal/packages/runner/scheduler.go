package runner

import (
	"context"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// scheduler is what a running attempt can use of its Runner.
type scheduler struct{ runner *Runner }

func (s scheduler) AwaitGate(ctx context.Context, w execute.Work, task stages.Task) bool {
	return s.runner.awaitGate(ctx, w, task)
}

func (s scheduler) ShuttingDown() bool { return s.runner.isShuttingDown() }

func (s scheduler) PrefetchedDigest(w execute.Work, task stages.Task) string {
	return s.runner.prefetches.digest(w, task)
}

func (s scheduler) NoteChanged(w execute.Work) { s.runner.notifyChange(w) }

func (s scheduler) PlannedPackage(w execute.Work, task stages.Task) execute.Package {
	return s.runner.work(w.NodeWright).Packages[task.Name]
}

func (s scheduler) CollectImages() { s.runner.collectImages() }
