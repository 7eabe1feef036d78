package systemd_test

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/systemd"
)

func TestParseRlimitsAgreesWithTheKernel(t *testing.T) {
	text, err := os.ReadFile("/proc/self/limits")
	if err != nil {
		t.Fatal(err)
	}
	got := systemd.ParseRlimits(string(text))
	for name, resource := range map[string]int{
		"AS": unix.RLIMIT_AS, "CORE": unix.RLIMIT_CORE, "CPU": unix.RLIMIT_CPU, "DATA": unix.RLIMIT_DATA, "FSIZE": unix.RLIMIT_FSIZE,
		"LOCKS": unix.RLIMIT_LOCKS, "MEMLOCK": unix.RLIMIT_MEMLOCK, "MSGQUEUE": unix.RLIMIT_MSGQUEUE, "NICE": unix.RLIMIT_NICE,
		"NOFILE": unix.RLIMIT_NOFILE, "NPROC": unix.RLIMIT_NPROC, "RSS": unix.RLIMIT_RSS, "RTPRIO": unix.RLIMIT_RTPRIO,
		"RTTIME": unix.RLIMIT_RTTIME, "SIGPENDING": unix.RLIMIT_SIGPENDING, "STACK": unix.RLIMIT_STACK,
	} {
		var want unix.Rlimit
		if err := unix.Getrlimit(resource, &want); err != nil {
			t.Fatal(err)
		}
		if limit, found := got[name]; !found || limit != (systemd.Rlimit{Soft: want.Cur, Hard: want.Max}) {
			t.Errorf("%s: got %v, want %v", name, limit, want)
		}
	}
}

func FuzzParseRlimits(f *testing.F) {
	f.Add("Max open files            1024                 unlimited            files\nMax stack size 1")
	f.Fuzz(func(t *testing.T, text string) {
		if got := systemd.ParseRlimits(text); len(got)*len("Max cpu time 1 1") > len(text)+len(got) {
			t.Errorf("got %v from %q", got, text)
		}
	})
}
