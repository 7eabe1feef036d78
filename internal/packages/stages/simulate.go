package stages

import (
	"slices"
	"time"
)

// roundsPerPackage limits a simulation. A package needs at most seven rounds, seven more for an update, and one for each
// backoff.
const roundsPerPackage = 32

// Simulate predicts what happens if every task succeeds, skipping over backoffs. It returns the final state and the
// packages that would still wait.
//
// It calls visit for each task, with the state before the task's round and a plan that has only the task's packages.
// Rounds count from 0, and their tasks run in parallel. visit must not keep the host.
func Simulate(plan Plan, host Host, now time.Time, visit func(round int, task Task, plan Plan, host Host)) (Host, []Wait) {
	s := simulation{graph: newGraph(plan), active: plan, host: Reconcile(plan, host, now), parked: map[string][]Package{}}
	round := 0
	for range roundsPerPackage * len(plan.Packages) {
		decision := s.next(s.active, s.host, now)
		if len(decision.Tasks) == 0 {
			backoffs := slices.DeleteFunc(decision.Waits, func(w Wait) bool { return w.Reason != BackingOff })
			later := Decision{Waits: backoffs}.NextWakeup()
			if !later.After(now) {
				break
			}
			now = later
			continue
		}
		s.park(decision)
		for _, task := range decision.Tasks {
			visit(round, task, s.planOf(task), s.host)
		}
		s.run(decision.Tasks, now)
		round++
	}
	return s.host, s.next(plan, s.host, now).Waits
}

// simulation evaluates only the packages that can change in a round. Evaluating all would make a dependency chain
// quadratic.
type simulation struct {
	graph
	host Host
	// active is the plan without the packages that are done or parked.
	active Plan
	// parked has the packages that wait for another one, by the name of that one.
	parked map[string][]Package
}

// planOf returns the plan with only the packages of a task.
func (s *simulation) planOf(task Task) Plan {
	plan := s.active
	plan.Packages = []Package{s.packages[task.Name]}
	for _, name := range task.Members {
		if p, planned := s.packages[name]; planned && name != task.Name {
			plan.Packages = append(plan.Packages, p)
		}
	}
	return plan
}

// park deactivates the packages that wait for another one, unless they have a task or share the current interrupt.
func (s *simulation) park(d Decision) {
	waitsFor := map[string]string{}
	for _, w := range d.Waits {
		if w.Reason == DependencyIncomplete || w.Reason == DependencyUninstalled || w.Reason == DependentInstalled {
			waitsFor[w.Name] = w.On
		}
	}
	for _, task := range d.Tasks {
		delete(waitsFor, task.Name)
	}
	if i := s.host.Interruption; i != nil {
		for _, name := range i.Members {
			delete(waitsFor, name)
		}
	}
	var active []Package
	for _, p := range s.active.Packages {
		if on, waits := waitsFor[p.Name]; waits {
			s.parked[on] = append(s.parked[on], p)
		} else {
			active = append(active, p)
		}
	}
	s.active.Packages = active
}

// run lets the tasks succeed. It then deactivates the packages that are done, and activates those that waited for an
// active one.
func (s *simulation) run(tasks []Task, now time.Time) {
	for _, task := range tasks {
		s.host.start(s.planOf(task), task)
	}
	for _, task := range tasks {
		s.host.finish(s.planOf(task), task, Succeeded, now)
	}
	s.host.reconcile(s.active, now)
	var active []Package
	for _, p := range s.active.Packages {
		active = append(active, s.parked[p.Name]...)
		delete(s.parked, p.Name)
		if !locate(p, s.host).done() || s.host.Interruption != nil && slices.Contains(s.host.Interruption.Members, p.Name) {
			active = append(active, p)
		}
	}
	s.active.Packages = active
}
