package simulation

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func (w *world) parse(manifest string) *unstructured.Unstructured {
	w.t.Helper()
	object := &unstructured.Unstructured{}
	must.NoError(w.t, yaml.Unmarshal([]byte(manifest), object))
	if typed, err := w.Scheme().New(object.GroupVersionKind()); err == nil {
		must.NoError(w.t, yaml.UnmarshalStrict([]byte(manifest), typed)) // the API would drop a misspelled field
	}
	return object
}

// create creates an object from YAML, unless it exists.
func (w *world) create(manifest string) {
	w.t.Helper()
	must.NoError(w.t, client.IgnoreAlreadyExists(w.Create(w.t.Context(), w.parse(manifest))))
}

// patch applies a merge patch in YAML, unless the object is gone.
func (w *world) patch(object client.Object, format string, args ...any) {
	w.t.Helper()
	must.NoError(w.t, client.IgnoreNotFound(w.Patch(w.t.Context(), clone(object), w.mergePatch(format, args...))))
}

func (w *world) mergePatch(format string, args ...any) client.Patch {
	w.t.Helper()
	patch, err := yaml.YAMLToJSON(fmt.Appendf(nil, format, args...))
	must.NoError(w.t, err)
	return client.RawPatch(types.MergePatchType, patch)
}

func (w *world) remove(object client.Object, options ...client.DeleteOption) {
	w.t.Helper()
	must.NoError(w.t, client.IgnoreNotFound(w.Delete(w.t.Context(), clone(object), options...)))
}

// erase deletes an object at once, despite its finalizers.
func (w *world) erase(object client.Object) {
	w.t.Helper()
	w.patch(object, "metadata: {finalizers: null}")
	w.remove(object, client.GracePeriodSeconds(0))
}

func clone(object client.Object) client.Object { return object.DeepCopyObject().(client.Object) }

func (w *world) nodes() []*corev1.Node { return memapi.Stored[*corev1.Node](w.API) }

func (w *world) maintenances() []*fettlev1alpha1.Maintenance {
	return memapi.Stored[*fettlev1alpha1.Maintenance](w.API)
}

func (w *world) node(m *machine) *corev1.Node {
	nodes := w.nodes()
	return nodes[slices.IndexFunc(nodes, func(n *corev1.Node) bool { return n.Name == m.name })]
}

// label sets a label of a node. The value is YAML, so null removes it.
func (w *world) label(m *machine, key, value string) {
	w.checker.Note(m.name, "label %s=%s", key, value)
	w.patch(w.node(m), "metadata: {labels: {%s: %s}}", key, value)
}

func (w *world) taint(m *machine, key string, present bool) {
	w.checker.Note(m.name, "taint %s: %t", key, present)
	taints := slices.DeleteFunc(slices.Clone(w.node(m).Spec.Taints), func(t corev1.Taint) bool { return t.Key == key })
	if present {
		taints = append(taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
	}
	text, err := json.Marshal(taints)
	must.NoError(w.t, err)
	w.patch(w.node(m), "spec: {taints: %s}", text)
}

// dump returns all objects as JSON, one per line.
func (w *world) dump() (text string) {
	for _, object := range memapi.Stored[client.Object](w.API) {
		line, err := json.Marshal(object)
		must.NoError(w.t, err)
		text += "\n" + string(line)
	}
	return text
}
