package maintenance

import (
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxEvictedNames is the limit of the CRD.
const maxEvictedNames = 32

// WithEviction returns the evicted pods with one more. It does not modify its argument.
func WithEviction(pods fettlev1alpha1.EvictedPods, namespace, name string) fettlev1alpha1.EvictedPods {
	if slices.Contains(pods.Names, namespace+"/"+name) { // a drain can evict a crashed pod at the same moment
		return pods
	}
	pods.Count++
	if len(pods.Names) < maxEvictedNames {
		pods.Names = append(slices.Clip(pods.Names), namespace+"/"+name)
	}
	return pods
}

// EvictionCause explains to the owner of a pod why a Maintenance drains its node.
func EvictionCause(m *fettlev1alpha1.Maintenance) string {
	why := m.Spec.Reason
	if fault := FaultOf(m); fault != nil {
		why = faults.Describe(fault) + text.Prefixed(" on ", strings.Join(fault.Subjects, ", "))
	}
	return "Maintenance " + m.Name + ": " + why
}
