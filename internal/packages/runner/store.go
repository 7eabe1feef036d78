package runner

import (
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/adopt"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	// StateFile is the name of the file in the runner's state directory. It exists from the first run on.
	StateFile   = "work.json"
	stateFormat = 1
)

// nodeWrightState is the stored state of one NodeWright.
type nodeWrightState struct {
	UID string `json:"uid"`
	// Node is the Work.Node that was last reconciled.
	Node string `json:"node,omitempty"`
	// Boot is the boot in which Host was last updated. A stored file may lack it.
	Boot string `json:"boot,omitempty"`
	// Host is the state of the packages.
	Host stages.Host `json:"host"`
	// Attempts holds the attempts in progress, by package name.
	Attempts map[string]execute.Attempt `json:"attempts,omitempty"`
	// Reboot is the record of the most recent reboot request.
	Reboot interrupts.Reboot `json:"reboot,omitzero"`
	// EarlierReboots holds the completed reboots of earlier attempts of Maintenances, the newest last.
	EarlierReboots []interrupts.Reboot `json:"earlierReboots,omitempty"`
	// Notes explain the state of each package, by package name.
	Notes map[string]execute.Note `json:"notes,omitempty"`
	// Copies holds the latest package directory of each version, by versionKey.
	Copies map[string]execute.PackageCopy `json:"laid,omitempty"`
	// TransitionTimes holds the time at which each record entered its stage and state, by versionKey.
	TransitionTimes map[string]time.Time `json:"moved,omitempty"`
	// Removed holds since when a package that is on the host is in no plan, by package name.
	Removed map[string]time.Time `json:"removed,omitempty"`
	// Adopted describes what was taken over from another agent.
	Adopted []adopt.Finding `json:"adopted,omitempty"`
	// Unchecked is true if the packages were applied before the host became this Node, and their checks have not run since.
	Unchecked bool `json:"unchecked,omitempty"`
}

// stateStore holds the durable state of a runner.
type stateStore struct {
	path string

	mu sync.Mutex
	// states holds the state of each NodeWright, by name. Guarded by mu.
	states map[string]nodeWrightState
	// rechecks holds the IDs of running rechecks, which change nothing and are not stored. Guarded by mu.
	rechecks map[string]bool
}

// openStore loads the state that an earlier runner stored. After an error, the state of the host's packages is unknown.
func openStore(dir string) (*stateStore, error) {
	m := &stateStore{path: filepath.Join(dir, StateFile), states: map[string]nodeWrightState{}, rechecks: map[string]bool{}}
	err := statefile.Read(m.path, stateFormat, &m.states)
	if statefile.IsNotExist(err) { // create the file, so that its loss can be detected
		return m, statefile.Write(m.path, stateFormat, m.states)
	}
	if err != nil {
		return nil, fmt.Errorf("package state of this host is lost: %w", err)
	}
	return m, nil
}

// reboots returns the reboot record of each NodeWright, by name.
func (m *stateStore) reboots() map[string]interrupts.Reboot {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string]interrupts.Reboot, len(m.states))
	for name, k := range m.states {
		all[name] = k.Reboot
	}
	return all
}

// get returns the state of a NodeWright. The caller may keep the result but must not modify it.
func (m *stateStore) get(nodeWright string) nodeWrightState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.states[nodeWright]
}

// update applies a change and returns once it is stored durably. After an error the state is unchanged.
func (m *stateStore) update(nodeWright string, change func(nodeWrightState) nodeWrightState) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := make(map[string]nodeWrightState, len(m.states)+1)
	maps.Copy(next, m.states)
	next[nodeWright] = change(next[nodeWright].clone()).withTransitionTimes(m.states[nodeWright], time.Now())
	if err := statefile.Write(m.path, stateFormat, next); err != nil {
		return err
	}
	m.states = next
	return nil
}

func (k nodeWrightState) clone() nodeWrightState {
	attempts, notes := make(map[string]execute.Attempt, len(k.Attempts)), make(map[string]execute.Note, len(k.Notes))
	maps.Copy(attempts, k.Attempts)
	maps.Copy(notes, k.Notes)
	k.Attempts = attempts
	k.Notes = notes
	k.Copies = maps.Clone(k.Copies)
	return k
}

// withTransitionTimes sets the transition time of every record whose stage, state or epoch has changed.
func (k nodeWrightState) withTransitionTimes(before nodeWrightState, now time.Time) nodeWrightState {
	transitions := map[string]time.Time{}
	for _, r := range k.Host.Records {
		key := versionKey(r.Name, r.Version)
		prev, present := before.Host.Record(r.Name, r.Version)
		transitions[key] = now
		unchanged := prev.Stage == r.Stage && prev.State == r.State && prev.Epoch == r.Epoch
		if present && unchanged && !before.TransitionTimes[key].IsZero() {
			transitions[key] = before.TransitionTimes[key]
		}
	}
	k.TransitionTimes = transitions
	return k
}
