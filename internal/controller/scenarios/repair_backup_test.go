package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
)

// restorable is a pool whose objects can be lost and restored.
type restorable struct{ *pool }

func simulateRestore(t *testing.T, scenario func(*restorable)) {
	simulate(t, onPool(func(p *pool) {
		p.liftBudget()
		scenario(&restorable{p})
	}))
}

// backUp returns the metadata and the spec of all objects of some kinds.
func (p *restorable) backUp(kindNames ...string) (saved []*unstructured.Unstructured) {
	for _, kind := range kindNames {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(fettlev1alpha1.GroupVersion.WithKind(kind + "List"))
		if kind == "Node" {
			list.SetAPIVersion("v1")
		}
		must.NoError(p.t, p.Client.List(p.t.Context(), list))
		for _, o := range list.Items {
			delete(o.Object, "status")
			for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields"} {
				unstructured.RemoveNestedField(o.Object, "metadata", field)
			}
			saved = append(saved, &o)
		}
	}
	return saved
}

// lose removes objects without the controller's cleanup, and starts a new leader.
func (p *restorable) lose(objects []*unstructured.Unstructured) {
	p.leader.Stop()
	p.delete(objects)
	p.leader = p.f.startController(p.t)
}

// delete removes objects despite their finalizers.
func (p *restorable) delete(objects []*unstructured.Unstructured) {
	for _, o := range objects {
		must.NoError(p.t, p.Client.Patch(p.t.Context(), o.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		must.NoError(p.t, p.Client.Delete(p.t.Context(), o.DeepCopy()))
	}
}

// restore replaces objects with their backup. The controller has time to act after each.
func (p *restorable) restore(saved []*unstructured.Unstructured) {
	p.lose(saved)
	for _, o := range saved {
		time.Sleep(20 * time.Second)
		p.f.create(p.t, o.DeepCopy())
	}
}

// replace deletes all objects of a kind, and creates each from its manifest after a delay.
func (p *restorable) replace(kind string, delay time.Duration) {
	for _, o := range p.backUp(kind) {
		must.NoError(p.t, p.Client.Delete(p.t.Context(), o.DeepCopy()))
		p.f.waiter().Observed(p.t, "the deletion", func() (bool, string) {
			return p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(o), o.DeepCopy()) != nil, o.GetName()
		})
		time.Sleep(delay)
		o.SetAnnotations(nil)
		o.SetFinalizers(nil)
		p.f.create(p.t, o)
	}
}

// forbidUncordon returns a function that fails the test if any version of a node was schedulable in the meantime.
func (p *pool) forbidUncordon(name string) (end func()) {
	nodes, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
	must.NoError(p.t, err)
	var uncordoned atomic.Bool
	go func() {
		for e := range nodes.ResultChan() {
			if node, ok := e.Object.(*corev1.Node); ok && node.Name == name && !node.Spec.Unschedulable {
				uncordoned.Store(true)
			}
		}
	}()
	return func() {
		p.t.Helper()
		nodes.Stop()
		if uncordoned.Load() {
			p.t.Errorf("node %s was uncordoned", name)
		}
	}
}
