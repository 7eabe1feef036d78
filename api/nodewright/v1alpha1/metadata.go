package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
)

// Prefix of the labels, annotations and conditions of this group.
const Prefix = "nodewright.nvidia.com/"

const (
	// SchemaAnnotation marks the CRDs of this group as Fettle's. Its value is Schema. A kubebuilder marker on the types sets it.
	SchemaAnnotation = "fettle.dev/schema"
	// Schema increases with each schema change that older controllers cannot handle.
	Schema = "1"
)

const (
	// Finalizer keeps a NodeWright until its packages are uninstalled and its cordons are removed.
	Finalizer = Prefix + "nodewright"
	// PauseAnnotation with the value "true" pauses a NodeWright and all later ones.
	PauseAnnotation = Prefix + "pause"
	// DisableAnnotation on a NodeWright with the value "true" skips it.
	DisableAnnotation = Prefix + "disable"
	// IgnoreLabel with exactly the value "true" excludes a Node from all work.
	IgnoreLabel = Prefix + "ignore"
	// StatusLabel on a Node has its Status over all NodeWrights that select it.
	StatusLabel = Prefix + "status"
	// BootstrappedLabel with the value "true" marks a Node whose StatusLabel has been complete. It is never removed.
	BootstrappedLabel = Prefix + "bootstrapped"
	// BootstrappedAtAnnotation is the time at which a Node got BootstrappedLabel, in the format of RFC 3339.
	BootstrappedAtAnnotation = Prefix + "bootstrappedAt"
	// MirroredFromAnnotation on an object that was imported from LegacyGroup has the name of its source.
	MirroredFromAnnotation = Prefix + "mirrored-from"
)

// maxKeyed is the maximum length of a name in the keys below. Kubernetes allows 63 characters after the prefix.
const maxKeyed = 63 - len("nodeState_")

// keyed returns a metadata key for a NodeWright. A long name is truncated and gets a hash suffix.
func keyed(key, nodeWright string) string {
	if len(nodeWright) > maxKeyed {
		sum := sha256.Sum256([]byte(nodeWright))
		hash := "-" + hex.EncodeToString(sum[:4])
		nodeWright = nodeWright[:maxKeyed-len(hash)] + hash
	}
	return Prefix + key + "_" + nodeWright
}

// NodeStateAnnotation returns the Node annotation that mirrors the package states of a NodeWright.
func NodeStateAnnotation(nodeWright string) string { return keyed("nodeState", nodeWright) }

// StatusKey returns the Node annotation and label that mirror the node's Status for a NodeWright.
func StatusKey(nodeWright string) string { return keyed("status", nodeWright) }

// VersionAnnotation returns the Node annotation with the version of the controller that last wrote NodeStateAnnotation.
func VersionAnnotation(nodeWright string) string { return keyed("version", nodeWright) }

// CordonAnnotation returns the Node annotation that marks a node as cordoned for a NodeWright.
func CordonAnnotation(nodeWright string) string { return keyed("cordon", nodeWright) }
