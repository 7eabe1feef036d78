package agent

import (
	"context"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/test/await"
)

// renewsWhileReportsAreDropped silently drops all traffic on the reporter's connection and on any that replaces it. The
// heartbeat continues, because it has a separate connection.
func renewsWhileReportsAreDropped(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	proxy, kubeconfig := r.newBlackholeProxy(t)
	p := startAgent(t, kubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)

	proxy.drop("report")
	p.setReport(healthReport("Broken"))
	await.That(t, "the report to be dropped", func() bool { return proxy.dropped() > 0 })
	r.awaitRenewals(t, node, 5)
	if got := fettleConditions(r.node(t, node)); got != allHealthy {
		t.Errorf("the report was not dropped: %s", got)
	}
	proxy.drop("")
	r.awaitConditions(t, node, networkBroken)
	proxy.assertSeparateConnections(t, "heartbeat", "report")
}

// reportsWhileWorkRequestsAreDropped drops all traffic on the HostWork connection. Health reports and the heartbeat
// must not wait for it.
func reportsWhileWorkRequestsAreDropped(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	proxy, kubeconfig := r.newBlackholeProxy(t)
	proxy.drop("work")
	p := startAgent(t, kubeconfig, node, t.TempDir(), func(o *clusterOptions) { o.worker = idleWorker{} })
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "HostWork requests to be dropped", func() bool { return proxy.dropped() > 0 })
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	r.awaitRenewals(t, node, 5)
	proxy.assertSeparateConnections(t, "heartbeat", "report", "work")
}

// idleWorker is a worker that never has a status to report.
type idleWorker struct{}

func (idleWorker) MissingConfigs(*fettlev1alpha1.HostWorkSpec) []fettlev1alpha1.PlannedConfig {
	return nil
}

func (idleWorker) SetHostWork(plan.Snapshot, fettlev1alpha1.HostWorkStatus) {}

func (idleWorker) Status() (s fettlev1alpha1.HostWorkStatus, ok bool) { return s, false }

// renewsWhileCheckHangs runs a whole agent with an exec check that never exits and has a very long timeout.
func renewsWhileCheckHangs(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	c, err := config.Parse("test.yaml", []byte("checks:\n- {name: hangs, kind: exec, command: [/bin/sleep, \"1009\"], interval: 1h, timeout: 50m}\n"), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	c.Checks = slices.DeleteFunc(c.Checks, func(c config.Check) bool { return c.Settings.Name != "hangs" })
	dirPath := t.TempDir()
	c.StateDir, c.HostRoot, c.Kubeconfig, c.Heartbeat = filepath.Join(dirPath, "state"), "/", r.agentKubeconfig, testHeartbeat
	c.Endpoints = config.Endpoints{Socket: filepath.Join(dirPath, "agent.sock"), StatusFile: filepath.Join(dirPath, "status.json")}
	ctx, end := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		err := Run(ctx, Options{Config: c, NodeName: node, Version: "v", Getenv: func(string) string { return "" }, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
		if err != nil {
			t.Error(err)
		}
	})
	defer running.Wait()
	defer end()
	r.awaitRenewals(t, node, 8)
	if got := fettleConditions(r.node(t, node)); got != "" {
		t.Errorf("got conditions %s for a check whose first run hangs, want none", got)
	}
}

// awaitRenewals waits for the given number of further renewals of a node's Lease.
func (r *fixture) awaitRenewals(t *testing.T, node string, more int) {
	t.Helper()
	var last time.Time
	for renewal := range more {
		await.That(t, fmt.Sprintf("renewal %d", renewal), func() bool {
			lease := r.lease(t, node)
			moved := lease != nil && lease.Spec.RenewTime.After(last)
			if moved {
				last = lease.Spec.RenewTime.Time
			}
			return moved
		})
	}
}

// blackholeProxy is a proxy for the API server that records which client uses which connection, and can drop requests.
type blackholeProxy struct {
	mu        sync.Mutex
	dropping  string // purpose whose requests are dropped; empty for none
	dropCount int
	purposes  map[string][]string // client purposes seen on each connection, by remote address
	resumed   chan struct{}       // closed when dropping stops
}

// newBlackholeProxy starts a proxy and returns it with a kubeconfig that uses it.
func (r *fixture) newBlackholeProxy(t *testing.T) (*blackholeProxy, string) {
	t.Helper()
	target, err := url.Parse(r.Config().Host)
	if err != nil {
		t.Fatal(err)
	}
	transport, err := rest.TransportFor(rest.AnonymousClientConfig(r.Config()))
	if err != nil {
		t.Fatal(err)
	}
	d := &blackholeProxy{purposes: map[string][]string{}, resumed: make(chan struct{})}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, proxy.FlushInterval = transport, -1
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !d.admit(q) {
			panic(http.ErrAbortHandler) // returning would send an empty response
		}
		proxy.ServeHTTP(w, q)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(func() {
		d.drop("")
		server.CloseClientConnections()
		server.Close()
	})

	c, err := clientcmd.LoadFromFile(r.agentKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	c.Clusters["fettle"].Server = server.URL
	c.Clusters["fettle"].CertificateAuthority = ""
	c.Clusters["fettle"].CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*c, kubeconfig); err != nil {
		t.Fatal(err)
	}
	return d, kubeconfig
}

// admit records a request and reports whether to forward it. For a dropped request it blocks until dropping stops or
// the client cancels.
func (d *blackholeProxy) admit(q *http.Request) bool {
	_, after, _ := strings.Cut(q.UserAgent(), "(")
	purpose := strings.TrimSuffix(after, ")")
	d.mu.Lock()
	if seen := d.purposes[q.RemoteAddr]; !slices.Contains(seen, purpose) {
		d.purposes[q.RemoteAddr] = append(seen, purpose)
	}
	drop, resumed := d.dropping != "" && slices.Contains(d.purposes[q.RemoteAddr], d.dropping), d.resumed
	if drop {
		d.dropCount++
	}
	d.mu.Unlock()
	if !drop {
		return true
	}
	select {
	case <-resumed:
	case <-q.Context().Done():
	}
	return false
}

// drop drops all requests on connections that carry the given purpose. An empty purpose stops dropping.
func (d *blackholeProxy) drop(purpose string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropping = purpose
	if purpose == "" {
		close(d.resumed)
		d.resumed = make(chan struct{})
	}
}

func (d *blackholeProxy) dropped() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dropCount
}

// assertSeparateConnections checks that each purpose has a connection and that no connection is shared.
func (d *blackholeProxy) assertSeparateConnections(t *testing.T, purposes ...string) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	seen := map[string]bool{}
	for conn, purposes := range d.purposes {
		if len(purposes) > 1 {
			t.Errorf("connection %s is shared by %v", conn, purposes)
		}
		seen[purposes[0]] = true
	}
	for _, purpose := range purposes {
		if !seen[purpose] {
			t.Errorf("no connection for %s: %v", purpose, d.purposes)
		}
	}
}

func (idleWorker) StatusStored(fettlev1alpha1.HostWorkStatus) {}
