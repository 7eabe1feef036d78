package status

import (
	"encoding/json"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const (
	// maxListedNodes is the maximum number of nodes in a list in the status.
	maxListedNodes = 100
	// maxObjectBytes is the size up to which node lists may grow a NodeWright. It excludes managedFields, so that the
	// lists do not depend on them; they fit into the remainder of 64 KiB. A NodeWright that is larger without the lists
	// still gets minListBytes for them.
	maxObjectBytes = 56 << 10
	minListBytes   = 4 << 10
)

// displayOrder is the order in which nodes are listed, with the most relevant statuses first.
var displayOrder = []nodewrightv1alpha1.Status{
	nodewrightv1alpha1.StatusErroring, nodewrightv1alpha1.StatusBlocked, nodewrightv1alpha1.StatusInProgress, nodewrightv1alpha1.StatusUnknown,
	nodewrightv1alpha1.StatusWaiting, nodewrightv1alpha1.StatusPaused, nodewrightv1alpha1.StatusDisabled, nodewrightv1alpha1.StatusComplete,
}

// sample fills the node lists of the status, as far as the size limit allows.
func (t *NodeCounter) sample(nw *nodewrightv1alpha1.NodeWright, s *nodewrightv1alpha1.NodeWrightStatus) {
	limit := max(maxObjectBytes-objectSize(nw, s), minListBytes)
	s.NodeStatus = map[string]nodewrightv1alpha1.Status{}
	statuses := limit / 4
	t.each(withStatus, func(name string, n *Node) bool {
		statuses -= len(name) + len(n.Status()) + len(`"":"",`)
		if statuses >= 0 {
			s.NodeStatus[name] = n.Status()
		}
		return statuses >= 0 && len(s.NodeStatus) < maxListedNodes
	})
	s.NodeState = map[string]nodewrightv1alpha1.NodeState{}
	states := limit - limit/4
	t.each(started, func(name string, n *Node) bool {
		states -= nodeStateSize(name, n.Summary.Packages)
		if states >= 0 {
			s.NodeState[name] = n.Summary.Packages
		}
		return states >= 0 && len(s.NodeState) < maxListedNodes
	})
}

// each visits the nodes in all groups of a kind, in display order, until visit returns false.
func (t *NodeCounter) each(kind string, visit func(string, *Node) bool) {
	for _, status := range displayOrder {
		for _, name := range t.group(kind, string(status)) {
			if n := t.nodes[name]; !visit(name, &n) {
				return
			}
		}
	}
}

// objectSize returns the size of a NodeWright with status s, which has no node lists yet.
func objectSize(nw *nodewrightv1alpha1.NodeWright, s *nodewrightv1alpha1.NodeWrightStatus) int {
	bare := *nw
	bare.Status, bare.ManagedFields, bare.ResourceVersion = *s, nil, ""
	text, err := json.Marshal(&bare)
	if err != nil {
		return maxObjectBytes
	}
	return len(text)
}

// nodeStateSize returns an upper limit for the encoded size of a node's state.
func nodeStateSize(node string, state nodewrightv1alpha1.NodeState) int {
	const frame = len(`"|":{"name":"","version":"","image":"","containerSHA":"","stage":"","state":"","restarts":2147483647,"interruptPending":true},`)
	total := len(node) + len(`"":{},`)
	for _, p := range state {
		total += frame + 2*(len(p.Name)+len(p.Version)) + len(p.Image) + len(p.ContainerSHA) + len(p.Stage) + len(p.State)
	}
	return total
}
