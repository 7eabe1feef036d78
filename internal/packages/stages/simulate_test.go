package stages_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/property"
)

type prediction struct {
	Rounds [][]stages.Task
	End    host
	Waits  []stages.Wait
}

func simulate(p plan, h host, now time.Time) (out prediction) {
	out.End, out.Waits = stages.Simulate(p, h, now, func(round int, task stages.Task, _ plan, _ host) {
		if round == len(out.Rounds) {
			out.Rounds = append(out.Rounds, nil)
		}
		out.Rounds[round] = append(out.Rounds[round], task)
	})
	return out
}

// simulateSlowly is the reference for Simulate. It evaluates all packages in every round.
func simulateSlowly(p plan, h host, now time.Time) prediction {
	out := prediction{End: stages.Reconcile(p, h, now)}
	for {
		decision := stages.Next(p, out.End, now)
		if out.Waits = decision.Waits; len(decision.Tasks) == 0 {
			backoffs := slices.DeleteFunc(slices.Clone(out.Waits), func(w stages.Wait) bool { return w.Reason != stages.BackingOff })
			if len(backoffs) == 0 {
				return out
			}
			now = stages.Decision{Waits: backoffs}.NextWakeup()
			continue
		}
		out.Rounds = append(out.Rounds, decision.Tasks)
		for _, task := range decision.Tasks {
			out.End = stages.Start(p, out.End, task)
		}
		for _, task := range decision.Tasks {
			out.End = stages.Finish(p, out.End, task, stages.Succeeded, now)
		}
		out.End = stages.Reconcile(p, out.End, now)
	}
}

func TestSimulateMatchesTheReferenceFromAnyState(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		m := &simulator{T: t, plan: anyPlan(t), now: noon}
		for range rapid.IntRange(0, 40).Draw(t, "events") {
			if diff := cmp.Diff(simulateSlowly(m.plan, m.host, m.now), simulate(m.plan, m.host, m.now), cmpopts.EquateEmpty()); diff != "" {
				t.Fatalf("(-want +got):\n%s", diff)
			}
			decision := m.next()
			if len(decision.Tasks) == 0 || rapid.IntRange(0, 3).Draw(t, "act") == 0 {
				m.plan = edit(t, m.plan)
				continue
			}
			task := rapid.SampledFrom(decision.Tasks).Draw(t, "task")
			m.host = stages.Start(m.plan, m.host, task)
			if rapid.IntRange(0, 4).Draw(t, "finishes") > 0 {
				result := rapid.SampledFrom([]stages.Result{stages.Succeeded, stages.Succeeded, stages.Failed, stages.FailedPermanently}).Draw(t, "result")
				m.host = stages.Finish(m.plan, m.host, task, result, m.now)
			}
		}
	})
}

// chain returns a plan in which each package depends on the one before it.
func chain(length int) plan {
	p := plan{Admitted: true, Drained: true}
	for i := range length {
		next := pkg{Name: fmt.Sprint("p", i), Version: "1.0.0", Interrupt: noop()}
		if i > 0 {
			next.DependsOn = map[string]string{p.Packages[i-1].Name: "1.0.0"}
		}
		p.Packages = append(p.Packages, next)
	}
	return p
}

// Allocated bytes are a measure of the work that does not depend on the load of the host.
func TestSimulateIsLinearInTheLengthOfAChain(t *testing.T) {
	allocated := func(length int) uint64 {
		p := chain(length)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		installed := simulate(p, host{}, noon)
		for i := range p.Packages {
			p.Packages[i].Uninstall = true
		}
		removed := simulate(p, installed.End, noon)
		runtime.ReadMemStats(&after)
		if len(installed.Rounds) != 4*length || len(removed.Rounds) != 2*length || len(removed.End.Records) != 0 {
			t.Fatalf("%d packages took %d rounds to install and %d to uninstall", length, len(installed.Rounds), len(removed.Rounds))
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if short, long := allocated(100), allocated(1000); long > 20*short {
		t.Errorf("100 packages allocate %d bytes, and 1,000 allocate %d", short, long)
	}
}

func BenchmarkSimulateChain(b *testing.B) {
	for _, length := range []int{40, 400, 4000} {
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			p := chain(length)
			for b.Loop() {
				simulate(p, host{}, noon)
			}
		})
	}
}
