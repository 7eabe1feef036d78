package controller

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/controller/liveness/publish"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/node"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/controller/readiness/conflict"
	"github.com/fettle-dev/fettle/internal/controller/silencewatch"
	"github.com/fettle-dev/fettle/internal/controller/webhook"
	"github.com/fettle-dev/fettle/internal/controller/work"
)

const (
	// prerequisiteInterval is the time between checks for what the controller needs in order to start.
	prerequisiteInterval = 2 * time.Second
	// probePatience is how long the readiness probe waits for the caches. It is less than the probe's timeout in the chart.
	probePatience = 2 * time.Second
	// errorLogInterval is the minimum time between two log entries about the same missing prerequisite.
	errorLogInterval = 30 * time.Second
)

// setup waits for the controller's prerequisites and then starts its components. It runs on every replica, so that a
// new leader has warm caches.
type setup struct {
	mgr     manager.Manager
	metrics *metrics.Metrics
	o       Options
	// leadership tracks whether this replica is certainly the leader.
	leadership *leadership
	ports      ports

	informers atomic.Pointer[[]cache.Informer]
	webhook   atomic.Pointer[webhook.Webhook] // nil if the webhook is disabled
}

// NeedLeaderElection returns false, so that every replica runs the setup.
func (s *setup) NeedLeaderElection() bool { return false }

// Start waits for the prerequisites and returns after it has added the components to the manager.
func (s *setup) Start(ctx context.Context) error {
	if !s.retryUntilOK(ctx, "required namespaces unavailable", s.ensureNamespaces) || !s.retryUntilOK(ctx, "required CRDs unavailable", s.checkCRDs) {
		return nil
	}
	if err := s.addComponents(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("start the controller components: %w", err)
	}
	s.warnIfPolicyMissing(ctx)
	return nil
}

// probes returns the handlers of the liveness and the readiness probe by path.
func (s *setup) probes() map[string]http.Handler {
	return map[string]http.Handler{
		"/healthz": &healthz.Handler{Checks: map[string]healthz.Checker{"ping": healthz.Ping}},
		"/readyz": &healthz.Handler{Checks: map[string]healthz.Checker{
			"caches": func(r *http.Request) error { return s.awaitSynced(r.Context()) },
			"node":   func(r *http.Request) error { return s.checkOwnNode(r.Context()) },
		}},
	}
}

// awaitSynced is synced, but waits briefly for a replica that starts. The kubelet emits a warning for each failed probe.
func (s *setup) awaitSynced(ctx context.Context) error {
	deadline := time.Now().Add(probePatience)
	for {
		err := s.synced(ctx)
		if err == nil || time.Now().After(deadline) || !backoff.Sleep(ctx, probePatience/40) {
			return err
		}
	}
}

// synced returns an error until the replica can serve the webhook and lead.
func (s *setup) synced(ctx context.Context) error {
	informers := s.informers.Load()
	if informers == nil {
		return errors.New("waiting for the API server, namespaces or CRDs; see the controller log for what is missing")
	}
	for _, i := range *informers {
		if !i.HasSynced() {
			return errors.New("caches are not synced yet; check the controller log for objects that cannot be decoded")
		}
	}
	if w := s.webhook.Load(); w != nil {
		return w.Ready(ctx)
	}
	return nil
}

// retryUntilOK calls check until it succeeds, and logs its errors at a limited rate. It returns false if the context is
// done first.
func (s *setup) retryUntilOK(ctx context.Context, message string, check func(context.Context) error) bool {
	var lastLogged time.Time
	for {
		err := check(ctx)
		if err == nil {
			return true
		}
		s.leadership.markUnreachable()
		if ctx.Err() == nil && time.Since(lastLogged) >= errorLogInterval {
			s.o.Log.Error(err, message+", retrying")
			lastLogged = time.Now()
		}
		if !backoff.Sleep(ctx, prerequisiteInterval) {
			return false
		}
	}
}

// ensureNamespaces creates the namespaces of the Leases if RBAC permits. In a normal installation it does not, and
// deploy/controller provides them.
func (s *setup) ensureNamespaces(ctx context.Context) error {
	names := []string{fettlev1alpha1.LeaseNamespace}
	if s.o.LeaderElect {
		names = append(names, s.o.LeaderElectionNamespace)
	}
	for _, name := range names {
		namespace := &corev1.Namespace{}
		err := s.mgr.GetAPIReader().Get(ctx, client.ObjectKey{Name: name}, namespace)
		if apierrors.IsNotFound(err) {
			namespace = &corev1.Namespace{Name: name}
			if err = s.mgr.GetClient().Create(ctx, namespace); apierrors.IsAlreadyExists(err) {
				err = nil
			}
			if apierrors.IsForbidden(err) {
				return fmt.Errorf("namespace %s is missing: apply deploy/controller: %w", name, err)
			}
		}
		if err != nil {
			return fmt.Errorf("get or create namespace %s: %w", name, err)
		}
	}
	return nil
}

// checkCRDs returns an error unless the API server serves all required custom resources.
func (s *setup) checkCRDs(context.Context) error {
	known, err := discovery.NewDiscoveryClientForConfigAndClient(s.mgr.GetConfig(), s.mgr.GetHTTPClient())
	if err != nil {
		return err
	}
	for version, resources := range map[schema.GroupVersion][]string{
		readinessv1alpha1.GroupVersion: {"nodereadinessrules"},
		fettlev1alpha1.GroupVersion:    {"hosts", "hostworks", "operations", "fleetpolicies", "maintenances", "repairpolicies", "silences"},
	} {
		list, err := known.ServerResourcesForGroupVersion(version.String())
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("discover %s in %s: %w", strings.Join(resources, ", "), version, err)
		}
		for _, resource := range resources {
			if list == nil || !slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == resource }) {
				return fmt.Errorf("the API server does not serve %s in %s: apply deploy/crds", resource, version)
			}
		}
	}
	return nil
}

// addComponents starts the caches and adds the components to the manager, which starts them when this replica becomes
// the leader.
func (s *setup) addComponents(ctx context.Context) error {
	caches, c := s.mgr.GetCache(), s.mgr.GetClient()
	var informers []cache.Informer
	for _, obj := range []client.Object{&corev1.Node{}, &coordinationv1.Lease{}, &fettlev1alpha1.Host{}, &readinessv1alpha1.NodeReadinessRule{}, &fettlev1alpha1.FleetPolicy{}, &fettlev1alpha1.HostWork{}, crdMetadata()} {
		informer, err := caches.GetInformer(ctx, obj, cache.BlockUntilSynced(false))
		if err != nil {
			return err
		}
		informers = append(informers, informer)
	}
	if err := s.serveWebhook(ctx); err != nil {
		return err
	}
	s.informers.Store(&informers)

	writer := nodewriter.New(c, s.mgr.GetAPIReader())
	observations := &readiness.ObservationCache{}
	rules := readiness.NewRules(caches, observations)
	rules.Live = s.mgr.GetAPIReader()
	tracker := readiness.NewTracker(rules, observations)
	instance, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("get the hostname: %w", err)
	}
	var rollouts *work.Controller // set before the queue starts
	queue := events.NewQueue(c, instance, func() bool { return writer.Busy() || rollouts.Busy() }, s.o.Log.WithName("events"))
	status := readiness.NewStatusWriter(caches, c, tracker, queue, s.o.Log.WithName("status"))
	status.Busy = writer.Busy
	if err := s.checkRules(ctx, status); err != nil {
		return err
	}
	n := &node.Reconciler{
		Cache: caches, Client: c, Live: s.mgr.GetAPIReader(), Writer: writer, Rules: rules, Observations: observations, Tracker: tracker,
		Status: status, Events: queue, Metrics: s.metrics, Log: s.o.Log.WithName("nodes"),
		Work: node.NodeWrightMetadata{Settings: s.o.nodeMetaSettings()},
	}
	n.SilencedFaults = &silencewatch.Watch{Cache: caches, Client: c, Enqueue: n.Enqueue, Log: s.o.Log.WithName("silences")}
	observations.Health = n.HealthOf
	if err := s.watchObjects(ctx, n); err != nil {
		return err
	}
	rollouts, foreign, err := s.addRollouts(ctx, n)
	if err != nil {
		return err
	}
	store, err := nodestore.Of(informers[0])
	if err != nil {
		return err
	}
	nodes := agentNodes{store: store, hasSynced: informers[0].HasSynced, maintenances: rollouts.MaintenancesOf}
	n.Agents = monitor.New(monitor.Options{
		Leases: informers[1], Hosts: informers[2], Live: s.mgr.GetAPIReader(), Client: c, Limits: s.o.limits(),
		PlannedDowntime: rollouts.PlannedDowntime, LastUnreachable: s.leadership.lastUnreachable,
		Annotate: func(annotations map[string]string, now time.Time) {
			n.Outages.StoreCoverage(annotations, now)
			rollouts.StoreUnconfirmed(annotations, now)
		},
		IsSetAside:         nodes.isSetAside,
		HasAgentConditions: nodes.hasAgentConditions,
		Changed:            func(node string) { n.Enqueue(node); rollouts.Enqueue(node) }, Log: s.o.Log.WithName("liveness"),
	})
	n.Marker = &publish.Marker{
		Client: c, Live: s.mgr.GetAPIReader(), Writer: writer, Events: queue, Agents: n.Agents,
		Grace: s.o.HostLifecycleGracePeriod, PlannedDowntime: rollouts.PlannedDowntime,
	}
	observations.BlindUntil = n.Agents.LastBlind
	registerMetrics(ctx, n, s.mgr.Elected(), rollouts)
	if err := n.SetupWithManager(s.mgr, s.o.Concurrency, s.o.Skipper); err != nil {
		return err
	}
	policy := &publish.PolicySyncer{Cache: caches, Client: c, Evaluator: n.Agents, Disruption: rollouts.Disruption, Paused: rollouts.Paused, MissingGateObjects: rollouts.MissingGateObjects, Events: queue, Defaults: s.o.Fleet, Log: s.o.Log.WithName("fleet")}
	leases, err := conflict.NewLeaseCache(ctx, s.mgr)
	if err != nil {
		return err
	}
	other := &conflict.Detector{Leases: leases, Synced: leases.WaitForCacheSync, Rules: caches, Yield: n.YieldRules, Log: s.o.Log.WithName("conflict")}
	for _, part := range []manager.Runnable{n.Agents, n.SilencedFaults, policy, status, queue, foreign, rollouts, leases, other} {
		if err := s.mgr.Add(part); err != nil {
			return err
		}
	}
	return nil
}
