package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

// engineCheck returns the table of reasons for a simulated check. If no kind has its name, that of its reason applies.
func engineCheck(c fettlev1alpha1.HostCheck) *health.Check {
	kind := CheckKind(c.Check)
	if i := slices.IndexFunc(checkKinds(), func(k probes.Kind) bool { return k.Reasons.Has(c.Reason) }); i >= 0 && !kind.Reasons.Has(c.Reason) {
		kind = checkKinds()[i]
	}
	return &health.Check{Name: c.Check, Condition: c.Condition, Reasons: kind.Reasons, DefaultCondition: kind.Condition}
}

func stateOf(c fettlev1alpha1.HostCheck) health.CheckState {
	verdict := cmp.Or(health.Verdict(c.Status), health.OK)
	return health.CheckState{Since: c.Since.Time, Verdict: verdict, Reason: c.Reason, Message: c.Message, Subjects: health.NewSubjects(c.Subjects...), Codes: health.NewCodes(c.Codes)}
}

// recordFaults passes what the checks find through the real agent's record, and returns the checks to publish. a.mu must be held.
func (a *agent) recordFaults() (published []fettlev1alpha1.HostCheck) {
	now := time.Now()
	a.runGPUTestChecks()
	a.faults.Boot(a.bootIDLocked(), now)
	a.faults.SetHardware(a.hardware.DeepCopy(), now)
	for _, engine := range a.engineChecks {
		c := fettlev1alpha1.HostCheck{Check: engine.Name, Condition: engine.Condition}
		if i := slices.IndexFunc(a.found, func(c fettlev1alpha1.HostCheck) bool { return c.Check == engine.Name }); i >= 0 {
			if a.silenced[engine.Name] { // the real check passes until its silence ends
				a.found[i].Since = seconds(now)
			}
			c = a.found[i]
		}
		found := stateOf(c)
		if c.Reason == gputest.ReasonFailed {
			found.Remembered = true
			found.Occurrences = health.NewOccurrences(a.failureTimes())
		}
		state := found
		a.faults.EndSilenced(engine, now)
		state.Result = a.faults.Filter(engine, found.Result, now)
		a.silenced[engine.Name] = found.Verdict != health.OK && state.Verdict == health.OK
		if !a.down {
			began := now
			if engine.Reasons.Find(c.Reason).Class == fettlev1alpha1.ClassNeedsVisit { // so that a test can date its ticket back
				began = c.Since.Time
			}
			a.faults.Observe(engine, health.Observation{Result: state.Result}, began)
		}
		state = a.faults.Apply(engine, state)
		c.Class = state.Class
		if state.Result != found.Result {
			c.Status = string(state.Verdict)
			c.Reason = state.Reason
			c.Message = state.Message
			c.Subjects = state.Subjects.List()
			c.Codes = state.CodesByPart()
			c.Since = seconds(state.Since)
		}
		if state.Verdict != health.OK {
			published = append(published, c)
		}
	}
	for address, pods := range a.gpuPods {
		a.faults.NotePods(address, pods, true)
	}
	for _, f := range a.faults.GPUFaults() {
		if len(a.gpuPods) > 0 && a.gpuPods[f.Part] == nil {
			a.faults.NotePods(f.Part, nil, true)
		}
	}
	slices.SortFunc(published, func(a, b fettlev1alpha1.HostCheck) int { return cmp.Compare(a.Check, b.Check) })
	return published
}

// runChecksAfterGrace stands for the regular runs of the checks whose class changes with time. a.mu must be held.
func (a *agent) runChecksAfterGrace(ctx context.Context) {
	for _, c := range a.found {
		if grace := a.engineChecks[c.Check].Reasons.Find(c.Reason).Grace; grace > 0 {
			time.AfterFunc(grace, func() { _ = a.change(ctx, func() {}) }) // the heartbeat retries a failed write
		}
	}
}

// ClearFaults does on node i what `nodeagent clear-faults` does.
func (f *Fleet) ClearFaults(ctx context.Context, i int) error {
	a := f.agents[i]
	return a.change(ctx, func() { a.release(func(fettlev1alpha1.HostFault) bool { return true }) })
}

// SetDRADriver sets the driver through which node i offers its GPUs. With "", its driver stops.
func (f *Fleet) SetDRADriver(ctx context.Context, i int, driver string) error {
	a := f.agents[i]
	return a.change(ctx, func() {
		if driver == "" {
			a.dra = health.DRA{Stopped: cmp.Or(a.dra.Offering, a.dra.Stopped)}
		} else {
			a.dra = health.DRA{Offering: driver}
		}
		a.unpublished = true
	})
}

// SetWorkOff makes the agent of node i report in its Host why it runs no host work.
func (f *Fleet) SetWorkOff(ctx context.Context, i int, reason string) error {
	a := f.agents[i]
	return a.change(ctx, func() {
		a.workOff = reason
		a.unpublished = true
	})
}

// AssignGPU makes the kubelet of node i name a pod, as NAMESPACE/NAME, among those of a GPU. Before the first call, the
// agent cannot query that kubelet.
func (f *Fleet) AssignGPU(ctx context.Context, i int, address, pod string) error {
	a := f.agents[i]
	return a.change(ctx, func() { a.gpuPods[address] = append(a.gpuPods[address], pod) })
}
