package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/backoff"
)

const (
	// debounceDelay is how long changes are collected before a write.
	debounceDelay = time.Second
	// pollInterval is how often the server checks for changes that cause no notification.
	pollInterval = 10 * time.Second
	// rewriteAfter is the age at which an unchanged file is rewritten, so that its timestamp shows that the agent is
	// running.
	rewriteAfter = time.Minute
	// fileMode makes the status file world-readable.
	fileMode = 0o644
)

// runStatusFile keeps the status file up to date until ctx is canceled. A failed write is retried at the next update,
// and each distinct error is logged once. At shutdown the file remains, with the final status and EndedAt set.
func (s *Server) runStatusFile(ctx context.Context) {
	if s.o.Socket != "" {
		select {
		case <-ctx.Done():
		case <-s.socketAttempted:
		}
	}
	k := statusWriter{server: s}
	k.update(s.Status())
	for {
		select {
		case <-ctx.Done():
			last := s.Status()
			last.EndedAt = last.ReportedAt
			k.update(last)
			return
		case <-time.After(backoff.UntilAligned(pollInterval)):
		case <-s.o.Store.changed:
			backoff.Sleep(ctx, debounceDelay)
		}
		k.update(s.Status())
	}
}

// statusWriter writes the status file and remembers its content.
type statusWriter struct {
	server    *Server
	written   api.Status
	writtenAt time.Time
	lastErr   string
}

// update writes the file if the status has changed, the file is old, or the last write failed.
func (k *statusWriter) update(now api.Status) {
	if k.server.socketTaken.Load() {
		return
	}
	log := k.server.o.Log
	if !k.writtenAt.IsZero() && k.lastErr == "" && time.Since(k.writtenAt) < rewriteAfter && equalIgnoringTimes(now, k.written) {
		return
	}
	err := writeStatus(k.server.o.StatusFile, now)
	switch {
	case err != nil && err.Error() != k.lastErr:
		log.Warn("cannot write status file, retrying", "error", err)
	case err == nil && k.lastErr != "":
		log.Info("status file is writable again", "statusFile", k.server.o.StatusFile)
	}
	k.written, k.writtenAt, k.lastErr = now, time.Now(), text(err)
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// equalIgnoringTimes reports whether two statuses differ only in the times that change with every check run or Lease
// renewal.
func equalIgnoringTimes(a, b api.Status) bool {
	return reflect.DeepEqual(withoutTimes(a), withoutTimes(b))
}

func withoutTimes(s api.Status) api.Status {
	s.ReportedAt = time.Time{}
	checks := make([]api.Check, len(s.Health.Checks))
	for i, c := range s.Health.Checks {
		c.LastRun, c.TookSeconds = time.Time{}, 0
		checks[i] = c
	}
	s.Health.Checks = checks
	if s.Cluster != nil {
		c := *s.Cluster
		c.Lease.RenewedAt = time.Time{}
		s.Cluster = &c
	}
	return s
}

// withoutSerials removes the serial numbers, because Linux shows those of the system and the cards only to root.
func withoutSerials(s api.Status) api.Status {
	s.Health.Faults = slices.Clone(s.Health.Faults)
	for i := range s.Health.Faults {
		s.Health.Faults[i].Serial = ""
	}
	if s.Hardware == nil {
		return s
	}
	s.Hardware = s.Hardware.DeepCopy()
	s.Hardware.System.Serial = ""
	s.Hardware.Location.Chassis = ""
	for _, d := range fettlev1alpha1.DevicesIn(s.Hardware.GPUs, s.Hardware.RDMACards, s.Hardware.Disks) {
		d.Serial = ""
	}
	return s
}

// writeStatus replaces the file atomically. It does not sync, because the content is obsolete after a reboot.
func writeStatus(path string, s api.Status) (err error) {
	body, err := encode(withoutSerials(s))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("create status file directory: %w", err)
	}
	temporary := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".tmp")
	defer func() {
		if err != nil {
			_ = os.Remove(temporary) // free the space on a full disk
		}
	}()
	if err := writeWorldReadable(temporary, body); err != nil {
		return fmt.Errorf("write status file: %w", err)
	}
	if err := os.Rename(temporary, path); err != nil {
		return fmt.Errorf("rename status file: %w", err)
	}
	return nil
}

func writeWorldReadable(path string, body []byte) (err error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Chmod(fileMode); err != nil { // override the umask
		return err
	}
	_, err = f.Write(body)
	return err
}
