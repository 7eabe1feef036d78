package kmsg

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ring is a fake kernel log that keeps the most recent records. Like the device, each of its sources returns one record
// per read.
type ring struct {
	t        testing.TB
	mu       sync.Mutex
	records  []string
	from     uint64 // sequence number of the first record
	capacity int
	open     []*ringSource
	fail     error // returned when a source is opened
}

func newRing(t testing.TB, most int) *ring { return &ring{t: t, capacity: most} }

func (r *ring) write(texts ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, text := range texts {
		r.records = append(r.records, text)
		if len(r.records) > r.capacity {
			r.records, r.from = r.records[1:], r.from+1
		}
	}
	for _, s := range r.open {
		select {
		case s.more <- struct{}{}:
		default:
		}
	}
}

func (r *ring) source() (source, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fail != nil {
		return nil, r.fail
	}
	s := &ringSource{ring: r, at: r.from, more: make(chan struct{}, 1), stop: make(chan struct{}, 1), broken: make(chan error, 1)}
	r.open = append(r.open, s)
	return s, nil
}

type ringSource struct {
	ring   *ring
	at     uint64
	more   chan struct{}
	stop   chan struct{}
	broken chan error
}

func (s *ringSource) next(wait bool) (line, error) {
	for {
		select {
		case <-s.stop:
			return line{}, errInterrupted
		case err := <-s.broken:
			return line{}, err
		default:
		}
		s.ring.mu.Lock()
		r := s.ring
		switch end := r.from + uint64(len(r.records)); {
		case s.at < r.from:
			s.at = r.from
			r.mu.Unlock()
			return line{}, errOverrun
		case s.at < end:
			text := r.records[s.at-r.from]
			s.at++
			r.mu.Unlock()
			return parseDevice(fmt.Appendf(nil, "4,%d,%d,-;%s\n", s.at-1, s.at*1000, text))
		}
		r.mu.Unlock()
		if !wait {
			return line{}, errNoRecord
		}
		select {
		case <-s.more:
		case <-s.stop:
			return line{}, errInterrupted
		case err := <-s.broken:
			return line{}, err
		}
	}
}

func (s *ringSource) rewind() error {
	s.ring.mu.Lock()
	defer s.ring.mu.Unlock()
	s.at = s.ring.from
	return nil
}

func (s *ringSource) interrupt() {
	select {
	case s.stop <- struct{}{}:
	default:
	}
}

func (s *ringSource) numbered() bool { return true }
func (s *ringSource) Close() error   { return nil }

// recorder is a follower that stores the texts it receives.
type recorder struct {
	mu        sync.Mutex
	texts     []string
	gaps      int
	stateless bool // HandleRecord reports no state change
	updated   chan struct{}
}

func newRecorder() *recorder { return &recorder{updated: make(chan struct{}, 1)} }

func (n *recorder) HandleRecord(r Record) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.texts = append(n.texts, strings.Clone(r.Text))
	n.notify()
	return !n.stateless
}

func (n *recorder) HandleLoss(time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gaps++
	n.notify()
	return true
}

func (n *recorder) notify() {
	select {
	case n.updated <- struct{}{}:
	default:
	}
}

func (n *recorder) MarshalState() (json.RawMessage, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return json.Marshal(n.texts)
}

func (n *recorder) UnmarshalState(kept json.RawMessage) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return json.Unmarshal(kept, &n.texts)
}

// awaitTexts waits until the follower has received exactly these texts.
func (n *recorder) awaitTexts(t testing.TB, want ...string) {
	t.Helper()
	limit := time.After(time.Minute)
	for {
		n.mu.Lock()
		texts := slices.Clone(n.texts)
		n.mu.Unlock()
		if slices.Equal(texts, want) {
			return
		}
		select {
		case <-n.updated:
		case <-limit:
			t.Fatalf("got %q, want %q", texts, want)
		}
	}
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// newSocketDevice returns a device backed by a socket, which returns one record per read.
func newSocketDevice(t testing.TB) (d *device, write int) {
	t.Helper()
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.SetNonblock(ends[0], true); err != nil {
		t.Fatal(err)
	}
	if d, err = openDevice(os.NewFile(uintptr(ends[0]), "records")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(ends[1]) })
	return d, ends[1]
}
