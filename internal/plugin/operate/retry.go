package operate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// retryOptions are the flags of retry.
type retryOptions struct {
	nodes         []string
	pkg           string
	currentConfig bool
}

func newRetry(s *session.Session) *cobra.Command {
	var o retryOptions
	submitter := Submitter{Session: s}
	cmd := &cobra.Command{
		Use: "retry NAME", Short: "Retry the failed nodes of a NodeWright, and resume it if it has halted", GroupID: session.GroupOperate,
		Long: `Retry the failed stages, interrupts and drains of a NodeWright. Completed work is not repeated.

Without --node and --package, this also resumes a halted rollout, which then restarts with its first batch.`,
		Example: `  kubectl fettle retry gpu-tuning
  kubectl fettle retry gpu-tuning --node gpu-17
  kubectl fettle retry gpu-tuning --package tuning --current-config`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), &submitter, args[0]) },
	}
	NodeFlag(s, cmd, &o.nodes, "Retry only these nodes")
	cmd.Flags().StringVar(&o.pkg, "package", "", "Retry only this package")
	cmd.Flags().BoolVar(&o.currentConfig, "current-config", false, "First activate a deferred change of the package's configMap, for all nodes")
	_ = cmd.RegisterFlagCompletionFunc("package", CompletePackages(s)) // the flag exists
	submitter.AddFlags(cmd.Flags())
	return cmd
}

// NodeFlag registers --node.
func NodeFlag(s *session.Session, cmd *cobra.Command, patterns *[]string, usage string) {
	cmd.Flags().Var((*nodePatterns)(patterns), "node", usage+": a name, a regular expression, or a range such as "+rangeExample+"; can be repeated")
	_ = cmd.RegisterFlagCompletionFunc("node", s.CompleteNodes) // the flag exists
}

// nodePatterns is a repeated flag. MatchNodes splits its values at commas.
type nodePatterns []string

func (p *nodePatterns) String() string { return strings.Join(*p, ",") }
func (*nodePatterns) Type() string     { return "nodes" }

func (p *nodePatterns) Set(value string) error {
	*p = append(*p, value)
	return nil
}

func (o retryOptions) run(ctx context.Context, u *Submitter, name string) error {
	s := u.Session
	c, nw, err := GetNodeWright(ctx, s, name)
	if err == nil && o.pkg != "" {
		err = CheckPackage(nw, o.pkg)
	}
	if err != nil {
		return err
	}
	nodes, err := SelectedNodes(ctx, c, nw, o.nodes)
	if err != nil {
		return err
	}
	var works fettlev1alpha1.HostWorkList
	if err := c.List(ctx, &works); err != nil {
		return fmt.Errorf("list HostWorks: %w", err)
	}
	specs, what := o.decide(nw, nodes, works.Items)
	resumes := slices.ContainsFunc(specs, func(spec fettlev1alpha1.OperationSpec) bool { return spec.Action == fettlev1alpha1.ActionResetBatches })
	if IsHalted(nw) && !resumes {
		s.Warnf("the rollout stays halted; to resume it, run: %s", s.Hints().Plugin("retry", nw.Name))
	}
	WarnIfStopped(s, nw)
	if len(specs) == 0 {
		empty := fettlev1alpha1.OperationList{APIVersion: "v1", Kind: "List", Items: []fettlev1alpha1.Operation{}}
		return s.Print(empty, func() {
			fmt.Fprintf(s.Out, "Nothing to retry: no matching work of NodeWright %s has failed. To see what it waits for, run: %s\n", nw.Name, s.Hints().Plugin("why", "nodewright/"+nw.Name))
		})
	}
	if !o.currentConfig && isConfigDeferred(nw) {
		s.Warnf("a changed configMap is deferred, so the retry uses the previous one; to use the new one, add --current-config")
	}
	return u.Submit(ctx, c, what, specs...)
}

func isConfigDeferred(nw *nodewrightv1alpha1.NodeWright) bool {
	return apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.ConfigHeld)
}

// decide returns the Operations for a retry, and describes them.
func (o retryOptions) decide(nw *nodewrightv1alpha1.NodeWright, nodes []Node, works []fettlev1alpha1.HostWork) (specs []fettlev1alpha1.OperationSpec, what string) {
	byNode := map[string]*fettlev1alpha1.HostWork{}
	for i := range works {
		byNode[works[i].Name] = &works[i]
	}
	resumes := IsHalted(nw) && len(o.nodes) == 0 && o.pkg == ""
	byPackage, several := map[string][]string{}, false
	for _, node := range nodes {
		failed := o.failedPackages(nw, node, byNode[node.Name])
		several = several || len(failed) > 1
		for _, pkg := range failed {
			byPackage[pkg] = append(byPackage[pkg], node.Name)
		}
	}
	// The first request takes a node out of the failed state, and the controller would skip the others. With currentConfig it
	// looks at the package instead. That has no other effect while no configMap is deferred.
	currentConfig := o.currentConfig || several && !isConfigDeferred(nw) && nw.Status.ObservedGeneration == nw.Generation
	var parts []string
	for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
		specs = append(specs, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: nw.Name, Package: pkg, Nodes: byPackage[pkg], CurrentConfig: currentConfig})
		parts = append(parts, fmt.Sprintf("retry package %s on %s", pkg, DescribeNodes(byPackage[pkg])))
	}
	if o.currentConfig && len(specs) > 0 {
		parts = append(parts, "roll the current configMap out to all nodes")
	}
	if resumes {
		specs = append(specs, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: nw.Name})
		parts = append(parts, "resume the halted rollout of "+nw.Name+" with its first batch")
	}
	return specs, strings.Join(parts, ", and ")
}

// failedPackages returns the packages to retry on a node. work may be nil.
func (o retryOptions) failedPackages(nw *nodewrightv1alpha1.NodeWright, node Node, work *fettlev1alpha1.HostWork) (names []string) {
	planned, progress := workOf(work, nw)
	if planned == nil || planned.Admission == nil || len(planned.Packages) == 0 {
		return nil
	}
	// Only the controller knows of a timeout. The NodeWright's status lists a limited number of nodes, and the label is optional.
	failed := planned.Admission.Outcome == fettlev1alpha1.AdmissionAborted || progress.Status == nodewrightv1alpha1.StatusErroring ||
		nw.Status.NodeStatus[node.Name] == nodewrightv1alpha1.StatusErroring ||
		node.Labels[nodewrightv1alpha1.StatusKey(nw.Name)] == string(nodewrightv1alpha1.StatusErroring)
	for _, p := range progress.Packages {
		_, wanted := nw.Spec.Packages[p.Name]
		erroring := stages.State(p.State) == stages.Erroring
		if wanted && !slices.Contains(names, p.Name) && (failed && erroring || o.currentConfig && (erroring || p.Restarts > 0)) {
			names = append(names, p.Name)
		}
	}
	switch {
	case o.pkg != "" && (slices.Contains(names, o.pkg) || failed && len(names) == 0):
		return []string{o.pkg}
	case o.pkg != "":
		return nil
	case failed && len(names) == 0: // a drain, a pull or the health gate has failed; a request for any package restarts it
		return []string{planned.Packages[0].Name}
	}
	return names
}

// workOf returns the plan and the progress of a NodeWright in a HostWork, which may be nil. planned is nil if there is no plan.
func workOf(work *fettlev1alpha1.HostWork, nw *nodewrightv1alpha1.NodeWright) (planned *fettlev1alpha1.PlannedWork, progress fettlev1alpha1.WorkProgress) {
	if work == nil {
		return nil, progress
	}
	if i := slices.IndexFunc(work.Spec.Work, func(w fettlev1alpha1.PlannedWork) bool { return w.UID == nw.UID }); i >= 0 {
		planned = &work.Spec.Work[i]
	}
	if i := slices.IndexFunc(work.Status.Work, func(w fettlev1alpha1.WorkProgress) bool { return w.UID == nw.UID }); i >= 0 {
		progress = work.Status.Work[i]
	}
	return planned, progress
}

// WarnIfStopped warns that a paused or disabled NodeWright starts nothing.
func WarnIfStopped(s *session.Session, nw *nodewrightv1alpha1.NodeWright) {
	if nodewrightv1alpha1.IsPaused(nw.Annotations) {
		s.Warnf("NodeWright %s is paused, so nothing starts until you run: %s", nw.Name, s.Hints().Plugin("resume", nw.Name))
	}
	if nodewrightv1alpha1.IsDisabled(nw.Annotations) {
		s.Warnf("NodeWright %s is disabled, so nothing starts until you run: %s", nw.Name, s.Hints().Plugin("enable", nw.Name))
	}
}
