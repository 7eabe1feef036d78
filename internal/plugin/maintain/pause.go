package maintain

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func newPause(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "pause POLICY", Short: "Start no new repairs or steps of a RepairPolicy",
		Long: `Start no new repairs or steps of a RepairPolicy. Running steps finish, and a node that recovers returns to service.
The command sets spec.paused. To stop all policies, rollouts and requests, use "kubectl fettle pause --all".`,
		Example: "  kubectl fettle repairs pause default",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteRepairPolicies),
		RunE: func(cmd *cobra.Command, args []string) error { return pause(cmd.Context(), s, args[0]) },
	}
}

func newResume(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "resume POLICY", Short: "Continue a RepairPolicy that is paused or has a halted rule",
		Long: `Continue a RepairPolicy that is paused or has a halted rule. Earlier harm then no longer counts. If the policy is
both, run the command again to end the pause.

It also ends incidents: the repairs that still wait may start, and the quarantines may drain their nodes. Both can evict
jobs. It releases no quarantined node, and a fault that is still on too many nodes stays a storm.`,
		Example: "  kubectl fettle repairs resume gpu-nodes",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteRepairPolicies),
		RunE: func(cmd *cobra.Command, args []string) error { return resume(cmd.Context(), s, args[0]) },
	}
}

func pause(ctx context.Context, s *session.Session, name string) error {
	c, policy, err := getRepairPolicy(ctx, s, name)
	if err != nil {
		return err
	}
	result := operate.Switched{Kind: "RepairPolicy", Name: policy.Name, State: "paused", Changed: !policy.Spec.Paused, DryRun: s.DryRun}
	if result.Changed {
		if err := patchPolicy(ctx, s, c, policy, `{"spec":{"paused":true}}`, "pause the repairs of RepairPolicy "+policy.Name); err != nil {
			return err
		}
	}
	return s.Print(result, func() {
		fmt.Fprintln(s.Out, result)
		fmt.Fprintln(s.Out, "To end the pause, run:", s.Hints().Plugin("repairs", "resume", policy.Name))
	})
}

func resume(ctx context.Context, s *session.Session, name string) error {
	c, policy, err := getRepairPolicy(ctx, s, name)
	if err != nil {
		return err
	}
	what := "let RepairPolicy " + policy.Name + " repair nodes again"
	if needsResumeOperation(policy) {
		if policy.Spec.Paused {
			s.Warnf("RepairPolicy %s is paused too; this ends only its halt; to end the pause, run the command again", policy.Name)
		}
		if apimeta.FindStatusCondition(policy.Status.Conditions, fettlev1alpha1.RepairPolicySharedCause) != nil {
			what += ", and end all its incidents, which evicts the jobs on their broken nodes"
		}
		submitter := operate.Submitter{Session: s}
		return submitter.Submit(ctx, c, what, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResume, RepairPolicy: policy.Name})
	}
	result := operate.Switched{Kind: "RepairPolicy", Name: policy.Name, State: "is not halted or paused", Changed: policy.Spec.Paused, DryRun: s.DryRun}
	if result.Changed {
		result.State = "resumed"
		if err := patchPolicy(ctx, s, c, policy, `{"spec":{"paused":null}}`, what); err != nil {
			return err
		}
	}
	operate.WarnIfFleetPaused(ctx, s, c)
	none := fettlev1alpha1.OperationList{APIVersion: "v1", Kind: "List", Items: []fettlev1alpha1.Operation{}}
	return s.Print(none, func() { fmt.Fprintln(s.Out, result) })
}

// needsResumeOperation reports whether a resume goes to the controller. A pause ends first, unless there is a halt: a storm outlasts
// the resume, and the end of an incident evicts jobs.
func needsResumeOperation(policy *fettlev1alpha1.RepairPolicy) bool {
	status := policy.Status.DeepCopy()
	if policy.Spec.Paused {
		status.Storms = nil
		apimeta.RemoveStatusCondition(&status.Conditions, fettlev1alpha1.RepairPolicySharedCause)
	}
	return repair.Resumable(status)
}

// getRepairPolicy reads a RepairPolicy. The name may have kubectl's form KIND/NAME.
func getRepairPolicy(ctx context.Context, s *session.Session, name string) (client.Client, *fettlev1alpha1.RepairPolicy, error) {
	if kind, rest, found := strings.Cut(name, "/"); found && strings.HasPrefix(strings.ToLower(kind), "repairpolic") {
		name = rest
	}
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, nil, session.Usagef("%q is not the name of a RepairPolicy", name)
	}
	c, err := s.Client()
	if err != nil {
		return nil, nil, err
	}
	policy := &fettlev1alpha1.RepairPolicy{}
	if err := c.Get(ctx, client.ObjectKey{Name: name}, policy); err != nil {
		return nil, nil, fmt.Errorf("get RepairPolicy %s: %w", name, err)
	}
	return c, policy, nil
}

// patchPolicy asks for confirmation and sends a merge patch. what completes the sentence "This will".
func patchPolicy(ctx context.Context, s *session.Session, c client.Client, policy *fettlev1alpha1.RepairPolicy, patch, what string) error {
	if err := s.Confirm("This will " + what + "."); err != nil {
		return err
	}
	if s.DryRun {
		c = client.NewDryRunClient(c)
	}
	if err := c.Patch(ctx, policy, client.RawPatch(types.MergePatchType, []byte(patch)), operate.PauseOwner); err != nil {
		return fmt.Errorf("update RepairPolicy %s: %w", policy.Name, err)
	}
	return nil
}
