package kmsg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

func follow(t *testing.T, l *Log, key string, texts ...string) (*recorder, *Subscription) {
	t.Helper()
	n := newRecorder()
	f := l.Follow(key, Filter{Texts: texts}, n)
	if err := f.WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n, f
}

func TestFollowersReceiveMatchingRecords(t *testing.T) {
	r := newRing(t, 100)
	r.write("disk sda failed", "nothing", "card eth0 failed")
	l := newLog(r.source, discardLogger())
	defer l.Close()
	disks, _ := follow(t, l, "disks", "disk ")
	disks.awaitTexts(t, "disk sda failed")
	all, sub := follow(t, l, "all")
	all.awaitTexts(t, "disk sda failed", "nothing", "card eth0 failed")
	r.write("disk sdb failed", "other")
	disks.awaitTexts(t, "disk sda failed", "disk sdb failed")
	all.awaitTexts(t, "disk sda failed", "nothing", "card eth0 failed", "disk sdb failed", "other")
	sub.Cancel()
	cards, _ := follow(t, l, "cards", "card ")
	cards.awaitTexts(t, "card eth0 failed")
	r.write("card eth1 failed")
	cards.awaitTexts(t, "card eth0 failed", "card eth1 failed")
	disks.awaitTexts(t, "disk sda failed", "disk sdb failed")
	all.awaitTexts(t, "disk sda failed", "nothing", "card eth0 failed", "disk sdb failed", "other")
}

func TestProcessRecordsAreOptIn(t *testing.T) {
	d, write := newSocketDevice(t)
	l := newLog(func() (source, error) { return unseekable{d}, nil }, discardLogger())
	defer l.Close()
	strict, open := newRecorder(), newRecorder()
	l.Follow("strict", Filter{Texts: []string{"failed"}}, strict)
	l.Follow("open", Filter{Texts: []string{"failed"}, Processes: true}, open)
	send(t, write, "12,1,1,-;disk failed from a process\n")
	send(t, write, "4,2,2,-;disk failed\n")
	open.awaitTexts(t, "disk failed from a process", "disk failed")
	strict.awaitTexts(t, "disk failed")
}

func TestRestartResumesFromSavedPosition(t *testing.T) {
	r, file := newRing(t, 5), filepath.Join(t.TempDir(), "kernel-log.json")
	start := func(boot string) (*recorder, *Log) {
		l := newLog(r.source, discardLogger())
		l.PersistTo(file, boot)
		n, _ := follow(t, l, "disks", "disk ")
		return n, l
	}
	r.write("disk sda failed", "nothing")
	n, l := start("boot 1")
	n.awaitTexts(t, "disk sda failed")
	l.Close()

	r.write("disk sdb failed")
	n, l = start("boot 1")
	n.awaitTexts(t, "disk sda failed", "disk sdb failed") // no duplicates
	l.Close()
	if n.gaps != 0 || l.LostRecords() != 0 {
		t.Errorf("got %d gaps and %d lost records", n.gaps, l.LostRecords())
	}

	// Records overwritten between two runs are reported as lost, and the earlier state is kept.
	r.write("a", "b", "disk sdc failed", "c", "d", "e", "f")
	n, l = start("boot 1")
	n.awaitTexts(t, "disk sda failed", "disk sdb failed", "disk sdc failed")
	l.Close()
	if n.gaps != 1 || l.LostRecords() != 2 {
		t.Errorf("got %d gaps and %d lost records", n.gaps, l.LostRecords())
	}

	// State from another boot is discarded.
	n, l = start("boot 2")
	n.awaitTexts(t, "disk sdc failed")
	l.Close()
}

// countingFollower counts records and calls of MarshalState.
type countingFollower struct{ records, saves int }

func (s *countingFollower) HandleRecord(Record) bool      { s.records++; return true }
func (s *countingFollower) HandleLoss(time.Duration) bool { return true }
func (s *countingFollower) MarshalState() (json.RawMessage, error) {
	s.saves++
	return json.RawMessage(`"state"`), nil
}
func (s *countingFollower) UnmarshalState(json.RawMessage) error { return nil }

// During a log storm, state is saved periodically and not for every record.
func TestStateSavesAreRateLimited(t *testing.T) {
	const records = 100_000
	r, s := newRing(t, records), &countingFollower{}
	for n := range records {
		r.write(fmt.Sprintf("I/O error, dev sd%d", n))
	}
	l := newLog(r.source, discardLogger())
	l.PersistTo(filepath.Join(t.TempDir(), "kernel-log.json"), "boot")
	startedAt := time.Now()
	if err := l.Follow("disks", Filter{Texts: []string{"I/O error, dev "}}, s).WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.Close()
	if most := 2 + int(time.Since(startedAt)/time.Second); s.records != records || s.saves == 0 || s.saves > most {
		t.Errorf("got %d records and %d saves, want all records and at most %d saves", s.records, s.saves, most)
	}
}

// When the store is full, the entry with the oldest position is evicted, unless its follower is active.
func TestOldestUnusedStateIsEvicted(t *testing.T) {
	tier.Integration(t)
	r, file := newRing(t, 10), filepath.Join(t.TempDir(), "kernel-log.json")
	r.write("one")
	l := newLog(r.source, discardLogger())
	l.PersistTo(file, "boot")
	follow(t, l, "stays")
	for n := range maxSavedFollowers + 10 {
		r.write("more")
		_, f := follow(t, l, fmt.Sprint("passes ", n))
		f.Cancel()
	}
	l.Close()
	again := newLog(r.source, discardLogger())
	again.PersistTo(file, "boot")
	defer again.Close()
	for key, want := range map[string]bool{"stays": true, "passes 0": false, fmt.Sprint("passes ", maxSavedFollowers+9): true} {
		if _, is := again.store.followers[key]; is != want {
			t.Errorf("%s: saved = %t", key, is)
		}
	}
	if len(again.store.followers) > maxSavedFollowers {
		t.Errorf("%d followers are saved, want at most maxSavedFollowers", len(again.store.followers))
	}
}

func TestOverwrittenRecordsAreCounted(t *testing.T) {
	r := newRing(t, 3)
	r.write("one")
	l := newLog(r.source, discardLogger())
	defer l.Close()
	n, _ := follow(t, l, "all")
	n.awaitTexts(t, "one")
	r.mu.Lock() // simulate a storm while the reader is stalled
	r.records, r.from = []string{"nine", "ten"}, 8
	r.mu.Unlock()
	r.write("eleven")
	n.awaitTexts(t, "one", "nine", "ten", "eleven")
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.gaps != 1 || l.LostRecords() != 7 {
		t.Errorf("got %d gaps and %d lost records", n.gaps, l.LostRecords())
	}
}

func TestFailedSourceIsReopened(t *testing.T) {
	r := newRing(t, 100)
	r.write("one")
	l := newLog(r.source, discardLogger())
	defer l.Close()
	n, f := follow(t, l, "all")
	n.awaitTexts(t, "one")
	r.open[0].broken <- errors.New("the device is gone")
	for f.WaitCaughtUp(t.Context()) == nil { // until the reader notices the failure
		runtime.Gosched()
	}
	r.write("two")
	n.awaitTexts(t, "one", "two") // after the backoff of one second
	if err := f.WaitCaughtUp(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestWaitCaughtUpReturnsOpenError(t *testing.T) {
	r := newRing(t, 100)
	r.fail = fmt.Errorf("%w: there is none", ErrNoLog)
	l := newLog(r.source, discardLogger())
	f := l.Follow("all", Filter{}, newRecorder())
	if err := f.WaitCaughtUp(t.Context()); !errors.Is(err, ErrNoLog) {
		t.Errorf("%v", err)
	}
	ended := make(chan struct{})
	go func() { l.Close(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(30 * time.Second):
		t.Error("Close waits for the next retry")
	}
	hung := newLog(func() (source, error) { select {} }, discardLogger())
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := hung.Follow("all", Filter{}, newRecorder()).WaitCaughtUp(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%v", err)
	}
}

func TestNoRecordsAfterCancel(t *testing.T) {
	r := newRing(t, 100)
	l := newLog(r.source, discardLogger())
	defer l.Close()
	for range 50 {
		n, f := follow(t, l, "all")
		f.Cancel()
		f.Cancel()
		n.mu.Lock()
		received := len(n.texts)
		n.mu.Unlock()
		r.write("one")
		other, sub := follow(t, l, "other")
		other.mu.Lock()
		other.mu.Unlock() //nolint:staticcheck // a record for n would have been delivered together with those for other
		sub.Cancel()
		if len(n.texts) != received {
			t.Fatalf("%q", n.texts)
		}
	}
}
