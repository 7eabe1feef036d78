package maintain

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/plan"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// announce prints what the user must know before confirming. Its result completes the sentence "This will".
func (r *request) announce(ctx context.Context, s *session.Session, c client.Client, history map[string][]*fettlev1alpha1.Maintenance, orders []order) string {
	r.warnOfHistory(s, history, orders)
	var drained []*fettlev1alpha1.Maintenance
	for _, o := range orders {
		drained = append(drained, o.wanted)
	}
	if r.step.TestGPUs != nil {
		testable := sets.New(warnOfUntestable(ctx, s, c, nodesOf(drained))...)
		drained = fleet.Where(drained, func(m *fettlev1alpha1.Maintenance) bool { return testable.Has(m.Spec.NodeName) })
	}
	if len(drained) == 0 {
		return "only record that the GPUs were not tested, unless a test becomes possible before the request starts"
	}
	announceJobs(ctx, s, c, drained)
	operate.WarnIfFleetPaused(ctx, s, c)
	pending := fleet.Where(drained, func(m *fettlev1alpha1.Maintenance) bool { return !maintenance.Acted(m) })
	hasDate := func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NotBefore != nil || m.Spec.EvictAfter != nil }
	if len(pending) > 1 || slices.ContainsFunc(pending, hasDate) { // otherwise the controller's answer has the obstacle
		plan.WarnOfObstacles(ctx, s, pending)
	}
	return r.describeOrders(s, orders, drained)
}

// describeOrders prints the dates of the new requests, and the old and new values of the others. Its result is that of announce.
func (r *request) describeOrders(s *session.Session, orders []order, drained []*fettlev1alpha1.Maintenance) string {
	var changes nodeGroups
	var changed []string
	for _, o := range orders {
		if o.earlier == nil || maintenance.Acted(o.earlier) {
			continue
		}
		e, question := o.compare()
		changes.add(question, o.wanted.Spec.NodeName)
		if len(e.spec) > 0 {
			changed = append(changed, o.wanted.Spec.NodeName)
		}
	}
	printLine := func(nodes, line string) { fmt.Fprintf(s.ErrOut, "%s: %s\n", nodes, line) }
	changes.each(printLine)
	isNew := func(m *fettlev1alpha1.Maintenance) bool { return m.Name == "" }
	created := nodesOf(fleet.Where(drained, isNew))
	var plans nodeGroups
	for _, m := range fleet.Where(drained, isNew) {
		plans.add(describePlan(&m.Spec), m.Spec.NodeName)
	}
	plans.each(printLine)
	change := fmt.Sprintf("change the existing %s request for %s", r.verb(), operate.DescribeNodes(changed))
	switch {
	case len(changed) == 0 && len(created) == 0:
		return fmt.Sprintf("keep the existing %s request for %s unchanged", r.verb(), operate.DescribeNodes(nodesOf(drained)))
	case len(changed) == 0:
		return fmt.Sprintf(r.effect, operate.DescribeNodes(created))
	case len(created) == 0:
		return change
	}
	return fmt.Sprintf(r.effect, operate.DescribeNodes(created)) + ", and " + change
}

// warnOfHistory warns of what the other Maintenances of the nodes mean for the orders.
func (r *request) warnOfHistory(s *session.Session, history map[string][]*fettlev1alpha1.Maintenance, orders []order) {
	var warnings nodeGroups
	for _, o := range orders {
		node := o.wanted.Spec.NodeName
		warnings.add(r.describeTechnician(s, o, history[node]), node)
		if o.kept != "" {
			warnings.add("the request keeps "+o.kept+". "+ownDateRule, node)
		}
		if o.overdue {
			warnings.add("the eviction time has passed. The time is not changed, so that a repeated command cannot postpone the eviction by accident. "+
				"To postpone the eviction, set --evict-after to a calendar date, not to a weekday or a duration", node)
		}
		if o.earlier == nil {
			warnings.add(r.describeEnd(history[node]), node)
			warnings.add(r.describeOtherHold(s, history[node]), node)
		}
	}
	warnings.each(func(nodes, warning string) { s.Warnf("%s: %s", nodes, warning) })
}

// describeTechnician returns what a hold or a quarantine of the node means for an order, or "".
func (r *request) describeTechnician(s *session.Session, o order, history []*fettlev1alpha1.Maintenance) string {
	quarantined := slices.ContainsFunc(history, (*fettlev1alpha1.Maintenance).Quarantines)
	held := slices.ContainsFunc(history, maintenance.KeepsNodeOnHold)
	waits := o.wanted.Spec.Bulk || o.earlier != nil && maintenance.AwaitsTechnician(o.earlier)
	state := "on hold"
	if quarantined {
		state = "quarantined"
	}
	switch {
	case r.step.Hold == nil && waits && (quarantined || held):
		return fmt.Sprintf("the node is %s, so the %[2]s waits until the node is released. "+
			"To start the %[2]s sooner, repeat the command for a single node, without times or --when-idle", state, r.verb())
	case quarantined && r.bulk:
		return "the node stays quarantined after the " + r.verb()
	case quarantined:
		return fmt.Sprintf("the node stays quarantined after the %s. To end the quarantine, run: %s", r.verb(), s.Hints().Plugin("release", o.wanted.Spec.NodeName))
	case held && r.step.Hold == nil:
		return fmt.Sprintf("the node is on hold, but the hold does not delay the %s. Check that nobody is working on the node. The hold continues after the %[1]s", r.verb())
	}
	return ""
}

// describeEnd returns a warning if the latest request like this one was cancelled, or has expired with a date of its own. Otherwise it
// returns "".
func (r *request) describeEnd(history []*fettlev1alpha1.Maintenance) string {
	same := fleet.Where(history, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Reason == r.reason && r.hasStepOf(m) })
	if !r.bulk || len(same) == 0 {
		return ""
	}
	switch last := same[len(same)-1]; {
	case last.Spec.Cancelled:
		return fmt.Sprintf("an earlier %s with the same --reason was cancelled. This command requests a new %[1]s", r.verb())
	case last.Status.Reason == maintenance.Expired && ownDates(last).Has(evictAfterFlag):
		return fmt.Sprintf("an earlier %s with the same --reason has expired. Its own --%[2]s time for this node does not apply to the new %[1]s", r.verb(), evictAfterFlag)
	}
	return ""
}

// describeOtherHold returns a warning if a new hold is the second of its node, or "".
func (r *request) describeOtherHold(s *session.Session, history []*fettlev1alpha1.Maintenance) string {
	holds := fleet.Where(history, func(m *fettlev1alpha1.Maintenance) bool {
		return maintenance.Holds(m) && !m.Finished() && !m.Spec.Released && !maintenance.IsCancelled(m)
	})
	if r.step.Hold == nil || len(holds) == 0 {
		return ""
	}
	first := holds[0]
	warning := fmt.Sprintf("the node already has a hold with the reason %q%s. This command adds a second hold", first.Spec.Reason, text.Prefixed("; ", describePlan(&first.Spec)))
	switch {
	case maintenance.Acted(first):
		return warning + ". Each hold needs its own release"
	case r.bulk:
		return warning + ". To change the first hold instead, repeat the command with the --reason of the first hold"
	}
	return warning + ". To change the first hold instead, add the new times to this command: " + s.Hints().Request(first)
}
