package repair

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// occurrence is one fault on one node. Storms and incidents consist of them.
type occurrence struct {
	faults.Onset
	name string
	// node is nil if the occurrence has ended.
	node *Node
	// repair is nil if the fault has none yet.
	repair *fettlev1alpha1.Maintenance
	rule   int
	// bystander is true if the policy does not select the node. Its fault only counts towards storms and incidents.
	bystander bool

	storm *storm
	// spared is true if the storm has closed as many other nodes as it may.
	spared   bool
	incident *incident
	// fabricFault is when the fabric of the rack failed, if this is one of its symptoms on several nodes.
	fabricFault time.Time
}

func (o *occurrence) hasEnded() bool { return o.node == nil }

func (o *occurrence) onset() (node string, began time.Time) { return o.name, o.Since }

// restriction is how far the same fault on other nodes limits a repair. A greater value limits it more.
type restriction uint8

const (
	// alone means that the fault is neither an incident nor a storm.
	alone restriction = iota
	inIncident
	// inStorm means that the storm may close the node. The fault can be an incident too.
	inStorm
	// spared means that the storm has closed as many other nodes as it may.
	spared
)

func (o *occurrence) restriction() restriction {
	switch {
	case o.spared:
		return spared
	case o.storm != nil:
		return inStorm
	case o.incident != nil:
		return inIncident
	}
	return alone
}

// isShared reports whether the fault is a storm or an incident.
func (o *occurrence) isShared() bool { return o.restriction() > alone }

// needsReboot reports whether the fault stays until a reboot, even if its common cause ends.
func (o *occurrence) needsReboot() bool { return builtin.Reason(o.Reason).Lasts == reasons.UntilReboot }

// ruleOnNode is the index of a rule and the name of a node.
type ruleOnNode struct {
	rule int
	node string
}

// withRepair returns the open repair of a rule on a node, or nil, and the faults that count for that rule. A step hides a fault or
// changes its form, so a repair that has acted counts with the faults that it found.
func (e *evaluation) withRepair(n *Node, rule int, matches []faults.Match) (repair *fettlev1alpha1.Maintenance, _ []faults.Match) {
	for _, m := range e.History[n.Node.Name] {
		if isOpen(m) && e.isRepairOf(m, e.rule(rule)) {
			repair = m
		}
	}
	if repair != nil && (len(matches) == 0 || maintenance.Acted(repair)) {
		return repair, maintenance.FaultsFound(repair)
	}
	return repair, matches
}

// addOccurrences indexes the faults of a node that an urgent rule matches or repairs.
func (e *evaluation) addOccurrences(n *Node, rule int, faults []faults.Match) {
	repair, faults := e.withRepair(n, rule, faults)
	for i := range faults {
		o := e.addOccurrence(n, rule, &faults[i])
		o.repair = cmp.Or(repair, o.repair)
		if key := (ruleOnNode{rule, o.name}); i == 0 || !faults[i].Due.After(e.Now) {
			e.matched[key] = append(e.matched[key], o)
		}
		e.dueAt(faults[i].Due)
	}
}

// addOccurrence indexes a fault of a node once, although several rules can match it.
func (e *evaluation) addOccurrence(n *Node, rule int, fault *faults.Match) *occurrence {
	onset := onsetOf(&fault.Trigger)
	known := e.occurrences[onset.Fault]
	if len(known) == 0 || known[len(known)-1].node != n {
		known = append(known, &occurrence{Onset: onset, name: n.Node.Name, node: n, rule: rule})
		e.occurrences[onset.Fault] = known
	}
	return known[len(known)-1]
}

// addBystander indexes the faults that urgent rules would match if the policy selected the node. A repair from the time when it did
// stays the trial of its incident, or another node would lose its jobs to the same step.
func (e *evaluation) addBystander(n *Node) {
	if n.InRollout {
		return
	}
	for i := range e.policy.Spec.Rules {
		if rule := e.rule(i); !isPlanned(rule) {
			repair, matches := e.withRepair(n, i, n.Matches(rule.When))
			for _, fault := range matches {
				o := e.addOccurrence(n, i, &fault)
				o.bystander = true
				o.repair = cmp.Or(repair, o.repair)
			}
		}
	}
}

// addEndedOccurrences adds the earlier repairs of the faults that some node has now, and sorts all by their beginning. A fault also
// ends with the deletion of its node, although its repair can still be open.
func (e *evaluation) addEndedOccurrences() {
	for _, m := range e.owned {
		if isOpen(m) && e.withOpenWork.Has(m.Spec.NodeName) || !maintenance.IsUrgent(m) {
			continue
		}
		for _, fault := range maintenance.FaultsFound(m) {
			if onset := onsetOf(&fault.Trigger); e.occurrences[onset.Fault] != nil {
				e.occurrences[onset.Fault] = append(e.occurrences[onset.Fault], &occurrence{Onset: onset, name: m.Spec.NodeName, repair: m})
			}
		}
	}
	for _, all := range e.occurrences {
		slices.SortStableFunc(all, func(a, b *occurrence) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.name, b.name)) })
	}
}

// occurrenceOf returns what limits a rule on a node. Of several faults that is the least limited, because a storm or an incident
// must delay no other. It is empty for a Planned rule.
func (r *Result) occurrenceOf(rule int, node string) *occurrence {
	all := r.matched[ruleOnNode{rule, node}]
	if len(all) == 0 {
		return &occurrence{}
	}
	return slices.MinFunc(all, func(a, b *occurrence) int {
		return cmp.Or(cmp.Compare(a.restriction(), b.restriction()), compareFaults(a.Fault, b.Fault))
	})
}

func (r *Result) occurrenceFor(m *fettlev1alpha1.Maintenance) *occurrence {
	return r.occurrenceOf(r.ruleIndexOf(m), m.Spec.NodeName)
}

// rebootNeed is what a reboot can do for the faults of a repair whose incident has no known cure.
type rebootNeed uint8

const (
	// noReboot means that the faults may end with their cause, or that the repair has no such step.
	noReboot rebootNeed = iota
	// rebootLater means that some faults need a reboot, and the others should end first.
	rebootLater
	rebootNow
)

func (r *Result) rebootNeedOf(m *fettlev1alpha1.Maintenance) rebootNeed {
	all := r.matched[ruleOnNode{r.ruleIndexOf(m), m.Spec.NodeName}]
	switch {
	case !maintenance.LeadsToReboot(m), !slices.ContainsFunc(all, (*occurrence).needsReboot):
		return noReboot
	case slices.ContainsFunc(all, func(o *occurrence) bool { return !o.needsReboot() }):
		return rebootLater
	}
	return rebootNow
}

func onsetOf(t *fettlev1alpha1.Trigger) faults.Onset {
	return faults.Onset{Fault: faults.OfTrigger(t), Since: t.Since.UTC()}
}

func compareFaults(a, b faults.Fault) int {
	return cmp.Or(cmp.Compare(a.Check, b.Check), cmp.Compare(a.Reason, b.Reason))
}
