package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
)

// hostClient returns a client for Hosts and HostWorks, or nil if their CRDs are not installed.
func hostClient(config *rest.Config, clients *kubernetes.Clientset) (*rest.RESTClient, error) {
	version := fettlev1alpha1.GroupVersion
	if _, err := clients.Discovery().ServerResourcesForGroupVersion(version.String()); apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("discover Host API: %w", err)
	}
	scheme := runtime.NewScheme()
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("create Host client: %w", err)
	}
	metav1.AddToGroupVersion(scheme, version)
	config = rest.CopyConfig(config)
	config.APIPath, config.GroupVersion = "/apis", &version
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	client, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create Host client: %w", err)
	}
	return client, nil
}

// watchHosts passes Host events to the agents until ctx is done. Real agents each watch only their own Host.
func (f *Fleet) watchHosts(ctx context.Context) {
	watch(ctx, f.hosts, "hosts", &fettlev1alpha1.Host{}, func(name string, host *fettlev1alpha1.Host) {
		if a := f.byName[name]; a != nil {
			a.watchedHost.Store(host)
			f.running.Go(func() { _ = a.onHost(ctx) }) // the recorder counts failures
		}
	})
}

// watchWork passes HostWork events to the agents until ctx is done. Real agents each watch only their own HostWork.
func (f *Fleet) watchWork(ctx context.Context) {
	watch(ctx, f.hosts, "hostworks", &fettlev1alpha1.HostWork{}, func(name string, work *fettlev1alpha1.HostWork) {
		if a := f.byName[name]; a != nil {
			a.work.observe(work)
		}
	})
}

// watch calls notify for every added or updated object, and with nil for a deleted one, until ctx is done.
func watch[T interface {
	comparable
	runtime.Object
	GetName() string
}](ctx context.Context, client *rest.RESTClient, resource string, kind T, notify func(name string, object T)) {
	var gone T
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, resource, metav1.NamespaceAll, fields.Everything()),
		ObjectType:    kind,
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { seen := object.(T); notify(seen.GetName(), seen) },
			UpdateFunc: func(_, object any) { seen := object.(T); notify(seen.GetName(), seen) },
			DeleteFunc: func(object any) {
				if deleted, ok := object.(cache.DeletedFinalStateUnknown); ok {
					object = deleted.Obj
				}
				if last, ok := object.(T); ok {
					notify(last.GetName(), gone)
				}
			},
		},
	})
	informer.RunWithContext(ctx)
}

func (a *agent) applyHost(ctx context.Context) error {
	body, err := json.Marshal(map[string]any{
		"apiVersion": fettlev1alpha1.GroupVersion.String(), "kind": "Host",
		"metadata": map[string]any{"name": a.name, "uid": a.host.UID},
		"status":   a.hostStatus(),
	})
	if err != nil {
		return fmt.Errorf("encode status of Host %s: %w", a.name, err)
	}
	return a.fleet.record.measure(ctx, "host", func() error {
		err := a.fleet.hosts.Patch(types.ApplyPatchType).Resource("hosts").Name(a.name).SubResource("status").
			Param("fieldManager", kubeclient.FieldManager).Param("force", "true").Body(body).Do(ctx).Error()
		if err != nil {
			return fmt.Errorf("apply status of Host %s: %w", a.name, err)
		}
		return nil
	})
}

// errSilent is returned for a write that is skipped because the agent's writes are suspended.
var errSilent = errors.New("the agent is silent")

// writeWork writes the status of the HostWork, provided that it still has the given UID.
func (a *agent) writeWork(ctx context.Context, uid types.UID, status fettlev1alpha1.HostWorkStatus) error {
	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/uid", "value": uid},
		{"op": "add", "path": "/status", "value": status},
	})
	if err != nil {
		return fmt.Errorf("encode status of HostWork %s: %w", a.name, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.writesSuspended() {
		return errSilent
	}
	return a.fleet.record.measure(ctx, "hostwork", func() error {
		err := a.fleet.hosts.Patch(types.JSONPatchType).Resource("hostworks").Name(a.name).SubResource("status").
			Param("fieldManager", kubeclient.FieldManager).Body(patch).Do(ctx).Error()
		if err != nil {
			return fmt.Errorf("write status of HostWork %s: %w", a.name, err)
		}
		return nil
	})
}

// hostStatus returns the status of the Host. a.mu must be held.
func (a *agent) hostStatus() fettlev1alpha1.HostStatus {
	status := fettlev1alpha1.HostStatus{
		Conditions: []metav1.Condition{{
			Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue, Reason: fettlev1alpha1.ReasonHeartbeatReceived, LastTransitionTime: seconds(a.started),
		}},
		Agent:     &fettlev1alpha1.HostAgent{Version: "simulated", ID: a.id, Mode: "DaemonSet", BootID: a.bootIDLocked(), StartedAt: seconds(a.started), PlanFormat: plan.Format},
		Health:    a.health(),
		Hardware:  a.hardware,
		WorkOff:   a.workOff,
		Faults:    a.faults.List(),
		GPUTest:   a.gpuTestStatus(),
		DRADriver: a.dra.Offering, StoppedDRADriver: a.dra.Stopped,
	}
	status.FaultsSince = new(seconds(cmp.Or(a.faults.Since(len(status.Faults)), a.started)))
	if past := a.fleet.opts.PastFaults; past != nil {
		status.Faults = append(status.Faults, past(a.index)...)
	}
	for _, c := range a.currentConditions() {
		status.ConditionTypes = append(status.ConditionTypes, c.Type)
	}
	return status
}

func seconds(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }
