// Package inventory infers how much hardware a host should have, from the design of its boards and from earlier boots.
//
// The agent stores the highest count that each check has seen. An operator accepts a lower count by writing a second
// file, so that neither file has two writers. Both are ignored on another host; see identity.Host.Continues.
// It also stores which disks hold the node's own filesystems, and which DRA drivers have run. The package does not depend on any check.
package inventory

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"uuid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	seenFile      = "inventory.json"
	acceptedFile  = "inventory-accepted.json"
	formatVersion = 1
)

// AcceptCommand is the advice for a fault that an inferred expectation causes.
var AcceptCommand = reasons.Agent.Run("if this is intended", "inventory accept")

// AcceptHint is AcceptCommand as a clause of a message.
const AcceptHint = "if this is intended, run: nodeagent inventory accept"

// owner is the host that a record applies to.
type owner struct {
	Host *identity.Host `json:"host,omitempty"`
	// Machine is the UUID and the product name. It is only read, from files that have no Host.
	Machine string `json:"machine,omitempty"`
}

// machineOf returns what owner.Machine has for a host.
func machineOf(host *hostfs.Root) string {
	var parts []string
	for _, name := range []string{"product_uuid", "product_name"} {
		content, _ := host.ReadFile("/sys/class/dmi/id/" + name) // not every host has DMI
		parts = append(parts, strings.TrimSpace(string(content)))
	}
	return strings.Join(parts, " ")
}

func (s *Store) continues(earlier owner) bool {
	if earlier.Host == nil {
		return s.machine == earlier.Machine
	}
	return s.seen.Host.Continues(*earlier.Host)
}

// record is the content of either file.
type record struct {
	owner
	// Acceptance identifies the acceptance that the counts start from. It is empty if there was none.
	Acceptance string `json:"acceptance,omitempty"`
	// Counts holds the highest count of each kind of hardware.
	Counts map[string]int `json:"counts"`
	// Accepted holds the kinds whose count an operator has accepted, so that the board's design no longer applies.
	Accepted map[string]bool `json:"accepted,omitempty"`
	// Names holds the devices of each kind, from when the host last had the highest count.
	Names map[string][]string `json:"names,omitempty"`
	// Drivers and Filesystems are only in the agent's file.
	Drivers     []string     `json:"drivers,omitempty"`
	Filesystems []Filesystem `json:"filesystems,omitempty"`
}

// Store holds the expectations of a host. A nil Store has no history. It is safe for concurrent use.
type Store struct {
	dir string
	// machine is the result of machineOf.
	machine string
	// log is nil if the Store does not write.
	log *slog.Logger

	mu   sync.Mutex
	seen record
	// current holds the latest count of each kind.
	current map[string]int

	// shortagesMu guards shortages, which are keyed by Devices.Name. Unlike mu, it is never held during I/O.
	shortagesMu sync.Mutex
	shortages   map[string]health.Shortage
}

// Read returns the expectations in a state directory, for a process other than the agent. It never changes them. An
// unreadable file counts as empty.
func Read(dir string, host *hostfs.Root) *Store {
	s := &Store{dir: dir, machine: machineOf(host), current: map[string]int{}}
	s.seen = record{Host: new(identity.Read(host)), Counts: map[string]int{}}
	if stored, ok := s.read(seenFile); ok {
		s.seen = stored
	}
	return s
}

// Open is like Read, but the Store saves higher counts.
func Open(dir string, host *hostfs.Root, log *slog.Logger) *Store {
	s := Read(dir, host)
	s.log = log
	if len(s.seen.Counts) > 0 {
		s.save() // the identity of the host may have changed
	}
	return s
}

func (s *Store) read(file string) (r record, ok bool) {
	if s.dir == "" { // it replays a recording
		return r, false
	}
	err := statefile.Read(filepath.Join(s.dir, file), formatVersion, &r)
	ok = err == nil && s.continues(r.owner) && r.Counts != nil
	r.owner = s.seen.owner
	return r, ok
}

// Expect records how many of a kind of hardware the host has, and returns how many it should have. byDesign is the
// number that the board implies, or 0.
func (s *Store) Expect(kind string, have, byDesign int) int {
	if s == nil {
		return max(have, byDesign)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if max(have, byDesign, s.seen.Counts[kind]) > 0 {
		s.current[kind] = have
	}
	changed := false
	if have < max(s.seen.Counts[kind], byDesign) {
		if accepted, ok := s.read(acceptedFile); ok && accepted.Acceptance != s.seen.Acceptance {
			accepted.Drivers = s.seen.Drivers
			accepted.Filesystems = s.seen.Filesystems
			s.seen = accepted
			changed = true
		}
	}
	if have > s.seen.Counts[kind] {
		s.seen.Counts[kind], changed = have, true
	}
	if changed {
		s.save()
	}
	if s.seen.Accepted[kind] {
		return s.seen.Counts[kind]
	}
	return max(s.seen.Counts[kind], byDesign)
}

// ExpectNamed is Expect for devices with names. It also returns those that the host has lost, unless others were renamed.
func (s *Store) ExpectNamed(kind string, present []string, byDesign int) (want int, lost []string) {
	want = s.Expect(kind, len(present), byDesign)
	if s == nil {
		return want, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.seen.Names[kind]
	if len(present) < s.seen.Counts[kind] {
		lost = slices.DeleteFunc(slices.Clone(known), func(name string) bool { return slices.Contains(present, name) })
		if len(lost) != len(known)-len(present) {
			return want, nil
		}
		return want, lost
	}
	if sorted := slices.Sorted(slices.Values(present)); !slices.Equal(known, sorted) {
		if s.seen.Names == nil {
			s.seen.Names = map[string][]string{}
		}
		s.seen.Names[kind] = sorted
		s.save()
	}
	return want, nil
}

// Names returns the devices of a kind from when the host last had the most; see ExpectNamed.
func (s *Store) Names(kind string) []string {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.seen.Names[kind])
}

func (s *Store) save() {
	if s.log == nil {
		return
	}
	if err := statefile.Write(filepath.Join(s.dir, seenFile), formatVersion, s.seen); err != nil {
		s.log.Warn("cannot save hardware inventory", "error", err)
	}
}

// Accept makes the counts that were last passed to Expect the expected ones, and returns them.
func (s *Store) Accept() (map[string]int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.current) == 0 {
		return nil, errors.New("this host has no GPUs or InfiniBand ports, and no record of any")
	}
	accepted := record{owner: s.seen.owner, Acceptance: uuid.New().String(), Counts: maps.Clone(s.current), Accepted: map[string]bool{}}
	for kind := range s.current {
		accepted.Accepted[kind] = true
	}
	if err := statefile.Write(filepath.Join(s.dir, acceptedFile), formatVersion, accepted); err != nil {
		return nil, fmt.Errorf("write accepted inventory: %w", err)
	}
	return accepted.Counts, nil
}
