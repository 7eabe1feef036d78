package operate

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/jsonpatch"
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

// newRollback returns the command for the given words of the command line.
func newRollback(s *session.Session, words string) *cobra.Command {
	var number int64
	cmd := &cobra.Command{
		Use: strings.TrimPrefix(words, "rollout ") + " NAME", Short: "Restore an earlier spec of a NodeWright",
		Long: `Restore an earlier spec of a NodeWright, after showing the plan. The spec is rolled out like any other change.

A lower version of a package is applied over the higher one. No uninstall step runs, so what only the higher version
changed stays on the hosts. A package with uninstall.enabled must be uninstalled before its version can be lowered.`,
		Example: fmt.Sprintf(`  kubectl fettle %[1]s gpu-tuning
  kubectl fettle %[1]s gpu-tuning --to-revision 3 --dry-run`, words),
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error { return rollback(cmd.Context(), s, args[0], number) },
	}
	cmd.Flags().Int64Var(&number, "to-revision", 0, "The revision to restore (default: the last one with another spec)")
	return cmd
}

func rollback(ctx context.Context, s *session.Session, name string, number int64) error {
	c, nw, err := GetNodeWright(ctx, s, name)
	if err != nil {
		return err
	}
	if nw.DeletionTimestamp != nil {
		return fmt.Errorf("NodeWright %s is being deleted; apply its earlier manifest when it is gone", nw.Name)
	}
	history, err := loadHistory(ctx, s, c, nw)
	if err != nil {
		return err
	}
	target, err := chooseRevision(s, history, nw, number)
	if err != nil {
		return err
	}
	restored := nw.DeepCopy()
	restored.Spec = target.Spec
	p, err := plan.Make(ctx, s, forecast.Change{NodeWrights: []*nodewrightv1alpha1.NodeWright{restored}})
	if err == nil {
		err = p.Rejection()
	}
	if err != nil {
		return err
	}
	result := rolledBack{FromRevision: nw.Generation, ToRevision: target.Revision, Plan: p.NodeWrights[0]}
	if len(forecast.DiffNodeWrights(nw.Spec, target.Spec)) == 0 {
		return s.Print(result, func() {
			fmt.Fprintf(s.Out, "NodeWright %q already has the spec of revision %d\n", nw.Name, target.Revision)
		})
	}
	if !s.Structured() {
		p.Print(s)
	}
	if tool := deployedBy(nw); tool != "" {
		s.Warnf("%s manages this NodeWright and can restore its own spec; revert the change there too", tool)
	}
	if err := s.Confirm(fmt.Sprintf("This will roll NodeWright %s back to revision %d. %s", nw.Name, target.Revision, plan.Summary(result.Plan))); err != nil {
		return err
	}
	if err := replaceSpec(ctx, s, c, nw, target.stored); err != nil {
		return err
	}
	result.Applied = !s.DryRun
	return s.Print(result, func() {
		if s.DryRun {
			fmt.Fprintf(s.Out, "NodeWright %q rolled back to revision %d (dry run)\n", nw.Name, target.Revision)
			return
		}
		fmt.Fprintf(s.Out, "NodeWright %q rolled back to revision %d\n", nw.Name, target.Revision)
		printFollowHint(s, nw.Name)
	})
}

// chooseRevision returns the revision with the number or, for 0, the last one whose spec differs from the current one.
func chooseRevision(s *session.Session, history []revision, nw *nodewrightv1alpha1.NodeWright, number int64) (revision, error) {
	if number != 0 {
		return findRevision(s, history, nw.Name, number)
	}
	for _, r := range slices.Backward(history) {
		if len(forecast.DiffNodeWrights(nw.Spec, r.Spec)) > 0 {
			return r, nil
		}
	}
	return revision{}, fmt.Errorf("NodeWright %s has no earlier revision; to stop its rollout, run: %s", nw.Name, s.Hints().Plugin("pause", nw.Name))
}

// replaceSpec writes the spec, unless the NodeWright has changed since it was read. Its status may have.
func replaceSpec(ctx context.Context, s *session.Session, c client.Client, nw *nodewrightv1alpha1.NodeWright, spec json.RawMessage) error {
	patch, err := json.Marshal([]jsonpatch.Operation{
		jsonpatch.Test("/metadata/uid", nw.UID), jsonpatch.Test("/metadata/generation", nw.Generation), jsonpatch.Add("/spec", spec),
	})
	if err != nil {
		return err
	}
	if s.DryRun {
		c = client.NewDryRunClient(c)
	}
	if err = c.Patch(ctx, nw.DeepCopy(), client.RawPatch(types.JSONPatchType, patch), FieldOwner); err == nil {
		return nil
	}
	var live nodewrightv1alpha1.NodeWright
	if apierrors.IsInvalid(err) && c.Get(ctx, client.ObjectKeyFromObject(nw), &live) == nil && (live.Generation != nw.Generation || live.UID != nw.UID) {
		return fmt.Errorf("NodeWright %s was changed after the plan was made, so nothing was rolled back; run the command again", nw.Name)
	}
	return fmt.Errorf("update NodeWright %s: %w", nw.Name, err)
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
