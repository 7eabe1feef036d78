package memapi

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"
	"uuid"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// historyLength is how many changes of one kind a watch can catch up on.
	historyLength = 1000
	// collectionDelay is how long an object outlives its only owner. The controller must not rely on a fast garbage collector.
	collectionDelay = 30 * time.Second
)

// stored is one version of an object.
type stored struct {
	object client.Object
	// json and protobuf encode the object at their first call.
	json, protobuf func() []byte
	// applied has the last server-side apply of each manager. All versions of the object share it.
	applied map[string][]byte
}

func newStored(object client.Object, applied map[string][]byte) *stored {
	return &stored{
		object: object, applied: applied,
		json:     sync.OnceValue(func() []byte { return asJSON.encode(object) }),
		protobuf: sync.OnceValue(func() []byte { return asProtobuf.encode(object) }),
	}
}

func (s *stored) in(f format) []byte {
	if f == asProtobuf {
		return s.protobuf()
	}
	return s.json()
}

// change is a write as watches see it. before or after may be nil.
type change struct {
	version       int
	before, after *stored
}

// collection has the objects of one kind.
type collection struct {
	kind
	objects   map[client.ObjectKey]*stored
	history   []change
	compacted int // the last version that has left the history
	watches   []*watcher
}

func (c *collection) get(namespace, name string) (*stored, error) {
	if s := c.objects[client.ObjectKey{Namespace: namespace, Name: name}]; s != nil {
		return s, nil
	}
	return nil, apierrors.NewNotFound(c.resource().GroupResource(), name)
}

// put stores an object with the metadata that a server sets, unless that changes nothing. The caller must not use it afterwards.
func (a *API) put(c *collection, object client.Object) {
	object.GetObjectKind().SetGroupVersionKind(c.GroupVersionKind)
	old := c.objects[client.ObjectKeyFromObject(object)]
	object.SetResourceVersion(strconv.Itoa(a.version + 1))
	if old == nil {
		object.SetUID(types.UID(uuid.New().String()))
		object.SetCreationTimestamp(metav1.Now().Rfc3339Copy())
		object.SetGeneration(1)
		a.commit(c, nil, newStored(object, map[string][]byte{}))
		return
	}
	object.SetUID(old.object.GetUID())
	object.SetCreationTimestamp(old.object.GetCreationTimestamp())
	object.SetGeneration(nextGeneration(old.object, object))
	object.SetManagedFields(old.object.GetManagedFields())
	next := newStored(object, old.applied)
	if !bytes.Equal(next.withoutVersion(c.fastestFormat()), old.withoutVersion(c.fastestFormat())) {
		a.commit(c, old, next)
	}
}

func (s *stored) withoutVersion(f format) []byte {
	if f == asJSON { // this is faster than encoding it again
		return bytes.Replace(s.json(), []byte(`"resourceVersion":"`+s.object.GetResourceVersion()+`"`), nil, 1)
	}
	object := s.object.DeepCopyObject().(client.Object)
	object.SetResourceVersion("")
	return f.encode(object)
}

func nextGeneration(old, object client.Object) int64 {
	deletionBegins := old.GetDeletionTimestamp() == nil && object.GetDeletionTimestamp() != nil
	if deletionBegins || !equality.Semantic.DeepEqual(specOf(old), specOf(object)) {
		return old.GetGeneration() + 1
	}
	return old.GetGeneration()
}

func specOf(object client.Object) any {
	if u, ok := object.(*unstructured.Unstructured); ok {
		return u.Object["spec"]
	}
	if spec := reflect.ValueOf(object).Elem().FieldByName("Spec"); spec.IsValid() {
		return spec.Interface()
	}
	return nil
}

// commit makes a change, and notifies the hooks and watches.
func (a *API) commit(c *collection, before, after *stored) {
	a.version++
	write := Write{Request: a.current}
	if before != nil {
		write.Old = before.object
		delete(c.objects, client.ObjectKeyFromObject(before.object))
	}
	if after != nil {
		write.New = after.object
		c.objects[client.ObjectKeyFromObject(after.object)] = after
		for _, owner := range after.object.GetOwnerReferences() {
			collected := a.owners[owner.UID]
			a.owners[owner.UID] = collected
			if collected && before == nil { // its writer has not seen the deletion
				a.collectLater(owner.UID)
			}
		}
	} else {
		a.collectLater(before.object.GetUID())
	}
	for _, hook := range a.hooks {
		hook(write)
	}
	next := change{version: a.version, before: before, after: after}
	c.history = append(c.history, next)
	if len(c.history) > historyLength {
		c.compacted = c.history[0].version
		c.history = c.history[1:]
	}
	c.watches = slices.DeleteFunc(c.watches, (*watcher).closed)
	for _, w := range c.watches {
		w.notify(next)
	}
	if c == a.collections[pods] || c == a.collections[budgets] {
		a.syncBudgets()
	}
}

func (a *API) collectLater(owner types.UID) {
	a.later(collectionDelay, "garbage-collector", func() { a.deleteDependents(owner) })
}

func (a *API) deleteDependents(owner types.UID) {
	if _, named := a.owners[owner]; !named {
		return
	}
	a.owners[owner] = true
	for _, c := range a.collections {
		for _, s := range c.objects {
			if owners := s.object.GetOwnerReferences(); len(owners) == 1 && owners[0].UID == owner {
				_ = a.delete(c, s, metav1.DeleteOptions{}) // it exists, and there are no preconditions
			}
		}
	}
}
