package nodewriter

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller/intern"
)

var resourceLists intern.Table[corev1.ResourceList]

// internResources returns an equal list that other nodes may share.
func internResources(list corev1.ResourceList) corev1.ResourceList {
	if len(list) == 0 {
		return list
	}
	entries := make([]string, 0, len(list))
	for name, quantity := range list {
		entries = append(entries, string(name)+"="+quantity.String())
	}
	slices.Sort(entries)
	return resourceLists.Share(strings.Join(entries, ","), list)
}
