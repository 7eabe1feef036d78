package work

import (
	"context"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// watchedKind is a kind and the handlers of its events.
type watchedKind struct {
	object   client.Object
	handlers toolscache.ResourceEventHandlerFuncs
}

// registerHandlers adds the event handlers that all sources need to the informers.
func (c *Controller) registerHandlers(ctx context.Context) error {
	return c.watch(ctx, []watchedKind{
		{&fettlev1alpha1.HostWork{}, toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { c.triggers.Enqueue(nameOf(o)) },
			UpdateFunc: func(_, o any) { c.triggers.Enqueue(nameOf(o)) },
			DeleteFunc: func(o any) {
				if work, ok := unwrapTombstone(o).(*fettlev1alpha1.HostWork); ok {
					c.hostWorks.Deleted(work)
				}
				c.triggers.Enqueue(nameOf(o))
			},
		}},
		{&corev1.Node{}, toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { c.replan(nameOf(o)) },
			UpdateFunc: func(previous, current any) { c.nodeChanged(previous, current) },
			DeleteFunc: func(o any) { c.replan(nameOf(o)) },
		}},
		{&fettlev1alpha1.Host{}, toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { c.healthChanged(nameOf(o)) },
			UpdateFunc: func(previous, current any) { c.hostChanged(previous, current) },
			DeleteFunc: func(o any) { c.triggers.Enqueue(nameOf(o)) },
		}},
		{&fettlev1alpha1.FleetPolicy{}, c.invalidatingHandler()},
		{&fettlev1alpha1.Operation{}, c.invalidatingHandler()},
		{&storagev1.VolumeAttachment{}, toolscache.ResourceEventHandlerFuncs{}}, // drains poll this cache
	})
}

// watch adds event handlers to informers until the context is cancelled.
func (c *Controller) watch(ctx context.Context, kinds []watchedKind) error {
	for _, kind := range kinds {
		informer, err := c.o.Informers.GetInformer(ctx, kind.object)
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind.object, err)
		}
		registration, err := informer.AddEventHandler(kind.handlers)
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind.object, err)
		}
		context.AfterFunc(ctx, func() { _ = informer.RemoveEventHandler(registration) }) // fails if the informer has already stopped
	}
	return nil
}

// nodeStore returns the store of the Node informer, and waits until it has synced or the context is cancelled.
func (c *Controller) nodeStore(ctx context.Context) (toolscache.Store, error) {
	informer, err := c.o.Informers.GetInformer(ctx, &corev1.Node{})
	if err != nil {
		return nil, fmt.Errorf("watch nodes: %w", err)
	}
	toolscache.WaitForCacheSync(ctx.Done(), informer.HasSynced)
	return nodestore.Of(informer)
}

// invalidatingHandler returns a handler that invalidates the snapshot when an object's desired state changes.
func (c *Controller) invalidatingHandler() toolscache.ResourceEventHandlerFuncs {
	return toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { c.triggers.InvalidateSnapshot() },
		UpdateFunc: func(previous, current any) {
			a, okBefore := previous.(client.Object)
			b, okAfter := current.(client.Object)
			if okBefore && okAfter && sameDesiredState(a, b) {
				return
			}
			c.triggers.InvalidateSnapshot()
		},
		DeleteFunc: func(any) { c.triggers.InvalidateSnapshot() },
	}
}

func sameDesiredState(a, b client.Object) bool {
	sameSpec := a.GetUID() == b.GetUID() && a.GetGeneration() == b.GetGeneration() && a.GetGeneration() != 0
	return sameSpec && maps.Equal(a.GetAnnotations(), b.GetAnnotations()) && a.GetDeletionTimestamp().Equal(b.GetDeletionTimestamp())
}

// sameForeignWork reports whether two versions of a node show the same work of other controllers.
func sameForeignWork(a, b *corev1.Node) bool {
	workA, noticeA := nodemeta.ForeignSigns(a)
	workB, noticeB := nodemeta.ForeignSigns(b)
	now := time.Now()
	return workA == workB && noticeA == noticeB && view.ForeignCordon(a, now).Until.Equal(view.ForeignCordon(b, now).Until)
}

// nodeChanged enqueues a node after a relevant change. It ignores updates that only renew a heartbeat.
func (c *Controller) nodeChanged(before, after any) {
	previous, okBefore := before.(*corev1.Node)
	current, okAfter := after.(*corev1.Node)
	if !okBefore || !okAfter {
		return
	}
	availabilityChanged := previous.Spec.Unschedulable != current.Spec.Unschedulable || faults.IsReady(previous) != faults.IsReady(current) ||
		nodemeta.NeverServed(previous) != nodemeta.NeverServed(current)
	ownerChanged := !sameForeignWork(previous, current) || racks.ReasonOf(previous) != racks.ReasonOf(current) ||
		previous.Annotations[fettlev1alpha1.MaintenanceAnnotation] != current.Annotations[fettlev1alpha1.MaintenanceAnnotation]
	needsPass := previous.UID != current.UID || availabilityChanged || ownerChanged || !maps.Equal(previous.Labels, current.Labels)
	// A pass costs time for every node, and taints change all the time in a large cluster.
	retainted := !equality.Semantic.DeepEqual(previous.Spec.Taints, current.Spec.Taints)
	healthChanged := !sameConditions(previous, current) || !sameResources(previous, current)
	mayUnblock := retainted && c.ledger.HasWork(current.Name)
	mayMatchRule := healthChanged && c.watchesFaults()
	if needsPass || mayUnblock || mayMatchRule {
		c.triggers.Wake()
	}
	statusChanged := healthChanged || previous.Status.NodeInfo != current.Status.NodeInfo
	metadataChanged := retainted || !maps.Equal(previous.Annotations, current.Annotations) || !previous.DeletionTimestamp.Equal(current.DeletionTimestamp)
	if needsPass || statusChanged || metadataChanged {
		c.triggers.Enqueue(current.Name)
	}
}

// hostChanged reconciles a node, and schedules a pass if its health or the state of its agent has changed.
func (c *Controller) hostChanged(before, after any) {
	previous, okBefore := before.(*fettlev1alpha1.Host)
	current, okAfter := after.(*fettlev1alpha1.Host)
	if !okBefore || !okAfter {
		return
	}
	if !hosts.SameParts(previous, current) {
		c.executor.OnPartsChanged(current.Name)
	}
	agentChanged := previous.UID != current.UID || hoststatus.BootID(previous) != hoststatus.BootID(current) || hoststatus.IsReporting(previous) != hoststatus.IsReporting(current) || hoststatus.IsOverdue(previous) != hoststatus.IsOverdue(current)
	gpusChanged := !equality.Semantic.DeepEqual(gpupods.Faults(previous), gpupods.Faults(current))
	if agentChanged || gpusChanged || c.watchesFaults() && !equality.Semantic.DeepEqual(hoststatus.Checks(previous), hoststatus.Checks(current)) {
		c.healthChanged(current.Name)
		return
	}
	c.triggers.Enqueue(current.Name)
}

// healthChanged reconciles a node, and lets the RepairPolicies see its health.
func (c *Controller) healthChanged(node string) {
	c.triggers.Enqueue(node)
	if c.watchesFaults() {
		c.triggers.Wake()
	}
}

func sameResources(a, b *corev1.Node) bool {
	return maps.EqualFunc(a.Status.Allocatable, b.Status.Allocatable, resource.Quantity.Equal) &&
		maps.EqualFunc(a.Status.Capacity, b.Status.Capacity, resource.Quantity.Equal)
}

func sameConditions(a, b *corev1.Node) bool {
	if len(a.Status.Conditions) != len(b.Status.Conditions) {
		return false
	}
	for i := range a.Status.Conditions {
		x := &a.Status.Conditions[i]
		y := &b.Status.Conditions[i]
		if x.Type != y.Type || x.Status != y.Status || x.Reason != y.Reason {
			return false
		}
	}
	return true
}

// unwrapTombstone returns the object of an informer event, even if the watch missed its deletion.
func unwrapTombstone(o any) any {
	if missed, ok := o.(toolscache.DeletedFinalStateUnknown); ok {
		return missed.Obj
	}
	return o
}

func nameOf(o any) string {
	if object, ok := unwrapTombstone(o).(client.Object); ok {
		return object.GetName()
	}
	return ""
}

// replan reconciles a node and schedules a planning pass.
func (c *Controller) replan(node string) {
	c.triggers.Enqueue(node)
	c.triggers.Wake()
}
