package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/plan"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// rolledBack is the output of rollback.
type rolledBack struct {
	FromRevision int64            `json:"fromRevision"`
	ToRevision   int64            `json:"toRevision"`
	Plan         forecast.Rollout `json:"plan"`
	// Applied is false in a dry run, and if the spec is the same.
	Applied bool `json:"applied"`
}

// rollback is one run of the command.
type rollback struct {
	s *session.Session
	c client.Client
	// nw is the NodeWright as it was last read or written.
	nw      *nodewrightv1alpha1.NodeWright
	target  revision
	timeout time.Duration
}

// newRollback returns the command for the given words of the command line.
func newRollback(s *session.Session, words string) *cobra.Command {
	var number int64
	r := &rollback{s: s}
	cmd := &cobra.Command{
		Use: strings.TrimPrefix(words, "rollout ") + " NAME", Short: "Restore an earlier spec of a NodeWright",
		Long: `Restore an earlier spec of a NodeWright, after showing the plan. Only the nodes that have changed since then get work.
A halt that would block them ends, and a pause stays. The restored configMap is not deferred, unlike an edit.
If the manifest is in Git, revert it there too.

Nothing is uninstalled. A lower version of a package is applied over the higher one, so what only the higher version
changed stays on the hosts.

To lower or remove a package with uninstall.enabled, the command first pauses the NodeWright and turns that setting off.
If it is interrupted then, the NodeWright stays paused until you run the command again.`,
		Example: fmt.Sprintf(`  kubectl fettle %[1]s gpu-tuning
  kubectl fettle %[1]s gpu-tuning --to-revision 3 --dry-run`, words),
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.timeout < 0 {
				return session.Usagef("--timeout must not be negative")
			}
			if err := r.load(cmd.Context(), args[0], number); err != nil {
				return err
			}
			return r.run(cmd.Context())
		},
	}
	cmd.Flags().Int64Var(&number, "to-revision", 0, "The revision to restore (default: the last one with another spec)")
	cli.DurationVar(cmd.Flags(), &r.timeout, "timeout", 2*time.Minute, "How long to wait for the controller to accept a change; 0 means no limit")
	return cmd
}

// load reads the NodeWright and the revision to restore.
func (r *rollback) load(ctx context.Context, name string, number int64) (err error) {
	r.c, r.nw, err = GetNodeWright(ctx, r.s, name)
	if err != nil {
		return err
	}
	if r.nw.DeletionTimestamp != nil {
		return fmt.Errorf("NodeWright %s is being deleted; apply its earlier manifest when it is gone", r.nw.Name)
	}
	history, err := loadHistory(ctx, r.s, r.c, r.nw)
	if err != nil {
		return err
	}
	r.target, err = chooseRevision(r.s, history, r.nw, cmp.Or(number, pendingRollbackOf(r.nw).ToRevision))
	return err
}

func (r *rollback) run(ctx context.Context) error {
	s := r.s
	p, staysHalted, err := r.plan(ctx)
	if err != nil {
		return err
	}
	result := rolledBack{FromRevision: r.nw.Generation, ToRevision: r.target.Revision, Plan: p.NodeWrights[0]}
	if len(forecast.DiffNodeWrights(r.nw.Spec, r.target.Spec)) == 0 {
		return s.Print(result, func() {
			fmt.Fprintf(s.Out, "NodeWright %q already has the spec of revision %d\n", r.nw.Name, r.target.Revision)
		})
	}
	if !s.Structured() {
		p.Print(s)
	}
	if tool := deployedBy(r.nw); tool != "" {
		s.Warnf("%s manages this NodeWright and can restore its own spec; revert the change there too", tool)
	}
	question := fmt.Sprintf("This will roll NodeWright %s back to revision %d. %s", r.nw.Name, r.target.Revision, plan.Summary(result.Plan))
	if staysHalted {
		question += " It also ends the halt."
	}
	if err := s.Confirm(question); err != nil {
		return err
	}
	if err := r.write(ctx, staysHalted); err != nil {
		return err
	}
	WarnIfStopped(s, r.nw)
	WarnIfFleetPaused(ctx, s, r.c)
	result.Applied = !s.DryRun
	return s.Print(result, r.printResult)
}

// plan forecasts the rollout of the restored spec. staysHalted is true if that needs a restart of the batches.
func (r *rollback) plan(ctx context.Context) (_ plan.Plan, staysHalted bool, _ error) {
	pending := pendingRollbackOf(r.nw)
	restored := r.nw.DeepCopy()
	restored.Spec = r.target.Spec
	restored.Generation++
	metav1.SetMetaDataAnnotation(&restored.ObjectMeta, view.RestoredAnnotation, fmt.Sprint(restored.Generation))
	if pending.Resume {
		restored.Annotations[nodewrightv1alpha1.PauseAnnotation] = "false"
	}
	change := forecast.Change{
		NodeWrights:       []*nodewrightv1alpha1.NodeWright{restored},
		UninstallDisabled: map[string][]string{r.nw.Name: slices.Concat(pending.Packages, blockingPackages(r.nw.Spec, r.target.Spec))},
	}
	p, err := plan.Make(ctx, r.s, change)
	if err != nil {
		return p, false, err
	}
	staysHalted = slices.ContainsFunc(p.NodeWrights[0].Blocked, func(b forecast.Blocked) bool { return b.Reason == string(planner.Halted) })
	if staysHalted {
		change.ResetBatches = r.nw.Name
		p, err = plan.Make(ctx, r.s, change)
	}
	return p, staysHalted, cmp.Or(err, p.Rejection())
}

func (r *rollback) printResult() {
	out := r.s.Out
	state := fmt.Sprintf("rolled back to revision %d", r.target.Revision)
	fmt.Fprintln(out, Switched{Kind: "NodeWright", Name: r.nw.Name, State: state, Changed: true, DryRun: r.s.DryRun})
	if !uninstalls(r.target.Spec) {
		r.s.Paragraph("", session.Plain, "", "Nothing is uninstalled: what only the later revision changed stays on the hosts.")
	}
	if !r.s.DryRun {
		r.s.Paragraph("", session.Plain, "", "If the manifest is in Git, revert it there too, or the next sync undoes the rollback.")
		printFollowHint(r.s, r.nw.Name)
	}
}

// uninstalls reports whether a spec asks for the uninstall of a package.
func uninstalls(spec nodewrightv1alpha1.NodeWrightSpec) bool {
	for _, p := range spec.Packages {
		if p.Uninstall != nil && p.Uninstall.Apply {
			return true
		}
	}
	return false
}

// chooseRevision returns the revision with the number or, for 0, the last one whose spec differs from the current one.
func chooseRevision(s *session.Session, history []revision, nw *nodewrightv1alpha1.NodeWright, number int64) (revision, error) {
	if number != 0 {
		return findRevision(s, history, nw.Name, number)
	}
	for i, r := range slices.Backward(history) {
		if len(forecast.DiffNodeWrights(nw.Spec, r.Spec)) > 0 && !isIntermediate(history, i) {
			return r, nil
		}
	}
	return revision{}, fmt.Errorf("NodeWright %s has no earlier revision; to stop its rollout, run: %s", nw.Name, s.Hints().Plugin("pause", nw.Name))
}

// deployedBy returns the deployment tool that has marked the NodeWright as its own, or "".
func deployedBy(nw *nodewrightv1alpha1.NodeWright) string {
	switch {
	case nw.Annotations["argocd.argoproj.io/tracking-id"] != "":
		return "Argo CD"
	case nw.Labels["kustomize.toolkit.fluxcd.io/name"] != "", nw.Labels["helm.toolkit.fluxcd.io/name"] != "":
		return "Flux"
	case nw.Annotations["meta.helm.sh/release-name"] != "":
		return "Helm"
	}
	return ""
}
