package monitor

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// maxEvaluationInterval is the time between evaluations of the fleet. A short grace period reduces it.
const maxEvaluationInterval = time.Second

// Informer delivers events for objects of one type.
type Informer interface {
	AddEventHandler(cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error)
	RemoveEventHandler(cache.ResourceEventHandlerRegistration) error
}

// Options configures a Monitor. All fields except PlannedDowntime, IsSetAside, HasAgentConditions and LastUnreachable are required.
type Options struct {
	// Leases and Hosts are the informers for those types. Leases must cover only the namespace fettle-node-lease.
	Leases, Hosts Informer
	// Live reads Leases directly from the API server. Client writes the watchdog Lease.
	Live   client.Reader
	Client client.Client
	// Limits apply unless an agent's Lease requests a longer grace period.
	Limits liveness.Limits
	// PlannedDowntime returns the end of a node's planned downtime, such as a reboot that the controller admitted, or
	// the zero time. If it is nil, there is no planned downtime. It must not block.
	PlannedDowntime func(node string) time.Time
	// Annotate changes the annotations of the watchdog Lease before each renewal. It may be nil.
	Annotate func(annotations map[string]string, now time.Time)
	// IsSetAside reports whether a node was taken out of service on purpose. If it is nil, none was. It must not block.
	// For an agent that is on time, it and PlannedDowntime are called once per heartbeat.
	IsSetAside func(node string) bool
	// HasAgentConditions reports whether a Node has agent conditions that marking would set to Unknown. It is called
	// only for nodes with no other trace of an agent. If it is nil, the result is false. It must not block.
	HasAgentConditions func(node string) bool
	// LastUnreachable returns when this process last waited for the API server before it became leader. A zero time or
	// a nil function means never.
	LastUnreachable func() time.Time
	// Changed is called with the node name when an agent's verdict changes. It must not block.
	Changed func(node string)
	Log     logr.Logger
}

// Monitor tracks which agents are alive.
type Monitor struct {
	Options
	events   chan informerEvent
	confirms chan confirmation
	renewals chan renewal
	slots    chan struct{}
	tookOver chan struct{}

	// Only the goroutine of Start accesses the following fields.
	agents   map[string]*agent // by node name
	skipper  pace.Skipper      // nil outside a simulation
	agenda   agenda
	census   census
	watchdog watchdog
	state    breaker.State
	resumed  map[string]lateAgent // from the previous leader's checkpoint, by Host UID
	warned   map[time.Duration]bool
	// reserved holds the agents to mark once a renewal of the watchdog Lease has stored them. recording holds those in
	// the renewal that is in progress.
	reserved, recording []*agent

	policy   atomic.Pointer[breaker.Policy] // nil until SetPolicy is called
	counters counters

	mu sync.RWMutex
	// verdicts holds the published verdicts by node name. Each applies to one Host UID. Guarded by mu.
	verdicts map[string]publishedVerdict
	// report is the published fleet verdict. Guarded by mu.
	report breaker.Report
	// lastBlind is when this or an earlier leader last found the watch broken or unreliable. Guarded by mu.
	lastBlind time.Time
	// coverage records when the fleet was observed. Guarded by mu.
	coverage coverage
}

type publishedVerdict struct {
	hostUID string
	verdict liveness.Verdict
	process Process
}

// Process describes the process that holds an agent's Lease.
type Process struct {
	// Holder is the Lease's holder identity. It is empty if there is no holder or it is not known yet.
	Holder string
	// HeartbeatSeen is true once this controller has seen the process renew the Lease.
	HeartbeatSeen bool
	// HeartbeatDeadline is when the first heartbeat is due, counted from when the controller first saw the Host.
	HeartbeatDeadline time.Time
}

// New returns a Monitor. It has no data until it is started.
func New(o Options) *Monitor {
	return &Monitor{
		Options:  o,
		events:   make(chan informerEvent),
		confirms: make(chan confirmation),
		renewals: make(chan renewal),
		slots:    make(chan struct{}, maxConcurrentConfirms),
		tookOver: make(chan struct{}),
		agents:   map[string]*agent{},
		agenda:   agenda{due: map[*agent]struct{}{}},
		census:   census{},
		warned:   map[time.Duration]bool{},
		verdicts: map[string]publishedVerdict{},
	}
}

// NeedLeaderElection returns true, so that only the leader evaluates agents. Timers start when it becomes leader.
func (m *Monitor) NeedLeaderElection() bool { return true }

// SetPolicy replaces the policy, starting with the next evaluation. No agent is marked before the first call, because a
// window shorter than the configured one would expire the previous leader's marks too early.
func (m *Monitor) SetPolicy(p breaker.Policy) { m.policy.Store(&p) }

// Verdict returns the verdict for the agent of a Host. It is Starting if nothing is known yet.
func (m *Monitor) Verdict(node string, host types.UID) liveness.Verdict {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if t := m.verdicts[node]; t.hostUID == string(host) && t.hostUID != "" {
		return t.verdict
	}
	return liveness.Verdict{State: liveness.Starting}
}

// Process describes the process that holds the Lease of a Host's agent. It returns the zero value if nothing is known.
func (m *Monitor) Process(node string, host types.UID) Process {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if t := m.verdicts[node]; t.hostUID == string(host) {
		return t.process
	}
	return Process{}
}

// Counts returns the number of agents in each state.
func (m *Monitor) Counts() map[liveness.State]int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	counts := map[liveness.State]int{}
	for _, t := range m.verdicts {
		counts[t.verdict.State]++
	}
	return counts
}

// LastBlind returns when the controller last missed, or may have missed, updates from the cluster. It is the current
// time while that lasts, and zero if it never happened. It includes gaps that are too short to change the fleet
// verdict.
func (m *Monitor) LastBlind() time.Time {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.lastBlind
}

// TookOver returns a channel that is closed once LastBlind and Unobserved cover the time before this controller became
// leader. That takes one live read.
func (m *Monitor) TookOver() <-chan struct{} { return m.tookOver }

// Fleet returns the fleet verdict from the last evaluation. It is Blind before the first one.
func (m *Monitor) Fleet() breaker.Report {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.report.Verdict == "" {
		return breaker.Report{Verdict: breaker.Blind, Computed: breaker.Blind, Reason: breaker.ReasonWatchStalled, Message: "agents have not been evaluated yet, or the FleetPolicy has not been read"}
	}
	return m.report
}

// Start monitors the agents until ctx is canceled.
func (m *Monitor) Start(ctx context.Context) error {
	began := time.Now()
	m.skipper = pace.From(ctx)
	m.watchdog = newWatchdog(began, m.Limits.Grace)
	m.takeOver(ctx)
	close(m.tookOver)
	leases, stopLeases, err := m.subscribe(ctx, m.Leases, leaseEvent)
	if err != nil {
		return fmt.Errorf("watch leases: %w", err)
	}
	defer stopLeases()
	var known cache.ResourceEventHandlerRegistration // the Host handler; nil until the Leases are synced
	var stopHosts func()
	defer func() {
		if stopHosts != nil {
			stopHosts()
		}
	}()

	ticks := pace.Tick(ctx, min(maxEvaluationInterval, m.Limits.Grace/10))
	for {
		select {
		case <-ctx.Done():
			return nil
		case s := <-m.events:
			m.handleEvent(s, time.Now())
		case c := <-m.confirms:
			m.handleConfirmation(c, time.Now())
		case b := <-m.renewals:
			m.watchdog.finishRenewal(b)
			m.counters.countRenewal(b)
			m.commitMarks(b.err == nil, time.Now())
		case <-ticks:
			// An agent's timer starts when its Host is seen, so the Leases must be synced first.
			if known == nil && leases.HasSynced() {
				if known, stopHosts, err = m.subscribe(ctx, m.Hosts, hostEvent); err != nil {
					return fmt.Errorf("watch hosts: %w", err)
				}
			}
			now := time.Now()
			m.addSkippedEvaluations(now)
			// Until all Hosts are synced, the only valid fleet verdict is Blind.
			if policy := m.policy.Load(); policy != nil && (known != nil && known.HasSynced() || m.watchdog.visibility(now).LostReason != "") {
				m.evaluateFleet(ctx, *policy, now)
			}
			m.startRenewal(ctx, now)
		}
	}
}

// handleEvent applies one informer event.
func (m *Monitor) handleEvent(s informerEvent, now time.Time) {
	if s.lease != nil && s.node == fettlev1alpha1.CanaryLease {
		if !s.deleted {
			m.watchdog.observe(s.lease)
		}
		return
	}
	a := m.agent(s.node)
	switch {
	case s.lease != nil && s.deleted:
		a.progress, a.duration, a.requestedGrace = liveness.Progress{}, 0, 0
	case s.lease != nil:
		m.updateLease(a, s)
	case s.deleted:
		a.hostUID, a.reported = "", false
	default:
		m.updateHost(a, s.host, now)
	}
	if a.hostUID == "" {
		m.forget(a)
		return
	}
	m.agenda.wake(a)
	m.evaluateAgent(a, now)
}

func (m *Monitor) agent(node string) *agent {
	a := m.agents[node]
	if a == nil {
		a = &agent{node: node}
		m.agents[node] = a
	}
	return a
}

// updateLease records an agent's Lease.
func (m *Monitor) updateLease(a *agent, s informerEvent) {
	progress := progressOf(s.lease)
	if progress != a.progress {
		a.alreadyUnknown = false // the agent renewed its Lease after it was published as silent
	}
	a.progress = progress
	a.duration, a.requestedGrace = durationOf(s.lease), requestedGraceOf(s.lease)
}

// updateHost records an agent's Host. For a new Host it starts the agent's timer, or resumes it from the checkpoint.
func (m *Monitor) updateHost(a *agent, host *fettlev1alpha1.Host, now time.Time) {
	uid := string(host.UID)
	if uid != a.hostUID {
		a.unmark()
		a.history, a.published = liveness.History{}, liveness.Verdict{}
		a.firstSeen, a.hasConditions = now, false
		a.alreadyUnknown = hoststatus.IsUnknown(host)
		if before, ok := m.resumed[uid]; ok && before.Digest == digest(a.progress) {
			a.history = liveness.Resume(uid, a.progress, before.Stale.Duration, now)
		}
		delete(m.resumed, uid)
	}
	a.hostUID, a.reported = uid, host.Status.Agent != nil
}

// evaluateAgent computes and publishes an agent's verdict.
func (m *Monitor) evaluateAgent(a *agent, now time.Time) {
	m.addSkippedHeartbeats(a)
	a.history, a.verdict = liveness.Observe(a.history, a.observation(), now, m.limitsOf(a))
	switch {
	case !a.verdict.State.TimedOut():
		a.unmark()
		m.publishAgent(a, a.verdict, now)
	case a.marked && !a.unrecorded:
		m.publishAgent(a, a.verdict, now)
	default: // until a live read confirms it and the fleet verdict allows marking
		m.publishAgent(a, liveness.Verdict{State: liveness.Overdue, Since: a.verdict.Since, Withheld: a.withheld}, now)
	}
}

// limitsOf returns the limits for an agent, extended to the grace period that its Lease requests.
func (m *Monitor) limitsOf(a *agent) liveness.Limits {
	limits := m.Limits
	if requested := a.requestedGrace; requested > limits.Grace {
		if !m.warned[requested] {
			m.warned[requested] = true
			m.Log.Info("extending grace period to match Lease", "grace", limits.Grace.String(), "asked", requested.String(), "node", a.node)
		}
		limits.Grace = requested
	}
	return limits
}

// publishAgent stores an agent's verdict for callers and notifies them of relevant changes.
func (m *Monitor) publishAgent(a *agent, verdict liveness.Verdict, now time.Time) {
	before, process := a.published, a.process(m.Limits)
	same := before.State == verdict.State && before.Since.Equal(verdict.Since) && before.Withheld == verdict.Withheld
	if same && process == a.publishedProcess {
		return
	}
	a.published, a.publishedProcess = verdict, process
	m.mu.Lock()
	m.verdicts[a.node] = publishedVerdict{hostUID: a.hostUID, verdict: verdict, process: process}
	m.mu.Unlock()
	if same {
		return
	}
	switch {
	case verdict.State == liveness.Overdue:
		if !before.State.TimedOut() && !verdict.Withheld {
			return // callers have nothing to do yet
		}
	case verdict.State.TimedOut():
		if verdict.State == liveness.Silent && !a.alreadyUnknown {
			m.counters.silences.Add(1)
		}
		m.Log.Info("agent heartbeat timed out", "node", a.node, "state", verdict.State, "for", now.Sub(verdict.Since).Round(time.Second).String())
	case before.State.TimedOut():
		if before.State == liveness.Silent {
			m.counters.recoveries.Add(1)
		}
		m.Log.Info("agent recovered", "node", a.node, "state", verdict.State)
	}
	m.Changed(a.node)
}

// forget drops an agent that has no Host. It keeps the last Lease progress, because the Lease may outlive the Host.
func (m *Monitor) forget(a *agent) {
	m.mu.Lock()
	delete(m.verdicts, a.node)
	m.mu.Unlock()
	a.history, a.verdict, a.published = liveness.History{}, liveness.Verdict{}, liveness.Verdict{}
	a.alreadyUnknown = false
	a.unmark()
	m.agenda.remove(a)
	m.census.move(a, bucket{group: uncounted})
	if a.progress == (liveness.Progress{}) && !a.confirming {
		delete(m.agents, a.node)
	}
}
