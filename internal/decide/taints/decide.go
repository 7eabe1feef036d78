package taints

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// Decision is the change to make to a node. All its parts must be applied in one write.
type Decision struct {
	// Taints is the complete list that the node should have. It is valid only if TaintsChanged is true.
	Taints        []corev1.Taint
	TaintsChanged bool
	// Annotations are the annotations to set. A nil value removes the annotation.
	Annotations map[string]*string
	// Changes describes what happens to each taint, ordered by key and effect.
	Changes []Change
	// Spared lists the rules that the node does not meet, but that do not taint it because they have reached a limit.
	Spared []types.UID
	// Unrecorded lists the unmet rules with a taint that is not set because the ownership record is full. Without an
	// entry in the record, the taint's owner would be unknown later.
	Unrecorded []types.UID
	// Provisional is true if a rule's result depends on an object that has not been read yet.
	Provisional bool
	// Due is the time at which to decide again even if nothing changes. Zero means never.
	Due time.Time
}

// Empty reports whether the node needs no change.
func (d Decision) Empty() bool { return !d.TaintsChanged && len(d.Annotations) == 0 }

// Action is what happens to a taint.
type Action string

const (
	// Added means that the taint is added to the node.
	Added Action = "Added"
	// Removed means that the taint is removed from the node.
	Removed Action = "Removed"
	// Adopted means that a rule takes ownership of a taint that another client set, such as the kubelet at
	// registration.
	Adopted Action = "Adopted"
)

// Change describes what happens to one taint, and which rules cause it.
type Change struct {
	Action Action
	Taint  ID
	// Rules are the rules that hold the node or, for Removed, the rules that release it.
	Rules []types.UID
}

// demand collects the results for one taint from the enforced rules that select a node.
type demand struct {
	holding   []*Rule // unmet rules, ordered by name
	releasing []*Rule // rules that are met, or that use another effect for the key
	awaited   bool    // a rule that lists the taint is waiting for an unread object
}

// evaluation is the combined result of the rules that select a node.
type evaluation struct {
	demands   map[ID]demand
	evaluated []types.UID
	// bootstrapRules are the enforced bootstrap-only rules. passed are those for which the node needs a new marker.
	bootstrapRules, passed []*Rule
	spared                 []types.UID
	taintedFor             taintedFor
	// awaiting lists the rules whose result is not known yet. They leave the node unchanged.
	awaiting []types.UID
	// departed lists the deleted rules that may still be recreated. They leave the node unchanged too.
	departed []types.UID
	// provisional is true if a rule depends on an object that has not been read yet.
	provisional bool
	due         time.Time
	// boot is the value of BootAnnotation.
	boot string
}

// passiveOwners returns the owners that leave the node unchanged: frozen, awaiting and departed rules.
func (s evaluation) passiveOwners(owners []types.UID, rules *Rules) []types.UID {
	kept := frozenOwners(owners, rules)
	for _, uid := range owners {
		if slices.Contains(s.awaiting, uid) || slices.Contains(s.departed, uid) {
			kept = append(kept, uid)
		}
	}
	return kept
}

// retainedOwners returns the owners that a taint keeps in addition to the rules that hold it. An awaited taint keeps
// its current owners, because on a new node a shared taint is recorded for only one of its rules.
func (s evaluation) retainedOwners(id ID, owners []types.UID, rules *Rules) []types.UID {
	kept := s.passiveOwners(owners, rules)
	if c := s.demands[id]; c.awaited && len(c.holding) == 0 && len(kept) == 0 {
		return owners
	}
	return kept
}

// Decide computes the taints, the ownership record and the markers that the rules require on a node. It reads the
// node's labels, annotations, taints, conditions and boot ID, and the observations of the node.
//
// A taint is set if at least one enforced rule that lists it selects the node and is not met. The first such rule by
// name sets its value. If all these rules are met, the taint is removed. A rule that has reached a limit has no
// effect on further nodes.
//
// A recorded taint that none of the node's enforced rules lists is removed, unless a frozen rule owns it. A taint is
// never removed while a rule that owns or lists it is waiting for an unread object. All other taints belong to other
// clients and are not changed.
func Decide(node *corev1.Node, rules *Rules, observed Observed) Decision {
	eval := evaluateRules(node, rules, observed)
	prev := ReadRecord(node)
	record := Record{}
	unrecorded := eval.dropOverflow(prev, rules)
	next := Decision{Taints: slices.Clone(node.Spec.Taints), Spared: eval.spared, Unrecorded: unrecorded, Provisional: eval.provisional, Due: eval.due}

	for _, id := range union(eval.demands, prev) {
		c := eval.demands[id]
		kept := eval.retainedOwners(id, prev[id], rules)
		at := slices.IndexFunc(next.Taints, func(t corev1.Taint) bool { return idOf(t) == id })
		switch {
		case len(c.holding) > 0:
			next.ensureTaint(id, c.holding, at, prev, observed.Now)
			record[id] = append(uids(c.holding), kept...)
		case at < 0: // absent and not required
		case len(kept) > 0:
			record[id] = kept
		case c.awaited: // unowned; keep it until the rule has a result
		default:
			next.Taints = slices.Delete(next.Taints, at, at+1)
			next.TaintsChanged = true
			releasedBy := uids(c.releasing)
			if len(releasedBy) == 0 {
				releasedBy = prev[id]
			}
			next.Changes = append(next.Changes, Change{Action: Removed, Taint: id, Rules: releasedBy})
		}
	}
	next.annotate(node, record, eval, rules)
	return next
}

// evaluateRules evaluates every enforced rule that selects the node.
func evaluateRules(node *corev1.Node, rules *Rules, observed Observed) evaluation {
	selecting := rules.Selecting(node)
	eval := evaluation{demands: make(map[ID]demand, len(selecting)), boot: verifiedBoot(node, selecting, observed.History)}
	for _, rule := range selecting {
		eval.due = spread.Earliest(eval.due, rule.due(node, observed))
		if rule.Frozen {
			continue
		}
		open := rule.dependsOnUnreadObject(node, observed)
		eval.provisional = eval.provisional || open
		if open && !observed.New {
			eval.await(rule)
			continue
		}
		if rule.tracksEvaluated {
			eval.evaluated = append(eval.evaluated, rule.UID)
		}
		if rule.BootstrapOnly {
			eval.bootstrapRules = append(eval.bootstrapRules, rule)
		}
		if rule.Completed(node) {
			if rule.MayBeRebooting(node) {
				eval.holdDuringOutage(rule)
			}
			continue
		}
		fulfilled := rule.Fulfilled(node, observed)
		if fulfilled && rule.MayBeRebooting(node) {
			eval.holdDuringOutage(rule)
		}
		if !fulfilled && !eval.applyLimits(rule, node, observed) {
			continue
		}
		if fulfilled && rule.BootstrapOnly && rule.metNow(node, observed) {
			eval.passed = append(eval.passed, rule)
		}
		for _, t := range rule.Taints {
			c := eval.demands[t.ID]
			if fulfilled {
				c.releasing = append(c.releasing, rule)
			} else {
				c.holding = append(c.holding, rule)
			}
			eval.demands[t.ID] = c
		}
		for _, id := range rule.withheld {
			eval.release(id, rule)
		}
	}
	eval.awaitDeparted(rules.departed, observed.Now)
	for _, rule := range rules.deleting {
		for _, id := range rule.Leftovers(node) {
			eval.release(id, rule)
		}
	}
	return eval
}

// applyLimits reports whether a rule holds a node that fails it, and records for which faults, or that it spares the node.
func (s *evaluation) applyLimits(rule *Rule, node *corev1.Node, observed Observed) (holds bool) {
	faults, holds := rule.takeSlots(node, observed)
	if holds {
		s.taintedFor.set(rule, faults)
	} else {
		s.spared = append(s.spared, rule.UID)
	}
	return holds
}

// await records that a rule leaves the node unchanged. Other rules then do not remove the taints that it lists.
func (s *evaluation) await(rule *Rule) {
	s.awaiting = append(s.awaiting, rule.UID)
	ids := slices.Clone(rule.withheld)
	for _, t := range rule.Taints {
		ids = append(ids, t.ID)
	}
	for _, id := range ids {
		c := s.demands[id]
		c.awaited = true
		s.demands[id] = c
	}
}

// release records that a rule releases a taint.
func (s evaluation) release(id ID, rule *Rule) {
	c := s.demands[id]
	c.releasing = append(c.releasing, rule)
	s.demands[id] = c
}

// dropOverflow drops the demands whose taints do not fit in the ownership record, and returns their rules. Taints that
// are already recorded are kept. The others are added in key order.
func (s evaluation) dropOverflow(prev Record, rules *Rules) (left []types.UID) {
	size := 0
	for id, owners := range prev {
		if n := len(s.demands[id].holding) + len(s.retainedOwners(id, owners, rules)); n > 0 {
			size += entrySize(id, n)
		}
	}
	for _, id := range union(s.demands, nil) {
		holding := s.demands[id].holding
		if _, recorded := prev[id]; recorded || len(holding) == 0 {
			continue
		}
		if more := entrySize(id, len(holding)); size+more <= MaxRecord {
			size += more
			continue
		}
		for _, uid := range uids(holding) {
			if !slices.Contains(left, uid) {
				left = append(left, uid)
			}
		}
		delete(s.demands, id)
		s.keepWithheld(id.Key, holding, prev)
	}
	return left
}

// keepWithheld keeps an unowned NoExecute taint that these rules cannot replace because the record is full. Otherwise
// the node would be left untainted.
func (s evaluation) keepWithheld(key string, holding []*Rule, prev Record) {
	id := ID{Key: key, Effect: corev1.TaintEffectNoExecute}
	withheld := slices.ContainsFunc(holding, func(r *Rule) bool { return slices.Contains(r.withheld, id) })
	if _, recorded := prev[id]; withheld && !recorded && len(s.demands[id].holding) == 0 {
		delete(s.demands, id)
	}
}

// ensureTaint sets the taint, with the value of the first rule by name.
func (d *Decision) ensureTaint(id ID, holding []*Rule, at int, prev Record, now time.Time) {
	value := holding[0].value(id)
	if at < 0 {
		taint := corev1.Taint{Key: id.Key, Value: value, Effect: id.Effect}
		if id.Effect == corev1.TaintEffectNoExecute {
			taint.TimeAdded = &metav1.Time{Time: now.Truncate(time.Second)}
		}
		d.Taints = append(d.Taints, taint)
		d.TaintsChanged = true
		d.Changes = append(d.Changes, Change{Action: Added, Taint: id, Rules: uids(holding)})
		return
	}
	if d.Taints[at].Value != value {
		d.Taints[at].Value = value
		d.TaintsChanged = true
	}
	if _, owned := prev[id]; !owned {
		d.Changes = append(d.Changes, Change{Action: Adopted, Taint: id, Rules: uids(holding)})
	}
}

// annotate updates the ownership record, the verified boot ID, the list of rules that have evaluated the node, and the
// bootstrap markers.
func (d *Decision) annotate(node *corev1.Node, record Record, eval evaluation, rules *Rules) {
	set := func(key string, value *string) {
		if d.Annotations == nil {
			d.Annotations = map[string]*string{}
		}
		d.Annotations[key] = value
	}
	keep := func(key, value string) {
		switch had, there := node.Annotations[key]; {
		case value == "" && there:
			set(key, nil)
		case value != had:
			set(key, &value)
		}
	}
	keep(RecordAnnotation, record.encode())
	keep(TaintedForAnnotation, eval.encodeTaintedFor(node, record, rules))
	keep(BootAnnotation, eval.boot)
	previous := readEvaluatedBy(node)
	keep(EvaluatedByAnnotation, encodeEvaluatedBy(slices.Concat(eval.evaluated, eval.passiveOwners(previous, rules), withLimit(previous, rules))))
	for _, rule := range eval.bootstrapRules {
		rule.updateMarker(node, slices.Contains(eval.passed, rule), set)
	}
	for key := range node.Annotations {
		if uid, ok := markedRule(key); ok && markerObsolete(rules.Get(uid)) && !slices.Contains(eval.departed, uid) {
			set(key, nil)
		}
	}
}

// due returns the time at which the rule's result for the node can change without any event. Zero means never.
func (r *Rule) due(node *corev1.Node, observed Observed) time.Time {
	var due time.Time
	if r.Completed(node) {
		return due
	}
	for _, required := range r.Requirements {
		if required.MaxAge != nil {
			due = spread.Earliest(due, observed.History.expires(required, node, observed.Now))
		}
		if h, exists := observed.History.debounces[r.debounceKey(required)]; exists && h.met != h.effective {
			due = spread.Earliest(due, h.due(required.For))
		}
	}
	return due
}

// withLimit returns the rules that have a limit. They remember a node that they no longer select. Otherwise,
// removing and restoring a label would make all nodes count as new, and they would be tainted beyond the limit.
func withLimit(uids []types.UID, rules *Rules) []types.UID {
	return slices.DeleteFunc(slices.Clone(uids), func(uid types.UID) bool {
		rule := rules.Get(uid)
		return rule == nil || !rule.HasLimit()
	})
}

func frozenOwners(owners []types.UID, rules *Rules) []types.UID {
	var frozen []types.UID
	for _, uid := range owners {
		if rule := rules.Get(uid); rule != nil && rule.Frozen && !rule.Off {
			frozen = append(frozen, uid)
		}
	}
	return frozen
}

func uids(rules []*Rule) []types.UID {
	out := make([]types.UID, 0, len(rules)+1)
	for _, r := range rules {
		out = append(out, r.UID)
	}
	return out
}

// union returns every demanded or recorded taint, sorted.
func union(demands map[ID]demand, prev Record) []ID {
	ids := make([]ID, 0, len(demands)+len(prev))
	for id := range demands {
		ids = append(ids, id)
	}
	for id := range prev {
		if _, both := demands[id]; !both {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}
