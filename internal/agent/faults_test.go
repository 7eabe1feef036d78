package agent

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/relay"
)

type healthCondition = health.Condition

// recoversFromDeadConnection drops all traffic on existing connections without closing them, as a firewall does after a
// failover. The agent must not lose its Lease.
func recoversFromDeadConnection(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	path, kubeconfig := r.newRelay(t)
	p := startAgent(t, kubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)

	path.Blackhole()
	// HTTP/2 would close the connection only after 45 s.
	last, longest := r.lease(t, node).Spec.RenewTime.Time, time.Duration(0)
	for renewal := range 4 {
		await.That(t, fmt.Sprintf("renewal %d", renewal), func() bool {
			now := r.lease(t, node).Spec.RenewTime.Time
			longest = max(longest, now.Sub(last))
			moved := now.After(last)
			last = now
			return moved
		})
	}
	if longest > 30*time.Second {
		t.Errorf("longest gap between renewals was %s, state is %s", longest, p.heartbeatState())
	}
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
}

// publishesAfterLateRenewal covers the last interval before the Lease expires, in which the agent stops publishing.
// After a renewal in that interval the agent is not marked silent, so it must resume without an external trigger.
func publishesAfterLateRenewal(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	var renewMu sync.Mutex
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir(), func(o *clusterOptions) {
		progress := o.progress
		o.progress = func() uint64 {
			renewMu.Lock()
			defer renewMu.Unlock()
			return progress()
		}
	})
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	func() {
		renewMu.Lock()
		defer renewMu.Unlock()
		await.That(t, "the lease is not held", func() bool { return !p.holdsLease() })
		p.setReport(healthReport("Broken"))
		time.Sleep(1200 * time.Millisecond) // changes are batched for one second
	}()
	r.awaitConditions(t, node, networkBroken)
}

// writesNothingAfterAnOutage checks that after an outage longer than the lease duration, the agent reads the node and
// finds it unchanged. A thousand agents that reconnect together then write only their Leases.
func writesNothingAfterAnOutage(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	path, kubeconfig := r.newRelay(t)
	p := startAgent(t, kubeconfig, node, t.TempDir())
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Unhealthy", func() bool { return r.hostHealth(t, node) == "Unhealthy" })

	before := r.mark(t)
	path.Cut(true)
	cut := time.Now()
	await.That(t, "the lease is lost", func() bool { return !p.holdsLease() && time.Since(cut) > testHeartbeat.LeaseDuration })
	path.Cut(false)
	await.That(t, "the lease is held", p.holdsLease)
	time.Sleep(3 * time.Second)
	requests := r.requests(t, before, p.version)
	if n := len(requests.Writes()); n == 0 || requests.Writes().Counts()["update leases"] != n || requests.Counts()["get nodes"] == 0 {
		t.Errorf("requests after an outage in which nothing had changed:\n%s", requests)
	}
}

// writesNothingAtAnotherAddress breaks the kubelet's address while the service address works. The new session must know
// what the previous one published.
func writesNothingAtAnotherAddress(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	first, kubeletsConfig := r.newRelay(t)
	second, _ := r.newRelay(t)
	inPod := r.inPod(t, kubeletsConfig, second)
	p := startAgent(t, "", node, t.TempDir(), func(o *clusterOptions) { o.source = inPod })
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Unhealthy", func() bool { return r.hostHealth(t, node) == "Unhealthy" })
	if v := p.view(); v.Server != "https://"+first.Address() || v.Sessions != 1 {
		t.Fatalf("joined %s, session %d", v.Server, v.Sessions)
	}

	before := r.mark(t)
	first.Cut(true)
	await.That(t, "the other address is joined", func() bool { return p.view().Server == "https://"+second.Address() })
	await.That(t, "the lease is held", p.holdsLease)
	await.That(t, "the node was compared", func() bool { return p.view().Publishing == reporter.Published })
	await.That(t, "the host was seen", func() bool { return p.hostUID() != "" })
	time.Sleep(3 * time.Second) // allow time for unwanted writes
	requests := r.requests(t, before, p.version)
	if n := len(requests.Writes()); n == 0 || requests.Writes().Counts()["update leases"] != n || requests.Counts()["get nodes"] == 0 {
		t.Errorf("requests at the other address, where nothing had changed:\n%s", requests)
	}
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
}

// inPod returns the Source of a pod whose kubelet has the given kubeconfig and whose service address is a relay.
func (r *fixture) inPod(t *testing.T, kubeletsConfig string, service *relay.Relay) kubeclient.Source {
	t.Helper()
	kubeconfig, err := clientcmd.LoadFromFile(r.agentKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	dirPath := t.TempDir()
	copyFile(t, r.CAFile(), filepath.Join(dirPath, "ca.crt"))
	for _, user := range kubeconfig.AuthInfos {
		if err := os.WriteFile(filepath.Join(dirPath, "token"), []byte(user.Token), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	host, port, err := net.SplitHostPort(service.Address())
	if err != nil {
		t.Fatal(err)
	}
	return kubeclient.Source{
		ServiceAccountDir: dirPath, ServiceHost: host, ServicePort: port,
		KubeletKubeconfigs: []string{kubeletsConfig}, ReadHostFile: os.ReadFile,
	}
}

// An API server that rejects requests counts as reachable.
func TestOutageTimerCountsOnlyUnreachable(t *testing.T) {
	const limit = 40 * time.Second
	unreachable, rejected, holding := heartbeat.Status{State: heartbeat.Failing, Unreachable: true}, heartbeat.Status{State: heartbeat.Failing, Impaired: true}, heartbeat.Status{State: heartbeat.Holding}
	for _, tc := range []struct {
		name string
		seen []heartbeat.Status // 15 s apart
		want bool
	}{
		{name: "unreachable for longer than the lease duration", seen: []heartbeat.Status{holding, unreachable, unreachable, unreachable, unreachable}, want: true},
		{name: "unreachable for a shorter time", seen: []heartbeat.Status{unreachable, unreachable, unreachable}},
		{name: "rejects requests for hours", seen: slices.Repeat([]heartbeat.Status{rejected}, 1000)},
		{name: "a rejection resets the timer", seen: []heartbeat.Status{unreachable, unreachable, unreachable, rejected, unreachable, unreachable}},
		{name: "lease is held", seen: slices.Repeat([]heartbeat.Status{holding}, 10)},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var a outageTimer
			got, now := false, time.Now()
			for _, s := range tc.seen {
				now = now.Add(sourcePollInterval)
				got = a.exceeded(s, now, limit)
			}
			if got != tc.want {
				t.Errorf("got %v", got)
			}
		})
	}
}

// newRelay starts a relay to the API server and returns it with a kubeconfig that uses it.
func (r *fixture) newRelay(t *testing.T) (*relay.Relay, string) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(r.agentKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	server, err := url.Parse(config.Clusters["fettle"].Server)
	if err != nil {
		t.Fatal(err)
	}
	path := relay.ForTest(t, server.Host)
	config.Clusters["fettle"].Server = "https://" + path.Address()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		t.Fatal(err)
	}
	return path, kubeconfig
}

func (p *testAgent) holdsLease() bool {
	return p.view().HoldsLease
}

// The API server is down at startup and again later. When it returns, the results from the outage are published once.
func TestAPIServerDown(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	const node = "n"
	r.createHost(t, node, r.createNode(t, node).UID)
	r.StopAPIServer()
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	await.That(t, "the status shows the refused connection", func() bool {
		s := p.status()
		return strings.HasPrefix(s, "not published: no API server yet: ") && strings.HasSuffix(s, "connection refused")
	})
	if err := r.StartAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })

	beforeOutage := r.mark(t)
	r.StopAPIServer()
	for _, reason := range []string{"One", "Two", "", "Three", "Broken"} {
		p.setReport(healthReport(reason))
		time.Sleep(testHeartbeat.LeaseDuration / 4)
	}
	await.That(t, "the heartbeat fails", func() bool { return p.heartbeatState() == heartbeat.Failing })
	if err := r.StartAPIServer(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Unhealthy", func() bool { return r.hostHealth(t, node) == "Unhealthy" })
	time.Sleep(3 * time.Second)
	succeeded := func(q controlplane.Request) bool { return q.Code < http.StatusBadRequest } // a starting server rejects some
	if writes := r.requests(t, beforeOutage, p.version).Writes().Where(succeeded).Counts(); writes["patch nodes/status"] != 1 || writes["patch hosts/status"] != 1 {
		t.Errorf("writes after the API server was back: %v", writes)
	}
}
