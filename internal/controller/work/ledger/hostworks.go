package ledger

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
)

// Trim is a cache transform that reduces a HostWork to the fields that decisions need. It keeps the identity and the
// interrupts of each package, and drops sealed values and adopted state. Other objects are returned unchanged.
func Trim(obj any) (any, error) {
	work, ok := obj.(*fettlev1alpha1.HostWork)
	if !ok {
		return obj, nil
	}
	work.ManagedFields = nil
	work.OwnerReferences = nil
	for i := range work.Spec.Work {
		w := &work.Spec.Work[i]
		w.Sealed = nil
		w.Adopted = ""
		if w.Maintenance != nil {
			w.Maintenance.Config = nil
		}
		for j := range w.Packages {
			p := &w.Packages[j]
			p.Spec = nodewrightv1alpha1.Package{Version: p.Spec.Version, Image: p.Spec.Image, Interrupt: p.Spec.Interrupt, ConfigInterrupts: p.Spec.ConfigInterrupts}
		}
	}
	return work, nil
}

// HostWorks reads HostWorks. It returns the cached version or the result of the last write or live read, whichever is
// newer. It is safe for concurrent use.
type HostWorks struct {
	Cache, Live client.Reader

	// written holds the trimmed results of writes and live reads.
	written writecache.Cache[*fettlev1alpha1.HostWork]
}

// Latest returns a node's HostWork, or nil if it does not exist.
func (w *HostWorks) Latest(ctx context.Context, node string) (*fettlev1alpha1.HostWork, error) {
	work, err := w.written.Read(ctx, w.Cache, client.ObjectKey{Name: node}, &fettlev1alpha1.HostWork{})
	if err != nil {
		return nil, fmt.Errorf("get HostWork %s: %w", node, err)
	}
	return work, nil
}

// Remember keeps an object until the cache has caught up.
func (w *HostWorks) Remember(work *fettlev1alpha1.HostWork) *fettlev1alpha1.HostWork {
	_, _ = Trim(work) // cannot fail
	w.written.Put(work)
	return work
}

// Deleted handles an informer's delete event for a HostWork.
func (w *HostWorks) Deleted(work *fettlev1alpha1.HostWork) {
	w.written.Deleted(work)
}

// Forget drops what is remembered for a node.
func (w *HostWorks) Forget(node string) {
	w.written.Forget(node)
}

// CatchUp lists all HostWorks from the API server, so that no write by a previous leader is missed.
func (w *HostWorks) CatchUp(ctx context.Context) ([]fettlev1alpha1.HostWork, error) {
	all, err := ListHostWorks(ctx, w.Live)
	for _, work := range all { // a copy, so that one remembered object does not keep the whole list
		w.Remember(&work)
	}
	return all, err
}

// ListHostWorks returns all HostWorks from the API server, trimmed.
func ListHostWorks(ctx context.Context, live client.Reader) ([]fettlev1alpha1.HostWork, error) {
	var all []fettlev1alpha1.HostWork
	err := paging.Each(ctx, live, &fettlev1alpha1.HostWorkList{}, func(page *fettlev1alpha1.HostWorkList) {
		for i := range page.Items {
			_, _ = Trim(&page.Items[i]) // cannot fail
		}
		all = append(all, page.Items...)
	})
	if err != nil {
		return nil, fmt.Errorf("list HostWorks: %w", err)
	}
	return all, nil
}

// Refresh reads a HostWork from the API server. It returns nil if it does not exist.
func (w *HostWorks) Refresh(ctx context.Context, node string) (*fettlev1alpha1.HostWork, error) {
	work := &fettlev1alpha1.HostWork{}
	err := w.Live.Get(ctx, client.ObjectKey{Name: node}, work)
	switch {
	case apierrors.IsNotFound(err):
		w.Forget(node)
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("get HostWork %s: %w", node, err)
	}
	return w.Remember(work), nil
}
