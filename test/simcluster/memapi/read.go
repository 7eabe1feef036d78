package memapi

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

var metadataKind = metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata")

// query says which objects a read wants, and in which form.
type query struct {
	namespace string
	labels    labels.Selector
	fields    fields.Selector
	as        schema.GroupVersionKind // the kind of the objects, or metadataKind
	format    format
}

func (a *API) parseQuery(c *collection, raw *http.Request) (query, error) {
	byLabel, err := labels.Parse(raw.URL.Query().Get("labelSelector"))
	if err != nil {
		return query{}, apierrors.NewBadRequest(err.Error())
	}
	byField, err := fields.ParseSelector(raw.URL.Query().Get("fieldSelector"))
	if err != nil {
		return query{}, apierrors.NewBadRequest(err.Error())
	}
	for _, r := range byField.Requirements() {
		if !fieldsOf(a.newObject(c.kind)).Has(r.Field) {
			return query{}, apierrors.NewBadRequest(fmt.Sprintf("cannot select %s by %s: add the field to memapi.fieldsOf", c.Kind, r.Field))
		}
	}
	q := query{namespace: a.current.Namespace, labels: byLabel, fields: byField, as: c.GroupVersionKind, format: a.format}
	if strings.Contains(raw.Header.Get("Accept"), "as="+metadataKind.Kind) {
		q.as = metadataKind
	}
	return q, nil
}

func fieldsOf(object client.Object) fields.Set {
	set := fields.Set{"metadata.name": object.GetName(), "metadata.namespace": object.GetNamespace()}
	switch o := object.(type) {
	case *corev1.Pod:
		set["spec.nodeName"] = o.Spec.NodeName
		set["status.phase"] = string(o.Status.Phase)
	case *fettlev1alpha1.Maintenance:
		set["spec.nodeName"] = o.Spec.NodeName
	}
	return set
}

// matches reports whether the query selects s, which may be nil.
func (q query) matches(s *stored) bool {
	if s == nil || q.namespace != "" && q.namespace != s.object.GetNamespace() {
		return false
	}
	return q.labels.Matches(labels.Set(s.object.GetLabels())) && (q.fields.Empty() || q.fields.Matches(fieldsOf(s.object)))
}

func (q query) render(s *stored) []byte {
	if q.as != metadataKind {
		return s.in(q.format)
	}
	partial := apimeta.AsPartialObjectMetadata(s.object)
	partial.SetGroupVersionKind(metadataKind)
	return encode(partial)
}

// items returns the selected objects, sorted by namespace and name.
func (q query) items(c *collection) [][]byte {
	var keys []client.ObjectKey
	node, oneNode := q.fields.RequiresExactMatch("spec.nodeName")
	for key, s := range c.objects {
		if pod, is := s.object.(*corev1.Pod); is && oneNode && pod.Spec.NodeName != node { // drains poll, and matches is slow
			continue
		}
		if q.matches(s) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b client.ObjectKey) int { return strings.Compare(a.String(), b.String()) })
	var items [][]byte
	for _, key := range keys {
		items = append(items, q.render(c.objects[key]))
	}
	return items
}

// read serves the current get or list.
func (a *API) read(c *collection, raw *http.Request) ([]byte, error) {
	q, err := a.parseQuery(c, raw)
	if err != nil {
		return nil, err
	}
	if a.current.Verb == "list" {
		const list = `{"apiVersion":%q,"kind":"%sList","metadata":{"resourceVersion":"%d"},"items":[%s]}`
		return fmt.Appendf(nil, list, q.as.GroupVersion(), q.as.Kind, a.version, bytes.Join(q.items(c), []byte(","))), nil
	}
	s, err := c.get(a.current.Namespace, a.current.Name)
	if err != nil {
		return nil, err
	}
	return q.render(s), nil
}

// Stored returns all objects of one Go type, sorted by name. It is much cheaper than a list. The objects must not be modified.
func Stored[T client.Object](a *API) []T {
	a.mu.Lock()
	defer a.mu.Unlock()
	var all []T
	for _, c := range a.collections {
		for _, s := range c.objects {
			object, is := s.object.(T)
			if !is {
				break
			}
			all = append(all, object)
		}
	}
	slices.SortFunc(all, func(a, b T) int { return strings.Compare(a.GetName(), b.GetName()) })
	return all
}
