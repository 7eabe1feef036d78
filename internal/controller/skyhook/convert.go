package skyhook

import (
	"cmp"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// specOf returns a copy of an object's spec without what only the legacy schemas accept.
func specOf(object *unstructured.Unstructured) map[string]any {
	spec, _, _ := unstructured.NestedMap(object.Object, "spec") // the schemas require an object
	if spec == nil {
		return map[string]any{}
	}
	delete(spec, "pause") // see annotationsOf
	// The operator's own updates store these fields even if the user did not set them.
	for _, key := range []string{"interruptionBudget", "nodeSelectors", "podNonInterruptLabels"} {
		if value, is := spec[key].(map[string]any); is && len(value) == 0 {
			delete(spec, key)
		}
	}
	packages, _ := spec["packages"].(map[string]any)
	for name, value := range packages {
		if p, is := value.(map[string]any); is {
			convertPackage(name, p)
		}
	}
	return spec
}

// convertPackage removes a name that repeats the package's key, a tag that repeats its version, and resources that are all zero.
func convertPackage(name string, p map[string]any) {
	if p["name"] == name {
		delete(p, "name")
	}
	version, _ := p["version"].(string)
	if image, is := p["image"].(string); is {
		p["image"] = strings.TrimSuffix(image, ":"+version)
	}
	resources, is := p["resources"].(map[string]any)
	for _, amount := range resources {
		if amount != "0" && amount != int64(0) {
			return
		}
	}
	if is {
		delete(p, "resources")
	}
}

// annotationsOf returns the annotations of a source that its target gets: pause, disable and Fettle's settings.
//
// Other annotations and all labels are left out. Deployment tools track their objects with them, and would delete a target that is
// not in their manifests, which can uninstall packages.
func annotationsOf(source *unstructured.Unstructured) map[string]string {
	all := source.GetAnnotations()
	kept := map[string]string{}
	for key, value := range all {
		if strings.HasPrefix(key, "fettle.dev/") && key != recordAnnotation {
			kept[key] = value
		}
	}
	kept[nodewrightv1alpha1.PauseAnnotation] = cmp.Or(all[nodewrightv1alpha1.PauseAnnotation], all[nodewrightv1alpha1.LegacyPauseAnnotation])
	kept[nodewrightv1alpha1.DisableAnnotation] = cmp.Or(all[nodewrightv1alpha1.DisableAnnotation], all[nodewrightv1alpha1.LegacyDisableAnnotation])
	if inSpec, _, _ := unstructured.NestedBool(source.Object, "spec", "pause"); inSpec || nodewrightv1alpha1.IsPaused(all) {
		kept[nodewrightv1alpha1.PauseAnnotation] = annotationTrue
	}
	if nodewrightv1alpha1.IsDisabled(all) {
		kept[nodewrightv1alpha1.DisableAnnotation] = annotationTrue
	}
	maps.DeleteFunc(kept, func(_, value string) bool { return value == "" })
	return kept
}

const annotationTrue = "true"

// priorityOf returns the priority of a Skyhook. All DeploymentPolicies have the default.
func priorityOf(source *unstructured.Unstructured) int64 {
	priority, _, _ := unstructured.NestedInt64(source.Object, "spec", "priority")
	return cmp.Or(priority, int64(nodewrightv1alpha1.DefaultPriority))
}
