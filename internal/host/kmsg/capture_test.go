package kmsg

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestCaptureOfADeviceReplays(t *testing.T) {
	device, kernel := newSocketDevice(t)
	defer device.Close()
	for _, record := range []string{`3,70,1000,-;two\x0alines; \x5cx41` + "\n DEVICE=+pci\n", "malformed", "12,72,2000,-;from a process\n"} {
		send(t, kernel, record)
	}
	c := capture(unseekable{device})
	if want := []string{"3,1,1000;two\nlines; \\x41", "12,2,2000;from a process"}; !slices.Equal(c.Records, want) {
		t.Errorf("got %q, want %q", c.Records, want)
	}
	c.Now = 90_000 * time.Hour
	l, err := c.Replay(discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	follower := newRecorder()
	if err := l.Follow("test", Filter{}, follower).WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	follower.awaitTexts(t, "two\nlines; \\x41")
	if now := l.Now(); now.Truncate(time.Hour) != c.Now {
		t.Errorf("the time is %s, want that of the capture", now)
	}
}

func TestCaptureWithoutALogReplaysItsFailure(t *testing.T) {
	for _, c := range []Capture{{Missing: true}, {Error: "permission denied"}} {
		l, err := c.Replay(discardLogger())
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Follow("test", Filter{}, newRecorder()).WaitCaughtUp(t.Context()); err == nil || errors.Is(err, ErrNoLog) != c.Missing {
			t.Errorf("%+v: got %v", c, err)
		}
		l.Close()
	}
}
