package agent

import (
	"bufio"
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/lines"
	"github.com/fettle-dev/fettle/test/tier"
)

// latchedAt returns a snapshot in which check "a" is latched with n as its message.
func latchedAt(n int) health.Snapshot {
	e := health.NewEngine([]health.Check{{Name: "a", Condition: "x/A", Clearing: health.ClearByReboot}})
	e.Restore(health.Snapshot{}, health.Boot{ID: "boot"}, time.Unix(0, 0))
	e.Observe("a", health.Result{Verdict: health.Fatal, Reason: "Broken", Message: strconv.Itoa(n)}, time.Unix(int64(n), 0))
	return e.Snapshot()
}

func openFastStore(dir string, log *slog.Logger) (*healthStore, health.Snapshot) {
	m, restored := openHealthStore(dir, log)
	m.minInterval, m.retryInterval = time.Millisecond, 10*time.Millisecond
	return m, restored
}

func numberIn(s health.Snapshot) int {
	if len(s.Checks) != 1 || s.Checks[0].Latch == nil {
		return -1
	}
	n, err := strconv.Atoi(s.Checks[0].Latch.Message)
	if err != nil {
		return -1
	}
	return n
}

// If FETTLE_TEST_MEMORY is set, the test binary saves snapshots in a loop and prints the number of each saved one.
func init() {
	if dir := os.Getenv("FETTLE_TEST_MEMORY"); dir != "" {
		m, restored := openFastStore(dir, slog.New(slog.DiscardHandler))
		for n := max(numberIn(restored), 0) + 1; ; n++ {
			m.queue(latchedAt(n), false)
			m.save()
			if m.lastError != "" {
				fmt.Println(m.lastError)
				os.Exit(1)
			}
			fmt.Println(n)
		}
	}
}

func TestHealthStoreSurvivesKill(t *testing.T) {
	tier.Integration(t)
	dir := t.TempDir()
	saved := 0
	for round := range tier.Scale(17, 50) {
		child := exec.Command(os.Args[0])
		child.Env = append(os.Environ(), "FETTLE_TEST_MEMORY="+dir)
		out, err := child.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		// Kill the child while it is saving, one save later in each round.
		lines := bufio.NewScanner(out)
		for line := 0; line <= round%17 && lines.Scan(); line++ {
			if saved, err = strconv.Atoi(lines.Text()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Duration(round*37) * time.Microsecond) // spreads the kills over the steps of a save
		if err := child.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for lines.Scan() { // read the output from before the kill
			if saved, err = strconv.Atoi(lines.Text()); err != nil {
				t.Fatal(err)
			}
		}
		_ = child.Wait() // killed
		var log bytes.Buffer
		_, restored := openHealthStore(dir, slog.New(slog.NewTextHandler(&log, nil)))
		if got := numberIn(restored); got < saved || got > saved+1 || saved == 0 {
			t.Fatalf("round %d: saved %d, but loaded %d: %+v\n%s", round, saved, got, restored, log.String())
		}
	}
}

func TestHealthStoreMovesUnusableFileAside(t *testing.T) {
	for _, tc := range []struct {
		name  string
		leave func(t *testing.T, path string)
		aside bool
	}{
		{name: "nothing", leave: func(*testing.T, string) {}},
		{name: "truncated file", leave: func(t *testing.T, path string) { write(t, path, `{"format":1,"sha256":"`) }, aside: true},
		{name: "empty file", leave: func(t *testing.T, path string) { write(t, path, "") }, aside: true},
		{name: "newer format", leave: func(t *testing.T, path string) {
			if err := statefile.Write(path, healthStoreFormat+1, map[string]string{"new": "form"}); err != nil {
				t.Fatal(err)
			}
		}, aside: true},
		{name: "wrong JSON type", leave: func(t *testing.T, path string) {
			if err := statefile.Write(path, healthStoreFormat, []int{1}); err != nil {
				t.Fatal(err)
			}
		}, aside: true},
		{name: "directory instead of a file", leave: func(t *testing.T, path string) {
			if err := os.Mkdir(path, 0o700); err != nil {
				t.Fatal(err)
			}
		}, aside: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "health.json")
			tc.leave(t, path)
			var log bytes.Buffer
			m, restored := openFastStore(dir, slog.New(slog.NewTextHandler(&log, nil)))
			if len(restored.Checks) != 0 || restored.BootID != "" {
				t.Errorf("loaded %+v, want an empty snapshot", restored)
			}
			if _, err := os.Stat(path + ".damaged"); (err == nil) != tc.aside || (log.Len() > 0) != tc.aside {
				t.Errorf("moved aside: %v; log: %s", err, log.String())
			}
			m.queue(latchedAt(7), false)
			m.save()
			if _, again := openHealthStore(dir, slog.New(slog.DiscardHandler)); numberIn(again) != 7 {
				t.Errorf("after a save: loaded %+v, want snapshot 7", again)
			}
		})
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// An unwritable directory is logged once and has no other effect. The latest snapshot is saved when it becomes
// writable.
func TestHealthStoreRetriesOnUnwritableDisk(t *testing.T) {
	tier.Root(t)
	for _, tc := range []struct {
		name              string
		breakDisk, repair func(t *testing.T, dir string)
	}{
		{
			name: "full",
			breakDisk: func(t *testing.T, dir string) {
				f, err := os.Create(filepath.Join(dir, "filler"))
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				for piece := make([]byte, 4096); err == nil; _, err = f.Write(piece) {
				}
			},
			repair: func(t *testing.T, dir string) {
				if err := os.Remove(filepath.Join(dir, "filler")); err != nil {
					t.Fatal(err)
				}
			},
		},
		{
			name:      "read-only",
			breakDisk: func(t *testing.T, dir string) { remount(t, dir, unix.MS_RDONLY) },
			repair:    func(t *testing.T, dir string) { remount(t, dir, 0) },
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
				t.Fatalf("mount tmpfs (requires root): %v", err)
			}
			t.Cleanup(func() {
				if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
			log := &sharedLog{}
			m, _ := openFastStore(dir, slog.New(slog.NewTextHandler(log, nil)))
			end := m.start()
			m.queue(latchedAt(1), false)
			await.That(t, "the first save", func() bool { return savedNumber(dir) == 1 })
			tc.breakDisk(t, dir)
			m.queue(latchedAt(2), false)
			await.That(t, "the failed save is logged", func() bool { return strings.Contains(log.String(), "cannot save check state") })
			for n := 3; n < 20; n++ {
				m.queue(latchedAt(n), false)
				time.Sleep(2 * time.Millisecond)
			}
			if got := savedNumber(dir); got != 1 {
				t.Errorf("after failed saves the file has snapshot %d, want 1", got)
			}
			tc.repair(t, dir)
			await.That(t, "the latest snapshot is saved by a retry", func() bool { return savedNumber(dir) == 19 })
			end()
			if n := strings.Count(log.String(), "\n"); n != 2 || !strings.Contains(log.String(), "saving check state works again") {
				t.Errorf("got %d log lines, want 2:\n%s", n, log.String())
			}
		})
	}
}

// sharedLog is written to by one goroutine and read by another.
type sharedLog struct{ lines.Log }

func remount(t *testing.T, dir string, flags uintptr) {
	t.Helper()
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|flags, "size=64k"); err != nil {
		t.Fatal(err)
	}
}

func savedNumber(dir string) int {
	var s health.Snapshot
	if err := statefile.Read(filepath.Join(dir, "health.json"), healthStoreFormat, &s); err != nil {
		return -1
	}
	return numberIn(s)
}

func TestHealthStoreSkipsUnchangedSnapshot(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "health.json")
	m, _ := openFastStore(dir, slog.New(slog.DiscardHandler))
	m.queue(latchedAt(1), false)
	m.save()
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	m.queue(latchedAt(1), false)
	m.save()
	m, restored := openFastStore(dir, slog.New(slog.DiscardHandler))
	m.queue(restored, false)
	m.save()
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) {
		t.Errorf("the same content was written again (%v)", err)
	}
	m.queue(latchedAt(2), false)
	m.save()
	if got := savedNumber(dir); got != 2 {
		t.Errorf("got snapshot %d, want 2", got)
	}
}

func TestHealthStoreWithoutStateDir(t *testing.T) {
	m, restored := openHealthStore("", slog.New(slog.NewTextHandler(t.Output(), nil)))
	m.queue(latchedAt(1), false)
	m.save()
	if len(restored.Checks) != 0 {
		t.Errorf("%+v", restored)
	}
}

func TestUrgentSnapshotIsSavedImmediately(t *testing.T) {
	dir := t.TempDir()
	m, _ := openHealthStore(dir, slog.New(slog.DiscardHandler))
	m.minInterval = time.Hour
	end := m.start()
	for n := 1; n <= 3; n++ {
		m.queue(latchedAt(n), true)
		await.That(t, "the snapshot to be saved", func() bool { return savedNumber(dir) == n })
	}
	end()
}

// A fault must be on disk when it is reported, so that a crash cannot undo it.
func TestFaultIsSavedBeforeItIsReported(t *testing.T) {
	dir := t.TempDir()
	m, _ := openHealthStore(dir, slog.New(slog.NewTextHandler(t.Output(), nil)))
	m.waitTimeout = time.Hour
	defer m.start()()
	count := 0
	d := newHealthLoop(healthLoopOptions{
		checks: []health.Check{{Name: "a", Condition: "x/A", Clearing: health.ClearByReboot, Thresholds: health.Thresholds{Failure: 1, Success: 1}}},
		boot:   health.Boot{ID: "boot"}, log: slog.New(slog.DiscardHandler), save: m.queue, waitSaved: m.waitSaved,
		onReport: func(r health.Report) {
			if r.Checks[0].Verdict != health.Fatal {
				return
			}
			count++
			if want, got := r.Checks[0].Message, strconv.Itoa(savedNumber(dir)); got != want {
				t.Errorf("fault %s was reported while the file had fault %s", want, got)
			}
		},
	})
	d.start()
	defer d.stop()
	d.observe("a", okResult, time.Now())
	for n := range 20 {
		d.observe("a", health.Result{Verdict: health.Fatal, Reason: fmt.Sprint("Broken", n), Message: strconv.Itoa(n)}, time.Now())
	}
	if count == 0 {
		t.Error("no fault was reported")
	}
}

// A hung disk briefly delays one fault. Faults wait for the disk again after a save has finished.
func TestHungDiskDelaysOnlyOneFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &sharedLog{}
		m, _ := openHealthStore(t.TempDir(), slog.New(slog.NewTextHandler(log, nil)))
		note := func(n int, want time.Duration) { // no goroutine is saving
			t.Helper()
			m.queue(latchedAt(n), true)
			start := time.Now()
			if m.waitSaved(); time.Since(start) != want {
				t.Errorf("fault %d waited for %s, want %s", n, time.Since(start), want)
			}
		}
		note(1, saveWaitTimeout)
		note(2, 0)
		if n := strings.Count(log.String(), "reporting fault before it is saved"); n != 1 {
			t.Errorf("logged %d times, want 1:\n%s", n, log.String())
		}
		m.save()
		note(3, saveWaitTimeout)
	})
}
