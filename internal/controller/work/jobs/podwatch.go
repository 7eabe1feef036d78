package jobs

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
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

// podWatch follows the active pods that match a selector. It keeps only their names and nodes, and the labels of those
// that a PodDisruptionBudget would make a service.
type podWatch struct {
	// budgets is filled only for the unnamed jobs.
	store, budgets toolscache.Store
	stop           context.CancelFunc
	hasSynced      func() bool
	// changed is true if found is out of date.
	changed       atomic.Bool
	found         view.Jobs
	started, used time.Time
}

// startPodWatch starts a watch that runs until it is stopped or the context is cancelled.
func startPodWatch(ctx context.Context, owner *Watcher, selector labels.Selector) *podWatch {
	w := &podWatch{started: time.Now(), budgets: toolscache.NewStore(toolscache.MetaNamespaceKeyFunc)}
	changed := func(pod any) {
		w.changed.Store(true)
		owner.jobsChanged(podOf(pod).Spec.NodeName)
	}
	moved := func(was, is any) { // a new list can replace a pod with one of the same name
		if a, b := podOf(was), podOf(is); a.Spec.NodeName != b.Spec.NodeName || !a.DeletionTimestamp.Equal(b.DeletionTimestamp) || !maps.Equal(a.Labels, b.Labels) {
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
	if eviction.SelectsUnnamed(selector) {
		budgets := w.watchBudgets(owner)
		w.hasSynced = func() bool { return informer.HasSynced() && budgets.HasSynced() }
		go budgets.RunWithContext(ctx)
	}
	go func() {
		overdue := time.AfterFunc(syncTimeout, owner.Wake)
		defer overdue.Stop()
		toolscache.WaitForCacheSync(ctx.Done(), w.hasSynced)
		owner.Wake()
	}()
	return w
}

// watchBudgets returns an informer that fills w.budgets.
func (w *podWatch) watchBudgets(owner *Watcher) (informer toolscache.Controller) {
	changed := func(any) {
		w.changed.Store(true)
		owner.Wake()
	}
	w.budgets, informer = toolscache.NewInformerWithOptions(toolscache.InformerOptions{
		ObjectType: &policyv1.PodDisruptionBudget{},
		Handler: toolscache.ResourceEventHandlerFuncs{AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(was, is any) {
			if !equality.Semantic.DeepEqual(was.(*policyv1.PodDisruptionBudget).Spec.Selector, is.(*policyv1.PodDisruptionBudget).Spec.Selector) {
				changed(is)
			}
		}},
		ListerWatcher: &toolscache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
				budgets := &policyv1.PodDisruptionBudgetList{}
				return budgets, owner.Client.List(ctx, budgets, &client.ListOptions{Limit: o.Limit, Continue: o.Continue, Raw: &o})
			},
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
				return owner.Client.Watch(ctx, &policyv1.PodDisruptionBudgetList{}, &client.ListOptions{Raw: &o})
			},
		},
	})
	return informer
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
	trimmed := &corev1.Pod{Namespace: pod.Namespace, Name: pod.Name, ResourceVersion: pod.ResourceVersion, DeletionTimestamp: pod.DeletionTimestamp}
	keepLabels := func(string) []policyv1.PodDisruptionBudget {
		trimmed.Labels = labels.Merge(pod.Labels, nil)
		return nil
	}
	if eviction.IsJob(pod, selector, keepLabels) && !(eviction.Config{Namespace: namespace}).IsOwn(pod) {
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
		var budgets []policyv1.PodDisruptionBudget
		for _, object := range w.budgets.List() {
			budgets = append(budgets, *object.(*policyv1.PodDisruptionBudget))
		}
		w.found = jobsOf(w.store.List(), eviction.BudgetsIn(budgets))
	}
	return w.found
}

func jobsOf(pods []any, budgets eviction.Budgets) view.Jobs {
	jobs := view.Jobs{ByNode: map[string][]string{}, GraceEnds: map[string]time.Time{}}
	running := map[string]bool{}
	for _, object := range pods {
		pod := podOf(object)
		if pod.Labels != nil && len(eviction.BudgetsOf(pod, budgets(pod.Namespace))) > 0 {
			continue
		}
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
