package maintain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/gpureport"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// requestVerb is a command that creates a Maintenance with one step for each node.
type requestVerb struct {
	step                 fettlev1alpha1.MaintenanceStep
	short, long, example string
	// effect completes the sentence "This will", with the nodes in place of %s.
	effect string
	goal   goal
}

// verb returns the name of the command.
func (v requestVerb) verb() string { return fleet.Verb(v.step.Action()) }

const requestHelp = `

The command creates one Maintenance per node. They start within the budget of the FleetPolicy and, unless they are
urgent, in its windows. To change those that wait, repeat the command with the same reason and other flags. A command
for several nodes leaves out those on which it has succeeded; to run it there again, give another reason.

Jobs are protected: the pods that the FleetPolicy selects, and all others that are no services. The node is cordoned,
and drained when they have finished. With --when-idle, it is not cordoned until then. --urgent without --when-idle
evicts them. With --evict-after, every request waits for them until that time, and no longer.

A time is "2027-01-08 10:00", "Thu 10:00" for the next such day, RFC 3339, or a duration from now such as 3d. It is
local unless it ends in a zone, such as UTC, +01:00 or Europe/Berlin.

If a person or another tool has cordoned a node, the work waits until that cordon is an hour old. It does not wait if it
is urgent, or if you name only that node.

It returns when the controller has answered. With --wait, it exits with 2 if a Maintenance ends in another way, and with
3 if the timeout expires.`

var (
	reboot = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}},
		short: "Drain, reboot and verify nodes",
		long:  "Drain nodes, reboot them, and uncordon each when it is as healthy as before. A node that is not is quarantined.\nA node that is on hold or quarantined is skipped, unless you name only that node. It then stays on hold or quarantined.",
		example: `  kubectl fettle reboot gpu-17 --reason=firmware --wait
  kubectl fettle reboot -l pool=training --reason=kernel --when-idle
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --urgent
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --when-idle --evict-after="Fri 12:00"`,
		effect: "drain and reboot %s", goal: succeeded,
	}
	hold = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}},
		short: "Drain nodes and keep them cordoned until they are released",
		long:  `Drain nodes and keep them cordoned, for example to replace a part. The hold lasts until "kubectl fettle release".`,
		example: `  kubectl fettle hold gpu-17 --reason="replace DIMM B2" --urgent --wait
  kubectl fettle hold -l example.com/rack=r12 --reason=recabling --not-before="Thu 08:00" --evict-after="Thu 10:00"`,
		effect: "drain %s, and keep the cordon until you release it", goal: onHold,
	}
)

// request is one run of a requestVerb.
type request struct {
	requestVerb
	options
	dates
	urgent, whenIdle bool
	// overdue names the nodes whose repeated request keeps a deadline that has passed.
	overdue []string
	// bulk is false if the only argument is the name of a node.
	bulk         bool
	drainTimeout time.Duration
	// duration is that of a test.
	duration time.Duration
}

func (v requestVerb) command(s *session.Session) *cobra.Command {
	r := &request{requestVerb: v, duration: fettlev1alpha1.DefaultGPUTestDuration}
	cmd := &cobra.Command{
		Use: v.verb() + " (NODE... | -l SELECTOR) --reason TEXT", Short: v.short, Long: v.long + requestHelp + "\n\n" + operate.NodeHelp, Example: v.example,
		ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch err := r.parse(cmd, args); {
			case err != nil:
				return err
			case len(r.names) > 0:
				return session.Usagef("the arguments must be nodes, not Maintenances")
			case r.reason == "":
				return session.Usagef("--reason is required; it tells other operators why the node is out of service")
			case r.drainTimeout < 0:
				return session.Usagef("--drain-timeout must not be negative")
			}
			if err := gpureport.ValidateDuration(r.duration); err != nil {
				return session.Usagef("%v", err)
			}
			if err := r.validateDates(); err != nil {
				return err
			}
			return r.run(cmd.Context(), s)
		},
	}
	r.addFlags(cmd, "Why the work is needed (required)", v.goal.until)
	cmd.Flags().BoolVar(&r.urgent, "urgent", false, "Do not wait for windows, freezes or protected pods; the budget and --when-idle still apply")
	cmd.Flags().BoolVar(&r.whenIdle, "when-idle", false, "Leave each node in service until it has no protected pods")
	r.addDateFlags(cmd)
	cli.DurationVar(cmd.Flags(), &r.drainTimeout, "drain-timeout", 0, "Cancel the request if the pods have not left within this time; 0 means no limit")
	if v.step.TestGPUs != nil {
		cli.DurationVar(cmd.Flags(), &r.duration, "duration", r.duration, "How long the GPUs are under load, from 1s to 4h")
	}
	return cmd
}

func (r *request) run(ctx context.Context, s *session.Session) error {
	c, err := s.Client()
	if err != nil {
		return err
	}
	nodes, err := r.nodes(ctx, c)
	if err != nil {
		return err
	}
	r.bulk = !r.namesOneNode(nodes)
	existing, err := listMaintenances(ctx, c, nodes...)
	if err != nil {
		return err
	}
	undone := r.skipDone(s, existing, nodes)
	nodes = r.skipTaken(s, existing, undone)
	skipped := sets.List(sets.New(undone...).Delete(nodes...))
	t := newTracker(s, c, r.goal, &r.options)
	if len(nodes) == 0 {
		return cmp.Or(t.finish(nil), r.failIfUntested(s, skipped))
	}
	history := fleet.History(existing)
	if err := r.checkDuration(s, history, nodes); err != nil {
		return err
	}
	what := r.announce(ctx, s, c, existing, nodes)
	if err := s.Confirm("This will " + what + "."); err != nil {
		return err
	}
	user := operate.CurrentUser(ctx, c)
	for _, node := range nodes {
		m := r.newMaintenance(node)
		if user != "" {
			metav1.SetMetaDataAnnotation(&m.ObjectMeta, fleet.RequestedByAnnotation, user)
		}
		if err := r.submit(ctx, t, m, history[node]); err != nil {
			return t.finish(fmt.Errorf("request the %s of node %s: %w", r.verb(), node, err))
		}
	}
	if len(r.overdue) > 0 {
		s.Warnf("the time to evict has passed on %s, and stays; to postpone that request, cancel it first", operate.DescribeNodes(r.overdue))
	}
	err = t.await(ctx, what, answered)
	if r.awaitsResults(s) && !s.Structured() {
		t.printGPUTests(skipped)
	}
	return cmp.Or(err, r.failIfUntested(s, skipped))
}

// announce prints what the user must know before confirming. Its result completes the sentence "This will".
func (r *request) announce(ctx context.Context, s *session.Session, c client.Client, existing []fettlev1alpha1.Maintenance, nodes []string) string {
	if r.step.TestGPUs != nil {
		nodes = warnOfUntestable(ctx, s, c, nodes)
	}
	if held := heldNodes(existing, nodes); len(held) > 0 && r.step.Hold == nil && !r.bulk {
		s.Warnf("the hold of %s does not delay the %s, and continues afterwards; check that nobody is working there", operate.DescribeNodes(held), r.verb())
	}
	what := "only record that the GPUs were not tested, unless the cause ends before the request starts"
	if len(nodes) > 0 {
		what = fmt.Sprintf(r.effect, operate.DescribeNodes(nodes))
		r.announceJobs(ctx, s, c, nodes)
	}
	operate.WarnIfFleetPaused(ctx, s, c)
	if dates := r.describeDates(); dates != "" {
		fmt.Fprintf(s.ErrOut, "The %s %s.\n", r.verb(), dates)
	}
	return what
}

// skipTaken warns of the nodes that a technician may have, and returns the nodes that get a request. The controller
// skips those of a request with --not-before when that time has come.
func (r *request) skipTaken(s *session.Session, existing []fettlev1alpha1.Maintenance, nodes []string) (requested []string) {
	if r.bulk && !r.notBefore.IsZero() {
		return nodes
	}
	history := fleet.History(existing)
	for _, node := range nodes {
		switch {
		case r.bulk && r.step.Hold == nil && slices.ContainsFunc(history[node], maintenance.KeepsNodeOnHold):
			s.Warnf("node %s is skipped because it is on hold; to %s it anyway, name only that node", node, r.verb())
			continue
		case !slices.ContainsFunc(history[node], (*fettlev1alpha1.Maintenance).Quarantines):
		case r.bulk && r.step.Hold == nil:
			s.Warnf("node %s is skipped because it is quarantined; to %s it anyway, name only that node", node, r.verb())
			continue
		default:
			s.Warnf("node %s stays quarantined afterwards; to return it to service, run: %s", node, s.Hints().Plugin("release", node))
		}
		requested = append(requested, node)
	}
	return requested
}

// heldNodes returns those of the nodes that are on hold or about to be.
func heldNodes(history []fettlev1alpha1.Maintenance, nodes []string) []string {
	var holds []*fettlev1alpha1.Maintenance
	for i := range history {
		m := &history[i]
		isDue := !m.Finished() && !maintenance.IsScheduled(m, time.Now())
		if isDue && maintenance.Holds(m) && slices.Contains(nodes, m.Spec.NodeName) {
			holds = append(holds, m)
		}
	}
	return nodesOf(holds)
}

// skipDone warns of the nodes on which the same request has succeeded, and returns the nodes that get a request.
func (r *request) skipDone(s *session.Session, existing []fettlev1alpha1.Maintenance, nodes []string) []string {
	ended := map[string]time.Time{}
	for i := range existing {
		m := &existing[i]
		isSame := m.Spec.Reason == r.reason && r.hasStepOf(m)
		succeeded := m.Finished() && m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded
		if node := m.Spec.NodeName; isSame && succeeded && slices.Contains(nodes, node) && m.Status.EndTime.After(ended[node]) {
			ended[node] = m.Status.EndTime.Local()
		}
	}
	if len(ended) == 0 {
		return nodes
	}
	times := slices.SortedFunc(maps.Values(ended), time.Time.Compare)
	when := "on " + formatMoment(times[0])
	if last := times[len(times)-1]; last.After(times[0]) {
		when = "between " + formatMoment(times[0]) + " and " + formatMoment(last)
	}
	done := operate.DescribeNodes(slices.Sorted(maps.Keys(ended)))
	if !r.bulk {
		s.Warnf("a %s for this reason has already succeeded on %s %s, and is repeated", r.verb(), done, when)
		return nodes
	}
	s.Warnf("leaving out %s, where a %s for this reason succeeded %s; to repeat it, give another reason", done, r.verb(), when)
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !ended[node].IsZero() })
}

// hasStepOf reports whether the first step of a Maintenance is that of the request. Tests must have the same duration.
func (r *request) hasStepOf(m *fettlev1alpha1.Maintenance) bool {
	step := &m.Spec.Steps[0]
	return step.Action() == r.step.Action() && (step.TestGPUs == nil || step.TestGPUs.Load() == r.duration)
}

// submit creates a Maintenance, unless the node's history has the same request.
func (r *request) submit(ctx context.Context, t *tracker, m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) error {
	if earlier := repeated(m, history); earlier != nil {
		if spec, result := r.changesTo(earlier, time.Now()); len(spec) > 0 {
			return t.patch(ctx, earlier, "", edit{spec: spec, result: result}, "")
		}
		if maintenance.Acted(earlier) && r.describeDates() != "" {
			t.add(earlier, "has begun already, so the times do not apply")
		} else {
			t.add(earlier, "exists already")
		}
		return nil
	}
	if err := t.writer().Create(ctx, m, operate.FieldOwner); err != nil {
		return err
	}
	t.add(m, "created")
	return nil
}

// changesTo returns the fields that a repeated request changes in the earlier Maintenance, and a phrase for the result.
func (r *request) changesTo(earlier *fettlev1alpha1.Maintenance, now time.Time) (spec map[string]any, result string) {
	spec = map[string]any{}
	var results []string
	if r.urgent && !maintenance.IsUrgent(earlier) {
		spec["urgency"] = fettlev1alpha1.UrgencyUrgent
		results = append(results, "is now urgent")
	}
	if earlier.Spec.Bulk && !r.bulk {
		spec["bulk"] = false
		results = append(results, "is now a request for this node alone")
	}
	switch {
	case r.whenIdle == earlier.Spec.WhenIdle:
	case r.whenIdle:
		spec["whenIdle"] = true
		results = append(results, "now waits for an idle node")
	case r.urgent || !maintenance.IsUrgent(earlier): // a command without --urgent must not end the protection of pods
		spec["whenIdle"] = false
		results = append(results, "no longer waits for an idle node")
	}
	results = append(results, r.changeDates(spec, earlier, now)...)
	return spec, strings.Join(results, " and ")
}

// repeated returns the Maintenance in a node's history that m repeats, or nil. A test that is older than the node's hold waits for
// the release, so it does not stand for one that names the node during the hold.
func repeated(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	testsDuringHold := maintenance.OnlyTestsGPUs(m) && !m.Spec.Bulk && slices.ContainsFunc(history, maintenance.IsOnHold)
	for _, earlier := range history {
		if repeats(m, earlier) && (!testsDuringHold || maintenance.EnclosingHold(earlier, history) != "") {
			return earlier
		}
	}
	return nil
}

// repeats reports whether an earlier Maintenance still does what m requests. For a single node, a reboot or a test that has begun does
// not, because the reason for the new one may have arisen since.
func repeats(m, earlier *fettlev1alpha1.Maintenance) bool {
	spec, action := &earlier.Spec, m.Spec.Steps[0].Action()
	return !earlier.Finished() && earlier.DeletionTimestamp == nil && !spec.Cancelled && !spec.Released && spec.Repair == nil &&
		spec.Reason == m.Spec.Reason && len(spec.Steps) == 1 && spec.Steps[0].Action() == action &&
		(action == fettlev1alpha1.StepHold || m.Spec.Bulk || !maintenance.Acted(earlier))
}

// maxNodePrefix leaves room for the action in a generated name, which the API server limits to 63 characters.
const maxNodePrefix = 50

func (r *request) newMaintenance(node string) *fettlev1alpha1.Maintenance {
	prefix := strings.TrimRight(node[:min(len(node), maxNodePrefix)], "-.")
	m := &fettlev1alpha1.Maintenance{
		ObjectMeta: metav1.ObjectMeta{GenerateName: fmt.Sprintf("%s-%s-", prefix, r.verb())},
		Spec:       fettlev1alpha1.MaintenanceSpec{NodeName: node, Reason: r.reason, Steps: []fettlev1alpha1.MaintenanceStep{r.step}, Urgency: fettlev1alpha1.UrgencyPlanned},
	}
	if r.step.TestGPUs != nil {
		m.Spec.Steps[0].TestGPUs = &fettlev1alpha1.GPUTest{Duration: &metav1.Duration{Duration: r.duration}}
	}
	m.Spec.WhenIdle = r.whenIdle
	m.Spec.Bulk = r.bulk
	if r.urgent {
		m.Spec.Urgency = fettlev1alpha1.UrgencyUrgent
	}
	m.Spec.NotBefore = r.notBefore.field()
	m.Spec.EvictAfter = r.evictAfter.field()
	m.Spec.Expires = r.expires.field()
	if r.drainTimeout > 0 {
		m.Spec.DrainConfig = &nodewrightv1alpha1.DrainConfig{Timeout: &metav1.Duration{Duration: r.drainTimeout}}
	}
	return m
}
