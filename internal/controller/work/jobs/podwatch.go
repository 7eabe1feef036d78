package jobs

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

var activePods = fields.ParseSelectorOrDie(view.ActivePods)

// syncTimeout is how long the order of work waits for a new watch.
const syncTimeout = time.Minute

// podWatch follows the active pods that match a selector. It keeps only their names and nodes.
type podWatch struct {
	store     toolscache.Store
	stop      context.CancelFunc
	hasSynced func() bool
	// changed is true if found is out of date.
	changed       atomic.Bool
	found         view.Jobs
	started, used time.Time
}

// startPodWatch starts a watch that runs until it is stopped or the context is cancelled.
func startPodWatch(ctx context.Context, owner *Watcher, selector labels.Selector) *podWatch {
	w := &podWatch{started: time.Now()}
	changed := func(pod any) {
		w.changed.Store(true)
		owner.jobsChanged(podOf(pod).Spec.NodeName)
	}
	moved := func(was, is any) { // a new list can replace a pod with one of the same name
		if podOf(was).Spec.NodeName != podOf(is).Spec.NodeName || !podOf(was).DeletionTimestamp.Equal(podOf(is).DeletionTimestamp) {
			changed(was)
			changed(is)
		}
	}
	selection := func(o metav1.ListOptions) *client.ListOptions {
		return &client.ListOptions{LabelSelector: selector, FieldSelector: activePods, Limit: o.Limit, Continue: o.Continue, Raw: &o}
	}
	store, informer := toolscache.NewInformerWithOptions(toolscache.InformerOptions{
		ObjectType: &corev1.Pod{},
		Handler:    toolscache.ResourceEventHandlerFuncs{AddFunc: changed, UpdateFunc: moved, DeleteFunc: changed},
		Transform:  func(object any) (any, error) { return trimPod(object, selector, owner.Namespace), nil },
		ListerWatcher: &toolscache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
				o.ResourceVersion = "" // with "0", the API server ignores the page size
				pods := &corev1.PodList{}
				return pods, owner.Client.List(ctx, pods, selection(o))
			},
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
				return owner.Client.Watch(ctx, &corev1.PodList{}, selection(o))
			},
		},
	})
	w.store = store
	w.hasSynced = informer.HasSynced
	ctx, w.stop = context.WithCancel(ctx)
	go informer.RunWithContext(ctx)
	go func() {
		overdue := time.AfterFunc(syncTimeout, owner.Wake)
		defer overdue.Stop()
		toolscache.WaitForCacheSync(ctx.Done(), informer.HasSynced)
		owner.Wake()
	}()
	return w
}

func podOf(object any) *corev1.Pod {
	if missed, ok := object.(toolscache.DeletedFinalStateUnknown); ok {
		object = missed.Obj
	}
	if pod, ok := object.(*corev1.Pod); ok {
		return pod
	}
	return &corev1.Pod{}
}

// trimPod keeps the node only of a pod that a drain would wait for. namespace holds Fettle's own pods.
func trimPod(object any, selector labels.Selector, namespace string) any {
	pod, ok := object.(*corev1.Pod)
	if !ok || pod.UID == "" { // an informer can transform an object twice
		return object
	}
	trimmed := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, ResourceVersion: pod.ResourceVersion, DeletionTimestamp: pod.DeletionTimestamp}}
	if eviction.IsJob(pod, selector) && !(eviction.Config{Namespace: namespace}).IsOwn(pod) {
		trimmed.Spec.NodeName = pod.Spec.NodeName
	}
	return trimmed
}

func (w *podWatch) jobs() view.Jobs {
	w.used = time.Now()
	if !w.hasSynced() {
		return view.Jobs{Unknown: true, Overdue: time.Since(w.started) >= syncTimeout}
	}
	if w.changed.Swap(false) {
		w.found = jobsOf(w.store.List())
	}
	return w.found
}

func jobsOf(pods []any) view.Jobs {
	jobs := view.Jobs{ByNode: map[string][]string{}, GraceEnds: map[string]time.Time{}}
	running := map[string]bool{}
	for _, object := range pods {
		pod := podOf(object)
		node := pod.Spec.NodeName
		jobs.ByNode[node] = append(jobs.ByNode[node], pod.Namespace+"/"+pod.Name)
		switch ends := pod.DeletionTimestamp; {
		case ends == nil:
			running[node] = true
		case ends.After(jobs.GraceEnds[node]):
			jobs.GraceEnds[node] = ends.Time
		}
	}
	for _, names := range jobs.ByNode {
		slices.Sort(names)
	}
	maps.DeleteFunc(jobs.GraceEnds, func(node string, _ time.Time) bool { return running[node] })
	return jobs
}
