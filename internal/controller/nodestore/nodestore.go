// Package nodestore reads the informers' own Nodes and Hosts, which must not be modified. A client copies each object that it returns,
// even without deep copies. That is too much garbage for a loop that reads the whole fleet every second.
package nodestore

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Of returns the store of an informer.
func Of(informer cache.Informer) (toolscache.Store, error) {
	shared, ok := informer.(toolscache.SharedInformer)
	if !ok {
		return nil, fmt.Errorf("read the cache: %T has no store", informer)
	}
	return shared.GetStore(), nil
}

// Get returns a node, or nil if there is none.
func Get(store toolscache.Store, name string) *corev1.Node {
	cached, _, _ := store.GetByKey(name) // an informer's store returns no errors
	node, _ := cached.(*corev1.Node)
	return node
}

// Host returns the Host of a node, or nil if there is none.
func Host(store toolscache.Store, name string) *fettlev1alpha1.Host {
	cached, _, _ := store.GetByKey(name) // an informer's store returns no errors
	host, _ := cached.(*fettlev1alpha1.Host)
	return host
}

// List returns all nodes, in no particular order.
func List(store toolscache.Store) []*corev1.Node {
	cached := store.List()
	nodes := make([]*corev1.Node, 0, len(cached))
	for _, o := range cached {
		if node, ok := o.(*corev1.Node); ok {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
