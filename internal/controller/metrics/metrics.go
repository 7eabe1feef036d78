package metrics

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/requests"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// Label values for taint operations. Adopt does not write a taint.
const (
	Add    = "add"
	Remove = "remove"
	Adopt  = "adopt"
)

// Metrics is a prometheus.Collector for the controller's activity and the cluster state. It is safe for concurrent use.
type Metrics struct {
	reaction, bootstrapDuration, phases                     *prometheus.HistogramVec
	taintOperations, writeFailures, bootstraps, apiRequests *prometheus.CounterVec
	admissions, outcomes                                    *prometheus.CounterVec
	maintenancesFinished, maintenanceSteps                  *prometheus.CounterVec
	maintenanceDuration                                     *prometheus.HistogramVec

	now func() time.Time

	cluster atomic.Pointer[Cluster]

	mu sync.Mutex
	// trackedRules holds the names of the rules that may have series. Guarded by mu.
	trackedRules map[string]bool
}

// Cluster provides the cluster state during a scrape. Every function must be fast and safe for concurrent use.
type Cluster struct {
	// Leading reports whether this replica is the leader.
	Leading func() bool
	// Rules returns all rules. They must not be modified.
	Rules func() []readinessv1alpha1.NodeReadinessRule
	// Agents returns the number of agents in each state.
	Agents func() map[liveness.State]int
	// Fleet returns the fleet verdict and its counts.
	Fleet func() breaker.Report
	// Liveness returns the counters of the liveness monitor.
	Liveness func() monitor.Stats
	// Rollouts returns a report for each NodeWright. It is nil if the rollout controller is not running.
	Rollouts func() []status.Report
	// Repairs returns the RepairPolicies and the open Maintenances. It is nil in the same case.
	Repairs func() Repairs
	// Tickets returns what the tickets are derived from, or nil until that is known. The function may be nil.
	Tickets func() *ticket.Fleet
	// Capacity has the counters of lost capacity. It may be nil.
	Capacity *CapacityMeter
}

// clusterState is the data for one scrape. It is empty on a replica that is not the leader.
type clusterState struct {
	leading  bool
	rules    []readinessv1alpha1.NodeReadinessRule
	agents   map[liveness.State]int
	fleet    breaker.Report
	liveness monitor.Stats
	rollouts []status.Report
	repairs  Repairs
	missed   []requests.Miss
	losses   map[capacity.Why]loss
	now      time.Time
	ticketState
}

// New returns Metrics without cluster state. Call SetCluster to add it.
func New() *Metrics {
	return &Metrics{
		trackedRules:      map[string]bool{},
		reaction:          reaction.histogram(),
		bootstrapDuration: bootstrapDuration.histogram(),
		taintOperations:   taintOperations.counter(),
		writeFailures:     writeFailures.counter(),
		bootstraps:        bootstraps.counter(),
		apiRequests:       apiRequests.counter(),
		phases:            phases.histogram(),
		admissions:        admissions.counter(),
		outcomes:          outcomes.counter(),

		maintenancesFinished: maintenancesFinished.counter(),
		maintenanceSteps:     maintenanceSteps.counter(),
		maintenanceDuration:  maintenanceDuration.histogram(),
		now:                  time.Now,
	}
}

// SetCluster sets the source of the cluster state.
func (m *Metrics) SetCluster(c Cluster) { m.cluster.Store(&c) }

// ObserveReaction records the time from an event to the write that added or removed taints. operation is Add or Remove.
func (m *Metrics) ObserveReaction(operation string, took time.Duration) {
	m.reaction.WithLabelValues(operation).Observe(took.Seconds())
}

// CountTaintOperation counts a taint that was added, removed or adopted for a rule. rule is "" if the rule was deleted.
func (m *Metrics) CountTaintOperation(rule, operation string) {
	m.trackRule(rule)
	m.taintOperations.WithLabelValues(rule, operation).Inc()
}

// CountWriteFailure counts a failed node write for a rule.
func (m *Metrics) CountWriteFailure(rule, reason string) {
	m.trackRule(rule)
	m.writeFailures.WithLabelValues(rule, reason).Inc()
}

// ObserveBootstrap records that a node completed a bootstrap-only rule. after is the time since the node was created; a
// negative value records no duration.
func (m *Metrics) ObserveBootstrap(rule string, after time.Duration) {
	m.trackRule(rule)
	m.bootstraps.WithLabelValues(rule).Inc()
	if after >= 0 {
		m.bootstrapDuration.WithLabelValues(rule).Observe(after.Seconds())
	}
}

func (m *Metrics) vectors() []prometheus.Collector {
	return []prometheus.Collector{
		m.reaction, m.bootstrapDuration, m.taintOperations, m.writeFailures, m.bootstraps, m.apiRequests, m.phases, m.admissions, m.outcomes,
		m.maintenancesFinished, m.maintenanceSteps, m.maintenanceDuration,
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, one := range table {
		ch <- one.desc()
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	v := m.readCluster()
	for _, vector := range m.vectors() {
		vector.Collect(ch)
	}
	for _, one := range table {
		if one.read == nil {
			continue
		}
		desc := one.desc()
		one.read(v, func(value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(desc, one.valueType(), value, labels...)
		})
	}
}

// readCluster reads the cluster state and deletes the series of deleted rules. It also initializes counters to 0, so
// that their first increment shows as an increase.
func (m *Metrics) readCluster() clusterState {
	c := m.cluster.Load()
	if c == nil || !c.Leading() {
		return clusterState{}
	}
	before := m.trackedRuleNames() // read first, because a rule tracked after this point may be missing from the list
	v := clusterState{leading: true, rules: c.Rules(), agents: c.Agents(), fleet: c.Fleet(), liveness: c.Liveness()}
	if c.Rollouts != nil {
		v.rollouts = c.Rollouts()
	}
	if c.Repairs != nil {
		v.repairs, v.now = c.Repairs(), m.now()
	}
	if c.Tickets != nil {
		f := c.Tickets()
		v.ticketState = newTicketState(f, m.now())
		if f != nil {
			v.missed = findMissed(f.Nodes, v.repairs.Requests, m.now())
		}
	}
	if c.Capacity != nil {
		v.losses = c.Capacity.read()
	}
	for _, phase := range finalPhases {
		m.maintenancesFinished.WithLabelValues(fromPolicy, string(phase))
		m.maintenancesFinished.WithLabelValues(fromRequest, string(phase))
	}
	m.admissions.WithLabelValues()
	for _, outcome := range []string{succeeded, failed, withdrawn} {
		m.outcomes.WithLabelValues(outcome)
	}
	exist := make(map[string]bool, len(v.rules))
	for i := range v.rules {
		name := v.rules[i].Name
		exist[name] = true
		m.trackRule(name)
		m.taintOperations.WithLabelValues(name, Add)
		m.taintOperations.WithLabelValues(name, Remove)
		if v.rules[i].Spec.EnforcementMode == readinessv1alpha1.EnforcementModeBootstrapOnly {
			m.bootstraps.WithLabelValues(name)
		}
	}
	for _, name := range before {
		if !exist[name] {
			m.deleteRuleSeries(name)
		}
	}
	return v
}

// trackRule records that a rule may have series. Series with the empty rule name are never deleted.
func (m *Metrics) trackRule(rule string) {
	if rule == "" {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trackedRules[rule] = true
}

func (m *Metrics) trackedRuleNames() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.trackedRules))
}

func (m *Metrics) deleteRuleSeries(rule string) {
	m.mu.Lock()
	delete(m.trackedRules, rule)
	m.mu.Unlock()
	series := prometheus.Labels{ruleLabel: rule}
	m.bootstrapDuration.DeletePartialMatch(series)
	for _, vector := range []*prometheus.CounterVec{m.taintOperations, m.writeFailures, m.bootstraps} {
		vector.DeletePartialMatch(series)
	}
}
