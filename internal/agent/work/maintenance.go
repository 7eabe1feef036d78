package work

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/execute"
)

// beforeInterrupt is the runner's hook. An error postpones the interrupt.
func (s *runnerEnv) beforeInterrupt(nodeWright string) error {
	if nodeWright != fettlev1alpha1.MaintenanceWork {
		return s.w.beforeInterrupt(nodeWright)
	}
	p := s.runner.Progress(nodeWright)
	if p.Host.Interruption != nil { // it is resumed
		return nil
	}
	return s.w.announcement.await(p.UID, time.Now())
}

// runsWithoutStep reports whether the runner has something to do although fettle-step is unusable: to reboot for a Maintenance,
// or to discard such an attempt.
func (s *runnerEnv) runsWithoutStep() bool {
	_, submitted := s.submitted[fettlev1alpha1.MaintenanceWork]
	return s.cache != nil && (submitted || s.cache.withLatest().HasCommandlessMaintenance())
}

// runnable returns the part of a plan that can run.
func (s *runnerEnv) runnable(hostPlan plan.Plan) plan.Plan {
	if s.stepErr == nil {
		return hostPlan
	}
	commandless := s.cache.current().HasCommandlessMaintenance()
	return plan.Plan{NodeWrights: slices.DeleteFunc(hostPlan.NodeWrights, func(n plan.NodeWright) bool { return !n.IsMaintenance() || !commandless })}
}

// discardMaintenance makes the runner stop and remove the step of a Maintenance that has left the plan.
func (s *runnerEnv) discardMaintenance() {
	delete(s.submitted, fettlev1alpha1.MaintenanceWork)
	s.runner.SetWork(execute.Work{NodeWright: fettlev1alpha1.MaintenanceWork})
}
