package simulation

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// The last digit of a package's version says what it does to a machine.
const (
	goodPackage    = ".0"
	harmfulPackage = ".1"
	failingPackage = ".2"
	// lethalPackage keeps the machine from returning after its reboot.
	lethalPackage = ".3"
)

func isReboot(task stages.Task) bool {
	return len(task.Members) > 0 && task.Disruption.Type == stages.Reboot
}

func digestOf(version string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(version))) }

func (m *machine) resolve(version string) string {
	if m.staleRegistry {
		return digestOf("stale")
	}
	return digestOf(version)
}

func (m *machine) start(run fleet.Run) {
	w := m.w
	source := promises.Source{NodeWright: run.NodeWright, Maintenance: run.Maintenance}
	m.change(func() {
		m.sources[run.Name] = source
		m.truth.Versions[run.Name] = run.Version
		m.truth.TaskEnded = time.Time{}
	})
	if run.Digest != "" {
		w.checker.Observe(promises.RanImage{Node: m.name, Digest: run.Digest, Tagged: m.resolve(run.Version)})
	}
	if !isReboot(run.Task) {
		return
	}
	w.checker.Note(m.name, "reboot for %s", source)
	w.checker.Observe(promises.Rebooted{Source: source, Node: m.name, Version: run.Version})
	w.later(m, 0, func() { w.endStuckPods(m) })
	if strings.HasSuffix(run.Version, lethalPackage) || w.bootsInto(lethalKernel) {
		w.later(m, tick, func() { m.harm(source, run.Version, promises.Dead) })
	}
}

func (m *machine) takes(task stages.Task) time.Duration {
	if !isReboot(task) {
		return m.stageTime
	}
	length := m.rebootTime
	m.change(func() {
		m.truth.SlowBoot = m.slowBoot > 0
		length = max(length, m.slowBoot)
	})
	return length
}

func (m *machine) sourceOf(task stages.Task) promises.Source {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sources[task.Name]
}

func (m *machine) fails(task stages.Task) bool {
	fails := strings.HasSuffix(task.Version, failingPackage) || m.failsSteps && m.sourceOf(task).Maintenance != ""
	if fails {
		m.change(func() { m.truth.FailedStep = true })
	}
	return fails
}

// finish applies the effects of a task that has succeeded.
func (m *machine) finish(task stages.Task) {
	source := m.sourceOf(task)
	m.change(func() {
		m.truth.TaskEnded = time.Now()
		if m.truth.SlowBoot {
			m.slowBoot = 0
		}
		m.truth.SlowBoot = false
	})
	switch {
	case isReboot(task):
		m.treat(byReboot, source, task.Version)
		m.runKernel(source, task.Version)
	case len(task.Members) > 0:
		m.treat(byRestart, source, task.Version)
	case task.Stage != stages.Config:
	case source.Maintenance != "":
		m.treat(byPackage, source, task.Version)
	case strings.HasSuffix(task.Version, harmfulPackage):
		m.harm(source, task.Version, networkFault)
	default:
		m.removeFault(networkFault)
	}
}
