package network

import (
	"context"
	"errors"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

func emptyFilter() *eventFilter { return &eventFilter{} }

// awaitTrigger waits until watch triggers a run.
func awaitTrigger(t *testing.T, triggered <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-triggered:
	case <-time.After(waitTimeout):
		t.Fatalf("no run was triggered: %s", what)
	}
}

// The kernel drops messages when the reader's buffer is full. One run makes up for the lost events.
func TestDroppedMessagesTriggerRun(t *testing.T) {
	s := newTestNamespace(t)
	entered, release := make(chan struct{}), make(chan struct{})
	s.runInBackground(func(ctx context.Context) {
		watch(ctx, func() (*os.File, error) {
			f, err := subscribe()
			if err != nil {
				return nil, err
			}
			raw, err := f.SyscallConn()
			if err != nil {
				return nil, err
			}
			return f, errors.Join(err, raw.Control(func(fd uintptr) {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 1) // the kernel rounds up to its minimum
			}))
		}, emptyFilter, func() {
			select {
			case entered <- struct{}{}:
			case <-ctx.Done():
			}
			select {
			case <-release:
			case <-ctx.Done():
			}
		})
	})
	awaitTrigger(t, entered, "subscription started")
	// Irrelevant messages fill the buffer while the trigger is blocked.
	for range 50 {
		must.NoError(s, netlink.LinkAdd(&netlink.Ifb{Name: "pod0"}))
		must.NoError(s, netlink.LinkDel(s.link("pod0")))
	}
	close(release)
	awaitTrigger(t, entered, "messages were dropped")
}

// Adding and removing pod interfaces triggers no run. Messages arrive in order, so the event for the last interface
// shows that all were read.
func TestPodChurnTriggersNoRun(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	var triggers, triggersBefore atomic.Int64
	started, done := make(chan struct{}, 1), make(chan struct{}, 1)
	in := &eventFilter{links: []int{1}, matchesName: func(name string) bool {
		if name == "last0" {
			triggersBefore.CompareAndSwap(0, triggers.Load()) // one interface may produce several messages
		}
		return name == "last0"
	}}
	s.runInBackground(func(ctx context.Context) {
		watch(ctx, subscribe, func() *eventFilter { return in }, func() {
			select {
			case started <- struct{}{}:
			default:
			}
			if triggers.Add(1) > 1 && triggersBefore.Load() > 0 {
				select {
				case done <- struct{}{}:
				default:
				}
			}
		})
	})
	awaitTrigger(t, started, "subscription started")
	for range 20 {
		s.addVethPair("veth0", "eth0")
		s.addAddress("eth0", "10.9.3.2/24")
		must.NoError(s, netlink.LinkDel(s.link("veth0")))
	}
	must.NoError(s, netlink.LinkAdd(&netlink.Ifb{Name: "last0"}))
	awaitTrigger(t, done, "the last interface")
	if n := triggersBefore.Load(); n != 1 {
		t.Errorf("got %d triggers before the last interface, want only the initial one", n)
	}
}

func TestBrokenSubscriptionIsRetried(t *testing.T) {
	s := newTestNamespace(t)
	triggered := make(chan struct{})
	var tries int
	s.runInBackground(func(ctx context.Context) {
		watch(ctx, func() (*os.File, error) {
			tries++
			switch tries {
			case 1:
				return nil, syscall.EMFILE
			case 2: // a subscription that closes immediately
				r, w, err := os.Pipe()
				if err == nil {
					w.Close()
				}
				return r, err
			}
			return subscribe()
		}, func() *eventFilter { return nil }, func() {
			select {
			case triggered <- struct{}{}:
			case <-ctx.Done():
			}
		})
	})
	awaitTrigger(t, triggered, "subscription that closes immediately")
	awaitTrigger(t, triggered, "next subscription")
	s.up("lo")
	awaitTrigger(t, triggered, "change after resubscribing")
}

// Subscriptions leak no file descriptors, goroutines or threads.
func TestSubscriptionsEndWithTheirContext(t *testing.T) {
	s := newTestNamespace(t)
	cycle := func() {
		triggered := make(chan struct{}, 1)
		stop := s.runInBackground(func(ctx context.Context) { watch(ctx, subscribe, emptyFilter, func() { triggered <- struct{}{} }) })
		awaitTrigger(t, triggered, "subscription started")
		stop()
	}
	cycle()
	files, goroutines := countSockets(t), runtime.NumGoroutine()
	for range 500 {
		cycle()
	}
	if now := countSockets(t); now > files {
		t.Errorf("got %d open sockets, want at most %d", now, files)
	}
	await.Goroutines(t, goroutines)
}

// countSockets returns the number of sockets that this process has open.
func countSockets(t *testing.T) (sockets int) {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if to, err := os.Readlink("/proc/self/fd/" + e.Name()); err == nil && len(to) > 6 && to[:6] == "socket" {
			sockets++
		}
	}
	return sockets
}

func TestIsRelevant(t *testing.T) {
	in := &eventFilter{links: []int{1, 4, 9}, matchesName: func(name string) bool { return name == "eth7" }}
	name := func(n string) []byte { return attribute(unix.IFLA_IFNAME, append([]byte(n), 0)) }
	for _, tc := range []struct {
		name     string
		datagram []byte
		in       *eventFilter
		want     bool
	}{
		{name: "watched interface", datagram: message(unix.RTM_NEWLINK, ifinfo(4)), in: in, want: true},
		{name: "watched interface removed", datagram: message(unix.RTM_DELLINK, ifinfo(9)), in: in, want: true},
		{name: "a pod's interface", datagram: message(unix.RTM_NEWLINK, append(ifinfo(5), name("veth5")...)), in: in},
		{name: "interface with a matching name", datagram: message(unix.RTM_NEWLINK, append(ifinfo(7), name("eth7")...)), in: in, want: true},
		{name: "a new member of a bond", datagram: message(unix.RTM_NEWLINK, append(ifinfo(5), attribute(unix.IFLA_MASTER, []byte{4, 0, 0, 0})...)), in: in, want: true},
		{name: "member of a pod bridge", datagram: message(unix.RTM_NEWLINK, append(ifinfo(5), attribute(unix.IFLA_MASTER, []byte{6, 0, 0, 0})...)), in: in},
		{name: "address of a watched interface", datagram: message(unix.RTM_NEWADDR, []byte{unix.AF_INET, 24, 0, 0, 4, 0, 0, 0}), in: in, want: true},
		{name: "address of another interface", datagram: message(unix.RTM_DELADDR, []byte{unix.AF_INET, 24, 0, 0, 5, 0, 0, 0}), in: in},
		{name: "a default route", datagram: message(unix.RTM_DELROUTE, route(0, unix.RT_TABLE_MAIN)), in: in, want: true},
		{name: "a route to a pod", datagram: message(unix.RTM_NEWROUTE, route(32, unix.RT_TABLE_MAIN)), in: in},
		{name: "a default route of another table", datagram: message(unix.RTM_NEWROUTE, route(0, 100)), in: in},
		{name: "the second message of a datagram", datagram: slices.Concat(message(unix.RTM_NEWLINK, ifinfo(5)), message(unix.RTM_NEWLINK, ifinfo(4))), in: in, want: true},
		{name: "other message type", datagram: message(unix.RTM_NEWNEIGH, make([]byte, 12)), in: in},
		{name: "before the first run", datagram: message(unix.RTM_NEWLINK, ifinfo(5)), in: nil, want: true},
		{name: "truncated message", datagram: message(unix.RTM_NEWLINK, append(ifinfo(5), name("veth5")...))[:24], in: in, want: true},
		{name: "a message too short for its type", datagram: message(unix.RTM_NEWROUTE, []byte{2}), in: in, want: true},
		{name: "an address too short for its type", datagram: message(unix.RTM_NEWADDR, []byte{2}), in: in, want: true},
		{name: "malformed attributes", datagram: message(unix.RTM_NEWLINK, append(ifinfo(5), 3, 0, 0, 0)), in: in, want: true},
		{name: "nothing", datagram: nil, in: in},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := isRelevant(tc.datagram, tc.in); got != tc.want {
				t.Errorf("got %t", got)
			}
		})
	}
}

// FuzzMessages verifies that no datagram causes a panic.
func FuzzMessages(f *testing.F) {
	f.Add(message(unix.RTM_NEWLINK, append(ifinfo(5), attribute(unix.IFLA_IFNAME, []byte("eth0\x00"))...)))
	f.Add(message(unix.RTM_NEWROUTE, route(0, 254)))
	f.Fuzz(func(_ *testing.T, datagram []byte) {
		isRelevant(datagram, &eventFilter{links: []int{1}, matchesName: func(string) bool { return false }})
	})
}

func message(kind uint16, data []byte) []byte {
	m := native32(uint32(unix.SizeofNlMsghdr + len(data)))
	m = append(m, byte(kind), byte(kind>>8), 0, 0)
	m = append(m, make([]byte, 8)...) // sequence and port
	m = append(m, data...)
	return append(m, make([]byte, -len(m)&3)...)
}

func ifinfo(index uint32) []byte {
	return slices.Concat([]byte{unix.AF_UNSPEC, 0, 1, 0}, native32(index), make([]byte, 8))
}

func route(bits, table byte) []byte {
	return []byte{unix.AF_INET, bits, 0, 0, table, 0, 0, unix.RTN_UNICAST, 0, 0, 0, 0}
}

func attribute(kind uint16, value []byte) []byte {
	a := append([]byte{byte(4 + len(value)), 0, byte(kind), byte(kind >> 8)}, value...)
	return append(a, make([]byte, -len(a)&3)...)
}

// native32 encodes n as little-endian, the byte order of all supported architectures.
func native32(n uint32) []byte { return []byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)} }
