package inspect

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// selection is the choice of nodes of a command that only reads. Without one, the command is about all nodes.
type selection struct {
	patterns []string
	labels   string
	selector labels.Selector
	all      bool
}

func (sel *selection) addFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&sel.labels, "selector", "l", "", "Select nodes by labels, such as pool=gpu")
}

func (sel *selection) parse(args []string) (err error) {
	sel.patterns = args
	sel.labels = strings.TrimSpace(sel.labels)
	switch {
	case len(args) > 0 && sel.labels != "":
		return session.Usagef("select the nodes in only one way: by name, or with -l")
	case sel.all && !sel.isEmpty():
		return session.Usagef("--all selects all nodes; leave it out to select some")
	case slices.ContainsFunc(args, func(arg string) bool { return strings.TrimSpace(arg) == "" }):
		return session.Usagef(`"" is not the name of a node`)
	}
	if sel.selector, err = labels.Parse(sel.labels); err != nil {
		return session.Usagef("--selector: %v", err)
	}
	return nil
}

func (sel *selection) isEmpty() bool { return len(sel.patterns) == 0 && sel.labels == "" }

// onlyName returns the node if the only argument is a name, and otherwise "". The command then need not read the other nodes.
func (sel *selection) onlyName() string {
	if len(sel.patterns) != 1 {
		return ""
	}
	name, _ := optionalNode(sel.patterns) // anything else is a pattern
	return name
}

// match returns the selected nodes. Patterns also find a deleted Node that still has Maintenances.
func (sel *selection) match(o *fleet.Objects) (sets.Set[string], error) {
	nodes := make([]operate.Node, len(o.Nodes))
	for i := range o.Nodes {
		nodes[i].ObjectMeta = o.Nodes[i].ObjectMeta
	}
	if sel.labels == "" {
		for name := range sets.KeySet(fleet.History(o.Maintenances)).Delete(operate.Names(nodes)...) {
			var deleted operate.Node
			deleted.Name = name
			nodes = append(nodes, deleted)
		}
	}
	names, err := operate.MatchNames(nodes, sel.patterns, sel.selector)
	return sets.New(names...), err
}
