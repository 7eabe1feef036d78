package taints

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// TaintedForAnnotation is the Node annotation that lists the faults for which rules with limitPerFault taint the node. The taint
// alone does not show that: a node that was tainted during a reboot would otherwise stay tainted for a fault that is at its limit.
const TaintedForAnnotation = "fettle.dev/tainted-for"

// taintedFor has the faults whose slots a node uses, by the name of the rule. A rule that holds the node regardless of its limit
// has no entry.
type taintedFor map[string][]datedFault

// readTaintedFor treats a malformed annotation as empty, so that the node stays tainted.
func readTaintedFor(node *corev1.Node) taintedFor {
	value := node.Annotations[TaintedForAnnotation]
	if value == "" {
		return nil
	}
	var recorded taintedFor
	if json.Unmarshal([]byte(value), &recorded) != nil {
		return nil
	}
	return recorded
}

// set adds the entry of a rule, unless it is empty.
func (t *taintedFor) set(rule *Rule, faults []datedFault) {
	if len(faults) == 0 {
		return
	}
	if *t == nil {
		*t = taintedFor{}
	}
	(*t)[rule.Name] = faults
}

func (t taintedFor) all() (faults []datedFault) {
	for _, rule := range slices.Sorted(maps.Keys(t)) {
		faults = append(faults, t[rule]...)
	}
	return faults
}

// encodeTaintedFor returns the annotation for a node with these owners. Rules that leave the node unchanged keep their entries.
func (s evaluation) encodeTaintedFor(node *corev1.Node, owners Record, rules *Rules) string {
	next := s.taintedFor
	if previous := readTaintedFor(node); previous != nil {
		known := slices.Clone(rules.byName)
		for _, d := range rules.departed {
			known = append(known, d.Rule)
		}
		for _, rule := range known {
			if rule.ownsAny(owners) && len(s.passiveOwners(rule.UIDs(), rules)) > 0 {
				next.set(rule, previous[rule.Name])
			}
		}
	}
	if len(next) == 0 {
		return ""
	}
	return record.Encode(next)
}

// IsTaintedFor reports whether a node uses a slot of the fault of a check.
func IsTaintedFor(node *corev1.Node, check, reason string) bool {
	return check != "" && slices.ContainsFunc(readTaintedFor(node).all(), func(f datedFault) bool { return f.Reason != "" && f.matches(newFault(check, reason)) })
}

// TaintedSince returns the start that a node has recorded for the fault of a check, or zero.
func TaintedSince(node *corev1.Node, check, reason string) (first time.Time) {
	for _, f := range readTaintedFor(node).all() {
		if f.Check != "" && f.matches(newFault(check, reason)) {
			first = spread.Earliest(first, f.Began)
		}
	}
	return first
}

// TaintedOnlyForOthers reports whether a node's taints are known to be for other faults than this one, and so will end without it.
func TaintedOnlyForOthers(node *corev1.Node, check, reason string) bool {
	faults := readTaintedFor(node).all()
	return len(faults) > 0 && !slices.ContainsFunc(faults, datedFault{Fault: newFault(check, reason)}.isSame)
}
