package year

import (
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

// work is how the simulated hosts run reboots and packages.
func (r *replay) work() *fleet.Work {
	return &fleet.Work{
		Takes:     taskTime,
		CheckTime: func(int) time.Duration { return checkTime },
		Fails: func(i int, task stages.Task) (fails bool) {
			if m := r.machines[i]; isGPUTest(task) {
				r.runInLoop(func() { m.change(func() { fails = m.testGPUs() }) })
			}
			return fails
		},
	}
}

// isGPUTest relies on the test being the only package besides that of the rollouts.
func isGPUTest(task stages.Task) bool { return task.Stage == stages.Apply && task.Name != rolloutName }

func taskTime(_ int, task stages.Task) time.Duration {
	switch {
	case task.Stage == stages.Interrupt:
		return rebootTime
	case isGPUTest(task):
		return testTime
	}
	return 0
}

// testGPUs reports whether the test's load brings back a fault that a reboot has hidden.
func (m *machine) testGPUs() (fails bool) {
	for _, f := range m.faults {
		if f.present && f.visible == never && f.part == gpu && !f.passesTest {
			m.showAfter(f, 0)
			fails = true
		}
	}
	m.r.logf("%s has had a GPU test; failed: %t", m.name, fails)
	return fails
}
