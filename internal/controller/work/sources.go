package work

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
)

// startSources starts the sources of work together, so that neither starts work without the other's share of the budget. It
// returns false if the context is cancelled first.
func (c *Controller) startSources(ctx context.Context) bool {
	return c.retry(ctx, func() error { return c.watchMaintenances(ctx) }) && c.retry(ctx, func() error { return c.watchNodeWrights(ctx) })
}

// waitForNodeWrights starts the source of rollouts as soon as its optional CRDs are installed.
func (c *Controller) waitForNodeWrights(ctx context.Context) {
	if !c.nodeWrightsKnown.Load() {
		c.o.Log.Info("NodeWright CRDs not installed; apply deploy/nodewright to enable rollouts")
	}
	for !c.nodeWrightsKnown.Load() && backoff.Sleep(ctx, crdPollInterval) {
		c.retry(ctx, func() error { return c.watchNodeWrights(ctx) })
	}
}

// watchNodeWrights starts the source of rollouts, if its CRDs are installed.
func (c *Controller) watchNodeWrights(ctx context.Context) error {
	if installed, err := c.o.Discovery.ServesNodeWrights(ctx); !installed {
		return err
	}
	configs := c.invalidatingHandler()
	configs.DeleteFunc = func(o any) {
		if config, ok := unwrapTombstone(o).(*corev1.ConfigMap); ok {
			c.nodeWrights.ConfigDeleted(config)
		}
		c.triggers.InvalidateSnapshot()
	}
	err := c.watch(ctx, []watchedKind{
		{&nodewrightv1alpha1.NodeWright{}, c.invalidatingHandler()},
		{&nodewrightv1alpha1.DeploymentPolicy{}, c.invalidatingHandler()},
		{&corev1.ConfigMap{}, configs},
	})
	if err == nil && c.retry(ctx, func() error { return c.checkNodeWrightCache(ctx) }) {
		c.nodeWrightsKnown.Store(true)
		c.triggers.InvalidateSnapshot()
	}
	return err
}

// retry calls try until it succeeds. It returns false if the context is cancelled first.
func (c *Controller) retry(ctx context.Context, try func() error) bool {
	for {
		err := try()
		if err == nil {
			return ctx.Err() == nil
		}
		if ctx.Err() == nil {
			c.o.Log.Error(err, "initial rollout sync failed, retrying")
		}
		if !backoff.Sleep(ctx, time.Second) {
			return false
		}
	}
}

// catchUp makes sure that this replica has seen the plans that were written before it became the leader, and the Leases of other
// controllers.
func (c *Controller) catchUp(ctx context.Context) error {
	hostWorks, err := c.hostWorks.CatchUp(ctx)
	if err != nil {
		return err
	}
	c.ledger.RecordAllDigests(hostWorks)
	return c.o.Leases.Watch(ctx, c.replan)
}

// checkNodeWrightCache returns an error unless the cache has the latest version of every NodeWright. Their status holds
// the batch state.
func (c *Controller) checkNodeWrightCache(ctx context.Context) error {
	var live nodewrightv1alpha1.NodeWrightList
	if err := c.o.Live.List(ctx, &live); err != nil {
		return fmt.Errorf("list NodeWrights: %w", err)
	}
	for i := range live.Items {
		if !c.isCached(ctx, &live.Items[i], &nodewrightv1alpha1.NodeWright{}) {
			return fmt.Errorf("cached NodeWright %s is out of date", live.Items[i].Name)
		}
	}
	return nil
}

// isCached reports whether the cache has at least this version of an object. empty is an empty object of the same kind.
func (c *Controller) isCached(ctx context.Context, live, empty client.Object) bool {
	return c.o.Cache.Get(ctx, client.ObjectKeyFromObject(live), empty) == nil && !writecache.Older(empty, live)
}
