package maintain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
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

const requestHelp = `

The command creates one Maintenance per node. They start within the budget of the FleetPolicy and, unless they are
urgent, in its windows. Repeating the command with the same reason creates no second one.

Pods that the FleetPolicy selects as jobs are protected. The node is cordoned, and drained when they have
finished. With --when-idle, it is not cordoned until then. --urgent without --when-idle evicts them.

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
  kubectl fettle reboot -l pool=training --reason=CVE-2027-1234 --urgent`,
		effect: "drain and reboot %s", goal: succeeded,
	}
	hold = requestVerb{
		step:  fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}},
		short: "Drain nodes and keep them cordoned until they are released",
		long:  `Drain nodes and keep them cordoned, for example to replace a part. The hold lasts until "kubectl fettle release".`,
		example: `  kubectl fettle hold gpu-17 --reason="replace DIMM B2" --urgent --wait
  kubectl fettle hold -l example.com/rack=r12 --reason=recabling`,
		effect: "drain %s, and keep the cordon until you release it", goal: onHold,
	}
)

// request is one run of a requestVerb.
type request struct {
	requestVerb
	options
	urgent, whenIdle bool
	// bulk is false if the only argument is the name of a node.
	bulk                  bool
	expires, drainTimeout time.Duration
}

func (v requestVerb) command(s *session.Session) *cobra.Command {
	r := &request{requestVerb: v}
	cmd := &cobra.Command{
		Use: string(v.step.Action()) + " (NODE... | -l SELECTOR) --reason TEXT", Short: v.short, Long: v.long + requestHelp + "\n\n" + operate.NodeHelp, Example: v.example,
		ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch err := r.parse(cmd, args); {
			case err != nil:
				return err
			case len(r.names) > 0:
				return session.Usagef("the arguments must be nodes, not Maintenances")
			case r.reason == "":
				return session.Usagef("--reason is required; it tells other operators why the node is out of service")
			case r.expires < 0, r.drainTimeout < 0:
				return session.Usagef("--expires and --drain-timeout must not be negative")
			}
			return r.run(cmd.Context(), s)
		},
	}
	r.addFlags(cmd, "Why the work is needed (required)", v.goal.until)
	cmd.Flags().BoolVar(&r.urgent, "urgent", false, "Do not wait for windows, freezes or protected pods; the budget and --when-idle still apply")
	cmd.Flags().BoolVar(&r.whenIdle, "when-idle", false, "Leave each node in service until it has no protected pods")
	cli.DurationVar(cmd.Flags(), &r.expires, "expires", 0, "Cancel the request if it has not started within this time (default 168h, not counting freezes and pauses)")
	cli.DurationVar(cmd.Flags(), &r.drainTimeout, "drain-timeout", 0, "Cancel the request if the pods have not left within this time; 0 means no limit")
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
	nodes = r.skipTaken(s, existing, nodes)
	if len(nodes) == 0 {
		return newTracker(s, c, r.goal, &r.options).finish(nil)
	}
	if held := heldNodes(existing, nodes); len(held) > 0 && r.step.Reboot != nil {
		s.Warnf("the hold of %s does not delay the reboot, and continues afterwards; check that nobody is working there", operate.DescribeNodes(held))
	}
	if done := r.doneNodes(existing, nodes); len(done) > 0 {
		s.Warnf("a %s for this reason has already succeeded on %s, and is repeated there", r.step.Action(), operate.DescribeNodes(done))
	}
	r.announceJobs(ctx, s, c, nodes)
	operate.WarnIfFleetPaused(ctx, s, c)
	what := fmt.Sprintf(r.effect, operate.DescribeNodes(nodes))
	if err := s.Confirm("This will " + what + "."); err != nil {
		return err
	}
	t := newTracker(s, c, r.goal, &r.options)
	history, now := fleet.History(existing), time.Now()
	user := operate.CurrentUser(ctx, c)
	for _, node := range nodes {
		m := r.newMaintenance(node, now)
		if user != "" {
			metav1.SetMetaDataAnnotation(&m.ObjectMeta, fleet.RequestedByAnnotation, user)
		}
		if err := r.submit(ctx, t, m, history[node]); err != nil {
			return t.finish(fmt.Errorf("request the %s of node %s: %w", r.step.Action(), node, err))
		}
	}
	return t.await(ctx, what, answered)
}

// skipTaken warns of the nodes that a technician may have, and returns the nodes that get a request.
func (r *request) skipTaken(s *session.Session, existing []fettlev1alpha1.Maintenance, nodes []string) (requested []string) {
	history := fleet.History(existing)
	for _, node := range nodes {
		switch {
		case r.bulk && r.step.Hold == nil && slices.ContainsFunc(history[node], maintenance.KeepsNodeOnHold):
			s.Warnf("node %s is skipped because it is on hold; to %s it anyway, name only that node", node, r.step.Action())
			continue
		case !slices.ContainsFunc(history[node], (*fettlev1alpha1.Maintenance).Quarantines):
		case r.bulk && r.step.Hold == nil:
			s.Warnf("node %s is skipped because it is quarantined; to %s it anyway, name only that node", node, r.step.Action())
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
		if m := &history[i]; !m.Finished() && maintenance.Holds(m) && slices.Contains(nodes, m.Spec.NodeName) {
			holds = append(holds, m)
		}
	}
	return nodesOf(holds)
}

// doneNodes returns those of the nodes on which the same request has succeeded.
func (r *request) doneNodes(history []fettlev1alpha1.Maintenance, nodes []string) []string {
	done := map[string]bool{}
	for i := range history {
		m := &history[i]
		if m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded && m.Spec.Reason == r.reason && m.Spec.Steps[0].Action() == r.step.Action() {
			done[m.Spec.NodeName] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !done[node] })
}

// submit creates a Maintenance, unless the node's history has the same request.
func (r *request) submit(ctx context.Context, t *tracker, m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) error {
	for _, earlier := range history {
		if !repeats(m, earlier) {
			continue
		}
		if spec, result := r.changesTo(earlier); len(spec) > 0 {
			return t.patch(ctx, earlier, "", edit{spec: spec, result: result}, "")
		}
		t.add(earlier, "exists already")
		return nil
	}
	if err := t.writer().Create(ctx, m, operate.FieldOwner); err != nil {
		return err
	}
	t.add(m, "created")
	return nil
}

// changesTo returns the fields that a repeated request changes in the earlier Maintenance, and a phrase for the result.
func (r *request) changesTo(earlier *fettlev1alpha1.Maintenance) (spec map[string]any, result string) {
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
	return spec, strings.Join(results, " and ")
}

// repeats reports whether an earlier Maintenance still does what m requests. A reboot that has begun does not, because the reason
// for the new one may have arisen since.
func repeats(m, earlier *fettlev1alpha1.Maintenance) bool {
	spec, action := &earlier.Spec, m.Spec.Steps[0].Action()
	return !earlier.Finished() && earlier.DeletionTimestamp == nil && !spec.Cancelled && !spec.Released && spec.Repair == nil &&
		spec.Reason == m.Spec.Reason && len(spec.Steps) == 1 && spec.Steps[0].Action() == action &&
		(action == fettlev1alpha1.StepHold || !maintenance.Acted(earlier))
}

// maxNodePrefix leaves room for the action in a generated name, which the API server limits to 63 characters.
const maxNodePrefix = 50

func (r *request) newMaintenance(node string, now time.Time) *fettlev1alpha1.Maintenance {
	prefix := strings.TrimRight(node[:min(len(node), maxNodePrefix)], "-.")
	m := &fettlev1alpha1.Maintenance{
		ObjectMeta: metav1.ObjectMeta{GenerateName: fmt.Sprintf("%s-%s-", prefix, r.step.Action())},
		Spec:       fettlev1alpha1.MaintenanceSpec{NodeName: node, Reason: r.reason, Steps: []fettlev1alpha1.MaintenanceStep{r.step}, Urgency: fettlev1alpha1.UrgencyPlanned},
	}
	m.Spec.WhenIdle = r.whenIdle
	m.Spec.Bulk = r.bulk
	if r.urgent {
		m.Spec.Urgency = fettlev1alpha1.UrgencyUrgent
	}
	if r.expires > 0 {
		m.Spec.Expires = new(metav1.NewTime(now.Add(r.expires)))
	}
	if r.drainTimeout > 0 {
		m.Spec.DrainConfig = &nodewrightv1alpha1.DrainConfig{Timeout: &metav1.Duration{Duration: r.drainTimeout}}
	}
	return m
}
