package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/agent/work/clustersync"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/health"
)

// Timing of a session with an API server.
const (
	// sourcePollInterval is how often the kubeconfig and related files are checked for changes.
	sourcePollInterval = 15 * time.Second
	// stallTimeout is how long the scheduler may make no progress before Lease renewal stops. The scheduler normally
	// advances between any two readings.
	stallTimeout = 10 * time.Second
)

type clusterOptions struct {
	node      string
	self      fettlev1alpha1.HostAgent
	source    kubeclient.Source
	stateDir  string // empty if there is no state directory
	heartbeat config.Heartbeat
	// tokens renews the agent's token. It may be nil.
	tokens   *credential.Renewer
	progress func() uint64
	// onNodeUID, if set, is called with the Node's UID whenever that may have changed. It must not block.
	onNodeUID func(types.UID)
	// onLabels, if set, is called with the Node's labels after each read of the Node. In standalone mode it is called
	// once with known set to false. It must not block.
	onLabels func(labels map[string]string, known bool)
	// overlayLabels, if set, returns the value of the Host's status.overlayLabels. It must not block.
	overlayLabels func() []string
	// onHost, if set, is called with each version of the node's Host. It must not block.
	onHost func(*fettlev1alpha1.Host)
	// awake reports whether the check scheduler is making progress.
	awake func() bool
	// onRejections, if set, is called when the set of condition types that the API server rejects changes. It must not
	// block.
	onRejections func()
	// worker applies the node's HostWork. It may be nil.
	worker clustersync.Worker
	log    *slog.Logger
}

// cluster manages the agent's connection to the cluster: it finds an API server, renews the Lease and publishes health
// reports. It caches the latest report so that a new session can publish it.
type cluster struct {
	o       clusterOptions
	events  *reporter.Events
	calls   clusterCalls
	outages outageDetector
	// leaseChanged fires whenever the Lease state may have changed, to trigger the agent-heartbeat check.
	leaseChanged broadcaster

	mu         sync.Mutex
	report     *health.Report
	runtime    *reporter.Runtime
	hardware   *fettlev1alpha1.HostHardware
	session    *session // nil while disconnected
	standalone bool
	sessions   int // number of sessions started
	// prevReporter is the reporter of the previous session. Only the run goroutine accesses it.
	prevReporter *reporter.Reporter
	// connectError is a one-line reason why no API server was found. It is empty once one is found, and before the
	// first attempt has failed.
	connectError string
	// rejected describes the condition types that the API server rejects, and why.
	rejected string
}

// session holds the components that are tied to one connection to an API server.
type session struct {
	candidate kubeclient.Candidate
	heartbeat *heartbeat.Heartbeat
	reporter  *reporter.Reporter
	syncer    *clustersync.Syncer
	host      atomic.Pointer[fettlev1alpha1.Host] // last observed Host; nil if it does not exist
}

func (s *session) setHost(host *fettlev1alpha1.Host) {
	s.host.Store(host)
	s.reporter.SetHost(host)
}

// leaseState returns the state of the Lease in the form that the reporter uses.
func (s *session) leaseState() reporter.Lease {
	switch {
	case s.heartbeat.HoldsLease():
		return reporter.Held
	case s.heartbeat.Status().State == heartbeat.Unheard:
		return reporter.Abandoned
	case s.heartbeat.Status().Impaired:
		return reporter.Impaired
	default:
		return reporter.Lost
	}
}

// heldNodeUID returns the Node's UID if this agent holds its Lease, and "" otherwise.
func (s *session) heldNodeUID() types.UID {
	if !s.heartbeat.HoldsLease() {
		return ""
	}
	return s.heartbeat.Status().NodeUID
}

// wakeSyncer triggers a write of the HostWork status.
func (c *cluster) wakeSyncer() {
	if s, _, _ := c.current(); s != nil {
		s.syncer.Wake()
	}
}

// wakeReporter triggers a write of the Host's status, if that has changed.
func (c *cluster) wakeReporter() {
	if s, _, _ := c.current(); s != nil {
		s.reporter.Wake()
	}
}

func newCluster(o clusterOptions) *cluster {
	c := &cluster{o: o}
	c.events = reporter.NewEvents(reporter.EventOptions{
		Node: o.node, Instance: o.self.ID, Log: o.log, NodeUID: c.nodeUID, HostUID: c.hostUID, Settled: c.caughtUp,
	})
	return c
}

// emitTransition queues an event for a check whose settled verdict changed. It does not block.
func (c *cluster) emitTransition(before, after health.CheckState, condition string) {
	c.events.Transition(before, after, condition)
}

func (c *cluster) setReport(r health.Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report = &r
	if c.session != nil {
		c.session.reporter.SetReport(r)
	}
}

func (c *cluster) setRuntime(r reporter.Runtime) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runtime = &r
	if c.session != nil {
		c.session.reporter.SetRuntime(r)
	}
}

func (c *cluster) setHardware(h *fettlev1alpha1.HostHardware) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hardware = h
	if c.session != nil {
		c.session.reporter.SetHardware(h)
	}
}

// run connects to the cluster, and reconnects whenever the connection settings change or stop working.
func (c *cluster) run(ctx context.Context) {
	connector := &kubeclient.Connector{
		Source: c.o.source, NodeName: c.o.node, UserAgent: c.userAgent("connect"), Log: c.o.log, OnError: c.setConnectError,
	}
	if c.o.tokens != nil {
		connector.Authenticate = c.o.tokens.Use
	}
	for ctx.Err() == nil {
		candidate, err := connector.Wait(ctx)
		if errors.Is(err, kubeclient.ErrStandalone) {
			c.o.log.Info(err.Error())
			c.mu.Lock()
			c.standalone = true
			c.mu.Unlock()
			c.leaseChanged.notify()
			if c.o.onLabels != nil {
				c.o.onLabels(nil, false)
			}
			return
		}
		if err != nil {
			return // ctx was canceled
		}
		c.o.log.Info("joining the cluster", "origin", candidate.Origin, "server", candidate.Config.Host)
		why, unreachable, err := c.runSession(ctx, candidate)
		if unreachable {
			connector.Demote(candidate)
		}
		if err != nil {
			c.o.log.Error("cannot create API server client", "error", err)
			c.setConnectError(err)
			why = "client setup failed"
			backoff.Sleep(ctx, sourcePollInterval)
		}
		if ctx.Err() == nil {
			c.o.log.Info("reconnecting to the API server", "why", why)
		}
	}
}

// runSession works with one API server until ctx is canceled or there is a reason to reconnect. unreachable is true if
// this server stopped responding.
func (c *cluster) runSession(ctx context.Context, candidate kubeclient.Candidate) (why string, unreachable bool, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	h := c.o.heartbeat
	heartbeatClient, err := c.newClient(candidate, "heartbeat", min(h.StatusTimeout, h.Interval/2), &c.calls.heartbeat)
	if err != nil {
		return "", false, err
	}
	defer heartbeatClient.Close()
	reportClient, err := c.newClient(candidate, "report", h.StatusTimeout, &c.calls.report)
	if err != nil {
		return "", false, err
	}
	defer reportClient.Close()
	workClient, err := c.newClient(candidate, "work", h.StatusTimeout, &c.calls.work)
	if err != nil {
		return "", false, err
	}
	defer workClient.Close()
	eventClient, err := c.newClient(candidate, "events", h.StatusTimeout, &c.calls.events)
	if err != nil {
		return "", false, err
	}
	defer eventClient.Close()
	s := &session{candidate: candidate}
	s.reporter = reporter.New(reportClient, reporter.Options{
		Node: c.o.node, Agent: c.o.self, Log: c.o.log,
		Lease:               s.leaseState,
		Awake:               c.o.awake,
		OnNodeSuspect:       func() { s.heartbeat.InvalidateNode() },
		OverlayLabels:       c.o.overlayLabels,
		OnIdle:              c.events.Wake,
		OnRejectionsChanged: func() { c.setRejections(s.reporter.RejectedConditions()) },
		RejectionTimeout:    h.RejectionTimeout,
		OnAccepted:          func() { s.heartbeat.Wake() },
	})
	if c.prevReporter != nil {
		s.reporter.InheritFrom(c.prevReporter)
	}
	s.heartbeat = heartbeat.New(heartbeatClient, heartbeat.Options{
		Namespace: fettlev1alpha1.LeaseNamespace, Node: c.o.node, Holder: c.o.self.ID, StateDir: c.o.stateDir,
		Interval: h.Interval, LeaseDuration: h.LeaseDuration,
		Progress: c.o.progress, StallAfter: stallTimeout,
		WritesRejected: s.reporter.WritesRejected, Reapply: s.reporter.Reapply, Log: c.o.log,
		Resumed: func() {
			s.reporter.Wake()
			s.syncer.Wake()
		},
		Changed: func(now heartbeat.Status) {
			c.onHeartbeatChange(now)
			if now.Impaired {
				s.reporter.Wake()
			}
			s.syncer.Wake()
		},
	})
	s.syncer = clustersync.New(workClient, clustersync.Options{
		Node: c.o.node, NodeUID: s.heldNodeUID, Namespace: fettlev1alpha1.InstallNamespace, Worker: c.o.worker, Log: c.o.log,
	})
	setHost := func(host *fettlev1alpha1.Host) {
		s.setHost(host)
		if host != nil && c.o.onHost != nil {
			c.o.onHost(host)
		}
	}
	watch := &reporter.Watch[*fettlev1alpha1.Host]{
		Name: c.o.node, Kind: "host", List: reportClient.ListHost, Start: reportClient.WatchHost, Log: c.o.log,
		OnChange: func(host *fettlev1alpha1.Host, _ bool) { setHost(host) },
		OnList: func(host *fettlev1alpha1.Host) {
			setHost(host)
			s.reporter.HostListed()
		},
	}

	c.setSession(s)
	defer c.clearSession()
	var wg sync.WaitGroup
	wg.Go(func() { s.heartbeat.Run(ctx) })
	wg.Go(func() { s.reporter.Run(ctx) })
	wg.Go(func() { watch.Run(ctx) })
	if c.o.worker != nil {
		wg.Go(func() { s.syncer.Run(ctx) })
	}
	wg.Go(func() { c.events.Run(ctx, eventClient) })
	if c.o.tokens != nil {
		wg.Go(func() { c.o.tokens.Run(ctx, eventClient) })
	}
	why, unreachable = c.watchSource(ctx, candidate, s.heartbeat)
	end()
	wg.Wait()
	c.prevReporter = s.reporter
	return why, unreachable, nil
}

// onHeartbeatChange handles a change of the heartbeat's status.
func (c *cluster) onHeartbeatChange(s heartbeat.Status) {
	c.outages.setReachable(!s.Unreachable)
	c.leaseChanged.notify()
	if s.NodeUID != "" && c.o.onNodeUID != nil {
		c.o.onNodeUID(s.NodeUID)
	}
	c.emitConflict(s)
}

// emitConflict emits an event for an identity conflict. The event is the only sign of it in the cluster, because an
// agent without the Lease writes no conditions.
func (c *cluster) emitConflict(s heartbeat.Status) {
	if s.State == heartbeat.IdentityConflict {
		c.events.Conflict(s.Detail, time.Now())
	}
}

// watchSource blocks until there is a reason to reconnect: the connection files changed, or the server is unreachable
// and there is another address to try.
func (c *cluster) watchSource(ctx context.Context, candidate kubeclient.Candidate, hb *heartbeat.Heartbeat) (why string, unreachable bool) {
	var outage outageTimer
	for backoff.SleepAligned(ctx, sourcePollInterval) {
		if c.o.source.Changed(candidate) {
			return "kubeconfig or certificates changed", false
		}
		status := hb.Status()
		c.emitConflict(status) // repeats the event, rate-limited, while the conflict lasts
		if !outage.exceeded(status, time.Now(), c.o.heartbeat.LeaseDuration) {
			continue
		}
		if others, err := c.o.source.Candidates(); err == nil && len(others) > 1 {
			return "server unreachable, trying another address", true
		}
	}
	return "agent stopping", false
}

// outageTimer records when the API server became unreachable. since is zero while it is reachable.
type outageTimer struct{ since time.Time }

// exceeded records a heartbeat status and reports whether the server has been unreachable for longer than limit. A
// rejection does not count as an outage: every other address would give the same response, and closing the session
// would discard its state.
func (a *outageTimer) exceeded(s heartbeat.Status, now time.Time, limit time.Duration) bool {
	switch {
	case !s.Unreachable:
		a.since = time.Time{}
		return false
	case a.since.IsZero():
		a.since = now
	}
	return now.Sub(a.since) > limit
}

// setRejections records which condition types the API server rejects. An empty string means none.
func (c *cluster) setRejections(description string) {
	c.mu.Lock()
	c.rejected = description
	c.mu.Unlock()
	if c.o.onRejections != nil {
		c.o.onRejections()
	}
}

// setConnectError records why no API server is available.
func (c *cluster) setConnectError(why error) {
	c.outages.setReachable(false)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.connectError = strings.ReplaceAll(why.Error(), "\n", "; ")
}

func (c *cluster) setSession(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session, c.connectError = s, ""
	c.sessions++
	if c.hardware != nil {
		s.reporter.SetHardware(c.hardware)
	}
	if c.report != nil {
		s.reporter.SetReport(*c.report)
	}
	if c.runtime != nil {
		s.reporter.SetRuntime(*c.runtime)
	}
}

func (c *cluster) clearSession() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = nil
	c.leaseChanged.notify()
}

// newClient creates a client for one purpose, with separate connections and a separate rate limit.
func (c *cluster) newClient(candidate kubeclient.Candidate, purpose string, timeout time.Duration, calls *kubeclient.Calls) (*kubeclient.Client, error) {
	client, err := kubeclient.New(candidate.Config, kubeclient.Settings{
		UserAgent: c.userAgent(purpose), CallTimeout: timeout, CallsPerSecond: 5, Burst: 10, Calls: calls, NodeRead: c.onNodeRead,
	})
	if err != nil {
		return nil, fmt.Errorf("create %s client: %w", purpose, err)
	}
	return client, nil
}

// onNodeRead passes on the Node's labels each time one of the clients reads the Node.
func (c *cluster) onNodeRead(node kubeclient.Node) {
	if c.o.onLabels != nil {
		c.o.onLabels(node.Labels, true)
	}
}

func (c *cluster) userAgent(purpose string) string {
	return "fettle-nodeagent/" + c.o.self.Version + " (" + purpose + ")"
}
