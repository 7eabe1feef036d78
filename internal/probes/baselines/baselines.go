// Package baselines persists what checks have observed on the host, such as the GPUs that were present, the active
// links and counter values. Checks compare later observations with these baselines.
//
// Baselines survive an agent restart, so that a restart does not hide a fault. They are discarded on reboot, so that
// hardware that was removed on purpose is not reported as missing; see LoadPreviousBoot for the exception.
// The package does not depend on any check.
package baselines

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"maps"
	"sync"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// formatVersion is the version of the file format.
const formatVersion = 1

// fileContent is the content of the baselines file. After a crash it may be a few seconds out of date.
type fileContent struct {
	// BootID identifies the boot in which the baselines were recorded. They are invalid in any other boot.
	BootID string `json:"bootID"`
	// Seen maps a check name to its baseline, in a format that the check defines.
	Seen map[string]json.RawMessage `json:"seen"`
}

// Store holds the baselines of all checks. A nil Store is valid and stores nothing. It is safe for concurrent use.
type Store struct {
	log    *slog.Logger
	writer *statefile.DeferredWriter
	// previous has the baselines that Open found from another boot. They are not saved again.
	previous map[string]json.RawMessage

	mu     sync.Mutex
	values map[string]json.RawMessage
}

// Open loads the baselines of the current boot from path. An unreadable file is logged and treated as empty.
func Open(path, bootID string, log *slog.Logger) *Store {
	s := &Store{log: log, values: map[string]json.RawMessage{}}
	s.writer = statefile.NewDeferredWriter(path, formatVersion, func() any {
		s.mu.Lock()
		defer s.mu.Unlock()
		return fileContent{BootID: bootID, Seen: maps.Clone(s.values)}
	}, func(err error) {
		log.Warn("failed to save check baselines", "error", err)
	})
	var found fileContent
	switch err := statefile.Read(path, formatVersion, &found); {
	case err == nil && found.BootID == bootID && found.Seen != nil:
		s.values = found.Seen
	case err == nil:
		s.previous = found.Seen
	case !statefile.IsNotExist(err):
		log.Warn("ignoring unreadable check baselines", "error", err)
	}
	return s
}

// Load decodes a check's baseline into value, which must point to the type passed to Save. It leaves value unchanged if
// there is no baseline.
func (s *Store) Load(check string, value any) {
	if s == nil {
		return
	}
	s.mu.Lock()
	raw := s.values[check]
	s.mu.Unlock()
	s.decode(check, raw, value)
}

// LoadPreviousBoot is Load for the baseline from before a reboot. Only the first agent of a boot has it.
func (s *Store) LoadPreviousBoot(check string, value any) {
	if s != nil {
		s.decode(check, s.previous[check], value)
	}
}

func (s *Store) decode(check string, raw json.RawMessage, value any) {
	if raw == nil {
		return
	}
	if err := json.Unmarshal(raw, value); err != nil {
		s.log.Warn("ignoring invalid check baseline", "check", check, "error", err)
	}
}

// Save stores a check's baseline as JSON. The file is written asynchronously, and only if the baseline changed.
func (s *Store) Save(check string, value any) {
	if s == nil {
		return
	}
	raw, err := json.Marshal(value)
	if err != nil {
		s.log.Warn("failed to encode check baseline", "check", check, "error", err)
		return
	}
	s.mu.Lock()
	changed := !bytes.Equal(raw, s.values[check])
	s.values[check] = raw
	s.mu.Unlock()
	if changed {
		s.writer.Changed()
	}
}

// Close flushes pending changes to disk.
func (s *Store) Close() {
	if s != nil {
		s.writer.Close()
	}
}
