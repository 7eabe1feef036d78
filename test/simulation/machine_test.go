package simulation

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// The checks that can fail. A rule that repairs one has its name.
const (
	gpuFault     = "gpu-xid"
	runtimeFault = "container-runtime"
	// memoryFault is repaired by a replacement.
	memoryFault = "gpu-memory"
	updateDue   = promises.UpdateDue
	// No rule matches these.
	deviceFault, networkFault = "gpu-devices", "cni-config"
)

// remedy is something that may cure a fault. Each cures all that the earlier ones do.
type remedy int

const (
	byRestart remedy = iota
	byPackage
	byReboot
	byPowerCycle
	byPerson
)

// fault says how a fault ends.
type fault struct {
	cure remedy
	// leaves is another fault that a reboot causes, or empty.
	leaves string
}

// machine is the host of a node. The test's goroutine and the node's agent both use it.
type machine struct {
	w      *world
	name   string
	index  int // in agents
	agents atomic.Pointer[fleet.Fleet]

	// Only the test's goroutine uses dice and terminating, which is true once Karpenter has seen the deletion of the Node.
	dice        dice
	terminating bool
	// reported is true while the provider has seen its label. It belongs to the same goroutine.
	reported bool

	stageTime, rebootTime, checkTime time.Duration
	// failsSteps makes every task of a Maintenance fail.
	failsSteps bool
	// staleRegistry makes every tag resolve to an old image.
	staleRegistry bool
	// fenced is true while the node has the remediator's taint.
	fenced atomic.Bool

	mu     sync.Mutex
	truth  promises.Machine
	faults map[string]fault
	// silences counts the active silences of each fault.
	silences map[string]int
	// slowBoot is how long the next reboot takes, or zero for rebootTime.
	slowBoot time.Duration
	// sources has the source of the last task of each package.
	sources map[string]promises.Source
}

func newMachine(w *world, name string, index int, d dice) *machine {
	m := &machine{
		w: w, name: name, index: index, rebootTime: d.between(40*time.Second, 2*time.Minute), failsSteps: d.oneIn(15), staleRegistry: d.oneIn(40),
		stageTime: pick(d, 5*time.Second, 5*time.Second, 40*time.Second), dice: d,
		truth: promises.Machine{Faults: map[string]time.Time{}, Versions: map[string]string{}}, faults: map[string]fault{}, sources: map[string]promises.Source{},
		silences: map[string]int{},
	}
	if w.calm {
		m.failsSteps = false
		m.staleRegistry = false
	}
	m.checkTime = max(w.setup.checkTime, pick(d, 0, 0, 30*time.Second))
	m.truth.CheckTime = m.checkTime
	w.checker.SetMachine(name, m.truth)
	return m
}

func (m *machine) currentFaults() map[string]fault {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.faults)
}

// change changes the machine under its lock, and tells the checker.
func (m *machine) change(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.truth.Faults = maps.Clone(m.truth.Faults)
	m.truth.Versions = maps.Clone(m.truth.Versions)
	do()
	m.w.checker.SetMachine(m.name, m.truth)
}

// changeFault changes a fault or its silences. To the checker, a silence ends the fault, which begins again afterwards.
func (m *machine) changeFault(name string, do func()) {
	m.change(func() {
		do()
		m.truth.Silences = m.truth.Silences.Clone().Delete(name)
		_, present := m.faults[name]
		switch {
		case m.silences[name] > 0:
			m.truth.Silences.Insert(name)
			delete(m.truth.Faults, name)
		case !present:
			delete(m.truth.Faults, name)
		case !m.truth.Has(name):
			m.truth.Faults[name] = time.Now()
		}
	})
}

// addFault reports whether the fault is new.
func (m *machine) addFault(name string, f fault) bool {
	if _, has := m.currentFaults()[name]; has {
		return false
	}
	m.w.checker.Note(m.name, "fault %s begins", name)
	m.changeFault(name, func() { m.faults[name] = f })
	m.report(name, true)
	return true
}

func (m *machine) removeFault(name string) {
	if _, has := m.currentFaults()[name]; !has {
		return
	}
	m.w.checker.Note(m.name, "fault %s ends", name)
	m.changeFault(name, func() { delete(m.faults, name) })
	m.report(name, false)
}

// report lets the agent see a fault or its end. The agent itself repeats a write that fails.
func (m *machine) report(name string, present bool) {
	ctx := m.w.t.Context()
	agents := m.agents.Load()
	switch builtIn := promises.BuiltInChecks[name]; {
	case slices.Contains(promises.GPUFaults, name) && present:
		_ = agents.SetCheck(ctx, m.index, fleet.Failure(builtIn, name, fleet.GPUAddress(faultyGPU)))
	case builtIn != "" && present:
		_ = agents.SetCheck(ctx, m.index, fleet.Failure(builtIn, name))
	case builtIn != "":
		_ = agents.ClearCheck(ctx, m.index, builtIn)
		if name == promises.XidFatal { // the agent remembers it
			_ = agents.ClearFaults(ctx, m.index)
		}
	case name == promises.Dead && present:
		_ = agents.KillNode(ctx, m.index)
	case name == promises.Dead:
		_ = agents.RestoreNode(ctx, m.index)
	case name == promises.MissingGPU && present:
		_ = agents.SetShortages(ctx, m.index, fettlev1alpha1.DeviceShortage{
			Kind: "GPUs", Check: "gpu-pci", Condition: fettlev1alpha1.ConditionGPUReady, Present: 7, SeenSinceBoot: 7, Expected: 8,
		})
	case name == promises.MissingGPU:
		_ = agents.SetShortages(ctx, m.index)
	case !present && name == gpuFault && m.fenced.Load():
		_ = agents.SetCheck(ctx, m.index, fettlev1alpha1.HostCheck{Check: name, Status: "unknown", Reason: "NoDriver", Condition: promises.ConditionOf(name)})
	case !present:
		_ = agents.ClearCheck(ctx, m.index, name)
	case name == updateDue:
		_ = agents.SetCheck(ctx, m.index, fettlev1alpha1.HostCheck{Check: name, Status: "degraded", Reason: "RebootRequired"})
	default:
		check := fettlev1alpha1.HostCheck{Check: name, Reason: "Simulated", Condition: promises.ConditionOf(name)}
		if check.Condition == fettlev1alpha1.ConditionGPUReady {
			check.Subjects = []string{fleet.GPUAddress(faultyGPU)}
		}
		_ = agents.SetCheck(ctx, m.index, check)
	}
}

// treat applies a remedy to all faults.
func (m *machine) treat(with remedy, source promises.Source, version string) {
	faults := m.currentFaults()
	for _, f := range faults { // first, so that a fault from before never counts as harm
		if f.leaves != "" && with == byReboot {
			m.harm(source, version, f.leaves)
		}
	}
	for name, f := range faults {
		if with >= f.cure {
			m.removeFault(name)
		}
	}
}

// harm adds a fault that work has caused.
func (m *machine) harm(source promises.Source, version, name string) {
	if !m.w.recovering.Load() && m.addFault(name, fault{cure: byPerson}) {
		m.w.harmed.Add(1)
		m.w.checker.Observe(promises.Harmed{Source: source, Node: m.name, Version: version, Fault: name})
	}
}
