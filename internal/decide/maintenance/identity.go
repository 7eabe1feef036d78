package maintenance

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// WithIdentity returns a Maintenance with the creation time of the first object that had its request, and reports whether that was
// another object. All decisions expect its result, which shares memory with m. The UID stays, because writes need it.
func WithIdentity(m *fettlev1alpha1.Maintenance) (_ *fettlev1alpha1.Maintenance, restored bool) {
	r, _ := outlineOf(m)
	if r.UID == m.UID {
		return m, false
	}
	first := *m
	first.CreationTimestamp = r.Created
	return &first, true
}

// firstUID returns the UID that a request had before any restore.
func firstUID(m *fettlev1alpha1.Maintenance) types.UID {
	r, _ := outlineOf(m)
	return r.UID
}

// IsRestored reports whether a Maintenance continues an earlier object.
func IsRestored(m *fettlev1alpha1.Maintenance) bool { return firstUID(m) != m.UID }

// isOwnNode reports whether a Node, which may be nil, is the one that a status is about.
func isOwnNode(s *fettlev1alpha1.MaintenanceStatus, node *corev1.Node) bool {
	return node != nil && node.UID == s.NodeUID
}

// isOtherNode reports whether a Node, which may be nil, has replaced the one that a status is about.
func isOtherNode(s *fettlev1alpha1.MaintenanceStatus, node *corev1.Node) bool {
	if node == nil || s.NodeUID == "" {
		return false
	}
	return node.UID != s.NodeUID
}
