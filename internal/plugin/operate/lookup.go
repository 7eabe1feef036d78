package operate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// FieldOwner is the field manager of the plugin's writes.
const FieldOwner = client.FieldOwner("kubectl-fettle")

// GetNodeWright reads a NodeWright. The name may have kubectl's form KIND/NAME.
func GetNodeWright(ctx context.Context, s *session.Session, name string) (client.Client, *nodewrightv1alpha1.NodeWright, error) {
	if kind, rest, found := strings.Cut(name, "/"); found && (strings.HasPrefix(strings.ToLower(kind), "nodewright") || strings.HasPrefix(strings.ToLower(kind), "skyhook")) {
		name = rest
	}
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, nil, session.Usagef("%q is not the name of a NodeWright", name)
	}
	c, err := s.Client()
	if err != nil {
		return nil, nil, err
	}
	nw := &nodewrightv1alpha1.NodeWright{}
	if err := c.Get(ctx, client.ObjectKey{Name: name}, nw); err != nil {
		return nil, nil, fmt.Errorf("get NodeWright %s: %w", name, err)
	}
	return c, nw, nil
}

// CheckPackage returns an error unless the NodeWright has the package.
func CheckPackage(nw *nodewrightv1alpha1.NodeWright, pkg string) error {
	if _, found := nw.Spec.Packages[pkg]; found {
		return nil
	}
	known := slices.Sorted(maps.Keys(nw.Spec.Packages))
	return fmt.Errorf("%s (NodeWright %s has: %s)", strictyaml.Unknown("package", pkg, known), nw.Name, strings.Join(known, ", "))
}

// CompletePackages is a cobra.CompletionFunc for the names of the packages of all NodeWrights.
func CompletePackages(s *session.Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		var all nodewrightv1alpha1.NodeWrightList
		if c, err := s.Client(); err == nil {
			_ = c.List(cmd.Context(), &all) // a shell cannot show an error
		}
		var names []string
		for i := range all.Items {
			names = slices.AppendSeq(names, maps.Keys(all.Items[i].Spec.Packages))
		}
		slices.Sort(names)
		return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
	}
}

// Node is the metadata of a Node.
type Node = metav1.PartialObjectMetadata

// ListNodes returns the metadata of all nodes, sorted by name.
func ListNodes(ctx context.Context, c client.Client) ([]Node, error) {
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := c.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return list.Items, nil
}

// Selects returns a function that reports whether the NodeWright selects a node.
func Selects(nw *nodewrightv1alpha1.NodeWright) func(Node) bool {
	selector, err := metav1.LabelSelectorAsSelector(&nw.Spec.NodeSelectors)
	return func(n Node) bool {
		return err == nil && n.DeletionTimestamp == nil && selector.Matches(labels.Set(n.Labels))
	}
}

// SelectedNodes returns the nodes of a NodeWright that match the patterns. It rejects a node that is named but not selected.
func SelectedNodes(ctx context.Context, c client.Client, nw *nodewrightv1alpha1.NodeWright, patterns []string) ([]Node, error) {
	named, err := expandPatterns(patterns)
	if err != nil {
		return nil, err
	}
	nodes, err := ListNodes(ctx, c)
	if err == nil {
		nodes, err = MatchNodes(nodes, patterns)
	}
	if err != nil {
		return nil, err
	}
	selects := Selects(nw)
	var selected []Node
	for _, n := range nodes {
		switch {
		case selects(n):
			selected = append(selected, n)
		case slices.Contains(named, n.Name):
			return nil, fmt.Errorf("NodeWright %s does not select node %s; compare its nodeSelectors with the node's labels", nw.Name, n.Name)
		}
	}
	if len(selected) == 0 && len(patterns) > 0 {
		return nil, fmt.Errorf("NodeWright %s selects no node that matches %s; compare its nodeSelectors with the nodes' labels", nw.Name, strings.Join(patterns, " "))
	}
	return selected, nil
}

// Names returns the names of nodes.
func Names(nodes []Node) []string {
	names := make([]string, len(nodes))
	for i := range nodes {
		names[i] = nodes[i].Name
	}
	return names
}

// DescribeNodes returns "node a", or the number of nodes and the first names.
func DescribeNodes(names []string) string {
	if len(names) == 1 {
		return "node " + names[0]
	}
	return fmt.Sprintf("%s (%s)", fleet.Count(len(names), "node"), session.Some(names, 5))
}

// IsHalted reports whether the NodeWright, or one of its compartments, starts no further node.
func IsHalted(nw *nodewrightv1alpha1.NodeWright) bool {
	if status.HarmIn(nw) != "" {
		return true
	}
	for _, c := range nw.Status.CompartmentStatuses {
		if c.BatchState != nil && c.BatchState.ShouldStop {
			return true
		}
	}
	return false
}

// NodeWrightFlag registers --nodewright, and --skyhook as its earlier name.
func NodeWrightFlag(s *session.Session, cmd *cobra.Command, name *string, usage string) {
	cmd.Flags().StringVar(name, "nodewright", "", usage)
	cmd.Flags().StringVar(name, "skyhook", "", "Alias of --nodewright")
	cmd.Flags().Lookup("skyhook").Hidden = true
	_ = cmd.RegisterFlagCompletionFunc("nodewright", s.CompleteNodeWrights) // the flag exists
}

// MaintenanceName parses maintenance/NAME, with the spellings of the kind that kubectl accepts.
func MaintenanceName(arg string) (name string, found bool) {
	kind, name, found := strings.Cut(arg, "/")
	return name, found && slices.Contains([]string{"maintenance", "maintenances"}, strings.TrimSuffix(strings.ToLower(kind), ".fettle.dev"))
}

// MatchNames returns the names of the nodes that match the patterns and the selector, of which there must be one.
func MatchNames(nodes []Node, patterns []string, selector labels.Selector) ([]string, error) {
	nodes, err := MatchNodes(nodes, patterns)
	if err != nil {
		return nil, err
	}
	if nodes = slices.DeleteFunc(nodes, func(n Node) bool { return !selector.Matches(labels.Set(n.Labels)) }); len(nodes) == 0 {
		return nil, fmt.Errorf("no node has the labels %s; compare them with: kubectl get nodes --show-labels", selector)
	}
	return Names(nodes), nil
}
