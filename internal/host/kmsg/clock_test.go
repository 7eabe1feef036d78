package kmsg

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"
)

func TestNowFollowsRecordTimestamps(t *testing.T) {
	const ahead = 5 * time.Hour
	file := filepath.Join(t.TempDir(), "kernel-log.json")
	d, fd := newSocketDevice(t)
	write := func(number int, ahead time.Duration, text string) {
		send(t, fd, fmt.Sprintf("4,%d,%d,-;%s\n", number, (monotonic()+ahead).Microseconds(), text))
	}
	assertOffset := func(when string, l *Log, want time.Duration) {
		t.Helper()
		if got := (l.Now() - monotonic()).Round(time.Hour); got != want {
			t.Errorf("%s the clock is %s ahead, want %s", when, got, want)
		}
	}
	l := newLog(func() (source, error) { return unseekable{d}, nil }, discardLogger())
	l.PersistTo(file, "this boot")
	write(1, ahead/2, "old")
	n := newRecorder()
	if err := l.Follow("test", Filter{}, n).WaitCaughtUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	assertOffset("after a record of unknown age", l, 0)
	write(2, ahead, "new")
	n.awaitTexts(t, "old", "new")
	assertOffset("after a new record", l, ahead)
	l.Close()

	for _, tc := range []struct {
		boot string
		want time.Duration
	}{{"this boot", ahead}, {"another boot", 0}} {
		l := newLog(nil, discardLogger())
		l.PersistTo(file, tc.boot)
		assertOffset("after a restart in "+tc.boot, l, tc.want)
		l.Close()
	}
}
