package nodemeta

import (
	"encoding/json"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// BaselineAnnotation has a Baseline by NodeWright name, as JSON.
const BaselineAnnotation = "fettle.dev/health-before"

// Baseline is the node's health before work that has not passed the health gate. See planner.NodeSummary.
type Baseline struct {
	// Unverified is set if the work has failed or was withdrawn, and Backup while it is in progress.
	Unverified []fettlev1alpha1.ConditionBefore `json:"unverified,omitempty"`
	Backup     []fettlev1alpha1.ConditionBefore `json:"backup,omitempty"`
	// Versions identifies the package versions of that work.
	Versions string `json:"versions,omitempty"`
}

// Baselines returns the content of BaselineAnnotation. It returns nil if that is missing or malformed.
func Baselines(node *corev1.Node) (all map[string]Baseline) {
	stored := node.Annotations[BaselineAnnotation]
	if stored == "" || json.Unmarshal([]byte(stored), &all) != nil {
		return nil
	}
	return all
}

// keepsFailedCordon reports whether a NodeWright that has cordoned the node has unverified work on it.
func keepsFailedCordon(node *corev1.Node) bool {
	if !strings.Contains(node.Annotations[BaselineAnnotation], `"unverified"`) { // every planning pass asks, and parsing is slow
		return false
	}
	for nodeWright, b := range Baselines(node) {
		if len(b.Unverified) > 0 && Cordoned(node, nodeWright) {
			return true
		}
	}
	return false
}

// recordBaselines updates BaselineAnnotation for the NodeWrights that want names.
func (d *decisionBuilder) recordBaselines(want Desired) {
	all := map[string]Baseline{}
	maps.Copy(all, Baselines(d.node))
	for _, name := range want.Gone {
		delete(all, name)
	}
	for _, w := range want.NodeWrights {
		delete(all, w.Name)
		if len(w.Baseline.Unverified)+len(w.Baseline.Backup) > 0 {
			all[w.Name] = w.Baseline
		}
	}
	var text []byte
	if len(all) > 0 {
		text, _ = json.Marshal(all) // API types always encode
	}
	d.annotate(BaselineAnnotation, string(text))
}
