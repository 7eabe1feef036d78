package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/node"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/controller/skyhook"
	"github.com/fettle-dev/fettle/internal/controller/work"
	"github.com/fettle-dev/fettle/internal/controller/work/external"
	"github.com/fettle-dev/fettle/internal/controller/work/peers"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// addRollouts creates the rollout controller and the watch for conflicting operators. The caller must add both to the
// manager. It adds the Skyhook import itself.
func (s *setup) addRollouts(ctx context.Context, n *node.Reconciler) (*work.Controller, *takeover.Watch, error) {
	foreign := takeover.New(s.mgr.GetAPIReader(), s.mgr.GetClient(), s.nodeWrightCRDExists, n.Events.Add, s.o.Log.WithName("takeover"))
	importPending, err := s.addSkyhookImport(ctx, foreign, n)
	if err != nil {
		return nil, nil, err
	}
	var c *work.Controller
	objects, err := s.newGateObjects(ctx, func() { c.Wake() })
	if err != nil {
		return nil, nil, err
	}
	config := s.mgr.GetConfig()
	anyKind, err := client.NewWithWatch(config, client.Options{HTTPClient: s.mgr.GetHTTPClient()}) // discovers the kinds of remediators on first use
	if err != nil {
		return nil, nil, err
	}
	live := s.mgr.GetAPIReader()
	c = work.New(work.Options{
		Cache: n.Cache, Live: live, Client: n.Client, Namespace: Namespace, Events: n.Events,
		NodeMeta: s.o.nodeMetaSettings(), Comparison: tolerations.Comparison(s.o.TolerationComparison), ProviderKeys: s.o.ProviderKeys,
		Informers:  n.Cache,
		Pods:       anyKind,
		PullSecret: s.o.ImagePullSecret,
		Skipper:    s.o.Skipper,
		Workers:    s.o.Concurrency,
		Discovery:  s,
		Authority:  authority{isLeader: s.leadership.isLeader, conflict: foreign, importPending: importPending},
		Nodes:      n,
		Agents:     n,
		TookOver:   func() <-chan struct{} { return n.Agents.TookOver() }, // the monitor is created later
		Observer:   s.metrics,
		Gate:       objects,
		External:   external.Requester{Client: anyKind},
		Leases:     peers.NewLeases(s.o.Medik8sLeaseNamespace, config, live, n.Client, s.o.Log.WithName("peers")),
		Log:        s.o.Log.WithName("rollouts"),
	})
	n.Outages = &node.Outages{Maintenances: c.MaintenancesOf, Meter: metrics.NewCapacityMeter(s.leadership.isLeader)}
	n.Work.Desired = c.DesiredMetadata
	n.Work.OnWritten = c.OnNodeWritten
	return c, foreign, nil
}

// authority implements env.Authority.
type authority struct {
	isLeader      func() bool
	conflict      *takeover.Watch
	importPending func() string
}

func (a authority) IsLeader() bool { return a.isLeader() }

func (a authority) Foreign() string { return cmp.Or(a.conflict.Foreign(), a.importPending()) }

// addSkyhookImport adds the import of Skyhooks to the manager, unless it is turned off. pending returns why rollouts must wait for
// the import, or "".
func (s *setup) addSkyhookImport(ctx context.Context, conflict *takeover.Watch, n *node.Reconciler) (pending func() string, _ error) {
	if !s.o.ImportSkyhooks {
		return func() string { return "" }, nil
	}
	importer, err := skyhook.New(ctx, skyhook.Options{Config: s.mgr.GetConfig(), Conflict: conflict, Emit: n.Events.Add, Log: s.o.Log.WithName("skyhooks")})
	if err != nil {
		return nil, err
	}
	return importer.Pending, s.mgr.Add(importer)
}

// nodeWrightCRD is the name of the NodeWright CRD.
const nodeWrightCRD = "nodewrights.nodewright.nvidia.com"

// crdMetadata returns an empty CustomResourceDefinition in the metadata-only form that the cache holds.
func crdMetadata() *metav1.PartialObjectMetadata {
	d := &metav1.PartialObjectMetadata{}
	d.SetGroupVersionKind(takeover.DefinitionKind)
	return d
}

// nodeWrightCRDExists reports whether the cache holds the NodeWright CRD. It makes no API request.
func (s *setup) nodeWrightCRDExists(ctx context.Context) bool {
	return s.mgr.GetCache().Get(ctx, client.ObjectKey{Name: nodeWrightCRD}, crdMetadata()) == nil
}

// ServesNodeWrights reports whether the API server serves the kinds of deploy/nodewright.
func (s *setup) ServesNodeWrights(ctx context.Context) (bool, error) {
	if !s.nodeWrightCRDExists(ctx) {
		return false, nil
	}
	known, err := discovery.NewDiscoveryClientForConfigAndClient(s.mgr.GetConfig(), s.mgr.GetHTTPClient())
	if err != nil {
		return false, err
	}
	list, err := known.ServerResourcesForGroupVersion(nodewrightv1alpha1.GroupVersion.String())
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("discover the resources of %s: %w", nodewrightv1alpha1.GroupVersion, err)
	}
	has := func(resource string) bool {
		return slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == resource })
	}
	return has("nodewrights") && has("deploymentpolicies"), nil
}
