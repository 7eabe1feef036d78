// Package peers takes the node Lease of medik8s, so that Fettle and other controllers do not work on the same node.
package peers

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const (
	// Holder is Fettle's identity in a Lease.
	Holder = view.LeaseHolder
	// HoldInterval is how often Hold must be called to keep a Lease.
	HoldInterval = 5 * time.Minute
	// renewAge is the age at which Hold renews a Lease. Each waiting node costs a request then.
	renewAge = 20 * time.Minute
	// leaseDuration outlasts a slow reboot of the node that runs the controller.
	leaseDuration = time.Hour

	leasePrefix = view.LeasePrefix
)

// Leases reads and takes node Leases while their namespace exists. It is safe for concurrent use. A nil Leases behaves
// as if the namespace did not exist.
type Leases struct {
	namespace string
	config    *rest.Config
	live      client.Reader
	client    client.Client
	log       logr.Logger

	// enabled is true while the namespace exists.
	enabled atomic.Bool

	// known has the latest version of each Lease, from the watch or from a write.
	known writecache.Cache[*coordinationv1.Lease]
}

// NewLeases returns Leases that are unused until Watch has returned.
func NewLeases(namespace string, config *rest.Config, live client.Reader, c client.Client, log logr.Logger) *Leases {
	return &Leases{namespace: namespace, config: config, live: live, client: c, log: log}
}

// Watch follows the namespace and its Leases until the context is cancelled, and returns once it knows them. It calls changed with
// the name of a node whose Lease has changed.
func (l *Leases) Watch(ctx context.Context, changed func(node string)) error {
	err := client.IgnoreNotFound(l.live.Get(ctx, client.ObjectKey{Name: l.namespace}, &corev1.Namespace{}))
	if err == nil { // a watch without permission would never sync
		err = l.live.List(ctx, &coordinationv1.LeaseList{}, client.InNamespace(l.namespace), client.Limit(1))
	}
	switch {
	case apierrors.IsForbidden(err):
		l.log.Info("no permission for medik8s Leases; apply deploy/controller and restart", "namespace", l.namespace)
		return nil
	case err != nil:
		return fmt.Errorf("read namespace %s: %w", l.namespace, err)
	}
	watches, err := cache.New(l.config, cache.Options{
		Scheme: l.client.Scheme(), Mapper: l.client.RESTMapper(), DefaultTransform: cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Namespace{}:     {Field: fields.OneTermEqualSelector(metav1.ObjectNameField, l.namespace)},
			&coordinationv1.Lease{}: {Namespaces: map[string]cache.Config{l.namespace: {}}},
		},
	})
	if err != nil {
		return fmt.Errorf("watch medik8s Leases: %w", err)
	}
	var synced []toolscache.InformerSynced
	for _, kind := range []client.Object{&corev1.Namespace{}, &coordinationv1.Lease{}} {
		informer, err := watches.GetInformer(ctx, kind)
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind, err)
		}
		registration, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { l.observe(o, true, changed) },
			UpdateFunc: func(_, o any) { l.observe(o, true, changed) },
			DeleteFunc: func(o any) { l.observe(o, false, changed) },
		})
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind, err)
		}
		synced = append(synced, registration.HasSynced)
	}
	go func() { _ = watches.Start(ctx) }() // returns when the context is cancelled
	toolscache.WaitForCacheSync(ctx.Done(), synced...)
	return nil
}

func (l *Leases) observe(o any, exists bool, changed func(node string)) {
	switch o := o.(type) {
	case toolscache.DeletedFinalStateUnknown:
		l.observe(o.Obj, false, changed)
	case *corev1.Namespace:
		l.enabled.Store(exists && o.DeletionTimestamp == nil)
	case *coordinationv1.Lease:
		node, found := strings.CutPrefix(o.Name, leasePrefix)
		if !found {
			return
		}
		if exists {
			l.known.Observe(o)
		} else {
			l.known.Deleted(o)
		}
		changed(node)
	}
}

func (l *Leases) get(node string) *coordinationv1.Lease {
	if !l.Enabled() {
		return nil
	}
	return l.known.Get(leasePrefix + node)
}

// Foreign describes a node's Lease if another controller holds it, and returns when it expires. Otherwise it returns "".
func (l *Leases) Foreign(node string, now time.Time) (description string, until time.Time) {
	return view.ForeignLease(l.get(node), now)
}

// Hold takes or renews a node's Lease. It returns false if another controller holds it. Without the namespace, it returns true.
func (l *Leases) Hold(ctx context.Context, node *corev1.Node, now time.Time) (bool, error) {
	if !l.Enabled() {
		return true, nil
	}
	current := l.get(node.Name)
	holder, _ := view.HolderOf(current, now)
	switch {
	case holder != "" && holder != Holder:
		return false, nil
	case holder == Holder && now.Sub(current.Spec.RenewTime.Time) < renewAge:
		return true, nil
	}
	lease := &coordinationv1.Lease{Namespace: l.namespace, Name: leasePrefix + node.Name}
	if current != nil {
		lease = current.DeepCopy()
	}
	lease.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}}
	spec := &lease.Spec
	spec.HolderIdentity = new(Holder)
	spec.LeaseDurationSeconds = new(int32(leaseDuration / time.Second))
	spec.RenewTime = new(metav1.NewMicroTime(now))
	if holder != Holder {
		spec.AcquireTime = spec.RenewTime
	}
	var err error
	if current == nil {
		err = l.client.Create(ctx, lease, nodewriter.FieldOwner)
	} else if err = l.client.Update(ctx, lease, nodewriter.FieldOwner); apierrors.IsNotFound(err) {
		l.known.Deleted(current)
	}
	if err != nil {
		return false, fmt.Errorf("take Lease %s/%s: %w", l.namespace, leasePrefix+node.Name, err)
	}
	l.known.Observe(lease)
	return true, nil
}

// Enabled reports whether the namespace of the Leases exists.
func (l *Leases) Enabled() bool { return l != nil && l.enabled.Load() }

func isOurs(lease *coordinationv1.Lease) bool {
	return lease != nil && lease.Spec.HolderIdentity != nil && *lease.Spec.HolderIdentity == Holder
}

// Release deletes a node's Lease if Fettle holds it.
func (l *Leases) Release(ctx context.Context, node string) error {
	lease := l.get(node)
	if !isOurs(lease) {
		return nil
	}
	if err := l.client.Delete(ctx, lease.DeepCopy(), client.Preconditions{ResourceVersion: &lease.ResourceVersion}); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete Lease %s/%s: %w", l.namespace, lease.Name, err)
	}
	l.known.Deleted(lease)
	return nil
}
