// Package racks decides which rack a node belongs to, under disruption.wholeRacks of the FleetPolicy. The controller records the rack
// on the Node, because the label can vanish during a fault or a driver upgrade. It is pure.
package racks

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// Annotation has the last label that named the node's rack, as KEY=VALUE. It is absent without wholeRacks.
const Annotation = "fettle.dev/rack"

// noFabric starts the clique of a GPU that is in no NVLink domain.
const noFabric = "00000000-0000-0000-0000-000000000000"

// Key returns the node label that names racks, or "" if the policy does not ask for whole racks. policy may be nil.
func Key(policy *fettlev1alpha1.DisruptionPolicy) string {
	if policy == nil || !policy.WholeRacks {
		return ""
	}
	return policy.TopologyKey
}

// Of returns the rack that the controller has recorded for a node, or "".
func Of(node *corev1.Node) string {
	_, rack, _ := strings.Cut(node.Annotations[Annotation], "=")
	return rack
}

// ByKey is like Of, but does not wait for the controller's record. key is the result of Key.
func ByKey(node *corev1.Node, key string) string {
	if key == "" {
		return ""
	}
	recordedKey, recorded, _ := strings.Cut(node.Annotations[Annotation], "=")
	if recordedKey != key {
		recorded = ""
	}
	rack := nodelabels.Set(node.Labels).Get(key)
	cluster, cliqueIsZero := strings.CutSuffix(rack, ".0")
	lostClique := cliqueIsZero && strings.HasPrefix(recorded, cluster+".")
	if rack == "" || strings.HasPrefix(rack, noFabric) || lostClique {
		return recorded
	}
	return rack
}

// Record returns the value that Annotation should have, or "" if it should be absent. key is the result of Key.
func Record(node *corev1.Node, key string) string {
	rack := ByKey(node, key)
	if rack == "" {
		return ""
	}
	return key + "=" + rack
}
