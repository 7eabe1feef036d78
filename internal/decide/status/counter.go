package status

import (
	"maps"
	"slices"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// Node is the state of one node that a NodeWright selects.
type Node struct {
	// Summary is the state of the NodeWright on the node. Its Packages map is read-only.
	Summary planner.NodeSummary
	// Wait is the reason that the node waits, from the last call to Admit.
	Wait planner.Wait
	// Compartment is the node's current compartment.
	Compartment string
	// Taint is the taint that blocks the node's admission, or empty.
	Taint string
	// Ignored is true if the node has the ignore label.
	Ignored bool
	// IgnoreMistyped is true if the node has the ignore label with a value that has no effect, such as "True".
	IgnoreMistyped bool
	// Protected is true if the node runs pods that must finish before a drain, whether or not it is admitted.
	Protected bool
	// Obstacle is the reason that the node's plan cannot be written although the node is next, or the zero value.
	Obstacle Obstacle
	// Since is when the current phase started, or zero if that was not observed.
	Since time.Time
	// Malformed is true if the state that another controller recorded on the node cannot be parsed.
	Malformed bool
}

// Obstacle is the reason that a plan cannot be written (Unsealed, TooLarge or Denied), with a message.
type Obstacle struct{ Reason, Message string }

// Status returns the user-visible status of the node.
func (n *Node) Status() nodewrightv1alpha1.Status {
	s := &n.Summary
	switch {
	case s.State == planner.Complete:
		return nodewrightv1alpha1.StatusComplete
	case n.Ignored, s.Skipped(), s.State == planner.Working && s.Silent, s.State == planner.Idle && n.Obstacle.Reason != "":
		return nodewrightv1alpha1.StatusBlocked
	case s.State == planner.Idle && n.Wait != planner.Wait{}:
		return n.Wait.Status()
	case s.Status != "":
		return s.Status
	}
	return nodewrightv1alpha1.StatusWaiting
}

// stall returns the reason and message if the node is skipped, or if its work waits for something outside of Fettle.
func (n *Node) stall() (reason, message string) {
	switch s := &n.Summary; {
	case s.State == planner.Idle && s.Unable != planner.Wait{} && !n.Ignored:
		return string(s.Unable.Reason), s.Unable.Message()
	case s.State != planner.Working:
	case s.Silent:
		return planner.AgentSilent, "the agent stopped reporting during the work; the node keeps its slot until the agent is back or the node is labelled " + nodewrightv1alpha1.IgnoreLabel + "=true"
	case s.Unable.Reason == planner.HostWorkUnavailable:
		return string(s.Unable.Reason), s.Unable.Detail
	case s.Reason == nodewright.RebootInhibited, s.Reason == nodewright.ImagePullFailed:
		return s.Reason, s.Message
	}
	return "", ""
}

func (n *Node) equal(other *Node) bool {
	return n.Summary.State == other.Summary.State && n.Summary.Phase == other.Summary.Phase && n.Summary.Status == other.Summary.Status &&
		n.Summary.Reason == other.Summary.Reason && n.Summary.Message == other.Summary.Message &&
		n.Summary.Unable == other.Summary.Unable && n.Summary.Silent == other.Summary.Silent &&
		n.Wait == other.Wait && n.Compartment == other.Compartment && n.Taint == other.Taint && n.Ignored == other.Ignored && n.IgnoreMistyped == other.IgnoreMistyped &&
		n.Protected == other.Protected && n.Obstacle == other.Obstacle && n.Malformed == other.Malformed &&
		slices.Equal(n.Summary.Blocked, other.Summary.Blocked) && maps.Equal(n.Summary.Packages, other.Summary.Packages)
}

// keys returns the groups that the node belongs to.
func (n *Node) keys() []groupKey {
	status := string(n.Status())
	keys := []groupKey{{kind: withStatus, value: status}}
	add := func(is bool, k groupKey) {
		if is {
			keys = append(keys, k)
		}
	}
	s := &n.Summary
	add(len(s.Packages) > 0, groupKey{kind: started, value: status})
	if s.Skipped() { // its taints, its pods and its agent delay nothing
		return append(keys, groupKey{kind: skipped}, groupKey{kind: leftOut})
	}
	add(s.State == planner.Failed, groupKey{kind: failedIn, value: n.Compartment})
	add(s.State == planner.Failed, groupKey{kind: failedAnywhere})
	add(s.Silent, groupKey{kind: silent})
	add(s.Reason == planner.AwaitsHealth, groupKey{kind: gated})
	stall, _ := n.stall()
	add(stall != "", groupKey{kind: stalled, value: stall})
	add(n.Ignored, groupKey{kind: ignored})
	add(n.Ignored && s.State != planner.Complete, groupKey{kind: leftOut})
	add(n.IgnoreMistyped, groupKey{kind: mistyped})
	add(n.Taint != "" && s.State == planner.Idle, groupKey{kind: tainted, value: n.Taint})
	held := s.Reason == planner.NonInterruptPodsRunning || s.Reason == planner.NonInterruptTimeout && !s.Released
	add(held || n.Protected && s.State == planner.Idle, groupKey{kind: protected})
	add(n.Wait.Reason != "", groupKey{waiting, string(n.Wait.Reason), n.Wait.Detail})
	guard := s.Guard()
	add(guard.Reason != "" && guard != n.Wait, groupKey{waiting, string(guard.Reason), guard.Detail})
	add(s.Reason == planner.Draining || s.Reason == planner.VolumeAttached, groupKey{kind: leaving})
	add(n.Obstacle.Reason != "", groupKey{kind: obstructed, value: n.Obstacle.Reason})
	add(n.Malformed, groupKey{kind: malformed})
	add(held, groupKey{kind: drainBlocked, value: planner.NonInterruptPodsRunning})
	for _, reason := range s.Blocked {
		add(!held, groupKey{kind: drainBlocked, value: reason})
	}
	for _, p := range s.Packages {
		switch p.Stage {
		case "uninstall", "uninstall-interrupt":
			add(p.State == nodewrightv1alpha1.StateErroring, groupKey{kind: uninstallFailed})
			add(p.State != nodewrightv1alpha1.StateErroring, groupKey{kind: uninstalling})
		case "apply", "upgrade":
			add(p.State == "in_progress", groupKey{kind: applying, value: p.Name + " " + p.Version})
		}
	}
	return keys
}

// Package is a version of a package.
type Package struct{ Name, Version string }

// PackageCounts counts the nodes that have state for a package.
type PackageCounts struct {
	States map[nodewrightv1alpha1.State]int
	Stages map[nodewrightv1alpha1.Stage]int
	// Restarts is the sum over all nodes.
	Restarts int
}

// CompartmentCounts counts the nodes of a compartment.
type CompartmentCounts struct{ Nodes, InProgress, Complete, Failed int }

// NodeCounter aggregates the node states of one NodeWright. It is not safe for concurrent use.
type NodeCounter struct {
	nodes        map[string]Node
	groups       groups
	packages     map[Package]*PackageCounts
	compartments map[string]*CompartmentCounts
}

// NewNodeCounter returns an empty NodeCounter.
func NewNodeCounter() *NodeCounter {
	return &NodeCounter{nodes: map[string]Node{}, groups: groups{}, packages: map[Package]*PackageCounts{}, compartments: map[string]*CompartmentCounts{}}
}

// Set adds or updates a node, and reports whether anything changed.
func (t *NodeCounter) Set(n Node) bool {
	was, known := t.nodes[n.Summary.Node]
	if known && was.equal(&n) {
		return false
	}
	if known {
		t.count(&was, -1)
	}
	t.nodes[n.Summary.Node] = n
	t.count(&n, 1)
	return true
}

// Remove drops a node that was deleted or is no longer selected, and reports whether it was present.
func (t *NodeCounter) Remove(node string) bool {
	was, known := t.nodes[node]
	if known {
		t.count(&was, -1)
		delete(t.nodes, node)
	}
	return known
}

// Node returns the stored state of a node.
func (t *NodeCounter) Node(name string) (Node, bool) {
	n, known := t.nodes[name]
	return n, known
}

// Len returns the number of nodes.
func (t *NodeCounter) Len() int { return len(t.nodes) }

// Names returns the names of all nodes, in no particular order.
func (t *NodeCounter) Names() []string { return slices.Collect(maps.Keys(t.nodes)) }

func (t *NodeCounter) count(n *Node, by int) {
	for _, k := range n.keys() {
		if by > 0 {
			t.groups.add(k, n.Summary.Node)
		} else {
			t.groups.remove(k, n.Summary.Node)
		}
	}
	c := t.compartments[n.Compartment]
	if c == nil {
		c = &CompartmentCounts{}
		t.compartments[n.Compartment] = c
	}
	c.Nodes += by
	switch n.Summary.State {
	case planner.Complete:
		c.Complete += by
	case planner.Failed:
		c.Failed += by
	case planner.Working:
		c.InProgress += by
	case planner.Idle:
	}
	if c.Nodes == 0 {
		delete(t.compartments, n.Compartment)
	}
	for _, p := range n.Summary.Packages {
		t.countPackage(p, by)
	}
}

func (t *NodeCounter) countPackage(p nodewrightv1alpha1.PackageStatus, by int) {
	id := Package{p.Name, p.Version}
	counts := t.packages[id]
	if counts == nil {
		counts = &PackageCounts{States: map[nodewrightv1alpha1.State]int{}, Stages: map[nodewrightv1alpha1.Stage]int{}}
		t.packages[id] = counts
	}
	counts.States[p.State] += by
	counts.Stages[p.Stage] += by
	counts.Restarts += by * int(p.Restarts)
	if counts.States[p.State] == 0 {
		delete(counts.States, p.State)
	}
	if counts.Stages[p.Stage] == 0 {
		delete(counts.Stages, p.Stage)
	}
	if len(counts.States) == 0 {
		delete(t.packages, id)
	}
}

// group returns the node names of a group.
func (t *NodeCounter) group(kind, of string) []string {
	return t.groups[groupKey{kind: kind, value: of}]
}

// total returns the number of nodes with a status.
func (t *NodeCounter) total(s nodewrightv1alpha1.Status) int {
	return len(t.group(withStatus, string(s)))
}

// unfinished returns the number of nodes with a status that keep the rollout from being complete.
func (t *NodeCounter) unfinished(s nodewrightv1alpha1.Status) int {
	switch s {
	case nodewrightv1alpha1.StatusComplete:
		return 0
	case nodewrightv1alpha1.StatusBlocked:
		return t.total(s) - len(t.group(skipped, ""))
	default:
		return t.total(s)
	}
}

// allFinished reports whether every node is complete or skipped.
func (t *NodeCounter) allFinished() bool {
	return t.total(nodewrightv1alpha1.StatusComplete)+len(t.group(skipped, "")) == len(t.nodes)
}

// Counts is a snapshot of a NodeCounter, for periodic readers.
type Counts struct {
	Nodes int
	// Statuses counts nodes by status.
	Statuses     map[nodewrightv1alpha1.Status]int
	Packages     map[Package]PackageCounts
	Compartments map[string]CompartmentCounts
	// DrainsBlocked counts nodes by the reason that blocks their drain.
	DrainsBlocked map[string]int
}

// Counts returns a snapshot of the current counts.
func (t *NodeCounter) Counts() Counts {
	c := Counts{Nodes: len(t.nodes), Statuses: map[nodewrightv1alpha1.Status]int{}, Packages: map[Package]PackageCounts{},
		Compartments: map[string]CompartmentCounts{}, DrainsBlocked: map[string]int{}}
	for k, nodes := range t.groups {
		switch k.kind {
		case withStatus:
			c.Statuses[nodewrightv1alpha1.Status(k.value)] = len(nodes)
		case drainBlocked:
			c.DrainsBlocked[k.value] = len(nodes)
		}
	}
	for id, p := range t.packages {
		c.Packages[id] = PackageCounts{States: maps.Clone(p.States), Stages: maps.Clone(p.Stages), Restarts: p.Restarts}
	}
	for name, p := range t.compartments {
		c.Compartments[name] = *p
	}
	return c
}
