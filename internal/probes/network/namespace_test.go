package network

import (
	"context"
	"net"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// waitTimeout limits how long a test waits. It is not an expected duration.
const waitTimeout = time.Minute

// testNamespace is a private network namespace. The test's thread runs in it and exits with the test.
type testNamespace struct {
	*testing.T
	ns netns.NsHandle
}

func newTestNamespace(t *testing.T) testNamespace {
	t.Helper()
	tier.Root(t)
	runtime.LockOSThread() // never unlocked, because the thread must not be reused
	ns, err := netns.New()
	if err != nil {
		t.Fatalf("create network namespace (needs root): %v", err)
	}
	t.Cleanup(func() { _ = ns.Close() })
	return testNamespace{T: t, ns: ns}
}

// runInBackground calls run in a new goroutine in the namespace. stop cancels it and waits for it, as does the test's
// cleanup.
func (s testNamespace) runInBackground(run func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if err := netns.Set(s.ns); err != nil {
			s.Error(err)
			return
		}
		run(ctx)
	}()
	var once sync.Once
	stop = func() { once.Do(func() { cancel(); <-done }) }
	s.Cleanup(stop)
	return stop
}

func (s testNamespace) link(name string) netlink.Link {
	s.Helper()
	l, err := netlink.LinkByName(name)
	must.NoError(s, err)
	return l
}

func (s testNamespace) up(names ...string) {
	s.Helper()
	for _, name := range names {
		must.NoError(s, netlink.LinkSetUp(s.link(name)))
	}
}

func (s testNamespace) down(name string) {
	s.Helper()
	must.NoError(s, netlink.LinkSetDown(s.link(name)))
}

// addVethPair creates a veth pair, brings both ends up and waits until the kernel reports a carrier.
func (s testNamespace) addVethPair(name, peer string) {
	s.Helper()
	must.NoError(s, netlink.LinkAdd(&netlink.Veth{Name: name, PeerName: peer}))
	s.up(peer, name)
	for deadline := time.Now().Add(waitTimeout); s.link(name).Attrs().OperState != netlink.OperUp; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("%s has no carrier", name)
		}
	}
}

func (s testNamespace) address(cidr string) *netlink.Addr {
	s.Helper()
	a, err := netlink.ParseAddr(cidr)
	must.NoError(s, err)
	a.Flags = 0x02 // IFA_F_NODAD: there are no other hosts to conflict with
	return a
}

func (s testNamespace) addAddress(name, cidr string) {
	s.Helper()
	must.NoError(s, netlink.AddrReplace(s.link(name), s.address(cidr)))
}

func (s testNamespace) delAddress(name, cidr string) {
	s.Helper()
	must.NoError(s, netlink.AddrDel(s.link(name), s.address(cidr)))
}

func (s testNamespace) addDefault(name, gateway string) {
	s.Helper()
	must.NoError(s, netlink.RouteAdd(&netlink.Route{LinkIndex: s.link(name).Attrs().Index, Gw: net.ParseIP(gateway)}))
}

func (s testNamespace) delDefault(name, gateway string) {
	s.Helper()
	must.NoError(s, netlink.RouteDel(&netlink.Route{LinkIndex: s.link(name).Attrs().Index, Gw: net.ParseIP(gateway)}))
}

// hostRoot returns a host file system with or without the kubelet's directory.
func (s testNamespace) hostRoot(withKubelet bool) *hostfs.Root {
	s.Helper()
	dir := s.TempDir()
	if withKubelet {
		must.NoError(s, os.MkdirAll(dir+kubeletDir, 0o755))
	}
	root, err := hostfs.Open(dir)
	must.NoError(s, err)
	s.Cleanup(func() { _ = root.Close() })
	return root
}

// watchedProbe is a probe that runs only when its Watch triggers a run.
type watchedProbe struct {
	testNamespace
	probe     probes.Watcher
	triggered chan struct{}
}

func (s testNamespace) follow(p probes.Watcher) *watchedProbe {
	s.Helper()
	f := &watchedProbe{testNamespace: s, probe: p, triggered: make(chan struct{}, 1)}
	s.runInBackground(func(ctx context.Context) {
		p.Watch(ctx, func() {
			select {
			case f.triggered <- struct{}{}:
			default: // a run is already pending
			}
		})
	})
	return f
}

// awaitTriggeredResult runs the probe on each trigger until it returns the wanted result.
func (f *watchedProbe) awaitTriggeredResult(verdict health.Verdict, reason, message string, subjects ...string) {
	f.Helper()
	limit := time.After(waitTimeout)
	want, got := health.Result{Verdict: verdict, Reason: reason, Message: message, Subjects: health.NewSubjects(subjects...)}, health.Result{}
	for {
		select {
		case <-f.triggered:
			got = f.probe.Run(f.Context())
			want.Inconclusive = got.Inconclusive
			if got.All()[0] == want {
				return
			}
		case <-limit:
			f.Fatalf("no netlink event led to\n%+v, last result:\n%+v", want, got)
		}
	}
}
