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

When the work starts:
  The command creates one request for each node, as a Maintenance object. A request waits for the budget, which is the
  number of nodes that the FleetPolicy allows to be unavailable at once. Without --urgent, a request also waits for a
  maintenance window of the FleetPolicy, and for the end of a freeze (a period without planned work).

  If a person or another tool has cordoned a node, someone may be working on that node. The request therefore waits
  until the cordon is an hour old. This wait does not apply with --urgent, or if you name a single node.

Running jobs:
  A job is a pod that runs until its work is done, such as a training run, or any pod that the FleetPolicy protects.
  The pods of a Deployment, for example, are not jobs. Other commands also call jobs "protected pods". By default,
  Fettle cordons the node, waits until the jobs finish, and drains the node.
    --when-idle    Fettle does not cordon the node until no job runs there. New jobs can start meanwhile.
    --evict-after  Fettle waits for the jobs until this time, and then evicts them. From this time on, the request
                   has priority over rollouts and other requests that are still waiting for jobs.
    --urgent       Fettle evicts the jobs without waiting, unless you also give --when-idle or --evict-after.

Changing a request:
  To change a request that is waiting, repeat the command with the same --reason and the flags to change. Flags that
  you leave out keep their values. To remove a time, give the value "none". To remove --when-idle, give
  --when-idle=false. --urgent alone means now, and removes --not-before, --evict-after and --when-idle. If you give
  one of these three flags with --urgent, the other two keep their values.

  A command for several nodes keeps any time that was set for a single node. Such a command also skips the nodes on
  which the same work with the same --reason has succeeded. To repeat the work on those nodes, give another --reason.

Output and exit codes:
  Without --wait, the command returns when the controller has processed the requests. For more than five nodes, the
  command prints a summary; -o wide prints each node. With --wait, the exit code is 2 if a request does not succeed,
  or if all remaining requests wait for the release of their nodes. The exit code is 3 if --timeout expires.

` + moment.Help

// technicianHelp is for the commands that change the host.
const technicianHelp = `

If a node is on hold or quarantined, a technician may be working on the node. The request therefore waits until the
node is released. Only a new request that names a single node does not wait. The node then stays on hold or quarantined.`

var (
	reboot = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}},
		short: "Drain, reboot and verify nodes",
		long: `Drain and reboot nodes. After the reboot, Fettle verifies that the node is as healthy as before, and uncordons the node.
A node that is less healthy is quarantined: the node stays cordoned until a part is replaced, or until you run
"kubectl fettle release".` + technicianHelp,
		example: `  kubectl fettle reboot gpu-17 --reason=firmware --wait
  kubectl fettle reboot -l pool=training --reason=kernel --when-idle
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --urgent
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --when-idle --evict-after="Fri 12:00"`,
		effect: "drain and reboot %s", goal: succeeded,
	}
	hold = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}},
		short: "Drain nodes and keep them cordoned until they are released",
		long: `Drain nodes and keep them cordoned, for example to replace a part. A node stays on hold until you run
"kubectl fettle release".

To keep new pods off a node that may be faulty, name that single node and add --urgent, without --not-before or
--when-idle. Fettle then cordons the node without waiting for the budget (see below). The drain still waits for the
budget.`,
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
	cmd.Flags().BoolVar(&r.urgent, "urgent", false, "Ignore maintenance windows and freezes, and evict jobs; the budget, --when-idle and --evict-after still apply")
	cmd.Flags().BoolVar(&r.whenIdle, "when-idle", false, "Do not cordon a node until no job runs there")
	r.addDateFlags(cmd)
	cli.DurationVar(cmd.Flags(), &r.drainTimeout, "drain-timeout", 0, "Cancel the request if the drain takes longer than this; 0 means no limit")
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
		GenerateName: fmt.Sprintf("%s-%s-", prefix, r.verb()),
		Spec:         fettlev1alpha1.MaintenanceSpec{NodeName: node, Reason: r.reason, Steps: []fettlev1alpha1.MaintenanceStep{r.step}, Urgency: fettlev1alpha1.UrgencyPlanned},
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
