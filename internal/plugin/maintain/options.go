package maintain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// maxReason is the CRD's limit on spec.reason, in characters.
const maxReason = 512

// options are the arguments and the flags that all commands have which change Maintenances.
type options struct {
	// patterns name nodes, and names Maintenances.
	patterns, names []string
	selector        labels.Selector
	labels, reason  string
	all, wait       bool
	timeout         time.Duration
}

// addFlags registers the flags. until completes the sentence "Wait until".
func (o *options) addFlags(cmd *cobra.Command, reason, until string) {
	cmd.Flags().StringVarP(&o.labels, "selector", "l", "", "Label selector for the nodes")
	cmd.Flags().StringVar(&o.reason, "reason", "", reason)
	cmd.Flags().BoolVar(&o.wait, "wait", false, "Wait until "+until)
	cli.DurationVar(cmd.Flags(), &o.timeout, "timeout", 0, "How long --wait waits; 0 means no limit")
}

// parse validates the flags and stores the arguments. An empty selector is no selector, because it is usually a variable that is
// not set.
func (o *options) parse(cmd *cobra.Command, args []string) (err error) {
	for _, arg := range args {
		if name, found := operate.MaintenanceName(arg); found {
			o.names = append(o.names, name)
		} else {
			o.patterns = append(o.patterns, arg)
		}
	}
	o.labels, o.reason = strings.TrimSpace(o.labels), strings.TrimSpace(o.reason)
	ways := "by name, or with -l"
	if cmd.Flags().Lookup("all") != nil {
		ways = "by name, with -l, or with --all"
	}
	switch given := slices.DeleteFunc([]bool{len(args) > 0, o.labels != "", o.all}, func(set bool) bool { return !set }); {
	case len(given) == 0:
		return session.Usagef("select the nodes %s", ways)
	case len(given) > 1:
		return session.Usagef("select the nodes in only one way: %s", ways)
	case utf8.RuneCountInString(o.reason) > maxReason:
		return session.Usagef("--reason must have at most %d characters", maxReason)
	case o.timeout < 0:
		return session.Usagef("--timeout must not be negative")
	case o.timeout > 0 && !o.wait:
		return session.Usagef("--timeout needs --wait")
	}
	if o.selector, err = labels.Parse(o.labels); err != nil {
		return session.Usagef("--selector: %v", err)
	}
	return nil
}

// nodes returns the sorted names of the nodes that the patterns or the selector match.
func (o *options) nodes(ctx context.Context, c client.Client) ([]string, error) {
	if len(o.patterns) == 0 && o.labels == "" {
		return nil, nil
	}
	nodes, err := operate.ListNodes(ctx, c)
	if err != nil {
		return nil, err
	}
	return operate.MatchNames(nodes, o.patterns, o.selector)
}

// namesOneNode reports whether the only argument is the name of the one selected node.
func (o *options) namesOneNode(selected []string) bool {
	return len(selected) == 1 && slices.Equal(selected, o.patterns)
}

// listMaintenances returns the Maintenances of the nodes, and possibly others. Without nodes, it returns all.
func listMaintenances(ctx context.Context, c client.Client, nodes ...string) ([]fettlev1alpha1.Maintenance, error) {
	var only []client.ListOption
	if len(nodes) == 1 {
		only = append(only, client.MatchingFields{"spec.nodeName": nodes[0]})
	}
	var list fettlev1alpha1.MaintenanceList
	if err := c.List(ctx, &list, only...); err != nil {
		return nil, fmt.Errorf("list Maintenances: %w", err)
	}
	return list.Items, nil
}

// nodesOf returns the sorted names of the nodes of Maintenances.
func nodesOf(all []*fettlev1alpha1.Maintenance) (nodes []string) {
	for _, m := range all {
		nodes = append(nodes, m.Spec.NodeName)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
