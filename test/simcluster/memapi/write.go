package memapi

import (
	"errors"
	"maps"
	"net/http"
	"reflect"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var success = &metav1.Status{APIVersion: "v1", Kind: "Status", Status: metav1.StatusSuccess}

// write serves the current request, and returns the body of the response.
func (a *API) write(c *collection, raw *http.Request, body []byte) ([]byte, error) {
	r := a.current
	if r.Verb == "deletecollection" || raw.URL.Query().Has("dryRun") {
		return nil, apierrors.NewMethodNotSupported(c.resource().GroupResource(), r.Verb+" "+r.Path)
	}
	patchType := types.PatchType(raw.Header.Get("Content-Type"))
	old, err := c.get(r.Namespace, r.Name)
	creates := r.Verb == "create" || patchType == types.ApplyPatchType && old == nil
	switch {
	case creates && r.Subresource == "":
		return a.create(c, body)
	case err != nil:
		return nil, err
	case r.Subresource == "eviction":
		return a.format.encode(success), a.evict(old, body)
	case r.Verb == "delete":
		var options metav1.DeleteOptions
		if err := unmarshal(body, &options); err != nil && len(body) > 0 {
			return nil, err
		}
		return a.format.encode(success), a.delete(c, old, options)
	case r.Verb == "patch":
		body, err = patch(old, patchType, body, raw.URL.Query().Get("fieldManager")+"/"+r.Subresource)
		if err != nil {
			return nil, apierrors.NewGenericServerResponse(http.StatusUnprocessableEntity, "", schema.GroupResource{}, "", err.Error(), 0, false)
		}
	}
	return a.update(c, old, body)
}

func (a *API) create(c *collection, body []byte) ([]byte, error) {
	if c.schema != nil && c.hasStatus {
		withoutStatus, err := jsonpatch.MergePatch(body, []byte(`{"status":null}`))
		if err != nil {
			return nil, err
		}
		body = withoutStatus
	}
	object, err := a.decode(c.kind, body)
	if err != nil {
		return nil, err
	}
	object.SetNamespace(a.current.Namespace)
	object.SetDeletionTimestamp(nil)
	if object.GetName() == "" && object.GetGenerateName() != "" {
		object.SetName(object.GetGenerateName() + rand.String(5))
	}
	a.current.Name = object.GetName()
	switch {
	case object.GetName() == "":
		return nil, apierrors.NewInvalid(c.GroupKind(), "", nil)
	case object.GetResourceVersion() != "":
		return nil, apierrors.NewBadRequest("a new object must have no resourceVersion")
	case c.objects[client.ObjectKeyFromObject(object)] != nil:
		return nil, apierrors.NewAlreadyExists(c.resource().GroupResource(), object.GetName())
	}
	a.put(c, object)
	if crd, ok := object.(*apiextensionsv1.CustomResourceDefinition); ok {
		k, err := kindOf(crd)
		if err != nil {
			return nil, err
		}
		a.serveKind(k)
	}
	return c.objects[client.ObjectKeyFromObject(object)].in(a.format), nil
}

func (a *API) update(c *collection, old *stored, body []byte) ([]byte, error) {
	object, err := a.decode(c.kind, body)
	if err != nil {
		return nil, err
	}
	object.SetNamespace(a.current.Namespace)
	replaced := object.GetUID() != "" && object.GetUID() != old.object.GetUID()
	unconditional := object.GetResourceVersion() == "" && c.updatesUnconditionally()
	switch {
	case replaced || object.GetResourceVersion() != old.object.GetResourceVersion() && !unconditional:
		return nil, conflict(c, old)
	case a.current.Subresource == "status" && !c.hasStatus:
		return nil, apierrors.NewNotFound(c.resource().GroupResource(), object.GetName())
	case a.current.Subresource == "status":
		object = withStatusOf(old.object, object)
	case c.hasStatus:
		object = withStatusOf(object, old.object)
	}
	object.SetDeletionTimestamp(old.object.GetDeletionTimestamp())
	finalized := object.GetDeletionTimestamp() != nil && len(object.GetFinalizers()) == 0
	if finalized && !inGracePeriod(old.object) {
		a.commit(c, old, nil)
		object.GetObjectKind().SetGroupVersionKind(c.GroupVersionKind)
		return a.format.encode(object), nil
	}
	a.put(c, object)
	return c.objects[client.ObjectKeyFromObject(object)].in(a.format), nil
}

// updatesUnconditionally reports whether an update may leave out the resourceVersion.
func (k kind) updatesUnconditionally() bool {
	return k.Group == corev1.GroupName || k.Group == appsv1.GroupName
}

// withStatusOf returns a copy of an object with the status of another. The copy shares memory with both, apart from the fields of
// its metadata, which may be replaced.
func withStatusOf(object, other client.Object) client.Object {
	if u, ok := object.(*unstructured.Unstructured); ok {
		content := maps.Clone(u.Object)
		content["metadata"] = maps.Clone(content["metadata"].(map[string]any))
		delete(content, "status")
		if status, ok := other.(*unstructured.Unstructured).Object["status"]; ok {
			content["status"] = status
		}
		return &unstructured.Unstructured{Object: content}
	}
	result := reflect.New(reflect.TypeOf(object).Elem())
	result.Elem().Set(reflect.ValueOf(object).Elem())
	result.Elem().FieldByName("Status").Set(reflect.ValueOf(other).Elem().FieldByName("Status"))
	return result.Interface().(client.Object)
}

// patch returns the patched object. A server-side apply is a three-way merge with the manager's previous one, and never conflicts.
func patch(old *stored, patchType types.PatchType, body []byte, manager string) ([]byte, error) {
	switch patchType {
	case types.JSONPatchType:
		operations, err := jsonpatch.DecodePatch(body)
		if err != nil {
			return nil, err
		}
		return operations.Apply(old.json())
	case types.MergePatchType:
		return jsonpatch.MergePatch(old.json(), body)
	case types.ApplyPatchType:
		meta, err := strategicpatch.NewPatchMetaFromStruct(old.object)
		if err != nil {
			return nil, err
		}
		merge, err := strategicpatch.CreateThreeWayMergePatch(old.applied[manager], body, old.json(), meta, true)
		if err != nil {
			return nil, err
		}
		old.applied[manager] = body
		return strategicpatch.StrategicMergePatch(old.json(), merge, old.object)
	default:
		return strategicpatch.StrategicMergePatch(old.json(), body, old.object)
	}
}

func (a *API) delete(c *collection, old *stored, options metav1.DeleteOptions) error {
	if p := options.Preconditions; p != nil {
		replaced := p.UID != nil && *p.UID != old.object.GetUID()
		changed := p.ResourceVersion != nil && *p.ResourceVersion != old.object.GetResourceVersion()
		if replaced || changed {
			return conflict(c, old)
		}
	}
	if _, ok := old.object.(*corev1.Pod); ok {
		a.deletePod(old, options.GracePeriodSeconds)
		return nil
	}
	switch {
	case len(old.object.GetFinalizers()) == 0:
		a.commit(c, old, nil)
	case old.object.GetDeletionTimestamp() == nil:
		object := old.object.DeepCopyObject().(client.Object)
		object.SetDeletionTimestamp(new(metav1.Now().Rfc3339Copy()))
		a.put(c, object)
	}
	return nil
}

func conflict(c *collection, old *stored) error {
	return apierrors.NewConflict(c.resource().GroupResource(), old.object.GetName(), errors.New("a precondition failed"))
}
