package kmsg

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/tier"
)

func send(t testing.TB, fd int, record string) {
	t.Helper()
	for {
		err := unix.Send(fd, []byte(record), 0)
		if err == nil {
			return
		}
		if err != unix.EINTR {
			t.Fatal(err)
		}
	}
}

// unseekable is a device backed by a socket, which cannot be rewound.
type unseekable struct{ *device }

func (unseekable) rewind() error { return nil }

// The test writes to the host's real kernel log. Its records count as written by a process.
func TestHostKernelLog(t *testing.T) {
	tier.Root(t)
	host, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	device, err := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	if err != nil {
		t.Skip("cannot write to the host's kernel log: ", err)
	}
	defer device.Close()
	mark := fmt.Sprintf("fettle test %d %d", os.Getpid(), time.Now().UnixNano())
	write := func(text string) {
		t.Helper()
		if _, err := fmt.Fprintf(device, "<4>%s: %s\n", mark, text); err != nil {
			t.Fatal(err)
		}
	}
	l := New(host, discardLogger())
	defer l.Close()
	write("before")
	n := newRecorder()
	f := l.Follow("test", Filter{Texts: []string{mark}, Processes: true}, n)
	if err := f.WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.awaitTexts(t, mark+": before")
	write("after")
	n.awaitTexts(t, mark+": before", mark+": after")
	late := newRecorder()
	l.Follow("late", Filter{Texts: []string{mark}, Processes: true}, late)
	late.awaitTexts(t, mark+": before", mark+": after")
	kernel := newRecorder()
	if err := l.Follow("kernel", Filter{Texts: []string{"Linux version ", mark}}, kernel).WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, text := range kernel.texts {
		if strings.Contains(text, mark) {
			t.Errorf("%q was delivered as a kernel record", text)
		}
	}
	n.awaitTexts(t, mark+": before", mark+": after")
}

// This is TestHostKernelLog with syslog(2), which is what a container uses.
func TestHostKernelLogWithSyslog(t *testing.T) {
	tier.Root(t)
	device, err := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	if err != nil {
		t.Skip("cannot write to the host's kernel log: ", err)
	}
	defer device.Close()
	mark := fmt.Sprintf("fettle test by call %d %d", os.Getpid(), time.Now().UnixNano())
	l := newLog(func() (source, error) {
		c, err := openSyslog()
		if err == nil {
			c.interval = 10 * time.Millisecond
		}
		return c, err
	}, discardLogger())
	defer l.Close()
	n := newRecorder()
	f := l.Follow("test", Filter{Texts: []string{mark}, Processes: true}, n)
	if err := f.WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		if _, err := fmt.Fprintf(device, "<4>%s: %d\n", mark, i); err != nil {
			t.Fatal(err)
		}
		want := []string{mark + ": 0", mark + ": 1", mark + ": 2"}[:i+1]
		n.awaitTexts(t, want...)
	}
	late := newRecorder()
	l.Follow("late", Filter{Texts: []string{mark}, Processes: true}, late)
	late.awaitTexts(t, mark+": 0", mark+": 1", mark+": 2")
	n.awaitTexts(t, mark+": 0", mark+": 1", mark+": 2")
}

func TestSyslogNoticesRecordsBetweenPolls(t *testing.T) {
	tier.Root(t)
	mark := fmt.Sprintf("fettle test of activity %d %d", os.Getpid(), time.Now().UnixNano())
	source, err := openSyslog()
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	source.interval, source.pause = time.Hour, time.Hour
	source.activity.occurred() // records from before the watch
	// A syslog daemon on this host can take a record first, so several are written.
	await.That(t, "a record is noticed", func() bool {
		if err := os.WriteFile("/dev/kmsg", []byte("<7>"+mark+"\n"), 0); err != nil {
			t.Fatal(err)
		}
		limit := time.AfterFunc(3*activityInterval, source.interrupt)
		defer limit.Stop()
		return source.awaitPoll()
	})
}

// A process that may not open the device uses syslog(2), as in a container with only CAP_SYSLOG.
func TestOpenFallsBackToSyslog(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/dev", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mknod(dir+"/dev/kmsg", unix.S_IFCHR|0o600, int(unix.Mkdev(1, 11))); err != nil {
		t.Skip("cannot create a device file: ", err)
	}
	for p := dir; p != "/"; p = filepath.Dir(p) { // temporary directories are private by default
		if err := os.Chmod(p, 0o755); err != nil || filepath.Dir(p) == os.TempDir() {
			break
		}
	}
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	opened := make(chan source, 1)
	failed := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // the fsuid applies only to this thread, which exits with the goroutine
		if err := unix.Setfsuid(65534); err != nil {
			failed <- err
			return
		}
		s, err := open(host)
		opened <- s
		failed <- err
	}()
	if err := <-failed; err != nil {
		t.Fatal(err)
	}
	s := <-opened
	defer s.Close()
	if _, polled := s.(*syslogSource); !polled {
		t.Fatalf("%T", s)
	}
	if l, err := s.next(false); err != nil || len(l.text) == 0 {
		t.Errorf("got %+v, error %v", l, err)
	}
}

func TestOpenReturnsErrNoLog(t *testing.T) {
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	if _, err := open(host); !errors.Is(err, ErrNoLog) {
		t.Errorf("without the file: %v", err)
	}
	if err := os.Mkdir(dir+"/dev", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mkfifo(dir+"/dev/kmsg", 0o600); err != nil { // as in systemd-nspawn
		t.Fatal(err)
	}
	if _, err := open(host); !errors.Is(err, ErrNoLog) {
		t.Errorf("with a pipe in its place: %v", err)
	}
}

func TestDeviceNextWaitsAndIsInterrupted(t *testing.T) {
	d, write := newSocketDevice(t)
	defer d.Close()
	if _, err := d.next(false); !errors.Is(err, errNoRecord) {
		t.Errorf("%v", err)
	}
	go func() { _, _ = unix.Write(write, []byte("4,7,1,-;seven\n")) }()
	if l, err := d.next(true); err != nil || l.sequence != 7 {
		t.Errorf("got %+v, error %v", l, err)
	}
	d.interrupt()
	if _, err := d.next(true); !errors.Is(err, errInterrupted) {
		t.Errorf("%v", err)
	}
	if _, err := d.next(false); !errors.Is(err, errNoRecord) {
		t.Errorf("%v", err)
	}
}

func TestSyslogFindsNewRecords(t *testing.T) {
	log := ""
	line := func(n int) string { return fmt.Sprintf("<4>[%d.5] line %d of some length\n", n, n) }
	write := func(from, to int) {
		for i := from; i < to; i++ {
			log += line(i)
		}
	}
	c := newSyslogSource(make([]byte, 2000), func(into []byte) (int, error) {
		return copy(into, log[max(0, len(log)-len(into)):]), nil
	})
	read := func() (texts []string, lost int, last uint64) {
		for {
			l, err := c.next(false)
			switch {
			case errors.Is(err, errNoRecord):
				return texts, lost, last
			case errors.Is(err, errOverrun):
				lost++
			case err != nil:
				t.Fatal(err)
			default:
				if last != 0 && l.sequence != last+1 {
					t.Errorf("%d follows %d", l.sequence, last)
				}
				last = l.sequence
				texts = append(texts, string(l.text))
			}
		}
	}
	c.interval = time.Nanosecond
	more := func() {
		c.rewound = false
		if err := c.poll(); err != nil {
			t.Fatal(err)
		}
	}
	write(0, 3)
	texts, lost, last := read()
	if len(texts) != 3 || lost != 0 || last != firstSequence {
		t.Errorf("first dump: got %q, %d overruns, last sequence %d", texts, lost, last)
	}
	more()
	if texts, lost, _ := read(); len(texts) != 0 || lost != 0 {
		t.Errorf("no new records: got %q, %d overruns", texts, lost)
	}
	write(3, 5)
	more()
	if texts, lost, last := read(); len(texts) != 2 || lost != 0 || last != firstSequence+2 || texts[0] != "line 3 of some length" {
		t.Errorf("two new records: got %q, %d overruns, last sequence %d", texts, lost, last)
	}
	if err := c.rewind(); err != nil {
		t.Fatal(err)
	}
	if texts, lost, last := read(); len(texts) != 5 || lost != 0 || last != firstSequence+2 {
		t.Errorf("after rewind: got %q, %d overruns, last sequence %d", texts, lost, last)
	}
	write(5, 1000)
	more()
	if texts, lost, last := read(); len(texts) == 0 || texts[len(texts)-1] != "line 999 of some length" || lost != 1 || last <= firstSequence+3 {
		t.Errorf("after a storm: got %d records, %d overruns, last sequence %d", len(texts), lost, last)
	}
}

// The log buffer holds 100 ms of the storm. The storm starts between two polls and stops one second after the second
// poll.
func TestSyslogKeepsUpWithLogStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const capacity, last = 100, int((pollInterval + time.Second) / time.Millisecond)
		record := func(n int) string { return fmt.Sprintf("<4>[1.5] line %06d\n", n) }
		startedAt := time.Now()
		var polled []time.Time
		c := newSyslogSource(make([]byte, capacity*len(record(0))), func(into []byte) (n int, _ error) {
			polled = append(polled, time.Now())
			newest := min(int(time.Since(startedAt).Milliseconds()), last)
			for i := max(0, newest-capacity+1); i <= newest; i++ {
				n += copy(into[n:], record(i))
			}
			return n, nil
		})
		time.AfterFunc(time.Minute, c.interrupt)
		records, overruns := 0, 0
		for _, err := c.next(true); !errors.Is(err, errInterrupted); _, err = c.next(true) {
			if err == nil {
				records++
			} else {
				overruns++
			}
		}
		if overruns != 1 || records != capacity+1000 {
			t.Errorf("got %d records and %d overruns, want no loss after the first overrun", records, overruns)
		}
		if apart := polled[len(polled)-1].Sub(polled[len(polled)-2]); apart != pollInterval {
			t.Errorf("polls every %s after the storm, want pollInterval", apart)
		}
	})
}

func TestLagCoversThePollingInterval(t *testing.T) {
	l := newLog(nil, nil)
	if lag := l.Lag(); lag != 0 {
		t.Errorf("lag %s without a source", lag)
	}
	newReader(l).attach(newSyslogSource(nil, nil))
	if lag := l.Lag(); lag <= pollInterval {
		t.Errorf("lag %s, want more than the polling interval %s", lag, pollInterval)
	}
}
