package scenarios

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// The oracle predicts the possible states of a node after the cluster has settled. It follows only the API
// documentation and uses none of the controller's logic. It cannot know which intermediate states of a burst the
// controller observed, so it applies every combination of them and collects all possible results. Most outcomes do not
// depend on history, and then there is exactly one result.

// nodeView holds the inputs of a decision, apart from what earlier decisions left on the node.
type nodeView struct {
	pool, boot string
	// gate is true if the object that the model's rules require exists.
	gate bool
	// statuses holds the node's conditions. stale marks those that rules with maxAge treat as missing.
	statuses map[string]corev1.ConditionStatus
	stale    map[string]bool
}

// nodeState is what decisions leave on a node, together with foreign taints.
type nodeState struct {
	taints map[string]string          // value by key:effect
	owners map[string]map[string]bool // rule UIDs by key:effect
	marked map[string]string          // by rule UID: the boot ID in which the node passed, or ""
}

func newNodeState() nodeState {
	return nodeState{taints: map[string]string{}, owners: map[string]map[string]bool{}, marked: map[string]string{}}
}

func (s nodeState) clone() nodeState {
	next := nodeState{taints: maps.Clone(s.taints), owners: map[string]map[string]bool{}, marked: maps.Clone(s.marked)}
	for id, owners := range s.owners {
		next.owners[id] = maps.Clone(owners)
	}
	return next
}

// String returns a canonical form, which is equal for equal states.
func (s nodeState) String() string {
	var out strings.Builder
	for _, id := range slices.Sorted(maps.Keys(s.taints)) {
		fmt.Fprintf(&out, "taint %s=%s; ", id, s.taints[id])
	}
	for _, id := range slices.Sorted(maps.Keys(s.owners)) {
		fmt.Fprintf(&out, "%s owned by %v; ", id, slices.Sorted(maps.Keys(s.owners[id])))
	}
	for _, uid := range slices.Sorted(maps.Keys(s.marked)) {
		fmt.Fprintf(&out, "passed %s in %q; ", uid, s.marked[uid])
	}
	if out.Len() == 0 {
		return "bare"
	}
	return out.String()
}

// stateOf returns the actual state of a node, without the taints that Kubernetes sets.
func stateOf(n *corev1.Node) (nodeState, error) {
	s := newNodeState()
	for _, t := range n.Spec.Taints {
		if !strings.HasPrefix(t.Key, "node.kubernetes.io/") {
			s.taints[t.Key+":"+string(t.Effect)] = t.Value
		}
	}
	if record := n.Annotations[taints.RecordAnnotation]; record != "" {
		var entries []struct {
			Key, Effect string
			Rules       []string
		}
		if err := json.Unmarshal([]byte(record), &entries); err != nil {
			return s, fmt.Errorf("decode the taint record of node %s: %w", n.Name, err)
		}
		for _, e := range entries {
			owners := map[string]bool{}
			for _, uid := range e.Rules {
				owners[uid] = true
			}
			s.owners[e.Key+":"+e.Effect] = owners
		}
	}
	for key, value := range n.Annotations {
		if uid, ok := strings.CutPrefix(key, readinessv1alpha1.BootstrapMarkerPrefix); ok {
			var marker struct {
				Boot string `json:"boot-id"`
			}
			if err := json.Unmarshal([]byte(value), &marker); err != nil {
				return s, fmt.Errorf("decode the bootstrap marker of node %s: %w", n.Name, err)
			}
			s.marked[uid] = marker.Boot
		}
	}
	return s, nil
}

// completed reports whether the node has passed a bootstrap-only rule and does not have to pass it again in this boot.
func (s nodeState) completed(r *rule, boot string) bool {
	in, marked := s.marked[string(r.UID)]
	if !marked || !isBootstrapOnly(r) {
		return false
	}
	return !r.Spec.RegateOnReboot || in == "" || boot == "" || in == boot
}

func isBootstrapOnly(r *rule) bool {
	return r.Spec.EnforcementMode == readinessv1alpha1.EnforcementModeBootstrapOnly
}

// ruleSet is a snapshot of the rules, sorted by name.
type ruleSet []*rule

func (s ruleSet) byUID(uid string) *rule {
	for _, r := range s {
		if string(r.UID) == uid {
			return r
		}
	}
	return nil
}

func frozen(r *rule) bool { return r.Spec.DryRun || r.Spec.Suspend }

func selects(r *rule, v nodeView) bool {
	for key, value := range r.Spec.NodeSelector.MatchLabels {
		if key != "pool" || string(value) != v.pool {
			return false
		}
	}
	for _, e := range r.Spec.NodeSelector.MatchExpressions {
		if in := slices.Contains(e.Values, v.pool); e.Operator == "In" && !in || e.Operator == "NotIn" && in {
			return false
		}
	}
	return true
}

func meets(r *rule, v nodeView) bool {
	return conditionsMet(r, v) && (v.gate || len(r.Spec.Objects) == 0)
}

func conditionsMet(r *rule, v nodeView) bool {
	met := 0
	for _, c := range r.Spec.Conditions {
		status, has := v.statuses[c.Type]
		expired := c.MaxAge != nil && v.stale[c.Type] && status == c.RequiredStatus // a failure never expires
		if !has || expired {
			if status = c.DefaultStatus; status == "" {
				status = corev1.ConditionUnknown
			}
		}
		if status == c.RequiredStatus {
			met++
		}
	}
	if r.Spec.ConditionPolicy == readinessv1alpha1.ConditionPolicyAnyOf {
		return met > 0
	}
	return met == len(r.Spec.Conditions)
}

// taintsHeld returns the values of a rule's effective taints by key:effect.
func taintsHeld(r *rule) map[string]string {
	held := map[string]string{}
	for _, t := range append([]readinessv1alpha1.TaintSpec{r.Spec.Taint}, r.Spec.Taints...) {
		effect := t.Effect
		if effect == corev1.TaintEffectNoExecute && !r.Spec.AllowEviction {
			effect = corev1.TaintEffectNoSchedule
		}
		id := t.Key + ":" + string(effect)
		if _, twice := held[id]; !twice {
			held[id] = t.Value
		}
	}
	return held
}

// taintsNamed returns the key:effect pairs of a rule's taints, both effective and as declared.
func taintsNamed(r *rule) map[string]bool {
	named := keysOf(taintsHeld(r))
	for _, t := range append([]readinessv1alpha1.TaintSpec{r.Spec.Taint}, r.Spec.Taints...) {
		named[t.Key+":"+string(t.Effect)] = true
	}
	return named
}

// ruleView is the result of evaluating the rules against a nodeView. Many nodeViews have the same result.
type ruleView struct {
	boot string
	// selected, conditions and met are keyed by rule UID. They record whether the rule selects the node, whether its
	// conditions are met, and whether all its requirements are met.
	selected, conditions, met map[string]bool
	// awaiting is true if the controller has not read the objects yet. Rules that depend on an object then make no
	// decision.
	awaiting bool
}

// distinctRuleViews evaluates the rules against each view and removes duplicate results.
func distinctRuleViews(views []nodeView, rules ruleSet) []ruleView {
	gated := slices.ContainsFunc(rules, func(r *rule) bool { return len(r.Spec.Objects) > 0 })
	seen := map[string]bool{}
	var out []ruleView
	for _, v := range views {
		l := ruleView{boot: v.boot, selected: map[string]bool{}, conditions: map[string]bool{}, met: map[string]bool{}}
		key := v.boot
		for _, r := range rules {
			uid := string(r.UID)
			l.selected[uid], l.conditions[uid], l.met[uid] = selects(r, v), conditionsMet(r, v), meets(r, v)
			key += fmt.Sprint(l.selected[uid], l.conditions[uid], l.met[uid])
		}
		if seen[key] {
			continue
		}
		seen[key] = true
		out = append(out, l)
		if gated {
			l.awaiting = true
			out = append(out, l)
		}
	}
	return out
}

// outcome returns the state of a node after one reconcile. spared holds the rules that skip the node because they have
// reached maxTainted.
func outcome(s nodeState, l ruleView, rules ruleSet, spared map[string]bool) nodeState {
	next := s.clone()
	silent := func(r *rule) bool {
		return frozen(r) || l.awaiting && len(r.Spec.Objects) > 0 && l.conditions[string(r.UID)] && !s.completed(r, l.boot)
	}
	held, holders, releasable := map[string]string{}, map[string]map[string]bool{}, map[string]bool{}
	awaited := map[string]bool{}
	for _, r := range rules { // in name order: the first rule that holds the node sets the value
		uid := string(r.UID)
		if silent(r) && !frozen(r) && l.selected[uid] {
			maps.Copy(awaited, taintsNamed(r))
		}
		if silent(r) || !l.selected[uid] {
			continue
		}
		completed, isMet := s.completed(r, l.boot), l.met[uid]
		if isBootstrapOnly(r) {
			next.mark(r, completed || isMet, l.boot)
		}
		if completed || !isMet && spared[uid] {
			continue
		}
		maps.Copy(releasable, taintsNamed(r)) // removed unless a rule holds them
		if isMet {
			continue
		}
		for id, value := range taintsHeld(r) {
			if holders[id] == nil {
				held[id], holders[id] = value, map[string]bool{}
			}
			holders[id][uid] = true
		}
	}
	ids := map[string]bool{}
	for _, some := range []map[string]bool{releasable, keysOf(holders), keysOf(s.owners)} {
		maps.Copy(ids, some)
	}
	for id := range ids {
		kept := map[string]bool{}
		for uid := range s.owners[id] {
			if r := rules.byUID(uid); r != nil && (frozen(r) || silent(r) && l.selected[uid]) {
				kept[uid] = true
			}
		}
		_, there := s.taints[id]
		switch {
		case holders[id] != nil:
			next.taints[id] = held[id]
			maps.Copy(holders[id], kept)
			next.owners[id] = holders[id]
		case !there:
			delete(next.owners, id)
		case len(kept) > 0:
			next.owners[id] = kept
		case awaited[id]:
		default:
			delete(next.taints, id)
			delete(next.owners, id)
		}
	}
	for uid := range next.marked {
		r := rules.byUID(uid)
		if r == nil || !frozen(r) && !isBootstrapOnly(r) {
			delete(next.marked, uid)
		}
	}
	return next
}

// mark updates the marker of a bootstrap-only rule.
func (s nodeState) mark(r *rule, passed bool, boot string) {
	uid := string(r.UID)
	_, marked := s.marked[uid]
	switch {
	case !passed:
		delete(s.marked, uid)
	case r.Spec.RegateOnReboot && boot != "":
		s.marked[uid] = boot
	case !marked:
		s.marked[uid] = ""
	}
}

// initialStates returns the states in which a node can be created, given the rule sets that admission may have seen.
// Rules are applied in an undefined order, so any rule that declares a taint may be the one that adds it.
func initialStates(initial nodeState, pool string, seen []ruleSet) map[string]nodeState {
	states := map[string]nodeState{initial.String(): initial}
	for _, rules := range seen {
		open := []nodeState{initial}
		for _, id := range slices.Sorted(maps.Keys(newNodeTaints(rules, pool))) {
			if _, brought := initial.taints[id]; brought {
				continue
			}
			var next []nodeState
			for _, s := range open {
				for uid, value := range newNodeTaints(rules, pool)[id] {
					with := s.clone()
					with.taints[id], with.owners[id] = value, map[string]bool{uid: true}
					next = append(next, with)
				}
			}
			open = next
		}
		for _, s := range open {
			states[s.String()] = s
		}
	}
	return states
}

// newNodeTaints returns the taints that rules add to new nodes of a pool, as a map from key:effect to rule UID to
// value.
func newNodeTaints(rules ruleSet, pool string) map[string]map[string]string {
	out := map[string]map[string]string{}
	for _, r := range rules {
		if !r.Spec.TaintNewNodes || frozen(r) || !selects(r, nodeView{pool: pool}) {
			continue
		}
		for id, value := range taintsHeld(r) {
			if out[id] == nil {
				out[id] = map[string]string{}
			}
			out[id][string(r.UID)] = value
		}
	}
	return out
}

func keysOf[V any](m map[string]V) map[string]bool {
	keys := map[string]bool{}
	for key := range m {
		keys[key] = true
	}
	return keys
}

// nodeOracle tracks everything that the controller may have observed about one node since the cluster last settled.
type nodeOracle struct {
	now    nodeView
	pools  []string
	boots  []string
	seen   map[string]map[corev1.ConditionStatus]bool // "" means that the condition is absent
	states map[string]nodeState
}

func newNodeOracle(v nodeView, states map[string]nodeState) *nodeOracle {
	b := &nodeOracle{now: v, states: states}
	b.resetHistory()
	return b
}

// resetHistory drops the history, because the controller has observed the current state.
func (o *nodeOracle) resetHistory() {
	o.pools, o.boots = []string{o.now.pool}, []string{o.now.boot}
	o.seen = map[string]map[corev1.ConditionStatus]bool{}
	for _, conditionType := range modelTypes {
		o.seen[conditionType] = map[corev1.ConditionStatus]bool{o.now.statuses[conditionType]: true}
	}
}

// update records a change of the node's pool or conditions.
func (o *nodeOracle) update(pool string, statuses map[string]corev1.ConditionStatus) {
	o.now.pool, o.now.statuses = pool, maps.Clone(statuses)
	if !slices.Contains(o.pools, pool) {
		o.pools = append(o.pools, pool)
	}
	for _, conditionType := range modelTypes {
		o.seen[conditionType][statuses[conditionType]] = true
	}
}

// reboot records a new boot ID.
func (o *nodeOracle) reboot(boot string) {
	o.now.boot = boot
	o.boots = append(o.boots, boot)
}

// views returns all combinations of the recorded values. It includes stale variants of conditions for which a rule has
// maxAge.
func (o *nodeOracle) views(seen []ruleSet, gates map[bool]bool) []nodeView {
	ages := map[string][]bool{}
	for _, conditionType := range modelTypes {
		ages[conditionType] = []bool{false}
		for _, rules := range seen {
			if len(ages[conditionType]) == 1 && slices.ContainsFunc(rules, func(r *rule) bool { return usesMaxAge(r, conditionType) }) {
				ages[conditionType] = []bool{false, true}
			}
		}
	}
	var views []nodeView
	for _, pool := range o.pools {
		for _, boot := range o.boots {
			for gate := range gates {
				views = append(views, nodeView{pool: pool, boot: boot, gate: gate, statuses: map[string]corev1.ConditionStatus{}, stale: map[string]bool{}})
			}
		}
	}
	for conditionType, statuses := range o.seen {
		var next []nodeView
		for _, v := range views {
			for status := range statuses {
				for _, stale := range ages[conditionType] {
					more := v
					more.statuses, more.stale = maps.Clone(v.statuses), maps.Clone(v.stale)
					if more.stale[conditionType] = stale; status != "" {
						more.statuses[conditionType] = status
					}
					next = append(next, more)
				}
			}
		}
		views = next
	}
	return views
}

func usesMaxAge(r *rule, conditionType string) bool {
	return slices.ContainsFunc(r.Spec.Conditions, func(c readinessv1alpha1.ConditionRequirement) bool {
		return c.Type == conditionType && c.MaxAge != nil
	})
}

// expandStates adds every state that the controller may have produced so far.
func (o *nodeOracle) expandStates(seen []ruleSet, gates map[bool]bool) {
	views := o.views(seen, gates)
	ruleViews := make([][]ruleView, len(seen))
	for i, rules := range seen {
		ruleViews[i] = distinctRuleViews(views, rules)
	}
	open := slices.Collect(maps.Values(o.states))
	for len(open) > 0 {
		s := open[0]
		open = open[1:]
		for i, rules := range seen {
			for _, spared := range spareCombinations(rules) {
				for _, shown := range ruleViews[i] {
					for _, l := range shown.withPendingHolds(s, rules) {
						next := outcome(s, l, rules, spared)
						if key := next.String(); o.states[key].taints == nil {
							o.states[key] = next
							open = append(open, next)
						}
					}
				}
			}
		}
	}
}

// applyEdit applies another client's taint edit to every possible state.
func (o *nodeOracle) applyEdit(edit func(taints map[string]string)) {
	states := map[string]nodeState{}
	for _, s := range o.states {
		next := s.clone()
		edit(next.taints)
		states[next.String()] = next
	}
	o.states = states
}

// settle reduces the states to the stable ones, after the controller has observed the current state and all conditions
// are stale.
func (o *nodeOracle) settle(rules ruleSet, gate bool) {
	present := distinctRuleViews([]nodeView{o.settledView(gate)}, rules)[0]
	states := map[string]nodeState{}
	for _, s := range o.states {
		for _, spared := range spareCombinations(rules) {
			next := outcome(s, present, rules, spared)
			states[next.String()] = next
		}
	}
	o.states = states
}

// settledView returns the view of the node after the cluster has settled, when all conditions are stale.
func (o *nodeOracle) settledView(gate bool) nodeView {
	v := o.now
	v.gate = gate
	v.stale = map[string]bool{}
	for _, conditionType := range modelTypes {
		v.stale[conditionType] = true
	}
	return v
}

// spareCombinations returns every subset of the rules that may have reached maxTainted.
func spareCombinations(rules ruleSet) []map[string]bool {
	choices := []map[string]bool{{}}
	for _, r := range rules {
		if r.Spec.MaxTainted == nil {
			continue
		}
		for _, choice := range slices.Clone(choices) {
			more := maps.Clone(choice)
			more[string(r.UID)] = true
			choices = append(choices, more)
		}
	}
	return choices
}

// setState records the state that the node actually reached.
func (o *nodeOracle) setState(s nodeState) { o.states = map[string]nodeState{s.String(): s} }
