package view

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/harm"
)

// failuresKey is the key of the JSON in the ConfigMap.
const failuresKey = "failures.json"

// FailuresName returns the name of a NodeWright's ConfigMap. No package has it, because its last part is not a version.
func FailuresName(nodeWright string) string { return ConfigName(nodeWright, "rollout", "failures") }

// FailuresIn returns the record in a ConfigMap, which may be nil. It is empty if it is malformed. Of a record about other packages,
// only the damaged nodes and the halts remain.
func FailuresIn(stored *corev1.ConfigMap, w *NodeWright) harm.Failures {
	f := decodeFailures(stored)
	if f.Packages != w.PackagesHash {
		return harm.Failures{Harm: f.Harm.AfterEdit(nil, w.HarmSpec(), nil)}
	}
	return f
}

// HaltedIn returns the harm.Damage.Halted in a ConfigMap, which may be nil.
func HaltedIn(stored *corev1.ConfigMap) []harm.Content { return decodeFailures(stored).Harm.Halted }

func decodeFailures(stored *corev1.ConfigMap) (f harm.Failures) {
	if stored == nil || json.Unmarshal([]byte(stored.Data[failuresKey]), &f) != nil {
		return harm.Failures{}
	}
	return f
}

// FailuresData returns the content of the ConfigMap, or nil if there is nothing to remember.
func FailuresData(f harm.Failures) map[string]string {
	if len(f.Batches) == 0 && len(f.Lost) == 0 && len(f.Exposed) == 0 && len(f.Gate.Objects) == 0 && f.Harm.IsZero() {
		return nil
	}
	return map[string]string{failuresKey: string(MustMarshal(f))}
}
