package year

import (
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

// work is how the simulated hosts run reboots, packages and load tests.
func (r *replay) work() *fleet.Work {
	return &fleet.Work{
		Takes:     taskTime,
		CheckTime: func(int) time.Duration { return checkTime },
		UnderLoad: func(i int) { r.runInLoop(func() { r.machines[i].change(r.machines[i].testGPUs) }) },
	}
}

func taskTime(_ int, task stages.Task) time.Duration {
	if task.Stage == stages.Interrupt {
		return rebootTime
	}
	return 0
}

// testGPUs brings back those faults that a reboot has hidden and that the load test finds.
func (m *machine) testGPUs() {
	m.r.score.gpuTests++
	m.r.logf("%s has a GPU test", m.name)
	for _, f := range m.faults {
		if f.present && f.visible == never && f.showsInTest() {
			m.r.score.failedGPUTests++
			m.r.logf("%s fault %q shows in the GPU test", m.name, f.name())
			f.visible = m.r.now()
			m.report()
		}
	}
}

// showsInTest reports whether the load test finds a hidden fault. It ends before a GPU is hot.
func (f *fault) showsInTest() bool { return f.part == gpu && f.hiddenFor == errorTime && f.failsTest }
