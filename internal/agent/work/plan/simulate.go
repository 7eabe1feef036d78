package plan

import (
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Forecast is what would happen if every stage succeeded.
type Forecast struct {
	// Rounds is in execution order. The tasks of one round run in parallel.
	Rounds [][]Step
	// Waits has the packages that would still be blocked afterwards.
	Waits []stages.Wait
	// End is the resulting state of the packages.
	End stages.Host
}

// Step is a task and the reason why it runs.
type Step struct {
	Task stages.Task
	Why  string
}

// Simulate predicts what the stage machine would do with a plan. It skips over the backoff after failures.
func Simulate(plan stages.Plan, host stages.Host, now time.Time) Forecast {
	var f Forecast
	f.End, f.Waits = stages.Simulate(plan, host, now, func(round int, task stages.Task, plan stages.Plan, host stages.Host) {
		if round == len(f.Rounds) {
			f.Rounds = append(f.Rounds, nil)
		}
		f.Rounds[round] = append(f.Rounds[round], Step{Task: task, Why: explainTask(plan, host, task)})
	})
	return f
}
