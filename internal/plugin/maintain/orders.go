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
			return nil, session.Usagef("nothing was changed: node %s: %v", o.wanted.Spec.NodeName, err)
		}
	}
	return all, nil
}

func (r *request) validate(o order) error {
	switch err := validateDates(&o.wanted.Spec); {
	case err != nil && o.kept != "":
		return fmt.Errorf("%w. The request keeps %s. %s", err, o.kept, ownDateRule)
	case err != nil:
		return fmt.Errorf("%w. One of these times comes from the existing request. Give both flags, or remove a time with the value %q", err, noDate)
	case !r.urgent && o.endsProtection():
		return fmt.Errorf("the existing %s request is urgent, so this change would evict the jobs now. To let the jobs finish, add --when-idle. To evict the jobs, add --urgent", r.verb())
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
	// key and value are for the API server.
	key   string
	value any
	// fact describes what the value means, and short is the value alone. Both are empty if the field is unset.
	fact, short string
	// removal is the message that the field is no longer set.
	removal string
}

func settingsOf(m *fettlev1alpha1.Maintenance) []setting {
	urgency := setting{key: "urgency", value: m.Spec.Urgency, removal: "the request is not urgent"}
	if maintenance.IsUrgent(m) {
		urgency.fact = "the request is urgent and ignores maintenance windows"
		urgency.short = "--urgent"
	}
	whenIdle := setting{key: "whenIdle", value: m.Spec.WhenIdle, removal: "the node can be cordoned while jobs run"}
	if m.Spec.WhenIdle {
		whenIdle.fact = "the node is not cordoned while Fettle waits for jobs"
		whenIdle.short = "--when-idle"
	}
	return append([]setting{urgency, whenIdle}, dateSettings(&m.Spec)...)
}

func dateSettings(spec *fettlev1alpha1.MaintenanceSpec) []setting {
	describe := func(key string, at *metav1.Time, meaning, removal string) setting {
		return setting{key: key, value: at, fact: text.Prefixed(meaning, formatDate(at)), short: formatDate(at), removal: removal}
	}
	return []setting{
		describe("notBefore", spec.NotBefore, "the work does not start before ", "the start time is removed"),
		describe("evictAfter", spec.EvictAfter, "jobs are evicted after ", "the eviction time is removed"),
		describe("expires", spec.Expires, "the request expires if it has not started by ", "the expiry time is removed"),
	}
}

// compare returns the edit of an order that repeats a request, and its old and new values for the question.
func (o order) compare() (e edit, question string) {
	e.spec = map[string]any{}
	var changes, stays []string
	before := settingsOf(o.earlier)
	for i, is := range settingsOf(o.wanted) {
		switch was := before[i].short; {
		case was == is.short && was != "":
			stays = append(stays, is.fact+" (unchanged)")
		case was == is.short:
		case was == "":
			e.spec[is.key] = is.value
			changes = append(changes, is.fact+" (new)")
		default:
			e.spec[is.key] = is.value
			changes = append(changes, cmp.Or(is.fact, is.removal)+" (was "+was+")")
		}
	}
	if o.earlier.Spec.Bulk != o.wanted.Spec.Bulk {
		e.spec["bulk"] = false
		changes = append(changes, "the request is independent of the requests for the other nodes (new)")
	}
	if own := o.wanted.Annotations[ownDatesAnnotation]; !maps.Equal(o.earlier.Annotations, o.wanted.Annotations) {
		e.annotations = map[string]string{ownDatesAnnotation: own}
	}
	e.result = cmp.Or(text.Prefixed("changed: ", strings.Join(changes, "; ")), "already exists")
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
		t.add(o.earlier, "has already started, so its times were not changed")
	default:
		t.add(o.earlier, e.result)
	}
	return nil
}

// nodeGroups collects the nodes for which a command prints the same text.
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

// each calls report for each text, in the order of their first nodes.
func (g *nodeGroups) each(report func(nodes, text string)) {
	for _, text := range g.texts {
		report(lineSubject(g.nodes[text]), text)
	}
}

// lineSubject returns the start of a line about nodes: the name of a single node, or the number and the first names of several.
func lineSubject(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0]
	}
	return operate.DescribeNodes(nodes)
}
