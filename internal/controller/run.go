package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/controller/readiness/rulecheck"
	"github.com/fettle-dev/fettle/internal/controller/webhook"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
)

// cacheSyncTimeout is practically unlimited, so that the caches wait out an API server outage.
const cacheSyncTimeout = 10 * 365 * 24 * time.Hour

// Run runs a controller until the context is done or a fatal error occurs, such as the loss of the leader Lease.
func Run(ctx context.Context, cfg *rest.Config, o Options) error {
	if err := o.Validate(); err != nil {
		return err
	}
	sockets, err := openPorts(ctx, o)
	if err != nil {
		return err
	}
	defer sockets.close()
	// A manager cannot resume, so a new one starts after each handover of a standby, and after a restore of etcd.
	for {
		term, end := context.WithCancelCause(ctx)
		var stepDown func()
		if o.Standby {
			stepDown = func() { end(nil) }
		}
		err := runOnce(term, cfg, o, sockets, stepDown, func() { end(errRestored) })
		end(nil)
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case errors.Is(context.Cause(term), errRestored):
			o.Log.Info("restarting with empty caches", "why", errRestored.Error())
		case o.Standby:
			o.Log.Info("handed over the leader Lease")
		default:
			return nil
		}
	}
}

// runOnce runs one manager. stepDown is nil unless this replica is a standby.
func runOnce(ctx context.Context, cfg *rest.Config, o Options, sockets ports, stepDown func(), restored restoreDetector) error {
	o.Log = QuietOnStop(ctx, o.Log)
	m := metrics.New()
	if err := o.Metrics.Register(m); err != nil {
		return fmt.Errorf("set up the metrics: %w", err)
	}
	defer o.Metrics.Unregister(m)
	cfg = rest.CopyConfig(cfg)
	cfg.Wrap(m.Transport)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return listAfterOutage{next} })
	mgr, leader, err := newManager(cfg, o, stepDown, restored)
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	s := &setup{mgr: mgr, metrics: m, o: o, leadership: leader, ports: sockets}
	if err := mgr.Add(s); err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	if err := sockets.serveProbes(mgr, s.probes()); err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	err = mgr.Start(ctx)
	switch {
	case err == nil || errors.Is(err, context.Canceled):
		return nil
	case strings.Contains(err.Error(), "leader election lost"): // controller-runtime has no sentinel error for this
		return errors.New("lost the leader Lease because the API server was unreachable or another replica took it; restart the controller to rejoin the election")
	}
	return fmt.Errorf("run the controller: %w", err)
}

func newManager(cfg *rest.Config, o Options, stepDown func(), restored restoreDetector) (manager.Manager, *leadership, error) {
	scheme, err := newScheme()
	if err != nil {
		return nil, nil, err
	}
	cfg = rest.CopyConfig(cfg)
	cfg.UserAgent = UserAgent
	cfg.QPS, cfg.Burst = o.QPS, int(2*o.QPS)
	live, err := client.New(cfg, client.Options{Scheme: scheme, Mapper: newRESTMapper()})
	if err != nil {
		return nil, nil, err
	}
	leader, err := newLeadership(cfg, o, stepDown)
	if err != nil {
		return nil, nil, err
	}
	options := manager.Options{
		Scheme:                        scheme,
		MapperProvider:                func(*rest.Config, *http.Client) (apimeta.RESTMapper, error) { return newRESTMapper(), nil },
		Logger:                        managerLog(o.Log),
		BaseContext:                   func() context.Context { return baseContext(o) },
		Cache:                         cacheOptions(decodeErrorLogger{api: live, log: o.Log.WithName("cache")}.watchFailed),
		LeaderElection:                o.LeaderElect,
		LeaderElectionID:              LeaderLease,
		LeaderElectionNamespace:       o.LeaderElectionNamespace,
		LeaderElectionReleaseOnCancel: true, // safe because the process exits when Run returns
		LeaseDuration:                 &o.LeaderLeaseDuration,
		RenewDeadline:                 &o.LeaderRenewDeadline,
		RetryPeriod:                   &o.LeaderRetryPeriod,
		Metrics:                       metricsserver.Options{BindAddress: o.MetricsBindAddress},
		PprofBindAddress:              o.PprofBindAddress,
		Controller:                    config.Controller{CacheSyncTimeout: cacheSyncTimeout, SkipNameValidation: new(true)},
	}
	options.Cache.NewInformer = restored.newInformer
	if o.LeaderElect {
		options.LeaderElectionResourceLockInterface = leader
	}
	mgr, err := manager.New(cfg, options)
	return mgr, leader, err
}

// baseContext returns the context of the manager's components.
func baseContext(o Options) context.Context {
	return pace.NewContext(logr.NewContext(context.Background(), o.Log.WithName("client")), o.Skipper)
}

func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		admissionregistrationv1.AddToScheme, appsv1.AddToScheme, corev1.AddToScheme, coordinationv1.AddToScheme, eventsv1.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme, policyv1.AddToScheme, readinessv1alpha1.AddToScheme, storagev1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			return nil, err
		}
	}
	return scheme, nil
}

// newRESTMapper returns a static mapping for the kinds that the controller uses. The controller can then start while
// the API server is unreachable or the CRDs are missing.
func newRESTMapper() apimeta.RESTMapper {
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Node"), apimeta.RESTScopeRoot)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Namespace"), apimeta.RESTScopeRoot)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), apimeta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("ConfigMap"), apimeta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("ConfigMapList"), apimeta.RESTScopeNamespace) // a cache that is limited to namespaces looks it up
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), apimeta.RESTScopeNamespace)
	mapper.Add(policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"), apimeta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"), apimeta.RESTScopeNamespace)
	mapper.Add(storagev1.SchemeGroupVersion.WithKind("VolumeAttachment"), apimeta.RESTScopeRoot)
	mapper.Add(storagev1.SchemeGroupVersion.WithKind("CSINode"), apimeta.RESTScopeRoot)
	mapper.Add(admissionregistrationv1.SchemeGroupVersion.WithKind("MutatingWebhookConfiguration"), apimeta.RESTScopeRoot)
	mapper.Add(admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"), apimeta.RESTScopeRoot)
	mapper.Add(admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicy"), apimeta.RESTScopeRoot)
	mapper.Add(admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicyBinding"), apimeta.RESTScopeRoot)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("DaemonSet"), apimeta.RESTScopeNamespace)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("ControllerRevision"), apimeta.RESTScopeNamespace)
	mapper.Add(coordinationv1.SchemeGroupVersion.WithKind("Lease"), apimeta.RESTScopeNamespace)
	mapper.Add(eventsv1.SchemeGroupVersion.WithKind("Event"), apimeta.RESTScopeNamespace)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("Host"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("FleetPolicy"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("HostWork"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("Silence"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("Operation"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("Maintenance"), apimeta.RESTScopeRoot)
	mapper.Add(fettlev1alpha1.GroupVersion.WithKind("RepairPolicy"), apimeta.RESTScopeRoot)
	mapper.Add(nodewrightv1alpha1.GroupVersion.WithKind("NodeWright"), apimeta.RESTScopeRoot)
	mapper.Add(nodewrightv1alpha1.GroupVersion.WithKind("DeploymentPolicy"), apimeta.RESTScopeRoot)
	mapper.Add(newnodes.NodePoolKind, apimeta.RESTScopeRoot)
	mapper.Add(takeover.DefinitionKind, apimeta.RESTScopeRoot)
	mapper.Add(readinessv1alpha1.GroupVersion.WithKind("NodeReadinessRule"), apimeta.RESTScopeRoot)
	return mapper
}

// cacheOptions trims cached objects to the fields that the controller reads, and disables deep copies. Callers must not
// modify objects from the cache.
func cacheOptions(watchFailed toolscache.WatchErrorHandlerWithContext) cache.Options {
	byObject := map[client.Object]cache.ByObject{
		&corev1.Node{}:                         {Transform: nodewriter.Trim},
		&appsv1.DaemonSet{}:                    {Transform: rulecheck.Trim},
		&readinessv1alpha1.NodeReadinessRule{}: {Transform: readiness.Trim},
		&fettlev1alpha1.FleetPolicy{}:          {Transform: readiness.Trim},
		&fettlev1alpha1.Host{}:                 {Transform: hosts.Trim},
		&fettlev1alpha1.HostWork{}:             {Transform: ledger.Trim},
		&storagev1.VolumeAttachment{}:          {Transform: drain.TrimVolume},
		&corev1.ConfigMap{}:                    {Namespaces: map[string]cache.Config{Namespace: {LabelSelector: nodewrights.ConfigSelector}}},
		&coordinationv1.Lease{}:                {Namespaces: map[string]cache.Config{fettlev1alpha1.LeaseNamespace: {}}, Transform: monitor.TrimLease},
		crdMetadata():                          {Field: fields.OneTermEqualSelector(metav1.ObjectNameField, nodeWrightCRD)},
	}
	maps.Copy(byObject, webhook.CacheOptions(Namespace))
	return cache.Options{
		DefaultTransform:             cache.TransformStripManagedFields(),
		DefaultUnsafeDisableDeepCopy: new(true),
		DefaultWatchErrorHandler:     watchFailed,
		ByObject:                     byObject,
	}
}
