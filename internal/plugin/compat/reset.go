package compat

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func newReset(s *session.Session) *cobra.Command {
	var pkg string
	var skipBatches bool
	submitter := operate.Submitter{Session: s}
	cmd := &cobra.Command{
		Use: "reset NAME", Short: "Run all packages of a NodeWright again on all its nodes",
		Long: `Run all packages of a NodeWright again on all its nodes, from the stage apply and with their interrupts. The
batches restart, and budgets and drains apply as in any rollout.`,
		Example: `  kubectl fettle reset gpu-tuning
  kubectl fettle reset gpu-tuning --package tuning:1.2.3 --skip-batch-reset`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, nw, err := operate.GetNodeWright(cmd.Context(), s, args[0])
			if err != nil {
				return err
			}
			spec, err := resetSpec(nw, pkg)
			if err != nil {
				return err
			}
			nodes, err := operate.SelectedNodes(cmd.Context(), c, nw, nil)
			if err != nil {
				return err
			}
			specs, what := []fettlev1alpha1.OperationSpec{spec}, describeRepeat(nw, spec, operate.Names(nodes))
			if !skipBatches && nw.Spec.DeploymentPolicy != "" {
				specs = slices.Insert(specs, 0, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: nw.Name})
				what += ", and restart its batches"
			}
			operate.WarnIfStopped(s, nw)
			return submitter.Submit(cmd.Context(), c, what, specs...)
		},
	}
	cmd.Flags().StringVar(&pkg, "package", "", "Run only this package again, as NAME or NAME:VERSION")
	cmd.Flags().BoolVar(&skipBatches, "skip-batch-reset", false, "Keep the batch state, including a halt")
	_ = cmd.RegisterFlagCompletionFunc("package", operate.CompletePackages(s)) // the flag exists
	submitter.AddFlags(cmd.Flags())
	return cmd
}

// resetSpec returns the request to repeat a package, given as NAME[:VERSION], or all packages if pkg is empty.
func resetSpec(nw *nodewrightv1alpha1.NodeWright, pkg string) (fettlev1alpha1.OperationSpec, error) {
	spec := fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionReset, NodeWright: nw.Name}
	if pkg == "" {
		return spec, nil
	}
	name, version, _ := strings.Cut(pkg, ":")
	if err := operate.CheckPackage(nw, name); err != nil {
		return spec, err
	}
	if wanted := nw.Spec.Packages[name].Version; version != "" && version != wanted {
		return spec, fmt.Errorf("NodeWright %s has version %s of package %s, not %s; only that version can run again", nw.Name, wanted, name, version)
	}
	spec.Action, spec.Package, spec.Stage = fettlev1alpha1.ActionRerun, name, nodewrightv1alpha1.Stage(stages.Apply)
	return spec, nil
}

// describeRepeat describes a Reset or a Rerun, with the disruption that it causes.
func describeRepeat(nw *nodewrightv1alpha1.NodeWright, spec fettlev1alpha1.OperationSpec, nodes []string) string {
	what := "run all packages of NodeWright " + nw.Name + " again"
	if spec.Package != "" {
		what = fmt.Sprintf("run package %s of NodeWright %s again from stage %s", spec.Package, nw.Name, spec.Stage)
	}
	what += " on " + operate.DescribeNodes(nodes)
	disruption := ""
	for name, p := range nw.Spec.Packages {
		switch {
		case p.Interrupt == nil, spec.Package != "" && spec.Package != name, stages.Stage(spec.Stage) == stages.PostInterrupt:
		case p.Interrupt.Type == nodewrightv1alpha1.InterruptReboot:
			return what + ", with a drain and a reboot"
		default:
			disruption = ", with a drain and an interrupt"
		}
	}
	return what + disruption
}

func newPolicyReset(s *session.Session) *cobra.Command {
	submitter := operate.Submitter{Session: s}
	cmd := &cobra.Command{
		Use: "reset NAME", Short: "Restart the batches of a NodeWright, which resumes a halted rollout",
		Long: `Restart the batches of a NodeWright with the first one, which resumes a halted rollout. Failed nodes that hold a
slot are retried. Complete nodes repeat nothing. NAME is the name of the NodeWright, not of its policy.`,
		Example: "  kubectl fettle deployment-policy reset gpu-tuning",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, nw, err := operate.GetNodeWright(cmd.Context(), s, args[0])
			if err != nil {
				return err
			}
			operate.WarnIfStopped(s, nw)
			return submitter.Submit(cmd.Context(), c, "retry the failed nodes of NodeWright "+nw.Name+" and restart its batches",
				fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: nw.Name})
		},
	}
	submitter.AddFlags(cmd.Flags())
	return cmd
}

func newNodeReset(s *session.Session) *cobra.Command {
	var name string
	submitter := operate.Submitter{Session: s}
	cmd := &cobra.Command{
		Use: "reset NODE... --nodewright NAME", Short: "Run all packages of a NodeWright again on some nodes",
		Long: `Run all packages of a NodeWright again on some nodes, from the stage apply and with their interrupts.

` + nodeArguments,
		Example: `  kubectl fettle node reset gpu-17 --nodewright gpu-tuning
  kubectl fettle node reset 'gpu-1.*' --nodewright gpu-tuning --dry-run`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if name == "" {
				return session.Usagef("--nodewright is required")
			}
			c, nw, err := operate.GetNodeWright(cmd.Context(), s, name)
			if err != nil {
				return err
			}
			nodes, err := operate.SelectedNodes(cmd.Context(), c, nw, args)
			if err != nil {
				return err
			}
			spec := fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionReset, NodeWright: nw.Name, Nodes: operate.Names(nodes)}
			operate.WarnIfStopped(s, nw)
			return submitter.Submit(cmd.Context(), c, describeRepeat(nw, spec, spec.Nodes), spec)
		},
	}
	operate.NodeWrightFlag(s, cmd, &name, "Name of the NodeWright (required)")
	submitter.AddFlags(cmd.Flags())
	return cmd
}

var rerunStages = []string{string(stages.Apply), string(stages.Config), string(stages.Interrupt), string(stages.PostInterrupt)}

func checkRerunStage(stage string) error {
	if !slices.Contains(rerunStages, stage) {
		return session.Usagef("--stage must be one of %s", strings.Join(rerunStages, ", "))
	}
	return nil
}

func newRerun(s *session.Session) *cobra.Command {
	spec := fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRerun}
	var patterns []string
	submitter := operate.Submitter{Session: s}
	cmd := &cobra.Command{
		Use: "rerun PACKAGE --node NODE", Short: "Run a stage of a package again, and all later stages",
		Long: `Run a stage of a package again, and all later stages, including its interrupt. To continue after a failure without
repeating completed stages, use "kubectl fettle retry".`,
		Example: `  kubectl fettle package rerun tuning --nodewright gpu-tuning --node gpu-17
  kubectl fettle package rerun tuning --node 'gpu-.*' --stage config`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(operate.CompletePackages(s)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkRerunStage(string(spec.Stage)); err != nil {
				return err
			}
			if len(patterns) == 0 {
				return session.Usagef("--node is required; '.*' selects all nodes")
			}
			c, nw, err := findOwner(cmd.Context(), s, spec.NodeWright, args[0])
			if err != nil {
				return err
			}
			if p := nw.Spec.Packages[args[0]]; strings.HasSuffix(string(spec.Stage), string(stages.Interrupt)) && p.Interrupt == nil && len(p.ConfigInterrupts) == 0 {
				return fmt.Errorf("package %s has no interrupt, so it has no stage %s; use --stage apply or config", args[0], spec.Stage)
			}
			nodes, err := operate.SelectedNodes(cmd.Context(), c, nw, patterns)
			if err != nil {
				return err
			}
			spec.NodeWright, spec.Package, spec.Nodes = nw.Name, args[0], operate.Names(nodes)
			operate.WarnIfStopped(s, nw)
			return submitter.Submit(cmd.Context(), c, describeRepeat(nw, spec, spec.Nodes), spec)
		},
	}
	operate.NodeWrightFlag(s, cmd, &spec.NodeWright, ownerUsage)
	operate.NodeFlag(s, cmd, &patterns, "Nodes to run it on (required)")
	cmd.Flags().StringVar((*string)(&spec.Stage), "stage", string(stages.Apply), "First stage to run: "+strings.Join(rerunStages, ", "))
	cmd.Flags().BoolVar(&spec.CurrentConfig, "current-config", false, "First activate a deferred change of the package's configMap, for all nodes")
	_ = cmd.RegisterFlagCompletionFunc("stage", cobra.FixedCompletions(rerunStages, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	submitter.AddFlags(cmd.Flags())
	return cmd
}
