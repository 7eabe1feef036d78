package agent

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	healthFile = "health.json"
	// healthStoreFormat is the version of the on-disk format of health.Snapshot.
	healthStoreFormat = 1
	// minSaveInterval is the minimum time between two saves that are not urgent.
	minSaveInterval = 3 * time.Second
	// saveRetryInterval is the delay before a failed save is retried.
	saveRetryInterval = 30 * time.Second
	// saveWaitTimeout limits how long the report of a fault waits for the disk. After a timeout, no report waits until
	// the slow save has finished.
	saveWaitTimeout = 2 * time.Second
)

// healthStore persists the health engine's state in a file in the state directory. If a save fails, the snapshot stays
// in memory and the save is retried.
//
// After a crash the file holds the last saved snapshot, never a partial one. A changed verdict is saved immediately,
// and a fault is saved before it is reported, if the disk allows. Counters lag by at most minSaveInterval.
type healthStore struct {
	path                       string // empty disables persistence
	log                        *slog.Logger
	minInterval, retryInterval time.Duration
	waitTimeout                time.Duration // timeout of waitSaved
	wake, urgent               chan struct{}
	mu                         sync.Mutex
	latest                     *health.Snapshot // next snapshot to save, or nil
	queued, attempted          uint64           // number of snapshots queued, and number covered by a finished save attempt
	slow                       bool             // the current save has exceeded waitTimeout
	saved                      []byte           // current content of the file
	lastError                  string           // error of the last save
	loadErr                    error            // why the file could not be loaded; nil if it did not exist
	saveDone                   broadcaster      // fires after each save attempt
}

// openHealthStore loads the snapshot from stateDir. An empty stateDir disables persistence. An unusable file is renamed
// with the suffix .damaged, and an empty snapshot is returned.
func openHealthStore(stateDir string, log *slog.Logger) (*healthStore, health.Snapshot) {
	m := &healthStore{log: log, minInterval: minSaveInterval, retryInterval: saveRetryInterval, waitTimeout: saveWaitTimeout, wake: make(chan struct{}, 1), urgent: make(chan struct{}, 1)}
	if stateDir == "" {
		return m, health.Snapshot{}
	}
	m.path = filepath.Join(stateDir, healthFile)
	var restored health.Snapshot
	err := statefile.Read(m.path, healthStoreFormat, &restored)
	switch {
	case err == nil:
		m.saved, _ = json.Marshal(restored) // just decoded; an error would only cause one extra save
		return m, restored
	case !statefile.IsNotExist(err):
		m.loadErr = err
		m.moveAside(err)
	}
	return m, health.Snapshot{}
}

func (m *healthStore) moveAside(why error) {
	aside, err := statefile.SetAside(m.path)
	if err != nil {
		m.log.Warn("ignoring unusable check state, cannot move it aside", "error", why, "move", err)
		return
	}
	m.log.Warn("moved unusable check state aside", "error", why, "kept", aside)
}

// queue schedules a save of s. If urgent is true, the save skips the minimum interval. It does not block.
func (m *healthStore) queue(s health.Snapshot, urgent bool) {
	m.mu.Lock()
	m.latest = &s
	m.queued++
	m.mu.Unlock()
	trySend(m.wake)
	if urgent {
		trySend(m.urgent)
	}
}

// waitSaved blocks until all queued snapshots are saved or their save has failed. run must be running. It waits at most
// waitTimeout, and not at all if the current save has already exceeded that.
func (m *healthStore) waitSaved() {
	limit := time.NewTimer(m.waitTimeout)
	defer limit.Stop()
	for {
		saved := m.saveDone.wait()
		m.mu.Lock()
		settled := m.attempted == m.queued || m.slow
		m.mu.Unlock()
		if settled {
			return
		}
		select {
		case <-saved:
		case <-limit.C:
			m.mu.Lock()
			m.slow = true
			m.mu.Unlock()
			m.log.Warn("disk is slow, reporting fault before it is saved", "file", m.path)
		}
	}
}

func trySend(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// start starts saving in the background. end stops that and saves the last snapshot. Call it after the last call to
// queue.
func (m *healthStore) start() (end func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		m.run(stop)
	}()
	return func() {
		close(stop)
		<-ended
		m.save()
	}
}

// run saves queued snapshots until stop is closed.
func (m *healthStore) run(stop <-chan struct{}) {
	for {
		var again <-chan time.Time
		if m.lastError != "" {
			again = time.After(m.retryInterval)
		}
		select {
		case <-stop:
			return
		case <-m.wake:
		case <-again:
		}
		select {
		case <-m.urgent: // this save serves the urgent request
		default:
		}
		m.save()
		select {
		case <-stop:
			return
		case <-m.urgent:
			trySend(m.wake)
		case <-time.After(m.minInterval):
		}
	}
}

func (m *healthStore) save() {
	m.mu.Lock()
	latest, queued := m.latest, m.queued
	m.mu.Unlock()
	defer m.finishSave(queued)
	if latest == nil || m.path == "" {
		return
	}
	if err := m.write(latest); err != nil {
		if msg := err.Error(); msg != m.lastError {
			m.lastError = msg
			m.log.Warn("cannot save check state, retrying", "error", err)
		}
		return
	}
	if m.lastError != "" {
		m.lastError = ""
		m.log.Info("saving check state works again")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.latest == latest {
		m.latest = nil
	}
}

// finishSave records that a save attempt has covered the given number of snapshots, and wakes waitSaved.
func (m *healthStore) finishSave(queued uint64) {
	m.mu.Lock()
	m.attempted, m.slow = queued, false
	m.mu.Unlock()
	m.saveDone.notify()
}

// write replaces the file, unless its content is unchanged.
func (m *healthStore) write(s *health.Snapshot) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if bytes.Equal(raw, m.saved) {
		return nil
	}
	if err := statefile.Write(m.path, healthStoreFormat, json.RawMessage(raw)); err != nil {
		return err
	}
	m.saved = raw
	return nil
}
