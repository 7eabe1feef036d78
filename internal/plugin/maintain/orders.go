package maintain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// order is what a request does on one node.
type order struct {
	// earlier is the Maintenance that the request repeats, or nil if it creates wanted.
	earlier, wanted *fettlev1alpha1.Maintenance
	// kept describes the dates that stay because they are the node's own.
	kept string
	// overdue is true if --evict-after stays because it has passed.
	overdue bool
}

// orders returns an order for each node, or an error unless all are valid.
func (r *request) orders(history map[string][]*fettlev1alpha1.Maintenance, nodes []string, now time.Time) (all []order, _ error) {
	for _, node := range nodes {
		o := order{wanted: r.newMaintenance(node)}
		if earlier := r.repeated(o.wanted, history[node]); earlier != nil {
			o = r.change(earlier, now)
		}
		all = append(all, o)
	}
	r.extendPlan(all, now)
	for _, o := range all {
		if err := r.validate(o); err != nil {
			return nil, session.Usagef("nothing was changed, because on node %s, %v", o.wanted.Spec.NodeName, err)
		}
	}
	return all, nil
}

func (r *request) validate(o order) error {
	switch err := validateDates(&o.wanted.Spec); {
	case err != nil && o.kept != "":
		return fmt.Errorf("%w; that node keeps %s, so change that first, and name only that node", err, o.kept)
	case err != nil:
		return fmt.Errorf("%w; the request already has one of these dates, so give both, or set one to %q", err, noDate)
	case !r.urgent && o.endsProtection():
		return fmt.Errorf("the %s is urgent, and would evict its jobs now; add --when-idle to let them finish, or --urgent to evict them", r.verb())
	}
	return nil
}

// endsProtection reports whether the order makes a request evict jobs that it has waited for.
func (o order) endsProtection() bool {
	return o.earlier != nil && maintenance.RankOf(o.earlier) != planner.RankNow && maintenance.RankOf(o.wanted) == planner.RankNow
}

// extendPlan gives the new requests of a repeated command what it leaves out and the others have: --when-idle, and the dates that are
// still to come. Otherwise a command that only moves a date would cordon a busy node that has joined since.
func (r *request) extendPlan(orders []order, now time.Time) {
	at := slices.IndexFunc(orders, func(o order) bool {
		return o.earlier != nil && o.earlier.Spec.Bulk && !maintenance.Acted(o.earlier) && ownDates(o.earlier).Len() == 0
	})
	if at < 0 {
		return
	}
	plan := &orders[at].wanted.Spec
	for _, o := range orders {
		if o.earlier != nil {
			continue
		}
		o.wanted.Spec.WhenIdle = plan.WhenIdle
		for i, d := range r.fieldsOf(&o.wanted.Spec) {
			if common := *r.fieldsOf(plan)[i].field; !d.value.given && common != nil && common.After(now) {
				*d.field = common
			}
		}
	}
}

// namesPlan reports whether any flag states when the work happens.
func (r *request) namesPlan() bool { return r.notBefore.given || r.evictAfter.given || r.whenIdleGiven }

// namesOnlyNode reports whether the request is for one node, and has no flag for its time.
func (r *request) namesOnlyNode() bool { return !r.bulk && !r.namesPlan() && !r.expires.given }

// change returns the order that repeats a request. It changes only what the flags name, except that --urgent alone means now.
func (r *request) change(earlier *fettlev1alpha1.Maintenance, now time.Time) order {
	o := order{earlier: earlier, wanted: earlier.DeepCopy()}
	if maintenance.Acted(earlier) {
		return o
	}
	spec, own := &o.wanted.Spec, ownDates(earlier)
	meansNow := r.urgent && !r.namesPlan()
	for _, d := range r.fieldsOf(spec) {
		hasPassed := d.flag == evictAfterFlag && maintenance.IsEvictionDue(earlier, now)
		switch {
		case !d.value.given && (!meansNow || d.flag == expiresFlag):
			continue
		case d.value.at.Equal(*d.field):
		case r.bulk && own.Has(d.flag):
			o.kept = text.Join(" and ", o.kept, "--"+d.flag+" "+cmp.Or(formatDate(*d.field), noDate))
		case hasPassed && r.bulk && d.value.moves && r.notBefore.at == nil: // a repeat for a node that was left out must not postpone the others
			o.overdue = true
			continue
		default:
			*d.field = d.value.at
			own.Delete(d.flag)
		}
		if !r.bulk && d.value.given {
			own.Insert(d.flag)
		}
	}
	if r.whenIdleGiven || meansNow && !own.Has(evictAfterFlag) {
		spec.WhenIdle = r.whenIdle
	}
	if r.urgent {
		spec.Urgency = fettlev1alpha1.UrgencyUrgent
	}
	if r.bulk && own.Has(evictAfterFlag) && spec.EvictAfter == nil && r.urgent && o.kept == "" { // its jobs are spared without a limit
		o.kept = "--" + evictAfterFlag + " " + noDate
	}
	if r.bulk && own.Has(evictAfterFlag) && o.endsProtection() {
		spec.Urgency, spec.WhenIdle = earlier.Spec.Urgency, earlier.Spec.WhenIdle
	}
	if r.namesOnlyNode() { // with another date, it stays one of many, and halts with them
		spec.Bulk = false
	}
	if !own.Equal(ownDates(o.wanted)) {
		metav1.SetMetaDataAnnotation(&o.wanted.ObjectMeta, ownDatesAnnotation, strings.Join(sets.List(own), " "))
	}
	return o
}

// repeated returns the Maintenance in a node's history that m repeats, or nil. One that waits for a technician does not stand for a
// request to run on that node now.
func (r *request) repeated(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	at := slices.IndexFunc(history, func(earlier *fettlev1alpha1.Maintenance) bool {
		return repeats(m, earlier) && (!r.namesOnlyNode() || !maintenance.AwaitsTechnician(earlier))
	})
	if at < 0 {
		return nil
	}
	return history[at]
}

// repeats reports whether an earlier Maintenance still does what m requests. For a single node, a reboot or a test that has begun does
// not, because the reason for the new one may have arisen since.
func repeats(m, earlier *fettlev1alpha1.Maintenance) bool {
	spec, action := &earlier.Spec, m.Spec.Steps[0].Action()
	return !earlier.Finished() && earlier.DeletionTimestamp == nil && !spec.Cancelled && !spec.Released && spec.Repair == nil &&
		spec.Reason == m.Spec.Reason && len(spec.Steps) == 1 && spec.Steps[0].Action() == action &&
		(action == fettlev1alpha1.StepHold || m.Spec.Bulk || !maintenance.Acted(earlier))
}

// setting is a field of the spec that a repeated request can change.
type setting struct {
	// name is for the user, and key for the API server. Likewise text, which is empty if the field is unset, and value.
	name, key, text string
	value           any
}

func settingsOf(m *fettlev1alpha1.Maintenance) []setting {
	on := map[bool]string{true: "on"}
	s := &m.Spec
	return []setting{
		{"--urgent", "urgency", on[maintenance.IsUrgent(m)], s.Urgency},
		{"--when-idle", "whenIdle", on[s.WhenIdle], s.WhenIdle},
		{"--" + notBeforeFlag, "notBefore", formatDate(s.NotBefore), s.NotBefore},
		{"--" + evictAfterFlag, "evictAfter", formatDate(s.EvictAfter), s.EvictAfter},
		{"--" + expiresFlag, "expires", formatDate(s.Expires), s.Expires},
	}
}

// compare returns the edit of an order that repeats a request, and its old and new values for the question.
func (o order) compare() (e edit, question string) {
	e.spec = map[string]any{}
	var results, changes, stays []string
	before := settingsOf(o.earlier)
	for i, is := range settingsOf(o.wanted) {
		switch was := before[i].text; {
		case was == is.text && was != "":
			stays = append(stays, is.name+" stays "+was)
		case was == is.text:
		case is.text == "":
			e.spec[is.key] = is.value
			changes = append(changes, is.name+" is removed (it was "+was+")")
			results = append(results, is.name+" is removed")
		default:
			e.spec[is.key] = is.value
			changes = append(changes, is.name+" becomes "+is.text+" (it was "+cmp.Or(was, "not set")+")")
			results = append(results, is.name+" is now "+is.text)
		}
	}
	if o.earlier.Spec.Bulk != o.wanted.Spec.Bulk {
		e.spec["bulk"] = false
		results = append(results, "it is now a request for this node alone")
		changes = append(changes, "it becomes a request for this node alone")
	}
	if own := o.wanted.Annotations[ownDatesAnnotation]; !maps.Equal(o.earlier.Annotations, o.wanted.Annotations) {
		e.annotations = map[string]string{ownDatesAnnotation: own}
	}
	e.result = cmp.Or(text.Prefixed("changed: ", strings.Join(results, "; ")), "exists already")
	return e, strings.Join(append(changes, stays...), "; ")
}

// submit writes an order.
func (r *request) submit(ctx context.Context, t *tracker, o order) error {
	if o.earlier == nil {
		if err := t.writer().Create(ctx, o.wanted, operate.FieldOwner); err != nil {
			return err
		}
		t.add(o.wanted, "created")
		return nil
	}
	switch e, _ := o.compare(); {
	case len(e.spec)+len(e.annotations) > 0:
		return t.patch(ctx, o.earlier, "", e, "")
	case maintenance.Acted(o.earlier) && r.namesPlan():
		t.add(o.earlier, "has begun already, so the times do not apply")
	default:
		t.add(o.earlier, e.result)
	}
	return nil
}

// nodeGroups collects the nodes about which a command has the same thing to say.
type nodeGroups struct {
	texts []string
	nodes map[string][]string
}

// add ignores an empty text.
func (g *nodeGroups) add(text, node string) {
	if text == "" {
		return
	}
	if g.nodes == nil {
		g.nodes = map[string][]string{}
	}
	if g.nodes[text] = append(g.nodes[text], node); len(g.nodes[text]) == 1 {
		g.texts = append(g.texts, text)
	}
}

// each calls say for each text, in the order of their first nodes.
func (g *nodeGroups) each(say func(nodes, text string)) {
	for _, text := range g.texts {
		say(operate.DescribeNodes(g.nodes[text]), text)
	}
}
