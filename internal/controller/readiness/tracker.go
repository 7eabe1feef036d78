package readiness

import (
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// Tracker stores the state of every node for every rule that selects it, as of the node's last decision. It is updated
// one node at a time, so a rule's counts and status do not require a scan of all nodes. It is safe for concurrent use.
type Tracker struct {
	rules        *Rules
	observations *ObservationCache

	mu     sync.Mutex
	byRule map[types.UID]*ruleState // guarded by mu
	byNode map[string]*nodeState    // guarded by mu
	// seenTypes holds the required condition types that were observed on any node. Guarded by mu.
	seenTypes map[string]bool
	// reconciledVersion is the newest version of the rules with which every node was reconciled. Guarded by mu.
	reconciledVersion int
}

// nodeState is the part of a node's state that is not specific to one rule.
type nodeState struct {
	// version is the version of the rules with which the node was last reconciled.
	version int
	// rules lists the rules whose ruleState includes the node.
	rules   []types.UID
	failure *Failure
	// unconfirmed holds the changes of the failed writes since the last successful one, or is nil.
	unconfirmed *unconfirmedWrites
}

// Failure describes why the taints of a node could not be written.
type Failure struct {
	Reason, Message string
	At              time.Time
}

// ruleState holds the state of all nodes for one rule.
type ruleState struct {
	counts   readinessv1alpha1.NodeCounts
	awaiting int32
	nodes    map[string]nodeRuleState
	// sorted caches the sorted node names. It is nil after a node was added or removed.
	sorted []string
	// dirty is true if the rule's status may need an update.
	dirty   bool
	pending pendingEvents
}

// nodeRuleState is the state of one node for one rule.
type nodeRuleState struct {
	outcome outcome
	// failed is true if a change that the rule requires could not be written to the node.
	failed bool
	// tainted is true if the node has a taint of the rule.
	tainted bool
	dryRun  dryRunEffect
}

// outcome classifies a node for a rule.
type outcome uint8

const (
	// unselected means that the rule no longer selects the node but still owns taints on it, because the rule is in dry
	// run or the write failed.
	unselected outcome = iota
	ready
	held
	spared
	// awaiting means that the result depends on an object that has not been read yet.
	awaiting
	// unverified means that the node meets the rule according to the last report of a silent agent.
	unverified
)

// NewTracker returns an empty Tracker.
func NewTracker(rules *Rules, observations *ObservationCache) *Tracker {
	return &Tracker{rules: rules, observations: observations, byRule: map[types.UID]*ruleState{}, byNode: map[string]*nodeState{}, seenTypes: map[string]bool{}}
}

// setNode stores the node's state for each rule, and reports whether a status may need an update.
func (s *Tracker) setNode(node *corev1.Node, version int, states map[types.UID]nodeRuleState, failure *Failure) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.byNode[node.Name]
	if at == nil {
		at = &nodeState{}
		s.byNode[node.Name] = at
	}
	for _, uid := range at.rules {
		if _, still := states[uid]; !still {
			changed = s.byRule[uid].remove(node.Name) || changed
		}
	}
	if len(at.rules) != len(states) || slices.ContainsFunc(at.rules, func(uid types.UID) bool { _, still := states[uid]; return !still }) {
		at.rules = make([]types.UID, 0, len(states))
		for uid := range states {
			at.rules = append(at.rules, uid)
		}
	}
	for uid, st := range states {
		changed = s.ruleStateFor(uid).set(node.Name, st) || changed
	}
	changed = changed || at.version != version
	at.version, at.failure = version, failure
	return changed
}

// Forget removes a deleted node. changed is true if a rule's status may need an update.
func (s *Tracker) Forget(node string) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.byNode[node]
	if at == nil {
		return false
	}
	for _, uid := range at.rules {
		changed = s.byRule[uid].remove(node) || changed
	}
	delete(s.byNode, node)
	return changed
}

// failureOf returns why the last write of a node failed, or nil.
func (s *Tracker) failureOf(node string) *Failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.byNode[node]; at != nil {
		return at.failure
	}
	return nil
}

// recordConditionTypes records which of the required condition types the node has, and whether an agent has reported.
func (s *Tracker) recordConditionTypes(node *corev1.Node, requiredTypes map[string]bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range node.Status.Conditions {
		t := string(node.Status.Conditions[i].Type)
		if (requiredTypes[t] || t == fettlev1alpha1.ConditionAgentReady) && !s.seenTypes[t] {
			s.seenTypes[t] = true
			changed = true
		}
	}
	if changed { // this is rare, and any rule may require the type
		for _, r := range s.byRule {
			r.dirty = true
		}
	}
	return changed
}

// agentTypes are the condition types that agents publish by default, each on the nodes to which its checks apply.
var agentTypes = []string{
	fettlev1alpha1.ConditionAgentReady, fettlev1alpha1.ConditionHealthy, fettlev1alpha1.ConditionNetworkReady,
	fettlev1alpha1.ConditionStorageReady, fettlev1alpha1.ConditionGPUReady, fettlev1alpha1.ConditionGPUHardwareHealthy,
	fettlev1alpha1.ConditionNoServiceNeeded,
}

// unseen returns the required condition types that were never observed on any node. One of agentTypes is no typo, so it counts
// only if agents have reported without it and the rule does not accept its absence.
func (s *Tracker) unseen(required []readinessv1alpha1.ConditionRequirement) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var unseen []string
	for _, r := range required {
		mayBeAbsent := r.DefaultStatus == r.RequiredStatus || !s.seenTypes[fettlev1alpha1.ConditionAgentReady]
		isExpected := mayBeAbsent && slices.Contains(agentTypes, r.Type)
		if !s.seenTypes[r.Type] && !isExpected {
			unseen = append(unseen, r.Type)
		}
	}
	return unseen
}

// updateReconciledVersion computes the newest version of the rules with which all nodes were reconciled.
func (s *Tracker) updateReconciledVersion(nodes []*corev1.Node, version int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconciledVersion = version
	for _, node := range nodes {
		if at := s.byNode[node.Name]; at == nil {
			s.reconciledVersion = 0
		} else {
			s.reconciledVersion = min(s.reconciledVersion, at.version)
		}
	}
}

// hasLaggingNode reports whether a known node keeps updateReconciledVersion from finding a newer version.
func (s *Tracker) hasLaggingNode() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, at := range s.byNode {
		if at.version <= s.reconciledVersion {
			return true
		}
	}
	return false
}

// allReconciledWith reports whether every node is known to have been reconciled with this version of the rules or a
// newer one.
func (s *Tracker) allReconciledWith(version int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reconciledVersion >= version
}

// prune drops the state of deleted rules that have no nodes left.
func (s *Tracker) prune(exists func(types.UID) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for uid, r := range s.byRule {
		if len(r.nodes) == 0 && !exists(uid) {
			delete(s.byRule, uid)
		}
	}
}

// ruleStateFor returns the state of a rule, and creates it if needed. The caller must hold mu.
func (s *Tracker) ruleStateFor(rule types.UID) *ruleState {
	r := s.byRule[rule]
	if r == nil {
		r = &ruleState{nodes: map[string]nodeRuleState{}, pending: pendingEvents{}, dirty: true}
		s.byRule[rule] = r
	}
	return r
}

func (r *ruleState) set(node string, is nodeRuleState) (changed bool) {
	was, known := r.nodes[node]
	if !known {
		r.sorted = nil
	} else {
		r.count(was, -1)
	}
	r.count(is, 1)
	r.nodes[node] = is
	// The status also shows why a node fails, which can change while its outcome does not.
	changed = !known || was != is || is.outcome == held || is.outcome == spared || is.failed
	r.dirty = r.dirty || changed
	return changed
}

func (r *ruleState) remove(node string) (changed bool) {
	was, known := r.nodes[node]
	if !known {
		return false
	}
	r.count(was, -1)
	delete(r.nodes, node)
	r.sorted, r.dirty = nil, true
	return true
}

func (r *ruleState) count(st nodeRuleState, by int32) {
	if st.failed {
		r.counts.Failed += by
	}
	switch st.outcome {
	case unselected:
		return
	case ready:
		r.counts.Ready += by
	case held:
		r.counts.Held += by
	case spared:
		r.counts.Spared += by
	case awaiting:
		r.awaiting += by
	case unverified:
		r.counts.Unknown += by
	}
	r.counts.Selected += by
}

// viewEntry is one node in a view.
type viewEntry struct {
	name string
	nodeRuleState
}

// view is a snapshot of a ruleState.
type view struct {
	counts readinessv1alpha1.NodeCounts
	// nodes is sorted by name.
	nodes []viewEntry
	// complete is true if every node was reconciled with the rule's current spec, and none is waiting for an unread
	// object.
	complete bool
}

// view returns a snapshot of a rule's state and clears its dirty flag. since is the version in which the rule last
// changed.
func (s *Tracker) view(rule types.UID, since int) view {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.ruleStateFor(rule)
	if r.sorted == nil {
		r.sorted = make([]string, 0, len(r.nodes))
		for name := range r.nodes {
			r.sorted = append(r.sorted, name)
		}
		slices.Sort(r.sorted)
	}
	v := view{counts: r.counts, nodes: make([]viewEntry, 0, len(r.sorted)), complete: s.reconciledVersion >= since && r.awaiting == 0}
	for _, name := range r.sorted {
		v.nodes = append(v.nodes, viewEntry{name, r.nodes[name]})
	}
	r.dirty = false
	return v
}

// isDirty reports whether the rule's status may have changed since the last call to view.
func (s *Tracker) isDirty(rule types.UID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.byRule[rule]
	return r == nil || r.dirty
}

// markDirty marks the rule's status as needing an update, for example after a failed write.
func (s *Tracker) markDirty(rule types.UID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ruleStateFor(rule).dirty = true
}
