package forecast

import (
	"fmt"
	"maps"
	"slices"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// describe returns the parts of a forecast that do not depend on nodes. before is nil for a new NodeWright.
func describe(before *nodewrightv1alpha1.NodeWright, w *view.NodeWright) Rollout {
	nw := w.Object
	r := Rollout{Name: nw.Name, Rejected: w.StopMessage(), Paused: w.Paused, Disabled: w.Disabled, Batches: []Batch{}, drain: w.Rules}
	if before != nil {
		r.Changes = DiffNodeWrights(before.Spec, nw.Spec)
		for _, key := range []string{nodewrightv1alpha1.PauseAnnotation, nodewrightv1alpha1.DisableAnnotation} {
			if d := (Difference{Field: "metadata.annotations." + key, From: before.Annotations[key], To: nw.Annotations[key]}); d.From != d.To {
				r.Changes = append(r.Changes, d)
			}
		}
		r.Notes = append(lastingEffects(before, nw), nodewright.UpdateWarnings(before, nw)...)
	}
	if nw.DeletionTimestamp != nil {
		r.Notes = append(r.Notes, "the NodeWright is being deleted, so the only work is to uninstall its packages")
	}
	r.Action = actionOf(before != nil, r.Changes)
	return r
}

// lastingEffects describes what stays on the hosts although the new spec no longer has it, and what takes effect late.
func lastingEffects(before, after *nodewrightv1alpha1.NodeWright) (notes []string) {
	for _, name := range slices.Sorted(maps.Keys(before.Spec.Packages)) {
		was := before.Spec.Packages[name]
		is, kept := after.Spec.Packages[name]
		switch {
		case was.Uninstall != nil && was.Uninstall.Apply:
		case !kept:
			notes = append(notes, fmt.Sprintf("package %s is removed from the spec but not uninstalled: its changes stay on the hosts", name))
		case view.IsLowerVersion(is.Version, was.Version):
			notes = append(notes, fmt.Sprintf("package %s: a lower version does not undo %s. No uninstall step runs. %s is applied over it, "+
				"so files, packages and settings that only %[2]s wrote stay on the hosts", name, was.Version, is.Version))
		case is.Version != was.Version:
		case !maps.Equal(is.ConfigMap, was.ConfigMap):
			note := fmt.Sprintf("package %s: the config stage runs again, and undoes the previous configMap only if its steps do", name)
			if before.Status.Status != nodewrightv1alpha1.StatusComplete {
				note += "; the change may wait until all nodes have finished with the previous one"
			}
			notes = append(notes, note)
		case is.Image != was.Image || is.ContainerSHA != was.ContainerSHA || len(diff(is.Env, was.Env)) > 0:
			notes = append(notes, fmt.Sprintf("package %s: a change of image, containerSHA or env repeats no completed stage; that needs a new version or a rerun", name))
		}
	}
	if len(diff(before.Spec.NodeSelectors, after.Spec.NodeSelectors)) > 0 {
		notes = append(notes, "nodes that are no longer selected keep their packages")
	}
	return notes
}
