package runner

import (
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// The methods in this file are the part of the state that a running attempt can use.

func (m *stateStore) Attempt(nodeWright, name string) (execute.Attempt, bool) {
	a, present := m.get(nodeWright).Attempts[name]
	return a, present
}

func (m *stateStore) SetAttempt(nodeWright string, a execute.Attempt) error {
	return m.update(nodeWright, func(k nodeWrightState) nodeWrightState {
		k.Attempts[a.Task.Name] = a
		return k
	})
}

func (m *stateStore) Copy(nodeWright, name, version string) (execute.PackageCopy, bool) {
	c, present := m.get(nodeWright).Copies[versionKey(name, version)]
	return c, present
}

// SetCopy records a package directory and its image, so that both are kept while the package is on the host.
func (m *stateStore) SetCopy(nodeWright string, c execute.PackageCopy) error {
	key := versionKey(c.Resource.Package, c.Resource.Version)
	if m.get(nodeWright).Copies[key] == c {
		return nil
	}
	return m.update(nodeWright, func(k nodeWrightState) nodeWrightState {
		if k.Copies == nil {
			k.Copies = map[string]execute.PackageCopy{}
		}
		k.Copies[key] = c
		return k
	})
}

func (m *stateStore) HasHigherVersion(nodeWright, name, version string) bool {
	k := m.get(nodeWright)
	for _, c := range k.Copies { // a version whose upgrade has failed loses its record first
		if c.Resource.Package == name && stages.CompareVersions(c.Resource.Version, version) > 0 {
			return true
		}
	}
	return slices.ContainsFunc(k.Host.RecordsOf(name), func(r stages.Record) bool { return stages.CompareVersions(r.Version, version) > 0 })
}

func (m *stateStore) Note(nodeWright, name string) execute.Note { return m.get(nodeWright).Notes[name] }

func (m *stateStore) SetNote(nodeWright, name string, n execute.Note) error {
	return m.update(nodeWright, func(k nodeWrightState) nodeWrightState {
		k.Notes[name] = n
		return k
	})
}

func (m *stateStore) ClearNote(nodeWright, name string) error {
	return m.update(nodeWright, func(k nodeWrightState) nodeWrightState {
		delete(k.Notes, name)
		return k
	})
}

func (m *stateStore) Interruption(nodeWright string) *stages.Interruption {
	return m.get(nodeWright).Host.Interruption
}

// LiveAttemptIDs returns the IDs of all attempts in progress.
func (m *stateStore) LiveAttemptIDs() map[string]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	live := maps.Clone(m.rechecks)
	for _, k := range m.states {
		for _, a := range k.Attempts {
			live[a.ID(k.UID)] = true
		}
	}
	return live
}

// SetRecheckLive sets whether a recheck, which is not stored, counts as a live attempt.
func (m *stateStore) SetRecheckLive(attemptID string, live bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if live {
		m.rechecks[attemptID] = true
	} else {
		delete(m.rechecks, attemptID)
	}
}
