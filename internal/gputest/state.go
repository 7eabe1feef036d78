package gputest

import (
	"path/filepath"
	"reflect"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	// StateFile is in the agent's state directory. The command test-gpus writes it too.
	StateFile   = "gpu-test.json"
	stateFormat = 1
)

// State is what the tests of a host have found. It outlasts reboots. What its pointers and slices refer to is never modified.
type State struct {
	CUDAHasPassed bool `json:"cudaHasPassed,omitempty"`
	// Last is the result of the last load test that has ended.
	Last *fettlev1alpha1.GPUTestResult `json:"last,omitempty"`
	// LastID is the Request.ID of that test.
	LastID string `json:"lastID,omitempty"`
	// Running is a test that has started and not ended.
	Running RunningTest `json:"running,omitzero"`
	// Findings has at most one entry for each GPU.
	Findings []Finding `json:"findings,omitempty"`
}

// RunningTest identifies a test and the boot in which it started.
type RunningTest struct {
	ID     string `json:"id"`
	BootID string `json:"bootID"`
}

// Finding is a fault that a load test has found on a GPU, or a difference from other GPUs.
type Finding struct {
	UUID    string `json:"uuid"`
	Address string `json:"address"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Time is when the test ended, in seconds since 1970.
	Time int64 `json:"time"`
}

// Load returns the stored state. If that is unreadable, it returns the last one that this process has seen. The agent's record of
// faults has a copy of the failures.
func (t *Tester) Load() State {
	t.storing.Lock()
	defer t.storing.Unlock()
	return t.load()
}

// load needs the lock storing.
func (t *Tester) load() State {
	var stored State
	isRead := t.o.StateDir != "" && statefile.Read(filepath.Join(t.o.StateDir, StateFile), stateFormat, &stored) == nil
	t.mu.Lock()
	defer t.mu.Unlock()
	if isRead && !t.isUnsaved && !reflect.DeepEqual(stored, t.state) {
		t.state = stored
	}
	return t.state
}

// update changes the state. After an error, this process keeps the change, and no longer reads the file.
func (t *Tester) update(change func(*State)) (err error) {
	t.storing.Lock()
	defer t.storing.Unlock()
	before := t.load()
	next := before
	change(&next)
	if reflect.DeepEqual(next, before) {
		return nil
	}
	isStored := t.o.StateDir != "" && !t.o.ReadOnly
	if isStored {
		err = statefile.Write(filepath.Join(t.o.StateDir, StateFile), stateFormat, next)
	}
	t.isUnsaved = !isStored || err != nil
	t.mu.Lock()
	defer t.mu.Unlock()
	t.state = next
	return err
}

// Findings returns the findings of the GPUs that the host has now, at their present addresses. It drops those for whose address
// isReleased is true.
func (t *Tester) Findings(devices []protocol.Device, isReleased func(address string) bool) (current []Finding) {
	_ = t.update(func(s *State) { // after an error, this process keeps the change
		for _, f := range s.Findings {
			if f, isHere := f.locate(devices); isHere && !isReleased(f.Address) {
				current = append(current, f)
			}
		}
		s.Findings = current
	})
	return current
}

// locate follows a GPU to another slot. isHere is false if another GPU has taken its place. One that is only missing may return.
func (f Finding) locate(devices []protocol.Device) (_ Finding, isHere bool) {
	if at := slices.IndexFunc(devices, func(d protocol.Device) bool { return d.UUID == f.UUID }); at >= 0 {
		f.Address = devices[at].PCI
		return f, true
	}
	return f, !slices.ContainsFunc(devices, func(d protocol.Device) bool { return d.PCI == f.Address && d.UUID != "" })
}

// withResults returns the findings after a test. A failure stays, because a faulty GPU can pass by luck. A test that has measured a GPU
// replaces what the last one found about its speed.
func withResults(before []Finding, gpus []*gpu, time int64) []Finding {
	after := slices.Clone(before)
	for _, g := range gpus {
		at := slices.IndexFunc(after, func(f Finding) bool { return f.UUID == g.UUID })
		hasFailedBefore := at >= 0 && after[at].Reason == ReasonFailed
		if g.Result == fettlev1alpha1.GPUNotTested || hasFailedBefore && g.Reason != ReasonFailed {
			continue
		}
		if at >= 0 {
			after = slices.Delete(after, at, at+1)
		}
		if slices.Contains([]string{ReasonFailed, ReasonSlow, ReasonUnlikeOthers}, g.Reason) { // other checks keep their own faults
			after = append(after, Finding{UUID: g.UUID, Address: g.Address, Reason: g.Reason, Message: g.Message, Time: time})
		}
	}
	return after
}
