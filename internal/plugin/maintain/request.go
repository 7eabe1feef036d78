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

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/gpureport"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/moment"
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
urgent, in its windows. A command for several nodes leaves out those on which it has succeeded; to run it there again,
give another reason.

To change a request that waits, repeat the command with the same reason and the flags to change. The others keep their
values. "none" removes a time, and --when-idle=false that flag. --urgent without --not-before, --evict-after and
--when-idle removes all three. A command for several nodes keeps a time that was set for one node alone.

Jobs are protected: the pods that the FleetPolicy selects, and all others that are no services. The node is cordoned,
and drained when they have finished. With --when-idle, it is not cordoned until then. --urgent without --when-idle
evicts them. With --evict-after, every request waits for them until that time, and no longer. From then on it goes
before planned work that only waits for jobs.

` + moment.Help + `

If a person or another tool has cordoned a node, the work waits until that cordon is an hour old. It does not wait if it
is urgent, or if you name only that node.

It returns when the controller has answered. For more than five nodes it prints a summary, unless you add -o wide. With
--wait, it exits with 2 if a Maintenance ends in another way or only those remain that wait for a release, and with 3 if
the timeout expires.`

// technicianHelp is for the commands that change the host.
const technicianHelp = `
A node that is on hold or quarantined follows after its release. If you name only that node, the work starts at once, and
the node stays on hold or quarantined.`

var (
	reboot = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}},
		short: "Drain, reboot and verify nodes",
		long:  "Drain nodes, reboot them, and uncordon each when it is as healthy as before. A node that is not is quarantined." + technicianHelp,
		example: `  kubectl fettle reboot gpu-17 --reason=firmware --wait
  kubectl fettle reboot -l pool=training --reason=kernel --when-idle
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --urgent
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --when-idle --evict-after="Fri 12:00"`,
		effect: "drain and reboot %s", goal: succeeded,
	}
	hold = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}},
		short: "Drain nodes and keep them cordoned until they are released",
		long: `Drain nodes and keep them cordoned, for example to replace a part. The hold lasts until "kubectl fettle release".
With --urgent and one node, and without --not-before and --when-idle, only the drain waits for the budget, and not the cordon.`,
		example: `  kubectl fettle hold gpu-17 --reason="replace DIMM B2" --urgent --wait
  kubectl fettle hold -l example.com/rack=r12 --reason=recabling --not-before="Thu 08:00" --evict-after="Thu 10:00"`,
		effect: "drain %s, and keep the cordon until you run the release command", goal: onHold,
	}
)

// request is one run of a requestVerb.
type request struct {
	requestVerb
	options
	dates
	urgent, whenIdle, whenIdleGiven bool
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
			if err := validateDates(&r.newMaintenance("").Spec); err != nil {
				return session.Usagef("%v", err)
			}
			r.whenIdleGiven = cmd.Flags().Changed("when-idle")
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
	nodes = r.skipDone(s, existing, nodes)
	t := newTracker(s, c, r.goal, &r.options)
	if len(nodes) == 0 {
		return t.finish(nil)
	}
	if len(nodes) > maxListedRequests && s.Output != session.Wide {
		t.summary = &summary{}
	}
	history := fleet.History(existing)
	orders, err := r.orders(history, nodes, time.Now())
	if err := cmp.Or(err, r.checkDuration(s, orders)); err != nil {
		return err
	}
	what := r.announce(ctx, s, c, history, orders)
	if err := s.Confirm("This will " + what + "."); err != nil {
		return err
	}
	user := operate.CurrentUser(ctx, c)
	for _, o := range orders {
		if user != "" && o.earlier == nil {
			metav1.SetMetaDataAnnotation(&o.wanted.ObjectMeta, fleet.RequestedByAnnotation, user)
		}
		if err := r.submit(ctx, t, o); err != nil {
			return t.finish(fmt.Errorf("request the %s of node %s: %w", r.verb(), o.wanted.Spec.NodeName, err))
		}
	}
	err = t.await(ctx, what, answered)
	if r.step.TestGPUs != nil && r.wait && !s.DryRun && !s.Structured() {
		t.printGPUTests()
	}
	return err
}

// skipDone warns of the nodes on which the same request has succeeded, and returns the nodes that get a request.
func (r *request) skipDone(s *session.Session, existing []fettlev1alpha1.Maintenance, nodes []string) []string {
	ended := map[string]time.Time{}
	leavesOut := r.bulk
	for i := range existing {
		m := &existing[i]
		isSame := m.Spec.Reason == r.reason && r.hasStepOf(m)
		succeeded := m.Finished() && m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded
		if node := m.Spec.NodeName; isSame && succeeded && slices.Contains(nodes, node) && m.Status.EndTime.After(ended[node]) {
			ended[node] = m.Status.EndTime.Local()
			leavesOut = leavesOut || m.Spec.Bulk && r.evictAfter.given // it was meant to spare a job, and comes too late
		}
	}
	if len(ended) == 0 {
		return nodes
	}
	times := slices.SortedFunc(maps.Values(ended), time.Time.Compare)
	when := "on " + moment.Format(times[0])
	if last := times[len(times)-1]; last.After(times[0]) {
		when = "between " + moment.Format(times[0]) + " and " + moment.Format(last)
	}
	done := lineSubject(slices.Sorted(maps.Keys(ended)))
	if !leavesOut {
		s.Warnf("%s: a %s with the same --reason already succeeded %s. This command requests another %[2]s", done, r.verb(), when)
		return nodes
	}
	s.Warnf("%s: skipped, because a %s with the same --reason already succeeded %s. To repeat the %[2]s, give another --reason", done, r.verb(), when)
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !ended[node].IsZero() })
}

// hasStepOf reports whether the first step of a Maintenance is that of the request. Tests must have the same duration.
func (r *request) hasStepOf(m *fettlev1alpha1.Maintenance) bool {
	step := &m.Spec.Steps[0]
	return step.Action() == r.step.Action() && (step.TestGPUs == nil || step.TestGPUs.Load() == r.duration)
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
	m.Spec.NotBefore = r.notBefore.at
	m.Spec.EvictAfter = r.evictAfter.at
	m.Spec.Expires = r.expires.at
	if r.drainTimeout > 0 {
		m.Spec.DrainConfig = &nodewrightv1alpha1.DrainConfig{Timeout: &metav1.Duration{Duration: r.drainTimeout}}
	}
	return m
}
