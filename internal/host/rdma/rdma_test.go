package rdma

import (
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

func TestDefaultInterfaceHasTheLowestMetric(t *testing.T) {
	zero := strings.Repeat("0", 32)
	v6 := func(length, metric, name string) string {
		return strings.Join([]string{zero, length, zero, "00", zero, metric, "00000001", "00000000", "00000003", name}, " ") + "\n"
	}
	for _, tc := range []struct {
		table         int
		content, want string
	}{
		{0, "rail0 00000000 0100000A 0003 0 0 900 00000000\neth0 00000000 0100000A 0003 0 0 100 00000000\n", "eth0"},
		{0, "rail0 0000000A 00000000 0001 0 0 0 00FFFFFF\n", ""},
		{1, v6("40", "00000100", "rail0") + v6("00", "00000400", "eth0"), "eth0"},
		{1, v6("00", "ffffffff", "lo"), ""},
	} {
		if got := routeTables[tc.table].defaultInterface(tc.content); got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.content, got, tc.want)
		}
	}
}

func TestRejectedCounterIsNotReadAgain(t *testing.T) {
	hostWith := func(count hostfs.Entry) *hostfs.Root {
		host, err := hostfs.Snapshot{"/": {Type: "directory"}, "/count": count}.Replay()
		if err != nil {
			t.Fatal(err)
		}
		return host
	}
	for errno, want := range map[syscall.Errno]bool{syscall.EINVAL: false, syscall.EAGAIN: true} {
		r := NewReader(hostWith(hostfs.Entry{Type: "file", Errno: errno}))
		r.counter("/count")
		r.host = hostWith(hostfs.Entry{Type: "file", Text: "1\n"})
		if _, read := r.counter("/count"); read != want {
			t.Errorf("after %v: read again is %t", errno, read)
		}
	}
}

func FuzzParsers(f *testing.F) {
	for _, seed := range []string{"400 Gb/sec (4X NDR)", "2.5 Gb/sec (1X SDR)", "NaN Gb/sec", "eth0 0 0 0 0 0 0 0 0 eth1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if rate, err := parseGigabits(text); err == nil && (rate < 0 || rate > 1e6) {
			t.Errorf("%q parsed as %d, which is out of range", text, rate)
		}
		for _, table := range routeTables {
			if name := table.defaultInterface(text); !strings.Contains(text, name) {
				t.Errorf("%q has no interface %q", text, name)
			}
		}
	})
}
