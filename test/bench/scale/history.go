package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
)

// populate creates the nodes and starts their agents. 3% of them went into quarantine in the last three weeks. The others
// were rebooted on the last day, so that the controller still checks them for late faults.
func (c *cluster) populate(ctx context.Context) error {
	if err := errors.Join(c.playHistory(ctx), c.stopController()); err != nil {
		return fmt.Errorf("reboot and quarantine the first nodes: %w", err)
	}
	originals, err := c.readOriginals(ctx)
	if err != nil {
		return err
	}
	c.existing = make([]fleet.Existing, c.size)
	var copying errgroup.Group
	copying.SetLimit(ground.Workers)
	for i := range c.size {
		share := func(of time.Duration) time.Duration { return of / time.Duration(c.size) * time.Duration(i) }
		copying.Go(func() error {
			if isQuarantined(i) {
				return c.storeCopy(ctx, originals[pools], i, 24*time.Hour+share(20*24*time.Hour))
			}
			c.existing[i].Boots = 1
			return c.storeCopy(ctx, originals[i%pools], i, 2*time.Hour+share(12*time.Hour))
		})
	}
	if err := errors.Join(copying.Wait(), c.renewLeases(ctx, 0)); err != nil {
		return fmt.Errorf("copy the first nodes: %w", err)
	}
	o := c.fleetOptions(c.size)
	o.NoLeases = true
	o.PastFaults = c.pastFaults
	o.Existing = func(i int) fleet.Existing { return c.existing[i] }
	c.agents, err = fleet.Start(ctx, c.env.Config(), o)
	return err
}

// applyShipped applies the shipped rules and policies, and turns repairs on.
func (c *cluster) applyShipped(ctx context.Context) error {
	root, err := controlplane.RepoRoot()
	if err != nil {
		return err
	}
	if err := c.env.Apply(ctx, filepath.Join(root, "deploy/examples"), filepath.Join(root, "deploy/repair"), filepath.Join(root, "deploy/rollouts/fleetpolicy.yaml")); err != nil {
		return err
	}
	_, err = c.env.Kubectl(ctx, "patch", "repairpolicy/default", "--type=merge", `--patch={"spec":{"mode":"Automatic"}}`)
	return err
}

// playHistory lets the controller reboot one node of each pool, and quarantine another.
func (c *cluster) playHistory(ctx context.Context) error {
	o := c.fleetOptions(pools + 1)
	o.LeaseInterval = time.Second
	f, err := fleet.Start(ctx, c.env.Config(), o)
	if err != nil {
		return err
	}
	defer f.Stop()
	if err := c.applyShipped(ctx); err != nil {
		return err
	}
	if c.controller, err = c.env.StartController(ctx); err != nil {
		return err
	}
	for i := range pools {
		err := c.api.Create(ctx, &fettlev1alpha1.Maintenance{
			Name: nodeName(i) + "-reboot", // unlike a generated name, this leaves a record on the Node
			Spec: fettlev1alpha1.MaintenanceSpec{
				NodeName: nodeName(i), Reason: "kernel update", Bulk: true, Steps: []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}},
			},
		})
		if err != nil {
			return err
		}
	}
	rebooted := strings.TrimSpace(strings.Repeat("Succeeded ", pools))
	if err := c.awaitField(ctx, "maintenances", "{.items[*].status.phase}", rebooted); err != nil {
		return err
	}
	if err := f.SetCheck(ctx, pools, fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(0))); err != nil {
		return err
	}
	return errors.Join(c.awaitField(ctx, "maintenances", "{.items[*].status.phase}", rebooted+" Quarantined"), c.settle(ctx))
}

func (c *cluster) quarantines() (count int) {
	for i := range c.size {
		if isQuarantined(i) {
			count++
		}
	}
	return count
}

// takeOver starts the controller, and returns an error unless it accepts the copied nodes as they are.
func (c *cluster) takeOver(ctx context.Context) error {
	mark, err := c.env.Mark(ctx)
	if err != nil {
		return err
	}
	if err := c.startController(ctx); err != nil {
		return err
	}
	if err := errors.Join(c.awaitField(ctx, "repairpolicy/default", "{.status.nodes}", fmt.Sprint(c.size)), c.settle(ctx)); err != nil {
		return err
	}
	requests, err := c.env.RequestsSince(ctx, mark)
	corrections := requests.Writes().Where(func(r controlplane.Request) bool { return strings.Contains(r.Name, nodeDomain) })
	if len(corrections) > 0 {
		return fmt.Errorf("the copied nodes were corrected: %v", corrections.Counts())
	}
	return err
}

// checkState returns an error unless all quarantines, their pods and the whole history still exist, and all agents count as alive.
func (c *cluster) checkState(ctx context.Context) error {
	var all fettlev1alpha1.MaintenanceList
	if err := c.api.List(ctx, &all); err != nil {
		return err
	}
	quarantines := 0
	for i := range all.Items {
		if all.Items[i].Quarantines() {
			quarantines++
		}
	}
	if len(all.Items) != c.size || quarantines != c.quarantines() {
		return fmt.Errorf("got %d Maintenances with %d quarantines, want %d with %d", len(all.Items), quarantines, c.size, c.quarantines())
	}
	pods, err := c.env.Clients.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	if want := quarantines * daemonsPerNode; len(pods.Items) != want {
		return fmt.Errorf("got %d pods, want %d", len(pods.Items), want)
	}
	return c.awaitField(ctx, "fleetpolicy/default", "{.status.verdict} {.status.agents.expected} {.status.agents.stale}", fmt.Sprintf("Normal %d 0", c.size))
}
