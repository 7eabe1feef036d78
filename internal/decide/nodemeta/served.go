package nodemeta

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// FirstServedAnnotation is on a node that Fettle has kept pods off since it joined. Its value is NeverServedValue, and later the time
// at which the node first took pods. A node without it counts as one that has served.
const FirstServedAnnotation = "fettle.dev/first-served"

// StartupTime is how long a node counts as new. If it takes longer to accept its first pods, that is an outage.
const StartupTime = 15 * time.Minute

// NeverServedValue includes the UID, so that the value means nothing on a Node from a backup.
func NeverServedValue(node *corev1.Node) string { return "never:" + string(node.UID) }

// NeverServed reports whether a node is known to have taken no pods since it joined.
func NeverServed(node *corev1.Node) bool {
	value := node.Annotations[FirstServedAnnotation]
	return value != "" && value == NeverServedValue(node)
}

// ServedFrom returns the first whole second in which NeverServed was no longer true, or the zero time.
func ServedFrom(node *corev1.Node) time.Time {
	at, err := time.Parse(time.RFC3339, node.Annotations[FirstServedAnnotation])
	if err != nil {
		return time.Time{}
	}
	return at.Add(time.Second)
}
