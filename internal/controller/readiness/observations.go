package readiness

import (
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// ObservationCache holds the history of each node and the counts for the limits. It is safe for concurrent use. It is
// lost when the process exits; durable state is stored on the nodes.
type ObservationCache struct {
	// Objects provides verdicts for the objects that rules require. It may be nil.
	Objects Objects
	// BlindUntil returns the end of the last period in which the controller could not observe the cluster. It may be
	// nil.
	BlindUntil func() time.Time
	// Health returns what rules with limitPerFault need to know about a node. It may be nil.
	Health func(*corev1.Node) taints.Health

	mu        sync.Mutex
	histories map[string]taints.History // by node name
	limiter   taints.Limiter
	// joined holds the nodes that the controller saw join, until all rules have fully evaluated them.
	joined map[string]types.UID
}

// Objects provides the readiness of the objects that rules require in addition to conditions.
type Objects interface {
	// Require sets the rules that the next decisions will use. It does not block.
	Require(rules []readinessv1alpha1.NodeReadinessRule)
	// Verdict reports whether an object is ready for a node, and the reason if it is not. ready is empty until the
	// object has been read. Verdict does no I/O.
	Verdict(node *corev1.Node, required readinessv1alpha1.ObjectRequirement) (ready corev1.ConditionStatus, message string)
}

// require passes the rules to Objects, if set.
func (m *ObservationCache) require(rules []readinessv1alpha1.NodeReadinessRule) {
	if m.Objects != nil {
		m.Objects.Require(rules)
	}
}

// verdicts returns Objects.Verdict, or nil if Objects is not set.
func (m *ObservationCache) verdicts() func(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string) {
	if m.Objects == nil {
		return nil
	}
	return m.Objects.Verdict
}

// Join records a node that joined the cluster while the controller was running. It must not be called for nodes that
// existed at startup.
func (m *ObservationCache) Join(node *corev1.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.joined == nil {
		m.joined = map[string]types.UID{}
	}
	m.joined[node.Name] = node.UID
}

// isNew must be called with mu held.
func (m *ObservationCache) isNew(node *corev1.Node) bool {
	uid, joined := m.joined[node.Name]
	return joined && uid == node.UID
}

// Observe updates the node's history and returns the inputs for a decision. The caller must pass the decision to
// RecordDecision.
func (m *ObservationCache) Observe(node *corev1.Node, rules *taints.Rules, agent taints.Agent, now time.Time) taints.Observed {
	health := m.healthOf(node, rules)
	m.mu.Lock()
	defer m.mu.Unlock()
	history := m.histories[node.Name].Observe(node, rules, agent, now)
	m.storeHistory(node.Name, history)
	observed := m.observed(node, health, now)
	m.limiter.ObserveFaults(node, rules, observed)
	observed.MayHold = func(rule *taints.Rule) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.limiter.MayHold(rule.UID, node.Name)
	}
	observed.MayHoldFor = func(rule *taints.Rule, fault taints.Fault) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.limiter.MayHoldFor(rule.UID, node.Name, fault)
	}
	return observed
}

// observed returns the observations of a node, without limits. It must be called with mu held.
func (m *ObservationCache) observed(node *corev1.Node, health taints.Health, now time.Time) taints.Observed {
	return taints.Observed{Now: now, New: m.isNew(node), Starting: newnodes.IsStarting(node, now), History: m.histories[node.Name], Object: m.verdicts(), Health: health}
}

// healthOf can wait for a cache to sync, so it must be called without mu.
func (m *ObservationCache) healthOf(node *corev1.Node, rules *taints.Rules) taints.Health {
	if m.Health == nil || !rules.NeedsHealth() {
		return taints.Health{}
	}
	return m.Health(node)
}

// RecordDecision updates the counts for a node after a decision, whether or not the write succeeded. It returns the
// spared nodes to requeue because a slot is free.
func (m *ObservationCache) RecordDecision(node *corev1.Node, rules *taints.Rules, decision taints.Decision, now time.Time) (requeue []string) {
	health := m.healthOf(node, rules)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !decision.Provisional {
		delete(m.joined, node.Name)
	}
	m.limiter.ObserveFaults(node, rules, m.observed(node, health, now))
	return m.limiter.Update(node, rules, decision.Spared)
}

// ObserveHeartbeats records the activity of a node's reporters. It reports whether the node must be reconciled.
func (m *ObservationCache) ObserveHeartbeats(node *corev1.Node, rules *taints.Rules, now time.Time) (revived bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	history, known := m.histories[node.Name]
	if !known { // its first reconcile is still pending
		return false
	}
	history, revived = history.ObserveHeartbeats(node, rules, now)
	m.storeHistory(node.Name, history)
	return revived
}

// NeedsLiveRead reports whether a reporter appears to be silent, so that the node must be read from the API server
// before a decision.
func (m *ObservationCache) NeedsLiveRead(node *corev1.Node, rules *taints.Rules, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	history, _ := m.histories[node.Name].ObserveHeartbeats(node, rules, now)
	if m.BlindUntil != nil {
		history = history.IgnoreSilenceUntil(m.BlindUntil())
	}
	m.storeHistory(node.Name, history)
	return history.NeedsLiveRead(node, rules, now)
}

// Confirm records a node that was read from the API server.
func (m *ObservationCache) Confirm(live *corev1.Node, rules *taints.Rules, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	history, _ := m.histories[live.Name].ObserveHeartbeats(live, rules, now)
	m.storeHistory(live.Name, history.Confirm(now))
}

// View returns the observations of a node for status reporting. It reserves no slots: a rule spares the node if it did
// so in the last decision.
func (m *ObservationCache) View(node *corev1.Node, now time.Time) taints.Observed {
	m.mu.Lock()
	defer m.mu.Unlock()
	observed := m.observed(node, taints.Health{}, now)
	observed.MayHold = func(rule *taints.Rule) bool { return !m.Spares(rule.UID, node.Name) }
	return observed
}

// faultsAtLimit calls taints.Limiter.FaultsAtLimit.
func (m *ObservationCache) faultsAtLimit(rule types.UID, node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.limiter.FaultsAtLimit(rule, node)
}

// Spares reports whether maxTainted spared the node in the last decision.
func (m *ObservationCache) Spares(rule types.UID, node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.limiter.Spares(rule, node)
}

// Rebuild replaces the rules and recounts all nodes. The caller must reconcile every node afterwards.
func (m *ObservationCache) Rebuild(rules *taints.Rules, nodes []*corev1.Node) {
	health := make(map[string]taints.Health, len(nodes))
	for _, node := range nodes {
		health[node.Name] = m.healthOf(node, rules)
	}
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limiter.Rebuild(rules, nodes, func(node *corev1.Node) taints.Observed { return m.observed(node, health[node.Name], now) })
}

// Forget removes a deleted node. It returns the spared nodes to requeue because a slot is free.
func (m *ObservationCache) Forget(node string) (requeue []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.histories, node)
	delete(m.joined, node)
	return m.limiter.Forget(node)
}

func (m *ObservationCache) storeHistory(node string, history taints.History) {
	if m.histories == nil {
		m.histories = map[string]taints.History{}
	}
	m.histories[node] = history
}
