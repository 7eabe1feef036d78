package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// groupKey identifies a group of nodes. kind is one of the constants below and defines the meaning of value and detail.
type groupKey struct{ kind, value, detail string }

// The kinds of groups.
const (
	withStatus      = "status"       // value is the status
	started         = "started"      // the node has package state; value is the status
	failedIn        = "failed"       // value is the compartment
	ignored         = "ignored"      // the node has the ignore label
	leftOut         = "leftOut"      // the node is ignored or skipped, and is not complete
	skipped         = "skipped"      // the work waits for the end of a quarantine
	mistyped        = "mistyped"     // the ignore label has a value without effect
	tainted         = "tainted"      // value is the taint
	drainBlocked    = "drainBlocked" // value is the reason
	obstructed      = "obstructed"   // the plan cannot be written; value is the reason
	protected       = "protected"    // protected pods must finish before a drain
	waiting         = "waiting"      // value and detail come from the Wait
	malformed       = "malformed"    // the nodeState annotation cannot be parsed
	failedAnywhere  = "failedAnywhere"
	silent          = "silent"  // the agent stopped reporting
	gated           = "gated"   // the node waits for the health gate
	stalled         = "stalled" // value is the reason that Node.stall returns
	leaving         = "leaving"
	uninstalling    = "uninstalling"
	uninstallFailed = "uninstallFailed"
	applying        = "applying" // value is the package
)

// groups holds the sorted node names of each group.
type groups map[groupKey][]string

func (g groups) add(k groupKey, node string) {
	if at, is := slices.BinarySearch(g[k], node); !is {
		g[k] = slices.Insert(g[k], at, node)
	}
}

func (g groups) remove(k groupKey, node string) {
	at, is := slices.BinarySearch(g[k], node)
	switch {
	case !is:
	case len(g[k]) == 1:
		delete(g, k)
	default:
		g[k] = slices.Delete(g[k], at, at+1)
	}
}

// sortedKeys returns the keys of all groups of a kind, in order.
func (g groups) sortedKeys(kind string) []groupKey {
	var keys []groupKey
	for k := range g {
		if k.kind == kind {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b groupKey) int { return cmp.Or(cmp.Compare(a.value, b.value), cmp.Compare(a.detail, b.detail)) })
	return keys
}

// maxNames is the maximum number of node names in a message.
const maxNames = 10

// listNodes returns the node names, or their count if there are too many.
func listNodes(nodes []string) string {
	if len(nodes) > maxNames {
		return fmt.Sprintf("%d nodes", len(nodes))
	}
	return strings.Join(nodes, ", ")
}
