package realnodes

import (
	"context"
	"fmt"

	"github.com/fettle-dev/fettle/test/await"
)

// offerGPUs installs the device plugin or the DRA driver, and waits until it offers all GPUs.
func (c *Cluster) offerGPUs(ctx context.Context) error {
	install := c.installDevicePlugin
	if c.DRA {
		install = c.installDRADriver
	}
	if err := install(ctx); err != nil {
		return err
	}
	var offers []func(context.Context) error
	for _, n := range c.Nodes {
		if n.GPUs != nil {
			offers = append(offers, c.Offers(n, GPUsPerNode))
		}
	}
	return await.Poll(ctx, "the nodes to offer their GPUs", offers...)
}

// Offers returns a check that the node offers this many GPUs to pods, including those in use.
func (c *Cluster) Offers(n *Node, gpus int64) func(context.Context) error {
	count := c.allocatableGPUs
	if c.DRA {
		count = c.publishedGPUs
	}
	return func(ctx context.Context) error {
		got, err := count(ctx, n)
		if err == nil && got != gpus {
			err = fmt.Errorf("node %s offers %d GPUs, want %d", n.Name, got, gpus)
		}
		return err
	}
}
