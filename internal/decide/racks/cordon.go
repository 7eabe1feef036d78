package racks

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// CordonAnnotation has the Reason of a node that Fettle keeps cordoned only because of its rack.
const CordonAnnotation = "fettle.dev/rack-cordon"

// Reason is why a node stays cordoned for its rack, or empty.
type Reason string

// InProgress means that work runs on other nodes of the rack.
const InProgress Reason = "InProgress"

const otherVersionPrefix = "OtherVersion:"

// OtherVersion means that the node has other versions of a NodeWright's packages than most of its rack.
func OtherVersion(nodeWright string) Reason { return Reason(otherVersionPrefix + nodeWright) }

// ReasonOf returns the recorded reason of a node.
func ReasonOf(node *corev1.Node) Reason { return Reason(node.Annotations[CordonAnnotation]) }

// NodeWright returns the argument of OtherVersion, or "" for another reason.
func (r Reason) NodeWright() string {
	_, name, _ := strings.Cut(string(r), otherVersionPrefix)
	return name
}

// Describe completes the sentence "The cordon is".
func (r Reason) Describe() string {
	if name := r.NodeWright(); name != "" {
		return "kept until the node and its rack have the same version of NodeWright " + name
	}
	return "kept until the work on the rest of the rack has ended"
}

// Cordon is what its rack requires of a node. The zero value requires nothing.
type Cordon struct {
	// Reason keeps a cordon of Fettle's.
	Reason Reason
	// Closes is true if the node must be cordoned even if it has none.
	Closes bool
}
