package nodewriter

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller/intern"
)

// internLabels returns a copy of labels with shared keys and values.
func internLabels(labels map[string]string) map[string]string {
	if labels == nil {
		return nil
	}
	out := make(map[string]string, len(labels))
	for key, value := range labels {
		out[intern.String(key)] = intern.String(value)
	}
	return out
}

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
